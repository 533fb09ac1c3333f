//! Reads a request for a message.

use serde_json::Value;

use super::schema::restored;
use crate::mocks::scripted::{Format, Message, Prompt, Tool, ToolChoice, text_of};

/// Reads a request. Returns its prompt, and the beginning of the answer if the client has written one.
///
/// # Errors
///
/// Fails with the message for the client.
pub(super) fn read(body: &Value) -> Result<(Prompt, String), String> {
    let model = body["model"].as_str().filter(|model| !model.is_empty());
    let model = model.ok_or("`model` is missing.")?;
    let messages = body["messages"].as_array().and_then(|messages| messages.split_last());
    let (last, earlier) = messages.ok_or("`messages` is missing.")?;
    let mut prompt = Prompt::new(model, text_of(&body["system"]));
    prompt.tools = list(&body["tools"]).iter().filter_map(tool).collect();
    prompt.choice = choice(body)?;
    earlier.iter().for_each(|one| prompt.hear(message(one)));
    let mut prefill = String::new();
    match message(last) {
        message if last["role"] == "assistant" && message.calls.is_empty() => prefill = message.text,
        message => prompt.hear(message),
    }
    let mut schemas = [
        &body["output_config"]["format"]["schema"],
        &body["output_format"]["schema"],
    ]
    .into_iter();
    prompt.format = match schemas.find(|schema| schema.is_object()) {
        Some(schema) => Format::Schema(restored(schema)),
        None if prefill == "{" => Format::Json,
        None => Format::Text,
    };
    Ok((prompt, prefill))
}

fn message(message: &Value) -> Message {
    let blocks = |kind: &'static str| {
        let blocks = list(&message["content"]).iter();
        blocks.filter(move |block| block["type"] == kind)
    };
    let results = blocks("tool_result").map(|result| text_of(&result["content"]));
    let texts: Vec<_> = results.chain([text_of(&message["content"])]).collect();
    let last_result = blocks("tool_result").next_back();
    let calls = blocks("tool_use").filter_map(|call| Some((call["name"].as_str()?.to_owned(), call["input"].clone())));
    Message {
        is_users: message["role"] == "user" && last_result.is_none(),
        text: texts.join("\n").trim().to_owned(),
        reports_failure: last_result.is_some_and(|result| result["is_error"] == true),
        calls: calls.collect(),
    }
}

/// Reads a tool of the client. Those without a schema are Anthropic's own, which the scripted model never uses.
fn tool(tool: &Value) -> Option<Tool> {
    Some(Tool {
        name: tool["name"].as_str()?.to_owned(),
        description: tool["description"].as_str().unwrap_or_default().to_owned(),
        parameters: restored(tool.get("input_schema")?),
    })
}

fn choice(body: &Value) -> Result<ToolChoice, String> {
    let choice = &body["tool_choice"];
    match choice["type"].as_str() {
        None if choice.is_null() => Ok(ToolChoice::Auto),
        Some("auto") => Ok(ToolChoice::Auto),
        Some("none") => Ok(ToolChoice::None),
        Some("any") => Ok(ToolChoice::Required),
        Some("tool") => {
            let is_offered = |name: &&str| list(&body["tools"]).iter().any(|tool| tool["name"] == *name);
            let name = choice["name"].as_str().filter(is_offered);
            let name = name.ok_or("`tool_choice.name` names none of the `tools`.")?;
            Ok(ToolChoice::Named(name.to_owned()))
        }
        _ => Err("`tool_choice.type` must be auto, any, tool or none.".to_owned()),
    }
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}
