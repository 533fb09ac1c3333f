//! Messages, whole and as a stream.

use std::fmt::Write as _;

use serde_json::{Value, json};

use super::request;
use crate::ledger::Reply;
use crate::mocks::scripted::{Turn, event_stream, json_reply, next_turn, tokens};
use crate::store::Tx;

pub(super) fn create(tx: &mut Tx<'_>, body: &Value) -> Result<Reply, String> {
    let (mut prompt, prefill) = request::read(body)?;
    // The real service calls their tools itself, with effects that nothing here counts.
    if body["mcp_servers"].as_array().is_some_and(|all| !all.is_empty()) {
        tx.unmodelled("the parameter `mcp_servers`");
    }
    if prompt.lacks_forced_tool() {
        tx.unmodelled("a forced call of a tool without `input_schema`");
    }
    let (block, stop_reason, said) = match next_turn(tx, &mut prompt, body) {
        Turn::Answer(text) => {
            let text = text.strip_prefix(&prefill).unwrap_or(&text);
            (json!({"type": "text", "text": text}), "end_turn", tokens(text))
        }
        Turn::Call { name, arguments } => {
            let said = tokens(&arguments.to_string());
            let block = json!({"type": "tool_use", "id": tx.new_id("toolu_"), "name": name, "input": arguments});
            (block, "tool_use", said)
        }
    };
    let id = tx.new_id("msg_");
    tx.effect("completion", &id);
    let message = json!({
        "id": id,
        "type": "message",
        "role": "assistant",
        "model": prompt.model,
        "content": [block],
        "stop_reason": stop_reason,
        "stop_sequence": null,
        "usage": {
            "input_tokens": tokens(&prompt.text),
            "cache_creation_input_tokens": 0,
            "cache_read_input_tokens": 0,
            "output_tokens": said,
        },
    });
    Ok(match body["stream"] == true {
        true => event_stream(events(message)),
        false => json_reply(&message),
    })
}

pub(super) fn count_tokens(body: &Value) -> Result<Reply, String> {
    let (prompt, _) = request::read(body)?;
    Ok(json_reply(&json!({"input_tokens": tokens(&prompt.text)})))
}

/// Renders a message as the events of a stream.
fn events(mut message: Value) -> String {
    let mut block = message["content"][0].take();
    let delta = match block["type"] == "text" {
        true => json!({"type": "text_delta", "text": std::mem::replace(&mut block["text"], json!(""))}),
        false => {
            let input = std::mem::replace(&mut block["input"], json!({}));
            json!({"type": "input_json_delta", "partial_json": input.to_string()})
        }
    };
    let end = json!({
        "delta": {"stop_reason": message["stop_reason"].take(), "stop_sequence": null},
        "usage": {"output_tokens": std::mem::replace(&mut message["usage"]["output_tokens"], json!(0))},
    });
    message["content"] = json!([]);
    let mut text = String::new();
    for (name, mut event) in [
        ("message_start", json!({"message": message})),
        ("content_block_start", json!({"index": 0, "content_block": block})),
        ("content_block_delta", json!({"index": 0, "delta": delta})),
        ("content_block_stop", json!({"index": 0})),
        ("message_delta", end),
        ("message_stop", json!({})),
    ] {
        event["type"] = name.into();
        let _ = write!(text, "event: {name}\ndata: {event}\n\n");
    }
    text
}
