//! An ordered map that is cheap to compile.
//!
//! `BTreeMap` adds about 14 kB of code for each pair of types, and this crate has over 100 pairs.
//! `tests/code_size.rs` bans it outside the public interface.

use std::fmt;
use std::ops::{Bound, Index, RangeBounds};

/// Number of entries at which a leaf is split.
const LEAF_MAX: usize = 256;

/// Number of a leaf and a position in it, which may be its end.
type Place = (usize, usize);

/// Map whose methods behave like those of `BTreeMap`: a sorted list, cut into short *leaves*.
///
/// A search takes O(log n) time. A change also shifts the entries of one leaf, and about one change
/// in a hundred shifts the list of leaves.
#[derive(Clone)]
pub(crate) struct SortedMap<K, V> {
    /// Only the first leaf may be empty.
    leaves: Vec<Vec<(K, V)>>,
    len: usize,
}

impl<K, V> SortedMap<K, V> {
    pub(crate) const fn new() -> Self {
        SortedMap { leaves: Vec::new(), len: 0 }
    }

    pub(crate) const fn len(&self) -> usize {
        self.len
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub(crate) fn clear(&mut self) {
        self.leaves.truncate(1);
        if let Some(first) = self.leaves.first_mut() {
            first.clear();
        }
        self.len = 0;
    }

    pub(crate) fn iter(&self) -> Iter<'_, K, V> {
        Iter { leaves: &self.leaves, from: (0, 0), to: (self.leaves.len(), 0) }
    }

    pub(crate) fn first_key_value(&self) -> Option<(&K, &V)> {
        self.iter().next()
    }

    pub(crate) fn pop_first(&mut self) -> Option<(K, V)> {
        let leaf = self.leaves.iter().position(|leaf| !leaf.is_empty())?;
        Some(self.remove_at((leaf, 0)))
    }

    pub(crate) fn keys(&self) -> impl DoubleEndedIterator<Item = &K> + Clone {
        self.iter().map(|(key, _)| key)
    }

    pub(crate) fn values(&self) -> impl DoubleEndedIterator<Item = &V> + Clone {
        self.iter().map(|(_, value)| value)
    }

    pub(crate) fn into_values(self) -> impl Iterator<Item = V> {
        self.into_iter().map(|(_, value)| value)
    }

    pub(crate) fn retain(&mut self, mut is_kept: impl FnMut(&K, &mut V) -> bool) {
        self.len = 0;
        for leaf in &mut self.leaves {
            leaf.retain_mut(|(key, value)| is_kept(key, value));
            self.len += leaf.len();
        }
        self.leaves.retain(|leaf| !leaf.is_empty());
    }

    fn remove_at(&mut self, (leaf, at): Place) -> (K, V) {
        let entry = self.leaves[leaf].remove(at);
        if leaf > 0 && self.leaves[leaf].is_empty() {
            self.leaves.remove(leaf);
        }
        self.len -= 1;
        entry
    }

    /// Inserts an entry and returns its place, which a split may change.
    fn insert_at(&mut self, (leaf, at): Place, entry: (K, V)) -> Place {
        const HALF: usize = LEAF_MAX / 2;
        if self.leaves.is_empty() {
            self.leaves.insert(0, Vec::new());
        }
        self.len += 1;
        let entries = &mut self.leaves[leaf];
        entries.insert(at, entry);
        if entries.len() < LEAF_MAX {
            return (leaf, at);
        }
        let upper = entries.split_off(HALF);
        self.leaves.insert(leaf + 1, upper);
        (leaf + at / HALF, at % HALF)
    }
}

impl<K: Ord, V> SortedMap<K, V> {
    /// Place of a key, or as the error the place at which it belongs.
    fn find(&self, key: &K) -> Result<Place, Place> {
        let (mut leaf, mut end) = (0, self.leaves.len());
        while leaf + 1 < end {
            let middle = (leaf + end) / 2;
            if *key < self.leaves[middle][0].0 { end = middle } else { leaf = middle }
        }
        let Some(entries) = self.leaves.get(leaf) else { return Err((0, 0)) };
        match entries.binary_search_by(|entry| entry.0.cmp(key)) {
            Ok(at) => Ok((leaf, at)),
            Err(at) => Err((leaf, at)),
        }
    }

    pub(crate) fn contains_key(&self, key: &K) -> bool {
        self.find(key).is_ok()
    }

    pub(crate) fn get(&self, key: &K) -> Option<&V> {
        let (leaf, at) = self.find(key).ok()?;
        Some(&self.leaves[leaf][at].1)
    }

    pub(crate) fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        let (leaf, at) = self.find(key).ok()?;
        Some(&mut self.leaves[leaf][at].1)
    }

    pub(crate) fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.find(&key) {
            Ok((leaf, at)) => Some(std::mem::replace(&mut self.leaves[leaf][at].1, value)),
            Err(place) => {
                self.insert_at(place, (key, value));
                None
            }
        }
    }

    pub(crate) fn remove(&mut self, key: &K) -> Option<V> {
        let place = self.find(key).ok()?;
        Some(self.remove_at(place).1)
    }

    pub(crate) const fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        Entry { map: self, key }
    }

    pub(crate) fn range(&self, keys: impl RangeBounds<K>) -> Iter<'_, K, V> {
        let place = |key: &K, is_after: bool| match self.find(key) {
            Ok((leaf, at)) => (leaf, at + usize::from(is_after)),
            Err(place) => place,
        };
        let mut entries = self.iter();
        match keys.start_bound() {
            Bound::Included(key) => entries.from = place(key, false),
            Bound::Excluded(key) => entries.from = place(key, true),
            Bound::Unbounded => {}
        }
        match keys.end_bound() {
            Bound::Included(key) => entries.to = place(key, true),
            Bound::Excluded(key) => entries.to = place(key, false),
            Bound::Unbounded => {}
        }
        entries
    }
}

