//! Judges sets that are never read as a whole, one element at a time.
//!
//! Each element is added at most once and removed at most once, so it is present during at most one
//! interval. The algorithm tries both possible orders of the addition and the removal, and compares
//! the first end and the last beginning of the operations involved.

use std::collections::HashMap;

use foldhash::fast::FixedState;

use crate::Interval;
use crate::linearizability::algorithm::{Attempt, Obstacle};
use crate::linearizability::interval::NEVER;
use crate::models::Data;
use crate::models::set::{Set, SetInput, output_fits, saw};

type Operation<V> = Interval<Set<V>>;

/// Marks a missing operation.
const NONE: u32 = u32::MAX;

/// Judges a set that is never read as a whole, in which each element is added and removed at most
/// once. Takes O(n log n) time.
///
/// Each element is an object of its own, because linearizability is local (Herlihy and Wing 1990,
/// Theorem 1). For one element, let A be the addition and R the removal. *Present* operations found
/// the element in the set, *absent* ones did not. There are two cases, and both are tried:
///
/// - *R takes effect after A.* A takes effect at a moment a and R at r > a, with all present
///   operations between them and no absent ones. Let f be the first end and s the last beginning of
///   A, R and the present operations. A legal order requires s ≤ end of R and f ≥ beginning of A.
///   If s ≤ f, all these operations take effect at s, and the absent ones before or after.
///   Otherwise the interval covers at least f to s, and no absent operation may begin and end
///   strictly inside.
/// - *R takes effect before A, or never.* All absent operations and R come before A, and all
///   present ones after it.
///
/// A crashed addition is left out if no present operation needs it, and a crashed removal if no
/// absent operation needs it. The two cases cover every order, and each is decided by a few first
/// ends and last beginnings. So the algorithm is exact, and the operations with these ends and
/// beginnings form a conflict.
pub(crate) fn attempt<V: Data>(_: &Set<V>, operations: &[Operation<V>]) -> Attempt<Set<V>> {
    let elements = match Elements::of(operations) {
        Ok(elements) => elements,
        Err(obstacle) => return Attempt::Inapplicable(obstacle),
    };
    // Moment, rank within the moment, and position of each operation.
    let mut points: Vec<(u64, u8, u32)> = Vec::with_capacity(operations.len());
    for element in 0..elements.adds.len() {
        let element = elements.element(operations, element);
        let fits = element.removed_later(&mut points) || element.removed_before(&mut points);
        if !fits {
            return Attempt::Impossible(element.conflict());
        }
    }
    points.sort_unstable();
    Attempt::Legal(points.into_iter().map(|(.., position)| position as usize).collect::<Vec<_>>())
}

/// The operations of each element.
struct Elements {
    adds: Vec<u32>,
    removes: Vec<u32>,
    /// Other operations that found an element present or missing, grouped by element.
    observers: Vec<u32>,
    starts: Vec<u32>,
}

impl Elements {
    fn of<V: Data>(operations: &[Operation<V>]) -> Result<Elements, Obstacle> {
        let mut known: HashMap<&V, u32, FixedState> =
            HashMap::with_hasher(FixedState::with_seed(0x656c_656d));
        let mut found = Elements {
            adds: Vec::new(),
            removes: Vec::new(),
            observers: Vec::new(),
            starts: Vec::new(),
        };
        let mut counts: Vec<u32> = Vec::new();
        let mut element_of: Vec<u32> = Vec::with_capacity(operations.len());
        for (position, operation) in operations.iter().enumerate() {
            let obstacle = |why: &str| Err(Obstacle::new(why, Some(position)));
            if !output_fits(&operation.input, operation.output.as_ref()) {
                return obstacle("an answer does not fit its operation");
            }
            let Some(element) = operation.input.element() else {
                return obstacle("all elements are read at once");
            };
            let number = *known.entry(element).or_insert(counts.len() as u32);
            if number as usize == counts.len() {
                counts.push(0);
                found.adds.push(NONE);
                found.removes.push(NONE);
            }
            // Adding a present element or removing a missing one changes nothing; such an operation
            // only observes the element.
            let place = match (&operation.input, saw(&operation.input, operation.output.as_ref())) {
                (SetInput::Add(_), None | Some((_, false))) => &mut found.adds[number as usize],
                (SetInput::Remove(_), None | Some((_, true))) => {
                    &mut found.removes[number as usize]
                }
                _ => {
                    counts[number as usize] += 1;
                    element_of.push(number);
                    continue;
                }
            };
            element_of.push(NONE);
            if std::mem::replace(place, position as u32) != NONE {
                return obstacle("an element is added or removed more than once");
            }
        }
        let mut next = 0;
        for count in &counts {
            found.starts.push(next);
            next += count;
        }
        found.starts.push(next);
        found.observers = vec![NONE; next as usize];
        let mut place = found.starts.clone();
        for (position, number) in element_of.into_iter().enumerate() {
            if number != NONE {
                let at = &mut place[number as usize];
                found.observers[*at as usize] = position as u32;
                *at += 1;
            }
        }
        Ok(found)
    }

    fn element<'a, V: Data>(
        &'a self,
        operations: &'a [Operation<V>],
        number: usize,
    ) -> Element<'a, V> {
        let (from, to) = (self.starts[number] as usize, self.starts[number + 1] as usize);
        let some = |position: u32| (position != NONE).then_some(position);
        let observers = &self.observers[from..to];
        let mut element = Element {
            operations,
            add: some(self.adds[number]),
            remove: some(self.removes[number]),
            observers,
            first_end: (NEVER, NONE),
            last_begin: (0, NONE),
        };
        for position in observers.iter().copied().chain(element.remove) {
            let Interval { begin, end, .. } = operations[position as usize];
            if element.sees(position) == Some(true) {
                element.first_end = element.first_end.min((end, position));
                element.last_begin = element.last_begin.max((begin, position));
            }
        }
        element
    }
}

