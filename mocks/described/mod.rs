//! Providers that follow a description instead of code of their own. See `docs/provider-files.md`.
//!
//! `file` reads a description, with `shorthand`, `route`, `key`, `mail`, `answer`, `template`, `expression` and `word` for its parts. `routing` and `call`
//! apply it to a request, and `handle` does what the route says. `collection` stores and searches items, with the languages in `query`;
//! `made` keeps the simpler things of `find` and `list`. `duplicates` says what repeats. A host that nobody described (`stand_in`) has the
//! simplest description: every request but the `known_reads` is answered with `{}`, and every write is counted. `sandbox` runs all
//! templates and expressions, within limits.

mod answer;
mod body;
mod built_in;
mod call;
mod collection;
mod details;
mod duplicates;
mod expression;
mod file;
mod formats;
mod functions;
mod handle;
mod key;
mod known_reads;
mod look_up;
mod made;
mod mail;
mod memory;
mod query;
mod route;
mod routing;
mod sandbox;
mod shorthand;
mod stand_in;
mod template;
mod value;
mod word;

use std::sync::{Arc, LazyLock};

use http::Method;
use minijinja::{Value, context};

use crate::attempt::{
    HttpProvider, HttpRequest, Identification, InjectedRefusal, KeyConflict, Operation, OperationKind, Provider,
    ProviderInfo, SeedProvider,
};
use crate::idempotency::Record;
use crate::ledger::{Ledger, Reply, RequestDetails};
use crate::store::Tx;
use built_in::{BUILT_IN, LazyDescription};
pub use call::DescribedCall;
pub use file::Description;
use key::{KeptAnswers, KeySettings};
use look_up::LookUp;
pub use stand_in::StandIns;

/// Returns whether a request with this body only looks something up, whatever its method is.
#[must_use]
pub fn is_look_up(body: &serde_json::Value) -> bool {
    LookUp::of_body(body).is_some()
}

/// Returns the descriptions that are built in.
#[must_use]
pub fn built_in() -> &'static [Arc<Description>] {
    static ALL: LazyLock<Vec<Arc<Description>>> =
        LazyLock::new(|| BUILT_IN.iter().map(|file| Arc::clone(file.description())).collect());
    &ALL
}

/// A provider that follows a description.
#[derive(Debug)]
pub struct DescribedProvider {
    description: LazyDescription,
    /// It holds the mails, and what can be looked up.
    ledger: Ledger,
}

impl DescribedProvider {
    /// Creates the provider of a description. It keeps mails within the ledger's budget.
    #[must_use]
    pub fn new(description: Arc<Description>, ledger: Ledger) -> Self {
        let description = LazyDescription::Parsed(description);
        Self { description, ledger }
    }

    /// Creates the providers of the files that are built in.
    pub(super) fn all_built_in(ledger: &Ledger) -> impl Iterator<Item = Self> {
        BUILT_IN.iter().map(|file| Self {
            description: LazyDescription::BuiltIn(file),
            ledger: ledger.clone(),
        })
    }

    /// Returns the settings of the key that a call's route takes.
    fn key_settings(&self, call: &DescribedCall) -> Option<&KeySettings> {
        Some(self.description.key_of(self.route_of(call))?.0)
    }

    /// Handles a call within the limits of one request.
    fn run(&self, tx: &mut Tx<'_>, request: &HttpRequest, call: &DescribedCall, values: &Value) -> Reply {
        if let Some(why) = &call.exceeded_limit {
            return answer::failure(why);
        }
        let (reply, exceeded) = sandbox::as_one_request(|| self.answer(tx, request, call, values));
        exceeded.map_or(reply, Err).unwrap_or_else(|why| {
            // What has no answer has no effect either.
            tx.discard();
            answer::failure(&why)
        })
    }

