//! Updates that are not harmless to repeat: a balance or a log that is read, added to and written back.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::baseline::Baseline;
use super::rewritten_columns::{RewrittenColumn, rewritten_columns};
use super::scenario_result::ScenarioResult;
use super::state::request_signature;
use crate::drill::assumption::{Assumed, is_assumed};
use crate::drill::observed::{Request, Run};
use crate::drill::wording::and;
use crate::ledger::Outcome;
use crate::ledger::summary::{Action, Transport, counts_tries};

/// Returns the call whose repeat wrote what may be the result of a second calculation.
pub(crate) fn recalculated_call(baseline: &Baseline, run: &Run) -> Option<usize> {
    let field = rewritten_fields(baseline, run).find(|(_, name)| !is_try_counter(name));
    let call = field.map(|(call, _)| call);
    call.or_else(|| Some(recalculated_column(baseline, run)?.call))
}

/// Returns the column of a database to which a repeat wrote such a result.
pub(crate) fn recalculated_column<'r>(baseline: &'r Baseline, run: &'r Run) -> Option<RewrittenColumn<'r>> {
    let mut columns = rewritten_columns(baseline, run).into_iter();
    columns.find(|column| !counts_tries(column.name))
}

/// Names the fields and columns that got another value in a repeat, and raised no doubt only because of their names.
pub(crate) fn assumed_try_counters(baseline: &Baseline, results: &[ScenarioResult]) -> Option<String> {
    let mut names = BTreeSet::new();
    for result in results.iter().filter(|result| !result.run.history.tests(1)) {
        let own = super::jobs::first_job(&result.run);
        let run = baseline.without_recurring(&own);
        let fields = rewritten_fields(baseline, &run).filter(|(_, name)| is_try_counter(name));
        names.extend(fields.map(|(_, name)| name.to_owned()));
        let columns = rewritten_columns(baseline, &run).into_iter();
        let columns = columns.filter(|column| counts_tries(column.name));
        names.extend(columns.map(|column| format!("{}.{}", column.table, column.name)));
    }
    let names: Vec<_> = names.into_iter().collect();
    (!names.is_empty()).then(|| format!("meant to grow with each try: {}", and(&names)))
}

/// Returns whether a field, or one that it is nested in, counts tries.
fn is_try_counter(dotted_name: &str) -> bool {
    dotted_name.split('.').any(counts_tries)
}

/// Iterates over the fields to which the repeat of a request wrote another number, or a longer text or list. Each comes with its call.
fn rewritten_fields<'r>(baseline: &'r Baseline, run: &'r Run) -> impl Iterator<Item = (usize, &'r str)> {
    let is_update = |request: &&Arc<Request>| {
        let summary = &request.summary;
        summary.transport != Transport::Sql && summary.changes.iter().any(|change| change.action == Action::Changed)
    };
    let of_last_write = move |last: &'r Arc<Request>| {
        let endpoint = &last.summary.endpoint;
        let is_same = |other: &&Arc<Request>| other.wrote() && other.summary.endpoint == *endpoint;
        let writes: Vec<_> = run.requests.iter().filter(is_same).collect();
        let is_declared = [Assumed::Idempotent, Assumed::Repeatable]
            .iter()
            .any(|kind| is_assumed(&baseline.assumptions, *kind, endpoint));
        if writes.len() < 2 || writes.last()?.id != last.id || is_declared {
            return None;
        }
        let nearest = baseline.nearest(last, &run.id);
        let call = baseline
            .calls
            .iter()
            .rposition(|call| nearest.contains(&call.position))?;
        let (pattern, own) = (baseline.pattern(call), request_signature(last, &run.id));
        let differs = |(name, value): &(&String, &String)| {
            let has_moved = writes[0].summary.fields.get(*name).is_some_and(|first| first != *value);
            has_moved
                && is_amount(value)
                && pattern
                    .exact(name)
                    .is_some_and(|expected| Some(expected) != own.exact(name))
        };
        let place = &baseline.calls[call].request.summary.endpoint;
        let in_baseline = baseline
            .calls
            .iter()
            .filter(|other| other.request.summary.endpoint == *place);
        let is_extra = writes.len() > in_baseline.count();
        let mut names: Vec<_> = last
            .summary
            .fields
            .iter()
            .filter(differs)
            .map(|(name, _)| name)
            .collect();
        if is_extra {
            names.extend(writes.iter().flat_map(|first| grown_fields(run, first, last)));
        }
        Some(names.into_iter().map(move |name| (call, name.as_str())))
    };
    run.requests
        .iter()
        .filter(is_update)
        .filter_map(of_last_write)
        .flatten()
}

/// Lists the fields with another number than in the first write, or more of its text or list, if a write to the same thing followed a new read.
///
/// The baseline cannot tell here: what all events share, such as a stock, has another value in each run.
fn grown_fields<'r>(run: &Run, first: &Request, last: &'r Request) -> Vec<&'r String> {
    let (before, after) = (&first.summary.fields, &last.summary.fields);
    let is_read = |request: &Arc<Request>| {
        (first.id..last.id).contains(&request.id)
            && request.provider == last.provider
            && request.outcome == Some(Outcome::Read)
    };
    let is_same_thing = first
        .summary
        .changes
        .iter()
        .any(|one| last.summary.changes.iter().any(|other| one.id == other.id));
    let has_grown = |&(name, value): &(&String, &String)| match before.get(name) {
        Some(old) if old == value || old.is_empty() => false,
        Some(old) if is_amount(old) => is_amount(value),
        Some(old) => old.parse::<f64>().is_err() && (value.starts_with(old) || value.ends_with(old)),
        None => name
            .split('.')
            .any(|part| part.parse::<usize>().is_ok_and(|index| index > 0)),
    };
    if is_same_thing && before.keys().all(|name| after.contains_key(name)) && run.requests.iter().any(is_read) {
        after.iter().filter(has_grown).map(|(name, _)| name).collect()
    } else {
        Vec::new()
    }
}

fn is_amount(value: &str) -> bool {
    // Longer numbers are times and ids.
    let digits = value.split('.').next().unwrap_or_default().len();
    digits < 9 && value.parse::<f64>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::{is_amount, is_try_counter};

    #[test]
    fn an_amount_is_a_short_number() {
        assert!(is_amount("60.02000000000001") && !is_amount("1893456000.5"));
    }

    #[test]
    fn only_a_whole_name_counts_tries() {
        for (name, expected) in [
            ("fields.retryCount", true),
            ("properties.Attempts.number", true),
            ("LOCK_VERSION", true),
            ("raffle_entries", false),
            ("fields.conversions", false),
            ("exam_attempts", false),
        ] {
            assert_eq!(is_try_counter(name), expected, "{name}");
        }
    }
}
