//! An ordered map that is cheap to compile.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::marker::PhantomData;
use std::ops::{Bound, Index, RangeBounds};

use serde::de::{MapAccess, Visitor};
use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Number of entries at which a leaf is split.
const LEAF_MAX: usize = 256;

/// Number of a leaf and a position in it, which may be its end.
type Place = (usize, usize);

/// Map whose methods behave like those of `BTreeMap`: a sorted list, cut into short *leaves*.
///
/// A search takes O(log n) time. A change also shifts the entries of one leaf, and about one change
/// in a hundred shifts the list of leaves.
#[derive(Clone)]
pub struct SortedMap<K, V> {
    /// Only the first leaf may be empty.
    leaves: Vec<Vec<(K, V)>>,
    len: usize,
}

impl<K, V> SortedMap<K, V> {
    pub const fn new() -> Self {
        SortedMap { leaves: Vec::new(), len: 0 }
    }

    pub const fn len(&self) -> usize {
        self.len
    }

    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub fn clear(&mut self) {
        self.leaves.truncate(1);
        if let Some(first) = self.leaves.first_mut() {
            first.clear();
        }
        self.len = 0;
    }

    pub fn iter(&self) -> Iter<'_, K, V> {
        Iter { leaves: &self.leaves, from: (0, 0), to: (self.leaves.len(), 0) }
    }

    pub fn first_key_value(&self) -> Option<(&K, &V)> {
        self.iter().next()
    }

    pub fn last_key_value(&self) -> Option<(&K, &V)> {
        self.leaves.last()?.last().map(|(key, value)| (key, value))
    }

    pub fn iter_mut(&mut self) -> impl DoubleEndedIterator<Item = (&K, &mut V)> {
        self.leaves.iter_mut().flatten().map(|(key, value)| (&*key, value))
    }

    pub fn values_mut(&mut self) -> impl DoubleEndedIterator<Item = &mut V> {
        self.iter_mut().map(|(_, value)| value)
    }

    pub fn into_keys(self) -> impl Iterator<Item = K> {
        self.into_iter().map(|(key, _)| key)
    }

    pub fn pop_first(&mut self) -> Option<(K, V)> {
        let leaf = self.leaves.iter().position(|leaf| !leaf.is_empty())?;
        Some(self.remove_at((leaf, 0)))
    }

    pub fn keys(&self) -> impl DoubleEndedIterator<Item = &K> + Clone {
        self.iter().map(|(key, _)| key)
    }

    pub fn values(&self) -> impl DoubleEndedIterator<Item = &V> + Clone {
        self.iter().map(|(_, value)| value)
    }

    pub fn into_values(self) -> impl Iterator<Item = V> {
        self.into_iter().map(|(_, value)| value)
    }

    pub fn retain(&mut self, mut is_kept: impl FnMut(&K, &mut V) -> bool) {
        self.len = 0;
        for leaf in &mut self.leaves {
            leaf.retain_mut(|(key, value)| is_kept(key, value));
            self.len += leaf.len();
        }
        self.remove_empty_leaves();
    }

    // Apart from `retain`, which is compiled for each closure.
    fn remove_empty_leaves(&mut self) {
        self.leaves.retain(|leaf| !leaf.is_empty());
    }

    #[inline(never)]
    fn remove_at(&mut self, (leaf, at): Place) -> (K, V) {
        let entry = self.leaves[leaf].remove(at);
        if leaf > 0 && self.leaves[leaf].is_empty() {
            self.leaves.remove(leaf);
        }
        self.len -= 1;
        entry
    }

    /// Inserts an entry and returns its place, which a split may change.
    #[inline(never)]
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
    fn find<Q: Ord + ?Sized>(&self, key: &Q) -> Result<Place, Place>
    where
        K: Borrow<Q>,
    {
        let (mut leaf, mut end) = (0, self.leaves.len());
        while leaf + 1 < end {
            let middle = (leaf + end) / 2;
            if key < self.leaves[middle][0].0.borrow() { end = middle } else { leaf = middle }
        }
        let Some(entries) = self.leaves.get(leaf) else { return Err((0, 0)) };
        let (mut from, mut to) = (0, entries.len());
        // Logs are mostly read and extended at their end, so the search begins there.
        let mut at = to.wrapping_sub(1);
        while from < to {
            match entries[at].0.borrow().cmp(key) {
                Ordering::Less => from = at + 1,
                Ordering::Equal => return Ok((leaf, at)),
                Ordering::Greater => to = at,
            }
            at = (from + to) / 2;
        }
        Err((leaf, from))
    }

    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.find(key).is_ok()
    }

    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        let (leaf, at) = self.find(key).ok()?;
        Some(&self.leaves[leaf][at].1)
    }

    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let (leaf, at) = self.find(key).ok()?;
        Some(&mut self.leaves[leaf][at].1)
    }

    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.find(&key) {
            Ok((leaf, at)) => Some(std::mem::replace(&mut self.leaves[leaf][at].1, value)),
            Err(place) => {
                self.insert_at(place, (key, value));
                None
            }
        }
    }

    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        let place = self.find(key).ok()?;
        Some(self.remove_at(place).1)
    }

    pub const fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        Entry { map: self, key }
    }

    pub fn range(&self, keys: impl RangeBounds<K>) -> Iter<'_, K, V> {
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
pub struct Entry<'a, K, V> {
    map: &'a mut SortedMap<K, V>,
    key: K,
}

