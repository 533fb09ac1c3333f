//! Runs the pending scenarios, side by side where they can be told apart.

use std::collections::VecDeque;
use std::sync::Arc;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use tokio::sync::Semaphore;
use tokio::time::sleep;

use super::{DrillStep, Scheduler};
use crate::drill::error::DrillError;
use crate::drill::outcome::DrillOutcome;
use crate::drill::runner::executor::play;
use crate::drill::runner::playback::Playback;
use crate::drill::runner::session::{Pace, Session};
use crate::drill::scenario::ScenarioName;
use crate::drill::verdict::{Baseline, ScenarioResult};

impl Scheduler<'_> {
    /// Runs the pending scenarios that are due, up to so many at a time. Then it sends one more event, and waits for late calls.
    pub(super) async fn run_pending(&mut self, outcome: &mut DrillOutcome, jobs: usize) -> Result<(), DrillError> {
        if !self.is_extended {
            self.tell(DrillStep::Planned {
                estimate: self.estimate(outcome, jobs),
                outcome: Box::new(outcome.clone()),
            });
        }
        let due = outcome.pending.iter().copied().filter(|name| self.is_due(*name));
        let mut histories: Vec<_> = due
            .map(|name| (name, self.session.options.history(name).into()))
            .collect();
        histories.extend(self.plan_second_faults(outcome));
        let mut runs = 0;
        while !histories.is_empty() {
            runs += self.run_all(outcome, histories, jobs).await?;
            histories = self.plan_second_faults(outcome);
        }
        let needs_end = if self.is_extended {
            self.first_event.is_some()
        } else {
            outcome.pending.is_empty()
        };
        if runs == 0 && !needs_end {
            return Ok(());
        }
        // A late call that does not show its run must not count for the closing run.
        let waits_first = !outcome.baseline.is_marked;
        if waits_first {
            self.wait_for_late_calls(outcome).await?;
        }
        self.send_next_event(outcome).await?;
        self.redeliver_first_event(outcome).await?;
        if !waits_first {
            self.wait_for_late_calls(outcome).await?;
        }
        Ok(())
    }

    fn is_due(&self, name: ScenarioName) -> bool {
        let has_begun = self.first_event.as_ref().is_some_and(|(first, _)| *first == name);
        (self.is_extended || !name.is_extended()) && !has_begun && !name.scenario.lets_days_pass()
    }

    /// Plays histories, and returns how many of them ran.
    async fn run_all(
        &mut self,
        outcome: &mut DrillOutcome,
        mut histories: Vec<(ScenarioName, Playback)>,
        jobs: usize,
    ) -> Result<usize, DrillError> {
        let (session, baseline) = (self.session, Arc::clone(&outcome.baseline));
        let runs_alone = |(_, playback): &(_, Playback)| playback.runs_alone(session.options, &baseline);
        histories.sort_by_cached_key(|next| (runs_alone(next), next.1.history.waits() != (jobs > 1)));
        let mut queue = VecDeque::from(histories);
        let starting = Semaphore::new(std::thread::available_parallelism().map_or(2, |cores| cores.get() * 2));
        let (mut running, mut failure, mut runs) = (FuturesUnordered::new(), None, 0);
        let mut is_exclusive = false;
        loop {
            let jobs = if session.recorder.lock().has_ambiguous_run() {
                1
            } else {
                jobs
            };
            while failure.is_none() && !self.is_aborted {
                let has_room = running.len() < jobs && !is_exclusive;
                let Some(history) = queue.pop_front_if(|next| running.is_empty() || (has_room && !runs_alone(next)))
                else {
                    break;
                };
                if self.leaves_out(outcome, &history) {
                    continue;
                }
                (is_exclusive, runs) = (runs_alone(&history), runs + 1);
                running.push(start_gently(session, &baseline, history, self.pace, &starting));
            }
            match running.next().await {
                None => break,
                Some(Ok(result)) => self.record(outcome, result),
                Some(Err(DrillError::Stopped)) => self.is_aborted = true,
                Some(Err(error)) => failure = Some(error),
            }
        }
        failure.map_or(Ok(runs), Err)
    }

    /// Leaves a scenario out if it is pointless by now or would disturb another client, and returns whether it did.
    fn leaves_out(&self, outcome: &mut DrillOutcome, &(name, ref playback): &(ScenarioName, Playback)) -> bool {
        if playback.may_hit_others(&outcome.baseline) && self.session.recorder.lock().has_neighbours() {
            outcome.pending.retain(|pending| *pending != name);
            outcome.omit(
                name.last().name,
                "it could hit another client of this server; use --scope",
            );
            return true;
        }
        outcome.skip(name, self.session.options.drilled_nodes.as_ref())
    }
}

/// Plays a history once few enough others are starting. A run that lasts is waiting, and no longer counts.
async fn start_gently(
    session: &Session<'_>,
    baseline: &Baseline,
    (name, playback): (ScenarioName, Playback),
    pace: Pace,
    starting: &Semaphore,
) -> Result<ScenarioResult, DrillError> {
    let permit = starting.acquire().await;
    let mut run = play(session, baseline, playback, pace);
    let run = tokio::select! {
        run = &mut run => run,
        () = sleep(baseline.run.took * 3) => {
            drop(permit);
            run.await
        }
    };
    Ok(ScenarioResult::new(baseline, name, run?))
}
