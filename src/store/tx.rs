//! A transaction: a view of one world, and the commit that collects its changes.

use std::any::Any;
use std::borrow::Cow;
use std::collections::HashSet;
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::{Arc, LazyLock};

use time::{Duration, OffsetDateTime};

use super::table::{AnyObject, Object, Table, TableView, Version};
use super::world::WorldState;
use super::{Findings, ModelSessions, Scope};
use crate::ledger::summary::{EmailDetails, ModelTurn};
use crate::ledger::{Correlation, Effect, Ledger};

/// The most remarks of one sort that an attempt gets in the journal.
const MAX_NOTES: usize = 10;

/// All changes of one transaction, as one value that another backend could also write to a disk or a database.
#[derive(Clone, Default)]
pub(crate) struct Commit {
    pub(crate) changes: Vec<Change>,
    pub(crate) claims: Vec<Claim>,
    pub(crate) effects: Vec<Effect>,
    /// See [`Tx::set_input_size`].
    pub(crate) input_size: u64,
}

#[derive(Clone)]
pub(crate) struct Change {
    pub(crate) table: &'static str,
    pub(crate) partition: Arc<str>,
    pub(crate) id: Arc<str>,
    /// The new version; none if the object is removed.
    pub(crate) version: Option<Version>,
    /// The time at which the new version is due.
    pub(crate) due: Option<OffsetDateTime>,
}

#[derive(Clone)]
pub(crate) struct Claim {
    pub(crate) index: &'static str,
    pub(crate) partition: Arc<str>,
    pub(crate) value: Arc<str>,
    pub(crate) id: Arc<str>,
}

impl Commit {
    /// Returns about how many bytes the stored objects take. Only the last version of each counts.
    pub(super) fn size(&self) -> u64 {
        let mut seen = HashSet::new();
        let newest_first = self.changes.iter().rev();
        newest_first
            .filter(|change| seen.insert((change.table, &change.partition, &change.id)))
            .filter_map(|change| change.version.as_ref())
            .map(|version| version.size() + if version.keeps_input() { self.input_size } else { 0 })
            .sum()
    }

    /// Adds the changes of a later commit, without its effects.
    pub(super) fn extend(&mut self, later: Self) {
        self.changes.extend(later.changes);
        self.claims.extend(later.claims);
    }
}

/// Returns the name of the world's own partition.
#[must_use]
pub fn own_partition() -> Arc<str> {
    static NAME: LazyLock<Arc<str>> = LazyLock::new(|| "".into());
    Arc::clone(&NAME)
}

/// The attempt that a transaction commits, and what it may read outside its world.
#[derive(Clone, Copy)]
pub(crate) struct AttemptContext<'a> {
    pub(crate) id: u64,
    pub(crate) scope: &'a Scope,
    pub(crate) ledger: &'a Ledger,
    pub(crate) model_sessions: &'a ModelSessions,
}

/// A transaction in one world. Other attempts see its changes only after it was committed.
pub struct Tx<'a> {
    state: &'a mut WorldState,
    pub(crate) commit: Commit,
    pub(crate) findings: Option<Box<Findings>>,
    /// None unless it commits an attempt.
    pub(crate) attempt: Option<AttemptContext<'a>>,
    /// Whether a fault demands that each card is declined.
    pub(crate) declines_cards: bool,
    /// What new ids have in place of random letters, and how many were made.
    numbered_ids: Option<(Box<str>, u32)>,
    partition: Arc<str>,
    now: OffsetDateTime,
}

impl std::fmt::Debug for Tx<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Tx")
            .field("partition", &self.partition)
            .finish_non_exhaustive()
    }
}

impl<'a> Tx<'a> {
    pub(crate) fn new(state: &'a mut WorldState, now: OffsetDateTime) -> Self {
        Self {
            state,
            commit: Commit::default(),
            findings: None,
            attempt: None,
            declines_cards: false,
            numbered_ids: None,
            partition: own_partition(),
            now,
        }
    }

