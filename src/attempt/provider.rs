//! The interface of a provider: it describes itself, identifies requests and handles them. It knows nothing of faults, sockets or counts.

use std::sync::Arc;

use bytes::Bytes;
use serde::Serialize;
use serde_json::{Value, json};

use super::{ProviderSetting, ScheduledProvider, SeedProvider};
use crate::faults::Protocol;
use crate::idempotency::{Key, Record};
use crate::ledger::{Class, Correlation, Reply, RequestDetails, StoredBody, UNKNOWN_ROUTE};
use crate::store::{Tx, own_partition};

/// The description of a provider.
#[derive(Debug, Serialize)]
pub struct ProviderInfo {
    /// The name, as rules and counts know it.
    pub name: &'static str,
    /// Whether the provider enforces its keys.
    pub class: Class,
    /// All operations.
    pub operations: &'static [Operation],
    /// The hosts that the provider plays, in lower case. All requests to them are the provider's.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    pub hosts: &'static [&'static str],
    /// The paths below which the suite's own listeners serve the provider. Without any, that is `/NAME`, and the provider sees only what
    /// follows it.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    pub paths: &'static [&'static str],
    /// What the provider's credentials have before the name of a scope: `sk_test_~`.
    #[serde(skip)]
    pub scope_prefixes: &'static [&'static str],
    /// The protocol of its attempts.
    #[serde(skip)]
    pub protocol: Protocol,
    /// Its settings. The provider gets their values when it is created.
    #[serde(skip)]
    pub settings: &'static [ProviderSetting],
}

/// The description of one operation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Operation {
    /// The name, `things.verb`.
    pub name: &'static str,
    /// Whether the operation is a look-up, whatever its answer is.
    pub kind: OperationKind,
    /// The kinds of effect that an accepted call can have.
    pub effects: &'static [&'static str],
}

/// What an operation does to the provider.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum OperationKind {
    /// A look-up.
    Read,
    /// Any other operation: its calls are accepted, replayed or refused.
    Write,
}

/// The operations of providers that know only the request's method.
pub static METHOD_OPERATIONS: &[Operation] = &[
    of_method("get", OperationKind::Read),
    of_method("head", OperationKind::Read),
    of_method("options", OperationKind::Read),
    of_method("post", OperationKind::Write),
    of_method("put", OperationKind::Write),
    of_method("patch", OperationKind::Write),
    of_method("delete", OperationKind::Write),
    of_method("other", OperationKind::Write),
];

const fn of_method(name: &'static str, kind: OperationKind) -> Operation {
    let effects: &[&str] = match kind {
        OperationKind::Read => &[],
        OperationKind::Write => &["request"],
    };
    Operation { name, kind, effects }
}

/// Returns the operation in [`METHOD_OPERATIONS`] for a method.
#[must_use]
pub fn method_operation(method: &http::Method) -> &'static Operation {
    let mut operations = METHOD_OPERATIONS.iter();
    let found = operations.find(|operation| method.as_str().eq_ignore_ascii_case(operation.name));
    found.unwrap_or(&METHOD_OPERATIONS[METHOD_OPERATIONS.len() - 1])
}

/// Answers a request that its provider does not model: with `{}`, which most clients go on with. A write is counted.
#[must_use]
pub fn answer_unmodelled(tx: &mut Tx<'_>, operation: &Operation) -> Reply {
    tx.unmodelled(UNKNOWN_ROUTE);
    for effect in operation.effects {
        let id = tx.new_id("");
        tx.effect(*effect, &id);
    }
    Reply::new(200, "{}").header("content-type", "application/json")
}

/// What a provider reads from a complete request, without looking at any state.
#[derive(Debug)]
pub struct Identification<C> {
    /// The parsed request, in the provider's own type.
    pub call: C,
    /// The key that the client sent, as rules and events show it: Idempotency-Key, reference, Message-ID, webhook-id.
    pub name: Option<Arc<str>>,
    /// The key under which the provider saves its answer; none if it enforces no key.
    pub key: Option<Key>,
    /// Whether the call only looks something up although its operation writes. That is for requests whose body alone shows it, such as a
    /// GraphQL query.
    pub only_reads: bool,
    /// The partition of the world in which the call is handled (Stripe: the connected account).
    pub partition: Arc<str>,
    /// Hashes that are equal for duplicates, the strongest first.
    pub correlations: Vec<Correlation>,
    /// The body, if the provider has stored it already, so that it is stored only once.
    pub recorded: Option<StoredBody>,
    /// A refusal that comes before the key is checked: credentials, malformed bodies, limits.
    pub early_refusal: Option<Reply>,
}

