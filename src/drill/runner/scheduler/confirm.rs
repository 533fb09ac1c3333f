//! Runs again, alone, what may be an effect of the other runs, of a short wait or of chance.

use super::{DrillStep, Scheduler};
use crate::drill::error::DrillError;
use crate::drill::findings::findings_of_runs;
use crate::drill::observed::{Company, Note, RunFailure};
use crate::drill::outcome::DrillOutcome;
use crate::drill::runner::executor::execute;
use crate::drill::runner::session::Pace;
use crate::drill::scenario::ScenarioName;
use crate::drill::verdict::{Doubt, ScenarioResult, Verdict};

impl Scheduler<'_> {
    /// Confirms each finding. A result that is replaced here is kept among the superseded ones, so no duplicate is lost.
    pub(super) async fn confirm(&mut self, outcome: &mut DrillOutcome) -> Result<(), DrillError> {
        self.confirm_differences(outcome).await?;
        while let Some(before) = self.unconfirmed(outcome).filter(|_| self.can_go_on(outcome)) {
            self.tell(DrillStep::Confirming(before.name));
            let is_expected_late = before.judgement.doubt == Some(Doubt::JobNotRetried);
            let pace = Pace {
                quiet: self.pace.quiet * if is_expected_late { 2 } else { 1 },
                is_patient: true,
                ..self.pace
            };
            let mut again = match execute(self.session, &outcome.baseline, before.name, pace).await {
                Err(DrillError::Stopped) => break,
                run => ScenarioResult::new(&outcome.baseline, before.name, run?),
            };
            if again.verdict() > before.verdict() {
                self.send_next_event(outcome).await?;
                self.session.recorder.lock().fill(&mut again.run);
            }
            again.run.notes.extend(before.run.notes.get(&Note::PromptSweeper));
            again.judge_again(&outcome.baseline);
            again.is_confirmed = true;
            let (was, is) = (before.verdict(), again.verdict());
            let was_overloaded = before.run.has_unplanned_timeout() && !again.run.has_unplanned_timeout();
            let is_void = was_overloaded
                || before.run.company == Company::Ambiguous
                || before.run.failure.is_some()
                || is_expected_late;
            let differs = was != is && !is_void && !before.name.is_extended() && outcome.blocked_call().is_none();
            let is_misplaced = was == Verdict::Duplicate && !outcome.baseline.is_marked && !self.pace.is_patient;
            if differs && (before.run.was_parallel() || is_misplaced) {
                // Runs share state, or a late call counted for the wrong one. Either can also hide a duplicate.
                outcome.shares_state |= before.run.was_parallel();
                self.pace.is_patient |= is_misplaced;
                outcome.begin_again();
                outcome.superseded.push(again);
                self.run_pending(outcome, 1).await?;
            } else if differs && was != Verdict::Inconclusive {
                let worse = ScenarioResult::unsteady(&outcome.baseline, before, again);
                self.record(outcome, worse);
            } else {
                self.record(outcome, again);
            }
        }
        self.confirm_differences(outcome).await
    }

    /// Returns the next result to run again: each one that a passing disturbance explains, and one for each other finding.
    fn unconfirmed(&self, outcome: &DrillOutcome) -> Option<ScenarioResult> {
        let open = || {
            outcome
                .results
                .iter()
                .filter(|result| !result.is_confirmed && result.name != ScenarioName::BASELINE)
        };
        let may_pass = |result: &&ScenarioResult| {
            let doubt = &result.judgement.doubt;
            let is_passing = matches!(
                doubt,
                Some(Doubt::NotFired | Doubt::Disturbed(_) | Doubt::RunFailed(RunFailure::Timeout(_)))
            );
            // A job that has failed for a timeout may not have come as far as its duplicate.
            let was_cut_short =
                result.verdict() == Verdict::Review && result.run.was_parallel() && result.run.has_unplanned_timeout();
            let is_passing = is_passing || was_cut_short;
            let may_differ_alone = !result.name.is_extended() || result.run.was_parallel();
            is_passing
                && may_differ_alone
                && (result.verdict() != Verdict::Duplicate || result.run.company == Company::Ambiguous)
        };
        let is_certain = |result: &ScenarioResult| {
            let marked = result.run.marked();
            let is_marked = result
                .judgement
                .duplicates
                .iter()
                .all(|duplicate| marked.contains(&duplicate.repeat.request.id));
            let is_attributed = (outcome.baseline.is_marked && is_marked) || !self.session.may_call_late();
            let is_seen = match result.verdict() {
                Verdict::Duplicate => true,
                _ => result.judgement.doubt.as_ref().and_then(Doubt::call).is_some(),
            };
            result.is_confirmed
                || result.is_unfired_extended()
                || result.name == ScenarioName::BASELINE
                || (is_seen && is_attributed && !result.run.was_parallel())
        };
        let example = || {
            let mut all = findings_of_runs(outcome).into_iter();
            let uncertain = all.find(|finding| {
                !finding
                    .scenarios
                    .iter()
                    .filter_map(|name| outcome.result(*name))
                    .any(is_certain)
            })?;
            outcome.result(*uncertain.scenarios.first()?)
        };
        open().find(may_pass).or_else(example).cloned()
    }
}
