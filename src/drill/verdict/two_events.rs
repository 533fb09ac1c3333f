//! The verdict on a run with two different events at once: each must end as the baseline does.

use super::baseline::Baseline;
use super::doubt::Doubt;
use super::{Judgement, judge_event};
use crate::drill::observed::{Request, Run};
use crate::drill::scenario::ScenarioName;

pub(super) fn judge_both(baseline: &Baseline, name: ScenarioName, run: &Run, other_id: &str) -> Judgement {
    let ids = [run.id.as_str(), other_id];
    let marked = ids.map(|id| run.marked_by(&[id]));
    // A number says more than an id, because one event may use what the other has created.
    let events_of = |request: &Request| match ids.map(|id| request.mentions(id)) {
        [false, false] => marked.each_ref().map(|marked| marked.contains(&request.id)),
        numbers => numbers,
    };
    let [first, second] = [0, 1].map(|event| {
        let mut part = run.clone();
        (part.id, part.other_id) = (ids[event].to_owned(), None);
        part.requests.retain(|request| !events_of(request)[1 - event]);
        part.tries.retain(|one| one.is_other == (event == 1));
        part.tries.iter_mut().for_each(|one| one.is_other = false);
        let mut judgement = judge_event(baseline, name, &part);
        // What shows no event is in both parts.
        judgement
            .duplicates
            .retain(|one| events_of(&one.first.request)[event] && events_of(&one.repeat.request)[event]);
        judgement
    });
    let mut both = merged(first, second);
    if run
        .requests
        .iter()
        .any(|request| request.wrote() && events_of(request) == [true; 2])
    {
        both.doubt = Some(Doubt::Disturbed("One call is about both events.".to_owned()));
    }
    both
}

/// Returns the worse of two judgements in each respect.
fn merged(mut first: Judgement, second: Judgement) -> Judgement {
    for (own, other) in first.counts.iter_mut().zip(second.counts) {
        *own = super::worse_count(*own, other);
    }
    for duplicate in second.duplicates {
        if first.duplicates.iter().all(|known| known.call != duplicate.call) {
            first.duplicates.push(duplicate);
        }
    }
    first.possible_duplicates.extend(second.possible_duplicates);
    first.unpaid_repeats.extend(second.unpaid_repeats);
    first.missing.extend(second.missing);
    first.missing.sort_unstable();
    first.missing.dedup();
    first.extras.extend(second.extras);
    Judgement {
        doubt: first.doubt.or(second.doubt),
        loss: first.loss.or(second.loss),
        is_reported: first.is_reported || second.is_reported,
        ..first
    }
}
