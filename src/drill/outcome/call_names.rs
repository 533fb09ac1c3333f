//! The names of the baseline's calls.

use super::names::CallName;
use crate::drill::verdict::Baseline;
use crate::drill::wording::{distinct, shortened};
use crate::ledger::summary::Category;
use crate::terminal::printable;

/// The most like calls that a report shows one by one. More share a row and a name.
pub(crate) const MAX_SINGLE_CALLS: usize = 3;
/// The most columns of a recipient or an operation in a name.
const MAX_DETAIL: usize = 24;

/// Names the calls. Equal emails of different groups are told apart by their recipients.
pub(crate) fn call_names(baseline: &Baseline) -> Vec<CallName> {
    let calls = 0..baseline.calls.len();
    let names: Vec<_> = calls
        .clone()
        .map(|call| CallName::of_effect(baseline.main_effect(call), &baseline.run.id))
        .collect();
    let named = |call: usize| {
        let (mut name, effect) = (names[call].clone(), baseline.main_effect(call));
        let is_ambiguous =
            |other: usize| names[other] == name && baseline.calls[other].group != baseline.calls[call].group;
        if effect.class == "email" && name.what.starts_with('"') && calls.clone().any(is_ambiguous) {
            name.what += &format!(
                " to {}",
                shortened(&printable(&effect.target.replace("{run}", "…")), MAX_DETAIL)
            );
        }
        name
    };
    calls.clone().map(named).collect()
}

/// Adds to equal names what tells their calls apart, or else their numbers. The name of an n8n node is enough.
pub(crate) fn tell_apart(baseline: &Baseline, names: &mut [CallName]) {
    let original = names.to_vec();
    let is_shown = |call: &usize| {
        let group = baseline.calls[*call].group;
        original[*call].nodes.is_empty() && (group == *call || baseline.group(group).count() <= MAX_SINGLE_CALLS)
    };
    let shown: Vec<usize> = (0..names.len()).filter(is_shown).collect();
    for &call in &shown {
        let namesakes: Vec<_> = shown
            .iter()
            .filter(|other| original[**other] == original[call])
            .collect();
        if namesakes.len() == 1 {
            continue;
        }
        let tells_apart = |kind: &usize| {
            let all = namesakes.iter().map(|other| details(baseline, **other)[*kind].clone());
            distinct(all.flatten()).len() == namesakes.len()
        };
        let own = details(baseline, call);
        let detail = (0..own.len()).find(tells_apart).and_then(|kind| own[kind].clone());
        names[call].what += &format!(" ({})", detail.unwrap_or_else(|| format!("call {}", call + 1)));
    }
}

/// Returns what may tell a call from another of its name: its operation, its recipient and its amount.
fn details(baseline: &Baseline, call: usize) -> [Option<String>; 3] {
    let effect = baseline.main_effect(call);
    let category = effect.change.category;
    let operation = Some(effect.request.operation.clone());
    let recipient = effect
        .target
        .rsplit(' ')
        .next()
        .filter(|_| category == Category::Message);
    let recipient = recipient.map(|recipient| format!("to {}", recipient.replace("{run}", "…")));
    let amount = effect.change.title.clone().filter(|_| category == Category::Money);
    [operation, recipient, amount].map(|detail| Some(shortened(&printable(&detail?), MAX_DETAIL)))
}
