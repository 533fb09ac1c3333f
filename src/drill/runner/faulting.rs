//! Applies a scenario's faults to the held requests of one run.

use std::sync::Arc;
use std::time::Duration;

use http::Method;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::history::rejected_at_envelope;
use super::injector::{AFTER_COMMIT, BEFORE_COMMIT, Injector, first_rules, operation_rule};
use super::recorder::Hold;
use super::second_fault::SecondFault;
use super::session::Session;
use crate::client::ClientError;
use crate::drill::observed::{Request, Run, TryReason};
use crate::drill::options::HOLD_LIMIT;
use crate::drill::plan::Recovery;
use crate::drill::scenario::{Injection, Redelivery, ScenarioName};
use crate::drill::verdict::Baseline;
use crate::ledger::summary::Action;

/// How long the first copy of an event waits at least at its first call for the other, whose program may start later.
const FIRST_ALIGNMENT: Duration = Duration::from_secs(1);
/// The same at each later call.
const LATER_ALIGNMENT: Duration = Duration::from_millis(500);
/// The number of calls at which a copy waits in vain, until the other is taken to wait for a lock.
const MAX_MISSED_ALIGNMENTS: u32 = 4;
/// The moments at which the event comes again during a hold, as parts of the hold limit.
const REDELIVERIES: [f32; 5] = [0.2, 0.4, 0.6, 0.8, 0.95];

/// What a fault needs from whoever runs the workflow.
#[derive(Debug)]
pub(crate) enum Demand {
    /// Kill the process that waits for this request.
    Kill(u64),
    KillInPause,
    Redeliver,
}

/// The faults of one run.
#[derive(Debug)]
pub(crate) struct FaultDriver<'s> {
    session: &'s Session<'s>,
    baseline: &'s Baseline,
    name: ScenarioName,
    run: usize,
    hold_limit: Duration,
    injector: Injector<'s>,
    second: Option<SecondFault>,
    /// The ids of the installed rules, of which so many are those of the first fault.
    rules: Vec<String>,
    first_rules: usize,
    held: Vec<HeldRequest>,
    redeliveries: usize,
    missed_alignments: u32,
}

#[derive(Debug)]
struct HeldRequest {
    hold: String,
    request: Arc<Request>,
    /// The positions in the baseline of the requests that it may be.
    nearest: Vec<usize>,
    since: Instant,
    limit: Duration,
    /// When its client disconnected.
    abandoned: Option<Instant>,
}

impl<'s> FaultDriver<'s> {
    pub(crate) fn new(
        session: &'s Session<'s>,
        baseline: &'s Baseline,
        name: ScenarioName,
        run: usize,
        hold_limit: Duration,
        recovery: Option<Recovery>,
    ) -> Self {
        Self {
            second: recovery.map(|recovery| SecondFault::new(name.last().fault, recovery)),
            first_rules: 0,
            session,
            baseline,
            name,
            run,
            hold_limit,
            injector: Injector::new(baseline, name),
            rules: Vec::new(),
            held: Vec::new(),
            redeliveries: 0,
            missed_alignments: 0,
        }
    }

    /// Installs the rules of the first fault.
    pub(crate) async fn arm(&mut self, run: &Run) -> Result<(), ClientError> {
        let events = [&run.id].into_iter().chain(&run.other_id);
        let rules: Vec<_> = events
            .flat_map(|id| first_rules(self.baseline, self.name, id))
            .collect();
        self.install(rules).await?;
        self.first_rules = self.rules.len();
        Ok(())
    }

    pub(crate) async fn arm_second(&mut self) -> Result<(), ClientError> {
        let Some(second) = &self.second else { return Ok(()) };
        let mode = if second.fault == Injection::FailRead {
            BEFORE_COMMIT
        } else {
            AFTER_COMMIT
        };
        let targets = second.recovery.targets.iter();
        let rules = targets.map(|target| operation_rule(&target.request, mode)).collect();
        self.install(rules).await
    }

    async fn install(&mut self, new: Vec<Value>) -> Result<(), ClientError> {
        let Session {
            options,
            rules,
            recorder,
            ..
        } = self.session;
        for rule in new {
            let life = (options.timeout + self.hold_limit).saturating_mul(2);
            self.rules.push(rules.acquire(&options.client, rule, life).await?);
        }
        recorder.lock().set_rules(self.run, self.rules.clone());
        Ok(())
    }

