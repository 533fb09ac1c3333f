//! All runs of a drill: the baseline, the scenarios side by side, and each finding once more alone.

mod closing;
mod confirm;
mod data;
mod extended;
mod queue;
mod races;

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedSender;

use super::executor::play;
use super::playback::Playback;
use super::rejections::Rejections;
use super::session::{Pace, Session};
use super::{failing_baseline, other_scopes, preparation};
use crate::drill::assumption::is_excused;
use crate::drill::error::DrillError;
use crate::drill::findings::accept::mark_accepted;
use crate::drill::findings::collect_advice;
use crate::drill::observed::{EndKind, RunFailure};
use crate::drill::options::DrillOptions;
use crate::drill::outcome::{DirectConnections, DrillOutcome, network};
use crate::drill::plan::Plan;
use crate::drill::scenario::{History, ScenarioName};
use crate::drill::verdict::{Baseline, Doubt, ScenarioResult};
use crate::terminal::printable_lines;

/// How often an event arrives twice at once if the data is watched. No call may be there to keep the two in step.
pub(crate) const DATA_RACES: usize = 5;
/// About how long each of several triggers adds to a scenario.
const TRIGGER_TIME: Duration = Duration::from_millis(250);
/// About how long a hosted target takes to start again.
const RESTART: Duration = Duration::from_secs(8);

/// A step of a drill, for whoever shows its progress.
#[derive(Clone, Debug)]
pub(crate) enum DrillStep {
    Baseline,
    /// The baseline has made further calls, so the drill begins again.
    BaselineGrew,
    /// The scenarios begin, or begin again.
    Planned {
        outcome: Box<DrillOutcome>,
        /// About how long they take.
        estimate: Duration,
    },
    Done(Box<ScenarioResult>),
    /// A scenario is run again, alone.
    Confirming(ScenarioName),
    /// A line about what happens between drills, or before the scenarios.
    Note(String),
}

/// Runs a drill.
///
/// # Errors
///
/// Fails if the server or the workflow cannot be used. A drill that is stopped after its baseline returns what it has.
pub(crate) async fn run(
    options: &DrillOptions,
    steps: &UnboundedSender<DrillStep>,
) -> Result<DrillOutcome, DrillError> {
    if let Some(place) = &options.traits().live_key {
        let text = format!(
            "{place} holds a live key (sk_live_…): a drill charges many times. Nothing was run; use a test key"
        );
        return Err(DrillError::Workflow(text));
    }
    let (session, stream) = Session::open(options).await?;
    let mut scheduler = Scheduler {
        session: &session,
        steps,
        pace: Pace::of(options),
        is_aborted: false,
        is_extended: false,
        first_event: None,
        second_faults: Vec::new(),
    };
    let mut outcome = DrillOutcome::default();
    let ended = tokio::select! {
        error = session.recorder.follow(stream) => Err(error.into()),
        ended = scheduler.drill(&mut outcome) => ended,
    };
    let last_lines = session.worker.last_output();
    let ended = ended.map_err(|error| match options.has_several_triggers() && !last_lines.is_empty() {
        true => error.map_text(|text| match text.contains(&last_lines) {
            true => text.to_owned(),
            false => text.to_owned() + &last_lines.replace("The end of its", "The end of the application's"),
        }),
        false => error,
    });
    session.worker.kill().await;
    let ended = ended.map_err(|error| error.map_text(|text| options.spec.without_password(text)));
    let rejections = session.rejections().await;
    outcome.direct = DirectConnections::of(options, outcome.baseline.is_async);
    outcome.others = session.recorder.lock().others();
    outcome.judge_again(|run| session.recorder.lock().fill(run));
    #[cfg(test)]
    crate::drill::tests::recording::note_scenarios(&outcome);
    let closing_doubt = outcome.conclude();
    outcome.target_summary = options.target.summary();
    let doubt = match (ended, rejections) {
        (Ok(()), Ok(rejections)) => {
            outcome.failed_handshakes = rejections.failed_handshakes(1);
            final_doubt(options, &outcome, &rejections).or(closing_doubt)
        }
        (Err(error), _) if outcome.verdict().is_failure() => Some(Doubt::Aborted(error.to_string())),
        (_, Err(error)) if outcome.verdict().is_failure() => Some(Doubt::Aborted(error.to_string())),
        (Ok(()), Err(error)) => return Err(error.into()),
        (Err(error), rejections) => {
            let error = rejections.unwrap_or_default().explain(error);
            return Err(match network::blocked_note(outcome.direct.undeclared(options).iter()) {
                Some(note) => error.with_line(&note),
                None => error,
            });
        }
    };
    outcome.doubt = doubt;
    outcome.judge_again(|_| {});
    mark_accepted(&mut outcome);
    collect_advice(&mut outcome, &*options.target);
    Ok(outcome)
}

/// Runs a drill. If it cannot run, its outcome says why.
pub(crate) async fn run_to_outcome(options: &DrillOptions, steps: &UnboundedSender<DrillStep>) -> DrillOutcome {
    let result = run(options, steps).await;
    result.unwrap_or_else(|error| DrillOutcome::of_error(options, &printable_lines(&error.to_string())))
}

