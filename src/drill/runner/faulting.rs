//! Applies the faults of a history to the held requests of its run, and logs what they meet.

use std::sync::Arc;
use std::time::Duration;

use http::Method;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::injector::Injector;
use super::record::Hold;
use super::rules::rejected_at_envelope;
use super::session::Session;
use crate::client::ClientError;
use crate::drill::observed::{FaultState, Request, Run, TryReason};
use crate::drill::plan::Recovery;
use crate::drill::scenario::{Fault, Injection, Place};
use crate::drill::spec::HOLD_LIMIT;
use crate::drill::verdict::Baseline;
use crate::ledger::summary::Action;

/// How long the first copy of an event waits at least at its first call for the other, whose program may start later.
const FIRST_ALIGNMENT: Duration = Duration::from_secs(1);
/// The same at each later call.
const LATER_ALIGNMENT: Duration = Duration::from_millis(500);
/// The number of calls at which a copy waits in vain, until the other is taken to wait for a lock.
const MAX_MISSED_ALIGNMENTS: u32 = 4;
/// How long an overtaken read is held at least. A trigger that has ended may have left its work to a worker.
const MIN_OVERTAKEN_HOLD: Duration = Duration::from_secs(1);
/// The moments at which the event comes again during a hold, as parts of the hold limit.
const REDELIVERIES: [f32; 5] = [0.2, 0.4, 0.6, 0.8, 0.95];

/// What a fault needs from whoever runs the workflow.
#[derive(Debug)]
pub(crate) enum Demand {
    /// Kill the process for this fault. It waits for a held request, or else before its retry.
    Kill {
        fault: usize,
        held: Option<u64>,
    },
    Redeliver {
        job: usize,
    },
    /// Send the remaining triggers of the stage, because a read is held.
    Overtake,
}

/// The faults of one run. Each is known by its index, which is the same in the run's log.
#[derive(Debug)]
pub(crate) struct FaultDriver<'s> {
    session: &'s Session<'s>,
    baseline: &'s Baseline,
    run: usize,
    hold_limit: Duration,
    injectors: Vec<Injector<'s>>,
    held: Vec<HeldRequest>,
    /// The jobs whose event comes again while one of their calls is held.
    pub(super) redelivered_jobs: Vec<usize>,
    missed_alignments: u32,
}

#[derive(Debug)]
struct HeldRequest {
    fault: usize,
    hold: String,
    request: Arc<Request>,
    /// The positions in the baseline of the requests that it may be.
    nearest: Vec<usize>,
    since: Instant,
    limit: Duration,
    /// When its client disconnected.
    abandoned: Option<Instant>,
    /// How often the event has come again meanwhile.
    redeliveries: usize,
}

impl<'s> FaultDriver<'s> {
    pub(crate) fn new(session: &'s Session<'s>, baseline: &'s Baseline, run: usize, hold_limit: Duration) -> Self {
        Self {
            session,
            baseline,
            run,
            hold_limit,
            injectors: Vec::new(),
            held: Vec::new(),
            redelivered_jobs: Vec::new(),
            missed_alignments: 0,
        }
    }

    /// Installs the rules of the next fault.
    pub(crate) async fn arm(
        &mut self,
        fault: Fault,
        recovery: Option<&Recovery>,
        run: &Run,
    ) -> Result<(), ClientError> {
        let (session, options) = (self.session, self.session.options);
        let recovery = recovery.filter(|_| fault.place == Place::Recovery);
        let mut injector = Injector::new(self.baseline, fault, recovery.cloned().unwrap_or_default());
        let (life, mut installed) = ((options.spec.timeout + self.hold_limit).saturating_mul(2), Ok(()));
        for rule in injector.wanted_rules(run.job_id(fault.job)) {
            let id = session.rules.acquire(&options.client, rule, life).await;
            installed = installed.and(id.map(|id| injector.rules.push(id)));
        }
        self.injectors.push(injector);
        let rules = self.injectors.iter().flat_map(|injector| injector.rules.clone());
        session.recorder.lock().set_rules(self.run, rules.collect());
        installed
    }

    /// Removes the rules once no fault needs any. Until then they all stay, because one fault's rule may hold another's request.
    pub(crate) async fn disarm_if_over(&mut self) -> Result<(), ClientError> {
        let is_armed = self.injectors.iter().any(|one| !one.rules.is_empty());
        let is_needed = self.injectors.iter().any(|one| !one.rules.is_empty() && !one.is_over);
        if is_armed && !is_needed && self.held.is_empty() {
            self.disarm().await?;
        }
        Ok(())
    }

    /// Drops what is still held, and removes the rules.
    pub(crate) async fn disarm(&mut self) -> Result<(), ClientError> {
        self.release_all("drop").await?;
        self.session.recorder.lock().set_rules(self.run, Vec::new());
        for injector in &mut self.injectors {
            for id in std::mem::take(&mut injector.rules) {
                self.session.rules.release(&self.session.options.client, &id).await?;
            }
        }
        Ok(())
    }

