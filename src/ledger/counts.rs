//! Counts of attempts and effects. They are updated with every event and never evicted.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use foldhash::HashMap;
use serde::Serialize;
use sha2::{Digest, Sha256};

use super::seen::SeenHashes;
use super::{Class, Fate, FormerName, Outcome, RenamedCounts};

/// A hash of 128 bits.
pub type Hash = [u8; 16];

/// Hashes a list of parts with SHA-256, for ids that stay the same in every release. Each part is hashed with its length, so that different lists have different hashes.
#[must_use]
pub fn hash<'a>(parts: impl IntoIterator<Item = &'a [u8]>) -> Hash {
    let mut sha = Sha256::new();
    for part in parts {
        sha.update((part.len() as u64).to_le_bytes());
        sha.update(part);
    }
    let digest = sha.finalize();
    let mut hash = [0; 16];
    hash.copy_from_slice(&digest[..16]);
    hash
}

/// The numbers of attempts by outcome and by fate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[expect(missing_docs, reason = "each field is the count of the word it is named after")]
pub struct Counts {
    pub received: u64,
    pub accepted: u64,
    pub replayed: u64,
    pub refused: u64,
    pub read: u64,
    pub failed: u64,
    pub incomplete: u64,
    pub unknown: u64,
    pub in_flight: u64,
    pub answered: u64,
    pub withheld: u64,
    pub lost: u64,
    pub open: u64,
    pub duplicates: u64,
}

impl Counts {
    fn outcome(&mut self, outcome: Outcome) -> &mut u64 {
        match outcome {
            Outcome::Accepted => &mut self.accepted,
            Outcome::Replayed => &mut self.replayed,
            Outcome::Refused => &mut self.refused,
            Outcome::Read => &mut self.read,
            Outcome::Failed => &mut self.failed,
            Outcome::Incomplete => &mut self.incomplete,
            Outcome::Unknown => &mut self.unknown,
        }
    }

    fn fate(&mut self, fate: Fate) -> &mut u64 {
        match fate {
            Fate::Answered => &mut self.answered,
            Fate::Withheld => &mut self.withheld,
            Fate::Lost => &mut self.lost,
        }
    }

    /// Returns the number of attempts with this outcome.
    #[must_use]
    pub fn with_outcome(mut self, outcome: Outcome) -> u64 {
        *self.outcome(outcome)
    }

    /// Returns the number of attempts with this fate.
    #[must_use]
    pub fn with_fate(mut self, fate: Fate) -> u64 {
        *self.fate(fate)
    }

    /// Adds other counts to these, field by field.
    pub fn add(&mut self, other: &Self) {
        self.received += other.received;
        self.in_flight += other.in_flight;
        self.open += other.open;
        self.duplicates += other.duplicates;
        for outcome in Outcome::ALL {
            *self.outcome(outcome) += other.with_outcome(outcome);
        }
        for fate in Fate::ALL {
            *self.fate(fate) += other.with_fate(fate);
        }
    }

    /// Returns whether the sums are right: every received attempt has an outcome or is in flight, and has a fate or is open.
    #[must_use]
    pub fn balanced(&self) -> bool {
        let with_outcome: u64 = Outcome::ALL.map(|outcome| self.with_outcome(outcome)).iter().sum();
        let with_fate: u64 = Fate::ALL.map(|fate| self.with_fate(fate)).iter().sum();
        self.received == with_outcome + self.in_flight && self.received == with_fate + self.open
    }
}

/// An object that exists because of an accepted attempt, or a change of one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Effect {
    /// The kind: `charge` for a new object, `charge_capture` for a change of an existing one.
    pub kind: Cow<'static, str>,
    /// The id of the object.
    pub id: Arc<str>,
    /// The number of objects. Always one, except for mail recipients and database rows.
    pub count: u64,
}

