//! The verdict on the run without faults: equal effects are duplicates, unless distinct stable keys show that both were meant.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::baseline::{Baseline, Expected};
use super::data::DataBaseline;
use super::doubt::Doubt;
use super::state::Effect;
use super::unmodelled::update_without_match;
use super::{Judgement, Loss};
use crate::drill::assumption::is_excused;
use crate::drill::observed::{Request, Run, TryReason};
use crate::ledger::Outcome;
use crate::ledger::summary::Category;
use crate::text::is_uuid;

/// The parts of the names of fields that say who pays, and for what.
const PAYMENT_FIELDS: [&str; 7] = [
    "customer",
    "description",
    "metadata",
    "note",
    "order",
    "reference",
    "Reference",
];

/// Judges the run without faults. `others` are the other runs, which may show that keys are stable.
pub(crate) fn judge_baseline(baseline: &Baseline, others: &[&Run]) -> Judgement {
    let mut judgement = Judgement {
        counts: vec![1; baseline.calls.len()],
        ..Judgement::default()
    };
    judgement.data.differences = baseline
        .data
        .iter()
        .flat_map(DataBaseline::changed_by_two_triggers)
        .collect();
    let run = &baseline.run;
    let counted = |effect: &Effect| effect.adds_up() && effect.matters() && !effect.is_removed && !baseline.has_samples;
    let counted: Vec<_> = baseline
        .expected
        .iter()
        .filter(|expected| counted(&expected.effect))
        .collect();
    for (at, expected) in counted.iter().enumerate() {
        let (effect, call) = (&expected.effect, expected.call);
        let is_stable = |call: usize| {
            baseline.calls[call].has_stable_key || others.iter().any(|run| repeats_key(baseline, call, run))
        };
        // Equal rows of one request are items of a list. Equal emails reach a person twice.
        let is_separate = |other: &Effect| other.request.id != effect.request.id || effect.class == "email";
        let is_of_other_trigger = |other: &Effect| run.are_from_two_triggers([other.request.id, effect.request.id]);
        // A renewal is another payment, with a receipt of its own.
        let of_stage = counted[..at]
            .iter()
            .filter(|other| run.stage_of(other.effect.request.id) == run.stage_of(effect.request.id));
        let equal = of_stage.filter(|other| match is_of_other_trigger(&other.effect) {
            true => other.effect.equals(effect) || differ_only_in_ids(other, expected),
            false => {
                let is_meant = other.effect.key() != effect.key() && is_stable(call) && is_stable(other.call);
                other.effect.equals(effect) && is_separate(&other.effect) && !is_meant
            }
        });
        let equal: Vec<_> = equal.collect();
        let Some(first) = equal.first() else { continue };
        let keys = [first.effect.key(), effect.key()];
        if keys[0] != keys[1]
            && !is_of_other_trigger(&first.effect)
            && keys.iter().all(|key| key.is_some_and(is_digest))
        {
            judgement.doubt = Some(Doubt::UnprovenKeys(call));
        } else {
            let count = equal.len() + 1;
            judgement.counts[first.call] = count;
            judgement.duplicates.retain(|known| known.call != Some(first.call));
            judgement.add_repeat(Some(first.call), &[first.effect.clone(), effect.clone()], count);
        }
    }
    let is_rejected = |request: &&Arc<Request>| {
        let is_declared = is_excused(&baseline.assumptions, &request.summary.endpoint);
        request.operation == "unrecognized" && request.outcome == Some(Outcome::Refused) && !is_declared
    };
    let rejected = baseline.run.requests.iter().find(is_rejected);
    let rejected = rejected.map(|request| Doubt::Rejected(request.summary.endpoint.clone()));
    let varies = baseline.unsteady.first().map(|(effect, _)| {
        let endpoint = &effect.request.summary.endpoint;
        Doubt::Varies(format!(
            "Runs without any fault differ: only some of them call {endpoint}."
        ))
    });
    let unmodelled = judgement.set_aside_unmodelled(baseline, &baseline.run);
    let reused =
        reused_key(&baseline.run).and_then(|first| baseline.calls.iter().position(|call| call.request.id == first.id));
    judgement.loss = reused.map(Loss::ReusedKey);
    let unmatched = update_without_match(&baseline.run, &baseline.assumptions);
    let unmatched = unmatched.map(|endpoint| Doubt::NoMatch(endpoint.to_owned()));
    judgement.doubt = judgement
        .doubt
        .take()
        .or(rejected)
        .or(varies)
        .or(unmodelled)
        .or(unmatched);
    let data = baseline
        .data
        .as_ref()
        .and_then(|data| data.doubt(!baseline.calls.is_empty()));
    judgement.doubt = judgement.doubt.take().or(data.map(Doubt::Data));
    judgement
}

