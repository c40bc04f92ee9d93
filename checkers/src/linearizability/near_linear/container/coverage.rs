//! Judges priority queues and bags of unique elements: does each answer have a slot in which no
//! higher element was certainly present?
//!
//! `container.rs` defines the terms. A slot is *free for v* if no higher element covers it. In a
//! bag, no element is higher than another. The window of a peek of v is limited to the slots from
//! `put_first(v)` to the end of the take. The window of the take begins at `until(v)`.
//!
//! **Theorem.** A plain history is linearizable if and only if every answer with an element has a
//! slot in its window that is free for this element, and every empty answer has a slot that no
//! element covers.
//!
//! This is the theorem of Lee and Mathur (2025) with peeks. The construction of the order is our
//! own.
//!
//! *Necessary.* In every legal order, an element is present in the slots that it covers. An answer
//! with a lower element is wrong there, and so is an empty answer.
//!
//! *Sufficient.* For each element v, from the highest down, place
//!
//! - the put in the slot e: the least of `put_last(v)` and of the last free slots of the answers
//!   with v;
//! - each peek in the first free slot of its window from e on;
//! - the take in the slot d: the first free slot that is at least `until(v)` and e.
//!
//! These slots exist within the windows, because e is at most the last free slot of each answer.
//! The peeks lie from e to d. Every slot g strictly between e and d is covered by v or by a higher
//! element:
//!
//! - If `put_last(v) < g < until(v)`, then v covers g.
//! - If `g ≤ put_last(v)`, then e is the last free slot of an answer that ends at `put_last(v)` or
//!   later, so g is not free.
//! - If `g ≥ until(v)`, then g is not free, because d is the first free slot from there on.
//!
//! So no higher element stays across the slot of an answer with v, and no element stays across that
//! of an empty answer. Each slot has four stages:
//!
//! 1. Elements from earlier slots are peeked and taken, the highest first.
//! 2. The empty answers follow.
//! 3. Elements that come and leave in this slot are put, peeked and taken, one element after
//!    another.
//! 4. Elements that come and stay are put and peeked, the lowest first.
//!
//! Every answer with v is correct. Higher elements from earlier slots have left before it, at the
//! latest in stage 1 of its slot. Of the elements that come in this slot, none is present in stage
//! 1, only v in stage 3, and no higher one in stage 4. In stage 2 the container is empty. ∎

use super::cover::{Cover, covered};
use super::crashed_takes::judge_with_crashed_takes;
use super::element_conflict::ElementConflict;
use super::fifo::never_empty;
use super::insertion::{by_empty, by_lower, order_with_crashed_takes};
use super::lifetimes::{Lifetime, Lifetimes, NONE};
use super::slot_set::SlotSet;
use super::slots::FOREVER;
use crate::Interval;
use crate::models::container::{Container, Discipline, Outcome};

/// Judges a priority queue that returns its highest element first. Takes O(n log n) time, except on
/// a few histories with crashed takes.
pub(crate) fn attempt_by_priority<D: Discipline>(
    operations: &[Interval<Container<D>>],
) -> Outcome<D> {
    match Lifetimes::new(operations) {
        Ok(lifetimes) => judge_with_crashed_takes(
            lifetimes,
            operations,
            by_priority,
            |lifetimes, crashed_takes| {
                order_with_crashed_takes(lifetimes, crashed_takes, by_priority, by_lower)
            },
        ),
        Err(outcome) => outcome,
    }
}

/// Judges a bag of unique elements. Takes O(n log n) time.
pub(crate) fn attempt_in_any_order<D: Discipline>(
    operations: &[Interval<Container<D>>],
) -> Outcome<D> {
    match Lifetimes::new(operations) {
        Ok(lifetimes) => judge_with_crashed_takes(
            lifetimes,
            operations,
            in_any_order,
            |lifetimes, crashed_takes| {
                order_with_crashed_takes(lifetimes, crashed_takes, in_any_order, by_empty)
            },
        ),
        Err(outcome) => outcome,
    }
}

fn by_priority<E: Copy + Ord>(
    lifetimes: &Lifetimes<E>,
) -> Result<Vec<usize>, Option<ElementConflict<E>>> {
    SlotChooser::new(lifetimes, true).choose().map_err(Some)
}

fn in_any_order<E: Copy + Ord>(
    lifetimes: &Lifetimes<E>,
) -> Result<Vec<usize>, Option<ElementConflict<E>>> {
    SlotChooser::new(lifetimes, false).choose().map_err(Some)
}

/// Slot of an operation, its order within the slot, and its position.
type Placed = (u32, u64, u32);

/// First stage of a slot: takes and peeks of elements that were present before the slot.
const LEAVES: u64 = 0;
/// Second stage of a slot: answers that found the container empty.
const EMPTY: u64 = 1;
/// Third stage of a slot: operations on elements that are put and taken within the slot.
const VISITS: u64 = 2;
/// Last stage of a slot: puts and peeks of elements that stay after the slot.
const COMES: u64 = 3;

/// Chooses one of its [`Slots`](super::slots::Slots) for each operation.
struct SlotChooser<'a, E> {
    lifetimes: &'a Lifetimes<E>,
    is_priority_queue: bool,
    /// Lifetimes in the order in which they are placed. In a priority queue, the greatest element
    /// is first.
    by_rank: Vec<u32>,
    /// Slots that no higher element covers.
    free: SlotSet,
    peeks: (Vec<u32>, Vec<u32>),
    placed: Vec<Placed>,
}