/// A value by which repeated attempts are recognized.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Correlation {
    /// The source of the value: `message-id`, `content`, `parameters`, …
    pub by: &'static str,
    /// The value's hash. The provider's name is a part of it, because all providers of a scope are compared.
    pub hash: Hash,
}

/// The counts of one provider, as `/_stats` shows them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ProviderCounts {
    /// The guarantee that the provider gives for a key.
    pub class: Class,
    /// The sum over all operations.
    #[serde(flatten)]
    pub counts: Counts,
    /// The duplicates, by the value that revealed them.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub duplicates_by: BTreeMap<&'static str, u64>,
    /// The effects by kind.
    pub effects: BTreeMap<Cow<'static, str>, u64>,
    /// The counts of each operation.
    pub operations: BTreeMap<Arc<str>, Counts>,
}

impl ProviderCounts {
    /// Creates empty counts for a provider.
    #[must_use]
    pub fn new(class: Class) -> Self {
        Self {
            class,
            counts: Counts::default(),
            duplicates_by: BTreeMap::new(),
            effects: BTreeMap::new(),
            operations: BTreeMap::new(),
        }
    }

    fn add(&mut self, operation: &OperationCounts) {
        self.counts.add(&operation.counts);
        for (by, n) in &operation.duplicates_by {
            *self.duplicates_by.entry(by).or_default() += n;
        }
        for (kind, n) in &operation.effects {
            *self.effects.entry(kind.clone()).or_default() += n;
        }
        self.operations
            .entry(operation.name.into())
            .or_default()
            .add(&operation.counts);
    }
}

/// The counts of one operation in one scope, for attempts with the same former name. All other counts are sums of these.
#[derive(Debug)]
struct OperationCounts {
    provider: &'static str,
    class: Class,
    name: &'static str,
    former: Option<FormerName>,
    counts: Counts,
    duplicates_by: BTreeMap<&'static str, u64>,
    effects: BTreeMap<Cow<'static, str>, u64>,
}

impl OperationCounts {
    fn correlate(&mut self, seen: &mut SeenHashes, correlations: &[Correlation]) -> Option<&'static str> {
        let mut repeated = None;
        for correlation in correlations {
            if !seen.insert(correlation.hash) && repeated.is_none() {
                repeated = Some(correlation.by);
            }
        }
        self.counts.duplicates += u64::from(repeated.is_some());
        if correlations.len() > 1 || self.class == Class::KeyAdvisory {
            for correlation in correlations {
                self.duplicates_by.entry(correlation.by).or_default();
            }
            if let Some(by) = repeated {
                *self.duplicates_by.entry(by).or_default() += 1;
            }
        }
        repeated
    }
}

/// An attempt that lacks its outcome, its fate, or both.
#[derive(Debug)]
struct OpenAttempt {
    /// The index in [`ScopeCounts::operations`].
    operation: usize,
    has_outcome: bool,
    has_fate: bool,
}

/// The counts of one scope.
///
/// Only the store changes them, under the lock of the scope's world. So a count and the object that it counts change together.
#[derive(Debug, Default)]
pub struct ScopeCounts {
    operations: Vec<OperationCounts>,
    /// The index in `operations`, by the names of provider and operation, and the former name.
    by_name: HashMap<(&'static str, &'static str, Option<FormerName>), usize>,
    open_attempts: HashMap<u64, OpenAttempt>,
    seen: SeenHashes,
}

impl ScopeCounts {
    /// Counts the arrival of an attempt.
    pub fn begin(&mut self, id: u64, provider: &'static str, class: Class, operation: &'static str) {
        self.begin_renamed(id, provider, class, operation, None);
    }

