//! Crashed takes of a container, whose results are unknown.
//!
//! An element without a completed take either stays forever, or a crashed take removed it. Each
//! discipline determines deadlines ([`Due`]): slots by which certain elements must be gone. Every
//! such element needs a crashed take of its own that had begun by the deadline. Assigning takes in
//! the order of the deadlines succeeds whenever any assignment does (Jackson 1955).

use super::element_conflict::ElementConflict;
use super::lifetimes::{Lifetimes, NONE};
use super::slots::{FOREVER, Slots};
use crate::Interval;
use crate::linearizability::algorithm::{Attempt, Obstacle};
use crate::linearizability::certificate::{Confirmation, confirm};
use crate::linearizability::interval::NEVER;
use crate::models::container::closure::is_reduction;
use crate::models::container::{Container, Discipline, Outcome};

/// Judges lifetimes without regard to crashed takes. Returns an order, or a contradiction if a few
/// elements show it.
pub(super) type Judge<E> = fn(&Lifetimes<E>) -> Result<Vec<usize>, Option<ElementConflict<E>>>;

/// Judges lifetimes of a history with crashed takes, which may have removed some of the elements.
pub(super) type OrderWithCrashedTakes<E> =
    fn(&Lifetimes<E>, &CrashedTakes) -> Result<Vec<usize>, Option<ElementConflict<E>>>;

/// Deadline by which an element must be gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Due {
    /// Slot by which the crashed take that removes the element must have begun.
    pub slot: u32,
    /// Number of the element.
    pub lifetime: u32,
}

/// Crashed takes of a history, in the order in which they began.
pub(super) struct CrashedTakes {
    /// First slot of each crashed take.
    begins: Vec<u32>,
    operations: Vec<u32>,
}

impl CrashedTakes {
    pub(super) fn new(slots: &Slots, crashed_takes: &[u32]) -> CrashedTakes {
        let mut operations = crashed_takes.to_vec();
        operations.sort_by_key(|taker| (slots.first[*taker as usize], *taker));
        let begins: Vec<_> = operations.iter().map(|taker| slots.first[*taker as usize]).collect();
        CrashedTakes { begins, operations }
    }

    /// Number of crashed takes that began in this slot or earlier.
    pub(super) fn begun_by(&self, slot: u32) -> usize {
        self.begins.partition_point(|begin| *begin <= slot)
    }

    /// First slot after this one in which a crashed take began.
    pub(super) fn next_after(&self, slot: u32) -> u32 {
        self.begins.get(self.begun_by(slot)).copied().unwrap_or(FOREVER)
    }

    /// Positions of the crashed takes.
    pub(super) fn operations(&self) -> &[u32] {
        &self.operations
    }

    /// Checks whether every element in `due` can have a crashed take of its own. Sorts `due` by
    /// deadline.
    ///
    /// # Errors
    /// Returns the length of the shortest prefix of `due` for which there are too few crashed
    /// takes.
    pub(super) fn suffice(&self, due: &mut [Due]) -> Result<(), usize> {
        due.sort_unstable();
        let is_short = |(place, due): (usize, &Due)| self.begun_by(due.slot) <= place;
        due.iter().enumerate().position(is_short).map_or(Ok(()), |place| Err(place + 1))
    }

    /// Assigns a crashed take to each element in `due`, which is sorted by deadline. The take
    /// removes the element at the deadline or later, because no operation requires an earlier slot.
    /// `released` is the result of [`Lifetimes::released`].
    pub(super) fn assign<E: Copy>(
        &self,
        lifetimes: &Lifetimes<E>,
        released: &Lifetimes<E>,
        due: &[Due],
    ) -> Lifetimes<E> {
        let mut lifetimes = lifetimes.clone();
        for (due, taker) in due.iter().zip(&self.operations) {
            let lifetime = &mut lifetimes.lifetimes[due.lifetime as usize];
            (lifetime.take, lifetime.last_observer) = (*taker, *taker);
            lifetime.until = due.slot.max(released.lifetimes[due.lifetime as usize].until);
        }
        lifetimes
    }
}

/// Judges lifetimes of a history in which takes may have crashed. `judge` ignores crashed takes;
/// `order_with_crashed_takes` finds an order in which they remove elements, or a contradiction.
///
/// Returns an order, which the caller replays, or a conflict of which every order was tried. If
/// neither is found, the result is [`Attempt::Inapplicable`], and the search decides.
pub(super) fn judge_with_crashed_takes<D: Discipline>(
    lifetimes: Lifetimes<D::Element>,
    operations: &[Interval<Container<D>>],
    judge: Judge<D::Element>,
    order_with_crashed_takes: OrderWithCrashedTakes<D::Element>,
) -> Outcome<D> {
    let first = match judge(&lifetimes) {
        Ok(order) => return Attempt::Legal(order),
        Err(contradiction) => contradiction,
    };
    let Some(taker) = lifetimes.crashed_takes.first().copied() else {
        return first.map_or(Attempt::Undecided, |contradiction| contradiction.outcome(operations));
    };
    // Judge only the elements that were seen. A contradiction among them holds whatever the crashed
    // takes removed.
    let answered = lifetimes.released().keeping(|lifetime| lifetime.first_observer != NONE);
    if let Err(contradiction) = judge(&answered)
        && let Some(conflict) =
            contradiction.and_then(|contradiction| confirmed_conflict(contradiction, operations))
    {
        return Attempt::Impossible(conflict);
    }
    let crashed_takes = CrashedTakes::new(&lifetimes.slots, &lifetimes.crashed_takes);
    let contradiction = match order_with_crashed_takes(&lifetimes, &crashed_takes) {
        Ok(order) => return Attempt::Legal(without_last_crashed_takes(order, operations)),
        Err(contradiction) => contradiction,
    };
    let contradictions = [contradiction, first].into_iter().flatten();
    if let Some(conflict) = contradictions
        .filter_map(|contradiction| confirmed_conflict(contradiction, operations))
        .next()
    {
        return Attempt::Impossible(conflict);
    }
    let why = format!("a crashed {} may have taken any value", D::VOCABULARY.take);
    Attempt::Inapplicable(Obstacle::new(why, Some(taker as usize)))
}

/// Conflict of a contradiction; `None` unless the conflict has no legal order for any result of its
/// crashed takes, and proves that the whole history has none.
fn confirmed_conflict<D: Discipline>(
    contradiction: ElementConflict<D::Element>,
    operations: &[Interval<Container<D>>],
) -> Option<Vec<Interval<Container<D>>>> {
    let Attempt::Impossible(conflict) = contradiction.outcome(operations) else { return None };
    let is_certain = is_reduction(&conflict, operations)
        && confirm(&Container::<D>::new(), &conflict) == Confirmation::Confirmed;
    is_certain.then_some(conflict)
}

/// Removes the crashed takes at the end of the order, which no operation needs.
fn without_last_crashed_takes<D: Discipline>(
    mut order: Vec<usize>,
    operations: &[Interval<Container<D>>],
) -> Vec<usize> {
    while order
        .last()
        .is_some_and(|last| operations[*last].end == NEVER && operations[*last].takes_unknown())
    {
        order.pop();
    }
    order
}
