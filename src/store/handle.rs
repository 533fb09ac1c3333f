//! The handle with which an attempt changes its world.

use std::sync::{Arc, Mutex};

use time::OffsetDateTime;
use tokio_util::sync::CancellationToken;

use super::tx::AttemptContext;
use super::tx::Tx;
use super::world::{World, WorldState};
use super::{LateCorrelation, Scope, Shared, Stale, lock};
use crate::ledger::{
    Arrival, Correlation, Effect, Entry, Fate, FiredRule, FormerName, JournalChange, LateFacts, Ledger, Outcome,
};

/// The outcome of an attempt, as the ledger records it.
#[derive(Debug)]
pub struct AttemptDecision {
    /// The outcome.
    pub outcome: Outcome,
    /// The hashes that find duplicates.
    pub correlations: Vec<Correlation>,
}

/// The handle of an attempt, with which it changes its world until the next reset. Dropping the handle ends the attempt in any case.
pub struct AttemptHandle {
    /// Whether a `pass` rule has won: then no other rule applies to the attempt.
    pub exempt: bool,
    shared: Arc<Shared>,
    world: Arc<World>,
    generation: u64,
    world_reset: Arc<CancellationToken>,
    id: u64,
    former_name: Option<FormerName>,
    /// The outcome if the attempt ends without a decision.
    fallback: Outcome,
    decided: bool,
    finished: bool,
    late_facts: Mutex<LateFacts>,
}

impl std::fmt::Debug for AttemptHandle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("AttemptHandle")
            .field("scope", &self.world.scope)
            .field("generation", &self.generation)
            .field("id", &self.id)
            .finish_non_exhaustive()
    }
}

impl AttemptHandle {
    /// Counts a new attempt, and enters it into the journal.
    pub(super) fn begin(
        shared: Arc<Shared>,
        world: Arc<World>,
        arrival: Arrival,
        former_name: Option<FormerName>,
    ) -> Self {
        let begun = Self::begin_if(shared, world, arrival, former_name, |_| true);
        begun.expect("nothing is against it")
    }

    /// Does the same if `wanted` returns true under the world's lock.
    pub(super) fn begin_if(
        shared: Arc<Shared>,
        world: Arc<World>,
        arrival: Arrival,
        former_name: Option<FormerName>,
        wanted: impl FnOnce(&mut WorldState) -> bool,
    ) -> Option<Self> {
        let ledger = &shared.ledger;
        let mut state = world.lock();
        if !wanted(&mut state) {
            return None;
        }
        let id = ledger.next_id();
        state
            .counts
            .begin_renamed(id, arrival.provider, arrival.class, arrival.operation, former_name);
        let generation = state.generation;
        let world_reset = Arc::clone(&state.world_reset);
        let added = ledger.add_entry(Box::new(Entry {
            id,
            revision: 0,
            generation,
            scope: world.scope.name(),
            arrival,
            key: None,
            correlations: Vec::new(),
            duplicate: None,
            outcome: None,
            fate: None,
            effects: Vec::new(),
            fired: Vec::new(),
            notes: Vec::new(),
            arrived: OffsetDateTime::now_utc(),
            committed: None,
            answering: None,
            ended: None,
            sent: 0,
            request: None,
            answer: None,
            relayed: None,
        }));
        drop(state);
        drop(added);
        Some(Self {
            exempt: false,
            shared,
            world,
            generation,
            world_reset,
            id,
            former_name,
            fallback: Outcome::Incomplete,
            decided: false,
            finished: false,
            late_facts: Mutex::default(),
        })
    }

    /// Returns the attempt's id.
    #[must_use]
    pub fn id(&self) -> u64 {
        self.id
    }

    /// Returns the world's generation in which the attempt began.
    #[must_use]
    pub fn generation(&self) -> u64 {
        self.generation
    }

    /// Returns the names that an earlier release gave the request.
    pub(crate) fn former_name(&self) -> Option<FormerName> {
        self.former_name
    }

    /// Returns the scope.
    #[must_use]
    pub fn scope(&self) -> &Scope {
        &self.world.scope
    }

    /// Returns the ledger.
    #[must_use]
    pub fn ledger(&self) -> &Ledger {
        &self.shared.ledger
    }

    /// Sets the outcome for the case that the attempt ends without a decision.
    pub fn set_fallback(&mut self, outcome: Outcome) {
        self.fallback = outcome;
    }

    /// Returns the token that a reset of the attempt's world cancels.
    #[must_use]
    pub fn world_reset(&self) -> &CancellationToken {
        &self.world_reset
    }

