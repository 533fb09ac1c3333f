//! The extended scenarios. They run once the basic ones have their verdict, so that what they leave behind cannot change it.

use super::Scheduler;
use crate::drill::error::DrillError;
use crate::drill::outcome::DrillOutcome;
use crate::drill::plan::{second_faults, why_left_out};
use crate::drill::runner::clock;
use crate::drill::runner::executor::{execute, play};
use crate::drill::runner::playback::Playback;
use crate::drill::scenario::{LATER_WORK, ScenarioName};
use crate::drill::verdict::ScenarioResult;

impl Scheduler<'_> {
    pub(super) async fn drill_extended(&mut self, outcome: &mut DrillOutcome) -> Result<(), DrillError> {
        if !self.can_go_on(outcome) || self.session.options.stop.is_cancelled() {
            return Ok(());
        }
        self.is_extended = true;
        self.run_pending(outcome, self.jobs(outcome)).await?;
        self.confirm(outcome).await?;
        self.let_days_pass(outcome).await?;
        Ok(self.session.recorder.catch_up().await?)
    }

    /// Delivers the event that comes again after all scenarios, which then serve as the events in between. That must not move the
    /// clock or reset the server. If it would, the scenario is played as a whole later, with one event in between.
    pub(super) async fn deliver_first_event(&mut self, outcome: &DrillOutcome) -> Result<(), DrillError> {
        let options = self.session.options;
        self.first_event = None;
        let name = outcome.pending.iter().find(|name| name.scenario.has_event_between());
        if let Some(name) = name.filter(|_| !options.traits().is_hosted() && options.spec.redeliver_after.is_none()) {
            match execute(self.session, &outcome.baseline, ScenarioName::BASELINE, self.pace).await {
                Err(DrillError::Stopped) => {}
                run => {
                    let earlier = Some((run?, 2));
                    self.first_event = Some((
                        *name,
                        Playback {
                            earlier,
                            ..options.history(*name).into()
                        },
                    ));
                }
            }
        }
        Ok(())
    }

    pub(super) async fn redeliver_first_event(&mut self, outcome: &mut DrillOutcome) -> Result<(), DrillError> {
        let is_due = self.is_extended && !self.is_aborted;
        let Some((name, playback)) = self.first_event.take_if(|_| is_due) else {
            return Ok(());
        };
        match play(self.session, &outcome.baseline, playback, self.pace).await {
            Err(DrillError::Stopped) => self.is_aborted = true,
            run => self.record(outcome, ScenarioResult::new(&outcome.baseline, name, run?)),
        }
        Ok(())
    }

    /// Adds to the pending scenarios the second faults that the results so far call for, and returns them.
    pub(super) fn plan_second_faults(&mut self, outcome: &mut DrillOutcome) -> Vec<(ScenarioName, Playback)> {
        let (options, mut planned) = (self.session.options, Vec::new());
        if !self.is_extended || self.is_aborted || !options.spec.only.is_empty() {
            return planned;
        }
        for (name, recovery) in second_faults(options, &outcome.baseline, &outcome.results) {
            if self.second_faults.contains(&name) {
                continue;
            }
            self.second_faults.push(name);
            if let Some(why) = why_left_out(options, &outcome.baseline, name) {
                outcome.omit(name.last().name, why);
            } else {
                outcome.pending.push(name);
                let recovery = Some(recovery);
                planned.push((
                    name,
                    Playback {
                        recovery,
                        ..options.history(name).into()
                    },
                ));
            }
        }
        planned
    }

    /// Lets the providers do their later work for all runs. A server that is reset for each run has done that at the end of each.
    async fn let_days_pass(&self, outcome: &mut DrillOutcome) -> Result<(), DrillError> {
        let (options, recorder) = (self.session.options, &self.session.recorder);
        let name = ScenarioName::days_pass();
        // A workflow may turn to a provider that does later work only after a failure.
        let is_called_for = outcome.results.iter().any(|result| result.run.may_cause_later_work());
        if is_called_for && options.spec.only.is_empty() && !outcome.baseline.run.may_cause_later_work() {
            match why_left_out(options, &outcome.baseline, name) {
                Some(why) => outcome.omit(name.scenario.name, why),
                None => outcome.pending.push(name),
            }
        }
        if !outcome.pending.contains(&name) || options.stop.is_cancelled() {
            return Ok(());
        }
        if !self.session.resets() {
            recorder.catch_up().await?;
            // The provider's webhooks about that work are new events, so what the workflow does about them belongs to no run.
            recorder.lock().ignore_further_calls();
            clock::advance(&options.client, &outcome.baseline.run, LATER_WORK).await?;
            recorder.catch_up().await?;
        }
        let mut baseline = outcome.baseline.run.clone();
        recorder.lock().fill(&mut baseline);
        outcome.later_in_baseline = Some(baseline.later);
        Ok(())
    }
}