/// Returns the first doubt about a drill that no run shows by itself.
fn final_doubt(options: &DrillOptions, outcome: &DrillOutcome, rejections: &Rejections) -> Option<Doubt> {
    let blocked = outcome.direct.undeclared(options);
    // What the workflow does in every run is its own. Anything rarer may be a browser's or another client's, if there can be one.
    let basic_results = outcome.results.iter().filter(|result| !result.name.is_extended());
    let is_only_client = options.is_private && options.traits().is_command();
    let times = if is_only_client {
        1
    } else {
        basic_results.count().max(2)
    };
    let path = rejections.path(times as u64);
    let mut rejected = rejections.hosts().into_iter().chain(path);
    let rejected = rejected.find(|call| !is_excused(&options.spec.assume, call));
    let is_stopped = options.stop.is_cancelled() && outcome.pending.is_empty();
    let doubts = [
        (!blocked.is_empty()).then_some(Doubt::Blocked(blocked)),
        outcome.doubt.clone(),
        rejected.map(Doubt::Rejected),
        is_stopped.then_some(Doubt::Stopped),
        outcome.target_summary.doubt.clone(),
    ];
    doubts.into_iter().flatten().next()
}

struct Scheduler<'s> {
    session: &'s Session<'s>,
    steps: &'s UnboundedSender<DrillStep>,
    pace: Pace,
    /// Whether further runs would fail or take as long as one that did.
    is_aborted: bool,
    /// Whether the extended scenarios have begun.
    is_extended: bool,
    /// The rest of the history in which an event comes again after all others.
    first_event: Option<(ScenarioName, Playback)>,
    /// The second faults that were planned so far.
    second_faults: Vec<ScenarioName>,
}

