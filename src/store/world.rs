//! A world, the state of one scope: plain data behind one mutex.

use std::sync::Arc;

use foldhash::{HashMap, HashMapExt as _};
use parking_lot::{Mutex, MutexGuard};
use time::{Duration, OffsetDateTime};
use tokio_util::sync::CancellationToken;

use super::due_queue::DueQueue;
use super::memory::{Eviction, Memory, STEP};
use super::table::Table;
use super::timers::Timers;
use super::tx::{Commit, Tx};
use super::{InitialState, Scope, Snapshot};
use crate::blocking;
use crate::ledger::ScopeCounts;

/// The reservation of a key by an attempt that is in progress.
#[derive(Clone, Debug)]
pub(crate) struct KeyReservation {
    pub(crate) attempt: u64,
    pub(crate) fingerprint: crate::ledger::Hash,
    pub(crate) endpoint: Arc<str>,
}

type Partitioned<V> = HashMap<Arc<str>, HashMap<Arc<str>, V>>;

pub(crate) struct WorldState {
    pub(crate) generation: u64,
    pub(crate) since: OffsetDateTime,
    pub(crate) clock: Duration,
    pub(crate) counts: ScopeCounts,
    /// Cancelled by the next reset, which ends all holds and hangs. In an `Arc`, because cloning a token takes a lock.
    pub(super) world_reset: Arc<CancellationToken>,
    tables: HashMap<&'static str, HashMap<Arc<str>, Table>>,
    uniques: HashMap<&'static str, Partitioned<Arc<str>>>,
    reservations: Partitioned<KeyReservation>,
    due_queue: DueQueue,
    /// Whether any object was changed since the last reset.
    touched: bool,
    /// About how many bytes the objects take.
    size: u64,
    /// The part of this state in the sum that [`Memory`] keeps.
    accounted: u64,
}

impl WorldState {
    pub(super) fn new(generation: u64) -> Self {
        Self {
            generation,
            since: OffsetDateTime::now_utc(),
            clock: Duration::ZERO,
            counts: ScopeCounts::default(),
            world_reset: Arc::default(),
            tables: HashMap::new(),
            uniques: HashMap::new(),
            reservations: HashMap::new(),
            due_queue: DueQueue::default(),
            touched: false,
            size: 0,
            accounted: 0,
        }
    }

    pub(crate) fn table(&self, name: &str, partition: &str) -> Option<&Table> {
        self.tables.get(name)?.get(partition)
    }

    pub(crate) fn unique(&self, index: &str, partition: &str) -> Option<&HashMap<Arc<str>, Arc<str>>> {
        self.uniques.get(index)?.get(partition)
    }

    /// Returns the number of objects.
    pub(super) fn len(&self) -> usize {
        let tables = self.tables.values().flat_map(HashMap::values);
        tables.map(Table::len).sum()
    }

    pub(super) fn due_queue(&self) -> &DueQueue {
        &self.due_queue
    }

    pub(crate) fn reservations(&self, partition: &str) -> Option<&HashMap<Arc<str>, KeyReservation>> {
        self.reservations.get(partition)
    }

    pub(crate) fn reserve(&mut self, partition: Arc<str>, value: Arc<str>, reserved: KeyReservation) {
        self.reservations.entry(partition).or_default().insert(value, reserved);
    }

    pub(crate) fn release_key(&mut self, partition: &str, value: &str, attempt: u64) -> bool {
        let Some(values) = self.reservations.get_mut(partition) else {
            return false;
        };
        let is_own = values
            .get(value)
            .is_some_and(|reservation| reservation.attempt == attempt);
        if is_own {
            values.remove(value);
        }
        is_own
    }

    /// Applies a commit. New objects go to the end of their tables, at this position or a later one.
    pub(super) fn apply(&mut self, commit: Commit, position: u64) {
        // The event and the key that follow a changed object keep its whole version, however small the change was.
        let mut input_size = commit.input_size;
        for change in commit.changes {
            self.due_queue
                .set(change.table, &change.partition, &change.id, change.due);
            let table = self.tables.entry(change.table).or_default();
            let table = table.entry(change.partition).or_default();
            let before = table.size();
            match change.version {
                Some(version) => input_size = input_size.max(table.put(change.id, version, input_size, position)),
                None => table.remove(&change.id),
            }
            self.size = self.size + table.size() - before;
        }
        for claim in commit.claims {
            let index = self.uniques.entry(claim.index).or_default();
            index.entry(claim.partition).or_default().insert(claim.value, claim.id);
        }
    }
}

/// The state of one scope.
pub(crate) struct World {
    pub(crate) scope: Scope,
    state: Mutex<WorldState>,
    timers: Timers,
    memory: Arc<Memory>,
}

impl World {
    /// Makes a world. The scheduler ignores it until `plan` is called.
    pub(super) fn new(scope: Scope, state: WorldState, timers: Timers, memory: Arc<Memory>) -> Self {
        let state = Mutex::new(state);
        Self {
            scope,
            state,
            timers,
            memory,
        }
    }

