//! Reads a request to generate content.

use serde_json::{Value, json};

use super::proto::{field, list};
use super::schema;
use crate::mocks::scripted::{Format, Message, Prompt, Tool, ToolChoice};

/// The names under which SDKs wrap what a function returned, since a response must be an object.
const WRAPPERS: [&str; 3] = ["result", "output", "content"];

/// Reads a request.
///
/// # Errors
///
/// Fails with the message for the client.
pub(super) fn read(model: &str, body: &Value) -> Result<Prompt, String> {
    let contents = list(body, "contents");
    if contents.is_empty() {
        return Err("`contents` is missing.".to_owned());
    }
    let mut prompt = Prompt::new(model, message(field(body, "systemInstruction")).text);
    prompt.format = format(field(body, "generationConfig"));
    let config = field(field(body, "toolConfig"), "functionCallingConfig");
    prompt.choice = match config["mode"].as_str().map(str::to_ascii_uppercase).as_deref() {
        Some("ANY") => ToolChoice::Required,
        Some("NONE") => ToolChoice::None,
        _ => ToolChoice::Auto,
    };
    let allowed = list(config, "allowedFunctionNames");
    let is_allowed = |function: &&Value| allowed.is_empty() || allowed.contains(&function["name"]);
    // The other tools are Google's own, which the scripted model never uses.
    let tools = list(body, "tools").iter();
    let functions = tools.flat_map(|tool| list(tool, "functionDeclarations"));
    prompt.tools = functions.filter(is_allowed).filter_map(tool).collect();
    contents.iter().for_each(|content| prompt.hear(message(content)));
    Ok(prompt)
}

fn message(content: &Value) -> Message {
    let mut message = Message::default();
    let (mut texts, mut has_result) = (Vec::new(), false);
    for part in list(content, "parts") {
        let (call, result) = (field(part, "functionCall"), field(part, "functionResponse"));
        if let Some(name) = call["name"].as_str() {
            let arguments = call.get("args").cloned().unwrap_or_else(|| json!({}));
            message.calls.push((name.to_owned(), arguments));
        } else if result.is_object() {
            has_result = true;
            texts.push(result_text(&result["response"]));
        } else {
            texts.extend(part["text"].as_str().map(str::to_owned));
        }
    }
    message.is_users = content["role"] != "model" && !has_result;
    message.text = texts.join("\n");
    message
}

/// Returns what a function returned, as the other providers would get it.
fn result_text(response: &Value) -> String {
    let is_wrapped = response.as_object().is_some_and(|fields| fields.len() == 1);
    let wrapped = WRAPPERS.iter().find_map(|name| response.get(name));
    match wrapped.filter(|_| is_wrapped).unwrap_or(response) {
        Value::Null => String::new(),
        Value::Object(fields) if fields.is_empty() => String::new(),
        Value::String(text) => text.clone(),
        json => json.to_string(),
    }
}

fn tool(function: &Value) -> Option<Tool> {
    Some(Tool {
        name: function["name"].as_str()?.to_owned(),
        description: function["description"].as_str().unwrap_or_default().to_owned(),
        parameters: schema::find(function, ["parameters", "parametersJsonSchema"]).unwrap_or_default(),
    })
}

fn format(config: &Value) -> Format {
    let schema = schema::find(config, ["responseSchema", "responseJsonSchema"]);
    match (field(config, "responseMimeType").as_str(), schema) {
        (Some("text/x.enum"), Some(schema)) => Format::Choice(schema),
        (_, Some(schema)) => Format::Schema(schema),
        (Some("application/json"), None) => Format::Json,
        (_, None) => Format::Text,
    }
}
