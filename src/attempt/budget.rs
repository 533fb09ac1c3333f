//! A limit on the memory of request bodies that are still arriving.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The number of body bytes that may be arriving at once. Clones share one budget.
#[derive(Clone, Debug)]
pub struct ByteBudget {
    left: Arc<AtomicU64>,
}

/// The bytes that one body has taken from the budget. Dropping it returns them.
#[derive(Debug)]
pub struct BudgetShare {
    budget: ByteBudget,
    taken: u64,
}

impl ByteBudget {
    /// Makes a budget of this many bytes.
    #[must_use]
    pub fn new(bytes: u64) -> Self {
        Self {
            left: Arc::new(AtomicU64::new(bytes)),
        }
    }

    /// Makes an empty share.
    #[must_use]
    pub fn share(&self) -> BudgetShare {
        BudgetShare {
            budget: self.clone(),
            taken: 0,
        }
    }
}

impl BudgetShare {
    /// Takes more bytes, and returns whether the budget had enough.
    #[must_use]
    pub fn take(&mut self, bytes: u64) -> bool {
        let left = &self.budget.left;
        let enough = left
            .fetch_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(bytes))
            .is_ok();
        if enough {
            self.taken += bytes;
        }
        enough
    }

    /// Returns all bytes to the budget.
    pub(crate) fn release(&mut self) {
        let taken = std::mem::take(&mut self.taken);
        self.budget.left.fetch_add(taken, Ordering::Relaxed);
    }
}

impl Drop for BudgetShare {
    fn drop(&mut self) {
        self.release();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_share_is_given_back_and_never_more_than_there_is() {
        let budget = ByteBudget::new(10);
        let mut one = budget.share();
        let mut two = budget.share();
        assert!(one.take(7) && !two.take(4) && two.take(3));
        drop(one);
        assert!(two.take(7) && !two.take(1));
    }
}
