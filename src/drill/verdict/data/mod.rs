//! The verdict on the application's own data: a pure function of the rows that have changed. No name of a table or column decides it.
//!
//! `value` reads one value, `change` finds the edits in rows and their JSON, and `totals` sums them. `baseline` knows what a job changes
//! when nothing fails, and `idle` what changes by itself. [`compare`] holds a run against that, stage by stage. `two_triggers` judges the baseline itself.

mod baseline;
mod change;
mod difference;
mod idle;
mod totals;
mod two_triggers;
mod value;

use std::collections::BTreeSet;
use std::ops::Range;

pub(crate) use self::baseline::{DataBaseline, DataDoubt, Ignored};
use self::change::edits;
pub(crate) use self::change::{Edit, Field, Measure};
pub(crate) use self::difference::Difference;
pub(crate) use self::totals::Total;
use self::totals::{Totals, totals};
use self::value::Context;
use super::Verdict;
use crate::drill::observed::{DataChange, Run, TryReason};
use crate::drill::scenario::RENEWAL;

/// How a run's data differs from the baseline's.
#[derive(Clone, Debug, Default)]
pub(crate) struct DataComparison {
    pub(crate) differences: Vec<Difference>,
    pub(crate) doubt: Option<DataDoubt>,
    /// The tables that it has changed and the baseline does not. They are not compared.
    pub(crate) other_tables: BTreeSet<String>,
}

impl DataComparison {
    pub(crate) fn has(&self, verdict: Verdict) -> bool {
        (self.differences.iter()).any(|one| one.verdict == verdict && !one.is_accepted)
    }

    /// Iterates over the differences that fail a drill unless they are accepted.
    pub(crate) fn failures(&self) -> impl Iterator<Item = &Difference> {
        self.differences.iter().filter(|one| one.verdict.is_failure())
    }
}

fn context(run: &Run) -> Context<'_> {
    Context {
        run: &run.id,
        setup_values: &run.data.setup_values,
        clocks: &run.data.clocks,
        stages: &run.stages,
        triggers: &run.triggers,
    }
}

/// Returns the edits that a run has made while its first job was handled.
fn job_edits(run: &Run) -> Vec<Edit> {
    edits(&run.data.changes, context(run))
}

/// Iterates over the edits up to the end of each stage. A cancellation may take back all that came before.
fn edits_by_stage(run: &Run) -> impl Iterator<Item = Edit> {
    (0..=run.last_stage()).flat_map(|stage| job_edits(&run.until_stage(stage)))
}

/// Returns the edits that were seen after these tries of a run.
pub(crate) fn edits_of_tries(run: &Run, tries: Range<usize>) -> Vec<Edit> {
    edits(
        run.data
            .changes
            .iter()
            .filter(|change| tries.contains(&change.try_index)),
        context(run),
    )
}

/// Returns whether a run has changed any data.
pub(crate) fn has_changed_data(run: &Run) -> bool {
    edits_by_stage(run).next().is_some()
}

/// Compares what a run of one job has done to the data with the baseline. The first stage that differs decides, because later ones
/// inherit the difference. Only a failure goes before missing work.
pub(crate) fn compare(baseline: &DataBaseline, run: &Run) -> DataComparison {
    // While an event is held back, nothing is wrong with a difference.
    let first = if run.history.delayed_stage().is_some() {
        run.last_stage()
    } else {
        0
    };
    let mut all = DataComparison::default();
    for stage in first..=run.last_stage() {
        let one = compare_stage(baseline, &run.until_stage(stage));
        if all.differences.is_empty() || (all.failures().next().is_none() && one.failures().next().is_some()) {
            all.differences = one.differences;
        }
        all.doubt = all.doubt.or(one.doubt);
        all.other_tables.extend(one.other_tables);
    }
    // A renewal was paid, so its grant and its invoice may rightly come after the cancellation. Only a plan must not come back.
    if run.history.delayed_stage() == Some(RENEWAL) {
        (all.differences)
            .retain(|one| one.is_about_state() && baseline.is_changed_by_last_stage(&one.field, one.measure));
    }
    all
}

