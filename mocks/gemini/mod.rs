//! Google's Gemini API with the scripted model. See `docs/services.md`.

mod content;
mod embedding;
mod error;
mod proto;
mod request;
mod schema;

use std::sync::LazyLock;

use http::Method;
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};

use crate::attempt::{
    HttpProvider, HttpRequest, Identification, InjectedRefusal, METHOD_OPERATIONS, Operation, Provider, ProviderInfo,
    SeedProvider, method_operation,
};
use crate::ledger::Reply;
use crate::mocks::scripted::compatible::{self, OpenAiError};
use crate::mocks::scripted::{Rules, answer_other_route, identify, json_reply, read, segments, write};
use crate::store::Tx;

const OWN_OPERATIONS: [Operation; 6] = [
    // Every billed method of a model, embeddings too.
    write("models.call", &["completion"]),
    write("chat.completions.create", &["completion"]),
    write("embeddings.create", &["embedding"]),
    read("models.count_tokens"),
    read("models.list"),
    read("models.retrieve"),
];

static OPERATIONS: LazyLock<Vec<Operation>> =
    LazyLock::new(|| OWN_OPERATIONS.iter().chain(METHOD_OPERATIONS).cloned().collect());

static INFO: LazyLock<ProviderInfo> = LazyLock::new(|| ProviderInfo {
    name: "gemini",
    operations: &OPERATIONS,
    hosts: &["generativelanguage.googleapis.com"],
    ..ProviderInfo::DEFAULT
});

const MODELS: [&str; 3] = ["gemini-2.5-pro", "gemini-2.5-flash", "gemini-embedding-001"];

/// The Gemini API.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Gemini;

impl Provider for Gemini {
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
        let (model, method) = model_and_method(&request.path);
        let is_compatible = segments(&request.path).get(1) == Some(&"openai");
        let describe = if is_compatible { compatible::model } else { describe };
        let refused = |error: OpenAiError| Ok(error.reply());
        let answer = match request.operation.name {
            "models.call" => call(tx, (&model, &method), &request.query, body),
            "models.count_tokens" => content::count_tokens(&model, body),
            "chat.completions.create" => compatible::chat::create(tx, body).or_else(refused),
            "embeddings.create" => compatible::embedding::create(tx, body).or_else(refused),
            "models.list" if is_compatible => Ok(json_reply(&json!({"object": "list", "data": MODELS.map(describe)}))),
            "models.list" => Ok(json_reply(&json!({"models": MODELS.map(describe)}))),
            "models.retrieve" => Ok(json_reply(&describe(&model))),
            _ => Ok(answer_other_route(tx, request)),
        };
        answer.unwrap_or_else(|message| error::invalid(&message))
    }

    fn refuse(&self, _: &HttpRequest, _: &Value, refusal: &InjectedRefusal) -> Reply {
        error::injected(refusal)
    }
}

impl HttpProvider for Gemini {
    fn route(&self, method: &Method, path: &str) -> &'static Operation {
        let name = match (method.as_str(), &segments(path)[..]) {
            ("POST", [.., "chat", "completions"]) => "chat.completions.create",
            ("POST", [_, "openai", "embeddings"]) => "embeddings.create",
            ("POST", [_, "models", _]) if model_and_method(path).1 == "countTokens" => "models.count_tokens",
            ("POST", [_, "models", _]) => "models.call",
            ("GET", [_, "models"] | [_, "openai", "models"]) => "models.list",
            ("GET", [_, "models", _] | [_, "openai", "models", _]) => "models.retrieve",
            _ => return method_operation(method),
        };
        INFO.operation(name)
    }

    fn memory_for_results(&self, request: &HttpRequest) -> u64 {
        let body = || serde_json::from_slice::<Value>(&request.body).unwrap_or_default();
        let (model, method) = model_and_method(&request.path);
        match request.operation.name {
            "embeddings.create" => compatible::embedding::memory(&body()),
            "models.call" if method == "batchEmbedContents" => embedding::memory(&model, &body()),
            _ => 0,
        }
    }

    fn seeds(&self) -> Option<&dyn SeedProvider> {
        Some(&Rules)
    }
}

/// Calls a billed method of a model.
fn call(tx: &mut Tx<'_>, (model, method): (&str, &str), query: &str, body: &Value) -> Result<Reply, String> {
    let id = tx.new_id("");
    let reply = match method {
        "generateContent" => json_reply(&content::generate(tx, model, &id, body)?),
        "streamGenerateContent" => content::stream(&content::generate(tx, model, &id, body)?, query),
        "embedContent" => embedding::one(model, body)?,
        "batchEmbedContents" => embedding::batch(model, body)?,
        _ => {
            tx.unmodelled(format!("the method `{method}`"));
            json_reply(&json!({}))
        }
    };
    tx.effect("completion", &id);
    Ok(reply)
}

/// Splits the end of a path, such as `gemini-2.5-pro:generateContent`.
fn model_and_method(path: &str) -> (String, String) {
    let last = percent_decode_str(segments(path).pop().unwrap_or_default()).decode_utf8_lossy();
    let (model, method) = last.rsplit_once(':').unwrap_or((&last, ""));
    (model.to_owned(), method.to_owned())
}

fn describe(model: &str) -> Value {
    let methods = match model.contains("embedding") {
        true => ["embedContent", "countTokens"],
        false => ["generateContent", "countTokens"],
    };
    json!({
        "name": format!("models/{model}"),
        "version": "001",
        "displayName": model,
        "description": "A scripted model.",
        "inputTokenLimit": 1_048_576,
        "outputTokenLimit": 65_536,
        "supportedGenerationMethods": methods,
    })
}