impl<'a, E: Copy + Ord> SlotChooser<'a, E> {
    fn new(lifetimes: &'a Lifetimes<E>, is_priority_queue: bool) -> Self {
        let mut by_rank: Vec<u32> = (0..lifetimes.lifetimes.len() as u32).collect();
        if is_priority_queue {
            by_rank
                .sort_by_key(|lifetime| std::cmp::Reverse(lifetimes.elements[*lifetime as usize]));
        }
        SlotChooser {
            lifetimes,
            is_priority_queue,
            by_rank,
            // One slot after all others is for crashed takes.
            free: SlotSet::all(lifetimes.slots.count + 1),
            peeks: lifetimes.peeks_by_element(),
            placed: Vec::with_capacity(lifetimes.slots.first.len()),
        }
    }

    fn choose(mut self) -> Result<Vec<usize>, ElementConflict<E>> {
        for rank in 0..self.by_rank.len() {
            let number = self.by_rank[rank];
            let lifetime = self.lifetimes.lifetimes[number as usize];
            self.place(rank, number, &lifetime)
                .map_err(|observer| self.contradiction(rank, observer))?;
            if let Some((from, to)) = covered(&lifetime).filter(|_| self.is_priority_queue) {
                self.free.remove_range(from, to.min(self.lifetimes.slots.count));
            }
        }
        self.place_empties()?;
        self.placed.sort_unstable();
        Ok(self.placed.iter().map(|(_, _, operation)| *operation as usize).collect::<Vec<_>>())
    }

    /// Places the operations of one element.
    ///
    /// # Errors
    /// Returns the operation for which there is no slot.
    fn place(&mut self, rank: usize, number: u32, lifetime: &Lifetime) -> Result<(), u32> {
        let slots = &self.lifetimes.slots;
        let range =
            self.peeks.0[number as usize] as usize..self.peeks.0[number as usize + 1] as usize;
        let peeks = &self.peeks.1[range];
        // The put takes effect as late as possible, but not after the first answer with the
        // element.
        let mut put = lifetime.put_last;
        for peek in peeks {
            let first = slots.first[*peek as usize].max(lifetime.put_first);
            let last = slots.last[*peek as usize].min(lifetime.take_last);
            let latest = self.free.last(last).filter(|slot| *slot >= first);
            put = put.min(latest.ok_or(*peek)?);
        }
        let mut take = FOREVER;
        if lifetime.take != NONE {
            let latest = self.free.last(lifetime.take_last).filter(|slot| *slot >= lifetime.until);
            put = put.min(latest.ok_or(lifetime.take)?);
            take = self.free.next(lifetime.until.max(put)).ok_or(lifetime.take)?;
        }
        for peek in peeks {
            let first = slots.first[*peek as usize].max(put);
            let slot = self.free.next(first).ok_or(*peek)?;
            let stage = match slot {
                _ if put < slot => LEAVES,
                _ if slot == take => VISITS,
                _ => COMES,
            };
            self.placed.push((slot, order_in_slot(stage, rank, 1), *peek));
        }
        self.placed.push((
            put,
            order_in_slot(if put == take { VISITS } else { COMES }, rank, 0),
            lifetime.put,
        ));
        if lifetime.take != NONE {
            let stage = if put == take { VISITS } else { LEAVES };
            self.placed.push((take, order_in_slot(stage, rank, 2), lifetime.take));
        }
        Ok(())
    }

    fn place_empties(&mut self) -> Result<(), ElementConflict<E>> {
        if self.lifetimes.empties.is_empty() {
            return Ok(());
        }
        let cover = Cover::new((0..).zip(&self.lifetimes.lifetimes));
        for operation in &self.lifetimes.empties {
            let first = self.lifetimes.slots.first[*operation as usize];
            let last = self.lifetimes.slots.last[*operation as usize];
            match cover.first_uncovered(first, last) {
                Some(slot) => self.placed.push((slot, EMPTY << 62, *operation)),
                None => return Err(never_empty(self.lifetimes, &cover, *operation)),
            }
        }
        Ok(())
    }

    /// Contradiction of an answer with an element although higher elements were certainly present.
    fn contradiction(&self, rank: usize, observer: u32) -> ElementConflict<E> {
        let number = self.by_rank[rank];
        let lifetime = &self.lifetimes.lifetimes[number as usize];
        let higher =
            self.by_rank[..rank].iter().map(|n| (*n, &self.lifetimes.lifetimes[*n as usize]));
        let first = if observer == lifetime.take {
            lifetime.until
        } else {
            self.lifetimes.slots.first[observer as usize].max(lifetime.put_first)
        };
        let last = self.lifetimes.slots.last[observer as usize].min(lifetime.take_last);
        let chain = Cover::new(higher).chain(first, last, NONE).unwrap_or_default();
        let mut needed = vec![lifetime.put, observer];
        needed.extend((observer == lifetime.take).then_some(lifetime.last_observer));
        // The take ends the window of a peek, so it belongs to the contradiction.
        needed
            .extend((last < self.lifetimes.slots.last[observer as usize]).then_some(lifetime.take));
        for number in &chain {
            needed.extend(self.lifetimes.lifetimes[*number as usize].presence());
        }
        let elements = chain.iter().chain([&number]);
        ElementConflict::of(
            elements.map(|number| self.lifetimes.elements[*number as usize]).collect::<Vec<_>>(),
            needed,
        )
    }
}

/// Order within a slot: first by stage. Then the highest element comes first where elements leave
/// or stay within the slot, and the lowest one where they come. Then put, peeks and take.
const fn order_in_slot(stage: u64, rank: usize, step: u64) -> u64 {
    let rank = if stage == COMES { u32::MAX as u64 - rank as u64 } else { rank as u64 };
    stage << 62 | rank << 2 | step
}