/// Compares the data at the end of a run's latest stage.
fn compare_stage(all_stages: &DataBaseline, run: &Run) -> DataComparison {
    let baseline = all_stages.stage(run.last_stage());
    let mut comparison = DataComparison::default();
    let Some(expected) = baseline.plain.first().map(|plain| &plain.totals) else {
        return comparison;
    };
    let edits = job_edits(run);
    let found = totals(&edits);
    // Without any failure, only the repeat can have written an amount that the baseline lacks, such as store credit for an order that is paid.
    let is_plain_repeat = run.faults.is_empty() && !run.history.restarts() && run.has_try(TryReason::AfterSuccess);
    let is_due_to_repeat =
        |field: &Field| is_plain_repeat && edits.iter().any(|edit| edit.field == *field && edit.is_amount());
    let keys: BTreeSet<_> = expected.keys().chain(found.keys()).collect();
    for key @ (field, measure) in keys {
        if !baseline.is_watched(field) || baseline.ignores(field, *measure).is_some() {
            continue;
        }
        // A table that only a failure writes to, such as a list of failed jobs, shows nothing about the job's work.
        if !all_stages.touches(&field.table) && !baseline.is_named(field) && !is_due_to_repeat(field) {
            comparison.other_tables.insert(field.table.clone());
            continue;
        }
        let [usual, own] = [expected, &found].map(|totals| totals.get(key).cloned().unwrap_or_default());
        if !is_within_other_count(baseline, field, *measure, [expected, &found]) {
            let difference = Difference::new(field, *measure, usual, own);
            comparison.differences.extend(difference.judged(baseline, run));
        }
    }
    for one in &comparison.differences {
        comparison.other_tables.remove(&one.field.table);
    }
    comparison.add_repeated_moves(baseline, run);
    // A wrong value says more than a missing one.
    comparison
        .differences
        .sort_by_key(|one| (one.verdict, one.found == Total::default(), one.field.clone()));
    comparison
        .differences
        .iter_mut()
        .for_each(|one| one.stage = run.last_stage());
    let mut seen = BTreeSet::new();
    comparison.differences.retain(|one| seen.insert(one.field.clone()));
    comparison
}

/// Returns whether a field is in a table or list that has gained another number of rows. All its columns then differ, too.
fn is_within_other_count(
    baseline: &DataBaseline,
    field: &Field,
    measure: Measure,
    [expected, found]: [&Totals; 2],
) -> bool {
    let mut counts = expected
        .keys()
        .chain(found.keys())
        .filter(|(_, measure)| *measure == Measure::Count);
    counts.any(|key @ (whole, _)| {
        let is_other = whole != field || measure != Measure::Count;
        // Rows that the baseline does not add, such as an error's, must not hide what happens in the others.
        let is_compared = baseline.is_watched(whole)
            && expected.contains_key(key)
            && baseline.ignores(whole, Measure::Count).is_none();
        is_other && is_compared && field.is_within(whole) && expected.get(key) != found.get(key)
    })
}

impl DataComparison {
    /// Finds the numbers that differ from job to job, and that a redelivery has moved as the first delivery did.
    fn add_repeated_moves(&mut self, baseline: &DataBaseline, run: &Run) {
        let is_repeat = |change: &&DataChange| {
            let mut tries = run.tries.iter().take(change.try_index + 1);
            tries.any(|one| one.reason == TryReason::AfterSuccess && one.stage == run.last_stage())
        };
        let of_stage =
            (run.data.changes.iter()).filter(|change| run.stage_of_try(change.try_index) == run.last_stage());
        let (again, first): (Vec<_>, Vec<_>) = of_stage.partition(is_repeat);
        let [first, again] = [first, again].map(|changes| edits(changes, context(run)));
        for second in again
            .iter()
            .filter(|edit| !edit.is_new && matches!(edit.measure, Measure::Number | Measure::Time))
        {
            let (field, measure) = (&second.field, second.measure);
            if !baseline.is_watched(field) || !matches!(baseline.ignores(field, measure), Some((_, Ignored::Varies))) {
                continue;
            }
            for earlier in first
                .iter()
                .filter(|edit| (&edit.field, edit.measure) == (field, measure))
            {
                if measure.is_near(earlier.amount, second.amount) {
                    let [once, twice] = [
                        totals(std::slice::from_ref(earlier)),
                        totals(&[earlier.clone(), second.clone()]),
                    ]
                    .map(|all| all.into_values().next());
                    self.differences.push(Difference::new(
                        field,
                        measure,
                        once.unwrap_or_default(),
                        twice.unwrap_or_default(),
                    ));
                } else if (0.2..5.0).contains(&(second.amount / earlier.amount)) {
                    // A random bonus does that, but so does a sum of processing times.
                    self.doubt = Some(DataDoubt::MovesAgain(field.clone()));
                }
            }
        }
    }
}