    /// Ends the first fault. Its rules stay while those of a second fault do, because they may hold a request for that one.
    pub(crate) async fn end_first(&mut self) -> Result<(), ClientError> {
        self.injector.end();
        if self.rules.len() == self.first_rules && !self.rules.is_empty() {
            self.disarm().await?;
        }
        Ok(())
    }

    /// Drops what is still held, and removes the rules.
    pub(crate) async fn disarm(&mut self) -> Result<(), ClientError> {
        self.injector.end();
        for held in std::mem::take(&mut self.held) {
            self.release(&held.hold, json!({"then": "drop"})).await?;
        }
        self.session.recorder.lock().set_rules(self.run, Vec::new());
        for id in std::mem::take(&mut self.rules) {
            self.session.rules.release(&self.session.options.client, &id).await?;
        }
        Ok(())
    }

    /// Returns whether a try that came now would fail, too.
    pub(crate) fn is_in_outage(&self, run: &Run) -> bool {
        matches!(self.name.scenario.fault, Injection::DropEveryTry | Injection::FailRead)
            && run.fired
            && !self.injector.is_over()
    }

    /// Ends each outage, because the client has given up.
    pub(crate) fn end_outages(&mut self, run: &Run) {
        self.second.iter_mut().for_each(SecondFault::end_outages);
        if self.is_in_outage(run) {
            self.injector.end();
        }
    }

    /// Returns whether a request waits for its late commit, and no client waits for it.
    pub(crate) fn is_parked(&self, request: u64) -> bool {
        self.held
            .iter()
            .any(|held| held.request.id == request && held.abandoned.is_some())
    }

    /// Lets all held requests go on. Returns whether there were any.
    pub(crate) async fn release_all(&mut self, then: &str) -> Result<bool, ClientError> {
        let all = std::mem::take(&mut self.held);
        for held in &all {
            self.release(&held.hold, json!({"then": then})).await?;
        }
        Ok(!all.is_empty())
    }

    /// Decides the new holds, and ends those whose time has come. `running` is the number of tries that have not ended.
    pub(crate) async fn step(&mut self, run: &mut Run, running: usize) -> Result<Option<Demand>, ClientError> {
        let holds = self.session.recorder.lock().take_holds(self.run);
        let mut demand = None;
        self.note_rejected_recipient(run);
        for hold in holds {
            let is_for_first = hold.is_own && self.rules.iter().take(self.first_rules).any(|rule| *rule == hold.rule);
            if let Some(held) = self.held.iter_mut().find(|held| held.request.id == hold.request.id) {
                held.hold = hold.id;
            } else if hold.is_own && self.name.scenario.fault == Injection::Align {
                self.align(hold, run).await?;
            } else if is_for_first && self.injector.hits(&hold.request, &run.id) {
                demand = self.inject(hold, run).await?.or(demand);
            } else if !(hold.is_own && self.inject_second(&hold, run).await?) {
                self.release(&hold.id, Value::Null).await?;
            }
        }
        if self.name.scenario.fault != Injection::Kill {
            demand = demand.or(self.end_due_holds(run, running).await?);
        }
        let is_done = self.injector.is_over() && self.held.is_empty() && self.name.scenario.fault != Injection::Align;
        if is_done {
            self.end_first().await?;
        }
        let (record, is_alive) = (self.session.recorder.lock(), running > 0 || self.baseline.is_async);
        let is_time = |second: &mut SecondFault| is_alive && second.is_time_to_kill(run, record.requests(self.run));
        Ok(demand.or(self.second.as_mut().is_some_and(is_time).then_some(Demand::KillInPause)))
    }

    /// Notes the one fault that a rule applies by itself, without a hold.
    fn note_rejected_recipient(&mut self, run: &mut Run) {
        let rule = self.rules.first().filter(|_| !run.fired);
        let Some(rule) = rule.filter(|_| rejected_at_envelope(self.baseline, self.name).is_some()) else {
            return;
        };
        let record = self.session.recorder.lock();
        let rejected = record.requests(self.run).find(|request| request.rules.contains(rule));
        if let Some(id) = rejected.map(|request| request.id) {
            (run.fired, run.failed_after) = (true, id);
            run.touched.push(id);
            run.failed.push(id);
            self.injector.end();
        }
    }

