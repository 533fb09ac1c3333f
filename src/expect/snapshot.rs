//! All counts at one moment, and notifications of their changes.

use tokio::sync::watch;

use super::{CountSources, Expectation};
use crate::faults::RuleTotals;
use crate::ledger::{Counts, RenamedCounts, ScopeCounts};
use crate::store::{Scope, Snapshot, Store};

/// All counts at one moment. Those of one scope are read under one lock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct CountsSnapshot {
    pub(super) attempts: AttemptCounts,
    pub(super) faults: RuleTotals,
    /// The number of times that each rule fired. Empty if no expectation needs it.
    pub(super) rules: Vec<u64>,
    pub(super) unmatched: u64,
    /// Whether a task of the suite itself, such as a webhook, is due but has not begun.
    due: bool,
    /// The number of changes of the journal, only for the sum of all scopes. After the reset of one scope, that sum could be the same as before.
    revision: Option<u64>,
}

/// The counts of attempts and effects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct AttemptCounts {
    pub(super) snapshot: Snapshot,
    /// The part of them that has a former name.
    pub(super) renamed: Vec<RenamedCounts>,
}

impl AttemptCounts {
    /// Reads the counts of one scope, or of all.
    pub(super) fn read(store: &Store, scope: Option<&Scope>) -> Self {
        let mut renamed = Vec::new();
        let add_renamed = |counts: &ScopeCounts| renamed.extend(counts.renamed());
        let snapshot = match scope {
            Some(scope) => store.snapshot_and(scope, add_renamed),
            None => store.total_and(add_renamed),
        };
        Self { snapshot, renamed }
    }
}

/// The subscriptions to all changes of a [`CountsSnapshot`].
#[derive(Debug)]
pub(super) struct CountChanges {
    journal: watch::Receiver<u64>,
    rules: watch::Receiver<()>,
    unmatched_requests: watch::Receiver<()>,
    due: watch::Receiver<()>,
}

impl CountSources {
    /// Takes a snapshot. Marks all changes as seen before that, so that any later change wakes the caller again.
    pub(super) fn take_snapshot(
        &self,
        scope: Option<&Scope>,
        with_rules: bool,
        changes: &mut CountChanges,
    ) -> CountsSnapshot {
        let revision = changes.mark_seen();
        let name = scope.map(Scope::as_str);
        let rules = if with_rules { self.rules.list(name) } else { Vec::new() };
        // Read this before the snapshot. A task that begins in between is in the snapshot, and one that becomes due notifies.
        let due = self
            .store
            .first_due(scope)
            .is_some_and(|(at, _)| at <= self.store.now(None));
        CountsSnapshot {
            due,
            attempts: AttemptCounts::read(&self.store, scope),
            faults: self.rules.totals(name),
            rules: rules.into_iter().map(|rule| rule.fired).collect(),
            unmatched: self.unmatched_requests.count(name),
            revision: scope.is_none().then_some(revision),
        }
    }

    pub(super) fn changes(&self) -> CountChanges {
        CountChanges {
            journal: self.store.ledger().subscribe(),
            rules: self.rules.subscribe(),
            unmatched_requests: self.unmatched_requests.subscribe(),
            due: self.store.due_changes(),
        }
    }
}

impl CountChanges {
    fn mark_seen(&mut self) -> u64 {
        self.rules.borrow_and_update();
        self.unmatched_requests.borrow_and_update();
        self.due.borrow_and_update();
        *self.journal.borrow_and_update()
    }

    /// Waits for the next change after the last snapshot.
    pub(super) async fn next(&mut self) {
        tokio::select! {
            _ = self.journal.changed() => {}
            _ = self.rules.changed() => {}
            _ = self.unmatched_requests.changed() => {}
            _ = self.due.changed() => {}
        }
    }
}

impl CountsSnapshot {
    /// Returns the number of attempts without an outcome or a fate. Adds one if a task of the suite is due but has not begun.
    pub(super) fn unfinished(&self) -> u64 {
        let mut total = Counts::default();
        for summary in self.attempts.snapshot.providers.values() {
            total.add(&summary.counts);
        }
        total.in_flight.max(total.open) + u64::from(self.due)
    }

    /// Returns whether a count is already too large and can never fall again, so that the expectation cannot hold any more.
    pub(super) fn exceeds(&self, expectation: &Expectation) -> bool {
        match expectation {
            Expectation::Count {
                subject,
                operator,
                number,
            } => subject.only_grows() && operator.wants_less(subject.count(self), *number),
            Expectation::AllFaultsFired => false,
        }
    }

    /// Returns the actual count, the expected number, and whether the expectation holds.
    pub(super) fn evaluate(&self, expectation: &Expectation) -> (u64, u64, bool) {
        match *expectation {
            Expectation::Count {
                subject,
                operator,
                number,
            } => {
                let counted = subject.count(self);
                (counted, number, operator.holds(counted, number))
            }
            Expectation::AllFaultsFired => {
                let fired = self.rules.iter().filter(|fired| **fired > 0).count() as u64;
                // Without any rule the expectation fails. Otherwise it would always pass if the rules were never armed.
                let wanted = (self.rules.len() as u64).max(1);
                (fired, wanted, fired == wanted)
            }
        }
    }
}
