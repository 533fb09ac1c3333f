//! Decides which of a run's held requests meet a fault.
//!
//! A rule only holds the requests of one operation. Each is then compared with the baseline, so a fault finds its call whatever the base
//! URL, the order of parallel calls or the ids in it.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::{Value, json};
use tokio::time::Instant;

use super::rules::{call_rule, mode, operation_rule, recipient_rule, rejected_at_envelope};
use crate::drill::observed::{CallOrigin, Request, Run};
use crate::drill::plan::Recovery;
use crate::drill::scenario::{Fault, Injection, Place, Point};
use crate::drill::spec::HOLD_LIMIT;
use crate::drill::verdict::Baseline;

/// The most tries that lose their response if the key is made from the event. That outlasts the retries of common SDKs.
const STABLE_KEY_TRIES: usize = 5;
/// The same for any other key. A new key ends the outage earlier.
pub(crate) const OTHER_KEY_TRIES: usize = 12;
/// The most tries of a read that fail. That outlasts the retries of common SDKs.
const READ_TRIES: usize = 8;

/// The failures of one read. They end by count and by time, because a client may retry for ever.
#[derive(Debug, Default)]
struct ReadOutage {
    tries: usize,
    began: Option<Instant>,
}

impl ReadOutage {
    fn fails_again(&mut self) -> bool {
        self.tries += 1;
        self.tries <= READ_TRIES && self.began.get_or_insert_with(Instant::now).elapsed() < HOLD_LIMIT
    }
}

/// A fault that waits for its requests.
#[derive(Debug)]
pub(super) struct Injector<'b> {
    baseline: &'b Baseline,
    pub(super) fault: Fault,
    /// What the job does to recover, if the fault is for that.
    recovery: Recovery,
    /// The ids of its installed rules.
    pub(super) rules: Vec<String>,
    /// Where in the workflow its latest request was made.
    pub(super) origin: Option<CallOrigin>,
    /// The number of equal requests that still pass before the fault.
    to_pass: usize,
    /// The idempotency keys of the calls that it has met.
    keys: Vec<Option<String>>,
    /// The reads that fail in the current try of the job, by their number.
    outages: BTreeMap<usize, ReadOutage>,
    /// The targets of the recovery that have had their fault.
    spent: Vec<usize>,
    /// When the pause before the retry began.
    paused: Option<Instant>,
    /// Whether all further requests pass.
    pub(super) is_over: bool,
}

impl<'b> Injector<'b> {
    pub(super) fn new(baseline: &'b Baseline, fault: Fault, recovery: Recovery) -> Self {
        let known = match fault.place {
            Place::Call(call) => Some((baseline.calls[call].position, &baseline.calls[call].origin)),
            Place::Read(read) => Some((baseline.reads[read].position, &baseline.reads[read].origin)),
            Place::EveryCall | Place::AnyRead | Place::Recovery => None,
        };
        let equal = known.map(|(position, _)| baseline.equal_before(position, fault.point == Point::AfterCommit));
        Self {
            baseline,
            fault,
            recovery,
            rules: Vec::new(),
            origin: known.map(|(_, origin)| origin.clone()),
            to_pass: equal.unwrap_or_default() + fault.occurrence.saturating_sub(1),
            keys: Vec::new(),
            outages: BTreeMap::new(),
            spent: Vec::new(),
            paused: None,
            is_over: false,
        }
    }

    /// Returns the rules that hold its requests, for the job with this number.
    pub(super) fn wanted_rules(&self, job: &str) -> Vec<Value> {
        let (baseline, mode) = (self.baseline, mode(self.fault.point));
        if let Some((call, code)) = rejected_at_envelope(baseline, self.fault) {
            return vec![recipient_rule(baseline, call, code, job)];
        }
        match self.fault.place {
            Place::Call(call) => vec![call_rule(baseline, call, mode, job)],
            Place::Read(read) => vec![operation_rule(&baseline.reads[read].request, mode)],
            Place::EveryCall => Vec::from_iter((0..baseline.calls.len()).map(|at| call_rule(baseline, at, mode, job))),
            Place::AnyRead => vec![json!({"method": "GET", "mode": mode})],
            Place::Recovery => Vec::from_iter(self.recovery.requests().map(|one| operation_rule(one, mode))),
        }
    }

