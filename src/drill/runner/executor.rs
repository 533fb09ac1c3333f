//! One run: sends the event, sends it again as the scenario says, and waits until nothing more can be expected.

mod crash;
mod settle;
mod sweep;

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use http::Method;
use tokio::time::{Instant, sleep};

use super::faulting::FaultDriver;
use super::session::{Pace, Session};
use crate::client::ClientError;
use crate::drill::error::DrillError;
use crate::drill::observed::{Request, Run, RunFailure, TriggerEnd, Try, TryReason};
use crate::drill::scenario::{Redelivery, ScenarioName};
use crate::drill::target::{ProcessTree, RunNotes, RunSetup, Started};
use crate::drill::verdict::{Baseline, judge};

/// How long nothing must come when nothing is expected, if each call shows its run. A later call still counts for the right run.
const SHORT_QUIET: Duration = Duration::from_millis(200);
/// The same where some call does not show its run.
const CAREFUL_QUIET: Duration = Duration::from_secs(1);
/// The time between two looks at processes and timers.
const POLL: Duration = Duration::from_millis(25);

/// Why a run ends early.
enum Interruption {
    Error(DrillError),
    Failure(RunFailure),
}

impl From<ClientError> for Interruption {
    fn from(error: ClientError) -> Self {
        Self::Error(error.into())
    }
}

impl From<DrillError> for Interruption {
    fn from(error: DrillError) -> Self {
        Self::Error(error)
    }
}

/// Returns what a scenario needs of the target.
fn run_setup(baseline: &Baseline, name: ScenarioName) -> RunSetup {
    let node = name.call.and_then(|call| baseline.calls[call].origin.nodes.last());
    match (name.scenario.redelivery, node) {
        (Redelivery::Concurrent, _) => RunSetup::Concurrent,
        (Redelivery::AfterError, Some(node)) if name.scenario.waits() => RunSetup::ShortTimeout(node.name.clone()),
        _ => RunSetup::Plain,
    }
}

fn worker_failure(text: String) -> Interruption {
    Interruption::Failure(RunFailure::Worker(text))
}

/// Runs a scenario. The baseline has no calls while it is not known yet.
pub(crate) fn execute<'s>(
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
            notes: RunNotes::default(),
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
    /// What the target saw when it was last idle.
    notes: RunNotes,
}

impl Execution<'_> {
    async fn perform(&mut self) -> Result<(), Interruption> {
        let (options, redelivery) = (self.session.options, self.name.scenario.redelivery);
        options
            .target
            .begin(&self.run.id, run_setup(self.baseline, self.name))
            .await?;
        self.begun = Instant::now();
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
        if options.traits().ticks && !options.once {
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
            && options.traits().can_come_twice
            && (self.name.call.is_none() || judge(self.baseline, self.name, &self.run).duplicates.is_empty())
        {
            if options.traits().may_read_clock {
                options.stop.run_until_cancelled(sleep(pause)).await;
            }
            self.start(TryReason::AfterSuccess);
        }
        self.settle(false).await
    }

    /// Leaves no rule behind, and after an interruption no process either.
    async fn finish(mut self, result: Result<(), Interruption>) -> Result<Run, DrillError> {
        self.trees.retain(|tree| result.is_ok() && tree.is_running());
        self.run.sweeper_alerted = self.notes.sweeper_alerted;
        self.run.has_detached_failure = self.notes.has_detached_failure;
        self.run.left_processes = !self.trees.is_empty();
        self.run.ended = Some(Instant::now().into_std());
        self.session.keep_until_end(self.trees);
        let disarmed = self.faults.disarm().await;
        let mut record = self.session.recorder.lock();
        record.set_active(self.index, false);
        record.fill(&mut self.run);
        match result {
            Ok(()) => {}
            Err(Interruption::Failure(failure)) => self.run.failure = Some(failure),
            Err(Interruption::Error(error)) => return Err(error),
        }
        let boundary = self.boundary.unwrap_or(self.run.ended_after);
        let mut late = self.run.requests.iter().filter(|request| request.id > boundary);
        // After a fault, a late call may be a retry, which says nothing about the baseline.
        let counts = |request: &Arc<Request>| match self.name == ScenarioName::BASELINE {
            true => request.wrote(),
            false => self.run.touched.first() == Some(&request.id),
        };
        self.run.outlived_trigger |= !self.session.options.traits().is_hosted() && late.any(counts);
        Ok(disarmed.map(|()| self.run)?)
    }

    fn start(&mut self, reason: TryReason) {
        let options = self.session.options;
        let sweeper = options.sweep.as_ref().filter(|_| reason == TryReason::Sweep);
        let Started { end, processes } = sweeper.unwrap_or(&options.target).start(&self.run.id, reason);
        let (index, after) = (self.run.tries.len(), self.session.recorder.lock().last_id());
        let is_second_sweep = reason == TryReason::Sweep && self.run.has_try(reason) && options.traits().is_hosted();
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
        self.trees.extend(processes);
        let holds = if self.name.scenario.waits() {
            self.pace.hold_limit * 2
        } else {
            Duration::ZERO
        };
        self.deadline = Instant::now() + options.timeout + holds;
    }
}
