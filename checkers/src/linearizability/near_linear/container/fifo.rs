//! Judges FIFO queues of unique elements: do two relations between elements have a cycle?
//!
//! `container.rs` defines the terms. For different elements x and y, let
//!
//! - x →ₚ y if `put_last(x) < put_first(y)`: x was put before y;
//! - x →ₛ y if `seen_by(x) < until(y)`: an answer with x ended before an answer with y began, or y
//!   was never taken.
//!
//! **Theorem.** A plain history is linearizable if and only if the two relations together have no
//! cycle, and every empty answer has a slot that no element covers.
//!
//! Without peeks, this is the theorem of Henzinger, Sezgin and Vafeiadis (2013). The proof for
//! peeks is our own.
//!
//! *Necessary.* In a legal order, the elements stand in the queue in the order of their puts. This
//! order keeps both relations: x is in front of y if it is put before y, or seen at the head before
//! y is seen, or seen while y stays forever. An empty answer is wrong in a covered slot.
//!
//! *Sufficient.* Choose an uncovered slot for each empty answer, and call these slots t₁, t₂, … in
//! ascending order. An element x is in *block* k if k of them are below `until(x)`. No relation
//! leads from an element x to an element y of an earlier block. Otherwise `until(y) ≤ t < until(x)`
//! for a chosen slot t, and x would cover t:
//!
//! - x →ₚ y gives `put_last(x) < put_first(y) ≤ until(y) ≤ t`;
//! - x →ₛ y gives `put_last(x) ≤ seen_by(x) < until(y) ≤ t`.
//!
//! So the elements have an order σ that keeps both relations, and in which block follows block. Go
//! through σ, and place for each element x
//!
//! - its put in the slot e(x): the greatest of `put_first(u)` for all u up to x, and of the chosen
//!   slots before the block of x;
//! - its answers, in the order of their beginnings and with the take last. Each gets the greatest
//!   of e(x), the slots of the answers before it, and its own first slot, which for the take is
//!   `until(x)`.
//!
//! These places are within the windows. We have `e(x) ≤ put_last(x)` for two reasons. No u before x
//! has `put_last(x) < put_first(u)`, because then x →ₚ u. A chosen slot t before the block of x is
//! at most `put_last(x)`, because `t < until(x)` and x does not cover t. The answers with an
//! earlier element u are placed by `until(u)`, and `until(u) ≤ seen_by(x)`, because otherwise
//! x →ₛ u. Also `e(x) ≤ seen_by(x)`. So no answer is placed after its end, and no answer of block k
//! after tₖ₊₁.
//!
//! Within a slot, first come the puts and answers of a block, each put before the answers with its
//! element. The empty answers follow, and then the operations of the next block. Puts and takes
//! both follow σ, so every answer finds its element at the head. At each chosen slot, all elements
//! of the earlier blocks are gone, and no other element has been put. ∎
//!
//! # Short cycles
//!
//! Without peeks, some cycle has two elements. With peeks, the only cycle may be x →ₛ y →ₛ z →ₚ x;
//! `checkers/tests/containers/golden.rs` has an example.
//!
//! **Lemma.** If every remaining element has a predecessor, some cycle has two or three elements.
//!
//! *Proof.* Let A have the least `put_last`, and let B and B′ have the least and the second least
//! `seen_by`. No element precedes A by →ₚ. Every element has the predecessor A by →ₚ, or B by →ₛ;
//! for B itself, B′ takes the place of B. If A = B, then B′ →ₛ A, and A precedes B′. Otherwise
//! B →ₛ A, and either A →ₚ B or B′ →ₛ B. In the last case, B′ = A, or B →ₛ B′, or the cycle is
//! A →ₚ B′ →ₛ B →ₛ A. ∎

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::cover::Cover;
use super::crashed_takes::judge_with_crashed_takes;
use super::element_conflict::ElementConflict;
use super::lifetimes::{Lifetime, Lifetimes, NONE};
use super::slots::{FOREVER, order_by_key};
use crate::Interval;
use crate::models::container::{Container, Discipline, Outcome};

pub(crate) mod drains;
mod due;

