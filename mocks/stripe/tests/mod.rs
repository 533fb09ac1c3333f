//! Tests of the whole provider with a real store, but without sockets.

mod authentication;
mod balance;
mod billing;
mod cards;
mod catalog;
mod checkout;
mod checkout_options;
mod checkout_stages;
mod collection;
mod declines;
mod disputes;
mod events;
mod expanded;
mod idempotency;
mod intents;
mod invoices;
mod lists;
mod meters;
mod money;
mod objects;
mod parameters;
mod payment_links;
mod payouts;
mod portal;
mod prorations;
mod refunds;
mod requests;
mod shown;
mod sources;
mod subscription_events;
mod subscriptions;
mod sums;
mod table;
mod transfers;
mod trigger;
mod unmodelled;
mod versions;

use std::collections::BTreeMap;

use futures_util::FutureExt as _;
use http::{HeaderValue, Method};
use serde_json::Value;

use super::Stripe;
use crate::attempt::testing::{EndedAttempt, TestPipeline, http_request};
use crate::attempt::{HttpRequest, ScheduledProvider as _};
use crate::faults::{RequestRule, parse_header};
use crate::ledger::{Arrival, Class, Correlation, Effect, Outcome, Peer};
use crate::mocks::stripe::objects::Event;
use crate::store::{Scope, Store};

/// A provider under test, without sockets.
pub(crate) struct TestProvider {
    tested: TestPipeline<Stripe>,
    pub(crate) store: Store,
    /// The rule that refuses the next call.
    refusal: std::cell::RefCell<Option<RequestRule>>,
}

/// A response.
#[derive(Debug)]
pub(crate) struct TestResponse {
    pub(crate) status: u16,
    pub(crate) headers: BTreeMap<String, String>,
    pub(crate) body: String,
    pub(crate) json: Value,
    pub(crate) effects: Vec<Effect>,
    pub(crate) replayed: bool,
    pub(crate) correlations: Vec<Correlation>,
    pub(crate) operation: &'static str,
    pub(crate) unmodelled: Vec<String>,
}

impl TestProvider {
    pub(crate) fn open() -> Self {
        Self::of(Stripe::default())
    }

    pub(crate) fn of(stripe: Stripe) -> Self {
        let tested = TestPipeline::new(stripe);
        Self {
            store: tested.pipeline.store.clone(),
            tested,
            refusal: std::cell::RefCell::default(),
        }
    }

    pub(crate) fn refuse_next(&self, status: Option<u16>, code: Option<&str>) {
        let status = status.map(|status| format!("; status={status}")).unwrap_or_default();
        let code = code.map(|code| format!("; code={code}")).unwrap_or_default();
        let rule = parse_header(&format!("refuse{status}{code}")).expect("a rule");
        *self.refusal.borrow_mut() = Some(rule);
    }

    pub(crate) fn get(&self, path: &str) -> TestResponse {
        self.send(&request(Method::GET, path, "", &[]))
    }

    pub(crate) fn delete(&self, path: &str) -> TestResponse {
        self.send(&request(Method::DELETE, path, "", &[]))
    }

    pub(crate) fn post(&self, path: &str, form: &str) -> TestResponse {
        self.send(&request(Method::POST, path, form, &[]))
    }

    pub(crate) fn keyed(&self, key: &str, path: &str, form: &str) -> TestResponse {
        self.send(&request(Method::POST, path, form, &[("idempotency-key", key)]))
    }

    /// Sends a POST with JSON to API v2.
    pub(crate) fn post_v2(&self, path: &str, body: &str, headers: &[(&str, &str)]) -> TestResponse {
        let mut request = request(Method::POST, path, body, headers);
        request
            .headers
            .insert("content-type", HeaderValue::from_static("application/json"));
        let version = HeaderValue::from_static("2026-10-28.endive");
        request.headers.entry("stripe-version").or_insert(version);
        self.send(&request)
    }

