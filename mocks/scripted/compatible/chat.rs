//! Chat completions.

use std::fmt::Write as _;

use serde_json::{Value, json};

use super::{OpenAiResult, read_prompt};
use crate::mocks::scripted::{Turn, event_stream, json_reply, next_turn, tokens};
use crate::store::Tx;

pub(crate) fn create(tx: &mut Tx<'_>, body: &Value) -> OpenAiResult {
    let mut prompt = read_prompt(body, "messages")?;
    let turn = next_turn(tx, &mut prompt, body);
    let id = tx.new_id("chatcmpl-");
    tx.effect("completion", &id);
    let call = tx.new_id("call_");
    let (message, finish, said) = match &turn {
        Turn::Answer(text) => (
            json!({"role": "assistant", "content": text, "refusal": null}),
            "stop",
            text.clone(),
        ),
        Turn::Call { name, arguments } => {
            let arguments = arguments.to_string();
            let function = json!({"name": name, "arguments": arguments});
            let calls = json!([{"index": 0, "id": call, "type": "function", "function": function}]);
            let message = json!({"role": "assistant", "content": null, "refusal": null, "tool_calls": calls});
            (message, "tool_calls", arguments)
        }
    };
    let (asked, said) = (tokens(&prompt.text), tokens(&said));
    let usage = json!({"prompt_tokens": asked, "completion_tokens": said, "total_tokens": asked + said});
    let created = tx.now().unix_timestamp();
    if body["stream"] != true {
        let choice = json!({"index": 0, "message": message, "logprobs": null, "finish_reason": finish});
        return Ok(json_reply(&json!({
            "id": id,
            "object": "chat.completion",
            "created": created,
            "model": prompt.model,
            "choices": [choice],
            "usage": usage,
        })));
    }
    let mut events = String::new();
    let mut send = |choices: Value, usage: &Value| {
        let mut chunk = json!({
            "id": id,
            "object": "chat.completion.chunk",
            "created": created,
            "model": prompt.model,
            "choices": choices,
        });
        if !usage.is_null() {
            chunk["usage"] = usage.clone();
        }
        let _ = write!(events, "data: {chunk}\n\n");
    };
    send(
        json!([{"index": 0, "delta": message, "finish_reason": null}]),
        &Value::Null,
    );
    send(
        json!([{"index": 0, "delta": {}, "finish_reason": finish}]),
        &Value::Null,
    );
    if body["stream_options"]["include_usage"] == true {
        send(json!([]), &usage);
    }
    events.push_str("data: [DONE]\n\n");
    Ok(event_stream(events))
}

/// The older call, which has one prompt and no tools. Old nodes of n8n still make it.
pub(crate) fn complete(tx: &mut Tx<'_>, body: &Value) -> OpenAiResult {
    let mut prompt = read_prompt(body, "prompt")?;
    let text = match next_turn(tx, &mut prompt, body) {
        Turn::Answer(text) => text,
        Turn::Call { arguments, .. } => arguments.to_string(),
    };
    let id = tx.new_id("cmpl-");
    tx.effect("completion", &id);
    let (asked, said) = (tokens(&prompt.text), tokens(&text));
    Ok(json_reply(&json!({
        "id": id,
        "object": "text_completion",
        "created": tx.now().unix_timestamp(),
        "model": prompt.model,
        "choices": [{"text": text, "index": 0, "logprobs": null, "finish_reason": "stop"}],
        "usage": {"prompt_tokens": asked, "completion_tokens": said, "total_tokens": asked + said},
    })))
}