    /// Counts the arrival of an attempt that may have a former name.
    pub(crate) fn begin_renamed(
        &mut self,
        id: u64,
        provider: &'static str,
        class: Class,
        operation: &'static str,
        former: Option<FormerName>,
    ) {
        let operation = *self.by_name.entry((provider, operation, former)).or_insert_with(|| {
            self.operations.push(OperationCounts {
                provider,
                class,
                name: operation,
                former,
                counts: Counts::default(),
                duplicates_by: BTreeMap::new(),
                effects: BTreeMap::new(),
            });
            self.operations.len() - 1
        });
        let counts = &mut self.operations[operation].counts;
        counts.received += 1;
        counts.in_flight += 1;
        counts.open += 1;
        let attempt = OpenAttempt {
            operation,
            has_outcome: false,
            has_fate: false,
        };
        self.open_attempts.insert(id, attempt);
    }

    /// Counts the outcome of an attempt, with its effects. Returns `None` if the attempt already had an outcome.
    pub fn decide(
        &mut self,
        id: u64,
        outcome: Outcome,
        effects: &[Effect],
        correlations: &[Correlation],
    ) -> Option<OutcomeResult> {
        let attempt = self.open_attempts.get_mut(&id).filter(|attempt| !attempt.has_outcome)?;
        attempt.has_outcome = true;
        let operation = &mut self.operations[attempt.operation];
        if attempt.has_fate {
            self.open_attempts.remove(&id);
        }
        operation.counts.in_flight -= 1;
        *operation.counts.outcome(outcome) += 1;
        for effect in effects {
            *operation.effects.entry(effect.kind.clone()).or_default() += effect.count;
        }
        let duplicate = match outcome {
            Outcome::Accepted => operation.correlate(&mut self.seen, correlations),
            _ => None,
        };
        Some(OutcomeResult { duplicate })
    }

    /// Counts the fate of an attempt. Returns `false` if the attempt already had a fate.
    pub fn finish(&mut self, id: u64, fate: Fate) -> bool {
        let Some(attempt) = self.open_attempts.get_mut(&id).filter(|attempt| !attempt.has_fate) else {
            return false;
        };
        attempt.has_fate = true;
        let counts = &mut self.operations[attempt.operation].counts;
        if attempt.has_outcome {
            self.open_attempts.remove(&id);
        }
        counts.open -= 1;
        *counts.fate(fate) += 1;
        true
    }

    /// Saves the correlation values of an accepted attempt, and counts it as a duplicate if an earlier one had one of them. Returns the source
    /// of the first such value.
    pub fn correlate(
        &mut self,
        provider: &'static str,
        operation: &'static str,
        correlations: &[Correlation],
    ) -> Option<&'static str> {
        let index = *self.by_name.get(&(provider, operation, None))?;
        self.operations[index].correlate(&mut self.seen, correlations)
    }

    /// Where an attempt has several values from one source, such as one for each recipient, moves one that was seen before to their front.
    /// The journal shows the first of each source, and with that one a reader finds the earlier attempt.
    pub(crate) fn put_repeated_first(&self, correlations: &mut [Correlation]) {
        let sources = correlations.chunk_by_mut(|one, other| one.by == other.by);
        for values in sources.filter(|values| values.len() > 1) {
            if let Some(repeated) = values.iter().position(|value| self.seen.contains(value.hash)) {
                values.swap(0, repeated);
            }
        }
    }

    /// Returns about how many bytes the counts and the correlation values take.
    #[must_use]
    pub fn size(&self) -> u64 {
        const OPERATION_SIZE: u64 = 1_536;
        self.operations.len() as u64 * OPERATION_SIZE + self.seen.size()
    }

    /// Returns whether no attempt was counted.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.operations.is_empty()
    }

    /// Returns the counts by provider.
    #[must_use]
    pub fn summaries(&self) -> BTreeMap<Arc<str>, ProviderCounts> {
        let mut providers = BTreeMap::new();
        self.add_to(&mut providers);
        providers
    }

    /// Iterates over the counts of the attempts that have a former name.
    pub(crate) fn renamed(&self) -> impl Iterator<Item = RenamedCounts> {
        self.operations.iter().filter_map(|operation| {
            Some(RenamedCounts {
                provider: operation.provider,
                operation: operation.name,
                former: operation.former?,
                counts: operation.counts,
                effects: operation.effects.clone(),
            })
        })
    }

    /// Adds the counts to those of other scopes.
    pub fn add_to(&self, providers: &mut BTreeMap<Arc<str>, ProviderCounts>) {
        for operation in &self.operations {
            let sum = providers.entry(operation.provider.into());
            sum.or_insert_with(|| ProviderCounts::new(operation.class))
                .add(operation);
        }
    }
}

