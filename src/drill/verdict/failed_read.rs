//! What a run does wrong because one of its reads failed.

use super::Duplicate;
use super::baseline::Baseline;
use super::compare::Comparison;
use super::signature::without_run;
use super::state::Effect;
use crate::drill::observed::{Request, Run};
use crate::ledger::summary::{Action, Category};

/// Shorter values occur in any response by chance.
const MIN_VALUE: usize = 4;

/// Returns a duplicate if the run has created what a failed read finds in the baseline. The thing was there before the run.
pub(super) fn created_again(baseline: &Baseline, run: &Run, extras: &[Effect]) -> Option<Duplicate> {
    let is_new = |extra: &&Effect| {
        extra.change.action == Action::Created
            && matches!(extra.change.category, Category::Record | Category::Money)
            && !extra.is_removed
    };
    let is_found = |extra: &&Effect| {
        let failed = run.requests.iter().filter(|request| run.failed().contains(&request.id));
        let mut earlier = failed.filter(|read| read.id < extra.request.id && read.provider == extra.request.provider);
        earlier.any(|read| finds_in_baseline(baseline, read, extra, &run.id))
    };
    let created = extras.iter().filter(is_new).find(is_found)?;
    Some(Duplicate::new(None, created, created, 2))
}

fn finds_in_baseline(baseline: &Baseline, read: &Request, created: &Effect, run: &str) -> bool {
    let is_same_kind = is_same_collection(read, &created.request);
    // A log entry has the number of its run too, so elsewhere that number shows nothing.
    let is_telling = |value: &&String| value.len() >= MIN_VALUE && (is_same_kind || !value.contains(run));
    let values: Vec<_> = created.request.summary.fields.values().filter(is_telling).collect();
    baseline.nearest(read, run).into_iter().any(|position| {
        let Some(response) = baseline.run.responses.get(&baseline.run.requests[position].id) else {
            return false;
        };
        let response = without_run(response, &baseline.run.id);
        let found = || {
            values
                .iter()
                .filter(|value| response.contains(&without_run(value, run)))
        };
        let (has_most, was_asked_for) = (
            found().count() * 2 > values.len(),
            found().any(|value| read.mentions(value)),
        );
        if is_same_kind {
            has_most || was_asked_for
        } else {
            has_most && was_asked_for
        }
    })
}

/// Returns whether a read's path leads into the collection to which a write adds: `/customers/search` and `/customers`.
fn is_same_collection(read: &Request, write: &Request) -> bool {
    let [read, write] = [read, write].map(|request| request.summary.endpoint.split_once(' ').unwrap_or_default().1);
    read.starts_with(write) || write.starts_with(read)
}

/// Returns an update that ends with other words than in the baseline, as when a paid job is marked as failed.
pub(super) fn changed_update(baseline: &Baseline, run: &Run, comparison: &Comparison) -> Option<usize> {
    let mut all = baseline.expected.iter().zip(&comparison.found);
    let (expected, _) = all.find(|(expected, found)| {
        let last = found.last().filter(|last| last.request.id > run.failed_after());
        expected.effect.change.action == Action::Changed
            && last.is_some_and(|last| !expected.pattern.score(&last.signature).fits())
    })?;
    Some(expected.call)
}
