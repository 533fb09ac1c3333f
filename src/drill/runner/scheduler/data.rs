//! Confirms the differences in the application's data. Chance and background work must not raise a false alarm.

use super::{DrillStep, Scheduler};
use crate::drill::error::DrillError;
use crate::drill::findings::findings_of_runs;
use crate::drill::outcome::DrillOutcome;
use crate::drill::runner::preparation::PLAIN_RUNS;
use crate::drill::scenario::ScenarioName;
use crate::drill::verdict::ScenarioResult;

impl Scheduler<'_> {
    /// Runs more jobs without a fault, since the first ones may agree by chance. Then runs an example of each finding again.
    pub(super) async fn confirm_differences(&mut self, outcome: &mut DrillOutcome) -> Result<(), DrillError> {
        while let Some(before) = unconfirmed(outcome).filter(|_| self.can_go_on(outcome)) {
            if (outcome.baseline.data.as_ref()).is_some_and(|data| data.plain_runs() < 2 * PLAIN_RUNS) {
                let Some(plain) = self.run_alone(outcome, ScenarioName::BASELINE).await? else {
                    break;
                };
                if outcome.add_plain_run(&plain.run) {
                    continue;
                }
            }
            // A race need not come again, and what it has left is evidence enough.
            if before.run.history.is_concurrent() {
                outcome.confirm(before.name);
                continue;
            }
            self.tell(DrillStep::Confirming(before.name));
            let Some(mut again) = self.run_alone(outcome, before.name).await? else {
                break;
            };
            let differences = &before.judgement.data.differences;
            let has_recurred = (again.judgement.data.differences.iter())
                .any(|one| differences.iter().any(|old| old.field == one.field));
            if !has_recurred {
                let (field, name) = (&differences[0].field, before.name);
                again.disagreement = Some(format!(
                    "In one run of {name}, {field} differed from the baseline, and in a second run it did not."
                ));
            }
            (again.is_confirmed, again.is_unsteady) = (true, !has_recurred);
            again.judge_again(&outcome.baseline);
            self.record(outcome, again);
        }
        Ok(())
    }
}

/// Returns the example of a finding about the data that no second run has shown yet.
fn unconfirmed(outcome: &DrillOutcome) -> Option<ScenarioResult> {
    let findings = findings_of_runs(outcome).into_iter();
    findings
        .filter(|finding| !finding.differences.is_empty())
        .find_map(|finding| {
            let results: Vec<_> = finding
                .scenarios
                .iter()
                .filter_map(|name| outcome.result(*name))
                .collect();
            let is_confirmed = results.iter().any(|result| result.is_confirmed);
            results.first().filter(|_| !is_confirmed).copied().cloned()
        })
}
