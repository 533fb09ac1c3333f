//! Reading the loosely typed JSON of workflow files.

use serde_json::Value;

/// Returns the text of a parameter, also of one that is chosen from a list.
pub(crate) fn text(parameter: &Value) -> String {
    match parameter.get("value").unwrap_or(parameter) {
        Value::String(text) if text.contains("{{") => text.clone(),
        Value::String(text) => text.trim_start_matches('=').to_owned(),
        Value::Number(number) => number.to_string(),
        _ => String::new(),
    }
}

/// Iterates over a list, if the value is one.
pub(crate) fn list(value: &Value) -> impl Iterator<Item = &Value> + Clone {
    value.as_array().into_iter().flatten()
}

/// Iterates over the fields of an object, if the value is one.
pub(crate) fn fields_of(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

/// Returns all strings in a value, at any depth.
pub(crate) fn strings_in(value: &Value) -> Vec<&str> {
    match value {
        Value::String(text) => vec![text],
        Value::Array(items) => items.iter().flat_map(strings_in).collect(),
        Value::Object(fields) => fields.values().flat_map(strings_in).collect(),
        _ => Vec::new(),
    }
}

/// Writes a parameter that chooses something by its id.
pub(crate) fn locator(id: &str) -> Value {
    serde_json::json!({"__rl": true, "mode": "id", "value": id})
}
