//! Whether a repaired workflow does the same as its original when nothing fails. Pure functions.

use serde_json::Value;

use crate::drill::outcome::CallName;
use crate::drill::verdict::{Baseline, Effect, Expected, KEY_FIELD, pair};
use crate::drill::wording::distinct;
use crate::ledger::summary::Category;
use crate::n8n::model::{Change, ChangeKind, Graph};
use crate::terminal::printable;

/// The most characters of a value that a difference shows.
const MAX_SHOWN: usize = 200;

pub(super) fn differences(old: &Baseline, new: &Baseline) -> Vec<String> {
    let runs = [old.run.id.as_str(), &new.run.id];
    [
        compare(&old.expected, &new.expected, runs, ""),
        compare(&old.recurring, &new.recurring, runs, " in the next tick"),
    ]
    .concat()
}

/// Returns whether a change keeps a node from running with its own expressions.
fn uses_samples(change: &Change) -> bool {
    change.replaces_node() || matches!(change.kind, ChangeKind::FixedValues(_) | ChangeKind::Forced)
}

/// Names the nodes that a repair has changed, and whose own expressions its drills have not run.
pub(super) fn unproven<'c>(
    original: &Value,
    repaired: &Value,
    changes: impl Iterator<Item = &'c Change>,
) -> Vec<String> {
    let [original, repaired] = [original, repaired].map(|file| Graph::new("", file));
    let is_changed = |name: &str| !original.get(name).behaves_like(repaired.get(name));
    let unproven = changes.filter(|change| uses_samples(change) && is_changed(&change.node));
    let advice = "Pin an item with real values to the nodes before it, or test it by hand.";
    distinct(unproven.map(|change| format!("{change}. {advice}")))
}

/// Names the stubs that only the repaired workflow has needed. They would hide what the repair has broken.
pub(super) fn further_stubs(old: &[Change], new: &[Change]) -> Vec<String> {
    // The write of a tool has the tool's name, and more.
    let is_known = |change: &Change| {
        old.iter()
            .any(|one| uses_samples(one) && change.node.starts_with(&one.node))
    };
    let further = new.iter().filter(|change| uses_samples(change) && !is_known(change));
    further
        .map(|change| format!("Only after the repair, {change}."))
        .collect()
}

/// Returns for each old effect the position of the new one that it is.
fn partners(old: &[&Expected], new: &[&Effect]) -> Vec<Option<usize>> {
    let patterns: Vec<_> = old.iter().map(|one| one.pattern.without(KEY_FIELD)).collect();
    let may_pair = |own: usize, other: usize| {
        let (Expected { effect, target, .. }, other) = (old[own], new[other]);
        let has_same_sum = effect.change.category != Category::Money || effect.change.title == other.change.title;
        other.class == effect.class && target.matches_loosely(&other.target) && has_same_sum
    };
    let signatures: Vec<_> = new.iter().map(|effect| &effect.signature).collect();
    pair(&patterns.iter().collect::<Vec<_>>(), &signatures, may_pair)
}

/// Returns the pairs of calls that are the same, the original's first.
pub(super) fn same_calls(old: &Baseline, new: &Baseline) -> Vec<(usize, usize)> {
    let effects: Vec<_> = new.expected.iter().map(|one| &one.effect).collect();
    let partners = partners(&old.expected.iter().collect::<Vec<_>>(), &effects);
    let calls = old.calls.iter().enumerate();
    calls
        .filter_map(|(number, call)| Some((number, new.expected[partners[call.main]?].call)))
        .collect()
}

/// Says which effects of one baseline the other lacks, and which it has besides.
fn compare(old: &[Expected], new: &[Expected], [old_run, new_run]: [&str; 2], when: &str) -> Vec<String> {
    let old: Vec<_> = old.iter().filter(|one| one.effect.matters()).collect();
    let new = new.iter().map(|one| &one.effect);
    let new: Vec<_> = new.filter(|effect| effect.matters()).collect();
    let partners = partners(&old, &new);
    let difference = |(Expected { effect, pattern, .. }, partner): (&Expected, &Option<usize>)| {
        let pattern = pattern.without(KEY_FIELD);
        let name = CallName::of_effect(effect, old_run).title();
        let Some(other) = partner.map(|at| new[at]) else {
            return Some(format!("{name} is missing{when}."));
        };
        // An upsert has the same values at other places.
        let is_upsert = !other.request.is_like(&effect.request) && pattern.words().is_subset(&other.signature.words());
        let [field, was, is] = pattern
            .first_miss(&other.signature)
            .filter(|_| !is_upsert)?
            .map(excerpt);
        Some(format!(
            "{name} has other content{when}: {field} was \"{was}\", and is \"{is}\"."
        ))
    };
    let added = (0..new.len()).filter(|at| !partners.contains(&Some(*at)));
    let added = added.map(|at| format!("{} is new{when}.", CallName::of_effect(new[at], new_run).title()));
    old.iter()
        .copied()
        .zip(&partners)
        .filter_map(difference)
        .chain(added)
        .collect()
}

pub(super) fn excerpt(text: &str) -> String {
    printable(&text.chars().take(MAX_SHOWN).collect::<String>())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::compare;
    use crate::drill::observed::{Request, Run};
    use crate::drill::verdict::Baseline;
    use crate::ledger::summary::{Action, Category, Change, Summary};

    /// Returns the baseline of a workflow that sends emails with these subjects.
    fn sending(subjects: &[&str]) -> Baseline {
        let email = |(id, subject): (u64, &&str)| {
            let field = Some(("subject".to_owned(), (*subject).to_owned()));
            let change = Change {
                kind: "email".to_owned(),
                action: Action::Created,
                category: Category::Message,
                fields: Some(field.filter(|_| !subject.is_empty()).into_iter().collect()),
                ..Change::default()
            };
            Arc::new(Request {
                id,
                summary: Summary {
                    changes: vec![change],
                    modelled: true,
                    ..Summary::default()
                },
                ..Request::default()
            })
        };
        let run = Run {
            id: "310000001".to_owned(),
            requests: (1..).zip(subjects).map(email).collect(),
            ..Run::default()
        };
        Baseline::new(run.clone(), &run, &[])
    }

    #[test]
    fn a_write_with_few_fields_does_not_take_the_partner_of_another() {
        let both = sending(&["", "Receipt"]).expected;
        assert_eq!(compare(&both, &both, ["310000001"; 2], ""), [""; 0]);
    }

    #[test]
    fn a_repair_that_drops_changes_or_adds_a_write_is_rejected() {
        let before = sending(&["Receipt", "Welcome"]);
        for (after, wanted) in [
            (&["Welcome", "Receipt"][..], None),
            (&["Receipt"], Some("is missing.")),
            (
                &["Receipt", "undefined"],
                Some("subject was \"Welcome\", and is \"undefined\"."),
            ),
            (&["Receipt", "Welcome", "Alert"], Some("is new.")),
        ] {
            let found = compare(&before.expected, &sending(after).expected, ["310000001"; 2], "");
            assert_eq!(found.len(), usize::from(wanted.is_some()), "{found:?}");
            assert!(
                found.iter().zip(wanted).all(|(text, end)| text.ends_with(end)),
                "{found:?}"
            );
        }
    }
}