    /// Selects a partition of the world (Stripe: a connected account). The empty name selects the world's own partition.
    pub fn enter(&mut self, partition: &Arc<str>) {
        self.partition = Arc::clone(partition);
    }

    /// Returns the selected partition.
    #[must_use]
    pub fn partition(&self) -> &Arc<str> {
        &self.partition
    }

    /// Returns the time on the world's clock.
    #[must_use]
    pub fn now(&self) -> OffsetDateTime {
        self.now
    }

    /// Makes an id from the prefix and 24 random letters and digits.
    pub fn new_id(&mut self, prefix: &str) -> Arc<str> {
        let Some((number, count)) = &mut self.numbered_ids else {
            return random_id(prefix, 24);
        };
        *count += 1;
        // Programs use the start or the end of an id as an order number, so both differ from run to run.
        format!("{prefix}{number}x{count:04}x{number}").into()
    }

    /// Lets the further ids of this transaction consist of this number and a counter. No other transaction may use the number.
    pub(crate) fn number_ids(&mut self, number: &str) {
        self.numbered_ids = Some((number.into(), 0));
    }

    /// Returns the current version of an object.
    #[must_use]
    pub fn get<T: Object>(&self, id: &str) -> Option<Arc<T>> {
        let changes = self.commit.changes.iter().rev();
        let mut changes = changes.filter(|c| c.table == T::TABLE && *c.id == *id && c.partition == self.partition);
        match changes.next() {
            Some(change) => change.version.as_ref().and_then(downcast),
            None => self.table::<T>().and_then(|t| t.get(id)).and_then(downcast),
        }
    }

    /// Stores a new version of an object, and returns it.
    pub fn put<T: Object>(&mut self, object: T) -> Arc<T> {
        let object = Arc::new(object);
        self.change::<T>(object.id(), Some(object.clone()), object.due());
        object
    }

    /// Removes an object.
    pub fn remove<T: Object>(&mut self, id: &str) {
        self.change::<T>(id.into(), None, None);
    }

