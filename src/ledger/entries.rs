//! The entries of the journal and their indexes. Plain data behind the journal's lock.

use std::collections::VecDeque;
use std::sync::Arc;

use foldhash::HashMap;

use super::Entry;
use super::ascending::AscendingMap;

/// The maximum number of entries that are evicted in one call, so that the journal's lock is never held for long.
const MAX_EVICTED: usize = 16;
/// The number of entries that are always kept, however long their texts are.
const MIN_ENTRIES: usize = 100;

#[derive(Debug, Default)]
pub(super) struct Entries {
    /// Boxed, because the map moves its values around and keeps room for twice as many.
    all: AscendingMap<Box<Entry>>,
    /// Entry ids by the revision of the last change. A reader that was away finds every entry that it missed.
    by_revision: AscendingMap<u64>,
    /// The ids of each scope's entries since its last reset, in ascending order.
    by_scope: HashMap<Arc<str>, VecDeque<u64>>,
    /// Evicted entries whose attempts have not ended. They are still needed for the log.
    in_flight: HashMap<u64, Entry>,
    /// The number of entries in `all` that a reset has removed, but that are not freed yet. No reader sees them.
    removed: usize,
    /// The sum of [`Entry::excess_text_bytes`].
    pub(super) excess_text_bytes: u64,
    pub(super) revision: u64,
    pub(super) trimmed: u64,
}

/// Entries that a reset has removed, and that are freed after it.
#[derive(Debug, Default)]
pub struct RemovedEntries {
    whole: Entries,
    ids: VecDeque<u64>,
}

impl RemovedEntries {
    /// Returns the number of entries.
    #[must_use]
    pub fn size(&self) -> usize {
        self.whole.all.len() + self.ids.len()
    }

    /// Takes the entries that are no longer in the journal.
    pub(super) fn whole(&mut self) -> impl Iterator<Item = Entry> + use<> {
        let whole = std::mem::take(&mut self.whole);
        whole
            .all
            .into_values()
            .map(|entry| *entry)
            .chain(whole.in_flight.into_values())
    }
}

impl Entries {
    /// Adds an entry. Its id must be the highest of its scope.
    pub(super) fn add_entry(&mut self, mut entry: Box<Entry>) {
        self.revision += 1;
        entry.revision = self.revision;
        self.by_revision.insert(entry.revision, entry.id);
        let ids = self.by_scope.entry(Arc::clone(&entry.scope)).or_default();
        ids.push_back(entry.id);
        self.excess_text_bytes += entry.excess_text_bytes();
        self.all.insert(entry.id, entry);
    }

    /// Evicts the oldest entries while there are more than `limit`, or while the sum of long texts is above the second limit. Returns the
    /// evicted entries, and separately those that a reset had already removed.
    pub(super) fn trim(&mut self, limit: usize, excess_text_bytes: u64) -> (Vec<Entry>, Vec<Entry>) {
        let (mut trimmed, mut removed) = (Vec::new(), Vec::new());
        while trimmed.len() + removed.len() < MAX_EVICTED {
            let count = self.all.len() - self.removed;
            if count <= limit && (count <= MIN_ENTRIES || self.excess_text_bytes <= excess_text_bytes) {
                break;
            }
            let Some(old) = self.all.first_key().and_then(|id| self.remove(id)) else {
                break;
            };
            let ids = self.by_scope.get_mut(&old.scope);
            let is_current = ids.is_some_and(|ids| ids.pop_front_if(|id| *id == old.id).is_some());
            if !is_current {
                self.removed -= 1;
                removed.push(old);
                continue;
            }
            if self.by_scope.get(&old.scope).is_some_and(VecDeque::is_empty) {
                self.by_scope.remove(&old.scope);
            }
            self.trimmed += 1;
            if !old.closed() {
                let without_bodies = Entry {
                    request: None,
                    answer: None,
                    ..old.clone()
                };
                self.in_flight.insert(old.id, without_bodies);
            }
            trimmed.push(old);
        }
        (trimmed, removed)
    }

    /// Changes an entry. Returns its log line if this change ended the attempt.
    pub(super) fn update(&mut self, id: u64, change: impl FnOnce(&mut Entry)) -> Option<String> {
        if let Some(entry) = self.in_flight.get_mut(&id) {
            change(entry);
            let line = entry.closed().then(|| entry.log_line());
            if line.is_some() {
                self.in_flight.remove(&id);
            }
            return line;
        }
        if self.removed > 0 && self.get(id).is_none() {
            return None;
        }
        let entry = self.all.get_mut(id)?;
        let (was_closed, old_long_texts) = (entry.closed(), entry.excess_text_bytes());
        change(entry);
        self.excess_text_bytes = self.excess_text_bytes + entry.excess_text_bytes() - old_long_texts;
        let line = (!was_closed && entry.closed()).then(|| entry.log_line());
        self.revision += 1;
        let old_revision = std::mem::replace(&mut entry.revision, self.revision);
        self.by_revision.remove(old_revision);
        self.by_revision.insert(self.revision, id);
        line
    }

    /// Returns an entry, unless it was removed. An evicted one is found until its attempt ends.
    pub(super) fn get(&self, id: u64) -> Option<&Entry> {
        let listed = self.all.get(id).map(Box::as_ref).filter(|entry| self.is_current(entry));
        listed.or_else(|| self.in_flight.get(&id))
    }

    /// Iterates over all entries in the order of arrival.
    pub(super) fn all(&self) -> impl DoubleEndedIterator<Item = &Entry> {
        self.all
            .values_from(0)
            .map(Box::as_ref)
            .filter(|entry| self.is_current(entry))
    }

    /// Iterates over the entries that changed after a revision, in the order of their last change.
    pub(super) fn changed_since(&self, since: u64) -> impl Iterator<Item = &Entry> {
        let changed = self.by_revision.values_from(since.saturating_add(1));
        changed.filter_map(|id| self.get(*id))
    }

    /// Removes the entries of one scope, or all. The time does not depend on their number.
    pub(super) fn forget(&mut self, scope: Option<&str>) -> RemovedEntries {
        self.revision += 1;
        let Some(scope) = scope else {
            let fresh = Self {
                revision: self.revision,
                trimmed: self.trimmed,
                ..Self::default()
            };
            return RemovedEntries {
                whole: std::mem::replace(self, fresh),
                ids: VecDeque::new(),
            };
        };
        let ids = self.by_scope.remove(scope).unwrap_or_default();
        self.removed += ids.len();
        let whole = Self {
            in_flight: self.in_flight.extract_if(|_, entry| *entry.scope == *scope).collect(),
            ..Self::default()
        };
        RemovedEntries { whole, ids }
    }

    /// Frees some of the removed entries that are still in `all`. Returns an empty list when none is left.
    pub(super) fn free_some(&mut self, removed: &mut RemovedEntries) -> Vec<Entry> {
        let mut freed = Vec::new();
        while freed.len() < MAX_EVICTED
            && let Some(id) = removed.ids.pop_front()
        {
            if let Some(entry) = self.remove(id) {
                self.removed -= 1;
                freed.push(entry);
            }
        }
        freed
    }

    fn remove(&mut self, id: u64) -> Option<Entry> {
        let entry = self.all.remove(id)?;
        self.by_revision.remove(entry.revision);
        self.excess_text_bytes -= entry.excess_text_bytes();
        Some(*entry)
    }

    fn is_current(&self, entry: &Entry) -> bool {
        let oldest = || self.by_scope.get(&entry.scope)?.front();
        self.removed == 0 || oldest().is_some_and(|oldest| entry.id >= *oldest)
    }
}
