//! The verdict on the run without faults: equal effects are duplicates, unless distinct stable keys show that both were meant.

use std::sync::Arc;

use super::Judgement;
use super::baseline::Baseline;
use super::doubt::Doubt;
use super::state::Effect;
use super::unmodelled::update_without_match;
use crate::drill::assumption::is_excused;
use crate::drill::observed::{Request, Run, TryReason};
use crate::ledger::Outcome;
use crate::text::is_uuid;

/// Judges the run without faults. `others` are the other runs, which may show that keys are stable.
pub(crate) fn judge_baseline(baseline: &Baseline, others: &[&Run]) -> Judgement {
    let mut judgement = Judgement {
        counts: vec![1; baseline.calls.len()],
        ..Judgement::default()
    };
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
        let equal = counted[..at]
            .iter()
            .filter(|other| other.effect.equals(effect) && is_separate(&other.effect));
        let is_meant =
            |other: &Effect, other_call| other.key() != effect.key() && is_stable(call) && is_stable(other_call);
        let equal: Vec<_> = equal.filter(|other| !is_meant(&other.effect, other.call)).collect();
        let Some(first) = equal.first() else { continue };
        let keys = [first.effect.key(), effect.key()];
        if keys[0] != keys[1] && keys.iter().all(|key| key.is_some_and(is_digest)) {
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
    judgement.doubt = judgement.doubt.take().or(rejected).or(varies);
    judgement.weigh_unmodelled(baseline, &baseline.run);
    let unmatched = update_without_match(&baseline.run, &baseline.assumptions);
    judgement.doubt = judgement
        .doubt
        .take()
        .or(unmatched.map(|endpoint| Doubt::NoMatch(endpoint.to_owned())));
    judgement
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