impl<C> Identification<C> {
    /// Identifies a call without a key and without hashes to find duplicates.
    #[must_use]
    pub fn plain(call: C) -> Self {
        Self {
            call,
            name: None,
            key: None,
            only_reads: false,
            partition: own_partition(),
            correlations: Vec::new(),
            recorded: None,
            early_refusal: None,
        }
    }

    /// Identifies a call that is refused before its key is checked.
    #[must_use]
    pub fn refused(call: C, reply: Reply) -> Self {
        Self {
            early_refusal: Some(reply),
            ..Self::plain(call)
        }
    }
}

/// Why a key cannot be used now.
#[derive(Debug)]
pub enum KeyConflict<'a> {
    /// Another attempt with this key is in progress.
    InFlight,
    /// The key was used for a different request at this endpoint. That request may still be in progress.
    Mismatch(&'a str),
}

/// A refusal that a fault demands. The provider puts it into its own format.
#[derive(Clone, Debug, Default)]
pub struct InjectedRefusal {
    /// The status or reply code; without one the provider uses its usual one.
    pub status: Option<u16>,
    /// The provider's error code.
    pub code: Option<String>,
}

/// A request, as fault rules can match it.
pub trait RequestFacts: Send + Sync + 'static {
    /// Whether the request is a mail, for which rules also match single SMTP steps.
    const IS_MAIL: bool = false;

    /// Returns the HTTP method.
    fn method(&self) -> Option<&str> {
        None
    }

    /// Returns the path without the scope's prefix and without the query.
    fn path(&self) -> Option<&str> {
        None
    }

    /// Returns all values of a header.
    fn header(&self, name: &str) -> Vec<String>;

    /// Returns the sender of a mail; empty for the null sender.
    fn sender(&self) -> Option<&str> {
        None
    }

    /// Returns the recipients of a mail.
    fn recipients(&self) -> &[String] {
        &[]
    }

    /// Returns the decoded subject of a mail.
    fn subject(&self) -> Option<&str> {
        None
    }

    /// Returns the head and the body for the ledger, without secrets.
    fn recordable(&self) -> (Bytes, Bytes);

    /// Returns a JSON body. A form becomes an object of strings.
    fn json(&self) -> Option<Value> {
        None
    }
}

/// A provider.
pub trait Provider: Send + Sync + 'static {
    /// A complete request.
    type Request: RequestFacts;
    /// The parsed request, in the provider's own type.
    type Call: Send + Sync + 'static;

    /// Returns the description of the provider.
    fn info(&self) -> &'static ProviderInfo;

    /// Parses a complete request without looking at any state. Never fails: an unreadable request gets a refusal.
    fn identify(&self, request: &Self::Request) -> Identification<Self::Call>;

    /// Handles a call: changes the world and returns the answer. `tx` starts in the partition of the [`Identification`]. A call of
    /// `tx.effect(…)` makes the attempt accepted. May run more than once.
    fn handle(&self, tx: &mut Tx<'_>, request: &Self::Request, call: &Self::Call) -> Reply;

    /// Returns what a summary of the call needs and its effects do not show. Called only while somebody follows the summaries.
    fn describe(&self, request: &Self::Request, call: &Self::Call) -> RequestDetails {
        let _ = (request, call);
        RequestDetails::default()
    }

    /// Returns the answer to a call whose key cannot be used now. By default a 409.
    fn conflict(&self, request: &Self::Request, call: &Self::Call, conflict: &KeyConflict<'_>) -> Reply {
        let _ = (request, call);
        let message = match conflict {
            KeyConflict::InFlight => "Another request with this key is in progress.",
            KeyConflict::Mismatch(_) => "This key was used for another request.",
        };
        json_error(409, message, None)
    }

    /// Returns the saved answer of a key: the first body, byte for byte.
    fn replay(&self, request: &Self::Request, call: &Self::Call, record: &Record) -> Reply {
        let _ = (request, call);
        record.reply().header("content-type", "application/json")
    }

    /// Returns the refusal that a fault demands, in the provider's format. By default a 400.
    fn refuse(&self, request: &Self::Request, call: &Self::Call, refusal: &InjectedRefusal) -> Reply {
        let _ = (request, call);
        let status = refusal.status.unwrap_or(400);
        json_error(status, "The request was refused.", refusal.code.as_deref())
    }

    /// Handles a call whose payment is declined. By default it refuses the call.
    fn decline(&self, tx: &mut Tx<'_>, request: &Self::Request, call: &Self::Call) -> Reply {
        let _ = tx;
        self.refuse(
            request,
            call,
            &InjectedRefusal {
                status: None,
                code: None,
            },
        )
    }

    /// Returns whether the provider saves an answer with this status under the key of the call. By default it saves successes.
    fn saves_answer(&self, call: &Self::Call, status: u16) -> bool {
        let _ = call;
        status < 300
    }

    /// Returns the provider's id of the answer, for the record of the key.
    fn reference(&self, call: &Self::Call) -> Arc<str> {
        let _ = call;
        "".into()
    }

    /// Returns the error of a gateway in front of the provider. Used by `error-after-commit`, and by `fail-before-commit` with a status.
    fn gateway(&self, refusal: &InjectedRefusal) -> Reply {
        gateway_page(refusal.status.unwrap_or(502), refusal.code.as_deref())
    }
}

