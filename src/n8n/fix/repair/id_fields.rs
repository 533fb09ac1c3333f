//! Which fields of an item may be its id, by their names and by what the workflow does with them.

use serde_json::Value;

use super::canvas::name;
use super::expressions::accessor;
use super::given_id::{GivenId, UNSTABLE};
use crate::drill::wording::distinct;
use crate::n8n::analysis::{Guards, is_fork, paths_in};
use crate::n8n::model::{Graph, Node, Step, field_references, list, text};
use crate::n8n::prepare::{is_id_word, read_paths};
use crate::text::name_words;

/// Entities whose ID is unique per event. A customer, a chat or a product is in many events.
const EVENT_WORDS: [&str; 15] = [
    "event",
    "order",
    "invoice",
    "idempotency",
    "delivery",
    "request",
    "message",
    "payment",
    "transaction",
    "submission",
    "booking",
    "charge",
    "receipt",
    "reference",
    "update",
];
/// The fields that tell several events about one thing apart.
const KIND_WORDS: [&str; 8] = ["status", "state", "type", "event", "action", "topic", "kind", "stage"];
/// Whose id may stand beside that of an event without telling several events apart.
const PARTY_WORDS: [&str; 11] = [
    "customer", "user", "chat", "channel", "account", "client", "sender", "contact", "team", "phone", "api",
];

pub(super) fn script(path: &[Step]) -> String {
    format!("$json{}", accessor(path, false))
}

/// Returns the one field that names an event, if no other field tells several events about one thing apart.
pub(super) fn only_clear(graph: &Graph, trigger: &str) -> Option<GivenId> {
    let paths = read_paths(graph, trigger);
    let tells_apart = |path: &Vec<Step>| {
        (names_something(path) && !path_words(path).any(|word| PARTY_WORDS.contains(&word.as_str()))) || is_kind(path)
    };
    let mut clear = paths.iter().filter(|path| names_event(path));
    let only = clear.next().filter(|_| clear.next().is_none())?;
    let is_whole = last_words(only)[0] == "idempotency" || !paths.iter().any(|path| path != only && tells_apart(path));
    (is_whole && !is_fixed(graph, trigger, only)).then(|| GivenId(script(only)))
}

fn is_kind(path: &[Step]) -> bool {
    last_words(path).iter().any(|word| KIND_WORDS.contains(&word.as_str()))
}

/// Returns what may identify the items of a node, the likeliest first.
pub(super) fn candidates(guards: Guards<'_>, node: &Node) -> Vec<String> {
    let paths = varying_paths(guards.graph, name(node));
    let mut found: Vec<_> = paths.iter().filter(|path| names_something(path)).cloned().collect();
    found.sort_by_key(|path| !names_event(path));
    // The workflow finds a row again by these columns.
    let keys = guards
        .graph
        .nodes_named(guards.writers(node.name()))
        .flat_map(|update| {
            let filters = list(&update.parameters()["filters"]["conditions"]).map(|one| text(&one["keyName"]));
            let columns = list(&update.parameters()["columns"]["matchingColumns"]).map(text);
            columns.chain(filters).map(|column| vec![Step::Field(column)])
        });
    found.splice(..0, keys.filter(|key| paths.contains(key)));
    // A Data Table gives the id of a deleted row to a later one.
    let mut writers = guards.graph.nodes_named(guards.writers(node.name()));
    let reuses_ids = node.is("dataTable") && writers.any(|writer| guards.types.operation(writer).deletes());
    found.retain(|path| !reuses_ids || script(path) != "$json.id");
    let of_service = node.row().event_id.clone().filter(|_| !reuses_ids);
    if found.is_empty() && of_service.is_none() {
        found = paths;
    }
    distinct(of_service.into_iter().chain(found.iter().map(|path| script(path))))
}