/// Judges a queue. Takes O(n log n) time.
///
/// Crashed takes are decided exactly if a completed take removed every element that was seen.
/// Otherwise a few histories are left to the search.
pub(crate) fn attempt<D: Discipline>(operations: &[Interval<Container<D>>]) -> Outcome<D> {
    match Lifetimes::new(operations) {
        Ok(lifetimes) => judge_with_crashed_takes(
            lifetimes,
            operations,
            |lifetimes| judge(lifetimes).map_err(Some),
            due::order_with_crashed_takes,
        ),
        Err(outcome) => outcome,
    }
}

/// A legal order of the operations, or a contradiction.
fn judge<E: Copy + Ord>(lifetimes: &Lifetimes<E>) -> Result<Vec<usize>, ElementConflict<E>> {
    let empties = empties(lifetimes)?;
    let values = Sorter::new(&lifetimes.lifetimes).sort().map_err(|cycle| {
        let elements =
            cycle.lifetimes.iter().map(|lifetime| lifetimes.elements[*lifetime as usize]);
        ElementConflict::of(elements.collect::<Vec<_>>(), cycle.needed)
    })?;
    Ok(Writer::new(lifetimes, &values, &empties).write())
}

/// A slot for each answer that found the queue empty, in which no element was certainly present;
/// ascending.
fn empties<E: Copy + Ord>(lifetimes: &Lifetimes<E>) -> Result<Vec<(u32, u32)>, ElementConflict<E>> {
    if lifetimes.empties.is_empty() {
        return Ok(Vec::new());
    }
    let cover = Cover::new((0..).zip(&lifetimes.lifetimes));
    let window = |operation: u32| {
        (lifetimes.slots.first[operation as usize], lifetimes.slots.last[operation as usize])
    };
    let mut list = lifetimes.empties.clone();
    list.sort_unstable_by_key(|operation| {
        let (first, last) = window(*operation);
        u64::from(first) << 32 | u64::from(last)
    });
    let mut placed = Vec::with_capacity(list.len());
    for operation in list {
        let (first, last) = window(operation);
        match cover.first_uncovered(first, last) {
            Some(slot) => placed.push((slot, operation)),
            None => return Err(never_empty(lifetimes, &cover, operation)),
        }
    }
    Ok(placed)
}

/// Contradiction of an answer that found the container empty while an element was certainly
/// present.
pub(crate) fn never_empty<E: Copy + Ord>(
    lifetimes: &Lifetimes<E>,
    cover: &Cover,
    operation: u32,
) -> ElementConflict<E> {
    let first = lifetimes.slots.first[operation as usize];
    let last = lifetimes.slots.last[operation as usize];
    let chain = cover.chain(first, last, NONE).unwrap_or_default();
    let lifetime = |number: &u32| &lifetimes.lifetimes[*number as usize];
    let mut needed: Vec<u32> =
        chain.iter().flat_map(|number| lifetime(number).presence()).collect();
    needed.push(operation);
    ElementConflict::of(
        chain.iter().map(|number| lifetimes.elements[*number as usize]).collect::<Vec<_>>(),
        needed,
    )
}

/// Elements that have no order, because the order of puts and the order of answers form a cycle,
/// and the operations that show the cycle.
struct Cycle {
    lifetimes: Vec<u32>,
    needed: Vec<u32>,
}

/// Sorts elements so that the order of puts and the order of answers are kept. Each step chooses an
/// element that no remaining element must precede. To find this element, it is enough to compare
/// with the remaining elements that have the lowest `put_last`, the lowest `seen_by` and the second
/// lowest `seen_by`.
struct Sorter<'a> {
    lifetimes: &'a [Lifetime],
    left: Vec<bool>,
    /// Conditions that each element meets, as bits: 1 for the order of puts, 2 for the order of
    /// answers.
    met: Vec<u8>,
    ready: BinaryHeap<Reverse<(u32, u32)>>,
    by_put_first: Row,
    by_put_last: Row,
    by_until: Row,
    by_seen: Row,
    /// Index in `by_seen` of the second remaining element.
    second: usize,
}

/// Elements sorted by a key, with the number of elements processed.
struct Row {
    order: Vec<u32>,
    at: usize,
}

impl Row {
    fn new(keys: impl Iterator<Item = u32>) -> Row {
        Row { order: order_by_key(keys), at: 0 }
    }

    fn head(&self) -> Option<u32> {
        self.order.get(self.at).copied()
    }
}

