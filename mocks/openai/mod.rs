//! OpenAI's API with the scripted model. See `docs/services.md`.

mod media;
mod responses;
#[cfg(test)]
mod tests;

use std::sync::LazyLock;

use http::Method;
use serde_json::{Map, Value, json};

use crate::attempt::{
    HttpProvider, HttpRequest, Identification, InjectedRefusal, InvalidField, METHOD_OPERATIONS, Operation,
    OperationKind, Provider, ProviderInfo, PutResult, SeedProvider, SeedResource, answer_unmodelled, method_operation,
};
use crate::ledger::{Correlation, Reply, RequestDetails};
use crate::mocks::scripted::compatible::{OpenAiError, chat, embedding, model};
use crate::mocks::scripted::{REFUSED, Rules, json_reply, read, segments, write};
use crate::store::Tx;

const OWN_OPERATIONS: [Operation; 7] = [
    write("chat.completions.create", &["completion"]),
    write("completions.create", &["completion"]),
    write("responses.create", &["completion"]),
    write("embeddings.create", &["embedding"]),
    read("responses.retrieve"),
    read("models.list"),
    read("models.retrieve"),
];

/// These may come as a form with a file.
const MEDIA_OPERATIONS: [Operation; 3] = [
    write("images.generate", &["completion"]),
    write("audio.speech.create", &["completion"]),
    write("audio.transcriptions.create", &["completion"]),
];

static OPERATIONS: LazyLock<Vec<Operation>> = LazyLock::new(|| {
    OWN_OPERATIONS
        .iter()
        .chain(&MEDIA_OPERATIONS)
        .chain(METHOD_OPERATIONS)
        .cloned()
        .collect()
});

static ABOUT: LazyLock<ProviderInfo> = LazyLock::new(|| ProviderInfo {
    name: "openai",
    operations: &OPERATIONS,
    hosts: &[
        "api.openai.com",
        // Others that speak its language.
        "*.openai.azure.com",
        "openrouter.ai",
        "api.deepseek.com",
        "api.groq.com",
        "api.mistral.ai",
        "api.x.ai",
    ],
    settings: &[crate::mocks::scripted::OPTIONAL_ARGUMENTS],
    ..ProviderInfo::DEFAULT
});

const MODELS: [&str; 5] = ["gpt-5", "gpt-4.1", "gpt-4o", "gpt-4o-mini", "text-embedding-3-small"];

/// OpenAI's API.
#[derive(Clone, Copy, Debug, Default)]
pub struct OpenAi;

impl Provider for OpenAi {
    type Request = HttpRequest;
    /// The JSON in the body.
    type Call = Value;

    fn info(&self) -> &'static ProviderInfo {
        &ABOUT
    }

    fn identify(&self, request: &HttpRequest) -> Identification<Value> {
        // Azure has a header of its own.
        if !["authorization", "api-key"]
            .iter()
            .any(|name| request.headers.contains_key(*name))
        {
            return Identification::refused(Value::Null, OpenAiError::unauthenticated().reply());
        }
        let operation = request.operation;
        if operation.kind == OperationKind::Read {
            return Identification::plain(Value::Null);
        }
        let body = serde_json::from_slice(&request.body);
        if body.is_err() && OWN_OPERATIONS.contains(operation) {
            let message = "We could not parse the JSON body of your request.";
            return Identification::refused(Value::Null, OpenAiError::invalid(message, None).reply());
        }
        let hash = request.fingerprint(self.info().name, &[]);
        Identification {
            correlations: vec![Correlation { by: "content", hash }],
            ..Identification::plain(body.unwrap_or_default())
        }
    }

    fn describe(&self, _: &HttpRequest, _: &Self::Call) -> RequestDetails {
        RequestDetails {
            service: Some("OpenAI".to_owned()),
            ..RequestDetails::default()
        }
    }

    fn handle(&self, tx: &mut Tx<'_>, request: &HttpRequest, body: &Value) -> Reply {
        let last_segment = request.path.rsplit('/').next().unwrap_or_default();
        let answer = match request.operation.name {
            "chat.completions.create" => chat::create(tx, body),
            "completions.create" => chat::complete(tx, body),
            "responses.create" => responses::create(tx, body),
            "responses.retrieve" => responses::retrieve(tx, last_segment),
            "embeddings.create" => embedding::create(tx, body),
            "images.generate" => Ok(media::image(tx, body)),
            "audio.speech.create" => Ok(media::speech(tx)),
            "audio.transcriptions.create" => Ok(media::transcript(tx)),
            "models.list" => Ok(json_reply(&json!({"object": "list", "data": MODELS.map(model)}))),
            "models.retrieve" => Ok(json_reply(&model(last_segment))),
            _ => Ok(answer_unmodelled(tx, request.operation)),
        };
        answer.unwrap_or_else(|error| {
            tx.discard();
            error.reply()
        })
    }

    /// Refuses as OpenAI does when a limit is reached, unless the fault says otherwise.
    fn refuse(&self, _: &HttpRequest, _: &Value, refusal: &InjectedRefusal) -> Reply {
        let error = OpenAiError::new(refusal.status.unwrap_or(429), REFUSED);
        error
            .with_code(refusal.code.as_deref().unwrap_or("rate_limit_exceeded"))
            .reply()
    }
}

impl HttpProvider for OpenAi {
    fn route(&self, method: &Method, path: &str) -> &'static Operation {
        // The path before these parts depends on the service: `/v1`, `/api/v1`, `/openai/deployments/NAME`.
        let name = match (method.as_str(), &segments(path)[..]) {
            ("POST", [.., "chat", "completions"]) => "chat.completions.create",
            ("POST", [.., "completions"]) => "completions.create",
            ("POST", [.., "responses"]) => "responses.create",
            ("GET", [.., "responses", _]) => "responses.retrieve",
            ("POST", [.., "embeddings"]) => "embeddings.create",
            ("POST", [.., "images", "generations" | "edits"]) => "images.generate",
            ("POST", [.., "audio", "speech"]) => "audio.speech.create",
            ("POST", [.., "audio", "transcriptions" | "translations"]) => "audio.transcriptions.create",
            ("GET", [.., "models"]) => "models.list",
            ("GET", [.., "models", _]) => "models.retrieve",
            _ => return method_operation(method),
        };
        ABOUT.operation(name)
    }

    fn memory_for_results(&self, request: &HttpRequest) -> u64 {
        match request.operation.name {
            "embeddings.create" => embedding::memory(&serde_json::from_slice(&request.body).unwrap_or_default()),
            _ => 0,
        }
    }

    fn seeds(&self) -> Option<&dyn SeedProvider> {
        Some(self)
    }
}

impl SeedProvider for OpenAi {
    fn resources(&self) -> Vec<SeedResource> {
        Rules.resources()
    }

    fn put(
        &self,
        tx: &mut Tx<'_>,
        resource: &str,
        id: &str,
        fields: &Map<String, Value>,
    ) -> Result<PutResult, Vec<InvalidField>> {
        Rules.put(tx, resource, id, fields)
    }
}