    /// Returns whether a request of the run, held at this point, meets the fault.
    pub(super) fn hits(&mut self, request: &Request, point: Point, run: &Run) -> bool {
        if self.is_over || point != self.fault.point || run.job_of(request) != self.fault.job {
            return false;
        }
        match self.fault.place {
            Place::Call(call) => self.hits_call(call, request, run.job_id(self.fault.job)),
            Place::Read(read) => self.hits_read(read, request, run.job_id(self.fault.job)),
            Place::EveryCall => true,
            Place::AnyRead => {
                // Later stages have no return page, and their events repeat those of the first.
                self.is_over = run.last_stage() > 0 || !self.lets_pass();
                self.is_over && run.last_stage() == 0
            }
            Place::Recovery => self.hits_recovery(request, run),
        }
    }

    fn hits_call(&mut self, call: usize, request: &Request, job: &str) -> bool {
        let (is_call, key) = (self.baseline.is_try_of(call, request, job), &request.summary.key);
        if is_call && self.lets_pass() {
            return false;
        }
        match self.keys.first() {
            Some(first @ Some(_)) if first == key => {}
            // A try with a new key ends the outage.
            Some(Some(_)) => {
                self.is_over = is_call;
                return false;
            }
            _ if !is_call => return false,
            _ => {}
        }
        self.keys.push(key.clone());
        let most = match self.fault.kind {
            Injection::DropEveryTry if self.baseline.calls[call].has_stable_key || key.is_none() => STABLE_KEY_TRIES,
            Injection::DropEveryTry => OTHER_KEY_TRIES,
            _ => 1,
        };
        self.is_over = self.keys.len() >= most;
        true
    }

    fn hits_read(&mut self, number: usize, request: &Request, job: &str) -> bool {
        let read = &self.baseline.reads[number];
        let is_own = request.mentions(job) || !read.request.mentions(&self.baseline.run.id);
        if !is_own || !self.baseline.nearest(request, job).contains(&read.position) || self.lets_pass() {
            return false;
        }
        self.is_over = !self.outages.entry(number).or_default().fails_again();
        !self.is_over
    }

    /// Each target of the recovery meets the fault in one try of the job.
    fn hits_recovery(&mut self, request: &Request, run: &Run) -> bool {
        let is_recovering = run.has_fired() && run.touched().first().is_none_or(|first| *first < request.id);
        let target = self.recovery.target_of(request, run.job_id(self.fault.job));
        let Some(target) = target.filter(|target| is_recovering && !self.spent.contains(target)) else {
            return false;
        };
        self.origin = Some(self.recovery.targets[target].origin.clone());
        if self.fault.kind == Injection::FailRead {
            return self.outages.entry(target).or_default().fails_again();
        }
        self.spent.extend(request.wrote().then_some(target));
        request.wrote()
    }

    fn lets_pass(&mut self) -> bool {
        let passes = self.to_pass > 0;
        self.to_pass -= usize::from(passes);
        passes
    }

    /// Returns whether a try that came now would fail, too.
    pub(super) fn is_in_outage(&self) -> bool {
        let has_begun = !(self.keys.is_empty() && self.outages.is_empty());
        has_begun && !self.is_over && self.fault.place != Place::Recovery
    }

    /// Ends its outage, because the client has given up. In a recovery, the next try then gets as far as the next read.
    pub(super) fn end_outage(&mut self) {
        self.is_over |= self.is_in_outage();
        self.spent.extend(std::mem::take(&mut self.outages).into_keys());
    }

    /// Returns whether the run is in the middle of the pause before its retry. That is true only once.
    pub(super) fn is_time_to_kill<'r>(&mut self, run: &Run, requests: impl Iterator<Item = &'r Arc<Request>>) -> bool {
        let Some((pause, failed)) = self.recovery.pause.zip(run.failed().first().copied()) else {
            return false;
        };
        let later: Vec<_> = requests.filter(|request| request.id > failed).collect();
        let is_in_pause = later.len() == pause.after_requests && later.iter().all(|request| request.is_closed());
        let is_due = is_in_pause && self.paused.get_or_insert_with(Instant::now).elapsed() >= pause.length / 2;
        let is_same_try = run.try_number(u64::MAX) == run.try_number(failed);
        if is_due || !is_same_try {
            self.recovery.pause = None;
        }
        is_due && is_same_try
    }
}
