//! The files, emails and events at Google that a workflow names or lists.

use serde_json::{Value, json};
use time::format_description::well_known::Rfc3339;
use time::{Duration, OffsetDateTime};

use super::{NodeRows, Row, Seed};
use crate::n8n::model::{list, text};

/// The id that stands for every other, whatever an expression makes of it.
const EVERY: &str = "*";

/// Returns the objects that nodes name by their ids.
pub(super) fn named(all: &[NodeRows]) -> Vec<Seed> {
    let named = all.iter().filter_map(|NodeRows { node, .. }| {
        let parameters = node.parameters();
        let (resource, id, fields) = match node.service() {
            "googleDrive" => file(parameters)?,
            "googleCalendar" => event(all, parameters)?,
            "gmail" => email(parameters, parameters["operation"].as_str().unwrap_or_default())?,
            _ => return None,
        };
        Some(Seed::new("google", resource, id, fields))
    });
    named.collect()
}

/// Returns the objects that nodes should find in a list.
pub(super) fn found(all: &[NodeRows]) -> Vec<Seed> {
    let mut seeds = added_labels(all);
    for NodeRows { node, rows } in all {
        let parameters = node.parameters();
        for (at, row) in rows.iter().enumerate() {
            let id = row
                .get("id")
                .map(text)
                .filter(|id| !id.is_empty())
                .unwrap_or_else(|| format!("{{run}}{at}"));
            let (resource, fields) = match node.service() {
                "gmail" if parameters["resource"] == "label" => {
                    ("labels", json!({"name": field(row, &["name"], "Label", at)}))
                }
                "gmail" => ("messages", unread_email(&parameters["filters"], row, at)),
                "googleDrive" => ("files", listed_file(parameters, row, at)),
                "googleCalendar" => ("events", coming_event(row, at)),
                _ => continue,
            };
            let labels = list(&fields["labelIds"]).map(text);
            let own = labels.filter(|label| label.chars().any(char::is_lowercase));
            seeds.extend(own.map(|label| Seed::new("google", "labels", label.clone(), json!({"name": label}))));
            seeds.push(Seed::new("google", resource, id, fields));
        }
    }
    seeds
}

/// Returns the labels that nodes add. A node names a label by its id and a search by its name, so they are paired in their order.
fn added_labels(all: &[NodeRows]) -> Vec<Seed> {
    let gmail = || {
        all.iter()
            .filter(|one| one.node.service() == "gmail")
            .map(|one| one.node.parameters())
    };
    let queries: String = gmail()
        .flat_map(|parameters| [text(&parameters["filters"]["q"]), " ".to_owned()])
        .collect();
    let mut excluded = queries.split(' ').filter_map(|word| word.strip_prefix("-label:"));
    let mut ids: Vec<_> = gmail()
        .filter(|parameters| parameters["operation"] == "addLabels")
        .flat_map(|parameters| list(&parameters["labelIds"]))
        .map(text)
        .collect();
    ids.retain(|id| id.chars().any(char::is_lowercase) && !id.contains("{{"));
    ids.dedup();
    let label = |id: &String| {
        Seed::new(
            "google",
            "labels",
            id,
            json!({"name": excluded.next().map_or(id.as_str(), |name| name.trim_matches('"'))}),
        )
    };
    ids.iter().map(label).collect()
}

/// Returns the first of these fields that is a text, or a default that is different for each row.
pub(super) fn field(row: &Row, names: &[&str], default: &str, at: usize) -> String {
    let given = names
        .iter()
        .find_map(|name| row.get(*name)?.as_str().filter(|text| !text.is_empty()));
    given.map_or_else(|| format!("{default} {{run}}{at}"), str::to_owned)
}

/// Returns the sender of an email.
pub(super) fn sender(row: &Row, at: usize) -> String {
    let given = ["from", "From"]
        .iter()
        .find_map(|name| row.get(*name)?.as_str().filter(|text| text.contains('@')));
    given.map_or_else(|| format!("customer{at}.{{run}}@example.com"), str::to_owned)
}