    /// Applies the second fault if it is due at a held request, and returns whether it was.
    async fn inject_second(&mut self, hold: &Hold, run: &mut Run) -> Result<bool, ClientError> {
        let Some(origin) = self.second.as_mut().and_then(|second| second.hits(&hold.request, run)) else {
            return Ok(false);
        };
        let id = hold.request.id;
        self.session.options.target.note_fault(origin);
        self.session.model.add_fault(&run.id, id).await?;
        run.touched.push(id);
        run.second_faults.push(id);
        run.failed.push(id);
        run.failed_after = self.session.recorder.lock().last_id();
        self.release(&hold.id, ending(self.name.last().fault)).await?;
        Ok(true)
    }

    async fn inject(&mut self, hold: Hold, run: &mut Run) -> Result<Option<Demand>, ClientError> {
        let (id, fault) = (hold.request.id, self.name.scenario.fault);
        run.fired = true;
        run.touched.push(id);
        self.session.model.add_fault(&run.id, id).await?;
        match fault {
            Injection::Hold | Injection::CommitLate | Injection::Kill | Injection::Align | Injection::None => {
                if fault == Injection::CommitLate {
                    self.release(&hold.id, json!({"then": "outlast"})).await?;
                }
                self.keep(hold, &run.id, self.hold_limit);
                return Ok((fault == Injection::Kill).then_some(Demand::Kill(id)));
            }
            Injection::DropAndLag => self.hide_from_searches(&hold.request).await?,
            _ => {}
        }
        self.note_failure(run, id);
        // A client that has left meanwhile met another failure than the scenario's.
        run.fired = self.release(&hold.id, ending(fault)).await? || run.failed.len() > 1;
        Ok(None)
    }

    pub(crate) fn note_failure(&self, run: &mut Run, request: u64) {
        let call = self.name.faulted_call().map(|call| &self.baseline.calls[call].origin);
        if let Some(origin) = call.or(self.name.read.map(|read| &self.baseline.reads[read].origin)) {
            self.session.options.target.note_fault(origin);
        }
        run.failed.push(request);
        run.failed_after = self.session.recorder.lock().last_id();
    }

    /// Holds a call of one copy of the event. If the other copy is held too, whichever is not ahead goes on.
    async fn align(&mut self, hold: Hold, run: &mut Run) -> Result<(), ClientError> {
        let limit = match self.missed_alignments {
            _ if run.touched.is_empty() && self.baseline.is_async => FIRST_ALIGNMENT * 2,
            _ if run.touched.is_empty() => FIRST_ALIGNMENT.max(self.baseline.run.took * 2),
            MAX_MISSED_ALIGNMENTS.. => Duration::ZERO,
            _ => LATER_ALIGNMENT,
        };
        run.touched.push(hold.request.id);
        let event = run.event_of(&hold.request);
        self.keep(hold, event, limit);
        let position = |held: &HeldRequest| held.nearest.first().copied();
        if self.held.len() > 1 {
            let behind = self.held.iter().map(position).min().flatten();
            let going: Vec<_> = self.held.extract_if(.., |held| position(held) == behind).collect();
            for held in going {
                self.release(&held.hold, Value::Null).await?;
            }
        }
        Ok(())
    }

    fn keep(&mut self, hold: Hold, run: &str, limit: Duration) {
        self.held.push(HeldRequest {
            nearest: self.baseline.nearest(&hold.request, run),
            hold: hold.id,
            request: hold.request,
            since: Instant::now(),
            limit,
            abandoned: None,
        });
    }