impl<'a, K: Ord, V> Entry<'a, K, V> {
    pub fn and_modify(self, change: impl FnOnce(&mut V)) -> Self {
        if let Some(value) = self.map.get_mut(&self.key) {
            change(value);
        }
        self
    }

    pub fn or_insert_with(self, value: impl FnOnce() -> V) -> &'a mut V {
        self.or_insert_with_key(|_| value())
    }

    pub fn or_insert_with_key(self, value: impl FnOnce(&K) -> V) -> &'a mut V {
        let (leaf, at) = match self.map.find(&self.key) {
            Ok(place) => place,
            Err(place) => {
                let value = value(&self.key);
                self.map.insert_at(place, (self.key, value))
            }
        };
        &mut self.map.leaves[leaf][at].1
    }

    pub fn or_insert(self, value: V) -> &'a mut V {
        self.or_insert_with(|| value)
    }

    pub fn or_default(self) -> &'a mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }
}

/// Entries from one place up to another, in the order of their keys.
pub struct Iter<'a, K, V> {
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

impl<K: Ord + Borrow<Q>, Q: Ord + ?Sized, V> Index<&Q> for SortedMap<K, V> {
    type Output = V;

    fn index(&self, key: &Q) -> &V {
        self.get(key).expect("invariant: the caller has inserted the key")
    }
}

impl<K, V> Default for SortedMap<K, V> {
    fn default() -> Self {
        SortedMap::new()
    }
}

impl<K: Ord, V, const N: usize> From<[(K, V); N]> for SortedMap<K, V> {
    fn from(entries: [(K, V); N]) -> Self {
        entries.into_iter().collect()
    }
}

// Not derived, because equal maps can have different leaves.
impl<K: PartialEq, V: PartialEq> PartialEq for SortedMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        let mut others = other.iter();
        self.len == other.len && self.iter().all(|entry| Some(entry) == others.next())
    }
}

impl<K: Eq, V: Eq> Eq for SortedMap<K, V> {}

impl<K: Hash, V: Hash> Hash for SortedMap<K, V> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_usize(self.len);
        for entry in self {
            entry.hash(hasher);
        }
    }
}

impl<K: Serialize, V: Serialize> Serialize for SortedMap<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(self.len))?;
        for (key, value) in self {
            map.serialize_entry(key, value)?;
        }
        map.end()
    }
}

impl<'de, K: Deserialize<'de> + Ord, V: Deserialize<'de>> Deserialize<'de> for SortedMap<K, V> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(MapVisitor(PhantomData))
    }
}

struct MapVisitor<K, V>(PhantomData<(K, V)>);

impl<'de, K: Deserialize<'de> + Ord, V: Deserialize<'de>> Visitor<'de> for MapVisitor<K, V> {
    type Value = SortedMap<K, V>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Self::Value, A::Error> {
        let mut map = SortedMap::new();
        while let Some((key, value)) = entries.next_entry()? {
            map.insert(key, value);
        }
        Ok(map)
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
    use std::hash::BuildHasher;

    use foldhash::fast::FixedState;

    use super::*;
    use crate::Seed;

    #[test]
    fn equality_hash_and_encoding_do_not_depend_on_the_leaves() {
        let entries = || (0..LEAF_MAX * 3 + 7).map(|key| (key, key * 2));
        let (up, down) = (SortedMap::from_iter(entries()), SortedMap::from_iter(entries().rev()));
        let (plain, hasher) = (BTreeMap::from_iter(entries()), FixedState::default());
        assert!(up.leaves != down.leaves && up == down);
        assert_ne!(up, entries().take(9).collect());
        assert_ne!(up, entries().map(|(key, _)| (key, 0)).collect());
        let text = serde_json::to_string(&plain).unwrap();
        for map in [up, down] {
            assert_eq!(hasher.hash_one(&map), hasher.hash_one(&plain));
            assert_eq!(serde_json::to_string(&map).unwrap(), text);
            assert_eq!(map, serde_json::from_str(&text).unwrap());
        }
    }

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
                assert_eq!(map.last_key_value(), plain.last_key_value());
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
