//! All state. An attempt changes it only in [`AttemptHandle::transact`].
//!
//! A scope's state is called its world. Invariants:
//!
//! - An object, the record of its key and its count change together under one lock, or not at all.
//! - Each change names the generation of its world. After a reset the generation is another, and the change does nothing.
//! - No lock is held across an await. Lock order: world, then rules, then journal.

mod admission;
mod due_queue;
mod findings;
mod freeing;
mod handle;
mod initial;
mod late;
mod memory;
mod model_sessions;
mod scope;
mod table;
mod timers;
mod tx;
mod working_memory;
mod world;
mod worlds;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use parking_lot::RwLock;
use time::{Duration, OffsetDateTime};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::blocking;
use crate::ledger::{Arrival, FormerName, Ledger, ProviderCounts, ScopeCounts};
use freeing::Freeing;

pub(crate) use findings::Findings;
pub use handle::{AttemptDecision, AttemptHandle};
pub use initial::InitialState;
pub use late::LateCorrelation;
pub use memory::MemoryUse;
use memory::{Eviction, Memory};
pub(crate) use model_sessions::{DrillRun, ModelSessions, ResultComparison};
pub use scope::{InvalidScope, Scope};
pub use table::{Object, Retention, json_size};
use timers::Timers;
pub use tx::{Tx, own_partition};
pub(crate) use tx::{add_digit, random_id};
pub(crate) use working_memory::{NoWorkingMemory, WorkingMemory};
use world::WorldState;
pub(crate) use world::{KeyReservation, World};
use worlds::Worlds;
pub use worlds::{MAX_SCOPES, NoRoom};

crate::renamed! {
    type TooManyScopes = NoRoom;
}

/// The former unit struct, as a value and a pattern.
#[deprecated = "renamed to `NoRoom::Scopes`"]
#[expect(non_upper_case_globals, reason = "the name is released")]
pub const TooManyScopes: NoRoom = NoRoom::Scopes;

/// The error that the world was reset since the attempt began.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the scope was reset while this was in flight")]
pub struct Stale;

/// The counts of one world, or the sum of all.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Snapshot {
    /// The number of resets, plus one.
    pub generation: u64,
    /// The time of the last reset, or of the start.
    pub since: OffsetDateTime,
    /// The counts by provider.
    pub providers: BTreeMap<Arc<str>, ProviderCounts>,
}

/// The store of all worlds. Clones refer to the same worlds.
#[derive(Clone)]
pub struct Store(Arc<Shared>);

struct Shared {
    ledger: Ledger,
    initial_state: InitialState,
    worlds: Worlds,
    timers: Timers,
    generation: AtomicU64,
    since: Mutex<OffsetDateTime>,
    /// Cancelled by the next reset of all worlds. For waits in scopes that have no world yet.
    world_reset: Mutex<CancellationToken>,
    /// How far the clock of the whole suite was advanced.
    advanced: Mutex<Duration>,
    /// Write-locked during a reset. Read-locked where no reset may interfere: while a world is made, and while all counts are summed up.
    resetting: RwLock<()>,
    freeing: Freeing,
    memory: Arc<Memory>,
    model_sessions: ModelSessions,
}

impl std::fmt::Debug for Store {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Store")
            .field("worlds", &self.0.worlds.len())
            .finish_non_exhaustive()
    }
}

impl Store {
    /// Makes a store without any world. The first attempt in a scope makes its world, which is empty.
    #[must_use]
    pub fn new(ledger: Ledger) -> Self {
        Self::with_initial_state(ledger, InitialState::default(), u64::MAX)
    }