impl<'a> Sorter<'a> {
    fn new(lifetimes: &'a [Lifetime]) -> Sorter<'a> {
        Sorter {
            lifetimes,
            left: vec![true; lifetimes.len()],
            met: vec![0; lifetimes.len()],
            ready: BinaryHeap::new(),
            by_put_first: Row::new(lifetimes.iter().map(|lifetime| lifetime.put_first)),
            by_put_last: Row::new(lifetimes.iter().map(|lifetime| lifetime.put_last)),
            by_until: Row::new(lifetimes.iter().map(|lifetime| lifetime.until)),
            by_seen: Row::new(lifetimes.iter().map(|lifetime| lifetime.seen_by)),
            second: 1,
        }
    }

    /// The elements in order. If several may come next, the one with the lowest `until` is chosen,
    /// so that block follows block.
    fn sort(mut self) -> Result<Vec<u32>, Cycle> {
        let mut order = Vec::with_capacity(self.lifetimes.len());
        while order.len() < self.lifetimes.len() {
            self.advance();
            let Some(Reverse((_, next))) = self.ready.pop() else { return Err(self.cycle()) };
            self.left[next as usize] = false;
            order.push(next);
        }
        Ok(order)
    }

    /// Updates the conditions that each element meets.
    fn advance(&mut self) {
        skip(&mut self.by_put_last, &self.left);
        skip(&mut self.by_seen, &self.left);
        self.second = self.second.max(self.by_seen.at + 1);
        while self
            .by_seen
            .order
            .get(self.second)
            .is_some_and(|lifetime| !self.left[*lifetime as usize])
        {
            self.second += 1;
        }
        let lifetimes = self.lifetimes;
        let get = |lifetime: Option<u32>| lifetime.map(|lifetime| &lifetimes[lifetime as usize]);
        let put_last = get(self.by_put_last.head()).map_or(FOREVER, |lifetime| lifetime.put_last);
        while let Some(lifetime) = self.by_put_first.head()
            && lifetimes[lifetime as usize].put_first <= put_last
        {
            self.by_put_first.at += 1;
            self.meets(lifetime, 1);
        }
        let seen_by = get(self.by_seen.head()).map_or(FOREVER, |lifetime| lifetime.seen_by);
        while let Some(lifetime) = self.by_until.head()
            && lifetimes[lifetime as usize].until <= seen_by
        {
            self.by_until.at += 1;
            self.meets(lifetime, 2);
        }
        // The element with the lowest `seen_by` is only compared with the second one, not with
        // itself.
        let second = self.by_seen.order.get(self.second).copied();
        let seen_by = get(second).map_or(FOREVER, |lifetime| lifetime.seen_by);
        if let Some(first) = self.by_seen.head()
            && lifetimes[first as usize].until <= seen_by
        {
            self.meets(first, 2);
        }
    }

    fn meets(&mut self, lifetime: u32, condition: u8) {
        let met = &mut self.met[lifetime as usize];
        if *met & condition == 0 {
            *met |= condition;
            if *met == 3 {
                self.ready.push(Reverse((self.lifetimes[lifetime as usize].until, lifetime)));
            }
        }
    }

    /// A cycle among the remaining elements, none of which may come next. It consists of the
    /// element with the lowest `put_last` and the two with the lowest `seen_by`; the documentation
    /// of this module has the proof.
    fn cycle(&self) -> Cycle {
        let heads = [
            self.by_put_last.head(),
            self.by_seen.head(),
            self.by_seen.order.get(self.second).copied(),
        ];
        let mut lifetimes: Vec<u32> = heads.into_iter().flatten().collect();
        let pairs = [(0, 1), (0, 2), (1, 2)];
        for (one, other) in pairs {
            let (Some(one), Some(other)) =
                (lifetimes.get(one).copied(), lifetimes.get(other).copied())
            else {
                continue;
            };
            if let (Some(mut needed), Some(more)) =
                (self.precedes(one, other), self.precedes(other, one))
            {
                needed.extend(more);
                return Cycle { lifetimes: vec![one, other], needed };
            }
        }
        // In the cycle, the element put first precedes the element seen second. This one precedes
        // the element seen first, which precedes the element put first.
        lifetimes.dedup();
        let round = [(0, 2), (2, 1), (1, 0)];
        let steps = round.into_iter().filter_map(|(one, other)| {
            self.precedes(lifetimes.get(one).copied()?, lifetimes.get(other).copied()?)
        });
        let needed: Vec<_> = steps.flatten().collect();
        Cycle { lifetimes, needed }
    }

    /// Operations that show that `one` precedes `other`; `None` if it does not.
    fn precedes(&self, one: u32, other: u32) -> Option<Vec<u32>> {
        let (x, y) = (&self.lifetimes[one as usize], &self.lifetimes[other as usize]);
        if one == other {
            None
        } else if x.is_put_before(y) {
            Some(x.put_before(y).to_vec())
        } else if x.seen_by < y.until {
            let mut needed = vec![x.first_observer];
            needed.extend(y.presence());
            Some(needed)
        } else {
            None
        }
    }
}

fn skip(row: &mut Row, left: &[bool]) {
    while row.head().is_some_and(|lifetime| !left[lifetime as usize]) {
        row.at += 1;
    }
}

/// Builds the order of the operations from the order of the elements and the slots of the empty
/// answers.
struct Writer<'a, E> {
    lifetimes: &'a Lifetimes<E>,
    values: &'a [u32],
    empties: &'a [(u32, u32)],
    peeks: (Vec<u32>, Vec<u32>),
    /// Slot of each element's put, in the order of the elements.
    puts: Vec<u32>,
    next_put: usize,
    order: Vec<usize>,
}

