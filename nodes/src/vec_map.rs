//! Ordered map for few entries, as a sorted vector.

use std::fmt;

/// Ordered map for the peers of a node, or its requests in progress.
///
/// A look-up takes O(log n) time, an insertion or removal O(n). Up to some hundred entries this is
/// faster than a `BTreeMap`, whose search has branches that a processor cannot predict.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct VecMap<K, V>(Vec<(K, V)>);

impl<K, V> Default for VecMap<K, V> {
    fn default() -> Self {
        VecMap(Vec::new())
    }
}

impl<K: Ord, V> VecMap<K, V> {
    /// Number of entries.
    pub const fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether the map has no entry.
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Value of a key.
    #[inline]
    pub fn get(&self, key: &K) -> Option<&V> {
        Some(&self.0[self.find(key).ok()?].1)
    }

    /// Value of a key, for a change.
    #[inline]
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        let place = self.find(key).ok()?;
        Some(&mut self.0[place].1)
    }

    /// Entry with the lowest key.
    pub fn first(&self) -> Option<(&K, &V)> {
        self.iter().next()
    }

    /// Whether the key has a value.
    pub fn contains_key(&self, key: &K) -> bool {
        self.find(key).is_ok()
    }

    /// Sets the value of a key.
    pub fn insert(&mut self, key: K, value: V) {
        match self.find(&key) {
            Ok(place) => self.0[place].1 = value,
            Err(place) => self.0.insert(place, (key, value)),
        }
    }

    /// Removes a key and returns its value.
    pub fn remove(&mut self, key: &K) -> Option<V> {
        let place = self.find(key).ok()?;
        Some(self.0.remove(place).1)
    }

    /// Removes the entries whose keys are not wanted.
    pub fn retain(&mut self, is_wanted: impl Fn(&K) -> bool) {
        self.0.retain(|(key, _)| is_wanted(key));
    }

    /// Entries in order of their keys.
    pub fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        self.0.iter().map(|(key, value)| (key, value))
    }

    /// Values in order of their keys.
    pub fn values(&self) -> impl Iterator<Item = &V> {
        self.0.iter().map(|(_, value)| value)
    }

    fn find(&self, key: &K) -> Result<usize, usize> {
        self.0.binary_search_by(|(known, _)| known.cmp(key))
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for VecMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = VecMap::default();
        entries.into_iter().for_each(|(key, value)| map.insert(key, value));
        map
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for VecMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.0.iter().map(|(key, value)| (key, value))).finish()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use tribunal_history::Seed;

    use super::*;

    #[test]
    fn the_map_behaves_like_a_tree() {
        let mut random = Seed(1).random();
        let (mut map, mut tree) = (VecMap::default(), BTreeMap::new());
        for value in 0..2_000 {
            let key = random.below(20);
            assert_eq!(map.get(&key), tree.get(&key));
            if random.chance(1, 2) {
                map.insert(key, value);
                tree.insert(key, value);
            } else {
                assert_eq!(map.remove(&key), tree.remove(&key));
            }
            assert!(map.iter().eq(&tree));
        }
        assert_eq!(format!("{map:?}"), format!("{tree:?}"));
    }
}
