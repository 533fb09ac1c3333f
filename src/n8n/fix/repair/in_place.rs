//! Repairs that change only the write: an idempotency key, or an upsert.

use serde_json::{Value, json};

use super::canvas::{elements, field};
use super::canvas::{name, service};
use super::event_id::EventId;
use crate::n8n::analysis::paths_in;
use crate::n8n::model::{FieldReference, Graph, field_references, list, text};

/// Returns the node with a key in this header, or nothing if it cannot send one.
pub(super) fn with_key(node: &Value, header: &str, key: &str) -> Option<Value> {
    let mut node = match service(node) {
        "stripe" => stripe_request(node)?,
        "httpRequest" if node["typeVersion"].as_f64() >= Some(3.0) => node.clone(),
        _ => return None,
    };
    let parameters = &mut node["parameters"];
    let sends_headers = parameters["sendHeaders"] == true;
    if sends_headers && parameters["specifyHeaders"] == "json" {
        return None;
    }
    (parameters["sendHeaders"], parameters["specifyHeaders"]) = (json!(true), json!("keypair"));
    let headers = elements(field(&mut parameters["headerParameters"], "parameters"));
    headers.retain(|own| sends_headers && !text(&own["name"]).eq_ignore_ascii_case(header));
    headers.push(json!({"name": header, "value": format!("={{{{ {key} }}}}")}));
    Some(node)
}

/// Returns the HTTP Request that makes the call of a Stripe node, which cannot send a key.
fn stripe_request(node: &Value) -> Option<Value> {
    let parameters = &node["parameters"];
    let own = |name: &str| parameters.get(name).cloned().unwrap_or(json!(""));
    let (path, mut fields) = match (parameters["resource"].as_str()?, parameters["operation"].as_str()?) {
        ("charge", "create") => {
            // The node sends the currency in lower case, and Stripe takes both.
            let currency = own("currency")
                .as_str()
                .filter(|text| !text.starts_with('='))
                .map(str::to_lowercase);
            let fields = [
                ("customer", own("customerId")),
                ("currency", currency.map_or_else(|| own("currency"), Value::from)),
                ("amount", parameters.get("amount").cloned().unwrap_or(json!(0))),
                ("source", own("source")),
            ];
            ("charges", fields.map(|(name, value)| (name.to_owned(), value)).to_vec())
        }
        ("customer", "create") => ("customers", vec![("name".to_owned(), own("name"))]),
        _ => return None,
    };
    for (name, value) in parameters["additionalFields"].as_object().into_iter().flatten() {
        flatten(name, value, &mut fields)?;
    }
    let fields: Value = fields
        .iter()
        .map(|(name, value)| json!({"name": name, "value": value}))
        .collect();
    let mut request = node.clone();
    (request["type"], request["typeVersion"]) = (json!("n8n-nodes-base.httpRequest"), json!(4.2));
    request["parameters"] = json!({
        "method": "POST", "url": format!("https://api.stripe.com/v1/{path}"),
        "authentication": "predefinedCredentialType", "nodeCredentialType": "stripeApi",
        "sendBody": true, "contentType": "form-urlencoded", "bodyParameters": {"parameters": fields}, "options": {},
    });
    Some(request)
}

/// Adds the form fields for one of the Stripe node's additional fields. Fails if a name is computed.
fn flatten(name: &str, value: &Value, fields: &mut Vec<(String, Value)>) -> Option<()> {
    let Some(parts) = value.as_object() else {
        fields.push((name.to_owned(), value.clone()));
        return Some(());
    };
    for (part, value) in parts {
        match part.as_str() {
            "metadataProperties" => {
                for pair in list(value) {
                    let key = Some(text(&pair["key"])).filter(|key| !key.contains("{{"))?;
                    fields.push((
                        format!("{name}[{key}]"),
                        pair.get("value").cloned().unwrap_or(json!("")),
                    ));
                }
            }
            "shippingProperties" => flatten(name, value.get(0)?, fields)?,
            "details" => flatten(name, value, fields)?,
            part => flatten(&format!("{name}[{part}]"), value, fields)?,
        }
    }
    Some(())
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
