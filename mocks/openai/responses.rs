//! Responses. Each is kept, so that a later request can go on from it.

use std::fmt::Write as _;
use std::sync::Arc;

use serde_json::{Value, json};

use crate::mocks::scripted::compatible::{OpenAiError, OpenAiResult, read_prompt};
use crate::mocks::scripted::{History, Turn, event_stream, json_reply, next_turn, tokens};
use crate::store::{Object, Retention, Tx, json_size};

/// The most responses that are kept in a scope.
const MAX_KEPT: usize = 10_000;

/// A response that can be looked up.
#[derive(Debug)]
struct StoredResponse {
    id: Arc<str>,
    shown: Value,
    history: History,
}

impl Object for StoredResponse {
    const TABLE: &'static str = "openai.responses";

    fn id(&self) -> Arc<str> {
        Arc::clone(&self.id)
    }

    fn retention(&self) -> Retention {
        Retention::Finished
    }

    fn extra_size(&self) -> usize {
        json_size(&self.shown) + self.history.size()
    }
}

pub(super) fn create(tx: &mut Tx<'_>, body: &Value) -> OpenAiResult {
    let mut prompt = read_prompt(body, "input")?;
    if let Some(previous) = body["previous_response_id"]
        .as_str()
        .filter(|_| !prompt.has_user_message)
    {
        prompt.continue_from(&find(tx, previous)?.history);
    }
    let turn = next_turn(tx, &mut prompt, body);
    let id = tx.new_id("resp_");
    tx.effect("completion", &id);
    let (item, said) = item(tx, &turn);
    let (asked, said) = (tokens(&prompt.text), tokens(&said));
    let shown = json!({
        "id": id,
        "object": "response",
        "created_at": tx.now().unix_timestamp(),
        "status": "completed",
        "error": null,
        "incomplete_details": null,
        "instructions": body["instructions"],
        "metadata": {},
        "model": prompt.model,
        "output": [item],
        "parallel_tool_calls": true,
        "previous_response_id": body["previous_response_id"],
        "text": if body["text"].is_object() { body["text"].clone() } else { json!({"format": {"type": "text"}}) },
        "tool_choice": if body["tool_choice"].is_null() { json!("auto") } else { body["tool_choice"].clone() },
        "tools": if body["tools"].is_null() { json!([]) } else { body["tools"].clone() },
        "usage": {
            "input_tokens": asked,
            "input_tokens_details": {"cached_tokens": 0},
            "output_tokens": said,
            "output_tokens_details": {"reasoning_tokens": 0},
            "total_tokens": asked + said,
        },
    });
    let history = prompt.history;
    let response = tx.put(StoredResponse { id, shown, history });
    tx.trim::<StoredResponse>(MAX_KEPT);
    Ok(match body["stream"] == true {
        true => event_stream(events(&response.shown)),
        false => json_reply(&response.shown),
    })
}

pub(super) fn retrieve(tx: &Tx<'_>, id: &str) -> OpenAiResult {
    Ok(json_reply(&find(tx, id)?.shown))
}

fn find(tx: &Tx<'_>, id: &str) -> OpenAiResult<Arc<StoredResponse>> {
    let missing = || OpenAiError::new(404, format!("Response with id '{id}' not found."));
    tx.get::<StoredResponse>(id).ok_or_else(missing)
}

/// Renders what the model does, and returns the text that it wrote for that.
fn item(tx: &mut Tx<'_>, turn: &Turn) -> (Value, String) {
    match turn {
        Turn::Answer(text) => {
            let content = json!([{"type": "output_text", "text": text, "annotations": []}]);
            let id = tx.new_id("msg_");
            let item =
                json!({"id": id, "type": "message", "status": "completed", "role": "assistant", "content": content});
            (item, text.clone())
        }
        Turn::Call { name, arguments } => {
            let arguments = arguments.to_string();
            let item = json!({
                "id": tx.new_id("fc_"),
                "type": "function_call",
                "status": "completed",
                "call_id": tx.new_id("call_"),
                "name": name,
                "arguments": arguments,
            });
            (item, arguments)
        }
    }
}

/// Renders a response as the events of a stream.
fn events(response: &Value) -> String {
    let mut begun = response.clone();
    begun["status"] = "in_progress".into();
    begun["output"] = json!([]);
    begun["usage"] = Value::Null;
    let item = &response["output"][0];
    let mut empty = item.clone();
    empty["status"] = "in_progress".into();
    let mut list = vec![
        ("response.created", json!({"response": begun})),
        ("response.in_progress", json!({"response": begun})),
    ];
    let part = &item["content"][0];
    let id = &item["id"];
    if part.is_null() {
        empty["arguments"] = "".into();
        let arguments = &item["arguments"];
        list.extend([
            ("response.output_item.added", json!({"output_index": 0, "item": empty})),
            (
                "response.function_call_arguments.delta",
                json!({"item_id": id, "output_index": 0, "delta": arguments}),
            ),
            (
                "response.function_call_arguments.done",
                json!({"item_id": id, "output_index": 0, "name": item["name"], "arguments": arguments}),
            ),
        ]);
    } else {
        empty["content"] = json!([]);
        let text = &part["text"];
        let place =
            |field: &str, value: &Value| json!({"item_id": id, "output_index": 0, "content_index": 0, field: value});
        let no_text = json!({"type": "output_text", "text": "", "annotations": []});
        list.extend([
            ("response.output_item.added", json!({"output_index": 0, "item": empty})),
            ("response.content_part.added", place("part", &no_text)),
            ("response.output_text.delta", place("delta", text)),
            ("response.output_text.done", place("text", text)),
            ("response.content_part.done", place("part", part)),
        ]);
    }
    list.push(("response.output_item.done", json!({"output_index": 0, "item": item})));
    list.push(("response.completed", json!({"response": response})));
    let mut text = String::new();
    for (number, (name, mut event)) in list.into_iter().enumerate() {
        event["type"] = name.into();
        event["sequence_number"] = number.into();
        let _ = write!(text, "event: {name}\ndata: {event}\n\n");
    }
    text
}