fn unread_email(filters: &Value, row: &Row, at: usize) -> Value {
    let query = text(&filters["q"]);
    let terms = |operator: &'static str| {
        let places = query
            .match_indices(operator)
            .filter(|(at, _)| !query[..*at].ends_with('-'));
        places.filter_map(|(at, _)| {
            let rest = &query[at + operator.len()..];
            match rest.strip_prefix(['"', '(']) {
                Some(phrase) => phrase.split(['"', ')']).next(),
                None => rest.split(' ').next(),
            }
        })
    };
    let from = terms("from:")
        .map(str::to_owned)
        .chain([text(&filters["sender"])])
        .find(|from| from.contains('@') && !from.starts_with('@'));
    let subject: Vec<_> = terms("subject:")
        .map(str::to_owned)
        .chain([field(row, &["subject", "Subject"], "Order", at)])
        .collect();
    let words: Vec<_> = query
        .split(' ')
        .filter(|word| !word.contains([':', '{']) && !word.starts_with('-'))
        .collect();
    let labels = list(&filters["labelIds"])
        .map(text)
        .chain(terms("label:").map(str::to_owned));
    let state = (filters["readStatus"] != "read").then(|| "UNREAD".to_owned());
    json!({
        "from": from.unwrap_or_else(|| sender(row, at)),
        "subject": subject.join(" "),
        "text": format!("{} {}", field(row, &["text", "snippet"], "Order", at), words.join(" ")).trim_end(),
        "labelIds": labels.chain(state).chain(["INBOX".to_owned()]).collect::<Vec<_>>(),
    })
}

fn listed_file(parameters: &Value, row: &Row, at: usize) -> Value {
    let wanted = text(&parameters["queryString"]);
    let name = if wanted.is_empty() || wanted.contains(['\'', '=']) {
        field(row, &["name"], "Order", at)
    } else {
        wanted
    };
    let is_folder = parameters["filter"]["whatToSearch"] == "folders";
    let kind = if is_folder {
        "application/vnd.google-apps.folder"
    } else {
        "text/plain"
    };
    let parents: Vec<_> = id(&parameters["filter"]["folderId"])
        .map(id_in_url)
        .into_iter()
        .collect();
    json!({"name": name, "mimeType": kind, "parents": parents, "content": "Order"})
}

fn coming_event(row: &Row, at: usize) -> Value {
    let minutes = |minutes| json!({"dateTime": (OffsetDateTime::now_utc() + Duration::minutes(minutes)).format(&Rfc3339).unwrap_or_default()});
    json!({
        "calendar": EVERY, "summary": field(row, &["summary"], "Meeting", at), "description": field(row, &["description"], "About", at),
        // From soon until tomorrow, so that most spans of time have it.
        "start": minutes(10), "end": minutes(25 * 60), "attendees": [{"email": sender(row, at)}],
    })
}

/// Returns the id of a file, which may be given as a whole URL.
fn id_in_url(text: &str) -> &str {
    let rest = ["/d/", "/folders/", "id="]
        .iter()
        .find_map(|before| text.split_once(before));
    rest.map_or(text, |(_, rest)| rest)
        .split(['/', '?', '&', '#'])
        .next()
        .unwrap_or_default()
}