    /// Runs a closure under the world's lock, unless the world was reset. So an old attempt cannot use up a rule that the reset re-armed.
    /// Of the closure's changes only key reservations stay.
    ///
    /// # Errors
    ///
    /// Fails if the world was reset since the attempt began.
    pub fn unless_reset<R>(&self, ask: impl FnOnce(&mut Tx<'_>) -> R) -> Result<R, Stale> {
        let mut state = self.world.lock();
        if state.generation == self.generation {
            let now = self.shared.now().saturating_add(state.clock);
            Ok(ask(&mut Tx::new(&mut state, now)))
        } else {
            Err(Stale)
        }
    }

    /// Changes the attempt's journal entry, but no count.
    pub fn note(&self, change: impl FnOnce(&mut Entry)) {
        Self::update(self.ledger(), self.id, &self.late_facts, change);
    }

    /// Sets facts that enter the journal together with the next change, which must follow at once.
    pub fn note_late(&self, set: impl FnOnce(&mut LateFacts)) {
        set(&mut lock(&self.late_facts));
    }

    /// Enters the facts that wait for the next change.
    pub fn flush_notes(&self) {
        if !lock(&self.late_facts).is_empty() {
            self.note(|_| {});
        }
    }

    /// Notes that the first byte of the answer is about to be sent.
    pub fn answer_started(&self) {
        self.ledger().answer_started(self.id);
        let now = OffsetDateTime::now_utc();
        self.note_late(|facts| facts.answering = Some(now));
    }

    /// Notes in the journal that a rule fired.
    pub fn note_fired(&self, fired: FiredRule) {
        self.note(|entry| {
            entry.fired.push(fired);
            entry.note_relayed(|relayed, now| relayed.fault = Some(now));
        });
    }

    /// Runs `work` on the world, and commits all of its changes or none.
    ///
    /// `on_commit` is called exactly once, with the result of `work` and its effects, before any other attempt can see the commit. It
    /// returns the attempt's outcome, or none to leave it open, and a value for the caller.
    /// `work` may run more than once, so it must change nothing but its [`Tx`].
    ///
    /// # Errors
    ///
    /// Fails if the world was reset since the attempt began; then nothing was changed.
    #[expect(clippy::unused_async, reason = "other backends suspend here; memory never does")]
    pub async fn transact<R, V>(
        &mut self,
        mut work: impl FnMut(&mut Tx<'_>) -> R,
        on_commit: impl FnOnce(&R, &[Effect]) -> (Option<AttemptDecision>, V),
    ) -> Result<(R, V), Stale> {
        let mut state = self.world.lock();
        if state.generation != self.generation {
            return Err(Stale);
        }
        let now = self.shared.now().saturating_add(state.clock);
        let mut tx = Tx::new(&mut state, now);
        tx.attempt = Some(AttemptContext {
            id: self.id,
            scope: &self.world.scope,
            ledger: &self.shared.ledger,
            model_sessions: &self.shared.model_sessions,
        });
        let result = work(&mut tx);
        let mut commit = std::mem::take(&mut tx.commit);
        let (decision, answer) = on_commit(&result, &commit.effects);
        if let Some(decision) = decision {
            let effects = std::mem::take(&mut commit.effects);
            Self::record_decision(
                &self.shared.ledger,
                &mut state,
                (self.id, &self.late_facts),
                decision,
                effects,
            );
            self.decided = true;
        }
        self.world.apply(&mut state, commit);
        Ok((result, answer))
    }

    /// Returns a handle that adds the value by which duplicates are recognised after the commit. The operation is that of the attempt.
    #[must_use]
    pub fn late_correlation(&self, provider: &'static str, operation: &'static str) -> LateCorrelation {
        LateCorrelation {
            shared: Arc::clone(&self.shared),
            world: Arc::clone(&self.world),
            generation: self.generation,
            id: self.id,
            provider,
            operation,
        }
    }

    /// Sets the outcome of an attempt that changed nothing.
    pub fn decide(&mut self, outcome: Outcome) {
        if self.decided {
            return;
        }
        self.decided = true;
        let mut state = self.world.lock();
        if state.generation == self.generation {
            let decision = AttemptDecision {
                outcome,
                correlations: Vec::new(),
            };
            Self::record_decision(
                &self.shared.ledger,
                &mut state,
                (self.id, &self.late_facts),
                decision,
                Vec::new(),
            );
        }
    }

    /// Ends the attempt with the fate of its answer, of which nothing was sent.
    pub fn finish(&mut self, fate: Fate) {
        self.finish_sent(fate, 0);
    }

    /// Ends the attempt with the fate of its answer, and the number of bytes that were sent.
    pub fn finish_sent(&mut self, fate: Fate, bytes: u64) {
        if self.finished {
            return;
        }
        self.finished = true;
        let mut state = self.world.lock();
        if state.generation == self.generation && state.counts.finish(self.id, fate) {
            let ended = Self::update(self.ledger(), self.id, &self.late_facts, |entry| {
                entry.fate = Some(fate);
                entry.sent += bytes;
                entry.ended = Some(OffsetDateTime::now_utc());
            });
            drop(state);
            drop(ended);
        }
        self.ledger().answer_ended(self.id);
    }

    pub(crate) fn world(&self) -> &Arc<World> {
        &self.world
    }

    fn update<'l>(
        ledger: &'l Ledger,
        id: u64,
        late_facts: &Mutex<LateFacts>,
        change: impl FnOnce(&mut Entry),
    ) -> JournalChange<'l> {
        let late_facts = std::mem::take(&mut *lock(late_facts));
        ledger.update(id, |entry| {
            late_facts.enter(entry);
            change(entry);
        })
    }

    fn record_decision(
        ledger: &Ledger,
        state: &mut WorldState,
        (id, late_facts): (u64, &Mutex<LateFacts>),
        decision: AttemptDecision,
        effects: Vec<Effect>,
    ) {
        let (outcome, mut correlations) = (decision.outcome, decision.correlations);
        state.counts.put_repeated_first(&mut correlations);
        if let Some(decided) = state.counts.decide(id, outcome, &effects, &correlations) {
            Self::update(ledger, id, late_facts, |entry| {
                entry.outcome = Some(outcome);
                entry.effects = effects;
                entry.correlations = correlations;
                entry.duplicate = decided.duplicate;
                entry.committed = Some(OffsetDateTime::now_utc());
            });
        }
    }
}

impl Drop for AttemptHandle {
    fn drop(&mut self) {
        self.decide(self.fallback);
        self.finish(Fate::Lost);
    }
}