impl<'a, E: Copy> Writer<'a, E> {
    fn new(lifetimes: &'a Lifetimes<E>, values: &'a [u32], empties: &'a [(u32, u32)]) -> Self {
        Writer {
            lifetimes,
            values,
            empties,
            peeks: lifetimes.peeks_by_element(),
            puts: Vec::with_capacity(values.len()),
            next_put: 0,
            order: Vec::with_capacity(lifetimes.slots.first.len()),
        }
    }

    fn lifetime(&self, rank: usize) -> &Lifetime {
        &self.lifetimes.lifetimes[self.values[rank] as usize]
    }

    /// Places each put and each answer as early as the order of elements and the earlier empty
    /// answers allow.
    fn write(mut self) -> Vec<usize> {
        let mut blocks = Vec::with_capacity(self.values.len());
        let (mut slot, mut block) = (0, 0);
        for rank in 0..self.values.len() {
            let lifetime = *self.lifetime(rank);
            while self.empties.get(block).is_some_and(|(empty, _)| *empty < lifetime.until) {
                slot = slot.max(self.empties[block].0);
                block += 1;
            }
            slot = slot.max(lifetime.put_first);
            self.puts.push(slot);
            blocks.push(block);
        }
        let (mut slot, mut block) = (0, 0);
        for (rank, of) in blocks.iter().enumerate() {
            if *of > block {
                self.write_puts(rank, FOREVER);
                self.write_empties(block, *of);
                block = *of;
            }
            slot = self.write_answers(rank, slot, &blocks);
        }
        self.write_puts(self.values.len(), FOREVER);
        self.write_empties(block, self.empties.len());
        self.order
    }

    /// Places the answers with an element, each after all puts in earlier slots; returns the slot
    /// of the last answer.
    fn write_answers(&mut self, rank: usize, mut slot: u32, blocks: &[usize]) -> u32 {
        let lifetime = *self.lifetime(rank);
        let number = self.values[rank] as usize;
        let end = blocks[rank..].partition_point(|block| *block == blocks[rank]) + rank;
        let peeks = self.peeks.0[number] as usize..self.peeks.0[number + 1] as usize;
        for index in peeks {
            let peek = self.peeks.1[index] as usize;
            slot = slot.max(self.lifetimes.slots.first[peek]).max(self.puts[rank]);
            self.write_puts(end, slot);
            self.order.push(peek);
        }
        if lifetime.take != NONE {
            slot = slot.max(lifetime.until).max(self.puts[rank]);
            self.write_puts(end, slot);
            self.order.push(lifetime.take as usize);
        }
        slot
    }

    /// Places the puts of elements before `end` whose slot is at most `slot`.
    fn write_puts(&mut self, end: usize, slot: u32) {
        while self.next_put < end && self.puts[self.next_put] <= slot {
            self.order.push(self.lifetime(self.next_put).put as usize);
            self.next_put += 1;
        }
    }

    fn write_empties(&mut self, from: usize, to: usize) {
        self.order.extend(self.empties[from..to].iter().map(|(_, operation)| *operation as usize));
    }
}