    /// Iterates over a table, newest first.
    pub fn list<T: Object>(&self) -> impl DoubleEndedIterator<Item = Arc<T>> + '_ {
        let rows = self.view::<T>().rows((Unbounded, Unbounded));
        rows.rev().filter_map(downcast)
    }

    /// Iterates, newest first, over the objects that are older than the one with this id; none if there is no such object.
    #[must_use]
    pub fn older<'t, T: Object>(&'t self, id: &str) -> Option<impl Iterator<Item = Arc<T>> + use<'t, 'a, T>> {
        let view = self.view::<T>();
        let position = view.position(id)?;
        Some(view.rows((Unbounded, Excluded(position))).rev().filter_map(downcast))
    }

    /// Iterates, oldest first, over the objects that are newer than the one with this id; none if there is no such object.
    #[must_use]
    pub fn newer<'t, T: Object>(&'t self, id: &str) -> Option<impl Iterator<Item = Arc<T>> + use<'t, 'a, T>> {
        let view = self.view::<T>();
        let position = view.position(id)?;
        Some(view.rows((Excluded(position), Unbounded)).filter_map(downcast))
    }

    /// Lists the objects of a table that this transaction changed, each with its newest version, or none if it was removed.
    #[must_use]
    pub fn changed<T: Object>(&self) -> Vec<(Arc<str>, Option<Arc<T>>)> {
        let mut changed: Vec<(Arc<str>, Option<Arc<T>>)> = Vec::new();
        let changes = self.commit.changes.iter();
        for change in changes.filter(|c| c.table == T::TABLE && c.partition == self.partition) {
            let version = change.version.as_ref().and_then(downcast);
            match changed.iter_mut().find(|(id, _)| *id == change.id) {
                Some((_, known)) => *known = version,
                None => changed.push((Arc::clone(&change.id), version)),
            }
        }
        changed
    }

    /// Iterates over the objects of a table that are due now, in all partitions, the earliest first, without the changes of this
    /// transaction. Each item is the due time, the partition and the object.
    pub fn due<T: Object>(&self) -> impl Iterator<Item = (OffsetDateTime, Arc<str>, Arc<T>)> + '_ {
        let due = self.state.due_queue().due(T::TABLE, self.now);
        due.filter_map(|(at, partition, id)| {
            let object = downcast(self.state.table(T::TABLE, partition)?.get(id)?)?;
            Some((at, Arc::clone(partition), object))
        })
    }

    /// Removes the oldest objects of a table until at most this many are left.
    pub fn trim<T: Object>(&mut self, most: usize) {
        let Some(table) = self.table::<T>() else {
            return;
        };
        let changes = self.commit.changes.iter();
        let changes = changes.filter(|c| c.table == T::TABLE && c.partition == self.partition);
        let fresh = changes
            .filter(|c| c.version.is_some() && table.get(&c.id).is_none())
            .count();
        let over = (table.len() + fresh).saturating_sub(most);
        let oldest: Vec<_> = table.ids().take(over).cloned().collect();
        for id in oldest {
            self.change::<T>(id, None, None);
        }
    }

    /// Sets about how many bytes of the request stay in memory with each object that has [`Object::KEEPS_INPUT`].
    pub fn set_input_size(&mut self, bytes: usize) {
        self.commit.input_size = bytes as u64;
    }

    /// Reserves a value in a unique index for an object.
    ///
    /// # Errors
    ///
    /// Returns the id of the object that already holds the value.
    pub fn claim(&mut self, index: &'static str, value: &str, id: &str) -> Result<(), Arc<str>> {
        if let Some(holder) = self.holder(index, value) {
            return Err(holder);
        }
        let (partition, value, id) = (Arc::clone(&self.partition), value.into(), id.into());
        self.commit.claims.push(Claim {
            index,
            partition,
            value,
            id,
        });
        Ok(())
    }

    /// Returns the id of the object that holds a value in a unique index.
    #[must_use]
    pub fn holder(&self, index: &'static str, value: &str) -> Option<Arc<str>> {
        let mut own = self.commit.claims.iter();
        own.find(|c| c.index == index && *c.value == *value && c.partition == self.partition)
            .map(|c| Arc::clone(&c.id))
            .or_else(|| self.state.unique(index, &self.partition)?.get(value).cloned())
    }

    /// Adds an effect, which makes the attempt accepted.
    pub fn effect(&mut self, kind: impl Into<Cow<'static, str>>, id: &str) {
        self.effects(kind, id, 1);
    }

    /// Adds several effects of one kind.
    pub fn effects(&mut self, kind: impl Into<Cow<'static, str>>, id: &str, count: u64) {
        let (kind, id) = (kind.into(), id.into());
        self.commit.effects.push(Effect { kind, id, count });
    }

    /// Records a write that found things as it wanted them. The attempt is accepted, but has no effect and is no duplicate.
    pub(crate) fn unchanged(&mut self, kind: impl Into<Cow<'static, str>>, id: &str) {
        let (kind, id) = (kind.into(), id.into());
        self.findings().unchanged.push(Effect { kind, id, count: 1 });
    }

    /// Records that an earlier effect no longer counts for a drill, as an item of an invoice that is voided.
    pub(crate) fn cancels(&mut self, id: &str) {
        self.findings().cancels.push(id.to_owned());
    }

    /// Marks a part of the request that the mock does not understand, such as "the filter `view`". A drill whose result may depend on it is
    /// inconclusive.
    pub(crate) fn unmodelled(&mut self, what: impl Into<String>) {
        add_note(&mut self.findings().unmodelled, what.into());
    }

    /// Adds a remark to the journal.
    pub(crate) fn note(&mut self, text: impl Into<String>) {
        add_note(&mut self.findings().notes, text.into());
    }

    /// Records an email whose content is not in the request, such as a sent draft. Its hashes replace those of the request.
    pub(crate) fn sent_stored_email(&mut self, email: EmailDetails, correlations: Vec<Correlation>) {
        self.findings().emails.push(email);
        self.findings().correlations.extend(correlations);
    }

    /// Records what the scripted model did with the tools that it was offered.
    pub(crate) fn describe_model_turn(&mut self, turn: ModelTurn) {
        self.findings().model_turn = Some(turn);
    }

    fn findings(&mut self) -> &mut Findings {
        self.findings.get_or_insert_default()
    }

    /// Discards all changes so far.
    pub fn discard(&mut self) {
        self.commit = Commit::default();
        if let Some(findings) = &mut self.findings {
            findings.discard_results();
        }
    }

    /// Returns whether the provider took the request: it has an effect, or needed none.
    pub(crate) fn is_accepted(&self) -> bool {
        self.has_effects() || self.findings.as_ref().is_some_and(|found| !found.unchanged.is_empty())
    }

    /// Returns whether the transaction has an effect, so that the attempt is accepted.
    #[must_use]
    pub fn has_effects(&self) -> bool {
        !self.commit.effects.is_empty()
    }

    /// Returns the reservation of a key, if there is one.
    pub(crate) fn reserved(&self, value: &str) -> Option<&super::KeyReservation> {
        self.state.reservations(&self.partition)?.get(value)
    }

    /// Reserves a key for an attempt at once, not with the commit.
    pub(crate) fn reserve(&mut self, value: &Arc<str>, reserved: super::KeyReservation) {
        let partition = Arc::clone(&self.partition);
        self.state.reserve(partition, Arc::clone(value), reserved);
    }

    /// Removes a key's reservation if it belongs to the attempt, and returns whether it did.
    pub(crate) fn release_key(&mut self, value: &str, attempt: u64) -> bool {
        let partition = Arc::clone(&self.partition);
        self.state.release_key(&partition, value, attempt)
    }

    /// Returns whether at least this duration has passed on the world's clock.
    #[must_use]
    pub fn passed(&self, since: OffsetDateTime, duration: Duration) -> bool {
        self.now - since >= duration
    }

    fn change<T: Object>(&mut self, id: Arc<str>, version: Option<Version>, due: Option<OffsetDateTime>) {
        let partition = Arc::clone(&self.partition);
        self.commit.changes.push(Change {
            table: T::TABLE,
            partition,
            id,
            version,
            due,
        });
    }

    fn table<T: Object>(&self) -> Option<&Table> {
        self.state.table(T::TABLE, &self.partition)
    }

    /// Returns a table with the changes of this transaction.
    fn view<T: Object>(&self) -> TableView<'_> {
        let changes = self.commit.changes.iter();
        let changes = changes.filter(|c| c.table == T::TABLE && c.partition == self.partition);
        TableView::new(self.table::<T>(), changes.map(|c| (&c.id, c.version.as_ref())))
    }
}

fn add_note(notes: &mut Vec<String>, note: String) {
    if notes.len() < MAX_NOTES && !notes.contains(&note) {
        notes.push(note);
    }
}

/// Makes an id from a prefix and this many random letters and digits.
pub(crate) fn random_id(prefix: &str, length: usize) -> Arc<str> {
    let mut id = String::with_capacity(prefix.len() + length);
    id.push_str(prefix);
    id.extend(std::iter::repeat_with(fastrand::alphanumeric).take(length));
    add_digit(&mut id, prefix.len());
    id.into()
}

/// Makes sure that a long random text, which begins at this position, has a digit. By that a drill tells an id from a word.
pub(crate) fn add_digit(text: &mut String, start: usize) {
    let random = &text.as_bytes()[start..];
    if random.len() >= 8 && !random.iter().any(u8::is_ascii_digit) {
        text.pop();
        text.push(fastrand::digit(10));
    }
}

fn downcast<T: Object>(version: impl std::borrow::Borrow<Version>) -> Option<Arc<T>> {
    let version: Arc<dyn Any + Send + Sync> = Arc::<dyn AnyObject>::clone(version.borrow());
    version.downcast().ok()
}