impl Scheduler<'_> {
    /// Runs the drill. If it fails, `outcome` has what it has seen so far.
    async fn drill(&mut self, outcome: &mut DrillOutcome) -> Result<(), DrillError> {
        let options = self.session.options;
        self.session.start_app().await?;
        let (mut baseline_pace, mut earlier) = (self.pace, DrillOutcome::default());
        loop {
            self.tell(DrillStep::Baseline);
            let (baseline, doubt) = match preparation::baseline(self.session, baseline_pace, &|line| {
                self.tell(DrillStep::Note(line))
            })
            .await
            {
                // The second run may only have been slower than the short wait.
                Err(DrillError::KnownEvent(_))
                    if !baseline_pace.is_patient && self.session.may_call_late() && options.traits().names_run =>
                {
                    baseline_pace.is_patient = true;
                    continue;
                }
                Err(error) => {
                    *outcome = failing_baseline::outcome(self.session, self.pace, error).await?;
                    return Ok(());
                }
                Ok(prepared) => prepared,
            };
            let plan = Plan::new(options, &baseline)?;
            *outcome = DrillOutcome::new(options, Arc::new(baseline), plan.scenarios, plan.omitted);
            outcome.take_over_duplicates(std::mem::take(&mut earlier));
            outcome.doubt = self.failed_handshake().await?.or(doubt);
            outcome.quiet = self.may_call_late(&outcome.baseline).then_some(self.pace.quiet);
            let in_baseline = outcome
                .result(ScenarioName::BASELINE)
                .filter(|result| result.run.has_several_triggers());
            if in_baseline.is_some_and(|result| result.verdict().is_failure()) {
                self.tell(DrillStep::Note(
                    "Two triggers do the same work even without a fault. The scenarios look for further problems."
                        .to_owned(),
                ));
            }
            self.deliver_first_event(outcome).await?;
            self.run_pending(outcome, self.jobs(outcome)).await?;
            if !self.has_grown(&outcome.baseline) || options.stop.is_cancelled() {
                self.race_again(outcome).await?;
                self.confirm(outcome).await?;
                self.warn(outcome, plan.warnings).await?;
                match self.drill_extended(outcome).await {
                    Err(DrillError::Workflow(why)) => outcome.add_doubt(Doubt::Aborted(why)),
                    ended => ended?,
                }
                outcome.outside_scope = other_scopes::own_writes(self.session).await?;
                return Ok(());
            }
            // The runs were compared with a part of the baseline, so their counts mean nothing yet.
            earlier = std::mem::take(outcome);
            self.tell(DrillStep::BaselineGrew);
            if baseline_pace.is_patient {
                self.pace.quiet *= 2;
            }
            if self.pace.quiet >= options.spec.timeout {
                let text = "the workflow still made calls long after it had seemed to end, so no count can be trusted. Let a run take longer (--timeout)";
                return Err(DrillError::Workflow(text.to_owned()));
            }
            baseline_pace = Pace {
                is_patient: true,
                ..self.pace
            };
            self.is_aborted = false;
        }
    }

    /// Returns how many scenarios can run at one time.
    fn jobs(&self, outcome: &DrillOutcome) -> usize {
        let options = self.session.options;
        let share_something = options.sweep.is_some() || options.spec.redeliver_after.is_some() || outcome.shares_state;
        // The changes of two jobs cannot be told apart, and one job's setup could meet another's fault.
        let has_own_time = options.spec.watches_data() || options.spec.setup.is_some();
        if outcome.baseline.is_marked && !share_something && !has_own_time && !options.traits().is_hosted() {
            options.spec.jobs
        } else {
            1
        }
    }

    /// Returns a doubt if the TLS handshakes for an address failed in the runs without faults. A single one may be a browser's.
    async fn failed_handshake(&self) -> Result<Option<Doubt>, DrillError> {
        let mut addresses = self.session.rejections().await?.failed_handshakes(2).into_iter();
        let undeclared = addresses.find(|address| !is_excused(&self.session.options.spec.assume, address));
        Ok(undeclared.map(Doubt::Handshake))
    }

    /// Returns whether a further run can show anything.
    fn can_go_on(&self, outcome: &DrillOutcome) -> bool {
        !self.is_aborted && outcome.blocked_call().is_none()
    }

    /// Runs a scenario alone. Returns none if the drill was stopped.
    async fn run_alone(
        &self,
        outcome: &DrillOutcome,
        name: ScenarioName,
    ) -> Result<Option<ScenarioResult>, DrillError> {
        self.play_alone(outcome, name, self.session.options.history(name)).await
    }

    async fn play_alone(
        &self,
        outcome: &DrillOutcome,
        name: ScenarioName,
        history: History,
    ) -> Result<Option<ScenarioResult>, DrillError> {
        match play(self.session, &outcome.baseline, history.into(), self.pace).await {
            Err(DrillError::Stopped) => Ok(None),
            run => Ok(Some(ScenarioResult::new(&outcome.baseline, name, run?))),
        }
    }

    /// Runs the scenarios that can only lead to a warning. Nobody can press Retry on an execution that a lost response leaves green.
    async fn warn(&self, outcome: &mut DrillOutcome, names: Vec<ScenarioName>) -> Result<(), DrillError> {
        for name in names.into_iter().filter(|_| !self.is_aborted) {
            let lost = outcome.results.iter().find(|result| {
                let scenario = result.name.scenario;
                name.call.is_some()
                    && (result.name.call, scenario.point, scenario.fault)
                        == (name.call, name.scenario.point, name.scenario.fault)
            });
            let stays_green = lost
                .and_then(|lost| lost.run.first_end())
                .is_some_and(|end| end.kind == EndKind::Success);
            if !stays_green {
                let result = self.run_alone(outcome, name).await?;
                outcome
                    .warnings
                    .extend(result.filter(|result| result.verdict().is_failure()));
            }
        }
        Ok(())
    }

    /// Returns whether the baseline run has written more since it was taken to be over.
    fn has_grown(&self, baseline: &Baseline) -> bool {
        let mut now = baseline.run.clone();
        self.session.recorder.lock().fill(&mut now);
        let last = baseline.run.requests.last().map_or(0, |request| request.id);
        now.requests
            .iter()
            .any(|request| request.id > last && !now.recurs(request) && request.wrote() && request.mentions(&now.id))
    }

    fn record(&mut self, outcome: &mut DrillOutcome, result: ScenarioResult) {
        self.is_aborted |= match result.run.failure {
            Some(RunFailure::Worker(_)) => true,
            Some(RunFailure::Timeout(_)) => !result.run.was_parallel(),
            None => false,
        };
        self.tell(DrillStep::Done(Box::new(result.clone())));
        outcome.add(result);
    }

    fn estimate(&self, outcome: &DrillOutcome, jobs: usize) -> Duration {
        let times = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        let waiting = outcome
            .pending
            .iter()
            .filter(|name| name.scenario.fault.waits())
            .count();
        // A scenario about data has several rounds, a pause or a restart.
        let overhead = Duration::from_millis(if outcome.baseline.data.is_some() { 1500 } else { 300 });
        let overhead = overhead + TRIGGER_TIME * times(outcome.baseline.run.triggers.len());
        let is_late = outcome.baseline.is_async || outcome.baseline.data.as_ref().is_some_and(|data| data.is_late);
        // Each stage then waits for the work that follows its responses.
        let overhead = overhead
            + self.pace.quiet
                * times(if is_late {
                    outcome.baseline.run.stages.len() * 2
                } else {
                    0
                });
        let runs = (outcome.baseline.run.took * 2 + overhead) * times(outcome.pending.len().div_ceil(jobs.min(2)));
        if self.session.options.traits().is_hosted() {
            let kills = outcome
                .pending
                .iter()
                .filter(|name| self.session.options.kills_worker(**name));
            return runs + RESTART * times(kills.count());
        }
        runs + self.pace.hold_limit * times(waiting.div_ceil(jobs)) + outcome.quiet.unwrap_or_default() * 2
    }

    fn tell(&self, step: DrillStep) {
        // Whoever reads the progress may have left.
        drop(self.steps.send(step));
    }
}
