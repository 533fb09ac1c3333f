//! Finds the workflow in a file, and checks it before n8n is started for it.

use std::collections::BTreeSet;

use serde_json::Value;

use super::graph::Graph;
use super::json::{fields_of, list};
use super::node::Node;
use crate::terminal::printable;

/// The most workflows that an error names.
const MAX_NAMED: usize = 20;

/// Why a file has no workflow.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Unreadable {
    /// It is JSON about something else, as a folder may have beside its workflows.
    Other(String),
    Broken(String),
}

/// One workflow of a file. If it cannot be used, it has its name and id only.
type Entry = (Graph, Option<String>);

/// Reads all workflows of a file, each with the reason why it cannot be used.
pub(crate) fn read_all(text: &str) -> Result<Vec<Entry>, Unreadable> {
    if text.trim().is_empty() {
        return Err(Unreadable::Broken("it is empty".to_owned()));
    }
    let file: Value = serde_json::from_str(text).map_err(|error| Unreadable::Broken(format!("no JSON: {error}")))?;
    let mut all = Vec::new();
    find(&file, &Value::Null, &mut all);
    if all.is_empty() {
        let was_meant = file.get("nodes").or(file.get("connections")).is_some();
        let why = no_workflow(&file);
        return Err(if was_meant {
            Unreadable::Broken(why)
        } else {
            Unreadable::Other(why)
        });
    }
    let entry = |found: Found<'_>| {
        let defect = check(found.workflow).err();
        let graph = Graph::new(found.name, if defect.is_some() { &Value::Null } else { found.workflow });
        (Graph { id: found.id, ..graph }, defect)
    };
    Ok(all.into_iter().map(entry).collect())
}

/// Reads a file's only workflow.
pub(crate) fn read(text: &str) -> Result<Graph, String> {
    let mut all = read_all(text).map_err(|(Unreadable::Other(why) | Unreadable::Broken(why))| why)?;
    if all.len() > 1 {
        return Err(format!(
            "it has {} workflows:{}",
            all.len(),
            listed(all.iter().map(|(graph, _)| graph))
        ));
    }
    let (graph, defect) = all.remove(0);
    defect.map_or(Ok(graph), Err)
}

/// Lists workflows for an error, one on each line.
pub(crate) fn listed<'f>(all: impl ExactSizeIterator<Item = &'f Graph>) -> String {
    let more = (all.len() > MAX_NAMED).then(|| format!("\n  and {} more", all.len() - MAX_NAMED));
    let names = all.take(MAX_NAMED).map(|graph| match graph.id.as_str() {
        "" => format!("\n  {}", printable(&graph.name)),
        id => format!("\n  {} (id {})", printable(&graph.name), printable(id)),
    });
    names.chain(more).collect()
}

struct Found<'f> {
    name: &'f str,
    id: String,
    workflow: &'f Value,
}

/// Collects the workflows in an export, in a response of n8n's API, or in a template.
fn find<'f>(value: &'f Value, wrapper: &'f Value, all: &mut Vec<Found<'f>>) {
    if let Value::Array(items) = value {
        return items.iter().for_each(|item| find(item, &Value::Null, all));
    }
    let before = all.len();
    // A template lists the types of its nodes as `nodes`, beside the workflow itself.
    for inner in ["workflow", "workflows", "data"]
        .iter()
        .filter_map(|field| value.get(field))
    {
        find(inner, value, all);
    }
    if all.len() == before && value["nodes"].is_array() {
        let field = |name: &str| value.get(name).filter(|own| !own.is_null()).unwrap_or(&wrapper[name]);
        all.push(Found {
            name: field("name")
                .as_str()
                .filter(|name| !name.is_empty())
                .unwrap_or("workflow"),
            id: match field("id") {
                Value::Number(id) => id.to_string(),
                id => id.as_str().unwrap_or_default().to_owned(),
            },
            workflow: value,
        });
    }
}

fn no_workflow(file: &Value) -> String {
    let first = file.get(0).unwrap_or(file);
    if first["type"].is_string() && first.get("data").is_some() {
        return "no n8n workflow: these are credentials, for --credentials".to_owned();
    }
    "no n8n workflow: there is no list `nodes` in it. In n8n's editor, choose Download".to_owned()
}

