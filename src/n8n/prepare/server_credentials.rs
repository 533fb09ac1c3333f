//! Which of the user's credentials a node gets for a real server, such as a database.
//!
//! An export of a whole instance also has the credentials for production, so this never guesses between two.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use crate::drill::wording::in_quotes;
use crate::n8n::model::{Node, text};

/// The user's credentials for the nodes of one drill.
///
/// They are chosen once, before the first run: that run replaces the names in the nodes by those of the temporary n8n.
#[derive(Clone, Debug, Default)]
pub(crate) struct ServerCredentials {
    /// The data of each credential, by working copy, node and credential type.
    data: BTreeMap<(usize, String, String), Value>,
    /// One sentence for each credential that is used in place of another.
    pub(crate) substitutions: BTreeSet<String>,
}

impl ServerCredentials {
    /// Chooses the credential of one type for a node, if any of that type was given. Fails with what to do if it is unclear which.
    pub(crate) fn add(&mut self, given: &[Value], copy: usize, node: &Node, kind: &str) -> Result<(), String> {
        let reference = Reference::of(&node["credentials"][kind]);
        let Some(credential) = choose(given, kind, &reference)? else {
            return Ok(());
        };
        let actual = Reference::of(credential);
        if !reference.has_id_of(&actual) && !reference.has_name_of(&actual) {
            let instead = match reference.description() {
                Some(named) => format!("in place of {named}"),
                None => "where a node names none".to_owned(),
            };
            let used = actual.description().unwrap_or_else(|| UNNAMED.to_owned());
            self.substitutions.insert(format!(
                "{used}, the only {kind} credential in --credentials, is used {instead}"
            ));
        }
        let place = (copy, node.name().to_owned(), kind.to_owned());
        self.data.insert(place, credential["data"].clone());
        Ok(())
    }

    /// Returns the data of the credential that was chosen for a node.
    pub(crate) fn data(&self, copy: usize, node: &str, kind: &str) -> Option<&Value> {
        self.data.get(&(copy, node.to_owned(), kind.to_owned()))
    }
}

/// Returns how the nodes that `ackdrop fix` adds name their credential: as the workflow's own nodes do, or else the only one given.
///
/// Returns `None` if no credential of this type was given, and fails with what to do if it is unclear which one the proof may use.
pub(crate) fn for_added_nodes(nodes: &[Node], given: &[Value], kind: &str) -> Result<Option<Value>, String> {
    let own = nodes
        .iter()
        .filter(|node| !node.is_disabled())
        .map(|node| &node["credentials"][kind])
        .find(|named| Reference::of(named).description().is_some());
    let Some(credential) = choose(given, kind, &Reference::of(own.unwrap_or(&Value::Null)))? else {
        return Ok(None);
    };
    // The repaired file is for production, so it keeps the workflow's name even if the proof uses another credential.
    if let Some(own) = own {
        return Ok(Some(own.clone()));
    }
    let mut named = json!({});
    for field in ["id", "name"] {
        if let Some(value) = credential.get(field) {
            named[field] = value.clone();
        }
    }
    Ok(Some(named))
}

/// What messages call a credential that has neither a name nor an id.
const UNNAMED: &str = "one without a name";
/// The most credentials that an error lists.
const MAX_LISTED: usize = 10;

/// Finds a credential by its id, then by its name, and then as the only one of its type.
///
/// The error continues a sentence whose subject is a node or a workflow.
fn choose<'g>(given: &'g [Value], kind: &str, reference: &Reference) -> Result<Option<&'g Value>, String> {
    let mut candidates: Vec<&Value> = given.iter().filter(|credential| credential["type"] == kind).collect();
    let mut is_named = false;
    for matches in [Reference::has_id_of, Reference::has_name_of] {
        let mut matching = candidates.clone();
        matching.retain(|credential| matches(reference, &Reference::of(credential)));
        if !matching.is_empty() {
            (candidates, is_named) = (matching, true);
        }
    }
    if candidates.len() <= 1 {
        return Ok(candidates.pop());
    }
    let problem = match reference.description() {
        Some(named) if is_named => format!("names the {kind} credential {named}, which fits several in --credentials"),
        Some(named) => format!("names the {kind} credential {named}, which is not among those in --credentials"),
        None => format!("names no {kind} credential, and --credentials has several"),
    };
    let remedy = if is_named || reference.description().is_none() {
        "Keep only the one for your test server in that file"
    } else {
        "Give that id or name to the one for your test server, or keep only that one in the file"
    };
    Err(format!(
        "{problem}: {}. None of them was used. {remedy}",
        listed(&candidates)
    ))
}

fn listed(credentials: &[&Value]) -> String {
    let describe = |credential: &&Value| {
        Reference::of(credential)
            .description()
            .unwrap_or_else(|| UNNAMED.to_owned())
    };
    let mut names: Vec<String> = credentials.iter().take(MAX_LISTED).map(describe).collect();
    if credentials.len() > MAX_LISTED {
        names.push(format!("and {} more", credentials.len() - MAX_LISTED));
    }
    names.join(", ")
}

/// The id and the name of a credential. Either may be empty.
struct Reference {
    id: String,
    name: String,
}

impl Reference {
    /// Reads a credential, or a node's reference to one. Old files have only the name there, or a number as the id.
    fn of(value: &Value) -> Self {
        Self {
            id: text(&value["id"]),
            name: value.as_str().or(value["name"].as_str()).unwrap_or_default().to_owned(),
        }
    }

