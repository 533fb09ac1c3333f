//! Changes outside an attempt that must fit into the memory.

use super::{NoRoom, Scope, Store, Tx};

impl Store {
    /// Does what [`modify`](Self::modify) does, if there is room for all that `work` stores. Old objects leave to make that room, so
    /// `work` may run twice.
    ///
    /// # Errors
    ///
    /// Fails if there are too many worlds, or if the memory is full of what must not be forgotten. Nothing was changed then.
    pub(crate) fn modify_if_room<R>(&self, scope: &Scope, mut work: impl FnMut(&mut Tx<'_>) -> R) -> Result<R, NoRoom> {
        let first_try = self.modify(scope, |tx| {
            let result = work(tx);
            let needed = tx.commit.size();
            if needed > 0 && self.0.memory.is_full(needed) {
                tx.discard();
                return Err(needed);
            }
            Ok(result)
        })?;
        match first_try {
            Ok(result) => Ok(result),
            // Room is made without the world's lock, because objects leave all worlds.
            Err(needed) if needed <= self.0.memory.limit && self.make_room_for(needed) => self.modify(scope, work),
            Err(_) => Err(self.refuse_for_memory()),
        }
    }
}
