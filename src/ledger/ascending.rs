//! A sorted map for keys that arrive in ascending order, as the journal's ids and revisions do.
//!
//! Every attempt adds, changes and evicts an entry under the journal's one lock. All of that happens at the two ends of the order, where a
//! queue needs no search and a B-tree walks down from its root.

use std::collections::VecDeque;

/// The number of gaps that a map may always have without a cleanup.
const MIN_SWEEP: usize = 1_000;

/// A map that is fastest for its newest and oldest keys. Others take a binary search.
#[derive(Debug)]
pub(super) struct AscendingMap<V> {
    /// The values, sorted by key. A removed one leaves a gap, but never at the front.
    slots: VecDeque<(u64, Option<V>)>,
    /// The number of values.
    len: usize,
}

impl<V> Default for AscendingMap<V> {
    fn default() -> Self {
        Self {
            slots: VecDeque::new(),
            len: 0,
        }
    }
}

impl<V> AscendingMap<V> {
    /// Adds a value under a key that the map never had. The time grows with the number of higher keys.
    pub(super) fn insert(&mut self, key: u64, value: V) {
        let higher = self.slots.iter().rev().take_while(|(other, _)| *other > key).count();
        self.slots.insert(self.slots.len() - higher, (key, Some(value)));
        self.len += 1;
    }

    pub(super) fn get(&self, key: u64) -> Option<&V> {
        self.slots[self.position(key)?].1.as_ref()
    }

    pub(super) fn get_mut(&mut self, key: u64) -> Option<&mut V> {
        let position = self.position(key)?;
        self.slots[position].1.as_mut()
    }

    pub(super) fn remove(&mut self, key: u64) -> Option<V> {
        let position = self.position(key)?;
        let value = self.slots[position].1.take()?;
        self.len -= 1;
        while self.slots.pop_front_if(|(_, value)| value.is_none()).is_some() {}
        if self.slots.len() > 2 * self.len + MIN_SWEEP {
            self.slots.retain(|(_, value)| value.is_some());
        }
        Some(value)
    }

    pub(super) fn first_key(&self) -> Option<u64> {
        self.slots.front().map(|(key, _)| *key)
    }

    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Iterates over the values in the order of their keys, from this key on.
    pub(super) fn values_from(&self, first: u64) -> impl DoubleEndedIterator<Item = &V> {
        let start = self.slots.partition_point(|(key, _)| *key < first);
        self.slots.range(start..).filter_map(|(_, value)| value.as_ref())
    }

    pub(super) fn into_values(self) -> impl Iterator<Item = V> {
        self.slots.into_iter().filter_map(|(_, value)| value)
    }

    fn position(&self, key: u64) -> Option<usize> {
        // Right unless a higher key is missing.
        let higher = usize::try_from(self.slots.back()?.0.checked_sub(key)?).unwrap_or(usize::MAX);
        let from_back = (self.slots.len() - 1).saturating_sub(higher);
        let guessed = [from_back, 0].into_iter().find(|guess| self.slots[*guess].0 == key);
        guessed.or_else(|| self.slots.binary_search_by_key(&key, |(key, _)| *key).ok())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn it_behaves_like_a_b_tree() {
        for seed in 0..8 {
            let mut random = fastrand::Rng::with_seed(seed);
            let (mut map, mut model) = (AscendingMap::default(), BTreeMap::new());
            let mut keys: Vec<u64> = (1..6_000).filter(|_| random.u8(..10) > 0).collect();
            keys.chunks_mut(4).for_each(|keys| random.shuffle(keys));
            for key in keys {
                map.insert(key, key * 3);
                model.insert(key, key * 3);
                for _ in 0..seed {
                    let near = key.saturating_sub(random.u64(..8));
                    let any = random.u64(..key + 9);
                    let oldest = model.keys().next().copied().filter(|_| seed % 2 == 0);
                    let key = random.choice([near, any, oldest.unwrap_or(near)]).unwrap();
                    assert_eq!(map.get(key), model.get(&key));
                    assert_eq!(map.get_mut(key), model.get_mut(&key));
                    if random.u8(..3) == 0 {
                        assert_eq!(map.remove(key), model.remove(&key));
                    }
                }
                assert_eq!(map.len(), model.len());
                assert_eq!(map.first_key(), model.keys().next().copied());
                let first = random.u64(..key + 9);
                let expected = || model.range(first..).map(|(_, value)| value);
                assert_eq!(map.values_from(first).next(), expected().next());
                assert_eq!(map.values_from(first).next_back(), expected().next_back());
            }
            assert!(map.into_values().eq(model.into_values()));
        }
    }

    #[test]
    fn gaps_take_no_room_behind_a_value_that_stays() {
        let mut map = AscendingMap::default();
        map.insert(0, 0);
        for key in 1..20_000 {
            map.insert(key, key);
            assert_eq!(map.remove(key), Some(key));
            assert!(map.slots.len() <= MIN_SWEEP + 2);
        }
        assert!(map.values_from(0).eq(&[0]));
    }
}
