//! One run: sends the event, sends it again as the scenario says, and waits until nothing more can be expected.

mod crash;

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt as _, StreamExt as _};
use http::Method;
use tokio::time::{Instant, sleep, sleep_until};

use super::baseline::Baseline;
use super::doubt::Doubt;
use super::error::DrillError;
use super::faulting::{Demand, FaultDriver};
use super::process::ProcessTree;
use super::request::Request;
use super::run::{Run, Trouble, Try, TryReason};
use super::scenario::{Redelivery, ScenarioName};
use super::session::{Pace, Session};
use super::trigger::start_execution;
use super::trigger_end::{EndKind, TriggerEnd};
use super::verdict::judge;
use crate::client::ClientError;
use crate::ledger::summary::Transport;
use crate::n8n::{Insight, N8nError, Start, Variant};

/// How long nothing must come when nothing is expected, if each call shows its run. A later call still counts for the right run.
const SHORT_QUIET: Duration = Duration::from_millis(200);
/// The same where some call does not show its run.
const CAREFUL_QUIET: Duration = Duration::from_secs(1);
/// The time between two looks at processes and timers.
const POLL: Duration = Duration::from_millis(25);

/// Why a run ends early.
enum Interruption {
    Error(DrillError),
    Trouble(Trouble),
}

impl From<ClientError> for Interruption {
    fn from(error: ClientError) -> Self {
        Self::Error(error.into())
    }
}

impl From<N8nError> for Interruption {
    fn from(error: N8nError) -> Self {
        Self::Error(DrillError::Workflow(error.to_string()))
    }
}

/// Returns the copy of an n8n workflow that a scenario needs.
fn variant(insight: &Insight, baseline: &Baseline, name: ScenarioName) -> Variant {
    let time = name.call.and_then(|call| baseline.calls[call].request.arrived);
    match (
        name.scenario.redelivery,
        time.and_then(|time| insight.nodes_at(time).pop()),
    ) {
        (Redelivery::Concurrent, _) => insight.aligned(),
        (Redelivery::AfterError, Some(node)) if name.scenario.waits() => Variant::Impatient(node.name().to_owned()),
        _ => Variant::Plain,
    }
}

fn worker_trouble(text: String) -> Interruption {
    Interruption::Trouble(Trouble::Worker(text))
}

/// Runs a scenario. The baseline has no calls while it is not known yet.
pub(super) fn execute<'s>(
    session: &'s Session<'s>,
    baseline: &'s Baseline,
    name: ScenarioName,
    pace: Pace,
) -> BoxFuture<'s, Result<Run, DrillError>> {
    // Boxed, because the check of a restarted worker is a run within a run.
    Box::pin(async move {
        if session.options.stop.is_cancelled() {
            return Err(DrillError::Stopped);
        }
        // The server counts them, so that drills that run at the same time never share one.
        let (_, next) = session.options.client.json(Method::POST, "/_drills/runs", None).await?;
        let id = next["run"].to_string();
        session.model.add_run(&id, name == ScenarioName::BASELINE).await?;
        let index = session.recorder.lock().begin(&id, name == ScenarioName::BASELINE);
        let mut execution = Execution {
            session,
            baseline,
            name,
            pace,
            index,
            run: Run {
                id,
                fired: name.call.is_none(),
                began: Some(Instant::now().into_std()),
                ..Run::default()
            },
            faults: FaultDriver::new(session, baseline, name, index, pace.hold_limit),
            running: FuturesUnordered::new(),
            trees: Vec::new(),
            begun: Instant::now(),
            deadline: Instant::now(),
            boundary: None,
            known_wait: None,
        };
        let result = execution.perform().await;
        session.keep_rejections().await?;
        execution.finish(result).await
    })
}

/// A run that is under way.
struct Execution<'s> {
    session: &'s Session<'s>,
    baseline: &'s Baseline,
    name: ScenarioName,
    pace: Pace,
    index: usize,
    run: Run,
    faults: FaultDriver<'s>,
    /// The tries that have not ended, each with its index.
    running: FuturesUnordered<BoxFuture<'s, (usize, TriggerEnd)>>,
    /// The commands of which a process may still run.
    trees: Vec<ProcessTree>,
    begun: Instant,
    deadline: Instant,
    /// The last request before the first try and all its processes had ended.
    boundary: Option<u64>,
    /// The quiet time that was needed after the event of this moment.
    known_wait: Option<(Instant, bool, Duration)>,
}

