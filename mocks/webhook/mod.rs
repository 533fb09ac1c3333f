//! The webhook provider: a target that accepts every request, like an append-only API. The key is a hint, and duplicates land.

mod settings;
pub mod target;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use bytes::Bytes;
use http::Method;
use serde_json::json;

use crate::attempt::{
    HttpProvider, HttpRequest, Identification, InjectedRefusal, Operation, OperationKind, Provider, ProviderInfo,
};
pub use crate::deliver::{SignatureScheme, SigningSecret};
use crate::fingerprint::{self, hash};
use crate::ledger::{Class, Correlation, Ledger, Reply, RequestDetails, escape_non_utf8};
use crate::store::Tx;
pub use settings::{HookResponse, HookSettings, InvalidSetting, SettingsChange};
pub use target::{HookDelivery, HookTarget, RecordedDelivery};

static ABOUT: ProviderInfo = ProviderInfo {
    name: "webhook",
    class: Class::KeyAdvisory,
    operations: &[
        Operation {
            name: "deliveries.append",
            kind: OperationKind::Write,
            effects: &["delivery"],
        },
        Operation {
            name: "deliveries.probe",
            kind: OperationKind::Read,
            effects: &[],
        },
        Operation {
            name: "unrecognized",
            kind: OperationKind::Write,
            effects: &[],
        },
    ],
    paths: &["/hooks"],
    ..ProviderInfo::DEFAULT
};

const ALLOW: &str = "DELETE, GET, HEAD, OPTIONS, PATCH, POST, PUT";

/// The webhook provider.
#[derive(Clone, Debug)]
pub struct WebhookTarget {
    ledger: Ledger,
    /// The body of the one request that it serves, as it was sent, if that was compressed. A signature may be of these bytes.
    compressed_body: Option<Bytes>,
}

/// A parsed request.
#[derive(Debug)]
pub enum HookCall {
    /// Append a delivery.
    Append(Arc<RecordedDelivery>),
    /// Return the allowed methods.
    Probe,
    /// Nothing: the request was refused before it was parsed.
    Nothing,
}

impl WebhookTarget {
    /// Creates the provider. The bodies of deliveries share the ledger's budget.
    #[must_use]
    pub fn new(ledger: Ledger) -> Self {
        Self {
            ledger,
            compressed_body: None,
        }
    }
}

impl Provider for WebhookTarget {
    type Request = HttpRequest;
    type Call = HookCall;

    fn info(&self) -> &'static ProviderInfo {
        &ABOUT
    }

    fn identify(&self, request: &HttpRequest) -> Identification<HookCall> {
        let Some(rest) = rest(&request.path) else {
            let words = format!(
                "There is nothing at {}: a delivery goes to /hooks/ and a target, like /hooks/orders.",
                request.path
            );
            return refused(404, &words);
        };
        let name = match target::name(rest) {
            Ok(name) => name,
            Err(invalid) => return refused(400, &format!("The target in the path is too long: {invalid}.")),
        };
        if request.operation.name == "deliveries.probe" {
            return Identification::plain(HookCall::Probe);
        }
        let (name_given, correlation) = correlate(request, rest);
        let sent = RecordedDelivery::new(name, request, &self.ledger);
        Identification {
            name: name_given,
            correlations: vec![correlation],
            recorded: Some(sent.body.clone()),
            ..Identification::plain(HookCall::Append(Arc::new(sent)))
        }
    }

    fn describe(&self, request: &HttpRequest, _: &HookCall) -> RequestDetails {
        let name = rest(&request.path).and_then(|rest| target::name(rest).ok());
        RequestDetails {
            target: name.map(|name| name.to_string()),
            ..RequestDetails::default()
        }
    }

    fn handle(&self, tx: &mut Tx<'_>, request: &HttpRequest, call: &HookCall) -> Reply {
        match call {
            HookCall::Append(sent) => {
                let (delivery, settings) = target::append(tx, sent, request, self.compressed_body.as_deref());
                settings.reply(&delivery.id)
            }
            HookCall::Probe => {
                let status = if request.method == Method::OPTIONS { 204 } else { 200 };
                Reply::new(status, "").header("allow", ALLOW)
            }
            HookCall::Nothing => error(400, "The request was refused.", None),
        }
    }

    fn refuse(&self, _request: &HttpRequest, _call: &HookCall, refusal: &InjectedRefusal) -> Reply {
        let status = refusal.status.unwrap_or(503);
        let words = "The webhook target refused this delivery.";
        let reply = error(status, words, refusal.code.as_deref());
        match status {
            429 => reply.header("retry-after", "1"),
            _ => reply,
        }
    }
}

impl HttpProvider for WebhookTarget {
    fn route(&self, method: &Method, path: &str) -> &'static Operation {
        ABOUT.operation(match (rest(path), method) {
            (None, _) => "unrecognized",
            (Some(_), &Method::HEAD | &Method::OPTIONS) => "deliveries.probe",
            (Some(_), _) => "deliveries.append",
        })
    }

    fn memory_to_parse(&self, request: &HttpRequest) -> u64 {
        crate::attempt::memory_estimate::recorded(request.content())
    }

    fn with_compressed_body(&self, compressed: &Bytes) -> Option<Arc<dyn crate::attempt::HttpMock>> {
        Some(Arc::new(Self {
            ledger: self.ledger.clone(),
            compressed_body: Some(compressed.clone()),
        }))
    }
}

/// Returns the path after `/hooks/`, as sent; `None` if it is empty.
fn rest(path: &str) -> Option<&str> {
    let rest = path.strip_prefix("/hooks/")?;
    (!rest.trim_end_matches('/').is_empty()).then_some(rest)
}

/// Returns the caller's name for the delivery, and the value by which duplicates are recognised.
///
/// An id counts only within its target: senders deliver one message to several targets under one id, and those are no duplicates.
fn correlate(request: &HttpRequest, rest: &str) -> (Option<Arc<str>>, Correlation) {
    let target = &*target::bytes(rest);
    static KEY_HEADERS: [http::HeaderName; 2] = [
        http::HeaderName::from_static("webhook-id"),
        http::HeaderName::from_static("idempotency-key"),
    ];
    for header in &KEY_HEADERS {
        let by = header.as_str();
        let value = request.headers.get(header).map(|value| value.as_bytes().trim_ascii());
        if let Some(value) = value.filter(|value| !value.is_empty()) {
            let hash = hash([b"webhook", by.as_bytes(), target, value]);
            return (Some(escape_non_utf8(value).into()), Correlation { by, hash });
        }
    }
    let by = "content";
    let method = request.method.as_str().as_bytes();
    // A GET request carries its data in the query.
    let query = fingerprint::http::query(&request.query, &[]);
    let hash = hash([
        b"webhook",
        by.as_bytes(),
        target,
        method,
        &query,
        &request.content().hash(),
    ]);
    (None, Correlation { by, hash })
}

fn error(status: u16, words: &str, code: Option<&str>) -> Reply {
    let body = match code {
        Some(code) => json!({"error": words, "code": code}),
        None => json!({"error": words}),
    };
    Reply::new(status, body.to_string()).header("content-type", "application/json")
}

fn refused(status: u16, words: &str) -> Identification<HookCall> {
    Identification::refused(HookCall::Nothing, error(status, words, None))
}