    pub(crate) fn is_in_outage(&self) -> bool {
        self.injectors.iter().any(Injector::is_in_outage)
    }

    pub(crate) fn end_outages(&mut self) {
        self.injectors.iter_mut().for_each(Injector::end_outage);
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
        self.note_rejected_recipients(run);
        for hold in holds {
            if let Some(held) = self.held.iter_mut().find(|held| held.request.id == hold.request.id) {
                held.hold = hold.id;
            } else if let Some(fault) = self.fault_for(&hold, run) {
                demand = self.inject(fault, hold, run).await?.or(demand);
            } else {
                self.release(&hold.id, Value::Null).await?;
            }
        }
        if demand.is_none() {
            demand = self.end_due_holds(run, running).await?;
        }
        self.disarm_if_over().await?;
        let is_alive = running > 0 || self.baseline.is_async;
        Ok(demand.or_else(|| is_alive.then(|| self.kill_in_pause(run))?))
    }

    /// Returns the first fault that a held request meets.
    fn fault_for(&mut self, hold: &Hold, run: &Run) -> Option<usize> {
        let holder = self.injectors.iter().find(|one| one.rules.contains(&hold.rule));
        let point = holder.filter(|_| hold.is_own)?.fault.point;
        (self.injectors.iter_mut()).position(|injector| injector.hits(&hold.request, point, run))
    }

    fn kill_in_pause(&mut self, run: &mut Run) -> Option<Demand> {
        let record = self.session.recorder.lock();
        let fault = (self.injectors.iter_mut()).position(|one| one.is_time_to_kill(run, record.requests(self.run)))?;
        let awaited = run.failed().first().copied();
        run.faults[fault].state = FaultState::Fired;
        run.faults[fault].touched.extend(awaited);
        Some(Demand::Kill { fault, held: None })
    }

    /// Logs the faults that a rule applies by itself, without a hold.
    fn note_rejected_recipients(&mut self, run: &mut Run) {
        let record = self.session.recorder.lock();
        for (injector, log) in self.injectors.iter_mut().zip(&mut run.faults) {
            let is_waiting = !injector.is_over && rejected_at_envelope(self.baseline, injector.fault).is_some();
            let rule = injector.rules.first().filter(|_| is_waiting);
            let rejected = rule.and_then(|rule| record.requests(self.run).find(|one| one.rules.contains(rule)));
            if let Some(id) = rejected.map(|request| request.id) {
                (log.state, log.touched, log.failed, log.failed_after) = (FaultState::Fired, vec![id], vec![id], id);
                injector.is_over = true;
            }
        }
    }

    async fn inject(&mut self, fault: usize, hold: Hold, run: &mut Run) -> Result<Option<Demand>, ClientError> {
        let (id, kind) = (hold.request.id, self.injectors[fault].fault.kind);
        run.faults[fault].state = FaultState::Fired;
        run.faults[fault].touched.push(id);
        if self.injectors[fault].fault.place == Place::AnyRead {
            // The limit ends the hold if another trigger waits for a lock that the held one has.
            let limit = MIN_OVERTAKEN_HOLD + self.baseline.run.longest_try * 2;
            self.keep(fault, hold, run, limit);
            return Ok(Some(Demand::Overtake));
        }
        if kind == Injection::Align {
            return self.align(fault, hold, run).await.map(|()| None);
        }
        self.session.model.add_fault(run.event_of(&hold.request), id).await?;
        match kind {
            Injection::CommitLate => _ = self.release(&hold.id, json!({"then": "outlast"})).await?,
            Injection::DropAndLag => self.hide_from_searches(&hold.request).await?,
            _ => {}
        }
        if kind.waits() || kind == Injection::Kill {
            self.keep(fault, hold, run, self.hold_limit);
            return Ok((kind == Injection::Kill).then_some(Demand::Kill { fault, held: Some(id) }));
        }
        self.note_failure(fault, run, id);
        // A client that has left meanwhile met another failure than this one.
        if !self.release(&hold.id, ending(kind)).await? && run.faults[fault].failed.len() == 1 {
            run.faults[fault].state = FaultState::NotFired;
        }
        Ok(None)
    }

    pub(crate) fn note_failure(&self, fault: usize, run: &mut Run, request: u64) {
        if let Some(origin) = &self.injectors[fault].origin {
            self.session.options.target.note_fault(origin);
        }
        run.faults[fault].failed.push(request);
        run.faults[fault].failed_after = self.session.recorder.lock().last_id();
    }

    /// Holds a call of one delivery. If the other delivery is held too, whichever is not ahead goes on.
    async fn align(&mut self, fault: usize, hold: Hold, run: &Run) -> Result<(), ClientError> {
        let is_first = run.touched().len() == 1;
        let limit = match self.missed_alignments {
            _ if is_first && self.baseline.is_async => FIRST_ALIGNMENT * 2,
            _ if is_first => FIRST_ALIGNMENT.max(self.baseline.run.took * 2),
            MAX_MISSED_ALIGNMENTS.. => Duration::ZERO,
            _ => LATER_ALIGNMENT,
        };
        self.keep(fault, hold, run, limit);
        for held in self.take_hindmost() {
            self.release(&held.hold, Value::Null).await?;
        }
        Ok(())
    }

