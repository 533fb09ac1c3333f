//! What stands when a scenario was run twice, and only its earlier run had a duplicate. Pure functions.
//!
//! A duplicate is dropped only if its second call is known to be another run's.

use super::DrillOutcome;
use crate::drill::scenario::ScenarioName;
use crate::drill::verdict::{Duplicate, ScenarioResult};
use crate::drill::wording::times;

impl DrillOutcome {
    /// Keeps the runs of an earlier pass that may have a duplicate, to judge them by this outcome's baseline. The earlier baseline is one
    /// of them: its further calls may be repeats that the scenarios have caused.
    pub(crate) fn take_over_duplicates(&mut self, earlier: Self) {
        let old = &earlier.baseline;
        if !old.is_marked || old.calls.len() > self.baseline.calls.len() {
            return;
        }
        let has_duplicate = |result: &ScenarioResult| result.repeats().any(|duplicate| result.owns(duplicate));
        let results = earlier
            .results
            .into_iter()
            .filter(|result| result.name != ScenarioName::BASELINE);
        self.superseded
            .extend(results.chain(earlier.superseded).filter(has_duplicate));
        self.closing_runs.extend(earlier.closing_runs);
        self.closing_runs.push(ScenarioResult::new(
            &self.baseline,
            ScenarioName::BASELINE,
            old.run.clone(),
        ));
    }

    /// Brings back each duplicate that a later run of its scenario has replaced.
    pub(crate) fn restore_duplicates(&mut self) {
        for earlier in self.superseded.clone() {
            let later = self.result(earlier.name);
            // In a run that had the drill to itself and waited long, every call is its own.
            let is_own = |duplicate: &Duplicate| earlier.is_confirmed || earlier.owns(duplicate);
            let is_as_bad = later.is_some_and(|later| {
                let is_kept = |one: &Duplicate| later.repeats().any(|other| other.call == one.call);
                let mut own = earlier.judgement.duplicates.iter().filter(|one| is_own(one));
                later.verdict() <= earlier.verdict() && own.all(is_kept)
            });
            if is_as_bad || earlier.repeats().next().is_none() {
                continue;
            }
            if earlier.repeats().any(is_own) {
                let is_race = earlier.run.was_parallel() && later.is_some_and(|later| !later.run.was_parallel());
                self.add(ScenarioResult {
                    is_confirmed: true,
                    is_unsteady: later.is_some(),
                    is_race,
                    ..earlier
                });
            } else if let Some(duplicate) = earlier.repeats().find(|one| !self.is_of_another_run(&earlier, one)) {
                self.note_disagreement(&earlier, duplicate);
            } else if !self.miscounted.contains(&earlier.name) {
                self.miscounted.push(earlier.name);
            }
        }
    }

    /// Returns whether one call of a duplicate belongs to another run: it says so, or that run lacked it, or repeats it by itself.
    fn is_of_another_run(&self, earlier: &ScenarioResult, duplicate: &Duplicate) -> bool {
        let calls = [&duplicate.first, &duplicate.repeat];
        let is_shared = calls
            .iter()
            .any(|effect| earlier.run.shared_requests.contains(&effect.request.id));
        let lacks = |result: &ScenarioResult| {
            duplicate
                .call
                .is_some_and(|call| result.judgement.missing.contains(&call))
        };
        let has_lent =
            |other: &ScenarioResult| lacks(other) && self.result(other.name).is_some_and(|later| !lacks(later));
        let repeats = |other: &ScenarioResult| other.judgement.duplicates.iter().any(|one| one.call == duplicate.call);
        is_shared || self.superseded.iter().any(has_lent) || self.results.iter().any(repeats)
    }

    /// Makes a scenario inconclusive, with the results of both its runs.
    fn note_disagreement(&mut self, earlier: &ScenarioResult, duplicate: &Duplicate) {
        let name = self.name_of(earlier, duplicate).phrase();
        let Some(later) = self.results.iter_mut().find(|later| later.name == earlier.name) else {
            return;
        };
        let count = duplicate.call.map_or(1, |call| later.judgement.counts[call]);
        later.is_unsteady = true;
        later.disagreement = Some(format!(
            "In one run of {}, {name} happened {}, and in a second run alone, {}. The calls do not show whether they belong to one {}.",
            earlier.name,
            times(duplicate.count),
            times(count),
            self.event
        ));
        later.judge_again(&self.baseline);
    }
}
