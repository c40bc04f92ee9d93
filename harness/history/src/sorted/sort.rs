//! Sorting that is cheap to compile.
//!
//! The standard sorts add about 10 kB of code for each type and closure, and the program sorts in
//! some 200 places. This merge sort adds under 1 kB. It is also fast on items that are nearly in
//! order, as the operations of a history are.

use std::cmp::Ordering;

/// Largest number of items that are sorted by insertion.
const INSERTION_MAX: usize = 12;

/// Stable sorts in O(n log n) time and O(n) memory.
pub trait Sort<T> {
    fn sort_ascending(&mut self)
    where
        T: Copy + Ord;

    /// Sorts by a key that is cheap to compute.
    fn sort_on<K: Ord>(&mut self, key: impl Fn(&T) -> K)
    where
        T: Copy;

    /// Computes each key once and moves each item about once. For costly keys, and for items that
    /// are large or not `Copy`.
    fn sort_on_cached<K: Ord>(&mut self, key: impl Fn(&T) -> K);

    /// Sorts positions by an indirect call, and so adds almost no code. For cold code.
    fn sort_with(&mut self, compare: impl Fn(&T, &T) -> Ordering);
}

impl<T> Sort<T> for [T] {
    fn sort_ascending(&mut self)
    where
        T: Copy + Ord,
    {
        merge_sort(self, &mut Vec::new(), &T::lt);
    }

    fn sort_on<K: Ord>(&mut self, key: impl Fn(&T) -> K)
    where
        T: Copy,
    {
        merge_sort(self, &mut Vec::new(), &|one, other| key(one) < key(other));
    }

    fn sort_on_cached<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        let order = order_by(self.len(), &|at| key(&self[at]));
        arrange(order, &mut |one, other| self.swap(one, other));
    }

    fn sort_with(&mut self, compare: impl Fn(&T, &T) -> Ordering) {
        let order = order_with(self.len(), &|one, other| compare(&self[one], &self[other]));
        arrange(order, &mut |one, other| self.swap(one, other));
    }
}

fn order_with(count: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<usize> {
    let mut order: Vec<usize> = (0..count).collect();
    merge_sort(&mut order, &mut Vec::new(), &|one, other| compare(*one, *other).is_lt());
    order
}

/// Positions below `count`, sorted by their keys; equal keys keep their order.
pub fn order_by<K: Ord>(count: usize, key: &dyn Fn(usize) -> K) -> Vec<usize> {
    let mut keys = Vec::with_capacity(count);
    for at in 0..count {
        keys.push(key(at));
    }
    order_with(count, &|one, other| keys[one].cmp(&keys[other]))
}

/// The items in ascending order, without duplicates.
pub fn distinct<T: Ord>(mut items: Vec<T>) -> Vec<T> {
    items.sort_with(T::cmp);
    items.dedup();
    items
}

/// The standard unstable sort, for callers whose counterexamples depend on its order of equal keys.
/// It is compiled once for each type, and not for each closure.
pub fn sort_unstable_on<T>(items: &mut [T], key: &dyn Fn(&T) -> u64) {
    items.sort_unstable_by_key(key);
}

/// Moves the item at `order[at]` to `at`, along the cycles of the permutation.
fn arrange(mut order: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for start in 0..order.len() {
        let mut at = start;
        loop {
            let from = std::mem::replace(&mut order[at], at);
            if from == start {
                break;
            }
            swap(at, from);
            at = from;
        }
    }
}

fn merge_sort<T: Copy>(items: &mut [T], buffer: &mut Vec<T>, is_less: &impl Fn(&T, &T) -> bool) {
    if items.len() <= INSERTION_MAX {
        for mut at in 1..items.len() {
            let item = items[at];
            while at > 0 && is_less(&item, &items[at - 1]) {
                items[at] = items[at - 1];
                at -= 1;
            }
            items[at] = item;
        }
        return;
    }
    let middle = items.len() / 2;
    let (left, right) = items.split_at_mut(middle);
    merge_sort(left, buffer, is_less);
    merge_sort(right, buffer, is_less);
    // Only the items in which the halves overlap have to move.
    let (mut to, mut next) = (middle, middle);
    while to > 0 && is_less(&right[0], &left[to - 1]) {
        to -= 1;
    }
    buffer.clear();
    buffer.extend_from_slice(&left[to..]);
    for item in buffer.iter() {
        while next < items.len() && is_less(&items[next], item) {
            items[to] = items[next];
            (to, next) = (to + 1, next + 1);
        }
        items[to] = *item;
        to += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Seed;

    #[test]
    fn sorts_agree_with_the_standard_stable_sort() {
        let mut random = Seed(1).random();
        for count in (0..200).chain([1_000, 4_097]) {
            // Equal, repeated, distinct, nearly ascending and descending keys.
            for (slope, noise) in [(0, 1), (0, 4), (0, 1 << 40), (1, 1), (1, 20), (-1, 1), (-1, 5)]
            {
                let items: Vec<(i64, i64)> =
                    (0..count).map(|at| (slope * at + random.below(noise) as i64, at)).collect();
                let [mut expected, mut whole, mut keyed, mut cached, mut compared] =
                    [(); 5].map(|()| items.clone());
                expected.sort_by_key(|item| item.0);
                whole.sort_ascending();
                keyed.sort_on(|item| item.0);
                cached.sort_on_cached(|item| item.0);
                compared.sort_with(|one, other| one.0.cmp(&other.0));
                assert_eq!([&whole, &keyed, &cached, &compared], [&expected; 4]);
            }
        }
        assert_eq!(distinct(vec![2, 1, 2]), [1, 2]);
    }
}
