//! What changes in the data by itself, such as a heartbeat, and whether a job changes it too.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::change::{Edit, Field, Measure, edits};
use super::context;
use crate::drill::observed::Run;

/// What has changed so often, over most of the quiet time, is not the job's work.
const RECURRENCES: usize = 4;

#[derive(Clone, Debug, Default)]
pub(super) struct Idle {
    edits: Vec<Edit>,
    /// For how many seconds each field was watched.
    seconds: BTreeMap<Field, f64>,
}

impl Idle {
    /// Takes what has changed before a run's event, and what has gone on and on after it.
    pub(super) fn of(run: &Run, quiet: Duration) -> Self {
        let mut idle = Self::default();
        let length = run.data.idle.last().map_or(0.0, |last| last.at.as_secs_f64());
        for edit in run.data.idle.iter().flat_map(|change| edits([change], context(run))) {
            idle.seconds.insert(edit.field.clone(), length);
            idle.edits.push(edit);
        }
        // The first snapshot after a try has the job's own work.
        let changes = &run.data.changes;
        let later = changes.windows(2).filter(|pair| pair[0].try_index == pair[1].try_index);
        let mut by_field: BTreeMap<Field, Vec<(Duration, Edit)>> = BTreeMap::new();
        for change in later.map(|pair| &pair[1]) {
            for edit in edits([change], context(run)) {
                by_field.entry(edit.field.clone()).or_default().push((change.at, edit));
            }
        }
        for (field, all) in by_field {
            let times: BTreeSet<_> = all.iter().map(|(at, _)| *at).collect();
            let span = all[all.len() - 1].0 - all[0].0;
            if times.len() >= RECURRENCES && span >= quiet * 2 / 3 {
                // Only the second half counts, because the first may have the work of a queue's worker.
                *idle.seconds.entry(field).or_default() += span.as_secs_f64() / 2.0;
                let late = all.iter().filter(|(at, _)| *at >= all[0].0 + span / 2);
                idle.edits.extend(late.map(|(_, edit)| edit.clone()));
            }
        }
        idle
    }

    /// Returns the table or list whose rows come and go by themselves, or else the field itself if it changes so.
    pub(super) fn covering(&self, field: &Field) -> Option<&Field> {
        let mut counts = self.edits.iter().filter(|edit| edit.measure == Measure::Count);
        let whole = counts.find(|edit| field.is_within(&edit.field)).map(|edit| &edit.field);
        whole.or_else(|| Some(self.seconds.get_key_value(field)?.0))
    }

    /// Iterates over the snapshots of a run in which the data has changed other than by itself, the latest first.
    pub(super) fn work(&self, run: &Run, quiet: Duration) -> impl Iterator<Item = usize> {
        let own = Self::of(run, quiet);
        (0..run.data.changes.len()).rev().filter(move |at| {
            let is_work = |edit: &Edit| self.covering(&edit.field).is_none() && own.covering(&edit.field).is_none();
            edits([&run.data.changes[*at]], context(run)).iter().any(is_work)
        })
    }

    /// Returns whether an edit in a run of so many seconds is like those that happen by themselves.
    pub(super) fn explains(&self, edit: &Edit, seconds: f64) -> bool {
        let is_alike = |own: &&Edit| {
            (&own.field, own.measure, &own.value, own.is_new) == (&edit.field, edit.measure, &edit.value, edit.is_new)
                && (own.amount > 0.0) == (edit.amount > 0.0)
                && (own.is_in_own_row || !edit.is_in_own_row || edit.measure == Measure::Count)
        };
        let amounts: Vec<_> = self.edits.iter().filter(is_alike).map(|own| own.amount.abs()).collect();
        let Some(largest) = amounts.iter().copied().reduce(f64::max) else {
            return false;
        };
        let rate = amounts.iter().sum::<f64>() / self.seconds[&edit.field].max(0.01);
        // A busy machine makes any rate unsteady.
        edit.amount.abs() <= 3.0 * largest + if edit.is_new { 0.0 } else { 2.0 * rate * seconds }
    }
}