    async fn end_due_holds(&mut self, run: &mut Run, running: usize) -> Result<Option<Demand>, ClientError> {
        let fault = self.name.scenario.fault;
        // No claim of a hosted target expires within the usual limit, unless a database keeps it. So one redelivery shows all.
        let target = self.session.options.traits();
        let is_brief = self.hold_limit == HOLD_LIMIT && target.is_hosted() && !target.uses_database;
        let mut demand = None;
        for mut held in std::mem::take(&mut self.held) {
            let id = held.request.id;
            if held.abandoned.is_none() && self.session.recorder.lock().is_abandoned(id) {
                self.note_failure(run, id);
                // A late commit now waits for the end of the retries. The limit is for clients that retry until it has landed.
                let now = Instant::now();
                (held.abandoned, held.since, held.limit) = (Some(now), now, held.limit.max(HOLD_LIMIT));
            }
            let is_abandoned = held.abandoned.is_some();
            if is_abandoned && fault != Injection::CommitLate {
                continue;
            }
            if held.abandoned.is_some_and(|since| self.awaits_retry(run, since)) {
                held.since = Instant::now();
            }
            // On a busy machine, a short hold could otherwise end before the event has come again.
            let awaits_redelivery = self.name.scenario.redelivery == Redelivery::WhileHeld && self.redeliveries == 0;
            let is_late = held.since.elapsed() >= held.limit && !awaits_redelivery;
            let is_due = match fault {
                // A copy that has ended does not come any more, and one with the same key is rejected without a hold.
                Injection::Align => (running < 2 && !self.baseline.is_async) || self.is_repeated(&held, run, false),
                _ if self.name.scenario.redelivery != Redelivery::WhileHeld => false,
                _ => self.is_repeated(&held, run, true) || (is_brief && self.redeliveries > 0 && running < 2),
            };
            if is_late || is_due {
                let is_released = self.release(&held.hold, Value::Null).await?;
                if !is_released && !is_abandoned && held.since.elapsed() < held.limit + HOLD_LIMIT {
                    // Its client has just left, and the event that says so is on its way.
                    self.held.push(held);
                    continue;
                }
                self.missed_alignments += u32::from(is_late);
                run.client_waited |= is_late && !is_abandoned && fault != Injection::Align;
                run.landed_before_sweep |=
                    is_abandoned && self.session.options.sweep.is_some() && !run.has_try(TryReason::Sweep);
                continue;
            }
            let next = REDELIVERIES
                .get(self.redeliveries)
                .filter(|_| self.name.scenario.redelivery == Redelivery::WhileHeld);
            if next.is_some_and(|part| is_brief || held.since.elapsed() >= held.limit.mul_f32(*part)) && running < 2 {
                self.redeliveries += 1;
                demand = Some(Demand::Redeliver);
            }
            self.held.push(held);
        }
        Ok(demand)
    }

    /// Returns whether the job has made no call since its failure or its latest start, so that a late commit would land too early.
    /// Half of the run's time limit ends this wait, because the job may itself wait for the commit.
    fn awaits_retry(&self, run: &Run, abandoned: Instant) -> bool {
        let start = run.tries.last().map_or(0, |one| one.after).max(run.failed_after);
        let last = self
            .session
            .recorder
            .lock()
            .requests(self.run)
            .next_back()
            .map(|request| request.id);
        last <= Some(start) && abandoned.elapsed() < self.session.options.timeout / 2
    }

    /// Returns whether a held request has come again, and if wanted, with an effect.
    fn is_repeated(&self, held: &HeldRequest, run: &Run, with_effect: bool) -> bool {
        let record = self.session.recorder.lock();
        let mut later = record
            .requests(self.run)
            .rev()
            .take_while(|request| request.id > held.request.id);
        later.any(|request| {
            let counts = if with_effect {
                request.wrote()
            } else {
                request.outcome.is_some()
            };
            counts
                && request.is_like(&held.request)
                && self.baseline.nearest(request, run.event_of(request)) == held.nearest
        })
    }

    async fn hide_from_searches(&self, request: &Request) -> Result<(), ClientError> {
        let created = request
            .summary
            .changes
            .iter()
            .filter(|change| change.action == Action::Created);
        let lag = json!({"ids": created.map(|change| &change.id).collect::<Vec<_>>(), "lag": "1m"});
        let mut client = self.session.options.client.clone();
        client.scope = Some(request.scope.clone());
        client.call(Method::POST, "/_search_lag", Some(&lag)).await.map(drop)
    }

    /// Ends a hold. Returns false if it has ended already, as it does when its client disconnects.
    async fn release(&self, hold: &str, then: Value) -> Result<bool, ClientError> {
        let path = format!("/_holds/{hold}/release");
        let body = Some(&then).filter(|then| !then.is_null());
        Ok(self
            .session
            .options
            .client
            .ask(Method::POST, &path, body)
            .await?
            .status
            .is_success())
    }
}

/// Returns how a hold ends that makes its request fail at once.
fn ending(fault: Injection) -> Value {
    match fault {
        Injection::Error(status) => json!({"then": "error", "status": status}),
        Injection::FailRead => json!({"then": "error", "status": 503}),
        Injection::Refuse(status) => json!({"then": "refuse", "status": status}),
        Injection::RejectRecipient(_) => json!({"then": "refuse", "status": 400}),
        Injection::Decline => json!({"then": "decline"}),
        _ => json!({"then": "drop"}),
    }
}