    /// Makes a store whose worlds begin with these objects, also after each reset. `memory` is about how many bytes all objects, keys and
    /// hashes of duplicates may take.
    #[must_use]
    pub fn with_initial_state(ledger: Ledger, initial_state: InitialState, memory: u64) -> Self {
        let worlds = Worlds::default();
        worlds.exempt_from_limit(initial_state.scopes().cloned());
        Self(Arc::new(Shared {
            ledger,
            initial_state,
            worlds,
            timers: Timers::default(),
            generation: AtomicU64::new(1),
            since: Mutex::new(OffsetDateTime::now_utc()),
            world_reset: Mutex::default(),
            advanced: Mutex::new(Duration::ZERO),
            resetting: RwLock::new(()),
            freeing: Freeing::default(),
            memory: Arc::new(Memory::new(memory)),
            model_sessions: ModelSessions::default(),
        }))
    }

    /// Returns the ledger.
    #[must_use]
    pub fn ledger(&self) -> &Ledger {
        &self.0.ledger
    }

    pub(crate) fn model_sessions(&self) -> &ModelSessions {
        &self.0.model_sessions
    }

    /// Counts a new attempt, and returns its handle.
    ///
    /// # Errors
    ///
    /// Fails if there are too many worlds for a new one, or if the memory is full of what must not be forgotten.
    /// [`refused_scopes`](Self::refused_scopes) and [`memory`](Self::memory) count these failures.
    pub fn begin(&self, scope: &Scope, arrival: Arrival) -> Result<AttemptHandle, NoRoom> {
        if !self.make_room() {
            return Err(self.refuse_for_memory());
        }
        self.begin_anyway(scope, arrival, None)
    }

    /// Counts a request that is refused because the memory is full, and returns the error for it.
    pub(crate) fn refuse_for_memory(&self) -> NoRoom {
        self.0.memory.refuse();
        NoRoom::Memory
    }

    /// Does what [`begin`](Self::begin) does, whether the memory is full or not.
    pub(crate) fn begin_anyway(
        &self,
        scope: &Scope,
        arrival: Arrival,
        former_name: Option<FormerName>,
    ) -> Result<AttemptHandle, NoRoom> {
        let world = self.world(scope).inspect_err(|_| {
            self.0.worlds.refuse(scope);
            tracing::info!("refused for want of room: scope {scope}");
        })?;
        Ok(AttemptHandle::begin(Arc::clone(&self.0), world, arrival, former_name))
    }

