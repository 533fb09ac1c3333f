//! Recorded bodies and texts within a shared memory budget. Beyond it, the oldest are evicted.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};

use bytes::Bytes;
use sha2::{Digest, Sha256};

use super::{FormerName, RequestDetails};

/// The number of dead references that a queue may always have without a cleanup.
const MIN_SWEEP: usize = 1_000;

/// Returns the share of the budget for texts: a quarter, but at least 1 MiB, so that lists stay readable.
pub(super) fn text_budget(budget: u64) -> u64 {
    (budget / 4).max(1 << 20)
}

/// The recorded bytes of one request. They may be evicted, but size and hash stay.
#[derive(Clone, Debug)]
pub struct StoredBody {
    size: u64,
    hash: [u8; 32],
    held: Evictable<StoredBytes>,
    /// What the provider read from the request. Kept only while somebody follows the summaries.
    details: Option<Arc<RequestDetails>>,
    former_name: Option<Arc<FormerName>>,
}

#[derive(Debug)]
struct StoredBytes {
    head: Bytes,
    content: Bytes,
}

impl StoredBody {
    /// Adds what the provider read from the request.
    pub(crate) fn with_details(self, details: Option<Arc<RequestDetails>>) -> Self {
        Self { details, ..self }
    }

    /// Returns what the provider read from the request.
    pub(crate) fn details(&self) -> Option<&RequestDetails> {
        self.details.as_deref()
    }

    /// Adds the names that an earlier release gave the request.
    pub(crate) fn with_former_name(self, name: Option<FormerName>) -> Self {
        let former_name = name.map(Arc::new);
        Self { former_name, ..self }
    }

    pub(super) fn former_name(&self) -> Option<&FormerName> {
        self.former_name.as_deref()
    }

    /// Returns the size of the content in bytes.
    #[must_use]
    pub fn size(&self) -> u64 {
        self.size
    }

    /// Returns the SHA-256 of the content.
    #[must_use]
    pub fn hash(&self) -> [u8; 32] {
        self.hash
    }

    /// Returns the header block. Empty if it was evicted.
    #[must_use]
    pub fn head(&self) -> Bytes {
        self.held.get().map(|held| held.head.clone()).unwrap_or_default()
    }

    /// Returns the content, unless it was evicted.
    #[must_use]
    pub fn content(&self) -> Option<Bytes> {
        self.held.get().map(|held| held.content.clone())
    }
}

/// A value that counts against the budget until it is evicted or dropped.
#[derive(Debug)]
pub struct Evictable<T>(Arc<BodySlot<T>>);

impl<T> Clone for Evictable<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T> Evictable<T> {
    /// Returns the value, unless it was evicted.
    #[must_use]
    pub fn get(&self) -> Option<Arc<T>> {
        self.0.lock().clone()
    }
}

#[derive(Debug)]
struct BodySlot<T> {
    value: Mutex<Option<Arc<T>>>,
    size: u64,
    total: Arc<AtomicU64>,
}

impl<T> BodySlot<T> {
    fn lock(&self) -> std::sync::MutexGuard<'_, Option<Arc<T>>> {
        self.value.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A value that can be evicted when the budget is exceeded.
trait Trimmable: std::fmt::Debug + Send + Sync {
    /// Evicts the value. Returns whether this freed any bytes.
    fn evict(&self) -> bool;
}

impl<T: std::fmt::Debug + Send + Sync> Trimmable for BodySlot<T> {
    fn evict(&self) -> bool {
        let value = self.lock().take();
        if value.is_some() {
            self.total.fetch_sub(self.size, Ordering::Relaxed);
        }
        value.is_some() && self.size > 0
    }
}

impl<T> Drop for BodySlot<T> {
    fn drop(&mut self) {
        if self.lock().is_some() {
            self.total.fetch_sub(self.size, Ordering::Relaxed);
        }
    }
}

/// The store of bodies and texts within a budget. Texts have a share of their own: they outlive the bodies that they came with, but never
/// take the room of the next body.
#[derive(Debug)]
pub struct Bodies {
    limit: u64,
    bodies: BoundedQueue,
    texts: BoundedQueue,
}

/// The values of one kind with their total size.
#[derive(Debug, Default)]
struct BoundedQueue {
    total: Arc<AtomicU64>,
    trimmed: AtomicU64,
    queue: Mutex<BodyQueue>,
}

/// References to values, oldest first. Dead references can pile up behind a long-lived value. So they are removed whenever they may be as
/// many as the others.
#[derive(Debug, Default)]
struct BodyQueue {
    slots: VecDeque<Weak<dyn Trimmable>>,
    sweep_at: usize,
}

impl BodyQueue {
    fn push(&mut self, slot: Weak<dyn Trimmable>) {
        if self.slots.len() >= self.sweep_at {
            self.slots.retain(|slot| slot.strong_count() > 0);
            self.sweep_at = 2 * self.slots.len() + MIN_SWEEP;
        }
        self.slots.push_back(slot);
    }
}

impl BoundedQueue {
    fn total(&self) -> u64 {
        self.total.load(Ordering::Relaxed)
    }

