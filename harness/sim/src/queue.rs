//! Event queue, ordered by time and then by order of insertion.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use tribunal_history::Nanos;

/// Limit of entries in the sorted list; it bounds the entries that an insertion moves.
const SORTED_MAX: usize = 64;

/// Entry of 16 bytes, which keeps moves cheap. The slab stores the item itself.
///
/// From the highest bits down: the time, the number of the insertion, which orders entries of equal
/// time, and the slot in the slab. As one number, entries are compared without a branch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Entry(u128);

impl Entry {
    fn new(at: Nanos, order: u32, slot: u32) -> Entry {
        Entry(u128::from(at.0) << 64 | u128::from(order) << 32 | u128::from(slot))
    }

    const fn at(self) -> Nanos {
        Nanos((self.0 >> 64) as u64)
    }

    const fn slot(self) -> u32 {
        self.0 as u32
    }
}

/// Priority queue by time. Entries of equal time leave in the order of their insertion.
///
/// A run usually has few entries, and most new ones are due soon. A sorted list is then faster than
/// a heap, which takes only the entries for which the list has no room.
#[derive(Debug)]
pub(crate) struct Queue<T> {
    /// Entries with the earliest one last.
    sorted: Vec<Entry>,
    heap: BinaryHeap<Reverse<Entry>>,
    slab: Vec<Option<T>>,
    free: Vec<u32>,
    order: u32,
}

impl<T> Queue<T> {
    pub(crate) fn new() -> Queue<T> {
        Queue {
            sorted: Vec::with_capacity(SORTED_MAX),
            heap: BinaryHeap::new(),
            slab: Vec::new(),
            free: Vec::new(),
            order: 0,
        }
    }

    /// Adds an entry. Returns false and adds nothing after `u32::MAX` insertions.
    #[must_use]
    #[inline(always)]
    pub(crate) fn push(&mut self, at: Nanos, item: T) -> bool {
        let Some(order) = self.order.checked_add(1) else { return false };
        self.order = order;
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slab.push(None);
            self.slab.len() as u32 - 1
        });
        // The slot is empty, so there is nothing to drop.
        std::mem::forget(self.slab[slot as usize].replace(item));
        self.insert(Entry::new(at, order, slot));
        true
    }

    #[inline(never)]
    fn insert(&mut self, entry: Entry) {
        let mut place = self.sorted.len();
        if place == SORTED_MAX {
            return self.heap.push(Reverse(entry));
        }
        self.sorted.push(entry);
        let sorted = &mut self.sorted[..];
        // The new entry leaves after all others of its time, so the times alone decide.
        while let Some([earlier, free]) = sorted[..=place].last_chunk_mut()
            && earlier.at() <= entry.at()
        {
            *free = *earlier;
            place -= 1;
        }
        sorted[place] = entry;
    }

    /// Returns true if the next entry is in the heap.
    fn is_heap_next(&self) -> bool {
        let Some(Reverse(first)) = self.heap.peek() else { return false };
        self.sorted.last().is_none_or(|last| first < last)
    }

    /// Time of the next entry.
    pub(crate) fn next(&self) -> Option<Nanos> {
        let entry = if self.is_heap_next() { &self.heap.peek()?.0 } else { self.sorted.last()? };
        Some(entry.at())
    }

    /// Removes the next entry and returns it with its time.
    #[inline]
    pub(crate) fn pop(&mut self) -> Option<(Nanos, T)> {
        let entry = if self.is_heap_next() { self.heap.pop()?.0 } else { self.sorted.pop()? };
        self.free.push(entry.slot());
        let item = self.slab[entry.slot() as usize].take();
        Some((
            entry.at(),
            item.expect("invariant: an entry's slot is filled until the entry is popped"),
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_leave_in_order_of_time_and_insertion() {
        let mut queue = Queue::new();
        for (at, item) in [(5, 'c'), (3, 'a'), (5, 'd'), (4, 'b')] {
            assert!(queue.push(Nanos(at), item));
        }
        assert_eq!(queue.next(), Some(Nanos(3)));
        let order: String = std::iter::from_fn(|| queue.pop()).map(|(_, item)| item).collect();
        assert_eq!(order, "abcd");
        assert!(queue.pop().is_none() && queue.next().is_none());
    }

    #[test]
    fn the_order_holds_across_the_list_and_the_heap() {
        let mut random = tribunal_history::Seed(1).random();
        let (mut queue, mut expected) = (Queue::new(), std::collections::BTreeSet::new());
        for number in 0..4_000 {
            let at = Nanos(random.below(50));
            assert!(queue.push(at, number) && expected.insert((at, number)));
            // The queue grows for 200 rounds, then shrinks for as many.
            for _ in 0..random.below(if number % 400 < 200 { 2 } else { 4 }) {
                assert_eq!(queue.next(), expected.first().map(|(at, _)| *at));
                assert_eq!(queue.pop(), expected.pop_first());
            }
        }
        assert!(queue.heap.capacity() > 0);
    }

    #[test]
    fn free_slots_are_reused() {
        let mut queue = Queue::new();
        for round in 0..1_000 {
            assert!(queue.push(Nanos(round), round));
            assert_eq!(queue.pop(), Some((Nanos(round), round)));
        }
        assert_eq!((queue.slab.len(), size_of::<Entry>()), (1, 16));
    }
}
