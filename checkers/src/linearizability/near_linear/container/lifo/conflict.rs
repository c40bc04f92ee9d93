//! Finds a few elements of a stack that contradict each other.

use std::collections::BTreeSet;

use super::super::cover::Cover;
use super::super::element_conflict::ElementConflict;
use super::super::lifetimes::{Lifetime, Lifetimes, NONE, Peek};
use super::{Stay, peek_window, push_and_pop_windows};

/// Largest number of elements from which the search for a contradiction starts.
const STARTS_MAX: usize = 64;

/// Largest number of elements in a contradiction.
const ELEMENTS_MAX: usize = 40;

/// Largest number of peeks of an element that are examined.
const PEEKS_MAX: usize = 64;

/// A contradiction among the elements that were not judged; `None` if no small one is found.
///
/// A set of elements is contradictory if each of them has an operation whose window is covered by
/// other elements of the set: then none of them can be judged first. Starting from one element, add
/// the elements that cover the window of one of its operations. Do the same for each element added.
/// Then remove the elements that the contradiction does not need.
pub(super) fn contradiction<E: Copy + Ord>(
    lifetimes: &Lifetimes<E>,
    stays: &[Option<Stay>],
) -> Option<ElementConflict<E>> {
    let unjudged = |(_, stay): &(u32, &Option<Stay>)| stay.is_none();
    let stuck: Vec<u32> = (0..).zip(stays).filter(unjudged).map(|(number, _)| number).collect();
    let windows = Windows { lifetimes, peeks: lifetimes.peeks_by_element() };
    let cover = windows.cover(stuck.iter());
    let stride = stuck.len().div_ceil(STARTS_MAX).max(1);
    let starts = stuck.iter().step_by(stride);
    let sets = starts.filter_map(|start| windows.closure(&cover, *start));
    let set = windows.minimal(sets.min_by_key(BTreeSet::len)?);
    let cover = windows.cover(set.iter());
    let mut needed = Vec::new();
    for number in set.iter() {
        let Lifetime { put, put_proof, take, last_observer, .. } =
            lifetimes.lifetimes[*number as usize];
        needed.extend([put, put_proof, take, last_observer]);
        // The conflict contains the push and the pop in any case; of the peeks, one is enough.
        let is_stuck =
            |(operation, _, _): &(u32, u32, u32)| *operation == put || *operation == take;
        let stuck: Vec<_> = windows.covered(&cover, *number).collect();
        if !stuck.iter().any(is_stuck) {
            needed.extend(stuck.first().map(|(operation, _, _)| *operation));
        }
    }
    let elements = set.iter().map(|number| lifetimes.elements[*number as usize]);
    Some(ElementConflict::of(elements.collect::<Vec<_>>(), needed))
}

/// Windows of the operations of each element.
struct Windows<'a, E> {
    lifetimes: &'a Lifetimes<E>,
    peeks: (Vec<u32>, Vec<u32>),
}

impl<E> Windows<'_, E> {
    fn cover<'b>(&self, numbers: impl Iterator<Item = &'b u32>) -> Cover {
        let lifetimes =
            numbers.map(|number| (*number, &self.lifetimes.lifetimes[*number as usize]));
        Cover::new(lifetimes)
    }

    /// Operations of an element with their windows; at most [`PEEKS_MAX`] peeks.
    fn of(&self, number: u32) -> impl Iterator<Item = (u32, u32, u32)> {
        let lifetime = &self.lifetimes.lifetimes[number as usize];
        let [put, pop] = push_and_pop_windows(lifetime, self.lifetimes.slots.count);
        let pop = (lifetime.take != NONE).then_some((lifetime.take, pop.0, pop.1));
        let range = self.peeks.0[number as usize]..self.peeks.0[number as usize + 1];
        let peeks = range.take(PEEKS_MAX).map(move |index| {
            let operation = self.peeks.1[index as usize];
            let (first, last) = peek_window(self.lifetimes, &Peek { lifetime: number, operation });
            (operation, first, last)
        });
        std::iter::once((lifetime.put, put.0, put.1)).chain(pop).chain(peeks)
    }

    /// Operations of an element whose windows other elements cover.
    fn covered(&self, cover: &Cover, number: u32) -> impl Iterator<Item = (u32, u32, u32)> {
        self.of(number).filter(move |(_, first, last)| cover.chain(*first, *last, number).is_some())
    }

    /// A set of elements that contains `start`, each with a window that others of the set cover.
    fn closure(&self, cover: &Cover, start: u32) -> Option<BTreeSet<u32>> {
        let (mut set, mut open) = (BTreeSet::from_iter([start]), vec![start]);
        while let Some(number) = open.pop() {
            let chains =
                self.of(number).filter_map(|(_, first, last)| cover.chain(first, last, number));
            let fresh =
                |chain: &Vec<u32>| chain.iter().filter(|lifetime| !set.contains(lifetime)).count();
            for number in chains.min_by_key(fresh)? {
                if set.insert(number) {
                    open.push(number);
                }
            }
            if set.len() > ELEMENTS_MAX {
                return None;
            }
        }
        Some(set)
    }

    /// Removes elements from the set as long as a contradiction remains.
    fn minimal(&self, mut set: BTreeSet<u32>) -> BTreeSet<u32> {
        for number in set.clone() {
            let mut rest = set.clone();
            rest.remove(&number);
            let rest = self.stuck_part(rest);
            if !rest.is_empty() {
                set = rest;
            }
        }
        set
    }

    /// Elements of the set that would stay unjudged if there were no others.
    fn stuck_part(&self, mut set: BTreeSet<u32>) -> BTreeSet<u32> {
        loop {
            let cover = self.cover(set.iter());
            let before = set.len();
            set.retain(|number| self.covered(&cover, *number).next().is_some());
            if set.len() == before {
                return set;
            }
        }
    }
}
