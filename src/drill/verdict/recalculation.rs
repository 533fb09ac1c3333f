//! Updates that are not harmless to repeat: a balance or a log that is read, added to and written back.

use std::sync::Arc;

use super::baseline::Baseline;
use super::state::request_signature;
use crate::drill::assumption::{Assumed, is_assumed};
use crate::drill::observed::{Request, Run};
use crate::ledger::Outcome;
use crate::ledger::summary::Action;
use crate::text::name_words;

/// The words by which the name of a field says that it is meant to grow with each try.
const TRY_COUNTERS: [&str; 7] = ["attempt", "attempts", "try", "tries", "retry", "retries", "version"];

/// Returns the call whose repeat wrote what may be the result of a second calculation.
pub(crate) fn recalculated_call(baseline: &Baseline, run: &Run) -> Option<usize> {
    let is_update = |request: &&Arc<Request>| {
        request
            .summary
            .changes
            .iter()
            .any(|change| change.action == Action::Changed)
    };
    run.requests.iter().filter(is_update).find_map(|last| {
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
        let differs = |(name, value): (&String, &String)| {
            let has_moved = writes[0].summary.fields.get(name).is_some_and(|first| first != value);
            has_moved
                && is_amount(name, value)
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
        let is_done_again = is_extra && writes.iter().any(|first| builds_on(run, first, last));
        (last.summary.fields.iter().any(differs) || is_done_again).then_some(call)
    })
}

/// Returns whether a write to the same thing followed a new read, and has another number than the first, or more of its text or list.
///
/// The baseline cannot tell here: what all events share, such as a stock, has another value in each run.
fn builds_on(run: &Run, first: &Request, last: &Request) -> bool {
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
    let has_grown = |(name, value): (&String, &String)| match before.get(name) {
        Some(old) if old == value || old.is_empty() => false,
        Some(old) if is_amount(name, old) => is_amount(name, value),
        Some(old) => old.parse::<f64>().is_err() && (value.starts_with(old) || value.ends_with(old)),
        None => name
            .split('.')
            .any(|part| part.parse::<usize>().is_ok_and(|index| index > 0)),
    };
    is_same_thing
        && before.keys().all(|name| after.contains_key(name))
        && run.requests.iter().any(is_read)
        && after.iter().any(has_grown)
}

fn is_amount(name: &str, value: &str) -> bool {
    let mut words = name_words(name).into_iter();
    let counts_tries = words.any(|word| word.split(char::is_numeric).any(|part| TRY_COUNTERS.contains(&part)));
    // Longer numbers are times and ids.
    let digits = value.split('.').next().unwrap_or_default().len();
    digits < 9 && value.parse::<f64>().is_ok() && !counts_tries
}

#[cfg(test)]
mod tests {
    use super::is_amount;

    #[test]
    fn an_amount_is_a_short_number_that_counts_no_tries() {
        for (name, value, expected) in [
            ("balance", "60.02000000000001", true),
            ("raffle_entries", "2", true),
            ("fields.conversions", "2", true),
            ("fields.retryCount", "2", false),
            ("SEND_ATTEMPTS", "2", false),
            ("seen", "1893456000.5", false),
        ] {
            assert_eq!(is_amount(name, value), expected, "{name}");
        }
    }
}