    /// Takes the aligned calls that are not ahead, if more than one waits.
    fn take_hindmost(&mut self) -> Vec<HeldRequest> {
        let is_aligned = |held: &HeldRequest| self.injectors[held.fault].fault.kind == Injection::Align;
        let aligned = || self.held.iter().filter(|held| is_aligned(held));
        let behind = aligned().map(|held| held.nearest.first().copied()).min();
        let behind = behind.filter(|_| aligned().count() > 1);
        let going = (self.held).extract_if(.., |held| {
            is_aligned(held) && Some(held.nearest.first().copied()) == behind
        });
        going.collect()
    }

    fn keep(&mut self, fault: usize, hold: Hold, run: &Run, limit: Duration) {
        self.held.push(HeldRequest {
            fault,
            nearest: self.baseline.nearest(&hold.request, run.event_of(&hold.request)),
            hold: hold.id,
            request: hold.request,
            since: Instant::now(),
            limit,
            abandoned: None,
            redeliveries: 0,
        });
    }

    async fn end_due_holds(&mut self, run: &mut Run, running: usize) -> Result<Option<Demand>, ClientError> {
        let options = self.session.options;
        // No claim of a hosted target expires within the usual limit, unless a database keeps it. So one redelivery shows all.
        let is_brief = self.hold_limit == HOLD_LIMIT && options.traits().is_hosted() && !options.traits().uses_database;
        let mut demand = None;
        for mut held in std::mem::take(&mut self.held) {
            let Fault { job, kind, place, .. } = self.injectors[held.fault].fault;
            if held.abandoned.is_none() && self.session.recorder.lock().is_abandoned(held.request.id) {
                self.note_failure(held.fault, run, held.request.id);
                // A late commit now waits for the end of the retries. The limit is for clients that retry until it has landed.
                let now = Instant::now();
                (held.abandoned, held.since, held.limit) = (Some(now), now, held.limit.max(HOLD_LIMIT));
            }
            let is_abandoned = held.abandoned.is_some();
            if is_abandoned && kind != Injection::CommitLate {
                continue;
            }
            if held.abandoned.is_some_and(|since| self.awaits_retry(run, since)) {
                held.since = Instant::now();
            }
            let redelivers = self.redelivered_jobs.contains(&job);
            // On a busy machine, a short hold could otherwise end before the event has come again.
            let is_late = held.since.elapsed() >= held.limit && !(redelivers && held.redeliveries == 0);
            let is_alone = running < 2 && !self.baseline.is_async;
            let is_due = match kind {
                _ if place == Place::AnyRead => is_alone && held.since.elapsed() >= MIN_OVERTAKEN_HOLD,
                // A delivery that has ended does not come any more, and one with the same key is rejected without a hold.
                Injection::Align => is_alone || self.is_repeated(&held, run, false),
                _ if !redelivers => false,
                _ => self.is_repeated(&held, run, true) || (is_brief && held.redeliveries > 0 && running < 2),
            };
            if is_late || is_due {
                let is_released = self.release(&held.hold, Value::Null).await?;
                if !is_released && !is_abandoned && held.since.elapsed() < held.limit + HOLD_LIMIT {
                    // Its client has just left, and the event that says so is on its way.
                    self.held.push(held);
                    continue;
                }
                self.missed_alignments += u32::from(is_late);
                if is_late && !is_abandoned && kind != Injection::Align {
                    run.faults[held.fault].state = FaultState::ClientWaited;
                } else if is_abandoned && options.sweep.is_some() && !run.has_try(TryReason::Sweep) {
                    run.faults[held.fault].state = FaultState::LandedEarly;
                }
                continue;
            }
            let next = REDELIVERIES.get(held.redeliveries).filter(|_| redelivers);
            if next.is_some_and(|part| is_brief || held.since.elapsed() >= held.limit.mul_f32(*part)) && running < 2 {
                held.redeliveries += 1;
                demand = Some(Demand::Redeliver { job });
            }
            self.held.push(held);
        }
        Ok(demand)
    }

    /// Returns whether the job has made no call since its failure or its latest start, so that a late commit would land too early.
    /// Half of the run's time limit ends this wait, because the job may itself wait for the commit.
    fn awaits_retry(&self, run: &Run, abandoned: Instant) -> bool {
        let start = run.tries.last().map_or(0, |one| one.after).max(run.failed_after());
        let last = self
            .session
            .recorder
            .lock()
            .requests(self.run)
            .next_back()
            .map(|request| request.id);
        last <= Some(start) && abandoned.elapsed() < self.session.options.spec.timeout / 2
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