type Named = (&'static str, String, Value);

/// Returns the id in a parameter: [`EVERY`] for an expression, and none if it is empty.
fn id(parameter: &Value) -> Option<&str> {
    let text = parameter.as_str().or_else(|| parameter["value"].as_str())?;
    let id = if text.contains("{{") {
        EVERY
    } else {
        text.trim_start_matches('=')
    };
    (!id.is_empty()).then_some(id)
}

fn file(parameters: &Value) -> Option<Named> {
    let parameter = [&parameters["fileId"], &parameters["folderNoRootId"]]
        .into_iter()
        .find(|one| id(one).is_some())?;
    let id = Some(id_in_url(id(parameter)?)).filter(|id| !id.is_empty())?;
    let name = parameter["cachedResultName"].as_str().unwrap_or("Untitled");
    Some(("files", id.to_owned(), json!({"name": name})))
}

/// An event that the workflow may create itself must be absent, because looking for it first is a guard.
fn event(all: &[NodeRows], parameters: &Value) -> Option<Named> {
    let event = id(&parameters["eventId"]).filter(|id| *id != EVERY)?;
    let creates_it = |other: &NodeRows| {
        id(&other.node.parameters()["additionalFields"]["id"]).is_some_and(|id| id == event || id == EVERY)
    };
    // Long ago, so that it takes no time at which the workflow wants to create one.
    let (start, end) = (
        json!({"dateTime": "2020-01-01T09:00:00Z"}),
        json!({"dateTime": "2020-01-01T10:00:00Z"}),
    );
    let fields = json!({"calendar": EVERY, "summary": "Meeting", "start": start, "end": end});
    (!all.iter().any(creates_it)).then(|| ("events", event.to_owned(), fields))
}

fn email(parameters: &Value, operation: &str) -> Option<Named> {
    let mail = json!({"from": "Ann <ann@example.com>", "subject": "Order", "text": "Where is my order?"});
    let named = ["messageId", "threadId", "labelId"]
        .iter()
        .find_map(|name| id(&parameters[name]));
    let fixed = named.filter(|id| *id != EVERY).map(str::to_owned);
    match (parameters["resource"].as_str().unwrap_or("message"), operation) {
        ("label", "get" | "delete") => Some(("labels", fixed?, json!({}))),
        ("draft", "get" | "delete") => Some(("drafts", fixed?, json!({"to": "ann@example.com", "subject": "Order"}))),
        ("message" | "thread", "delete") => Some(("messages", fixed?, mail)),
        ("message" | "thread", "get" | "reply") => Some(("messages", EVERY.to_owned(), mail)),
        // A draft in a thread reads the thread first.
        _ => id(&parameters["options"]["threadId"]).map(|_| ("messages", EVERY.to_owned(), mail)),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::unread_email;
    use crate::n8n::model::Graph;
    use crate::n8n::prepare::seeds::{Samples, objects};

    fn seeded(kind: &str, all: &[Value]) -> Vec<String> {
        let node =
            |parameters| json!({"name": "x", "type": format!("n8n-nodes-base.{kind}"), "parameters": parameters});
        let graph = Graph::new("", &json!({"nodes": all.iter().map(node).collect::<Vec<_>>()}));
        objects(&Samples::default().node_rows(&graph))
            .iter()
            .map(|seed| format!("{}/{}", seed.resource, seed.id))
            .collect()
    }

    #[test]
    fn an_unread_email_matches_the_search_of_its_node() {
        let filters = json!({"q": "from:a@example.com subject:\"New order\" -label:done label:shop refund", "labelIds": ["Label_5"]});
        let email = unread_email(&filters, &serde_json::Map::new(), 1);
        assert_eq!(
            (&email["from"], &email["subject"]),
            (&json!("a@example.com"), &json!("New order Order {run}1"))
        );
        assert_eq!(email["labelIds"], json!(["Label_5", "shop", "UNREAD", "INBOX"]));
        assert!(email["text"].as_str().unwrap().ends_with("refund"));
    }

    #[test]
    fn files_are_named_by_id_by_url_or_by_an_expression() {
        let nodes = [
            json!({"operation": "download", "fileId": {"value": "https://drive.google.com/file/d/1A/view?usp=sharing"}}),
            json!({"operation": "copy", "fileId": {"value": "={{ $json.id }}"}}),
            json!({"operation": "delete", "fileId": "1B"}),
            json!({"operation": "upload", "folderId": {"value": "1C"}}),
        ];
        assert_eq!(seeded("googleDrive", &nodes), ["files/1A", "files/*", "files/1B"]);
    }

    #[test]
    fn an_event_that_may_be_a_guard_is_not_there() {
        let nodes = [
            json!({"operation": "get", "eventId": "meeting1"}),
            json!({"operation": "get", "eventId": "={{ $json.order }}"}),
            json!({"operation": "get", "eventId": "order17"}),
            json!({"additionalFields": {"id": "order17"}}),
        ];
        assert_eq!(seeded("googleCalendarTool", &nodes), ["events/meeting1"]);
    }

    #[test]
    fn an_email_is_there_only_for_nodes_that_need_it() {
        let nodes = [
            json!({"sendTo": "a@example.com"}),
            json!({"operation": "markAsRead", "messageId": "17"}),
        ];
        assert_eq!(seeded("gmail", &nodes), [""; 0]);
        assert_eq!(
            seeded(
                "gmail",
                &[json!({"operation": "reply", "messageId": "={{ $json.id }}"})]
            ),
            ["messages/*"]
        );
    }
}
