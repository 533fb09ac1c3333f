//! Decides which of a run's held requests meets the fault, and makes the rules that hold them.
//!
//! A rule only holds the requests of one operation. Each is then compared with the baseline, so a fault finds its call whatever the base
//! URL, the order of parallel calls or the ids in it.

use std::sync::Arc;

use serde_json::{Value, json};
use tokio::time::Instant;

use super::history::rejected_at_envelope;
use crate::drill::observed::Request;
use crate::drill::options::HOLD_LIMIT;
use crate::drill::scenario::{Injection, Point, ScenarioName};
use crate::drill::verdict::{Baseline, Expected};
use crate::ledger::summary::Transport;

pub(super) const BEFORE_COMMIT: &str = "hold-before-commit";
pub(super) const AFTER_COMMIT: &str = "hold-after-commit";
/// The most tries that lose their response if the key is made from the event. That outlasts the retries of common SDKs.
const STABLE_KEY_TRIES: usize = 5;
/// The same for any other key. A new key ends the outage earlier.
pub(crate) const OTHER_KEY_TRIES: usize = 12;

/// The most tries of a read that fail. That outlasts the retries of common SDKs.
const READ_TRIES: usize = 8;

/// The failures of one read. They end by count and by time, because a client may retry for ever.
#[derive(Debug, Default)]
pub(super) struct ReadOutage {
    tries: usize,
    began: Option<Instant>,
}

impl ReadOutage {
    pub(super) fn fails_again(&mut self) -> bool {
        self.tries += 1;
        self.tries <= READ_TRIES && self.began.get_or_insert_with(Instant::now).elapsed() < HOLD_LIMIT
    }
}

/// The state of one run's first fault.
#[derive(Debug)]
pub(crate) struct Injector<'b> {
    baseline: &'b Baseline,
    name: ScenarioName,
    /// The number of equal requests that still pass before the fault.
    to_pass: usize,
    /// The requests that met the fault.
    hit: Vec<Arc<Request>>,
    outage: ReadOutage,
    is_over: bool,
}

impl<'b> Injector<'b> {
    pub(crate) fn new(baseline: &'b Baseline, name: ScenarioName) -> Self {
        let is_after = name.scenario.point == Point::AfterCommit;
        let read = name.read.map(|read| baseline.reads[read].position);
        let position = name.faulted_call().map(|call| baseline.calls[call].position).or(read);
        Self {
            baseline,
            name,
            to_pass: position.map_or(0, |position| baseline.equal_before(position, is_after)),
            hit: Vec::new(),
            outage: ReadOutage::default(),
            is_over: position.is_none(),
        }
    }

    /// Returns whether a held request of the run meets the fault.
    pub(crate) fn hits(&mut self, request: &Arc<Request>, run: &str) -> bool {
        if let Some(read) = self.name.read.filter(|_| !self.is_over) {
            return self.hits_read(read, request, run);
        }
        let Some(call) = self.name.faulted_call().filter(|_| !self.is_over) else {
            return false;
        };
        let call = &self.baseline.calls[call];
        let is_call = self.baseline.nearest(request, run).contains(&call.position);
        match self.hit.first().map(|first| &first.summary.key) {
            None if is_call && self.to_pass > 0 => {
                self.to_pass -= 1;
                return false;
            }
            Some(key @ Some(_)) if *key == request.summary.key => {}
            Some(Some(_)) => {
                self.is_over = is_call;
                return false;
            }
            _ if !is_call => return false,
            _ => {}
        }
        self.hit.push(Arc::clone(request));
        let most = match self.name.scenario.fault {
            Injection::DropEveryTry if call.has_stable_key || request.summary.key.is_none() => STABLE_KEY_TRIES,
            Injection::DropEveryTry => OTHER_KEY_TRIES,
            _ => 1,
        };
        self.is_over = self.hit.len() >= most;
        true
    }

    fn hits_read(&mut self, read: usize, request: &Request, run: &str) -> bool {
        let read = &self.baseline.reads[read];
        let is_own = request.mentions(run) || !read.request.mentions(&self.baseline.run.id);
        if !is_own || !self.baseline.nearest(request, run).contains(&read.position) {
            return false;
        }
        if self.to_pass > 0 {
            self.to_pass -= 1;
            return false;
        }
        self.is_over = !self.outage.fails_again();
        !self.is_over
    }

    /// Lets all further requests pass.
    pub(crate) fn end(&mut self) {
        self.is_over = true;
    }

    pub(crate) fn is_over(&self) -> bool {
        self.is_over
    }
}

