//! Contradictions between elements of a container, and the conflicts that show them.

use std::collections::BTreeSet;

use super::lifetimes::{Lifetime, NONE};
use super::slots::FOREVER;
use crate::Interval;
use crate::linearizability::algorithm::{Attempt, Obstacle};
use crate::linearizability::certificate::{Confirmation, confirm};
use crate::linearizability::interval::NEVER;
use crate::models::container::closure::are_puts_taken;
use crate::models::container::{Container, ContainerInput, Discipline, Outcome};

/// Reason why the algorithms for unique elements do not apply.
pub(super) const SEVERAL_AT_ONCE: &str = "a drain takes several values at once";

/// Largest number of operations in a conflict.
const CONFLICT_MAX: usize = 100;

/// Largest number of operations for which every order can be tried, however they overlap.
const ALL_ORDERS_MAX: usize = 16;

/// Largest number of operations open at once in a conflict of more than [`ALL_ORDERS_MAX`]
/// operations.
const WIDTH_MAX: usize = 10;

/// Elements that contradict each other, and the positions of the operations that show the
/// contradiction.
pub(crate) struct ElementConflict<E> {
    elements: BTreeSet<E>,
    needed: Vec<u32>,
}

impl<E: Copy + Ord> ElementConflict<E> {
    /// Contradiction of `elements`, shown by the operations `needed`.
    pub(crate) fn of(elements: Vec<E>, mut needed: Vec<u32>) -> ElementConflict<E> {
        needed.retain(|operation| *operation != NONE);
        needed.sort_unstable();
        needed.dedup();
        ElementConflict { elements: elements.into_iter().collect(), needed }
    }

    /// Combines two contradictions.
    pub(super) fn with(mut self, other: ElementConflict<E>) -> ElementConflict<E> {
        self.elements.extend(other.elements);
        self.needed.extend(other.needed);
        self.needed.sort_unstable();
        self.needed.dedup();
        self
    }

    /// Whether the contradiction is about this element.
    pub(super) fn contains(&self, element: &E) -> bool {
        self.elements.contains(element)
    }

    /// Result of an algorithm that found this contradiction: [`Attempt::Impossible`] with a
    /// conflict, or [`Attempt::Undecided`] if the conflict is too large to try every order.
    /// [`Attempt::Inapplicable`] if a drain returned one of the elements together with others,
    /// because the conflict would have to include those too. Takes O(n log conflict) time.
    ///
    /// The conflict contains the needed operations unchanged, and the other operations up to the
    /// last needed end that put or took these elements. A put that ended later gets an unknown end.
    /// Crashed takes are added if they may have taken one of the elements.
    pub(crate) fn outcome<D: Discipline<Element = E>>(
        mut self,
        operations: &[Interval<Container<D>>],
    ) -> Outcome<D> {
        while self.add_takes(operations) {}
        let conflict = self.conflict(operations);
        let is_foreign = |element: &E| !self.elements.contains(element);
        let mixed = conflict.iter().find(|operation| operation.elements().iter().any(is_foreign));
        if let Some(drain) = mixed {
            return Attempt::Inapplicable(several_at_once(operations, drain));
        }
        let too_large = conflict.len() > CONFLICT_MAX
            || conflict.len() > ALL_ORDERS_MAX
                && (width(&conflict) > WIDTH_MAX
                    || confirm(&Container::<D>::new(), &conflict) == Confirmation::TooLarge);
        if too_large { Attempt::Undecided } else { Attempt::Impossible(conflict) }
    }

    fn until<D: Discipline<Element = E>>(
        &self,
        operations: &[Interval<Container<D>>],
    ) -> Option<u64> {
        let ends = self.needed.iter().map(|operation| operations[*operation as usize].end);
        ends.filter(|end| *end != NEVER).max()
    }

    /// Adds takes of these elements that began before the last needed end to `needed`; returns
    /// whether there were any.
    fn add_takes<D: Discipline<Element = E>>(
        &mut self,
        operations: &[Interval<Container<D>>],
    ) -> bool {
        let until = self.until(operations);
        let is_more = |(position, operation): &(u32, &Interval<Container<D>>)| {
            Some(operation.begin) <= until
                && matches!(operation.input, ContainerInput::Take)
                && operation.elements().iter().any(|element| self.elements.contains(element))
                && self.needed.binary_search(position).is_err()
        };
        let more: Vec<u32> = (0..).zip(operations).filter(is_more).map(|(at, _)| at).collect();
        self.needed.extend_from_slice(&more);
        self.needed.sort_unstable();
        !more.is_empty()
    }

    fn conflict<D: Discipline<Element = E>>(
        &self,
        operations: &[Interval<Container<D>>],
    ) -> Vec<Interval<Container<D>>> {
        let until = self.until(operations);
        let mut conflict: Vec<Interval<Container<D>>> = Vec::new();
        let mut unknown = Vec::new();
        for (position, operation) in (0..).zip(operations) {
            if self.needed.binary_search(&position).is_ok() {
                conflict.push(operation.clone());
                continue;
            }
            if Some(operation.begin) > until || operation.changes_nothing() {
                continue;
            }
            if operation.takes_unknown() {
                unknown.push(operation.clone());
            } else if operation.elements().iter().any(|element| self.elements.contains(element)) {
                let mut operation = operation.clone();
                if Some(operation.end) > until {
                    operation.weaken();
                }
                conflict.push(operation);
            }
        }
        if !are_puts_taken(&conflict, operations, &self.elements, until) {
            conflict.extend(unknown);
            conflict.sort_by_key(|operation| operation.call);
        }
        conflict
    }
}

/// Obstacle with this drain as its example.
fn several_at_once<D: Discipline>(
    operations: &[Interval<Container<D>>],
    drain: &Interval<Container<D>>,
) -> Obstacle {
    let position = operations.iter().position(|operation| operation.call == drain.call);
    Obstacle::new(SEVERAL_AT_ONCE, position)
}

/// Largest number of operations open at once. Crashed takes are not counted: they are
/// interchangeable, so they add few orders.
fn width<D: Discipline>(conflict: &[Interval<Container<D>>]) -> usize {
    let counts = |o: &&Interval<Container<D>>| !o.takes_unknown();
    let open_at = |moment: u64| {
        let open = conflict.iter().filter(|o| o.begin <= moment && moment <= o.end);
        open.filter(counts).count()
    };
    conflict.iter().map(|operation| open_at(operation.begin)).max().unwrap_or(0)
}

impl Lifetime {
    /// Whether every legal order puts this element before `other`.
    pub(crate) const fn is_put_before(&self, other: &Lifetime) -> bool {
        self.put_last < other.put_first
    }

    /// Operations that show [`Lifetime::is_put_before`].
    pub(crate) fn put_before(&self, other: &Lifetime) -> [u32; 2] {
        [self.put_proof, other.put]
    }

    /// Whether an answer contained the element and no completed take removed it.
    pub(crate) const fn is_peeked_and_loose(&self) -> bool {
        self.take == NONE && self.first_observer != NONE
    }

    /// Operations that show in which slots the element was present.
    pub(crate) fn presence(&self) -> [u32; 3] {
        let put = if self.until == FOREVER { self.put } else { NONE };
        [self.put_proof, put, self.last_observer]
    }
}