    /// Stores a value. Evicts the oldest values while the total is above `limit`.
    fn keep<T: std::fmt::Debug + Send + Sync + 'static>(&self, value: T, size: u64, limit: u64) -> Evictable<T> {
        self.total.fetch_add(size, Ordering::Relaxed);
        let slot = Arc::new(BodySlot {
            value: Mutex::new(Some(Arc::new(value))),
            size,
            total: Arc::clone(&self.total),
        });
        let weak: Weak<BodySlot<T>> = Arc::downgrade(&slot);
        let mut queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        queue.push(weak);
        let queue = &mut queue.slots;
        while let Some(oldest) = queue.pop_front_if(|oldest| oldest.strong_count() == 0 || self.total() > limit) {
            if oldest.upgrade().is_some_and(|oldest| oldest.evict()) {
                self.trimmed.fetch_add(1, Ordering::Relaxed);
            }
        }
        Evictable(slot)
    }
}

impl Bodies {
    /// Creates an empty store with a budget in bytes.
    #[must_use]
    pub fn new(limit: u64) -> Self {
        Self {
            limit,
            bodies: BoundedQueue::default(),
            texts: BoundedQueue::default(),
        }
    }

    /// Stores a body with its header block. Evicts the oldest bodies while the budget is exceeded.
    pub fn keep(&self, head: Bytes, content: Bytes) -> StoredBody {
        let whole = (content.len() as u64, Sha256::digest(&content).into());
        self.keep_part(head, content, whole)
    }

    /// Stores a part of a body, with the size and hash of the whole body. Evicts the oldest bodies while the budget is exceeded.
    pub fn keep_part(&self, head: Bytes, content: Bytes, (size, hash): (u64, [u8; 32])) -> StoredBody {
        // The header block of a mail is a slice of its content and needs no memory of its own.
        let is_slice = content.as_ptr_range().contains(&head.as_ptr());
        let bytes_used = content.len() + if is_slice { 0 } else { head.len() };
        let held = self
            .bodies
            .keep(StoredBytes { head, content }, bytes_used as u64, self.body_budget());
        StoredBody {
            size,
            hash,
            held,
            details: None,
            former_name: None,
        }
    }

    /// Stores the body of an answer. Nothing shows its hash, so it gets none.
    pub fn keep_answer(&self, content: Bytes) -> Evictable<Bytes> {
        let size = content.len() as u64;
        self.bodies.keep(content, size, self.body_budget())
    }

    /// Returns what the texts leave of the budget.
    fn body_budget(&self) -> u64 {
        self.limit - self.texts.total().min(self.limit / 4)
    }

    /// Stores texts of this size, which outlive their body.
    pub fn keep_texts<T: std::fmt::Debug + Send + Sync + 'static>(&self, texts: T, size: u64) -> Evictable<T> {
        self.texts.keep(texts, size, text_budget(self.limit))
    }

    /// Returns the number of stored bytes.
    #[must_use]
    pub fn total(&self) -> u64 {
        self.bodies.total() + self.texts.total()
    }

    /// Returns the number of evicted bodies, and the number of evicted texts.
    #[must_use]
    pub fn trimmed(&self) -> (u64, u64) {
        let trimmed = |queue: &BoundedQueue| queue.trimmed.load(Ordering::Relaxed);
        (trimmed(&self.bodies), trimmed(&self.texts))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn past_the_budget_the_oldest_goes_first() {
        let bodies = Bodies::new(30);
        let first = bodies.keep(Bytes::from_static(b"head"), Bytes::from_static(b"0123456789"));
        let second = bodies.keep(Bytes::new(), Bytes::from_static(b"0123456789"));
        let third = bodies.keep(Bytes::new(), Bytes::from_static(b"0123456789"));
        assert_eq!((first.content(), first.head()), (None, Bytes::new()));
        assert_eq!((first.size(), first.hash()), (10, second.hash()));
        assert!(second.content().is_some() && third.content().is_some());
        assert_eq!((bodies.total(), bodies.trimmed()), (20, (1, 0)));
    }

    #[test]
    fn texts_outlive_bodies_and_have_a_quarter_of_the_budget() {
        let mib = 1 << 20;
        let bodies = Bodies::new(10 * mib);
        let texts: Vec<_> = (0..4).map(|n| bodies.keep_texts(n, mib)).collect();
        let left: Vec<_> = texts.iter().map(|text| text.get().as_deref().copied()).collect();
        assert_eq!(left, [None, None, Some(2), Some(3)]);
        let large = Bytes::from(vec![0; 6 << 20]);
        let keep = |content: Bytes| bodies.keep_part(Bytes::new(), content, (0, [0; 32]));
        let old = keep(large.clone());
        assert!(old.content().is_some());
        let new = keep(large);
        assert!(old.content().is_none() && new.content().is_some() && texts[2].get().is_some());
        assert_eq!((bodies.total(), bodies.trimmed()), (8 * mib, (1, 2)));
        drop(texts);
        assert_eq!(bodies.total(), 6 * mib);
    }

    #[test]
    fn bodies_that_are_gone_take_no_room_behind_one_that_stays() {
        let bodies = Bodies::new(1_000);
        let keep = || bodies.keep(Bytes::new(), Bytes::from_static(b"0123456789"));
        let stays = keep();
        for _ in 0..20_000 {
            drop(keep());
        }
        assert!(bodies.bodies.queue.lock().unwrap().slots.len() <= MIN_SWEEP + 2);
        assert!(stays.content().is_some());
    }

    #[test]
    fn a_dropped_body_gives_its_bytes_back() {
        let bodies = Bodies::new(100);
        drop(bodies.keep(Bytes::new(), Bytes::from_static(b"0123456789")));
        assert_eq!((bodies.total(), bodies.trimmed()), (0, (0, 0)));
        let huge = bodies.keep(Bytes::new(), Bytes::from(vec![0; 200]));
        assert_eq!((huge.content(), bodies.total()), (None, 0));
    }
}
