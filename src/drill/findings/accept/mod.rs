//! Known duplicates that the user accepts, by a name that stays the same from drill to drill: `email-receipt:retry`.
//!
//! `name` makes the names, and `file` reads and writes lists of them. An accepted duplicate stays in its result. It only no longer
//! decides the verdict, so a doubt or a loss in the same run comes to light.

pub(crate) mod file;
pub(crate) mod name;

use std::collections::BTreeMap;

use self::name::{CallNames, amount, cause_name};
use crate::drill::acceptance::{AcceptEntry, NOT_REVIEWED, Occurrence, amount_text};
use crate::drill::outcome::DrillOutcome;
use crate::drill::verdict::{Duplicate, Effect, ScenarioResult};
use crate::drill::wording::distinct;
use crate::ledger::summary::Category;

/// Stands for the amount of a payment that has another one in each run.
const VARYING_AMOUNT: &str = "varies";

/// Describes each duplicate of a final outcome, and marks it as accepted if the entries of `outcome.accepted` cover all of it.
pub(crate) fn mark_accepted(outcome: &mut DrillOutcome) {
    let calls = CallNames::of(outcome);
    let duplicates_of = |result: &ScenarioResult| -> Vec<Duplicate> {
        let duplicates = result.judgement.duplicates.iter();
        duplicates.map(|one| marked(outcome, &calls, result, one)).collect()
    };
    let all: Vec<_> = outcome.results.iter().map(duplicates_of).collect();
    for (result, duplicates) in outcome.results.iter_mut().zip(all) {
        // Without its duplicate, this result would have been set aside.
        if result.is_unfired_extended() && !duplicates.is_empty() {
            result.judgement.doubt = None;
        }
        result.judgement.duplicates = duplicates;
    }
}

/// Returns the entries that cover an occurrence, each with its reason.
pub(crate) fn covering<'o>(
    outcome: &'o DrillOutcome,
    occurrence: &'o Occurrence,
) -> impl Iterator<Item = (&'o AcceptEntry, &'o String)> {
    outcome.accepted.iter().filter(|(entry, _)| entry.covers(occurrence))
}

pub(crate) fn is_covered(outcome: &DrillOutcome, occurrence: &Occurrence) -> bool {
    covering(outcome, occurrence).next().is_some()
}

/// Returns the names of all duplicates.
pub(crate) fn found_names(outcome: &DrillOutcome) -> Vec<String> {
    distinct(occurrences(outcome).map(|occurrence| occurrence.name.clone()))
}

/// Returns the names of the duplicates that an entry covers.
pub(crate) fn accepted_names(outcome: &DrillOutcome) -> Vec<String> {
    let covered = occurrences(outcome).filter(|occurrence| is_covered(outcome, occurrence));
    distinct(covered.map(|occurrence| occurrence.name.clone()))
}

/// Returns the entries that cover a duplicate and still have the reason that `--write-accept-file` gave them.
pub(crate) fn unreviewed_entries(outcome: &DrillOutcome) -> Vec<String> {
    let used = occurrences(outcome).flat_map(|occurrence| covering(outcome, occurrence));
    let unreviewed = used.filter(|(_, reason)| reason.starts_with(NOT_REVIEWED));
    distinct(unreviewed.map(|(entry, _)| entry.to_string()))
}

/// Returns the narrowest entries that cover these occurrences, in their order.
pub(crate) fn entries_for(occurrences: &[Occurrence]) -> Vec<AcceptEntry> {
    let mut highest = BTreeMap::new();
    for one in occurrences {
        let count = highest.entry((&one.name, &one.amount)).or_default();
        *count = one.count.max(*count);
    }
    let entries = occurrences.iter().filter_map(|one| {
        Some(AcceptEntry {
            max: Some(highest.remove(&(&one.name, &one.amount))?),
            name: one.name.clone(),
            amount: one.amount.clone(),
        })
    });
    entries.collect()
}

fn occurrences(outcome: &DrillOutcome) -> impl Iterator<Item = &Occurrence> {
    outcome.duplicates().flat_map(|duplicate| &duplicate.occurrences)
}

/// Returns the duplicate with its occurrences. If one is not accepted, the two copies that show it stand for the duplicate.
fn marked(outcome: &DrillOutcome, calls: &CallNames, result: &ScenarioResult, duplicate: &Duplicate) -> Duplicate {
    if !duplicate.occurrences.is_empty() {
        return duplicate.clone();
    }
    let call = calls.name(outcome, duplicate);
    let repeats = repeats(result, duplicate);
    let occurrence = |repeat: &Duplicate| {
        let other_payment = other_payment(outcome, duplicate, repeat);
        Occurrence {
            name: format!("{call}:{}", cause_name(outcome, result, repeat)),
            count: duplicate.count,
            amount: other_payment
                .or_else(|| usual_amount(outcome, duplicate))
                .map(amount_text),
            is_other_payment: other_payment.is_some(),
        }
    };
    let occurrences: Vec<_> = repeats.iter().map(occurrence).collect();
    let new = occurrences.iter().position(|one| !is_covered(outcome, one));
    Duplicate {
        is_accepted: new.is_none(),
        occurrences,
        ..repeats[new.unwrap_or_default()].clone()
    }
}

/// Returns the amount that a duplicated payment has in every drill.
fn usual_amount<'o>(outcome: &'o DrillOutcome, duplicate: &'o Duplicate) -> Option<&'o str> {
    let (baseline, own) = (&outcome.baseline, amount_of(&duplicate.first)?);
    let varies = |call: &usize| amount_of(baseline.main_effect(*call)).is_some() && amount(baseline, *call).is_none();
    match duplicate.call {
        Some(call) if varies(&call) => Some(VARYING_AMOUNT),
        Some(call) => amount(baseline, call).or(Some(own)),
        // A refund follows the amount of its payment.
        None if (0..baseline.calls.len()).any(|call| varies(&call)) => Some(VARYING_AMOUNT),
        None => Some(own),
    }
}

/// Returns the amount of a copy that counts as a repeat of a payment, but pays another sum than that one.
fn other_payment<'o>(outcome: &DrillOutcome, duplicate: &Duplicate, repeat: &'o Duplicate) -> Option<&'o str> {
    let call = duplicate.call.filter(|call| amount(&outcome.baseline, *call).is_some());
    let usual = call.map_or(&duplicate.first, |call| outcome.baseline.main_effect(call));
    let usual_amount = amount_of(usual)?;
    // A second provider may write the same sum in another unit.
    let comparable = [&repeat.repeat, &repeat.first]
        .into_iter()
        .filter(|copy| copy.request.provider == usual.request.provider);
    comparable.filter_map(amount_of).find(|own| *own != usual_amount)
}

fn amount_of(effect: &Effect) -> Option<&str> {
    let title = effect.change.title.as_deref().filter(|title| !title.is_empty());
    title.filter(|_| effect.change.category == Category::Money)
}

/// Returns each repeat as a duplicate of its own, because a third copy can have another cause than the second.
fn repeats(result: &ScenarioResult, duplicate: &Duplicate) -> Vec<Duplicate> {
    let further = duplicate.copies.windows(2).skip(1).map(|pair| {
        let [previous, own] = [&pair[0], &pair[1]].map(|copy| result.run.try_number(copy.request.id));
        Duplicate {
            first: if previous == own { &pair[0] } else { &duplicate.first }.clone(),
            repeat: pair[1].clone(),
            copies: Vec::new(),
            occurrences: Vec::new(),
            ..*duplicate
        }
    });
    [duplicate.clone()].into_iter().chain(further).collect()
}
