//! Reads OpenAI's requests for chat completions, completions and responses.

use serde_json::Value;

use super::{OpenAiError, OpenAiResult};
use crate::mocks::scripted::{Format, Message, Prompt, Tool, ToolChoice, embedded_json, text_of};

/// Reads a request. `messages` is the name of the field with the conversation.
pub(crate) fn read_prompt(body: &Value, messages: &'static str) -> OpenAiResult<Prompt> {
    let model = body["model"].as_str().ok_or_else(|| OpenAiError::missing("model"))?;
    let mut prompt = Prompt::new(model, text_of(&body["instructions"]));
    prompt.format = format(body);
    let tools = body["tools"].as_array().into_iter().flatten();
    prompt.tools = tools.filter_map(tool).collect();
    prompt.choice = choice(&body["tool_choice"]);
    match &body[messages] {
        Value::String(text) => prompt.hear(Message {
            is_users: true,
            text: text.clone(),
            ..Message::default()
        }),
        Value::Array(items) if !items.is_empty() => items.iter().for_each(|item| prompt.hear(message(item))),
        Value::Null => return Err(OpenAiError::missing(messages)),
        _ => {
            let message = format!("Invalid type for '{messages}': expected a list of messages.");
            return Err(OpenAiError::invalid(message, Some(messages)).with_code("invalid_type"));
        }
    }
    Ok(prompt)
}

/// Reads a message, a call of a tool, or what a tool returned.
fn message(item: &Value) -> Message {
    let content = match &item["output"] {
        Value::Null => &item["content"],
        output => output,
    };
    let calls = item["tool_calls"].as_array().into_iter().flatten();
    let calls = calls.map(|call| &call["function"]);
    let own = (item["type"] == "function_call").then_some(item);
    let calls = calls.chain(own).filter_map(|call| {
        let arguments = call["arguments"].as_str().and_then(embedded_json);
        Some((call["name"].as_str()?.to_owned(), arguments.unwrap_or_default()))
    });
    Message {
        is_users: item["role"] == "user",
        text: text_of(content),
        reports_failure: false,
        calls: calls.collect(),
    }
}

fn format(body: &Value) -> Format {
    let (of_chat, of_response) = (&body["response_format"], &body["text"]["format"]);
    let mut schemas = [&of_chat["json_schema"]["schema"], &of_response["schema"]].into_iter();
    match schemas.find(|schema| schema.is_object()) {
        Some(schema) => Format::Schema(schema.clone()),
        None if of_chat["type"] == "json_object" || of_response["type"] == "json_object" => Format::Json,
        None => Format::Text,
    }
}

/// Reads a function. Other tools are the provider's own, which the scripted model never uses.
fn tool(tool: &Value) -> Option<Tool> {
    let function = if tool["function"].is_object() {
        &tool["function"]
    } else {
        tool
    };
    (tool["type"] == "function").then_some(())?;
    Some(Tool {
        name: function["name"].as_str()?.to_owned(),
        description: function["description"].as_str().unwrap_or_default().to_owned(),
        parameters: function["parameters"].clone(),
    })
}

fn choice(choice: &Value) -> ToolChoice {
    let name = choice["function"]["name"].as_str().or_else(|| choice["name"].as_str());
    match (choice.as_str(), name) {
        (Some("none"), _) => ToolChoice::None,
        (Some("required" | "any"), _) => ToolChoice::Required,
        (None, Some(name)) => ToolChoice::Named(name.to_owned()),
        _ => ToolChoice::Auto,
    }
}
