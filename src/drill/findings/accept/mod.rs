//! Known duplicates that the user accepts, by a name that stays the same from drill to drill: `email-receipt:retry`.
//!
//! `name` makes the names, and `file` reads and writes lists of them. An accepted duplicate stays in its result. It only no longer
//! decides the verdict, so a doubt or a loss in the same run comes to light.

pub(crate) mod file;
pub(crate) mod name;

use self::name::{CallNames, cause_name};
use crate::drill::outcome::DrillOutcome;
use crate::drill::verdict::{Duplicate, ScenarioResult, Verdict};
use crate::drill::wording::distinct;

/// Names each duplicate of a final outcome, and marks it as accepted if all its names are in `outcome.accepted`.
pub(crate) fn mark_accepted(outcome: &mut DrillOutcome) {
    let calls = CallNames::of(outcome);
    let duplicates_of = |result: &ScenarioResult| -> Vec<Duplicate> {
        let duplicates = result.judgement.duplicates.iter();
        duplicates.map(|one| marked(outcome, &calls, result, one)).collect()
    };
    let all: Vec<_> = outcome.results.iter().map(duplicates_of).collect();
    let mut undecided = Vec::new();
    for (result, duplicates) in outcome.results.iter_mut().zip(all) {
        let has_duplicate = !duplicates.is_empty();
        result.judgement.duplicates = duplicates;
        // An inconclusive extended scenario counts as not tried. This one must stay among the results, to show its duplicate.
        if has_duplicate && result.name.is_extended() && result.verdict() == Verdict::Inconclusive {
            (result.judgement.doubt, result.judgement.loss) = (None, None);
            undecided.push(result.name);
        }
    }
    for name in undecided {
        outcome.omit(&name.to_string(), "inconclusive, apart from an accepted duplicate");
    }
}

/// Returns the duplicate with its names. If a cause is not accepted, the two copies that show that cause stand for it.
fn marked(outcome: &DrillOutcome, calls: &CallNames, result: &ScenarioResult, duplicate: &Duplicate) -> Duplicate {
    if !duplicate.names.is_empty() {
        return duplicate.clone();
    }
    let call = calls.name(outcome, duplicate);
    let repeats = repeats(result, duplicate);
    let names: Vec<_> = (repeats.iter())
        .map(|repeat| format!("{call}:{}", cause_name(outcome, result, repeat)))
        .collect();
    let new = names.iter().position(|name| !outcome.accepted.contains_key(name));
    Duplicate {
        is_accepted: new.is_none(),
        names: distinct(names),
        ..repeats[new.unwrap_or_default()].clone()
    }
}

/// Returns each repeat as a duplicate of its own, because a third copy can have another cause than the second.
fn repeats(result: &ScenarioResult, duplicate: &Duplicate) -> Vec<Duplicate> {
    let further = duplicate.copies.windows(2).skip(1).map(|pair| {
        let [previous, own] = [&pair[0], &pair[1]].map(|copy| result.run.try_number(copy.request.id));
        Duplicate {
            first: if previous == own { &pair[0] } else { &duplicate.first }.clone(),
            repeat: pair[1].clone(),
            copies: Vec::new(),
            names: Vec::new(),
            ..*duplicate
        }
    });
    [duplicate.clone()].into_iter().chain(further).collect()
}
