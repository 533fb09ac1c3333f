//! Known duplicates that the user accepts, by a name that stays the same from drill to drill: `email-receipt:retry`.
//!
//! `name` makes the names, and `file` reads and writes lists of them. An accepted duplicate stays in its result. It only no longer
//! decides the verdict, so a doubt or a loss in the same run comes to light.

pub(crate) mod file;
pub(crate) mod name;

use std::collections::{BTreeMap, BTreeSet};

use self::name::{CallNames, cause_name};
use crate::drill::acceptance::{AcceptEntry, NOT_REVIEWED, Occurrence, amount_text};
use crate::drill::outcome::DrillOutcome;
use crate::drill::verdict::{Duplicate, Effect, ScenarioResult};
use crate::drill::wording::distinct;
use crate::ledger::summary::Category;

/// Stands for the amount of a payment that has another one in each run.
const VARYING_AMOUNT: &str = "varies";

/// Describes each duplicate of a final outcome, and marks it as accepted if the entries of `outcome.accepted` cover all of it.
pub(crate) fn mark_accepted(outcome: &mut DrillOutcome) {
    let (calls, varying) = (CallNames::of(outcome), varying_payments(outcome));
    let duplicates_of = |result: &ScenarioResult| -> Vec<Duplicate> {
        let duplicates = result.judgement.duplicates.iter();
        duplicates
            .map(|one| marked(outcome, &calls, &varying, result, one))
            .collect()
    };
    let all: Vec<_> = outcome.results.iter().map(duplicates_of).collect();
    for (result, duplicates) in outcome.results.iter_mut().zip(all) {
        // Without its duplicate, this result would have been set aside.
        if result.is_unfired_extended() && !duplicates.is_empty() {
            result.judgement.doubt = None;
        }
        result.judgement.duplicates = duplicates;
    }
    for at in 0..outcome.results.len() {
        let mut differences = outcome.results[at].judgement.data.differences.clone();
        for one in differences.iter_mut().filter(|one| one.verdict.is_failure()) {
            let occurrence = one.occurrence_in(outcome, &outcome.results[at]);
            (one.is_accepted, one.occurrence) = (is_covered(outcome, &occurrence), Some(occurrence));
        }
        outcome.results[at].judgement.data.differences = differences;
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
    let differences = outcome
        .results
        .iter()
        .flat_map(|result| &result.judgement.data.differences);
    let of_calls = outcome.duplicates().flat_map(|duplicate| &duplicate.occurrences);
    of_calls.chain(differences.flat_map(|one| &one.occurrence))
}

/// Returns the duplicate with its occurrences. If one is not accepted, the two copies that show it stand for the duplicate.
fn marked(
    outcome: &DrillOutcome,
    calls: &CallNames,
    varying: &BTreeSet<usize>,
    result: &ScenarioResult,
    duplicate: &Duplicate,
) -> Duplicate {
    if !duplicate.occurrences.is_empty() {
        return duplicate.clone();
    }
    let call = calls.name(outcome, duplicate);
    let repeats = repeats(result, duplicate);
    // A refund has no call of its own, and follows the amount of a payment.
    let varies = duplicate
        .call
        .map_or(!varying.is_empty(), |call| varying.contains(&call));
    let usual_amount = amount_of(&duplicate.first).map(|own| if varies { VARYING_AMOUNT.to_owned() } else { own });
    let mut occurrences = Vec::new();
    for repeat in &repeats {
        let other_payment = other_payment(&duplicate.first, &repeat.repeat);
        occurrences.push(Occurrence {
            name: format!("{call}:{}", cause_name(outcome, result, repeat)),
            count: duplicate.count,
            is_other_payment: other_payment.is_some(),
            amount: other_payment.or_else(|| usual_amount.clone()),
        });
    }
    let new = occurrences.iter().position(|one| !is_covered(outcome, one));
    Duplicate {
        is_accepted: new.is_none(),
        occurrences,
        ..repeats[new.unwrap_or_default()].clone()
    }
}

/// Returns the payments of the baseline whose amount differs between events. Its two runs may agree by chance, so duplicates count too.
fn varying_payments(outcome: &DrillOutcome) -> BTreeSet<usize> {
    let baseline = &outcome.baseline;
    let twins = baseline
        .calls
        .iter()
        .map(|call| &baseline.expected[call.main].twin)
        .enumerate();
    let firsts = outcome.duplicates().filter_map(|one| Some((one.call?, &one.first)));
    let all = twins.chain(firsts);
    all.filter(|(call, copy)| other_payment(baseline.main_effect(*call), copy).is_some())
        .map(|(call, _)| call)
        .collect()
}

/// Returns the amount of a copy if it is not that of the first payment. A second provider may write the same sum in another unit.
fn other_payment(first: &Effect, copy: &Effect) -> Option<String> {
    let first_amount = amount_of(first).filter(|_| first.request.provider == copy.request.provider)?;
    amount_of(copy).filter(|amount| *amount != first_amount)
}

/// Returns a payment's amount with its currency, as an entry has it: `900usd`.
fn amount_of(effect: &Effect) -> Option<String> {
    let title = effect.change.title.as_deref().filter(|title| !title.is_empty());
    let number = title.filter(|_| effect.change.category == Category::Money)?;
    let mut fields = effect.request.summary.fields.iter();
    let currency = fields.find(|(name, _)| name.to_lowercase().contains("currency"));
    let currency = currency.map(|(_, code)| code.to_lowercase()).unwrap_or_default();
    Some(amount_text(&format!("{number}{currency}")))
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
