//! A table of objects, by id and in the order of their creation.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::BuildHasher as _;
use std::ops::Bound::{Excluded, Included};
use std::ops::{Bound, RangeBounds as _};
use std::sync::Arc;

use foldhash::fast::RandomState;
use foldhash::{HashMap, HashMapExt as _};
use hashbrown::HashTable;
use serde_json::Value;
use time::OffsetDateTime;

/// An object in the store, kept as immutable versions. Each type has a table of its own, and no two types may share a table name.
pub trait Object: Any + Send + Sync {
    /// The table's name. All providers share one world, so it begins with the provider's: `stripe.charges`.
    const TABLE: &'static str;

    /// Whether the object keeps texts of requests that [`extra_size`](Self::extra_size) leaves out. Then the size that the provider gives to
    /// [`Tx::set_input_size`](super::Tx::set_input_size) counts for them.
    const KEEPS_INPUT: bool = false;

    /// Returns the id, which is unique in the table and partition.
    fn id(&self) -> Arc<str>;

    /// Returns when this version is due, on the world's clock. The scheduler then calls the provider. None if it is never due.
    fn due(&self) -> Option<OffsetDateTime> {
        None
    }

    /// Returns whether the object stays when memory is short.
    fn retention(&self) -> Retention {
        Retention::Needed
    }

    /// Returns about how many bytes the object takes besides its own fields. The same version always returns the same.
    fn extra_size(&self) -> usize {
        0
    }
}

/// Returns about how many bytes a JSON value takes in memory.
#[must_use]
pub fn json_size(value: &Value) -> usize {
    let content = match value {
        Value::String(text) => text.capacity(),
        Value::Array(items) => items.iter().map(json_size).sum(),
        Value::Object(members) => members
            .iter()
            .map(|(name, value)| 96 + name.len() + json_size(value))
            .sum(),
        _ => 0,
    };
    size_of::<Value>() + content
}

/// Whether an object stays when memory is short.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retention {
    /// It stays: other objects, scheduled work or later requests build on it.
    Needed,
    /// It stays until this time on the world's clock.
    Until(OffsetDateTime),
    /// It is a record of something finished, and can leave at any time.
    Finished,
}

impl Retention {
    /// Returns the time from which the object can leave; none if it has to stay.
    fn end(self) -> Option<OffsetDateTime> {
        match self {
            Self::Needed => None,
            Self::Until(end) => Some(end),
            Self::Finished => Some(OffsetDateTime::UNIX_EPOCH),
        }
    }
}

/// An object of any type.
pub(crate) trait AnyObject: Any + Send + Sync {
    fn retention(&self) -> Retention;
    fn keeps_input(&self) -> bool;
    fn size(&self) -> u64;
}

impl<T: Object> AnyObject for T {
    fn retention(&self) -> Retention {
        Object::retention(self)
    }

    fn keeps_input(&self) -> bool {
        T::KEEPS_INPUT
    }

    fn size(&self) -> u64 {
        (ROW_SIZE + size_of::<T>() + self.extra_size()) as u64
    }
}

/// About how many bytes a row takes besides its object: the id, and its places in both maps.
const ROW_SIZE: usize = 192;
/// About how many bytes a table takes besides its rows.
const TABLE_SIZE: u64 = 1_024;

/// One version of any object.
pub(crate) type Version = Arc<dyn AnyObject>;

/// The last position for initial objects, which never leave.
pub(super) const LAST_INITIAL: u64 = 1 << 32;

/// An object in its table.
pub(super) struct Row {
    pub(super) id: Arc<str>,
    version: Version,
    /// The largest input so far. A small change of a large object leaves it large.
    input_size: u64,
}

impl Row {
    fn size(&self) -> u64 {
        self.version.size() + self.input_size
    }
}

#[derive(Default)]
pub(crate) struct Table {
    /// The rows by position, which is the order of their creation.
    rows: BTreeMap<u64, Row>,
    /// The hash of each row's id, and its position. So the index grows, and drops a row, without reading other rows' ids.
    index: HashTable<(u64, u64)>,
    hasher: RandomState,
    /// The highest position so far.
    last: u64,
    /// The rows up to this position have left, or are needed, or are in `waiting`.
    swept: u64,
    /// The positions that could not leave in their turn, by the time from which they can.
    waiting: BTreeSet<(OffsetDateTime, u64)>,
    /// The sum of the rows' sizes.
    size: u64,
}

impl Table {
    pub(crate) fn get(&self, id: &str) -> Option<&Version> {
        self.find(id).map(|(_, row)| &row.version)
    }

    /// Stores a version. A new id goes to the end, at this position or a later one; a known id keeps its position. Returns how many bytes
    /// of input count for the object.
    pub(super) fn put(&mut self, id: Arc<str>, version: Version, input_size: u64, position: u64) -> u64 {
        let input_size = if version.keeps_input() { input_size } else { 0 };
        let (position, input_size) = match self.find(&id) {
            Some((position, old)) => (position, input_size.max(old.input_size)),
            None => {
                self.last = position.max(self.last + 1);
                let hash = self.hasher.hash_one(&*id);
                self.index.insert_unique(hash, (hash, self.last), |(hash, _)| *hash);
                (self.last, input_size)
            }
        };
        if (LAST_INITIAL + 1..=self.swept).contains(&position) {
            self.waiting
                .extend(version.retention().end().map(|end| (end, position)));
        }
        let row = Row {
            id,
            version,
            input_size,
        };
        self.size += row.size();
        self.size -= self.rows.insert(position, row).map_or(0, |old| old.size());
        input_size
    }

