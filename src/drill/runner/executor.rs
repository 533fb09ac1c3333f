//! One run: plays the steps of a history, and waits until nothing more can be expected.

mod crash;
mod delivery;
mod settle;
mod single_webhooks;
mod stages;
mod sweep;
mod watch;
mod webhooks;

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use tokio::time::Instant;

use self::delivery::next_event;
use self::watch::Watch;
use super::clock;
use super::faulting::FaultDriver;
use super::playback::Playback;
use super::session::{Pace, Session};
use crate::client::ClientError;
use crate::drill::error::DrillError;
use crate::drill::observed::{Note, Request, Run, RunFailure, TriggerEnd, TryReason};
use crate::drill::plan::{Batch, Recovery};
use crate::drill::scenario::{History, LATER_WORK, Order, Place, ScenarioName, Step};
use crate::drill::target::{ProcessTree, RunSetup};
use crate::drill::verdict::Baseline;

/// How long nothing must come when nothing is expected, if each call shows its run. A later call still counts for the right run.
pub(super) const SHORT_QUIET: Duration = Duration::from_millis(200);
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

/// Returns what a history needs of the target.
fn run_setup(baseline: &Baseline, history: &History) -> RunSetup {
    let waiting_node = history.faults().find_map(|fault| match fault.place {
        Place::Call(call) if fault.kind.waits() => baseline.calls[call].origin.nodes.last(),
        _ => None,
    });
    match waiting_node {
        _ if history.starts_twice() && history.jobs() == 1 => RunSetup::Twice,
        _ if history.starts_twice() => RunSetup::Concurrent,
        Some(node) if !history.redelivers_while_held() => RunSetup::ShortTimeout(node.name.clone()),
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
    play(session, baseline, session.options.history(name).into(), pace)
}

/// Plays a history, step by step.
pub(super) fn play<'s>(
    session: &'s Session<'s>,
    baseline: &'s Baseline,
    playback: Playback,
    pace: Pace,
) -> BoxFuture<'s, Result<Run, DrillError>> {
    // Boxed, because a run may need another: to find its recovery, or to check a restarted worker.
    Box::pin(async move {
        let Playback {
            history,
            mut recovery,
            earlier,
        } = playback;
        if session.options.stop.is_cancelled() {
            return Err(DrillError::Stopped);
        }
        if let (Some(fault), None) = (history.fault_in_recovery(), &recovery) {
            let rehearsal = play(session, baseline, history.clone().without_recovery().into(), pace).await?;
            recovery = Recovery::find(session.options, baseline, &rehearsal, fault.kind);
            if recovery.is_none() {
                return Ok(rehearsal.with_history(history));
            }
        }
        let (run, played) = match earlier {
            Some(earlier) => earlier,
            None => (new_run(session, &history).await?, 0),
        };
        let index = session.recorder.lock().begin(&run, history.is_baseline());
        let mut execution = Execution {
            session,
            baseline,
            pace,
            index,
            run: run.with_history(history.clone()),
            faults: FaultDriver::new(session, baseline, index, pace.hold_limit),
            running: FuturesUnordered::new(),
            trees: Vec::new(),
            begun: Instant::now(),
            deadline: Instant::now() + session.options.spec.timeout,
            boundary: None,
            known_wait: None,
            notes: Vec::new(),
            watch: None,
            crashes: 0,
            unsent: VecDeque::new(),
            fixed_pause: None,
            webhook_bodies: HashMap::new(),
            webhook_rule: None,
        };
        let result = execution.perform(&history.steps[played..], recovery.as_ref()).await;
        session.keep_rejections().await?;
        execution.finish(result).await
    })
}

async fn new_run(session: &Session<'_>, history: &History) -> Result<Run, ClientError> {
    let mut run = Run {
        id: next_event(session, history.is_baseline()).await?,
        began: Some(Instant::now().into_std()),
        ..Run::default()
    };
    for _ in 1..history.jobs() {
        run.more_ids.push(next_event(session, false).await?);
    }
    Ok(run)
}

/// A run that is under way.
struct Execution<'s> {
    session: &'s Session<'s>,
    baseline: &'s Baseline,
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
    notes: Vec<Note>,
    watch: Option<Watch>,
    /// How often the application has ended by itself.
    crashes: usize,
    /// The triggers that the current step has still to send.
    unsent: VecDeque<Batch>,
    /// How long nothing must come now, between the triggers or the stages of a job.
    fixed_pause: Option<Duration>,
    /// What the mocks have sent meanwhile, by the id of the event.
    webhook_bodies: HashMap<String, String>,
    /// The id of the rule that drops their webhooks.
    webhook_rule: Option<String>,
}

