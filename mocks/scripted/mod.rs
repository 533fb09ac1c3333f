//! The scripted model, which the mocks of all model providers share. It is no provider itself. See `docs/services.md`.
//!
//! A provider reads its request into a `prompt`, asks the `model` for its next turn, and renders that in its own format. `compatible` does so
//! for OpenAI's format, which most providers speak besides their own, and `any_host` serves that at the hosts of the catch-all.
//!
//! - The model follows the tool choice. A single tool whose call is forced counts as a schema for the response.
//!   Unless it gives optional arguments too, required ones are null where the schema allows that.
//! - In a drill, a UUID and each text or number whose name stands for an id carry the run's number, cut or wrapped to
//!   fit the schema. A tool's other free texts are `text-NUMBER`. Addresses and dates never change.
//! - A token is four bytes. Hosted tools, `functions` and `n` are ignored, as are `uniqueItems`, `not` and conditions
//!   in schemas.
//! - Anthropic's `mcp_servers` and forced calls of its own tools, and Gemini's `cachedContent`, image and audio output
//!   get a text, and are marked as not modelled.

mod any_host;
pub(crate) mod compatible;
pub(crate) mod example;
mod failure;
mod identify;
mod model;
mod pattern;
mod prompt;
mod rule;
pub(crate) mod vector;

use serde_json::Value;

use crate::attempt::{Operation, OperationKind, ProviderSetting, ProviderSettingKind, memory_estimate};
use crate::ledger::Reply;
pub(crate) use any_host::AnyHostModels;
pub(crate) use identify::{answer_other_route, identify};
pub(crate) use model::{Turn, next_turn};
pub(crate) use prompt::{Format, History, Message, Prompt, Tool, ToolChoice};
pub(crate) use rule::Rules;

/// The message of a refusal that a fault demands.
pub(crate) const REFUSED: &str = "The request was refused.";

/// The setting that makes the model fill in every argument of a tool. `openai` declares it for all model providers.
pub(crate) const OPTIONAL_ARGUMENTS: ProviderSetting = ProviderSetting {
    name: "model_optional_arguments",
    kind: ProviderSettingKind::Switch,
    help: "Let the scripted model give tools their optional arguments too, at OpenAI, Anthropic, Gemini and compatible hosts",
};

/// The most bytes that JSON in a string may take when it is parsed: about 10,000 members.
const MAX_EMBEDDED_JSON: u64 = 8 << 20;

pub(crate) const fn write(name: &'static str, effects: &'static [&'static str]) -> Operation {
    let kind = OperationKind::Write;
    Operation { name, kind, effects }
}

pub(crate) const fn read(name: &'static str) -> Operation {
    let (kind, effects) = (OperationKind::Read, &[]);
    Operation { name, kind, effects }
}

/// Splits a path at its slashes.
pub(crate) fn segments(path: &str) -> Vec<&str> {
    path.trim_end_matches('/').split('/').skip(1).collect()
}

/// Responds with JSON.
pub(crate) fn json_reply(body: &Value) -> Reply {
    json_response(200, body.to_string())
}

/// Responds with a text that is JSON.
pub(crate) fn json_response(status: u16, json: String) -> Reply {
    Reply::new(status, json).header("content-type", "application/json")
}

/// Responds with server-sent events, all at once.
pub(crate) fn event_stream(text: String) -> Reply {
    Reply::new(200, text).header("content-type", "text/event-stream; charset=utf-8")
}

/// Parses JSON that stands in a string of the request. No memory is reserved for it, so it must be small.
fn embedded_json(text: &str) -> Option<Value> {
    let is_small = memory_estimate::json_values(text.as_bytes()) <= MAX_EMBEDDED_JSON;
    is_small.then(|| serde_json::from_str(text).ok())?
}

/// Estimates the number of tokens in a text.
pub(crate) fn tokens(text: &str) -> usize {
    text.len().div_ceil(4)
}

/// Returns the text of a content, which is a text or a list of parts.
pub(crate) fn text_of(content: &Value) -> String {
    match content {
        Value::String(text) => text.clone(),
        Value::Array(parts) => {
            let texts: Vec<&str> = parts.iter().filter_map(|part| part["text"].as_str()).collect();
            texts.join("\n")
        }
        _ => String::new(),
    }
}