    fn identify_call(&self, request: &HttpRequest) -> Identification<DescribedCall> {
        let body = body::read(request);
        let (call, emails) = self.read(request, &body);
        if request.operation.kind == OperationKind::Read {
            return Identification::plain(call);
        }
        let settings = self.description.key_of(self.route_of(&call));
        let key = match &settings {
            Some((settings, _)) => settings.find(request, &body, &call.values),
            None => key::header_key(request, "idempotency-key"),
        };
        let content = self.hash_content(request, &call);
        // Of a very large batch, not all emails were read.
        let correlations = if !emails.is_empty() && emails.len() == call.makes {
            self.email_correlations(request, key.as_deref(), &call, &emails)
        } else {
            self.correlations(request, key.as_deref(), content)
        };
        let only_reads = call.look_up.is_some();
        let enforced = settings.filter(|_| !only_reads).zip(key.clone());
        Identification {
            name: key,
            key: enforced.map(|((settings, range), value)| settings.key(request, &range, value, content)),
            correlations,
            only_reads,
            ..Identification::plain(call)
        }
    }
}

impl Provider for DescribedProvider {
    type Request = HttpRequest;
    type Call = DescribedCall;

    fn info(&self) -> &'static ProviderInfo {
        self.description.info
    }

    fn identify(&self, request: &HttpRequest) -> Identification<DescribedCall> {
        let (mut identification, exceeded) = sandbox::as_one_request(|| self.identify_call(request));
        identification.call.exceeded_limit = exceeded;
        identification
    }

    fn describe(&self, request: &HttpRequest, call: &DescribedCall) -> RequestDetails {
        sandbox::as_one_request(|| self.details(request, call)).0
    }

    fn handle(&self, tx: &mut Tx<'_>, request: &HttpRequest, call: &DescribedCall) -> Reply {
        self.run(tx, request, call, &call.values)
    }

    fn conflict(&self, _: &HttpRequest, call: &DescribedCall, conflict: &KeyConflict<'_>) -> Reply {
        let settings = self.key_settings(call).expect("only a route with a key has conflicts");
        match conflict {
            KeyConflict::InFlight => settings.in_progress.reply(&call.values),
            KeyConflict::Mismatch(_) => settings.mismatch.reply(&call.values),
        }
    }

    fn replay(&self, _: &HttpRequest, call: &DescribedCall, record: &Record) -> Reply {
        match self.key_settings(call).and_then(|settings| settings.replay.as_ref()) {
            Some(answer) => {
                let first: serde_json::Value = serde_json::from_slice(&record.content.bytes()).unwrap_or_default();
                answer.reply(&context! { answer => first, ..call.values.clone() })
            }
            None => record.reply().header("content-type", "application/json"),
        }
    }

    fn refuse(&self, _: &HttpRequest, call: &DescribedCall, refusal: &InjectedRefusal) -> Reply {
        let values = context! { code => refusal.code, message => "The request was refused.", ..call.values.clone() };
        self.refusal(call).refuse(refusal.status, &values)
    }

    fn decline(&self, tx: &mut Tx<'_>, request: &HttpRequest, call: &DescribedCall) -> Reply {
        let route = self.route_of(call);
        let decline = route
            .and_then(|route| route.decline.as_ref())
            .unwrap_or(self.refusal(call));
        let (status, message) = (decline.status(), "The payment was declined.");
        let values = context! { status, message, declined => true, ..call.values.clone() };
        match route.is_some_and(|route| route.stores_declined) {
            true => self.run(tx, request, call, &values),
            false => decline.reply(&values),
        }
    }

    fn saves_answer(&self, call: &DescribedCall, status: u16) -> bool {
        let keep = self.key_settings(call).map(|settings| settings.keep);
        let decline = self.route_of(call).and_then(|route| route.decline.as_ref());
        let is_decline = decline.is_some_and(|decline| decline.status() == status);
        status < 300 || keep == Some(KeptAnswers::All) || (keep == Some(KeptAnswers::Declines) && is_decline)
    }
}

impl HttpProvider for DescribedProvider {
    fn route(&self, method: &Method, path: &str) -> &'static Operation {
        self.description.operation(method, path)
    }

    fn routing_info(&self) -> &'static ProviderInfo {
        self.description.routing_info()
    }

    fn seeds(&self) -> Option<&dyn SeedProvider> {
        (!self.description.collections.is_empty()).then_some(self)
    }

    fn memory_for_results(&self, request: &HttpRequest) -> u64 {
        let (bytes, _) = sandbox::as_one_request(|| self.memory_for_emails(request));
        bytes.unwrap_or(0)
    }
}