    fn has_id_of(&self, other: &Self) -> bool {
        !self.id.is_empty() && self.id == other.id
    }

    fn has_name_of(&self, other: &Self) -> bool {
        !self.name.is_empty() && self.name == other.name
    }

    /// Returns what messages call it, unless it has neither a name nor an id.
    fn description(&self) -> Option<String> {
        match (self.name.is_empty(), self.id.is_empty()) {
            (false, false) => Some(format!("{} (id {})", in_quotes(&self.name), in_quotes(&self.id))),
            (false, true) => Some(in_quotes(&self.name)),
            (true, false) => Some(format!("(id {})", in_quotes(&self.id))),
            (true, true) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{Node, ServerCredentials, for_added_nodes};

    fn credential(kind: &str, id: &str, name: &str) -> Value {
        json!({"type": kind, "id": id, "name": name, "data": {"host": format!("{kind}-{id}")}})
    }

    fn node(kind: &str, named: &Value) -> Node {
        Node::new(json!({"name": "Claim", "credentials": {kind: named}}))
    }

    /// Returns the host that a node gets, and what the report says about it.
    fn chosen(given: &[Value], kind: &str, named: &Value) -> Result<(Value, Vec<String>), String> {
        let mut credentials = ServerCredentials::default();
        credentials.add(given, 0, &node(kind, named), kind)?;
        let data = credentials.data(0, "Claim", kind).unwrap_or(&Value::Null);
        Ok((data["host"].clone(), credentials.substitutions.into_iter().collect()))
    }

    #[test]
    fn a_node_gets_the_credential_with_its_id_and_else_the_one_with_its_name() {
        for kind in ["postgres", "redis", "sshPassword"] {
            let given = [
                credential("mySql", "2", "Test"),
                credential(kind, "1", "Production"),
                credential(kind, "2", "Test"),
            ];
            for named in [
                json!({"id": "2", "name": "Test"}),
                json!({"id": "2", "name": "Production"}),
                json!({"id": 2}),
                json!({"id": "7", "name": "Test"}),
                json!({"id": null, "name": "Test"}),
                json!("Test"),
            ] {
                let expected = (json!(format!("{kind}-2")), Vec::new());
                assert_eq!(chosen(&given, kind, &named), Ok(expected), "{named}");
            }
        }
    }

    #[test]
    fn nodes_of_one_name_in_two_workflows_keep_their_own_credentials() {
        let given = [credential("redis", "1", "Cache"), credential("redis", "2", "Locks")];
        let mut credentials = ServerCredentials::default();
        for (copy, name) in ["Locks", "Cache"].into_iter().enumerate() {
            let node = node("redis", &json!({"name": name}));
            credentials.add(&given, copy, &node, "redis").unwrap();
        }
        let host = |copy| &credentials.data(copy, "Claim", "redis").unwrap()["host"];
        assert_eq!([host(0), host(1)], ["redis-2", "redis-1"]);
    }

    #[test]
    fn the_only_credential_of_a_type_is_a_substitute_that_is_reported() {
        let given = [credential("redis", "1", "Shop"), credential("postgres", "2", "Test")];
        let used = r#""Test" (id "2"), the only postgres credential in --credentials, is used"#;
        for (named, instead) in [
            (json!({"name": "Shop"}), r#"in place of "Shop""#),
            (Value::Null, "where a node names none"),
        ] {
            let expected = (json!("postgres-2"), vec![format!("{used} {instead}")]);
            assert_eq!(chosen(&given, "postgres", &named), Ok(expected));
        }
        assert_eq!(chosen(&given, "mySql", &json!("Shop")), Ok((Value::Null, Vec::new())));
    }

    #[test]
    fn none_of_several_credentials_is_guessed() {
        let given = [
            credential("postgres", "1", "Shop"),
            credential("postgres", "2", "Shop"),
            json!({"type": "postgres", "data": {}}),
        ];
        for (named, problem) in [
            (
                json!({"id": "3", "name": "Test"}),
                r#""Test" (id "3"), which is not among"#,
            ),
            (json!({"id": "3", "name": "Shop"}), "which fits several"),
            (json!({"id": "", "name": ""}), "names no postgres credential"),
            (Value::Null, "names no postgres credential"),
        ] {
            let error = chosen(&given, "postgres", &named).unwrap_err();
            for part in [problem, r#""Shop" (id "1"), "Shop" (id "2")"#, "your test server"] {
                assert!(error.contains(part), "{part} is not in: {error}");
            }
        }
    }

    #[test]
    fn added_nodes_name_the_credential_of_the_workflow_or_the_only_one() {
        let two = [credential("postgres", "1", "Shop"), credential("postgres", "2", "Test")];
        let own = json!({"id": "2", "name": "Test"});
        let mut disabled = node("postgres", &json!("Shop"));
        disabled.set("disabled", true);
        let nodes = [disabled, node("postgres", &own)];
        assert_eq!(for_added_nodes(&nodes, &two, "postgres"), Ok(Some(own.clone())));
        assert_eq!(for_added_nodes(&nodes, &two[..1], "postgres"), Ok(Some(own.clone())));
        assert_eq!(for_added_nodes(&[], &two[1..], "postgres"), Ok(Some(own)));
        assert_eq!(for_added_nodes(&nodes, &[], "postgres"), Ok(None));
        assert!(for_added_nodes(&[], &two, "postgres").is_err());
    }
}
