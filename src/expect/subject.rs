//! The subjects that can be counted, and their counts.

use std::fmt;

use super::snapshot::{AttemptCounts, CountsSnapshot};
use crate::ledger::{Counts, Entry, Fate, FormerName, Outcome, RenamedCounts};
use crate::store::Snapshot;

/// The subject that an expectation counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    /// Attempts: of one operation, of one provider, or of all.
    Attempts {
        /// The provider.
        provider: Option<&'static str>,
        /// The operation. Only together with a provider.
        operation: Option<&'static str>,
        /// The attempts to count.
        tally: Tally,
    },
    /// Effects of one kind: at one provider, or at all providers.
    Effects {
        /// The provider.
        provider: Option<&'static str>,
        /// The kind.
        kind: &'static str,
    },
    /// Requests that match no provider.
    Unmatched,
    /// Rules that may still fire.
    FaultsArmed,
    /// The number of times that any rule fired.
    FaultsFired,
}

/// The attempts that are counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tally {
    /// All attempts.
    Received,
    /// Attempts with this outcome.
    Outcome(Outcome),
    /// Attempts without an outcome yet.
    InFlight,
    /// Attempts with this fate.
    Fate(Fate),
    /// Attempts without a fate yet.
    Open,
    /// Accepted attempts that repeat an earlier one.
    Duplicates,
}

impl Tally {
    /// Iterates over all variants, in the order in which `/_stats` shows them.
    pub fn all() -> impl Iterator<Item = Self> {
        let outcomes = Outcome::ALL.map(Self::Outcome);
        let fates = Fate::ALL.map(Self::Fate);
        let outcomes = [Self::Received].into_iter().chain(outcomes).chain([Self::InFlight]);
        outcomes.chain(fates).chain([Self::Open, Self::Duplicates])
    }

    /// Returns the word that users see.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Received => "received",
            Self::Outcome(outcome) => outcome.as_str(),
            Self::InFlight => "in_flight",
            Self::Fate(fate) => fate.as_str(),
            Self::Open => "open",
            Self::Duplicates => "duplicates",
        }
    }

    fn count(self, counts: &Counts) -> u64 {
        match self {
            Self::Received => counts.received,
            Self::Outcome(Outcome::Accepted) => counts.accepted,
            Self::Outcome(Outcome::Replayed) => counts.replayed,
            Self::Outcome(Outcome::Refused) => counts.refused,
            Self::Outcome(Outcome::Read) => counts.read,
            Self::Outcome(Outcome::Failed) => counts.failed,
            Self::Outcome(Outcome::Incomplete) => counts.incomplete,
            Self::Outcome(Outcome::Unknown) => counts.unknown,
            Self::InFlight => counts.in_flight,
            Self::Fate(Fate::Answered) => counts.answered,
            Self::Fate(Fate::Withheld) => counts.withheld,
            Self::Fate(Fate::Lost) => counts.lost,
            Self::Open => counts.open,
            Self::Duplicates => counts.duplicates,
        }
    }

    /// Returns whether an attempt is counted if it has this outcome.
    fn counts(self, entry: &Entry, actual: Option<Outcome>) -> bool {
        match self {
            Self::Received => true,
            Self::Outcome(outcome) => actual == Some(outcome),
            Self::InFlight => entry.outcome.is_none(),
            Self::Fate(fate) => entry.fate == Some(fate),
            Self::Open => entry.fate.is_none(),
            Self::Duplicates => entry.duplicate.is_some(),
        }
    }
}

impl Subject {
    /// Returns the count.
    pub(super) fn count(&self, current: &CountsSnapshot) -> u64 {
        match *self {
            Self::Unmatched => current.unmatched,
            Self::FaultsArmed => current.faults.armed,
            Self::FaultsFired => current.faults.fired,
            Self::Attempts { .. } | Self::Effects { .. } => self.count_in(&current.attempts),
        }
    }

    /// Returns the count of attempts or effects. 0 for everything else.
    pub(super) fn count_in(&self, attempts: &AttemptCounts) -> u64 {
        let renamed = attempts.renamed.iter().map(|part| self.count_only_by_former_name(part));
        self.count_by_current_name(&attempts.snapshot) + renamed.sum::<u64>()
    }

    /// Returns how many these attempts add under their former name, beyond those that today's names have counted.
    fn count_only_by_former_name(&self, part: &RenamedCounts) -> u64 {
        if !self.is_named_formerly(part.provider, &part.former) {
            return 0;
        }
        let former_counts = part.former.counts(part.counts);
        let (today, formerly) = match *self {
            Self::Attempts { tally, .. } => (tally.count(&part.counts), tally.count(&former_counts)),
            Self::Effects { kind, .. } => {
                let today = part.effects.get(kind).copied().unwrap_or(0);
                match part.former.effect {
                    Some(effect) if effect == kind => (today, former_counts.accepted),
                    Some(_) => (today, 0),
                    None => (today, today),
                }
            }
            Self::Unmatched | Self::FaultsArmed | Self::FaultsFired => (0, 0),
        };
        if self.is_named(part.provider, part.operation) {
            formerly.saturating_sub(today)
        } else {
            formerly
        }
    }

