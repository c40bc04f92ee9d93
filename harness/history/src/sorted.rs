//! Forwards to the standard library, for programs written against 0.1.2.

use std::cmp::Ordering;
pub use std::collections::btree_map::{Entry, Iter};
use std::collections::{BTreeMap, BTreeSet};

#[deprecated = "use `BTreeMap`"]
pub type SortedMap<K, V> = BTreeMap<K, V>;

#[deprecated = "use `BTreeSet`"]
pub type SortedSet<T> = BTreeSet<T>;

pub trait Sort<T> {
    #[deprecated = "use `sort`"]
    fn sort_ascending(&mut self)
    where
        T: Copy + Ord;

    #[deprecated = "use `sort_by_key`"]
    fn sort_on<K: Ord>(&mut self, key: impl Fn(&T) -> K)
    where
        T: Copy;

    #[deprecated = "use `sort_by_cached_key`"]
    fn sort_on_cached<K: Ord>(&mut self, key: impl Fn(&T) -> K);

    #[deprecated = "use `sort_by`"]
    fn sort_with(&mut self, compare: impl Fn(&T, &T) -> Ordering);
}

impl<T> Sort<T> for [T] {
    fn sort_ascending(&mut self)
    where
        T: Ord,
    {
        self.sort();
    }

    fn sort_on<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        self.sort_by_key(key);
    }

    fn sort_on_cached<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        self.sort_by_cached_key(key);
    }

    fn sort_with(&mut self, compare: impl Fn(&T, &T) -> Ordering) {
        self.sort_by(compare);
    }
}

#[deprecated = "sort the positions with `sort_by_key`"]
pub fn order_by<K: Ord>(count: usize, key: &dyn Fn(usize) -> K) -> Vec<usize> {
    let mut order: Vec<usize> = (0..count).collect();
    order.sort_by_cached_key(|&at| key(at));
    order
}

#[deprecated = "use `sort` and `dedup`"]
pub fn distinct<T: Ord>(mut items: Vec<T>) -> Vec<T> {
    items.sort();
    items.dedup();
    items
}

#[deprecated = "use `sort_unstable_by_key`"]
pub fn sort_unstable_on<T>(items: &mut [T], key: &dyn Fn(&T) -> u64) {
    items.sort_unstable_by_key(key);
}
