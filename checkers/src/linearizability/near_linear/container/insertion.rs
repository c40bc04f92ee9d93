//! Inserts loose elements into an order of all other elements.
//!
//! A *loose* element is one that no completed take removed. Its place in the order determines the
//! first operation that contradicts its presence. If a crashed take had begun by then, it removes
//! the element just before that operation. An element that contradicts no operation stays.

use std::collections::BTreeSet;

use super::crashed_takes::{CrashedTakes, Judge};
use super::element_conflict::ElementConflict;
use super::emptiness::Emptiness;
use super::lifetimes::{Lifetime, Lifetimes, NONE, Peek};
use super::refine::refine;
use super::slots::FOREVER;

/// An order of the operations on all elements that were taken or seen. Loose elements that were
/// peeked leave as soon as possible.
pub(super) struct Base<'a, E> {
    pub lifetimes: &'a Lifetimes<E>,
    pub steps: Vec<Step>,
    /// For each position in the order: the latest first slot of the steps before it.
    earliest: Vec<u32>,
    /// For each position in the order: the earliest last slot of the steps from there on.
    latest: Vec<u32>,
}

/// A step of an order, with the number of its element.
#[derive(Clone, Copy, Debug)]
pub(super) enum Step {
    Put(u32),
    Peek(u32),
    Take(u32),
    /// A loose element may leave here or later.
    Leave(u32),
    /// An answer found the container empty.
    Empty,
}

/// A loose element to be inserted.
#[derive(Clone, Copy, Debug)]
pub(super) struct LooseElement {
    pub lifetime: u32,
    /// First and last step before which the element may be put. If the order already contains the
    /// put, both are the step after the element's [`Step::Leave`].
    pub places: (usize, usize),
}

/// Step before which an element is put, and step before which it must be gone. `due` is the number
/// of steps if the element can stay.
#[derive(Clone, Copy, Debug)]
pub(super) struct Insertion {
    pub place: usize,
    pub due: usize,
}

