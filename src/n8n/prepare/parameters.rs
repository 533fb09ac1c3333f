//! Values for the parameters that a published node lacks, or that n8n refuses.

use serde_json::{Value, json};

use super::values::sample_value;
use crate::n8n::model::{
    ChangeKind, Hint, Node, NodeRow, NodeTypes, Property, Step, fields_of, is_address, list, locator, text,
};

/// Fills the parameters that a published file lacks.
pub(crate) fn fill_parameters(node: &mut Node, types: &NodeTypes) -> Option<ChangeKind> {
    if node.is("airtable") && matches!(node.parameters()["authentication"].as_str(), None | Some("airtableApi")) {
        // Airtable has ended the older keys, and n8n refuses them.
        node.parameters_mut()["authentication"] = json!("airtableTokenApi");
    }
    let parameters = node.parameters_mut();
    if let Some(columns) = parameters.get_mut("columns") {
        add_schema(columns);
    }
    if let Some(sheet) = parameters.get_mut("sheetName") {
        choose_sheet_by_name(sheet);
    }
    let mut filled = fill_placeholders(parameters);
    // One value may make others necessary.
    loop {
        let mut open = types
            .properties(node)
            .into_iter()
            .filter(|property| !filled.contains(&property.name));
        let Some((name, value)) =
            open.find_map(|property| Some((property.name.clone(), usable_value(node, property)?)))
        else {
            return (!filled.is_empty()).then_some(ChangeKind::Filled(filled));
        };
        node.parameters_mut()[&name] = value;
        filled.push(name);
    }
}

/// Describes mapped columns, as n8n's editor does once it has asked the service for them.
fn add_schema(columns: &mut Value) {
    if columns["mappingMode"] == "defineBelow" && list(&columns["schema"]).next().is_none() {
        let schema = fields_of(&columns["value"]).map(|(name, _)| {
            json!({"id": name, "displayName": name, "required": false, "defaultMatch": false, "display": true, "type": "string", "canBeUsedToMatch": true})
        });
        columns["schema"] = schema.collect();
    }
}

/// Chooses a sheet by its name, if the author has replaced its number by a text.
fn choose_sheet_by_name(sheet: &mut Value) {
    let value = sheet["value"].as_str().unwrap_or_default();
    let is_number = value.starts_with('=') || value.trim_start_matches("gid=").parse::<u32>().is_ok();
    if !value.is_empty() && !value.contains("://") && !is_number {
        let name = sheet["cachedResultName"].as_str().filter(|name| !name.is_empty());
        *sheet = json!({"__rl": true, "mode": "name", "value": name.unwrap_or(value)});
    }
}

/// Replaces the values of a Set node that look like `<your email address>`, and returns their names.
fn fill_placeholders(parameters: &mut Value) -> Vec<String> {
    let mut filled = Vec::new();
    let assignments = parameters.pointer_mut("/assignments/assignments");
    for assignment in assignments.and_then(Value::as_array_mut).into_iter().flatten() {
        let text = assignment["value"].as_str().unwrap_or_default();
        if text.starts_with('<') && text.ends_with('>') && !text.contains("</") {
            let name = assignment["name"].as_str().unwrap_or_default().to_owned();
            assignment["value"] = sample_text(&format!("{name} {text}"));
            filled.push(name);
        }
    }
    filled
}

/// Makes a text for a field of this name.
fn sample_text(name: &str) -> Value {
    let made = sample_value(&[Step::Field(name.to_owned())], Hint::Text);
    json!(made.as_str().unwrap_or_default().replace("{run}", "17"))
}

