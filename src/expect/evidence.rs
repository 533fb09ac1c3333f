//! Finds the relevant attempts in the journal, in the order of their commit.

use std::sync::Arc;

use super::report::{AttemptList, AttemptSummary};
use crate::ledger::{Effect, Entry, Ledger, rfc3339, secrets};
use crate::store::Scope;

/// The maximum number of attempts in a list. The last ones are listed, since those are the surplus.
const LISTED: usize = 20;

/// Finds the attempts for several questions in one pass over the journal. A question returns `None` for an irrelevant attempt, and
/// otherwise whether the attempt was counted.
pub(super) fn gather<Q>(ledger: &Ledger, scope: Option<&Scope>, questions: &[Q]) -> Vec<AttemptList>
where
    Q: Fn(&Entry) -> Option<bool>,
{
    let mut found = vec![Vec::new(); questions.len()];
    ledger.each(|entry| {
        if scope.is_some_and(|scope| scope.as_str() != &*entry.scope) {
            return;
        }
        for (question, found) in questions.iter().zip(&mut found) {
            if let Some(counts) = question(entry) {
                found.push((entry.committed.is_none(), entry.committed, entry.id, counts));
            }
        }
    });
    found.into_iter().map(|found| listed(ledger, found)).collect()
}

fn listed<K: Ord>(ledger: &Ledger, mut found: Vec<(bool, K, u64, bool)>) -> AttemptList {
    found.sort_unstable();
    let omitted = found.len().saturating_sub(LISTED);
    let listed = found[omitted..].iter();
    AttemptList {
        more: omitted as u64,
        attempts: listed
            .filter_map(|(_, _, id, counts)| Some(AttemptSummary::of(&ledger.entry(*id)?, *counts)))
            .collect(),
    }
}

impl AttemptSummary {
    fn of(entry: &Entry, counts: bool) -> Self {
        Self {
            id: entry.id,
            scope: Arc::clone(&entry.scope),
            provider: entry.arrival.provider.into(),
            operation: entry.arrival.operation.into(),
            line: entry.arrival.line.clone(),
            key: entry.key.as_deref().map(|key| secrets::clean(key).into_owned()),
            outcome: entry.outcome,
            fate: entry.fate,
            duplicate: entry.duplicate,
            effects: entry.effects.clone(),
            fault: entry.fired.last().cloned(),
            committed: rfc3339(entry.committed),
            counts,
            shown: shown(entry),
        }
    }

    /// Returns the attempt as one line of text.
    #[must_use]
    pub fn text(&self) -> String {
        let counts = if self.counts { "" } else { " (not counted)" };
        format!("#{} {}{counts}", self.id, self.shown)
    }
}

fn shown(entry: &Entry) -> String {
    let is_held = !entry.closed() && entry.fired.last().is_some_and(|fired| fired.mode.starts_with("hold"));
    let effect = |effect: &Effect| match effect.count {
        1 => format!("{} {}", effect.kind, effect.id),
        count => format!("{count} {} {}", effect.kind, effect.id),
    };
    let effects: Vec<String> = entry.effects.iter().map(effect).collect();
    let mut shown = entry.log_line();
    if is_held {
        shown.push_str(" held");
    }
    if !effects.is_empty() {
        shown.push_str(&format!(": {}", effects.join(", ")));
    }
    shown
}