/// Returns the rules for the first fault of a scenario, for the event with this number.
pub(crate) fn first_rules(baseline: &Baseline, name: ScenarioName, run: &str) -> Vec<Value> {
    if let Some(read) = name.read {
        return vec![operation_rule(&baseline.reads[read].request, BEFORE_COMMIT)];
    }
    if let (Some(call), Injection::RejectRecipient(code)) = (rejected_at_envelope(baseline, name), name.scenario.fault)
    {
        return vec![recipient_rule(baseline, call, code, run)];
    }
    let calls = match (name.faulted_call(), name.scenario.fault) {
        (Some(call), _) => call..call + 1,
        (None, Injection::Align) => 0..baseline.calls.len(),
        (None, _) => 0..0,
    };
    let mode = match name.scenario.point {
        Point::AfterCommit => AFTER_COMMIT,
        _ => BEFORE_COMMIT,
    };
    let mut rules = Vec::new();
    for rule in calls.map(|call| rule(baseline, call, mode, run)) {
        if !rules.contains(&rule) {
            rules.push(rule);
        }
    }
    rules
}

/// Returns a rule for all requests with the operation of this one.
pub(super) fn operation_rule(request: &Request, mode: &str) -> Value {
    let mut rule = json!({"provider": request.provider, "mode": mode});
    if !request.scope.is_empty() {
        rule["scope"] = request.scope.clone().into();
    }
    if request.summary.transport != Transport::Sql {
        rule["operation"] = request.operation.clone().into();
    }
    rule
}

/// Returns the rule by which a mail server rejects the last recipient of a call, once.
fn recipient_rule(baseline: &Baseline, call: usize, code: u16, run: &str) -> Value {
    let last = baseline.expected.iter().rfind(|expected| expected.call == call);
    let last = last.unwrap_or(&baseline.expected[baseline.calls[call].main]);
    let request = &last.effect.request;
    let is_earlier = |other: &&Expected| {
        other.call <= call && other.effect.request.is_like(request) && last.target.matches(&other.effect.target)
    };
    let mut rule = operation_rule(request, "refuse");
    rule["step"] = "rcpt".into();
    rule["status"] = code.into();
    rule["on"] = baseline.expected.iter().filter(is_earlier).count().into();
    rule["recipient"] = match last.target.varies() {
        true => last.target.wildcard(),
        false => last.effect.change.target.replace(&baseline.run.id, run),
    }
    .into();
    rule
}

/// Returns a rule for the operation of a call. If it can, it matches only this run, so that others' calls and drills are left alone.
pub(crate) fn rule(baseline: &Baseline, call: usize, mode: &str, run: &str) -> Value {
    let request = &baseline.calls[call].request;
    let mut rule = operation_rule(request, mode);
    if request.summary.transport == Transport::Sql {
        let sql = request
            .summary
            .fields
            .get("sql")
            .map(|sql| sql.to_ascii_lowercase())
            .unwrap_or_default();
        let last = sql.rsplit(";\n").next().unwrap_or_default().trim_start();
        let commit = ["commit", "end"].into_iter().find(|word| last.starts_with(word));
        if let Some(commit) = commit.filter(|_| !mode.contains("after")) {
            rule["sql"] = format!("{commit}*").into();
        }
        return rule;
    }
    let id = &baseline.run.id;
    let all = |has: &dyn Fn(&Request) -> bool| {
        let mut alike = baseline.calls.iter().filter(|other| other.request.is_like(request));
        alike.all(|other| has(&other.request))
    };
    let field_has =
        |request: &Request, name: &str| request.summary.fields.get(name).is_some_and(|value| value.contains(id));
    let is_smtp = request.summary.transport == Transport::Smtp;
    let in_body = |request: &Request| {
        let is_decoded = request.summary.changes.iter().any(|change| change.fields.is_some());
        let has_run = request.summary.fields.values().any(|value| value.contains(id)) && !request.line.contains(id);
        request.is_readable && !request.is_streamed && !is_decoded && has_run
    };
    let pattern = Value::from(format!("*{run}*"));
    if !is_smtp && all(&|request| request.summary.endpoint.contains(id)) {
        rule["path"] = pattern;
    } else if is_smtp && all(&|request| field_has(request, "subject")) {
        rule["subject"] = pattern;
    } else if is_smtp && all(&|request| field_has(request, "to")) {
        rule["recipient"] = pattern;
    } else if !is_smtp && all(&in_body) {
        // The empty pointer names the whole body.
        rule["json"] = json!({"": pattern});
    }
    rule
}
