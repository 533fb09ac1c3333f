//! The correlation values that a scope has seen. They stay until a reset, so there can be many millions.

use foldhash::{HashMap, HashSet};

use super::Hash;

/// A set of hashes in up to 256 shards, by their first byte.
///
/// A hash table grows by copying itself. A single large one would stop its scope for that long, and need three times its memory at once.
#[derive(Debug, Default)]
pub(super) struct SeenHashes {
    shards: HashMap<u8, HashSet<Hash>>,
    /// The sum of the shards' capacities.
    capacity: usize,
}

impl SeenHashes {
    /// Adds a hash, and returns whether it is new.
    pub(super) fn insert(&mut self, hash: Hash) -> bool {
        let shard = self.shards.entry(hash[0]).or_default();
        let before = shard.capacity();
        let is_new = shard.insert(hash);
        self.capacity += shard.capacity() - before;
        is_new
    }

    pub(super) fn contains(&self, hash: Hash) -> bool {
        self.shards.get(&hash[0]).is_some_and(|shard| shard.contains(&hash))
    }

    /// Returns about how many bytes the set takes.
    pub(super) fn size(&self) -> u64 {
        // Each slot has a control byte, and an eighth of the slots stays free.
        let slots = self.capacity * (size_of::<Hash>() + 1) * 8 / 7;
        (slots + self.shards.capacity() * size_of::<(u8, HashSet<Hash>)>()) as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_grows_in_small_steps_and_forgets_nothing() {
        let hashes = || (0..100_000_u32).map(|n| crate::ledger::hash([&n.to_le_bytes()[..]]));
        let (mut seen, mut largest_step) = (SeenHashes::default(), 0);
        for hash in hashes() {
            let before = seen.size();
            assert!(seen.insert(hash));
            largest_step = largest_step.max(seen.size() - before);
        }
        assert!((16..40).contains(&(seen.size() / 100_000)), "{}", seen.size());
        assert!(largest_step < seen.size() / 100, "{largest_step}");
        assert!(hashes().all(|hash| !seen.insert(hash)));
    }
}
