//! Judges bags: does every take have a put of its own?

use super::coverage;
use super::element_conflict::ElementConflict;
use crate::Interval;
use crate::linearizability::algorithm::Attempt;
use crate::linearizability::interval::NEVER;
use crate::models::container::{Container, ContainerInput, ContainerOutput, Discipline, Outcome};

/// A put, or a completed take.
#[derive(Clone, Copy)]
struct Event<E> {
    element: E,
    /// Beginning of a put, or end of a take.
    moment: u64,
    operation: u32,
}

/// Judges a bag. Takes O(n log n) time.
///
/// If no completed operation was a peek or a drain or found the bag empty, the elements are
/// independent of each other and need not be unique. Then only one condition must hold for each
/// element v: the k-th end of a take of v must not come before the k-th beginning of a put of v.
/// Any matching of puts and takes can be rearranged into this one. Crashed takes can be left out.
/// The order puts every element as early as possible and takes it as late as possible.
///
/// Otherwise, elements must be unique; see [`coverage`].
pub(crate) fn attempt<D: Discipline>(operations: &[Interval<Container<D>>]) -> Outcome<D> {
    let observes = |operation: &Interval<Container<D>>| match operation.input {
        ContainerInput::Put(_) => false,
        ContainerInput::Take => matches!(operation.output, Some(ContainerOutput::Got(None))),
        ContainerInput::Peek | ContainerInput::Drain => !operation.is_pending(),
    };
    if operations.iter().any(observes) {
        return coverage::attempt_in_any_order(operations);
    }
    let [puts, takes] = moments(operations);
    if let Some(contradiction) = unmatched(&puts, &takes) {
        return contradiction.outcome(operations);
    }
    // All completed puts are included, and crashed puts too, because an unused element does no
    // harm.
    let mut order: Vec<(u64, bool, u32)> = Vec::with_capacity(operations.len());
    order.extend(takes.iter().map(|take| (take.moment, true, take.operation)));
    order.extend(puts.iter().map(|put| (put.moment, false, put.operation)));
    order.sort_unstable();
    assert!(order.iter().all(|(moment, ..)| *moment != NEVER));
    Attempt::Legal(
        order.into_iter().map(|(_, _, operation)| operation as usize).collect::<Vec<_>>(),
    )
}

/// Checks whether an element was taken more often than it was put, for any discipline and for
/// repeated elements. Undecided if a drain returned elements, because a conflict that contains the
/// drain would need all of them. Takes O(n log n) time.
pub(crate) fn check_counts<D: Discipline>(operations: &[Interval<Container<D>>]) -> Outcome<D> {
    let drains = |operation: &Interval<Container<D>>| {
        matches!(operation.input, ContainerInput::Drain) && !operation.elements().is_empty()
    };
    if operations.iter().any(drains) {
        return Attempt::Undecided;
    }
    let [puts, takes] = moments(operations);
    unmatched(&puts, &takes)
        .map_or(Attempt::Undecided, |contradiction| contradiction.outcome(operations))
}

/// Puts and completed takes, each sorted by element and moment.
fn moments<D: Discipline>(operations: &[Interval<Container<D>>]) -> [Vec<Event<D::Element>>; 2] {
    let (mut puts, mut takes) = (Vec::new(), Vec::new());
    for (position, operation) in (0..).zip(operations) {
        let event =
            |element: &D::Element, moment| Event { element: *element, moment, operation: position };
        match (&operation.input, &operation.output) {
            (ContainerInput::Put(element), _) => puts.push(event(element, operation.begin)),
            (ContainerInput::Take, Some(ContainerOutput::Got(Some(element)))) => {
                takes.push(event(element, operation.end));
            }
            _ => {}
        }
    }
    for events in [&mut puts, &mut takes] {
        events.sort_by_key(|event| (event.element, event.moment, event.operation));
    }
    [puts, takes]
}

/// Contradiction of the first take without a put of its own. It contains all takes of that element
/// up to this one.
fn unmatched<E: Copy + Ord>(puts: &[Event<E>], takes: &[Event<E>]) -> Option<ElementConflict<E>> {
    let mut put = 0;
    let mut from = 0;
    for (index, take) in takes.iter().enumerate() {
        if takes[from].element != take.element {
            from = index;
        }
        while puts.get(put).is_some_and(|put| put.element < take.element) {
            put += 1;
        }
        let own = puts.get(put).filter(|put| put.element == take.element);
        if own.is_none_or(|put| put.moment > take.moment) {
            let needed: Vec<_> = takes[from..=index].iter().map(|take| take.operation).collect();
            return Some(ElementConflict::of(vec![take.element], needed));
        }
        put += 1;
    }
    None
}
