//! One run: plays the steps of a history, and waits until nothing more can be expected.

mod crash;
mod delivery;
mod settle;
mod sweep;

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use tokio::time::Instant;

use self::delivery::next_event;
use super::clock;
use super::faulting::FaultDriver;
use super::history::History;
use super::session::{Pace, Session};
use crate::client::ClientError;
use crate::drill::error::DrillError;
use crate::drill::observed::{Request, Run, RunFailure, TriggerEnd};
use crate::drill::plan::Recovery;
use crate::drill::scenario::{LATER_WORK, Point, Redelivery, ScenarioName, Step};
use crate::drill::target::{ProcessTree, RunNotes, RunSetup};
use crate::drill::verdict::{Baseline, ScenarioResult};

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
    Box::pin(play(session, baseline, History::new(name), pace))
}

/// Plays a history, step by step.
pub(super) async fn play(
    session: &Session<'_>,
    baseline: &Baseline,
    mut history: History,
    pace: Pace,
) -> Result<Run, DrillError> {
    let name = history.name;
    if session.options.stop.is_cancelled() {
        return Err(DrillError::Stopped);
    }
    if let (Some(second), None) = (name.second, &history.recovery) {
        let first = name.with_second(None);
        let first = ScenarioResult::new(baseline, first, execute(session, baseline, first, pace).await?);
        history.recovery = Recovery::find(session.options, baseline, &first, second.fault);
        if history.recovery.is_none() {
            return Ok(first.run);
        }
    }
    let run = match history.earlier {
        Some(earlier) => earlier,
        None => new_run(session, name).await?,
    };
    let index = session.recorder.lock().begin(&run, name == ScenarioName::BASELINE);
    let mut execution = Execution {
        session,
        baseline,
        name,
        pace,
        index,
        run,
        faults: FaultDriver::new(session, baseline, name, index, pace.hold_limit, history.recovery),
        running: FuturesUnordered::new(),
        trees: Vec::new(),
        begun: Instant::now(),
        deadline: Instant::now() + session.options.timeout,
        boundary: None,
        known_wait: None,
        notes: RunNotes::default(),
    };
    let result = execution.perform(&history.steps).await;
    session.keep_rejections().await?;
    execution.finish(result).await
}

async fn new_run(session: &Session<'_>, name: ScenarioName) -> Result<Run, ClientError> {
    let mut run = Run {
        id: next_event(session, name == ScenarioName::BASELINE).await?,
        fired: !name.has_number(),
        began: Some(Instant::now().into_std()),
        ..Run::default()
    };
    if name.scenario.has_two_events() || name.scenario.has(Step::OtherEvents) {
        run.other_id = Some(next_event(session, false).await?);
    }
    Ok(run)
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
    async fn perform(&mut self, steps: &[Step]) -> Result<(), Interruption> {
        let target = &self.session.options.target;
        target.begin(&self.run.id, run_setup(self.baseline, self.name)).await?;
        self.begun = Instant::now();
        for step in steps {
            match *step {
                Step::Fault(Point::Recovery, _) => self.faults.arm_second().await?,
                Step::Fault(..) => self.faults.arm(&self.run).await?,
                Step::Deliver(delivery) => self.deliver(delivery).await?,
                Step::OtherEvents => self.deliver_other().await?,
                Step::Redeliver(redelivery) => self.redeliver(redelivery).await?,
                Step::Sweep => self.sweep_and_tick().await?,
                // All runs share that step, so the scheduler takes it.
                Step::DaysPass => {}
            }
            self.faults.end_outages(&self.run);
        }
        self.settle(true).await?;
        Ok(self.let_days_pass_before_reset().await?)
    }

    /// Lets the providers do their later work now, if the next run begins with a reset.
    async fn let_days_pass_before_reset(&mut self) -> Result<(), ClientError> {
        let Session { options, recorder, .. } = self.session;
        let is_wanted = options.wants(ScenarioName::days_pass()) && options.may_advance_clock();
        if self.session.resets() && is_wanted && self.pace.may_advance_clock && self.run.may_cause_later_work() {
            clock::advance(&options.client, &self.run, LATER_WORK).await?;
            recorder.catch_up().await?;
        }
        Ok(())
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
}