/// A provider on the HTTP listener.
pub trait HttpProvider: Provider<Request = super::HttpRequest> {
    /// Returns the operation for a method and path. Unknown paths have an operation of their own.
    fn route(&self, method: &http::Method, path: &str) -> &'static Operation;

    /// Returns the name, hosts, paths and scope prefixes; the other fields may be empty. Unlike `info`, it never parses a provider file.
    #[doc(hidden)]
    fn routing_info(&self) -> &'static ProviderInfo {
        self.info()
    }

    /// Returns the part that puts objects under chosen ids, if there is one.
    fn seeds(&self) -> Option<&dyn SeedProvider> {
        None
    }

    /// Returns the part that does scheduled work, if there is one.
    fn schedule(&self) -> Option<&dyn ScheduledProvider> {
        None
    }

    /// Returns whether the links in responses are for a person's browser, which has no proxy, instead of for the client.
    #[doc(hidden)]
    fn has_browser_links(&self) -> bool {
        false
    }

    /// Returns the provider for one request whose body arrived as these compressed bytes, if it needs them besides the decompressed ones.
    fn with_compressed_body(&self, compressed: &Bytes) -> Option<Arc<dyn super::HttpMock>> {
        let _ = compressed;
        None
    }

    /// Estimates, without parsing it, how many bytes a large body takes while it is handled.
    #[doc(hidden)]
    fn memory_to_parse(&self, request: &super::HttpRequest) -> u64 {
        super::memory_estimate::parsed(request.content())
    }

    /// Estimates the bytes of results that can be far larger than the request. It may parse the body.
    #[doc(hidden)]
    fn memory_for_results(&self, request: &super::HttpRequest) -> u64 {
        let _ = request;
        0
    }
}

impl ProviderInfo {
    /// An HTTP provider without a name, without operations and without a host of its own, to be completed.
    pub const DEFAULT: Self = Self {
        name: "",
        class: Class::KeyAdvisory,
        operations: &[],
        hosts: &[],
        paths: &[],
        scope_prefixes: &[],
        protocol: Protocol::Http,
        settings: &[],
    };

    /// Finds an operation by its name.
    ///
    /// # Panics
    ///
    /// Panics if there is none. Callers pass names from the provider's own table.
    #[must_use]
    pub fn operation(&self, name: &str) -> &'static Operation {
        let operations = self.operations;
        operations
            .iter()
            .find(|o| o.name == name)
            .unwrap_or_else(|| panic!("`{name}` stands in the table of {}", self.name))
    }
}

fn json_error(status: u16, message: &str, code: Option<&str>) -> Reply {
    let mut error = json!({"message": message});
    if let Some(code) = code {
        error["code"] = code.into();
    }
    Reply::new(status, json!({"error": error}).to_string()).header("content-type", "application/json")
}

fn gateway_page(status: u16, code: Option<&str>) -> Reply {
    let reason = http::StatusCode::from_u16(status)
        .ok()
        .and_then(|s| s.canonical_reason());
    let title = format!("{status} {}", reason.unwrap_or("Error"));
    let escape = |code: &str| code.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    let code = code.map_or(String::new(), |code| format!("<center>{}</center>\r\n", escape(code)));
    let page = format!(
        "<html>\r\n<head><title>{title}</title></head>\r\n<body>\r\n<center><h1>{title}</h1></center>\r\n{code}</body>\r\n</html>\r\n"
    );
    Reply::new(status, page).header("content-type", "text/html")
}