fn check(workflow: &Value) -> Result<(), String> {
    let mut names = BTreeSet::new();
    for (number, node) in (1..).zip(list(&workflow["nodes"]).cloned().map(Node::new)) {
        let name = node["name"].as_str();
        let place = || {
            name.map_or_else(
                || format!("node {number}"),
                |name| format!("the node \"{}\"", printable(name)),
            )
        };
        let why = match name {
            _ if node.type_name().is_empty() => "has no `type`",
            _ if node.type_name().ends_with(".stickyNote") => continue,
            None => "has no `name`",
            Some(_) if !is_map(node.parameters()) => "has `parameters` that are no object",
            Some(name) if !names.insert(name.to_owned()) => "is there twice, so its connections are ambiguous",
            Some(_) => continue,
        };
        return Err(format!("no n8n workflow: {} {why}", place()));
    }
    let connections = &workflow["connections"];
    match fields_of(connections).find(|(_, kinds)| !is_map(kinds)) {
        _ if names.is_empty() => Err("the workflow has no nodes".to_owned()),
        _ if !is_map(connections) => Err("no n8n workflow: `connections` is no object".to_owned()),
        Some((name, _)) => Err(format!(
            "no n8n workflow: the connections of \"{}\" are no object",
            printable(name)
        )),
        None => Ok(()),
    }
}

/// Returns whether a value is an object or stands for an empty one, as `[]` does in files that have passed through PHP.
fn is_map(value: &Value) -> bool {
    value.is_object() || value.is_null() || value.as_array().is_some_and(Vec::is_empty)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{Unreadable, read, read_all};

    fn workflow(name: &str) -> Value {
        json!({"id": format!("id-{name}"), "name": name, "nodes": [{"name": format!("{name} node"), "type": "n8n-nodes-base.webhook"}]})
    }

    fn first_node(file: &Value) -> Result<String, String> {
        read(&file.to_string()).map(|graph| graph.names().next().unwrap().to_owned())
    }

    #[test]
    fn the_workflow_is_found_in_every_wrapper() {
        let (a, types) = (workflow("a"), json!([{"name": "n8n-nodes-base.webhook"}]));
        for file in [
            a.clone(),
            json!([a]),
            json!({"data": [a], "nextCursor": null}),
            json!({"data": a}),
            json!({"workflow": a}),
            json!({"workflow": {"nodes": types, "workflow": a}}),
            json!({"workflows": [{"nodes": types, "workflow": a}]}),
        ] {
            assert_eq!(first_node(&file).as_deref(), Ok("a node"), "{file}");
        }
    }

    #[test]
    fn a_broken_workflow_leaves_the_others_of_its_file() {
        let file = json!({"data": [workflow("a"), {"name": "b", "nodes": [1]}]});
        let all = read_all(&file.to_string()).unwrap();
        let read: Vec<_> = all
            .iter()
            .map(|(graph, defect)| (graph.name.as_str(), defect.is_some()))
            .collect();
        assert_eq!(read, [("a", false), ("b", true)]);
        let many: Value = (0..22).map(|n| workflow(&n.to_string())).collect();
        assert!(first_node(&many).unwrap_err().ends_with("19 (id id-19)\n  and 2 more"));
        assert!(matches!(
            read_all(r#"{"name": "a package"}"#),
            Err(Unreadable::Other(_))
        ));
        assert!(matches!(read_all(r#"{"nodes": 1}"#), Err(Unreadable::Broken(_))));
    }

    #[test]
    fn the_original_stays_whole_beside_its_copy() {
        let note = json!({"type": "n8n-nodes-base.stickyNote", "parameters": {"content": "Read me"}});
        let file = json!({"zeta": 1, "nodes": [{"name": "a", "type": "t", "unknown": true}, note], "meta": {"a": 1}});
        let mut graph = read(&file.to_string()).unwrap();
        graph.pass("a", 0);
        assert_eq!((graph.nodes.len(), graph.original.to_string()), (1, file.to_string()));
    }

    #[test]
    fn a_wrong_file_is_rejected_with_the_cause() {
        let node = json!({"name": "a", "type": "t"});
        for (file, why) in [
            (json!({"nodes": ["a", 1]}), "node 1 has no `type`"),
            (json!({"nodes": [node, {"name": "b"}]}), "the node \"b\" has no `type`"),
            (json!({"nodes": [{"type": "t"}]}), "node 1 has no `name`"),
            (json!({"nodes": []}), "has no nodes"),
            (
                json!({"nodes": [{"type": "n8n-nodes-base.stickyNote"}]}),
                "has no nodes",
            ),
            (json!({"nodes": [node, node]}), "is there twice"),
            (
                json!({"nodes": [{"name": "a", "type": "t", "parameters": 1}]}),
                "`parameters`",
            ),
            (
                json!({"nodes": [node], "connections": "a"}),
                "`connections` is no object",
            ),
            (
                json!({"nodes": [node], "connections": {"a": ["b"]}}),
                "the connections of \"a\"",
            ),
            (json!([{"type": "postgres", "data": {}}]), "--credentials"),
            (json!([]), "no list `nodes`"),
        ] {
            let error = first_node(&file).unwrap_err();
            assert!(error.contains(why), "{file}: {error}");
        }
    }
}