/// Returns whether two messages or payments say the same, apart from their keys, ids and numbers. Each trigger has ids of its own.
fn differ_only_in_ids(one: &Expected, other: &Expected) -> bool {
    let [own, theirs] = [&one.effect, &other.effect];
    let [own_fields, their_fields] =
        [own, theirs].map(|effect| effect.change.fields.as_ref().unwrap_or(&effect.request.summary.fields));
    let is_same_work = match own.change.category {
        // The title of a payment is its amount.
        Category::Money => own.change.title == theirs.change.title,
        Category::Message => {
            let [first, second] =
                [own, theirs].map(|effect| words_without_ids(effect.change.title.as_deref().unwrap_or_default()));
            first == second
        }
        _ => false,
    };
    // A field whose words differ from run to run, such as one with a random token, says nothing.
    let mut steady =
        (own_fields.keys().chain(their_fields.keys())).filter(|name| one.pattern.has(name) || other.pattern.has(name));
    let has_same_words = |name: &String| {
        let [first, second] =
            [own_fields, their_fields].map(|fields| fields.get(name).map(|text| words_without_ids(text)));
        first == second
    };
    is_same_work && (&own.class, &own.target) == (&theirs.class, &theirs.target) && steady.all(has_same_words)
}

/// Returns the words of a text that have no digit. An id's prefix is a part of the id.
fn words_without_ids(text: &str) -> Vec<&str> {
    let words = text.split(|c: char| !c.is_alphanumeric() && c != '_');
    words
        .filter(|word| !word.contains(|c: char| c.is_ascii_digit()))
        .collect()
}

/// Returns a write whose key came again with another request, which was then replayed or rejected and never made.
pub(crate) fn reused_key(run: &Run) -> Option<&Request> {
    let is_same = |one: &Request, other: &Request| {
        (&one.summary.endpoint, &one.summary.fields) == (&other.summary.endpoint, &other.summary.fields)
    };
    let writes = || run.requests.iter().filter(|request| request.wrote());
    let is_turned_away = |request: &&Arc<Request>| {
        let is_known_key = request.outcome == Some(Outcome::Replayed) || request.summary.key_mismatch;
        is_known_key && !writes().any(|write| is_same(write, request))
    };
    run.requests.iter().filter(is_turned_away).find_map(|second| {
        let has_key =
            |first: &&Arc<Request>| first.provider == second.provider && first.summary.key == second.summary.key;
        writes().find(has_key).map(Arc::as_ref)
    })
}

/// Returns two payments that nothing tells apart but their keys, their means or their operations.
pub(crate) fn like_payments(baseline: &Baseline) -> Option<[usize; 2]> {
    let is_payment = |effect: &Effect| effect.class == "payment" && effect.change.title.is_some() && !effect.is_removed;
    let mut seen = BTreeMap::new();
    for expected in baseline
        .expected
        .iter()
        .filter(|expected| is_payment(&expected.effect) && !baseline.has_samples)
    {
        let fields = expected.effect.request.summary.fields.iter();
        let telling: Vec<_> = fields
            .filter(|(name, _)| PAYMENT_FIELDS.iter().any(|part| name.contains(part)))
            .collect();
        if let Some(first) = seen.insert((&expected.effect.change.title, telling), expected.call) {
            return Some([first, expected.call]);
        }
    }
    None
}

/// Returns whether a key looks like a hash, which may be made from the event. A random UUID is none.
fn is_digest(key: &str) -> bool {
    let mut parts = key.split(|c: char| !c.is_ascii_hexdigit());
    let is_random = |hex: &str| hex.len() == 32 && &hex[12..13] == "4" && "89ab".contains(&hex[16..17]);
    let uuid = key.get(key.len().saturating_sub(36)..).filter(|end| is_uuid(end));
    uuid.is_some_and(|uuid| "35".contains(&uuid[14..15]))
        || parts.any(|hex| hex.len() >= 32 && !is_random(hex) && !key.contains('@'))
}

/// Returns whether two different tries of a run used one key for this operation.
fn repeats_key(baseline: &Baseline, call: usize, run: &Run) -> bool {
    let alike =
        |request: &&Arc<Request>| request.is_like(&baseline.calls[call].request) && request.summary.key.is_some();
    let (first, later): (Vec<_>, Vec<_>) = run
        .requests
        .iter()
        .filter(alike)
        .partition(|request| run.reason_of(request.id) == TryReason::First);
    later
        .iter()
        .any(|again| first.iter().any(|request| request.summary.key == again.summary.key))
}