impl Execution<'_> {
    async fn perform(&mut self) -> Result<(), Interruption> {
        let (options, redelivery) = (self.session.options, self.name.scenario.redelivery);
        if let Some(workflow) = options.workflow() {
            workflow
                .begin(&self.run.id, &variant(&workflow.insight, self.baseline, self.name))
                .await?;
            self.begun = Instant::now();
        }
        self.faults.arm(&self.run.id).await?;
        self.start(TryReason::First);
        if redelivery == Redelivery::Concurrent {
            self.start(TryReason::First);
        }
        self.settle(false).await?;
        if self.run.killed_after.is_some() && options.worker.is_some() && !self.baseline.is_async {
            self.wait_for_worker().await?;
        }
        self.faults.end_outage(&self.run);
        if options.only_warns(self.name) {
            match redelivery {
                Redelivery::ManualRetry => self.start(TryReason::ManualRetry),
                Redelivery::Always(_) => self.start(TryReason::AfterSuccess),
                _ => {}
            }
            return self.settle(true).await;
        }
        self.redeliver().await?;
        self.sweep().await?;
        self.land_late_commit().await?;
        if options.insight().is_some_and(|insight| insight.ticks()) && !options.once {
            self.settle(false).await?;
            self.start(TryReason::NextTick);
        }
        self.settle(true).await
    }

    /// Sends the event again if its sender has seen an error, or if the scenario says so.
    async fn redeliver(&mut self) -> Result<(), Interruption> {
        let options = self.session.options;
        // An execution can fail after its sender got a response.
        let has_failed = self
            .run
            .final_error()
            .is_some_and(|end| end.status.is_none_or(|status| status >= 400));
        if has_failed && options.redelivers() && self.name != ScenarioName::BASELINE {
            self.start(TryReason::AfterError);
        } else if let Redelivery::Always(pause) = self.name.scenario.redelivery
            && !(has_failed || options.once)
            && options.trigger.can_come_twice()
            && (self.name.call.is_none() || judge(self.baseline, self.name, &self.run).duplicates.is_empty())
        {
            if options.insight().is_none_or(|insight| insight.may_read_clock()) {
                options.stop.run_until_cancelled(sleep(pause)).await;
            }
            self.start(TryReason::AfterSuccess);
        }
        self.settle(false).await
    }

    /// Runs the sweeper twice, if there is one. A late commit lands as soon as a sweep has looked for it.
    async fn sweep(&mut self) -> Result<(), Interruption> {
        let options = self.session.options;
        let has_own = options
            .insight()
            .is_some_and(|insight| insight.sweepers().next().is_some());
        if options.sweep.is_none() && !has_own {
            return Ok(());
        }
        for is_last in [false, true] {
            if has_own {
                self.settle(false).await?;
            }
            if is_last {
                self.wait_for_retry_delay().await;
            }
            let follows_failure = !self.run.failed.is_empty();
            let before = self.session.recorder.lock().last_id();
            self.start(TryReason::Sweep);
            self.settle(false).await?;
            let end = self.run.tries.iter().rfind(|one| one.reason == TryReason::Sweep);
            if let Some(end) = end
                .and_then(|sweep| sweep.end.as_ref())
                .filter(|end| end.kind == EndKind::NotStarted)
            {
                let text = format!("the sweeper did not start: {}", end.text);
                return Err(Interruption::Error(DrillError::Workflow(text)));
            }
            self.faults.end_outage(&self.run);
            if follows_failure && self.run.requests.last().is_some_and(|last| last.id > before) {
                self.land_late_commit().await?;
            }
        }
        Ok(())
    }

    /// Gives a failed job the quiet time to become due. If calls show their run, the sweeps of later runs take it up without this wait.
    async fn wait_for_retry_delay(&mut self) {
        let is_needed = self.pace.is_patient || !self.baseline.is_marked || self.session.resets();
        if is_needed && judge(self.baseline, self.name, &self.run).doubt == Some(Doubt::NotBack) {
            let due = self.session.recorder.lock().last_event(self.index) + self.pace.quiet;
            self.session.options.stop.run_until_cancelled(sleep_until(due)).await;
        }
    }

    async fn land_late_commit(&mut self) -> Result<(), Interruption> {
        if self.faults.release_all("answer").await? {
            self.session.recorder.lock().touch(self.index);
            self.settle(false).await?;
        }
        Ok(())
    }

    /// Leaves no rule behind, and after an interruption no process either.
    async fn finish(mut self, result: Result<(), Interruption>) -> Result<Run, DrillError> {
        self.trees.retain(|tree| result.is_ok() && tree.is_running());
        if let Some(insight) = self.session.options.insight() {
            self.run.sweeper_alerted = insight.has_sweeper_alerted(&self.run.id);
            self.run.has_detached_failure = insight.has_detached_failure(&self.run.id);
        }
        self.run.left_processes = !self.trees.is_empty();
        self.run.ended = Some(Instant::now().into_std());
        self.session.keep_until_end(self.trees);
        let disarmed = self.faults.disarm().await;
        let mut record = self.session.recorder.lock();
        record.set_active(self.index, false);
        record.fill(&mut self.run);
        match result {
            Ok(()) => {}
            Err(Interruption::Trouble(trouble)) => self.run.trouble = Some(trouble),
            Err(Interruption::Error(error)) => return Err(error),
        }
        let boundary = self.boundary.unwrap_or(self.run.ended_after);
        let mut late = self.run.requests.iter().filter(|request| request.id > boundary);
        // After a fault, a late call may be a retry, which says nothing about the baseline.
        let counts = |request: &Arc<Request>| match self.name == ScenarioName::BASELINE {
            true => request.wrote(),
            false => self.run.touched.first() == Some(&request.id),
        };
        self.run.outlived_trigger |= self.session.options.workflow().is_none() && late.any(counts);
        Ok(disarmed.map(|()| self.run)?)
    }

    fn start(&mut self, reason: TryReason) {
        let options = self.session.options;
        let firewall = options.firewall.as_ref();
        let (end, tree) = match (reason, &options.sweep, options.workflow()) {
            (TryReason::Sweep, Some(sweep), _) => sweep.start(&self.run.id, None, firewall),
            (_, _, Some(workflow)) => {
                let start = match reason {
                    TryReason::Sweep => Start::Sweepers,
                    TryReason::ManualRetry => Start::Retry,
                    _ => Start::Trigger,
                };
                (start_execution(workflow, start).boxed(), None)
            }
            _ => options.trigger.start(&self.run.id, options.sign.as_ref(), firewall),
        };
        let (index, after) = (self.run.tries.len(), self.session.recorder.lock().last_id());
        let is_second_sweep = reason == TryReason::Sweep && self.run.has_try(reason) && options.workflow().is_some();
        if is_second_sweep || reason == TryReason::NextTick {
            self.run.recurs_after.get_or_insert(after);
        }
        self.run.tries.push(Try {
            reason,
            after,
            end: None,
            ended_after: None,
        });
        self.running.push(end.map(move |end| (index, end)).boxed());
        self.trees.extend(tree);
        let holds = if self.name.scenario.waits() {
            self.pace.hold_limit * 2
        } else {
            Duration::ZERO
        };
        self.deadline = Instant::now() + options.timeout + holds;
    }

    /// Applies the fault and waits until every try and every call has ended, and nothing has come for a while.
    async fn settle(&mut self, is_last: bool) -> Result<(), Interruption> {
        let Session {
            options,
            recorder,
            worker,
            ..
        } = self.session;
        let mut changed = recorder.subscribe();
        loop {
            match self.faults.step(&mut self.run, self.running.len()).await? {
                Some(Demand::Kill(request)) => self.kill(request).await?,
                Some(Demand::Redeliver) => self.start(TryReason::WhileHeld),
                None => {}
            }
            worker.check().map_err(worker_trouble)?;
            if self.running.is_empty() && self.is_settled(is_last).await? {
                recorder.catch_up().await?;
                if self.is_settled(is_last).await? {
                    return Ok(());
                }
            }
            if Instant::now() >= self.deadline {
                return Err(Interruption::Trouble(Trouble::Timeout(options.timeout)));
            }
            // Once the tries have ended, each look costs a scan of the processes.
            let follows_events = !self.running.is_empty() || self.trees.is_empty();
            tokio::select! {
                biased;
                () = options.stop.cancelled() => return Err(Interruption::Error(DrillError::Stopped)),
                Some((index, end)) = self.running.next() => self.note_end(index, end).await?,
                _ = changed.changed(), if follows_events => {}
                () = sleep(POLL) => {}
            }
        }
    }

    async fn note_end(&mut self, index: usize, end: TriggerEnd) -> Result<(), ClientError> {
        let took = self.begun.elapsed();
        self.session.recorder.catch_up().await?;
        let mut record = self.session.recorder.lock();
        if index == 0 {
            (self.run.ended_after, self.run.took) = (record.last_id(), took);
        }
        record.touch(self.index);
        self.run.tries[index].end = Some(end);
        self.run.tries[index].ended_after = Some(record.last_id());
        Ok(())
    }

    /// Returns whether nothing more is expected, now that the tries have ended.
    async fn is_settled(&mut self, is_last: bool) -> Result<bool, Interruption> {
        let workflow = self.session.options.workflow();
        if let Some(workflow) = workflow {
            if !workflow.is_idle().await? {
                return Ok(false);
            }
            self.session.recorder.catch_up().await?;
        }
        let had_processes = !self.trees.is_empty();
        self.trees.retain(ProcessTree::is_running);
        let has_processes = !self.trees.is_empty();
        if had_processes && !has_processes {
            self.session.recorder.catch_up().await?;
        }
        let record = self.session.recorder.lock();
        // A transaction may stay open as long as its connection.
        let is_open = record.requests(self.index).any(|request| {
            let is_idle = request.summary.transport == Transport::Sql && !record.is_held(request.id);
            !(request.is_closed() || is_idle || self.faults.is_parked(request.id))
        });
        if self.boundary.is_none() && !has_processes {
            self.boundary = Some(record.last_id());
            self.run.outlived_trigger = is_open && workflow.is_none();
        }
        let (own_event, any_event) = (record.last_event(self.index), record.last_activity());
        record.fill(&mut self.run);
        drop(record);
        // Processes that ended in the baseline may sleep before a retry here.
        let is_known = !self.baseline.calls.is_empty();
        if is_open || (has_processes && is_known && !self.baseline.run.left_processes) {
            return Ok(false);
        }
        let wait = match self.known_wait {
            _ if self.session.options.is_self_contained() && !has_processes => Duration::ZERO,
            _ if workflow.is_some() && !self.session.may_call_late() && !has_processes => Duration::ZERO,
            Some((at, was_last, wait)) if (at, was_last) == (own_event, is_last) => wait,
            _ => self.quiet_time(is_last, has_processes),
        };
        self.known_wait = Some((own_event, is_last, wait));
        // Behind a queue, a job may wait for a worker that another run keeps busy.
        let may_be_queued = self.baseline.is_async && wait == self.pace.quiet && Instant::now() + wait < self.deadline;
        let since = if may_be_queued && self.run.was_parallel {
            any_event
        } else {
            own_event
        };
        Ok(since.elapsed() >= wait)
    }

    /// Returns how long nothing must come.
    fn quiet_time(&self, is_last: bool, has_processes: bool) -> Duration {
        let (baseline, Pace { quiet, is_patient, .. }) = (self.baseline, self.pace);
        if self.run.first_end().is_some_and(TriggerEnd::is_unreachable) && self.run.requests.is_empty() {
            return Duration::ZERO;
        }
        if baseline.calls.is_empty() {
            let seems_done = self.session.options.is_command() && self.run.writes() > 0 && !has_processes;
            return if seems_done && !is_patient {
                CAREFUL_QUIET.min(quiet)
            } else {
                quiet
            };
        }
        let short = if baseline.is_marked { SHORT_QUIET } else { CAREFUL_QUIET }.min(quiet);
        if !(baseline.is_async || has_processes || (is_patient && is_last)) {
            return short;
        }
        let judgement = judge(baseline, self.name, &self.run);
        let is_expected = matches!(judgement.doubt, Some(Doubt::NotBack | Doubt::NotFired))
            || !judgement.missing.is_empty()
            || self.faults.is_in_outage(&self.run);
        match () {
            () if !judgement.duplicates.is_empty() && !is_expected && baseline.is_marked => short,
            () if is_expected || (is_patient && is_last) || (baseline.is_async && !baseline.is_marked) => quiet,
            () => short,
        }
    }
}
