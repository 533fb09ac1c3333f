//! Anthropic's API with the scripted model. See `docs/services.md`.

mod error;
mod message;
mod request;
mod schema;

use std::sync::LazyLock;

use http::Method;
use serde_json::{Value, json};

use crate::attempt::{
    HttpProvider, HttpRequest, Identification, InjectedRefusal, METHOD_OPERATIONS, Operation, Provider, ProviderInfo,
    SeedProvider, method_operation,
};
use crate::ledger::Reply;
use crate::mocks::scripted::compatible::chat;
use crate::mocks::scripted::{Rules, answer_other_route, identify, json_reply, read, segments, write};
use crate::store::Tx;

const OWN_OPERATIONS: [Operation; 5] = [
    write("messages.create", &["completion"]),
    write("chat.completions.create", &["completion"]),
    read("messages.count_tokens"),
    read("models.list"),
    read("models.retrieve"),
];

static OPERATIONS: LazyLock<Vec<Operation>> =
    LazyLock::new(|| OWN_OPERATIONS.iter().chain(METHOD_OPERATIONS).cloned().collect());

static INFO: LazyLock<ProviderInfo> = LazyLock::new(|| ProviderInfo {
    name: "anthropic",
    operations: &OPERATIONS,
    hosts: &["api.anthropic.com"],
    ..ProviderInfo::DEFAULT
});

const MODELS: [&str; 3] = ["claude-opus-4-5", "claude-sonnet-4-5", "claude-haiku-4-5"];

/// Anthropic's API.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Anthropic;

impl Provider for Anthropic {
    type Request = HttpRequest;
    /// The JSON in the body.
    type Call = Value;

    fn info(&self) -> &'static ProviderInfo {
        &INFO
    }

    fn identify(&self, request: &HttpRequest) -> Identification<Value> {
        identify(INFO.name, request, error::invalid)
    }

    fn handle(&self, tx: &mut Tx<'_>, request: &HttpRequest, body: &Value) -> Reply {
        let answer = match request.operation.name {
            "messages.create" => message::create(tx, body),
            "messages.count_tokens" => message::count_tokens(body),
            "chat.completions.create" => Ok(chat::create(tx, body).unwrap_or_else(|error| error.reply())),
            "models.list" => Ok(json_reply(&models(&request.query))),
            "models.retrieve" => Ok(json_reply(&model(segments(&request.path).pop().unwrap_or_default()))),
            _ => Ok(answer_other_route(tx, request)),
        };
        answer.unwrap_or_else(|message| error::invalid(&message))
    }

    fn refuse(&self, _: &HttpRequest, _: &Value, refusal: &InjectedRefusal) -> Reply {
        error::injected(refusal)
    }
}

impl HttpProvider for Anthropic {
    fn route(&self, method: &Method, path: &str) -> &'static Operation {
        let name = match (method.as_str(), &segments(path)[..]) {
            ("POST", ["v1", "messages"]) => "messages.create",
            ("POST", ["v1", "messages", "count_tokens"]) => "messages.count_tokens",
            ("POST", [.., "chat", "completions"]) => "chat.completions.create",
            ("GET", ["v1", "models"]) => "models.list",
            ("GET", ["v1", "models", _]) => "models.retrieve",
            _ => return method_operation(method),
        };
        INFO.operation(name)
    }

    fn seeds(&self) -> Option<&dyn SeedProvider> {
        Some(&Rules)
    }
}

/// Returns a page of the list of models.
fn models(query: &str) -> Value {
    let parameter = |wanted: &str| {
        let mut pairs = form_urlencoded::parse(query.as_bytes());
        pairs.find(|(name, _)| name == wanted).map(|(_, value)| value)
    };
    let position = |name: &str| parameter(name).and_then(|id| MODELS.iter().position(|model| *model == id));
    let limit = parameter("limit").and_then(|limit| limit.parse().ok());
    let limit = limit.unwrap_or(MODELS.len()).clamp(1, MODELS.len());
    let (page, has_more) = match position("before_id") {
        Some(end) => (&MODELS[end.saturating_sub(limit)..end], end > limit),
        None => {
            let rest = &MODELS[position("after_id").map_or(0, |at| at + 1)..];
            (&rest[..limit.min(rest.len())], rest.len() > limit)
        }
    };
    let data: Vec<_> = page.iter().map(|id| model(id)).collect();
    json!({"data": data, "has_more": has_more, "first_id": page.first(), "last_id": page.last()})
}

fn model(id: &str) -> Value {
    json!({"id": id, "type": "model", "display_name": id, "created_at": "2025-01-01T00:00:00Z", "lifecycle": "active"})
}
