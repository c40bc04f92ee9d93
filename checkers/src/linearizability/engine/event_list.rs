//! List of the beginnings and ends of the operations that the plain search has not placed yet.

/// Link that marks the start and the end of the list.
const HEAD: u32 = u32::MAX;

/// Doubly linked list of beginnings and ends in order of time. Operation `i` begins at entry `2 i`
/// and ends at entry `2 i + 1`. Placing an operation *lifts* both entries out of the list; taking
/// the operation back restores them (Wing and Gong 1993, §4; the names are Lowe's, 2017).
pub(crate) struct EventList {
    next: Vec<u32>,
    previous: Vec<u32>,
    first: u32,
}

impl EventList {
    /// List of the operations with these intervals, which are in the order in which they begin.
    /// Takes O(n log n) time.
    pub(crate) fn new(intervals: &[(u64, u64)]) -> EventList {
        let mut events: Vec<(u64, u32)> = Vec::with_capacity(intervals.len() * 2);
        for (index, (begin, end)) in intervals.iter().enumerate() {
            // At one moment, beginnings come first: operations that touch overlap.
            events.push((*begin, index as u32 * 2));
            events.push((*end, index as u32 * 2 + 1));
        }
        events.sort_by_key(|(moment, entry)| (*moment, entry % 2, *entry));
        let mut list = EventList {
            next: vec![HEAD; events.len()],
            previous: vec![HEAD; events.len()],
            first: events.first().map_or(HEAD, |(_, entry)| *entry),
        };
        for pair in events.windows(2) {
            list.next[pair[0].1 as usize] = pair[1].1;
            list.previous[pair[1].1 as usize] = pair[0].1;
        }
        list
    }

    pub(crate) const fn first(&self) -> Option<u32> {
        if self.first == HEAD { None } else { Some(self.first) }
    }

    /// Entry after this one.
    pub(crate) fn after(&self, entry: u32) -> Option<u32> {
        match self.next[entry as usize] {
            HEAD => None,
            next => Some(next),
        }
    }

    /// Operation that begins at this entry; `None` if the entry is an end.
    pub(crate) const fn begins(entry: u32) -> Option<usize> {
        if entry.is_multiple_of(2) { Some(entry as usize / 2) } else { None }
    }

    /// Operation that ends first among those in the list. Only operations that began before its end
    /// may be placed next.
    pub(crate) fn first_to_end(&self) -> Option<usize> {
        let mut entry = self.first()?;
        while EventList::begins(entry).is_some() {
            entry = self.after(entry)?;
        }
        Some(entry as usize / 2)
    }

    /// Removes the entries of an operation.
    pub(crate) fn lift(&mut self, operation: usize) {
        self.unlink(operation as u32 * 2);
        self.unlink(operation as u32 * 2 + 1);
    }

    /// Restores the entries of the operation that was removed last.
    pub(crate) fn unlift(&mut self, operation: usize) {
        self.relink(operation as u32 * 2 + 1);
        self.relink(operation as u32 * 2);
    }

    pub(crate) const fn bytes(&self) -> usize {
        (self.next.capacity() + self.previous.capacity()) * size_of::<u32>()
    }

    fn unlink(&mut self, entry: u32) {
        let (previous, next) = (self.previous[entry as usize], self.next[entry as usize]);
        match previous {
            HEAD => self.first = next,
            _ => self.next[previous as usize] = next,
        }
        if next != HEAD {
            self.previous[next as usize] = previous;
        }
    }

    fn relink(&mut self, entry: u32) {
        let (previous, next) = (self.previous[entry as usize], self.next[entry as usize]);
        match previous {
            HEAD => self.first = entry,
            _ => self.next[previous as usize] = entry,
        }
        if next != HEAD {
            self.previous[next as usize] = entry;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entries(list: &EventList) -> Vec<u32> {
        std::iter::successors(list.first(), |entry| list.after(*entry)).collect()
    }

    #[test]
    fn lifting_and_unlifting_restores_the_order() {
        let mut list = EventList::new(&[(1, 5), (2, 3), (4, 9)]);
        assert_eq!(entries(&list), [0, 2, 3, 4, 1, 5]);
        assert_eq!(list.first_to_end(), Some(1));
        list.lift(1);
        assert_eq!(entries(&list), [0, 4, 1, 5]);
        list.lift(0);
        assert_eq!((entries(&list), list.first_to_end()), (vec![4, 5], Some(2)));
        list.lift(2);
        assert_eq!((list.first(), list.first_to_end()), (None, None));
        for operation in [2, 0, 1] {
            list.unlift(operation);
        }
        assert_eq!(entries(&list), [0, 2, 3, 4, 1, 5]);
    }

    #[test]
    fn an_end_and_a_beginning_at_one_moment_overlap() {
        assert_eq!(entries(&EventList::new(&[(1, 4), (4, 6)])), [0, 2, 1, 3]);
    }
}