    /// Advances the clock, and runs due work as the scheduler would.
    pub(crate) fn advance(&self, by: time::Duration) {
        let scope = Scope::default();
        self.store.advance(Some(&scope), by).expect("one scope");
        let run = |tx: &mut crate::store::Tx<'_>| {
            let due = self.tested.provider.has_due(tx);
            if due {
                self.tested.provider.run_due(tx);
            }
            due
        };
        while self.store.modify(&scope, run).expect("one scope") {}
    }

    /// Returns the types of all events, oldest first.
    pub(crate) fn told(&self) -> Vec<&'static str> {
        let events = |tx: &mut crate::store::Tx<'_>| tx.list::<Event>().rev().map(|event| event.kind).collect();
        self.store.read(&Scope::default(), events)
    }

    /// Returns the newest event of a type.
    pub(crate) fn last_event(&self, kind: &str) -> Value {
        self.get(&format!("/v1/events?type={kind}&limit=1"))
            .at("/data/0")
            .clone()
    }

    /// Sends a POST that must be accepted, and returns the id of the new object.
    pub(crate) fn made(&self, path: &str, form: &str) -> String {
        let said = self.post(path, form);
        assert_eq!(said.status, 200, "{path} {form}: {}", said.body);
        said.text("/id")
    }

    /// Returns the types of the events, oldest first.
    pub(crate) fn events(&self) -> Vec<String> {
        let told =
            |tx: &mut crate::store::Tx<'_>| tx.list::<Event>().rev().map(|event| event.kind.to_owned()).collect();
        self.store.read(&Scope::default(), told)
    }

    /// Advances the clock, runs due work, and returns its effects, sorted.
    pub(crate) fn pass(&self, duration: time::Duration) -> Vec<String> {
        let scope = Scope::default();
        self.store.advance(Some(&scope), duration).expect("one scope");
        let mut kinds = Vec::new();
        while self.store.read(&scope, |tx| self.tested.provider.has_due(tx)) {
            let arrival = arrival("schedule.run");
            let mut handle = self.store.begin(&scope, arrival).expect("one scope");
            let seal = |(): &(), effects: &[Effect]| (None, effects.to_vec());
            let done = handle
                .transact(|tx| self.tested.provider.run_due(tx), seal)
                .now_or_never();
            let ((), effects) = done.expect("memory never suspends").expect("never reset");
            kinds.extend(effects.into_iter().map(|effect| effect.kind.into_owned()));
        }
        kinds.sort();
        kinds
    }

    pub(crate) fn send(&self, request: &HttpRequest) -> TestResponse {
        let rule = self.refusal.borrow_mut().take();
        let ended = self.tested.run(request.operation, request.clone(), rule).now_or_never();
        let EndedAttempt { reply, entry } = ended.expect("nothing waits");
        let reply = reply.expect("no rule drops the answer");
        let accepted = entry.outcome == Some(Outcome::Accepted);
        assert_eq!(
            accepted,
            !entry.effects.is_empty(),
            "{} {:?}",
            request.path,
            entry.effects
        );
        let body = String::from_utf8(reply.content.bytes().to_vec()).expect("UTF-8");
        let headers = reply.all_headers().map(|(n, v)| (n.to_owned(), v.to_owned()));
        TestResponse {
            status: reply.status,
            headers: headers.collect(),
            json: match reply.status == 303 || body.starts_with("<!doctype html>") {
                true => Value::Null,
                false => serde_json::from_str(&body).expect("JSON"),
            },
            body,
            unmodelled: entry.unmodelled().map(str::to_owned).collect(),
            effects: entry.effects,
            replayed: entry.outcome == Some(Outcome::Replayed),
            correlations: entry.correlations,
            operation: request.operation.name,
        }
    }
}

fn arrival(operation: &'static str) -> Arrival {
    Arrival {
        provider: "stripe",
        class: Class::KeyEnforced,
        operation,
        line: String::new(),
        peer: Peer {
            address: ([127, 0, 0, 1], 1).into(),
            connection: 1,
        },
    }
}

pub(crate) fn request(method: Method, path: &str, form: &str, headers: &[(&str, &str)]) -> HttpRequest {
    let usual = [
        ("authorization", "Bearer sk_test_123"),
        ("content-type", "application/x-www-form-urlencoded"),
    ];
    let usual = usual
        .iter()
        .filter(|(name, _)| headers.iter().all(|(given, _)| given != name));
    let headers: Vec<_> = usual.chain(headers).copied().collect();
    http_request(&Stripe::default(), method, path, &headers, form.as_bytes())
}

impl TestResponse {
    pub(crate) fn at(&self, pointer: &str) -> &Value {
        self.json
            .pointer(pointer)
            .unwrap_or_else(|| panic!("{pointer} in {}", self.body))
    }

    pub(crate) fn text(&self, pointer: &str) -> String {
        self.at(pointer)
            .as_str()
            .unwrap_or_else(|| panic!("{pointer} in {}", self.body))
            .to_owned()
    }

    pub(crate) fn number(&self, pointer: &str) -> i64 {
        self.at(pointer)
            .as_i64()
            .unwrap_or_else(|| panic!("{pointer} in {}", self.body))
    }

    pub(crate) fn kinds(&self) -> Vec<&str> {
        self.effects.iter().map(|e| &*e.kind).collect()
    }

    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).map(String::as_str)
    }

    /// Returns status, type, code and message of an error.
    pub(crate) fn refusal(&self) -> (u16, &str, &str, &str) {
        let error = |name: &str| self.json["error"][name].as_str().unwrap_or_default();
        (self.status, error("type"), error("code"), error("message"))
    }
}

pub(crate) const CHARGE: &str = "amount=2000&currency=usd&source=tok_visa";