/// One element with its operations.
struct Element<'a, V: Data> {
    operations: &'a [Operation<V>],
    add: Option<u32>,
    remove: Option<u32>,
    observers: &'a [u32],
    /// First end and last beginning of the present operations, each with its position; [`NONE`] if
    /// there are none.
    first_end: (u64, u32),
    last_begin: (u64, u32),
}

impl<V: Data> Element<'_, V> {
    fn operation(&self, position: u32) -> &Operation<V> {
        &self.operations[position as usize]
    }

    /// Whether the answer of an operation shows that the element was present; `None` if the answer
    /// does not show it either way.
    fn sees(&self, position: u32) -> Option<bool> {
        let operation = self.operation(position);
        saw(&operation.input, operation.output.as_ref()).map(|(_, there)| there)
    }

    /// Whether any operation found the element present.
    fn is_seen(&self) -> bool {
        self.first_end.1 != NONE
    }

    fn absent(&self) -> impl Iterator<Item = u32> {
        self.observers.iter().copied().filter(|at| self.sees(*at) == Some(false))
    }

    /// First end and last beginning (f and s) of the addition, the removal and the present
    /// operations; `None` unless the element is both added and removed.
    fn zone(&self) -> Option<((u64, u32), (u64, u32))> {
        let (add, remove) = (self.add?, self.remove?);
        let begin = |at: u32| (self.operation(at).begin, at);
        let end = |at: u32| (self.operation(at).end, at);
        let first = self.first_end.min(end(add)).min(end(remove));
        let last = self.last_begin.max(begin(add)).max(begin(remove));
        Some((first, last))
    }

    /// Tries the case that the element is removed after it is added. If this is possible, adds the
    /// element's operations to `points` and returns true.
    fn removed_later(&self, points: &mut Vec<(u64, u8, u32)>) -> bool {
        let (Some(((f, _), (s, _))), Some(add), Some(remove)) =
            (self.zone(), self.add, self.remove)
        else {
            return false;
        };
        let inside = |at: u32| f < self.operation(at).begin && self.operation(at).end < s;
        let early = f < self.operation(add).begin || self.operation(remove).end < s;
        if early || self.absent().any(inside) {
            return false;
        }
        // The addition and the removal crashed and no operation found the element, so
        // `removed_before` leaves both out.
        if self.operation(remove).is_pending()
            && self.operation(add).is_pending()
            && !self.is_seen()
        {
            return false;
        }
        let (a, r) = (f.min(s), s);
        points.push((a, 1, add));
        points.push((r, 3, remove));
        for at in self.observers.iter().copied() {
            let begin = self.operation(at).begin;
            match self.sees(at) {
                Some(true) => points.push((begin.max(a), 2, at)),
                Some(false) if begin <= a => points.push((begin, 0, at)),
                Some(false) => points.push((begin.max(r), 4, at)),
                None => {}
            }
        }
        true
    }

    /// Tries the case that the element is removed before it is added, or never removed. If this is
    /// possible, adds the element's operations to `points`, without crashed ones that no other
    /// operation needs, and returns true.
    fn removed_before(&self, points: &mut Vec<(u64, u8, u32)>) -> bool {
        // A removal that found the element cannot come before the addition; a crashed one can be
        // left out.
        let removed = match self.remove {
            Some(remove) if self.operation(remove).is_pending() => None,
            Some(remove) if self.sees(remove) == Some(true) => return false,
            other => other,
        };
        let needed = self.is_seen();
        let add = match self.add {
            Some(add) if self.operation(add).is_pending() && !needed => None,
            None if needed => return false,
            other => other,
        };
        let before = || self.absent().chain(removed);
        let last = before().map(|at| self.operation(at).begin).max().unwrap_or(0);
        let mut a = last;
        if let Some(add) = add {
            a = a.max(self.operation(add).begin);
            if self.operation(add).end.min(self.first_end.0) < a {
                return false;
            }
            points.push((a, 1, add));
        }
        points.extend(before().map(|at| (self.operation(at).begin, 0, at)));
        for at in self.observers.iter().copied().filter(|at| self.sees(*at) == Some(true)) {
            points.push((self.operation(at).begin.max(a), 2, at));
        }
        true
    }

    /// Conflict of an element for which both cases fail: the addition, the removal, and the
    /// operations with the first end and the last beginning.
    fn conflict(&self) -> Vec<Operation<V>> {
        let mut conflict: Vec<u32> = Vec::new();
        conflict.extend(self.add);
        conflict.extend(self.remove);
        conflict.extend([self.first_end.1, self.last_begin.1]);
        // For the second case: the absent operation that began last.
        conflict.extend(self.absent().max_by_key(|at| self.operation(*at).begin));
        if let Some(((f, _), (s, _))) = self.zone() {
            let inside = |at: &u32| f < self.operation(*at).begin && self.operation(*at).end < s;
            conflict.extend(self.absent().find(inside));
        }
        conflict.retain(|at| *at != NONE);
        conflict.sort_unstable();
        conflict.dedup();
        conflict.into_iter().map(|at| self.operation(at).clone()).collect()
    }
}
