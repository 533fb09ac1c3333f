//! Generated content, whole and as a stream.

use serde_json::{Value, json};

use super::proto::{count, field, list};
use super::request;
use crate::ledger::Reply;
use crate::mocks::scripted::{Turn, event_stream, json_reply, next_turn, tokens};
use crate::store::Tx;

const MAX_CANDIDATES: u64 = 8;

/// Returns the response with this id.
pub(super) fn generate(tx: &mut Tx<'_>, model: &str, id: &str, body: &Value) -> Result<Value, String> {
    let mut prompt = request::read(model, body)?;
    let config = field(body, "generationConfig");
    let wanted = count(config, "candidateCount").unwrap_or(1).max(1);
    if wanted > MAX_CANDIDATES {
        return Err(format!("`candidateCount` must be 1 to {MAX_CANDIDATES}."));
    }
    // A cache can hold the tools and the instructions.
    if !field(body, "cachedContent").is_null() {
        tx.unmodelled("the parameter `cachedContent`");
    }
    let is_text = |modality: &Value| modality.as_str().is_some_and(|name| name.eq_ignore_ascii_case("text"));
    if !list(config, "responseModalities").iter().all(is_text) {
        tx.unmodelled("a response that is no text");
    }
    if prompt.lacks_forced_tool() {
        tx.unmodelled("a forced call of a function that is not declared");
    }
    let (said, part) = match next_turn(tx, &mut prompt, body) {
        Turn::Answer(text) => (tokens(&text), json!({"text": text})),
        Turn::Call { name, arguments } => (
            tokens(&arguments.to_string()),
            json!({"functionCall": {"name": name, "args": arguments}}),
        ),
    };
    let candidate =
        |index| json!({"content": {"role": "model", "parts": [part]}, "finishReason": "STOP", "index": index});
    let (asked, said) = (tokens(&prompt.text), said * wanted as usize);
    Ok(json!({
        "candidates": (0..wanted).map(candidate).collect::<Vec<_>>(),
        "usageMetadata": {"promptTokenCount": asked, "candidatesTokenCount": said, "totalTokenCount": asked + said},
        "modelVersion": model,
        "responseId": id,
    }))
}

/// Renders a response as a stream of one: an event with `alt=sse`, and else a list.
pub(super) fn stream(response: &Value, query: &str) -> Reply {
    let mut parameters = form_urlencoded::parse(query.as_bytes());
    match parameters.any(|(name, value)| name.trim_start_matches('$') == "alt" && value == "sse") {
        true => event_stream(format!("data: {response}\r\n\r\n")),
        false => json_reply(&json!([response])),
    }
}

pub(super) fn count_tokens(model: &str, body: &Value) -> Result<Reply, String> {
    let whole = field(body, "generateContentRequest");
    let prompt = request::read(model, if whole.is_object() { whole } else { body })?;
    Ok(json_reply(&json!({"totalTokens": tokens(&prompt.text)})))
}
