//! Set of the indexes that occur in a file.

use std::collections::BTreeMap;

/// A set of indexes, stored as ranges, so that consecutive indexes need little memory.
#[derive(Debug, Default)]
pub(super) struct Indexes {
    /// First and last index of the highest range, which ascending indexes extend.
    highest: Option<(i64, i64)>,
    /// Last index of each other range, by its first index.
    ranges: BTreeMap<i64, i64>,
}

impl Indexes {
    /// Adds an index and returns true if it is new. O(1) for the next index, otherwise O(log
    /// ranges).
    #[inline]
    pub(super) fn add(&mut self, index: i64) -> bool {
        if let Some((_, last)) = &mut self.highest
            && last.checked_add(1) == Some(index)
        {
            *last = index;
            return true;
        }
        self.ranges.extend(self.highest);
        if self.highest.is_some_and(|(_, last)| last < index) {
            self.highest = Some((index, index));
            return true;
        }
        let is_new = self.add_to_ranges(index);
        self.highest = self.ranges.pop_last();
        is_new
    }

    fn add_to_ranges(&mut self, index: i64) -> bool {
        let before = self.ranges.range(..=index).next_back().map(|(first, last)| (*first, *last));
        let after = index.checked_add(1).and_then(|next| self.ranges.get(&next).copied());
        let first = match before {
            Some((_, last)) if last >= index => return false,
            Some((first, last)) if last + 1 == index => first,
            _ => index,
        };
        if after.is_some() {
            self.ranges.remove(&(index + 1));
        }
        self.ranges.insert(first, after.unwrap_or(index));
        true
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::Seed;

    #[test]
    fn index_ranges_agree_with_a_set() {
        let mut random = Seed(7).child("indexes").random();
        for _ in 0..200 {
            let (mut ranges, mut set) = (Indexes::default(), BTreeSet::new());
            for _ in 0..60 {
                let index = i64::MAX - random.below(40) as i64;
                assert_eq!(ranges.add(index), set.insert(index));
            }
            let runs = set.iter().filter(|index| !set.contains(&(**index - 1))).count();
            assert_eq!(ranges.ranges.len() + 1, runs);
        }
    }
}