/// The result of [`ScopeCounts::decide`].
#[derive(Clone, Copy, Debug)]
pub struct OutcomeResult {
    /// The source of the value that the attempt shares with an earlier accepted one, if it is a duplicate.
    pub duplicate: Option<&'static str>,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn scope_counts() -> (ScopeCounts, &'static str, &'static str) {
        (ScopeCounts::default(), "stripe", "charges.create")
    }

    #[test]
    fn outcome_and_fate_are_counted_once_whatever_is_said_again() {
        let (mut scope_counts, provider, operation) = scope_counts();
        scope_counts.begin(1, provider, Class::KeyEnforced, operation);
        assert!(scope_counts.decide(1, Outcome::Accepted, &[], &[]).is_some());
        assert!(scope_counts.decide(1, Outcome::Failed, &[], &[]).is_none());
        assert!(scope_counts.finish(1, Fate::Withheld));
        assert!(!scope_counts.finish(1, Fate::Answered));
        let counts = scope_counts.summaries()["stripe"].counts;
        assert_eq!((counts.received, counts.accepted, counts.failed), (1, 1, 0));
        assert_eq!((counts.withheld, counts.answered, counts.open), (1, 0, 0));
        assert!(counts.balanced());
        assert!(scope_counts.open_attempts.is_empty());
    }

    #[test]
    fn a_fate_may_come_before_the_outcome() {
        let (mut scope_counts, provider, operation) = scope_counts();
        scope_counts.begin(1, provider, Class::KeyEnforced, operation);
        assert!(scope_counts.finish(1, Fate::Lost));
        let counts = scope_counts.summaries()["stripe"].counts;
        assert_eq!((counts.in_flight, counts.open, counts.lost), (1, 0, 1));
        assert!(scope_counts.decide(1, Outcome::Accepted, &[], &[]).is_some());
        let counts = scope_counts.summaries()["stripe"].counts;
        assert_eq!((counts.in_flight, counts.accepted), (0, 1));
        assert!(counts.balanced());
    }

    #[test]
    fn a_duplicate_counts_once_and_by_the_first_value_that_repeats() {
        let (mut scope_counts, provider, operation) = scope_counts();
        let values = |id: u8, content: u8| {
            [
                Correlation {
                    by: "message-id",
                    hash: [id; 16],
                },
                Correlation {
                    by: "content",
                    hash: [content; 16],
                },
            ]
        };
        for (id, values) in [(1, values(1, 2)), (2, values(1, 2)), (3, values(3, 2))] {
            scope_counts.begin(id, provider, Class::KeyAdvisory, operation);
            scope_counts.decide(id, Outcome::Accepted, &[], &values);
        }
        let summary = &scope_counts.summaries()["stripe"];
        assert_eq!(summary.counts.duplicates, 2);
        assert_eq!(summary.duplicates_by["message-id"], 1);
        assert_eq!(summary.duplicates_by["content"], 1);
    }

    #[test]
    fn what_was_not_accepted_is_never_a_duplicate_nor_makes_one() {
        let (mut scope_counts, provider, operation) = scope_counts();
        let value = [Correlation {
            by: "parameters",
            hash: [1; 16],
        }];
        for (id, outcome) in [(1, Outcome::Refused), (2, Outcome::Replayed), (3, Outcome::Accepted)] {
            scope_counts.begin(id, provider, Class::KeyEnforced, operation);
            scope_counts.decide(id, outcome, &[], &value);
        }
        assert_eq!(scope_counts.summaries()["stripe"].counts.duplicates, 0);
    }
}