    /// Counts a new attempt of the suite itself, if `wanted` returns true under the world's lock. Makes no world for an unknown scope.
    pub fn begin_if(
        &self,
        scope: &Scope,
        arrival: Arrival,
        wanted: impl FnOnce(&mut Tx<'_>) -> bool,
    ) -> Option<AttemptHandle> {
        // The suite's own attempts are never refused: they do what a client was promised.
        self.make_room();
        let world = self.0.worlds.get(scope)?;
        AttemptHandle::begin_if(Arc::clone(&self.0), world, arrival, None, |state| {
            let now = self.0.now().saturating_add(state.clock);
            wanted(&mut Tx::new(state, now))
        })
    }

    /// Returns the earliest time, on the suite's clock, at which work is due in a scope or in any, and that scope.
    #[must_use]
    pub fn first_due(&self, scope: Option<&Scope>) -> Option<(OffsetDateTime, Scope)> {
        self.0.timers.first(scope)
    }

    /// Subscribes to changes of [`first_due`](Self::first_due) and of the clocks.
    #[must_use]
    pub fn due_changes(&self) -> watch::Receiver<()> {
        self.0.timers.subscribe()
    }

    /// Reads a world. All changes by the closure are discarded. An unknown scope is read in its initial state, without making a world.
    pub fn read<R>(&self, scope: &Scope, look: impl FnOnce(&mut Tx<'_>) -> R) -> R {
        let world = self.0.worlds.get(scope).unwrap_or_else(|| self.0.begin(scope));
        let mut state = world.lock();
        let now = self.0.now().saturating_add(state.clock);
        look(&mut Tx::new(&mut state, now))
    }

    /// Changes a world outside any attempt, for example for an admin call. Counts nothing.
    ///
    /// # Errors
    ///
    /// Fails if a new world is needed and there are too many.
    pub fn modify<R>(&self, scope: &Scope, work: impl FnOnce(&mut Tx<'_>) -> R) -> Result<R, NoRoom> {
        let world = self.world(scope)?;
        Ok(world.modify(self.0.now(), work))
    }

    /// Returns the counts of one scope; those of an unknown scope are zero.
    #[must_use]
    pub fn snapshot(&self, scope: &Scope) -> Snapshot {
        self.snapshot_and(scope, |_| {})
    }

    /// Does the same, and lets `read` see the counts at the same moment.
    pub(crate) fn snapshot_and(&self, scope: &Scope, read: impl FnOnce(&ScopeCounts)) -> Snapshot {
        match self.0.worlds.get(scope) {
            Some(world) => world.snapshot(read),
            None => Snapshot {
                generation: self.0.worlds.first_generation(),
                since: self.since(),
                providers: BTreeMap::new(),
            },
        }
    }

    /// Returns the sum of all counts.
    #[must_use]
    pub fn total(&self) -> Snapshot {
        self.total_and(|_| {})
    }

    /// Does the same, and lets `read` see the counts of each scope at the moment at which they are added.
    pub(crate) fn total_and(&self, mut read: impl FnMut(&ScopeCounts)) -> Snapshot {
        self.wait_for_transactions(None);
        let _no_reset = blocking::read(&self.0.resetting);
        let mut providers: BTreeMap<Arc<str>, ProviderCounts> = BTreeMap::new();
        for world in self.0.worlds.all() {
            let state = world.lock();
            state.counts.add_to(&mut providers);
            read(&state.counts);
        }
        Snapshot {
            generation: self.0.generation.load(Ordering::Relaxed),
            since: self.since(),
            providers,
        }
    }

    /// Lists the scopes that have a world, sorted by name.
    #[must_use]
    pub fn scopes(&self) -> Vec<Scope> {
        let mut scopes: Vec<Scope> = self.0.worlds.all().iter().map(|world| world.scope.clone()).collect();
        scopes.sort();
        scopes
    }

    /// Exempts these scopes from the limit of worlds. The default scope is always exempt.
    pub fn exempt_from_limit(&self, scopes: impl IntoIterator<Item = Scope>) {
        self.0.worlds.exempt_from_limit(scopes);
    }

    /// Returns, by scope, how many attempts were refused because there were too many worlds.
    #[must_use]
    pub fn refused_scopes(&self, scope: Option<&Scope>) -> BTreeMap<String, u64> {
        self.0.worlds.refused(scope)
    }

    /// Returns how much of the memory for objects and keys is used.
    #[must_use]
    pub fn memory(&self) -> MemoryUse {
        self.0.memory.usage()
    }

    /// Lets the oldest objects leave if the memory is full. Returns whether there is room.
    pub(crate) fn make_room(&self) -> bool {
        self.make_room_for(0)
    }

    /// Does what [`make_room`](Self::make_room) does, until `spare` bytes are free too.
    fn make_room_for(&self, spare: u64) -> bool {
        let evict = |until| {
            let (mut eviction, now) = (Eviction::default(), self.0.now());
            for world in self.0.worlds.all() {
                world.evict(until, now, &mut eviction);
            }
            eviction
        };
        !self.0.memory.is_full(spare) || self.0.memory.make_room(spare, evict)
    }

    /// Resets one world, or all worlds and the suite's clock, and calls `on_reset` in the same moment, under the worlds' locks.
    ///
    /// The duration does not depend on the amount of data: a thread frees large old states afterwards. If that thread is still busy with an
    /// earlier reset, the next large reset waits for it, without holding a lock.
    pub fn reset(&self, scope: Option<&Scope>, on_reset: impl FnOnce()) {
        self.wait_for_transactions(scope);
        // Two resets that lock many worlds could deadlock. Nothing else holds more than one world's lock.
        let no_other_reset = blocking::write(&self.0.resetting);
        let worlds: Vec<_> = match scope {
            Some(scope) => self.0.worlds.get(scope).into_iter().collect(),
            None => {
                *lock(&self.0.advanced) = Duration::ZERO;
                *lock(&self.0.since) = OffsetDateTime::now_utc();
                self.0.generation.fetch_add(1, Ordering::Relaxed);
                self.0.worlds.all()
            }
        };
        let forget = || self.0.ledger.forget(scope.map(Scope::as_str));
        let (old, forgotten) = World::reset(&worlds, &self.0.initial_state, || {
            on_reset();
            forget()
        });
        self.0.worlds.forget_refused(scope);
        if scope.is_none() {
            std::mem::take(&mut *lock(&self.0.world_reset)).cancel();
        }
        drop((worlds, no_other_reset));
        let size = old.iter().map(WorldState::len).sum::<usize>() + forgotten.size();
        let ledger = self.0.ledger.clone();
        self.0.freeing.free(size, move || {
            drop(old);
            ledger.free(forgotten);
        });
    }

    /// Returns the token that the next reset of a scope cancels, for waits without an attempt. Makes no world for an unknown scope.
    #[must_use]
    pub fn world_reset(&self, scope: &Scope) -> CancellationToken {
        let world = self.0.worlds.get(scope).map(|world| world.world_reset());
        world.unwrap_or_else(|| lock(&self.0.world_reset).clone())
    }

    /// Advances the clock of one world, or of the whole suite.
    ///
    /// # Errors
    ///
    /// Fails if a new world is needed and there are too many.
    pub fn advance(&self, scope: Option<&Scope>, by: Duration) -> Result<(), NoRoom> {
        match scope {
            Some(scope) => {
                let world = self.world(scope)?;
                let mut state = world.lock();
                state.clock = state.clock.saturating_add(by);
                world.update_timer(&state);
            }
            None => {
                let mut advanced = lock(&self.0.advanced);
                *advanced = advanced.saturating_add(by);
                drop(advanced);
                self.0.timers.changed();
            }
        }
        Ok(())
    }

    /// Returns the time on the clock of a scope, or of the suite.
    #[must_use]
    pub fn now(&self, scope: Option<&Scope>) -> OffsetDateTime {
        let advanced = scope.and_then(|scope| self.0.worlds.get(scope).map(|world| world.lock().clock));
        self.0.now().saturating_add(advanced.unwrap_or(Duration::ZERO))
    }

    /// Waits for the running transaction of one world, or of each. Waiting for a slow one under `resetting` would hold up other scopes.
    fn wait_for_transactions(&self, scope: Option<&Scope>) {
        let worlds = scope.map_or_else(|| self.0.worlds.all(), |scope| Vec::from_iter(self.0.worlds.get(scope)));
        for world in worlds {
            drop(world.lock());
        }
    }

    fn since(&self) -> OffsetDateTime {
        *lock(&self.0.since)
    }

    fn world(&self, scope: &Scope) -> Result<Arc<World>, NoRoom> {
        if let Some(world) = self.0.worlds.get(scope) {
            return Ok(world);
        }
        let _no_reset = blocking::read(&self.0.resetting);
        self.0.worlds.get_or_make(scope, || {
            let world = self.0.begin(scope);
            world.update_timer(&world.lock());
            world
        })
    }
}

impl Shared {
    fn begin(&self, scope: &Scope) -> Arc<World> {
        let state = self.initial_state.state(scope, self.worlds.first_generation());
        let (timers, memory) = (self.timers.clone(), Arc::clone(&self.memory));
        Arc::new(World::new(scope.clone(), state, timers, memory))
    }

    fn now(&self) -> OffsetDateTime {
        OffsetDateTime::now_utc().saturating_add(*lock(&self.advanced))
    }
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests;
