//! What follows the scenarios: one more event without a fault, and the wait for late calls.

use tokio::time::{Instant, sleep_until};

use super::Scheduler;
use crate::drill::error::DrillError;
use crate::drill::outcome::DrillOutcome;
use crate::drill::runner::session::Session;
use crate::drill::scenario::ScenarioName;
use crate::drill::verdict::{Baseline, Doubt};

impl Scheduler<'_> {
    /// Runs one more event without a fault. It must get through, and the workflow may send with it what is left in an outbox.
    pub(super) async fn send_next_event(&self, outcome: &mut DrillOutcome) -> Result<(), DrillError> {
        let has_left_nothing = self.session.resets() && !outcome.baseline.is_marked;
        if self.is_aborted || has_left_nothing {
            return Ok(());
        }
        let mut doubts = outcome.results.iter().map(|result| &result.judgement.doubt);
        if outcome.baseline.has_named_sweeper && doubts.any(|doubt| *doubt == Some(Doubt::JobNotRetried)) {
            // Its sweeps are the last ones, so the failed jobs get time to become due.
            self.wait_until_quiet().await;
        }
        let mut closing = self.run_alone(outcome, ScenarioName::BASELINE).await?;
        if closing
            .as_ref()
            .is_some_and(|closing| closing.run.final_error().is_some())
        {
            // A sender would try again after an error, and a lock may have expired by then.
            self.wait_until_quiet().await;
            outcome.closing_runs.extend(closing);
            closing = self.run_alone(outcome, ScenarioName::BASELINE).await?;
        }
        if let Some(closing) = closing {
            outcome.add_plain_run(&closing.run);
            outcome.closing_runs.push(closing);
        }
        if outcome.blocked_call().is_some() {
            return self.wait_for_late_calls(outcome).await;
        }
        outcome.judge_again(|run| self.session.recorder.lock().fill(run));
        Ok(())
    }

    /// Waits until no run has had a call for the quiet time, and judges all runs with what came.
    pub(super) async fn wait_for_late_calls(&self, outcome: &mut DrillOutcome) -> Result<(), DrillError> {
        if self.may_call_late(&outcome.baseline) {
            self.wait_until_quiet().await;
        }
        self.session.recorder.catch_up().await?;
        outcome.judge_again(|run| self.session.recorder.lock().fill(run));
        Ok(())
    }

    /// Returns whether a call can come after its run. An application that only writes to its database makes none that counts.
    pub(super) fn may_call_late(&self, baseline: &Baseline) -> bool {
        self.session.may_call_late() && !baseline.calls.is_empty()
    }

    async fn wait_until_quiet(&self) {
        let Session { options, recorder, .. } = self.session;
        let limit = Instant::now() + options.spec.timeout;
        while !options.stop.is_cancelled() {
            let end = limit.min(recorder.lock().last_call() + self.pace.quiet);
            if end <= Instant::now() {
                break;
            }
            options.stop.run_until_cancelled(sleep_until(end)).await;
        }
    }
}