/// Returns the fields that the workflow reads of a node, without those that are alike in many items or differ in a repeat.
pub(super) fn varying_paths(graph: &Graph, node: &str) -> Vec<Vec<Step>> {
    let mut paths = read_paths(graph, node);
    paths.retain(|path| {
        // The number of a row is another row's once one above it is deleted.
        let is_unstable = UNSTABLE
            .iter()
            .chain(&["row_number"])
            .any(|word| script(path).contains(word));
        !is_unstable && (names_something(path) || !is_kind(path)) && !is_fixed(graph, node, path)
    });
    paths
}

/// Returns whether a fork tests that a field of a node's item equals a fixed text.
fn is_fixed(graph: &Graph, node: &str, path: &[Step]) -> bool {
    fn compared<'v>(value: &'v Value, found: &mut Vec<&'v Value>) {
        let (left, right, operation) = match value.get("leftValue") {
            Some(left) => (left, text(&value["rightValue"]), text(&value["operator"]["operation"])),
            None => (&value["value1"], text(&value["value2"]), text(&value["operation"])),
        };
        let is_equality = matches!(operation.as_str(), "" | "equal" | "equals");
        found.extend((is_equality && !right.is_empty() && !right.contains("{{")).then_some(left));
        let parts = value.as_object().into_iter().flat_map(|all| all.values());
        parts.chain(list(value)).for_each(|part| compared(part, found));
    }
    graph.nodes.iter().filter(|fork| is_fork(fork)).any(|fork| {
        let mut found = Vec::new();
        compared(fork.parameters(), &mut found);
        let mut reads = found.into_iter().flat_map(field_references);
        reads.any(|read| paths_in(graph, fork.name(), &read, node).iter().any(|own| own == path))
    })
}

fn last_words(path: &[Step]) -> Vec<String> {
    match path.last() {
        Some(Step::Field(name)) => name_words(name),
        _ => Vec::new(),
    }
}

/// Returns whether a field is the id of anything.
pub(super) fn names_something(path: &[Step]) -> bool {
    let words = last_words(path);
    words.last().is_some_and(|word| is_id_word(word)) && words != ["row", "number"] && !path.contains(&Step::Element)
}

/// Returns whether a field is the id of something that one event has for itself: `order`, `invoice_id`, `payment.id`, or a bare `id`.
fn names_event(path: &[Step]) -> bool {
    let mut all: Vec<_> = path_words(path).collect();
    let ending = all.pop_if(|word| !EVENT_WORDS.contains(&word.as_str()));
    names_something(path)
        && match (all.last().map(String::as_str), ending.as_deref()) {
            // A bare number may be a phone's, and a key a secret.
            (None, ending) => matches!(ending, Some("id" | "uuid")),
            (Some(word), Some("key")) => word == "idempotency",
            (Some(word), _) => EVENT_WORDS.contains(&word),
        }
}

/// Iterates over the words of a path, without those of the parts that every event has.
fn path_words(path: &[Step]) -> impl Iterator<Item = String> {
    path.iter().flat_map(|step| match step {
        Step::Field(name) if !["body", "query", "headers", "fields"].contains(&name.as_str()) => name_words(name),
        _ => Vec::new(),
    })
}

#[cfg(test)]
mod tests {
    use super::{Step, names_event};

    #[test]
    fn only_a_field_that_one_event_has_for_itself_is_clear() {
        let is_clear = |path: &str| {
            names_event(
                &path
                    .split('.')
                    .map(|name| Step::Field(name.to_owned()))
                    .collect::<Vec<_>>(),
            )
        };
        for path in [
            "body.order",
            "body.id",
            "body.orderId",
            "body.payment.id",
            "headers.idempotency-key",
            "Invoice Number",
        ] {
            assert!(is_clear(path), "{path}");
        }
        for path in [
            "body.customer.id",
            "body.user_id",
            "body.chat.id",
            "body.message",
            "body.phone_number",
            "row_number",
            "body.api_key",
            "body.number",
            "query.key",
            "headers.x-webhook-key",
            "body.webhook_id",
        ] {
            assert!(!is_clear(path), "{path}");
        }
    }
}
