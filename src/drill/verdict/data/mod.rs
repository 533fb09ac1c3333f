//! The verdict on the application's own data: a pure function of the rows that have changed. No name of a table or column decides it.
//!
//! `value` reads one value, `change` finds the edits in rows and their JSON, and `totals` sums them. `baseline` knows what a job changes
//! when nothing fails, and `idle` what changes by itself. [`compare`] holds a run against that.

mod baseline;
mod change;
mod idle;
mod totals;
mod value;

use std::collections::BTreeSet;

pub(crate) use self::baseline::{DataBaseline, DataDoubt, Ignored};
use self::change::{Edit, NOW, STAMP_SECONDS, edits};
pub(crate) use self::change::{Field, Measure};
pub(crate) use self::totals::Total;
use self::totals::{Totals, totals};
use self::value::{Context, HOUR};
use super::Verdict;
use crate::drill::acceptance::Occurrence;
use crate::drill::observed::{DataChange, Run, TryReason};
use crate::drill::scenario::Injection;

/// A field that a run has changed otherwise than the baseline does.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Difference {
    pub(crate) field: Field,
    pub(crate) measure: Measure,
    pub(crate) baseline: Total,
    pub(crate) found: Total,
    /// A duplicate, diverged or lost.
    pub(crate) verdict: Verdict,
    /// What the user would have to accept. It is filled in when the drill has ended.
    pub(crate) occurrence: Option<Occurrence>,
    pub(crate) is_accepted: bool,
}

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
    }
}

/// Returns the edits that a run has made while its first job was handled.
fn job_edits(run: &Run) -> Vec<Edit> {
    edits(&run.data.changes, context(run))
}

/// Returns whether a run has changed any data.
pub(crate) fn has_changed_data(run: &Run) -> bool {
    !job_edits(run).is_empty()
}

/// Compares what a run of one job has done to the data with the baseline.
pub(crate) fn compare(baseline: &DataBaseline, run: &Run) -> DataComparison {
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
        if !baseline.touches(&field.table) && !baseline.is_named(field) && !is_due_to_repeat(field) {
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
    comparison
        .differences
        .sort_by_key(|one| (one.verdict, one.field.clone()));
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

/// Returns whether a time that is so many seconds from now may be now, as the local time of some zone.
fn is_zone_offset(seconds: f64) -> bool {
    let quarter = HOUR / 4.0;
    seconds < 14.0 * HOUR + STAMP_SECONDS && (seconds - (seconds / quarter).round() * quarter).abs() < STAMP_SECONDS
}

impl Difference {
    fn new(field: &Field, measure: Measure, baseline: Total, found: Total) -> Self {
        let (field, verdict) = (field.clone(), Verdict::Duplicate);
        Self {
            field,
            measure,
            baseline,
            found,
            verdict,
            occurrence: None,
            is_accepted: false,
        }
    }

    /// Returns it with its verdict, unless it is no difference or a harmless one.
    fn judged(mut self, baseline: &DataBaseline, run: &Run) -> Option<Self> {
        let (usual, measure) = (&self.baseline, self.measure);
        // A stamp of the time that only this run has set says when, and not what.
        if self.found.values.get(NOW) > usual.values.get(NOW) {
            self.found.values.remove(NOW);
            self.found
                .values
                .extend(usual.values.get(NOW).map(|count| (NOW.to_owned(), *count)));
        }
        let is_unknown = *usual == Total::default();
        let faults = || run.faults.iter().map(|log| log.fault.kind);
        let is_refused = faults().any(Injection::is_refusal);
        let has_failed = faults().any(|kind| kind != Injection::Align);
        let is_marker = baseline.is_marker(&self.field.table) && !baseline.is_named(&self.field);
        let verdict = match self.found.excess(usual, measure) {
            _ if self.found.equals(usual, measure) => return None,
            // After a decline or a rejected recipient, it is right to record a second try.
            Some(_) if is_refused && measure == Measure::Count => return None,
            // After a fault, the record of an event may count the attempts. Any other repeat shows whether such a number adds up.
            Some(_) if has_failed && is_marker && measure == Measure::Number => return None,
            Some(_) => Verdict::Duplicate,
            // It is right to give up then, too.
            None if is_refused => return None,
            // After a fault, a job may rightly note an error or another state. Only missing work is wrong.
            None if has_failed => self.found.lacks_part_of(usual, measure).then_some(Verdict::Lost)?,
            // A record of an event may say that the event came again.
            None if is_marker => return None,
            // So may a further key in JSON. A time that moves by minutes is mostly a deadline that was set again.
            None if is_unknown && measure == Measure::Shift => return None,
            None if is_unknown && measure == Measure::Time && is_zone_offset(self.found.rise + self.found.fall) => {
                return None;
            }
            None if is_unknown && self.field.column.contains(['.', '[']) && !baseline.is_named(&self.field) => {
                return None;
            }
            None => Verdict::Diverged,
        };
        Some(Self { verdict, ..self })
    }
}

impl DataComparison {
    /// Finds the numbers that differ from job to job, and that a redelivery has moved as the first delivery did.
    fn add_repeated_moves(&mut self, baseline: &DataBaseline, run: &Run) {
        let is_repeat = |change: &&DataChange| {
            let mut tries = run.tries.iter().take(change.try_index + 1);
            tries.any(|one| one.reason == TryReason::AfterSuccess)
        };
        let (again, first): (Vec<_>, Vec<_>) = run.data.changes.iter().partition(is_repeat);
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
