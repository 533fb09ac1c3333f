//! Turns Gemini's schemas into JSON Schema.

use serde_json::{Map, Value};

use super::proto::{count, field};

/// The keywords whose values are schemas by name.
const SCHEMAS_BY_NAME: [&str; 4] = ["properties", "defs", "$defs", "definitions"];
/// The keywords whose values are a schema or a list of them.
const SCHEMAS: [&str; 5] = ["items", "prefixItems", "anyOf", "oneOf", "allOf"];
const COUNTS: [&str; 4] = ["minItems", "maxItems", "minLength", "maxLength"];
const VALUES: [&str; 11] = [
    "$ref",
    "const",
    "default",
    "examples",
    "exclusiveMaximum",
    "exclusiveMinimum",
    "format",
    "maximum",
    "minimum",
    "multipleOf",
    "pattern",
];

/// Returns the first of these fields that holds a schema, as JSON Schema.
pub(super) fn find(message: &Value, names: [&str; 2]) -> Option<Value> {
    let mut schemas = names.into_iter().map(|name| field(message, name));
    schemas.find(|schema| schema.is_object()).map(json_schema)
}

/// Converts what an example depends on. Gemini's own form has types in upper case, counts and enums as texts, and `ref` for `$ref`.
fn json_schema(schema: &Value) -> Value {
    if let Value::Array(schemas) = schema {
        return schemas.iter().map(json_schema).collect();
    }
    let mut converted = Map::new();
    let mut put = |name: &str, value: Value| {
        if !value.is_null() {
            converted.insert(name.to_owned(), value);
        }
    };
    let kind = match &schema["type"] {
        Value::String(name) => name.to_ascii_lowercase().into(),
        several => several.clone(),
    };
    let is_text = kind != "integer" && kind != "number";
    put("type", kind);
    put("$ref", schema["ref"].clone());
    put("required", schema["required"].clone());
    if let Some(values) = schema["enum"].as_array() {
        let number = |value: &Value| value.as_str().filter(|_| !is_text)?.parse().ok().map(Value::Number);
        let values = values
            .iter()
            .map(|value| number(value).unwrap_or_else(|| value.clone()));
        put("enum", values.collect());
    }
    for name in VALUES {
        put(name, field(schema, name).clone());
    }
    for name in COUNTS {
        put(name, count(schema, name).into());
    }
    for name in SCHEMAS {
        match field(schema, name) {
            Value::Null => {}
            part => put(name, json_schema(part)),
        }
    }
    for name in SCHEMAS_BY_NAME {
        if let Some(parts) = schema[name].as_object() {
            let parts = parts.iter().map(|(name, part)| (name.clone(), json_schema(part)));
            put(name, Value::Object(parts.collect()));
        }
    }
    converted.into()
}
