//! Repairs that change only the write: an idempotency key, or an upsert.

use serde_json::{Value, json};

use super::canvas::{elements, field};
use super::canvas::{name, service};
use super::event_id::EventId;
use super::expressions::literal;
use crate::n8n::analysis::paths_in;
use crate::n8n::model::{FieldReference, Graph, field_references, text};

/// The JavaScript for what a key is made of if it must hold only for the retries of one execution.
pub(super) const KEY_OF_EXECUTION: &str = "[$workflow.id, $execution.id, $runIndex, $itemIndex].join('/')";
/// The same for a write with a claim, which gives each item its job and the number of its attempt.
pub(super) const KEY_OF_CLAIM: &str = "($input.item.index ?? {}).key";

/// Returns the node with a key in this header, or nothing if it cannot send one. The key is a hash in the form of a UUID, which fits
/// every provider.
pub(super) fn with_key(node: &Value, header: &str, prefix: &str, source: &str) -> Option<Value> {
    let sends_headers = node["parameters"]["sendHeaders"] == true;
    let has_json_headers = sends_headers && node["parameters"]["specifyHeaders"] == "json";
    if service(node) != "httpRequest" || node["typeVersion"].as_f64() < Some(3.0) || has_json_headers {
        return None;
    }
    // An item without a job gets no key, and not that of all such items.
    let key = format!(
        "={{{{ [{source}].filter(text => typeof text === 'string').map(text => ({} + text).hash('sha256')\
         .replace(/^(.{{8}})(.{{4}})(.{{3}})(.{{3}})(.{{12}}).*/, '$1-$2-4$3-8$4-$5'))[0] }}}}",
        literal(prefix)
    );
    let mut node = node.clone();
    let parameters = &mut node["parameters"];
    (parameters["sendHeaders"], parameters["specifyHeaders"]) = (json!(true), json!("keypair"));
    let headers = elements(field(&mut parameters["headerParameters"], "parameters"));
    headers.retain(|own| sends_headers && !text(&own["name"]).eq_ignore_ascii_case(header));
    headers.push(json!({"name": header, "value": key}));
    Some(node)
}

/// Returns the node as an upsert, with the column that it matches: the one whose whole value is the field of the event's id.
///
/// A sheet's upsert looks first and writes later, so it does not help where two events can race.
pub(super) fn as_upsert(graph: &Graph, node: &Value, id: &EventId, may_race: bool) -> Option<(Value, String)> {
    let parameters = &node["parameters"];
    let operation = match (service(node), parameters["operation"].as_str()?) {
        ("airtable", "create") if node["typeVersion"].as_f64() >= Some(2.0) => "upsert",
        ("googleSheets", "append") if node["typeVersion"].as_f64() >= Some(4.0) && !may_race => "appendOrUpdate",
        _ => return None,
    };
    let only_reading = |expression: &Value| -> Option<FieldReference> {
        let read = field_references(expression);
        let is_bare = |text: &str| {
            text.trim_end_matches([' ', '}']).ends_with(|c: char| c != ')') && !text.contains(['+', '?', '|'])
        };
        (read.len() == 1 && is_bare(expression.as_str()?)).then(|| read[0].clone())
    };
    let path = only_reading(&json!(id.expression))?.path;
    let is_id = |(column, value): &(&String, &Value)| {
        let is_whole = value
            .as_str()
            .is_some_and(|text| text.starts_with("={{") && text.matches("{{").count() == 1 && text.ends_with("}}"));
        // Airtable takes the column `id` for its own record id.
        is_whole
            && only_reading(value).is_some_and(|read| paths_in(graph, name(node), &read, &id.source).contains(&path))
            && (operation != "upsert" || *column != "id")
    };
    let columns = Some(&parameters["columns"]).filter(|columns| columns["mappingMode"] == "defineBelow")?;
    let column = columns["value"].as_object()?.iter().find(is_id)?.0.clone();
    let mut upsert = node.clone();
    let changed = &mut upsert["parameters"];
    changed["operation"] = json!(operation);
    changed["columns"]["matchingColumns"] = json!([column]);
    if operation == "appendOrUpdate" {
        // Without it, the rows of two events at once overwrite each other.
        *field(&mut changed["options"], "useAppend") = json!(true);
    }
    Some((upsert, column))
}