impl Execution<'_> {
    async fn perform(&mut self, steps: &[Step], recovery: Option<&Recovery>) -> Result<(), Interruption> {
        let options = self.session.options;
        options
            .target
            .begin(&self.run.id, run_setup(self.baseline, &self.run.history))
            .await?;
        self.prepare().await?;
        self.begun = Instant::now();
        self.deadline = self.begun + options.spec.timeout;
        loop {
            if options.has_several_triggers() {
                self.begin_stage().await?;
            }
            let is_first_stage = self.run.last_stage() == 0;
            for step in steps.iter().filter(|step| is_first_stage || !step.is_played_once()) {
                self.play_step(*step, recovery).await?;
            }
            if !self.has_next_stage() {
                break;
            }
        }
        self.settle(true).await?;
        // If the next run begins with a reset, the providers must do their later work now.
        let is_wanted = options.wants(ScenarioName::days_pass()) && options.may_advance_clock();
        if self.session.resets() && is_wanted && self.pace.may_advance_clock && self.run.may_cause_later_work() {
            self.advance(LATER_WORK).await?;
        }
        Ok(())
    }

    async fn play_step(&mut self, step: Step, recovery: Option<&Recovery>) -> Result<(), Interruption> {
        match step {
            Step::Fault(fault) => self.faults.arm(fault, recovery, &self.run).await?,
            Step::Arrange(Order::WithoutWebhooks) => self.drop_webhooks(0).await?,
            // The delivery that follows reads these steps.
            Step::Arrange(_) => {}
            Step::Start { .. } if self.run.has_several_triggers() => {}
            Step::Start { job } => _ = self.start(TryReason::First, job),
            Step::Deliver { job, trigger } => self.deliver(job, trigger).await?,
            Step::Redeliver { job, when } => self.redeliver(job, when).await?,
            Step::DeliverBeforeWebhooks { without } => self.deliver_before_webhooks(without).await?,
            Step::ResendWebhooks => self.resend_webhooks().await?,
            Step::Advance(time) => self.advance(time).await?,
            Step::Restart => self.restart_app().await?,
            Step::Sweep => self.sweep_and_tick().await?,
        }
        self.faults.end_outages();
        self.retry_failed_webhooks().await
    }

    async fn advance(&mut self, time: Duration) -> Result<(), ClientError> {
        clock::advance(&self.session.options.client, &self.run, time).await?;
        self.session.recorder.catch_up().await
    }

    /// Leaves no rule behind, and after an interruption no process either.
    async fn finish(mut self, result: Result<(), Interruption>) -> Result<Run, DrillError> {
        self.trees.retain(|tree| result.is_ok() && tree.is_running());
        self.run.notes.extend(self.notes);
        self.run.notes.extend(self.trees.first().map(|_| Note::LeftProcesses));
        self.run.ended = Some(Instant::now().into_std());
        self.session.keep_until_end(self.trees);
        let mut disarmed = self.faults.disarm().await;
        if let Some(rule) = &self.webhook_rule {
            disarmed = disarmed.and(self.session.rules.release(&self.session.options.client, rule).await);
        }
        let mut record = self.session.recorder.lock();
        record.set_active(self.index, false);
        record.fill(&mut self.run);
        match result {
            Ok(()) => {}
            Err(Interruption::Failure(RunFailure::Worker(text))) => {
                self.run.failure = Some(RunFailure::Worker(self.session.options.spec.without_password(&text)));
            }
            Err(Interruption::Failure(failure)) => self.run.failure = Some(failure),
            Err(Interruption::Error(error)) => return Err(error),
        }
        let boundary = self.boundary.unwrap_or(self.run.ended_after);
        let is_late = |request: u64| match self.run.has_several_triggers() {
            true => !(self.run.tries.iter()).any(|one| one.trigger.is_some() && one.is_running_at(request)),
            false => request > boundary,
        };
        let mut late = self.run.requests.iter().filter(|request| is_late(request.id));
        // After a fault, a late call may be a retry, which says nothing about the baseline.
        let counts = |request: &Arc<Request>| match self.run.history.is_baseline() {
            true => request.wrote(),
            false => self.run.touched().first() == Some(&request.id),
        };
        if !self.session.options.traits().is_hosted() && late.any(counts) {
            self.run.notes.insert(Note::OutlivedTrigger);
        }
        Ok(disarmed.map(|()| self.run)?)
    }
}