    fn count_by_current_name(&self, snapshot: &Snapshot) -> u64 {
        let providers = &snapshot.providers;
        match *self {
            Self::Attempts {
                provider,
                operation,
                tally,
            } => match (provider, operation) {
                (None, _) => providers.values().map(|summary| tally.count(&summary.counts)).sum(),
                (Some(provider), None) => providers.get(provider).map_or(0, |s| tally.count(&s.counts)),
                (Some(provider), Some(operation)) => providers
                    .get(provider)
                    .and_then(|summary| summary.operations.get(operation))
                    .map_or(0, |counts| tally.count(counts)),
            },
            Self::Effects { provider, kind } => providers
                .iter()
                .filter(|(name, _)| provider.is_none_or(|provider| provider == &***name))
                .filter_map(|(_, summary)| summary.effects.get(kind))
                .sum(),
            Self::Unmatched | Self::FaultsArmed | Self::FaultsFired => 0,
        }
    }

    /// Returns whether the count can never fall again, except by a reset.
    pub(super) fn only_grows(&self) -> bool {
        match self {
            Self::Attempts { tally, .. } => !matches!(tally, Tally::InFlight | Tally::Open),
            Self::Effects { .. } | Self::Unmatched => true,
            Self::FaultsArmed | Self::FaultsFired => false,
        }
    }

    /// Returns whether an attempt is counted.
    pub(super) fn counts(&self, entry: &Entry) -> bool {
        let is_named = self.is_named(entry.arrival.provider, entry.arrival.operation);
        let former = self.former_name_of(entry);
        let former_outcome = former
            .zip(entry.outcome)
            .map(|(former, outcome)| former.outcome(outcome));
        match *self {
            Self::Attempts { tally, .. } => {
                (is_named && tally.counts(entry, entry.outcome))
                    || (former.is_some() && tally.counts(entry, former_outcome))
            }
            Self::Effects { kind, .. } => {
                let has_effect = entry.effects.iter().any(|effect| effect.kind == kind);
                let had_effect = |former: &FormerName| match former.effect {
                    Some(effect) => effect == kind && former_outcome == Some(Outcome::Accepted),
                    None => has_effect,
                };
                (is_named && has_effect) || former.is_some_and(had_effect)
            }
            Self::FaultsFired => !entry.fired.is_empty(),
            Self::Unmatched | Self::FaultsArmed => false,
        }
    }

    /// Returns whether an attempt is not counted, but may help to explain why the count is too small.
    pub(super) fn may_explain(&self, entry: &Entry) -> bool {
        let is_read = entry.outcome == Some(Outcome::Read);
        match self {
            Self::Attempts {
                tally: Tally::Received | Tally::Duplicates,
                ..
            } => false,
            Self::Attempts {
                tally: Tally::Outcome(Outcome::Read),
                ..
            } => self.concerns(entry) && !is_read,
            Self::Attempts { .. } | Self::Effects { .. } => self.concerns(entry) && !is_read && !self.counts(entry),
            Self::Unmatched | Self::FaultsArmed | Self::FaultsFired => false,
        }
    }

    fn concerns(&self, entry: &Entry) -> bool {
        self.is_named(entry.arrival.provider, entry.arrival.operation) || self.former_name_of(entry).is_some()
    }

    /// Returns the former name of an attempt, if the subject uses it.
    fn former_name_of<'e>(&self, entry: &'e Entry) -> Option<&'e FormerName> {
        let former = entry.former_name()?;
        self.is_named_formerly(entry.arrival.provider, former).then_some(former)
    }

    /// Returns whether the subject includes this operation of this provider.
    fn is_named(&self, actual_provider: &str, actual_operation: &str) -> bool {
        let matches = |expected: Option<&str>, actual: &str| expected.is_none_or(|expected| expected == actual);
        match *self {
            Self::Attempts {
                provider, operation, ..
            } => matches(provider, actual_provider) && matches(operation, actual_operation),
            Self::Effects { provider, .. } => matches(provider, actual_provider),
            Self::Unmatched | Self::FaultsArmed | Self::FaultsFired => false,
        }
    }

    /// Returns whether the subject includes this former name. The sums of today's providers and the totals stay those of `/_stats`.
    fn is_named_formerly(&self, actual_provider: &str, former: &FormerName) -> bool {
        match *self {
            Self::Attempts {
                provider, operation, ..
            } => {
                let is_sum = operation.is_none() && provider.is_none_or(|provider| provider == actual_provider);
                !is_sum && former.is(provider, operation)
            }
            Self::Effects { provider, .. } => former.is(provider, None),
            Self::Unmatched | Self::FaultsArmed | Self::FaultsFired => false,
        }
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (provider, operation, subject) = match *self {
            Self::Attempts {
                provider,
                operation,
                tally,
            } => (provider, operation, tally.as_str()),
            Self::Effects { provider, kind } => (provider, None, kind),
            Self::Unmatched => (None, None, "unmatched"),
            Self::FaultsArmed => (Some("faults"), None, "armed"),
            Self::FaultsFired => (Some("faults"), None, "fired"),
        };
        for part in [provider, operation].into_iter().flatten() {
            write!(f, "{part}.")?;
        }
        f.write_str(subject)
    }
}