    pub(super) fn remove(&mut self, id: &str) {
        if let Some((position, _)) = self.find(id)
            && let Some(row) = self.rows.remove(&position)
        {
            self.forget(position, &row);
        }
    }

    /// Removes and returns the rows up to a position that can leave now. Of those that had to wait it takes no more than `most`.
    pub(super) fn evict(&mut self, until: u64, now: OffsetDateTime, most: usize) -> Vec<(u64, Row)> {
        let mut evicted = Vec::new();
        while evicted.len() < most
            && let Some(&(_, position)) = self.waiting.first().filter(|(end, _)| *end <= now)
        {
            self.waiting.pop_first();
            // The row may have changed while it waited.
            let is_over = |_: &u64, row: &mut Row| row.version.retention().end().is_some_and(|end| end <= now);
            evicted.extend(self.rows.extract_if(position..=position, is_over));
        }
        let swept = self.swept.max(LAST_INITIAL);
        if until > swept {
            self.swept = until;
            let leaves = |position: &u64, row: &mut Row| match row.version.retention().end() {
                Some(end) if end > now => {
                    self.waiting.insert((end, *position));
                    false
                }
                end => end.is_some(),
            };
            evicted.extend(self.rows.extract_if((Excluded(swept), Included(until)), leaves));
        }
        for (position, row) in &evicted {
            self.forget(*position, row);
        }
        evicted
    }

    /// Returns about how many bytes the table takes.
    pub(super) fn size(&self) -> u64 {
        if self.rows.is_empty() {
            0
        } else {
            TABLE_SIZE + self.size
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.rows.len()
    }

    /// Iterates over the ids, from the oldest to the newest.
    pub(super) fn ids(&self) -> impl Iterator<Item = &Arc<str>> {
        self.rows.values().map(|row| &row.id)
    }

    fn find(&self, id: &str) -> Option<(u64, &Row)> {
        let hash = self.hasher.hash_one(id);
        let candidates = self.index.iter_hash(hash).filter(|(other, _)| *other == hash);
        let mut rows = candidates.map(|(_, position)| (*position, &self.rows[position]));
        rows.find(|(_, row)| *row.id == *id)
    }

    /// Takes a removed row out of the index and the size.
    fn forget(&mut self, position: u64, row: &Row) {
        let hash = self.hasher.hash_one(&*row.id);
        if let Ok(entry) = self.index.find_entry(hash, |(_, other)| *other == position) {
            entry.remove();
        }
        self.size -= row.size();
    }
}

/// A table as a transaction sees it: with the changes that it has made itself.
pub(crate) struct TableView<'t> {
    table: Option<&'t Table>,
    /// The changed rows of the table; none for a removed one.
    changed: HashMap<u64, Option<&'t Version>>,
    /// The new rows. They come after all rows of the table.
    added: BTreeMap<u64, &'t Version>,
    /// The positions of the changed objects; none for a removed one.
    positions: HashMap<&'t str, Option<u64>>,
}

impl<'t> TableView<'t> {
    /// Applies changes, the oldest first, each with the object's id and its new version.
    pub(crate) fn new(
        table: Option<&'t Table>,
        changes: impl Iterator<Item = (&'t Arc<str>, Option<&'t Version>)>,
    ) -> Self {
        let mut view = Self {
            table,
            changed: HashMap::new(),
            added: BTreeMap::new(),
            positions: HashMap::new(),
        };
        let end = table.map_or(0, |table| table.last);
        let mut next = end;
        for (id, version) in changes {
            let position = view.position(id).or_else(|| {
                next += u64::from(version.is_some());
                version.map(|_| next)
            });
            let Some(position) = position else { continue };
            view.positions.insert(id, version.map(|_| position));
            match version {
                _ if position <= end => drop(view.changed.insert(position, version)),
                Some(version) => drop(view.added.insert(position, version)),
                None => drop(view.added.remove(&position)),
            }
        }
        view
    }

    /// Returns the position of an object in the order of creation.
    pub(crate) fn position(&self, id: &str) -> Option<u64> {
        match self.positions.get(id) {
            Some(position) => *position,
            None => self.table?.find(id).map(|(position, _)| position),
        }
    }

    /// Iterates over the rows at these positions, from the oldest to the newest.
    pub(crate) fn rows(self, range: (Bound<u64>, Bound<u64>)) -> impl DoubleEndedIterator<Item = &'t Version> {
        let Self {
            table,
            changed,
            mut added,
            ..
        } = self;
        added.retain(|position, _| range.contains(position));
        let rows = table.into_iter().flat_map(move |table| table.rows.range(range));
        rows.filter_map(move |(position, row)| changed.get(position).copied().unwrap_or(Some(&row.version)))
            .chain(added.into_values())
    }
}