/// Places each loose element so that it must be gone as late as possible.
pub(super) type PlaceElements<E> = fn(&Base<'_, E>, &[LooseElement]) -> Vec<Insertion>;

/// Finds an order in which crashed takes remove the loose elements that must be gone. Takes O(n log
/// n) time if an order of the other elements can be completed this way.
///
/// # Errors
/// Returns a contradiction if crashed takes cannot have removed the elements, or `None` if the
/// history stays undecided.
pub(super) fn order_with_crashed_takes<E: Copy + Ord>(
    lifetimes: &Lifetimes<E>,
    crashed_takes: &CrashedTakes,
    judge: Judge<E>,
    place_elements: PlaceElements<E>,
) -> Result<Vec<usize>, Option<ElementConflict<E>>> {
    let released = lifetimes.released();
    let mut lifetimes = lifetimes.clone();
    let empty =
        Emptiness::new(&lifetimes, &released, crashed_takes, NONE).choose().map_err(Some)?;
    for (operation, slot) in lifetimes.empties.iter().zip(empty) {
        lifetimes.slots.first[*operation as usize] = slot;
        lifetimes.slots.last[*operation as usize] = slot;
    }
    let order = judge(&taken_or_peeked(&lifetimes, &released)).map_err(|_| None)?;
    complete(&lifetimes, crashed_takes, &order, place_elements)
        .or_else(|candidates| refine(&lifetimes, crashed_takes, &candidates, judge))
}

/// The elements that were taken or seen. Loose elements that were peeked get an artificial take,
/// whose number follows those of the real operations.
fn taken_or_peeked<E: Copy>(lifetimes: &Lifetimes<E>, released: &Lifetimes<E>) -> Lifetimes<E> {
    let mut seen = lifetimes.clone();
    let left = |(lifetime, _): &(&mut Lifetime, &Lifetime)| lifetime.is_peeked_and_loose();
    for (lifetime, released) in seen.lifetimes.iter_mut().zip(&released.lifetimes).filter(left) {
        *lifetime = Lifetime { take: seen.slots.first.len() as u32, ..*released };
        seen.slots.first.push(0);
        seen.slots.last.push(FOREVER);
    }
    seen.keeping(|lifetime| lifetime.take != NONE)
}

/// Adds the missing operations to `order`, which contains those on the elements that
/// [`taken_or_peeked`] returns. Missing are the puts of all other elements, and the crashed takes
/// that remove loose elements. Takes O(n log n) time.
///
/// # Errors
/// Returns the loose elements that must be removed, if too few crashed takes had begun in time.
fn complete<E>(
    lifetimes: &Lifetimes<E>,
    crashed_takes: &CrashedTakes,
    order: &[usize],
    place_elements: PlaceElements<E>,
) -> Result<Vec<usize>, Vec<u32>> {
    let base = Base::new(lifetimes, order);
    let loose = base.loose();
    let insertions = place_elements(&base, &loose);
    base.write(order, &loose, &insertions, crashed_takes).ok_or_else(|| {
        let candidates =
            loose.iter().zip(&insertions).filter(|(_, insertion)| insertion.due < order.len());
        candidates.map(|(value, _)| value.lifetime).collect::<Vec<_>>()
    })
}

impl<'a, E> Base<'a, E> {
    fn new(lifetimes: &'a Lifetimes<E>, order: &[usize]) -> Base<'a, E> {
        let slots = &lifetimes.slots;
        let mut kinds = vec![Step::Empty; slots.first.len()];
        for (number, lifetime) in (0..).zip(&lifetimes.lifetimes) {
            kinds[lifetime.put as usize] = Step::Put(number);
            if lifetime.take != NONE {
                kinds[lifetime.take as usize] = Step::Take(number);
            }
        }
        for Peek { lifetime, operation } in &lifetimes.peeks {
            kinds[*operation as usize] = Step::Peek(*lifetime);
        }
        // Artificial takes are numbered in the order of their elements.
        kinds.extend((0..).zip(&lifetimes.lifetimes).filter_map(|(number, lifetime)| {
            lifetime.is_peeked_and_loose().then_some(Step::Leave(number))
        }));
        let steps: Vec<_> = order.iter().map(|operation| kinds[*operation]).collect();
        let first = |operation: &usize| slots.first.get(*operation).copied().unwrap_or(0);
        let last = |operation: &usize| slots.last.get(*operation).copied().unwrap_or(FOREVER);
        let mut earliest = vec![0; order.len() + 1];
        for (place, operation) in order.iter().enumerate() {
            earliest[place + 1] = first(operation).max(earliest[place]);
        }
        let mut latest = vec![FOREVER; order.len() + 1];
        for (place, operation) in order.iter().enumerate().rev() {
            latest[place] = last(operation).min(latest[place + 1]);
        }
        Base { lifetimes, steps, earliest, latest }
    }

    fn loose(&self) -> Vec<LooseElement> {
        let leaves = self.steps.iter().zip(1..).filter_map(|(step, next)| match step {
            Step::Leave(lifetime) => {
                Some(LooseElement { lifetime: *lifetime, places: (next, next) })
            }
            _ => None,
        });
        let unseen = |(_, lifetime): &(u32, &Lifetime)| {
            lifetime.take == NONE && !lifetime.is_peeked_and_loose()
        };
        let others = (0..).zip(&self.lifetimes.lifetimes).filter(unseen).map(|(lifetime, of)| {
            let from = self.latest.partition_point(|slot| *slot < of.put_first);
            let to = self.earliest.partition_point(|slot| *slot <= of.put_last);
            LooseElement { lifetime, places: (from, to - 1) }
        });
        leaves.chain(others).collect()
    }

    /// Builds the complete order; `None` if there are too few crashed takes. The crashed takes are
    /// used in the order in which they began.
    fn write(
        &self,
        order: &[usize],
        loose: &[LooseElement],
        insertions: &[Insertion],
        crashed_takes: &CrashedTakes,
    ) -> Option<Vec<usize>> {
        let mut puts: Vec<(usize, u32, u32)> = Vec::new();
        for (value, insertion) in loose.iter().zip(insertions) {
            let lifetime = &self.lifetimes.lifetimes[value.lifetime as usize];
            if !lifetime.is_peeked_and_loose() {
                puts.push((insertion.place, lifetime.put_first, value.lifetime));
            }
        }
        puts.sort_unstable();
        let mut due: Vec<usize> = insertions
            .iter()
            .map(|insertion| insertion.due)
            .filter(|due| *due < order.len())
            .collect();
        due.sort_unstable();
        let mut written = Vec::with_capacity(self.lifetimes.slots.first.len());
        let (mut puts, mut due) = (puts.into_iter().peekable(), due.into_iter().peekable());
        let mut crashed_takes = crashed_takes.operations().iter();
        for place in 0..=order.len() {
            while let Some((_, _, lifetime)) = puts.next_if(|(at, ..)| *at == place) {
                written.push(self.lifetimes.lifetimes[lifetime as usize].put as usize);
            }
            while due.next_if_eq(&place).is_some() {
                written.push(*crashed_takes.next()? as usize);
            }
            let exists = |operation: &&usize| **operation < self.lifetimes.slots.first.len();
            written.extend(order.get(place).filter(exists));
        }
        self.is_in_time(&written).then_some(written)
    }

    /// Whether the order keeps real time.
    fn is_in_time(&self, written: &[usize]) -> bool {
        let (slots, mut latest) = (&self.lifetimes.slots, 0);
        written.iter().all(|operation| {
            latest = slots.first[*operation].max(latest);
            latest <= slots.last[*operation]
        })
    }
}

/// Insertions for a bag: an element must be gone at the next empty answer, so it is put as late as
/// possible.
pub(super) fn by_empty<E>(base: &Base<'_, E>, loose: &[LooseElement]) -> Vec<Insertion> {
    let mut next = vec![base.steps.len(); base.steps.len() + 1];
    for (place, step) in base.steps.iter().enumerate().rev() {
        next[place] = if matches!(step, Step::Empty) { place } else { next[place + 1] };
    }
    loose
        .iter()
        .map(|value| Insertion { place: value.places.1, due: next[value.places.1] })
        .collect()
}

/// Insertions for a priority queue: an element must be gone at the next answer with a lower
/// element, or at the next empty answer.
pub(super) fn by_lower<E: Copy + Ord>(
    base: &Base<'_, E>,
    loose: &[LooseElement],
) -> Vec<Insertion> {
    let mut insertions = by_empty(base, loose);
    let element = |lifetime: u32| base.lifetimes.elements[lifetime as usize];
    let mut answers: Vec<(E, usize)> = Vec::new();
    for (place, step) in base.steps.iter().enumerate() {
        if let Step::Peek(lifetime) | Step::Take(lifetime) = step {
            answers.push((element(*lifetime), place));
        }
    }
    answers.sort_unstable();
    let mut order: Vec<usize> = (0..loose.len()).collect();
    order.sort_by_key(|value| element(loose[*value].lifetime));
    let (mut answers, mut lower) = (answers.into_iter().peekable(), BTreeSet::new());
    for value in order {
        while let Some((_, place)) =
            answers.next_if(|(look, _)| *look < element(loose[value].lifetime))
        {
            lower.insert(place);
        }
        let next = lower.range(insertions[value].place..).next();
        insertions[value].due =
            next.map_or(insertions[value].due, |next| insertions[value].due.min(*next));
    }
    insertions
}

/// Insertions for a stack: an element must be gone at the next answer with the element below it, or
/// at the next empty answer if there is no element below. The element is put at the place for which
/// this answer comes latest.
pub(super) fn by_element_below<E>(base: &Base<'_, E>, loose: &[LooseElement]) -> Vec<Insertion> {
    let (end, nothing) = (base.steps.len(), base.lifetimes.lifetimes.len());
    let (mut tops, mut stack) = (Vec::with_capacity(end + 1), Vec::new());
    for step in &base.steps {
        tops.push(stack.last().copied().unwrap_or(nothing));
        match step {
            Step::Put(lifetime) => stack.push(*lifetime as usize),
            Step::Take(_) | Step::Leave(_) => drop(stack.pop()),
            Step::Peek(_) | Step::Empty => {}
        }
    }
    tops.push(stack.last().copied().unwrap_or(nothing));
    let (mut next, mut due) = (vec![end; nothing + 1], vec![end; end + 1]);
    for (place, step) in base.steps.iter().enumerate().rev() {
        match step {
            Step::Peek(lifetime) | Step::Take(lifetime) => next[*lifetime as usize] = place,
            // An element above this one must be gone when the element below this one is seen.
            Step::Leave(lifetime) => next[*lifetime as usize] = due[place + 1],
            Step::Empty => next[nothing] = place,
            Step::Put(_) => {}
        }
        due[place] = next[tops[place]];
    }
    let latest = Latest::new(due);
    loose
        .iter()
        .map(|value| {
            let place = latest.between(value.places.0, value.places.1);
            Insertion { place, due: latest.due[place] }
        })
        .collect()
}

/// Finds, for any range of places, the first one with the latest `due` (a sparse table).
struct Latest {
    due: Vec<usize>,
    /// For each power of two w and each place, the place with the latest `due` among the w places
    /// from there on.
    levels: Vec<Vec<u32>>,
}

impl Latest {
    fn new(due: Vec<usize>) -> Latest {
        let mut latest = Latest { levels: vec![(0..due.len() as u32).collect::<Vec<_>>()], due };
        let mut width = 1;
        while 2 * width <= latest.due.len() {
            let below = &latest.levels[latest.levels.len() - 1];
            let level: Vec<_> = (0..=latest.due.len() - 2 * width)
                .map(|from| latest.later(below[from], below[from + width]))
                .collect();
            latest.levels.push(level);
            width *= 2;
        }
        latest
    }

    fn later(&self, one: u32, other: u32) -> u32 {
        if self.due[other as usize] > self.due[one as usize] { other } else { one }
    }

    fn between(&self, from: usize, to: usize) -> usize {
        let height = (to + 1 - from).ilog2() as usize;
        let level = &self.levels[height];
        self.later(level[from], level[to + 1 - (1 << height)]) as usize
    }
}