/// A key that its map may lack.
pub(crate) struct Entry<'a, K, V> {
    map: &'a mut SortedMap<K, V>,
    key: K,
}

impl<'a, K: Ord, V> Entry<'a, K, V> {
    pub(crate) fn or_insert_with(self, value: impl FnOnce() -> V) -> &'a mut V {
        let (leaf, at) = match self.map.find(&self.key) {
            Ok(place) => place,
            Err(place) => self.map.insert_at(place, (self.key, value())),
        };
        &mut self.map.leaves[leaf][at].1
    }

    pub(crate) fn or_insert(self, value: V) -> &'a mut V {
        self.or_insert_with(|| value)
    }

    pub(crate) fn or_default(self) -> &'a mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }
}

/// Entries from one place up to another, in the order of their keys.
pub(crate) struct Iter<'a, K, V> {
    leaves: &'a [Vec<(K, V)>],
    from: Place,
    to: Place,
}

impl<K, V> Clone for Iter<'_, K, V> {
    fn clone(&self) -> Self {
        Iter { ..*self }
    }
}

impl<'a, K, V> Iterator for Iter<'a, K, V> {
    type Item = (&'a K, &'a V);

    fn next(&mut self) -> Option<Self::Item> {
        while self.from < self.to {
            let (leaf, at) = self.from;
            if let Some((key, value)) = self.leaves[leaf].get(at) {
                self.from = (leaf, at + 1);
                return Some((key, value));
            }
            self.from = (leaf + 1, 0);
        }
        None
    }
}

impl<K, V> DoubleEndedIterator for Iter<'_, K, V> {
    fn next_back(&mut self) -> Option<Self::Item> {
        while self.from < self.to {
            let (leaf, at) = self.to;
            if at > 0 {
                self.to = (leaf, at - 1);
                let (key, value) = &self.leaves[leaf][at - 1];
                return Some((key, value));
            }
            self.to = (leaf - 1, self.leaves[leaf - 1].len());
        }
        None
    }
}

impl<'a, K, V> IntoIterator for &'a SortedMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Iter<'a, K, V>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<K, V> IntoIterator for SortedMap<K, V> {
    type Item = (K, V);
    type IntoIter = std::vec::IntoIter<(K, V)>;

    fn into_iter(mut self) -> Self::IntoIter {
        let mut entries = Vec::with_capacity(self.len);
        for leaf in &mut self.leaves {
            entries.append(leaf);
        }
        entries.into_iter()
    }
}

impl<K: Ord, V> Extend<(K, V)> for SortedMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for SortedMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = SortedMap::new();
        map.extend(entries);
        map
    }
}

impl<K: Ord, V> Index<&K> for SortedMap<K, V> {
    type Output = V;

    fn index(&self, key: &K) -> &V {
        self.get(key).expect("invariant: the caller has inserted the key")
    }
}

impl<K, V> Default for SortedMap<K, V> {
    fn default() -> Self {
        SortedMap::new()
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for SortedMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use tribunal_history::Seed;

    use super::*;

    #[test]
    fn random_changes_give_the_results_of_a_btree_map() {
        let mut random = Seed(1).random();
        for keys in [3, LEAF_MAX as u64 * 2, LEAF_MAX as u64 * 10] {
            let (mut map, mut plain) = (SortedMap::new(), BTreeMap::new());
            for turn in 0..45_000 {
                let key = random.below(keys);
                // Phases of growth and decline, so that leaves split and become empty.
                match (turn / 5_000 % 4, random.below(4)) {
                    (0 | 2, 0 | 1) | (_, 3) => {
                        assert_eq!(map.insert(key, turn), plain.insert(key, turn))
                    }
                    (0 | 2, _) => {
                        assert_eq!(map.entry(key).or_insert(turn), plain.entry(key).or_insert(turn))
                    }
                    (1, _) => assert_eq!(map.pop_first(), plain.pop_first()),
                    _ => {
                        let key = plain.range(keys / 3..).next().map_or(key, |(key, _)| *key);
                        assert_eq!(map.remove(&key), plain.remove(&key));
                    }
                }
                if turn % 7_001 == 0 {
                    map.retain(|it, _| it.abs_diff(key) > keys / 4);
                    plain.retain(|it, _| it.abs_diff(key) > keys / 4);
                } else if turn == 23_000 {
                    map.clear();
                    plain.clear();
                }
                let from = random.below(keys);
                assert_eq!((map.len(), map.get(&from)), (plain.len(), plain.get(&from)));
                let [from, to] =
                    [from, from + 1 + random.below(9)].map(|key| match random.below(41) {
                        0 => Bound::Unbounded,
                        1..=20 => Bound::Included(key),
                        _ => Bound::Excluded(key),
                    });
                assert!(map.range((from, to)).eq(plain.range((from, to))));
                assert!(map.range((from, to)).rev().eq(plain.range((from, to)).rev()));
            }
            assert!(map.into_iter().eq(plain));
        }
    }
}
