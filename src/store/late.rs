//! A duplicate that is recognised only after its attempt was counted.

use std::sync::Arc;

use super::{Shared, World};
use crate::ledger::Correlation;

/// An accepted attempt whose value that reveals a duplicate was not known at its commit.
pub struct LateCorrelation {
    pub(super) shared: Arc<Shared>,
    pub(super) world: Arc<World>,
    pub(super) generation: u64,
    pub(super) id: u64,
    pub(super) provider: &'static str,
    pub(super) operation: &'static str,
}

impl std::fmt::Debug for LateCorrelation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LateCorrelation")
            .field("id", &self.id)
            .finish_non_exhaustive()
    }
}

impl LateCorrelation {
    /// Adds the value, and counts the attempt as a duplicate if an earlier one had it. Does nothing if the world was reset.
    pub fn add(self, correlation: Correlation) {
        self.add_all(vec![correlation]);
    }

    /// Does the same for several values. The attempt counts once, however many of them an earlier one had.
    pub(crate) fn add_all(self, mut correlations: Vec<Correlation>) {
        let mut state = self.world.lock();
        if state.generation != self.generation {
            return;
        }
        state.counts.put_repeated_first(&mut correlations);
        let duplicate = state.counts.correlate(self.provider, self.operation, &correlations);
        self.shared.ledger.update(self.id, |entry| {
            entry.correlations.extend(correlations);
            entry.duplicate = duplicate;
        });
    }
}