/// Makes an id of the form that a service has.
fn sample_id(row: &'static NodeRow, parameter: &str) -> &'static str {
    if parameter.eq_ignore_ascii_case("calendar") {
        "ann@example.com"
    } else {
        row.sample_id.as_deref().unwrap_or("17")
    }
}

/// Gives a node new ids in the place of those that n8n refuses, and returns the names of the parameters.
pub(crate) fn replace_ids(node: &mut Node, types: &NodeTypes) -> Vec<String> {
    let locators = types
        .properties(node)
        .into_iter()
        .filter(|property| property.kind == "resourceLocator");
    let names: Vec<String> = locators.map(|property| property.name.clone()).collect();
    let is_refused = |name: &String| {
        let value = node.parameters()[name]["value"].as_str();
        value.is_some_and(|value| !value.starts_with('=') && value != sample_id(node.row(), name))
    };
    let refused: Vec<String> = names.into_iter().filter(is_refused).collect();
    for name in &refused {
        node.parameters_mut()[name] = locator(sample_id(node.row(), name));
    }
    refused
}

/// Lets the mapped column that an error names take any value, and returns its name. n8n checks it against what the owner's account had.
pub(crate) fn accept_any_value(node: &mut Node, error: &str) -> Option<String> {
    let parameters = node.parameters_mut().as_object_mut()?.values_mut();
    let mut columns = parameters
        .filter_map(|mapper| mapper.get_mut("schema")?.as_array_mut())
        .flatten();
    let column = columns.find(|column| {
        !column["type"].is_null() && error.contains(&format!("Invalid input for '{}'", text(&column["id"])))
    })?;
    column.as_object_mut()?.shift_remove("type");
    Some(text(&column["id"]))
}

/// Returns a URL with another host, if its own is a placeholder or the author's machine.
fn with_usable_host(url: &str) -> Option<String> {
    let (scheme, rest) = url.split_once("://").filter(|(scheme, _)| !scheme.contains("{{"))?;
    let (host, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let is_unusable = host.contains(['<', '[', '{', ' ']) || host.starts_with("localhost") || host.starts_with("127.");
    let name: String = host.chars().filter(char::is_ascii_alphanumeric).take(60).collect();
    (is_unusable && !host.contains("{{")).then(|| format!("{scheme}://{}.example.com{path}", name.to_lowercase()))
}

/// Puts sample values in the place of all expressions, for a write that cannot evaluate them. Returns whether there were any.
pub(crate) fn fix_values(value: &mut Value, row: &'static NodeRow, name: &str) -> bool {
    match value {
        Value::String(text) if text.starts_with('=') && text.contains("{{") => {
            let is_json = name.to_ascii_lowercase().contains("json");
            *value = if is_json {
                json!("{}")
            } else if is_address(name) {
                json!("ann@example.com")
            } else {
                sample_text(name)
            };
            true
        }
        Value::Object(fields) if fields.contains_key("__rl") => {
            let is_computed = fields
                .get("value")
                .and_then(Value::as_str)
                .is_some_and(|text| text.contains("{{"));
            if is_computed {
                *value = locator(sample_id(row, name));
            }
            is_computed
        }
        Value::Object(fields) => {
            let label = fields.get("name").and_then(Value::as_str).unwrap_or(name).to_owned();
            let mut has_changed = false;
            for (key, value) in fields {
                has_changed |= fix_values(value, row, if key == "value" { &label } else { key });
            }
            has_changed
        }
        Value::Array(items) => {
            let mut has_changed = false;
            for item in items {
                has_changed |= fix_values(item, row, name);
            }
            has_changed
        }
        _ => false,
    }
}

/// Returns a value for a parameter that has none that can be used.
fn usable_value(node: &Node, property: &Property) -> Option<Value> {
    let name = &property.name;
    let own = &node.parameters()[name];
    let given = if own.is_null() { &property.default } else { own };
    let text = if given.is_object() { &given["value"] } else { given };
    let is_empty = text.is_null() || text == "" || text == "=" || text.as_array().is_some_and(Vec::is_empty);
    if property.kind == "resourceMapper" {
        return (own.is_object() && own["mappingMode"].is_null())
            .then(|| json!({"mappingMode": "autoMapInputData", "value": {}, "schema": []}));
    }
    let text = text.as_str().unwrap_or_default();
    let literal = Some(text.trim_start_matches('=')).filter(|literal| !literal.is_empty() && !text.contains("{{"));
    let lower = name.to_ascii_lowercase();
    let is_address = property.kind == "string" && is_address(name);
    let is_url = lower == "url";
    if let Some(url) = with_usable_host(text).filter(|_| is_url) {
        return Some(json!(url));
    }
    if name == "webhookUri" && (is_empty || literal.is_some_and(|text| !text.contains("://") || text.contains('<'))) {
        return Some(json!("https://discord.com/api/webhooks/17/token"));
    }
    let is_placeholder = match literal {
        // `{{ your chat id }}`
        None => text.to_ascii_lowercase().replace(' ', "").contains("{{your"),
        Some(text) if is_address => !text.contains('@'),
        Some(text) if is_url => !text.contains("://"),
        Some(_) => false,
    };
    let is_list = property.type_options["multipleValues"] == true;
    if is_list && given.is_string() && !is_empty && !is_placeholder {
        return Some(json!([given]));
    }
    if !(is_placeholder || (property.required && is_empty)) {
        return None;
    }
    if is_address {
        let address = json!("ann@example.com");
        return Some(if is_list { json!([address]) } else { address });
    }
    let id = sample_id(node.row(), name);
    match property.kind.as_str() {
        "resourceLocator" => Some(locator(id)),
        "options" => Some(match &property.options[0]["value"] {
            Value::Null => json!(id),
            first => first.clone(),
        }),
        "multiOptions" => Some(json!([property.options[0]["value"].as_str().unwrap_or(id)])),
        "string" if lower.ends_with("id") => Some(json!(id)),
        "string" => Some(sample_text(name)),
        "number" => Some(json!(1)),
        "dateTime" => Some(json!("2026-01-17T10:00:00Z")),
        "json" => Some(json!("{}")),
        _ => None,
    }
}