    /// Locks the world. A panic under the lock leaves no partial change, because a commit is applied only after its closure returned.
    pub(crate) fn lock(&self) -> MutexGuard<'_, WorldState> {
        blocking::lock(&self.state)
    }

    /// Removes a key's reservation if it belongs to the attempt. Attempt ids are unique, so this cannot hit a reservation made after a
    /// reset.
    pub(crate) fn release_key(&self, partition: &str, value: &str, attempt: u64) {
        self.lock().release_key(partition, value, attempt);
    }

    /// Runs a closure outside any attempt, and commits its changes.
    pub(crate) fn modify<R>(&self, now: OffsetDateTime, work: impl FnOnce(&mut Tx<'_>) -> R) -> R {
        let mut state = self.lock();
        let now = now.saturating_add(state.clock);
        let mut tx = Tx::new(&mut state, now);
        let result = work(&mut tx);
        let commit = std::mem::take(&mut tx.commit);
        self.apply(&mut state, commit);
        result
    }

    /// Applies a commit, and updates the timer if the earliest due time changed.
    pub(super) fn apply(&self, state: &mut WorldState, commit: Commit) {
        let before = state.due_queue.first();
        state.touched |= !(commit.changes.is_empty() && commit.claims.is_empty());
        let position = self.memory.next_position(commit.changes.len());
        state.apply(commit, position);
        self.account(state, state.size + state.counts.size());
        if state.due_queue.first() != before {
            self.update_timer(state);
        }
    }

    /// Removes the objects up to a position that can leave. Of those that could not leave in their turn one call removes only some, so that
    /// the world is never locked for long.
    pub(super) fn evict(&self, until: u64, now: OffsetDateTime, eviction: &mut Eviction) {
        let mut evicted = Vec::new();
        let mut locked = self.lock();
        let state = &mut *locked;
        let (now, first_due) = (now.saturating_add(state.clock), state.due_queue.first());
        for (name, partitions) in &mut state.tables {
            eviction.visited += partitions.len() as u64;
            partitions.retain(|partition, table| {
                let before = table.size();
                for (_, row) in table.evict(until, now, STEP) {
                    state.due_queue.set(name, partition, &row.id, None);
                    evicted.push(row);
                }
                state.size -= before - table.size();
                table.len() > 0
            });
        }
        if !evicted.is_empty() {
            self.account(state, state.size + state.counts.size());
        }
        if state.due_queue.first() != first_due {
            self.update_timer(state);
        }
        // Freeing takes longest, and needs no lock.
        drop(locked);
        eviction.visited += 1;
        eviction.objects += evicted.len() as u64;
    }

    /// Notes how many bytes the world takes.
    fn account(&self, state: &mut WorldState, size: u64) {
        self.memory.resize(std::mem::replace(&mut state.accounted, size), size);
    }

    /// Sets the world's timer to the earliest due time.
    pub(super) fn update_timer(&self, state: &WorldState) {
        let first = state.due_queue.first();
        self.timers
            .set(&self.scope, first.map(|at| at.saturating_sub(state.clock)));
    }

    /// Returns whether nothing has happened in the world since the last reset.
    pub(crate) fn is_blank(&self) -> bool {
        let state = self.lock();
        state.counts.is_empty() && !state.touched && state.clock.is_zero()
    }

    pub(crate) fn snapshot(&self, read: impl FnOnce(&ScopeCounts)) -> Snapshot {
        let state = self.lock();
        read(&state.counts);
        Snapshot {
            generation: state.generation,
            since: state.since,
            providers: state.counts.summaries(),
        }
    }

    /// Returns the token that the next reset cancels.
    pub(crate) fn world_reset(&self) -> CancellationToken {
        CancellationToken::clone(&self.lock().world_reset)
    }

    /// Resets these worlds in one moment, and calls `on_reset` under their locks. Attempts that began earlier change nothing any more;
    /// later attempts see the complete reset. Only one call may run at a time. Returns the old states, because freeing a large one takes
    /// long.
    pub(super) fn reset<R>(
        worlds: &[Arc<Self>],
        initial_state: &InitialState,
        on_reset: impl FnOnce() -> R,
    ) -> (Vec<WorldState>, R) {
        // The new states are made before the worlds are locked.
        let mut old: Vec<_> = worlds
            .iter()
            .map(|world| initial_state.state(&world.scope, 0))
            .collect();
        let mut states: Vec<_> = worlds.iter().map(|world| world.lock()).collect();
        let since = OffsetDateTime::now_utc();
        for ((world, state), fresh) in worlds.iter().zip(&mut states).zip(&mut old) {
            fresh.generation = state.generation + 1;
            fresh.since = since;
            world.account(state, 0);
            std::mem::swap(&mut **state, fresh);
            world.update_timer(state);
        }
        let result = on_reset();
        drop(states);
        for state in &old {
            state.world_reset.cancel();
        }
        (old, result)
    }
}
