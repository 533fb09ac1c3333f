//! The limit on the memory of all worlds together. Past it, the oldest objects that nothing needs any more leave.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;

use super::NoRoom;
use super::table::LAST_INITIAL;
use crate::blocking;

/// The share of the limit, in percent, at which the log warns that objects will soon leave.
const NEAR: u64 = 80;
/// The number of positions by which one step goes on. Each world is locked only for one step, and every attempt of that world waits so long.
pub(super) const STEP: usize = 128;

/// What one step of making room did.
#[derive(Default)]
pub(super) struct Eviction {
    /// The number of objects that left.
    pub(super) objects: u64,
    /// The number of worlds and tables that it looked at.
    pub(super) visited: u64,
}

/// How much of the memory for objects and keys is used, and what has left.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
pub struct MemoryUse {
    /// The number of bytes that objects, keys and the hashes of duplicates may take; none without a limit.
    pub limit: Option<u64>,
    /// The number of bytes that they take, estimated.
    pub used: u64,
    /// The number of objects and expired keys that have left to make room.
    pub evicted: u64,
    /// The number of attempts that were refused because nothing more could leave.
    pub refused: u64,
}

/// The memory of all worlds together.
pub(super) struct Memory {
    pub(super) limit: u64,
    used: AtomicU64,
    /// The bytes that requests have reserved while they are handled.
    pub(super) working: AtomicU64,
    /// The last position that was given to an object, over all worlds.
    position: AtomicU64,
    /// All objects up to this position have left, unless something needs them. Locked by the attempt that makes room.
    horizon: Mutex<u64>,
    /// Whether nothing could leave when room was last needed.
    is_exhausted: AtomicBool,
    evicted: AtomicU64,
    refused: AtomicU64,
    warned: AtomicBool,
}

impl Memory {
    /// Makes an empty memory with this limit in bytes.
    pub(super) fn new(limit: u64) -> Self {
        Self {
            limit,
            used: AtomicU64::new(0),
            working: AtomicU64::new(0),
            position: AtomicU64::new(LAST_INITIAL),
            horizon: Mutex::new(LAST_INITIAL),
            is_exhausted: AtomicBool::new(false),
            evicted: AtomicU64::new(0),
            refused: AtomicU64::new(0),
            warned: AtomicBool::new(false),
        }
    }

    /// Returns the position of the first of so many new objects. It grows with time, in all worlds together.
    pub(super) fn next_position(&self, objects: usize) -> u64 {
        1 + self.position.fetch_add(objects as u64, Ordering::Relaxed)
    }

    /// Replaces the part of one world in the sum.
    pub(super) fn resize(&self, before: u64, after: u64) {
        let used = self.used.fetch_add(after.wrapping_sub(before), Ordering::Relaxed);
        let is_near = |used: u64| used > self.limit / 100 * NEAR;
        if is_near(used) && !self.warned.swap(true, Ordering::Relaxed) {
            tracing::warn!(
                "objects and keys take {NEAR} % of their share of --memory; when it is full, the oldest leave, and counts stay exact"
            );
        }
    }

    /// Returns whether fewer than `spare` bytes are free.
    pub(super) fn is_full(&self, spare: u64) -> bool {
        self.used.load(Ordering::Relaxed).saturating_add(spare) > self.limit
    }

    /// Lets the oldest objects leave until `spare` bytes are free. `evict` removes those up to a position from all worlds.
    /// Returns whether there is room now, or another attempt is making some.
    pub(super) fn make_room(&self, spare: u64, mut evict: impl FnMut(u64) -> Eviction) -> bool {
        let mut horizon = match self.horizon.try_lock() {
            Some(horizon) => horizon,
            // The other attempt will hardly find room, or not as much, so this one must not count on it.
            None if spare > 0 || self.is_exhausted.load(Ordering::Relaxed) => blocking::lock(&self.horizon),
            None => return true,
        };
        while self.is_full(spare) {
            let Eviction { objects, visited } = evict(*horizon);
            if objects == 0 {
                let end = self.position.load(Ordering::Relaxed);
                if *horizon == end {
                    self.is_exhausted.store(true, Ordering::Relaxed);
                    return !self.is_full(spare);
                }
                // A step looks at every table. With thousands of scopes it must go further to be worth that.
                *horizon = end.min(*horizon + STEP as u64 + visited);
            } else if self.evicted.fetch_add(objects, Ordering::Relaxed) == 0 {
                tracing::warn!(
                    "--memory is full: the oldest objects and expired keys leave from now on, and counts stay exact"
                );
            }
        }
        self.is_exhausted.store(false, Ordering::Relaxed);
        true
    }

    /// Counts an attempt for which there was no room.
    pub(super) fn refuse(&self) {
        if self.refused.fetch_add(1, Ordering::Relaxed) == 0 {
            tracing::warn!("an attempt is refused: {}", NoRoom::Memory);
        }
    }

    pub(super) fn usage(&self) -> MemoryUse {
        let load = |number: &AtomicU64| number.load(Ordering::Relaxed);
        MemoryUse {
            limit: (self.limit != u64::MAX).then_some(self.limit),
            used: load(&self.used),
            evicted: load(&self.evicted),
            refused: load(&self.refused),
        }
    }
}
