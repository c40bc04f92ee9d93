//! Judges stacks of unique elements, with the permissive slots of Lee and Mathur (OOPSLA 2025).
//!
//! Their stack has no peeks, and their proof constructs no order. The rule for peeks, the order and
//! the proofs below are our own. `container.rs` defines the terms.
//!
//! In a legal order, each element *stays* from its push to its pop. An element that is never popped
//! counts as popped in an additional slot after all others. Any two stays are nested or apart.
//!
//! Let R be the elements that are not *judged* yet, at first all. A slot is *permissive* if no
//! element of R covers it. The algorithm repeats the first of these steps that is possible:
//!
//! 1. *Choose* a permissive slot. Every push, pop and peek whose window contains it has found a
//!    slot.
//! 2. *Judge* an element x whose operations have all found a slot, and remove it from R. It stays
//!    from p to q: q is the first chosen slot from `until(x)` on, and p is the last chosen slot
//!    that is at most `put_last(x)` and q.
//! 3. A peek of x finds a slot of its window that no element of R except x covers.
//!
//! **Theorem.** A plain history is linearizable if and only if R becomes empty, and every empty
//! answer has a slot that no element covers at first.
//!
//! **Lemma 1.** If R has a legal order and g is permissive, R has a legal order in which no element
//! stays across g.
//!
//! *Proof.* An element x that stays across g does not cover g, so g is in the window of its push or
//! of its pop. In the first case, move the push to the end of g; otherwise move the pop to the
//! beginning of g. Keep the order of the pushes, and that of the pops. Each stay only gets shorter
//! on one side, so the stays remain nested or apart. If the push passes a peek of x, that peek ends
//! at g or later, because `put_last(x)` is at most its end. Put it directly after the push, where x
//! is on top. The same holds for a peek that the pop passes. Other elements only lose elements
//! above or below them. Stays never get longer, so doing this for one slot does not undo it for
//! another. ∎
//!
//! **Lemma 2.** If x can be judged, R has a legal order if and only if R without x has one.
//!
//! *Proof.* Leaving an element out keeps an order legal. Conversely, let the others have a legal
//! order. The chosen slots and those that the peeks of x have found are permissive for them. By
//! Lemma 1, assume that none of the others stays across any of these slots. No chosen slot is
//! strictly between p and q, because x would cover it. So every other stay is between p and q, or
//! apart from them. Let x stay from p to q, below the elements in between. A peek whose slot is
//! outside this range has p or q in its window too. Each peek finds x on top, because no other
//! element stays across its slot. ∎
//!
//! **Lemma 3.** If R is not empty and has a legal order, some step is possible.
//!
//! *Proof.* Take the element x that is pushed first in that order. The stack is empty before its
//! push and after its pop, so both slots are permissive. Where x is peeked, it is alone on the
//! stack, so no other element covers that slot. So each operation of x has found a slot or can find
//! one, and then x can be judged. ∎
//!
//! By Lemmas 2 and 3, the elements have a legal order if and only if R becomes empty. The slots
//! that no element covers at first are chosen first, so no element stays across them, and the empty
//! answers are legal there. ∎
//!
//! # The order
//!
//! All permissive slots are chosen before an element is judged. So its p and q are the same slot,
//! or neighbours among the slots chosen by then, and an element that is judged later stays across
//! none of these. The stays are therefore nested or apart. The constants `LEAVES`, `EMPTY`,
//! `VISITS` and `COMES` give the order within a slot.

use super::cover::{Cover, covered};
use super::crashed_takes::judge_with_crashed_takes;
use super::element_conflict::ElementConflict;
use super::fifo::never_empty;
use super::insertion::{by_element_below, order_with_crashed_takes};
use super::lifetimes::{Lifetime, Lifetimes, NONE, Peek};
use super::slot_set::SlotSet;
use super::trees::{CountTree, EndTree};
use crate::Interval;
use crate::models::container::{Container, Discipline, Outcome};

mod conflict;
mod peeks;

/// Judges a stack. Takes O(n log n) time, except on a few histories with crashed takes. Undecided
/// only if no small set of elements shows the contradiction.
pub(crate) fn attempt<D: Discipline>(operations: &[Interval<Container<D>>]) -> Outcome<D> {
    match Lifetimes::new(operations) {
        Ok(lifetimes) => {
            judge_with_crashed_takes(lifetimes, operations, judge, |lifetimes, crashed_takes| {
                order_with_crashed_takes(lifetimes, crashed_takes, judge, by_element_below)
            })
        }
        Err(outcome) => outcome,
    }
}

/// A legal order, or a contradiction if it is small enough to be shown.
fn judge<E: Copy + Ord>(
    lifetimes: &Lifetimes<E>,
) -> Result<Vec<usize>, Option<ElementConflict<E>>> {
    let mut placed = Vec::with_capacity(lifetimes.slots.first.len());
    if !lifetimes.empties.is_empty() {
        let cover = Cover::new((0..).zip(&lifetimes.lifetimes));
        for operation in &lifetimes.empties {
            let first = lifetimes.slots.first[*operation as usize];
            let last = lifetimes.slots.last[*operation as usize];
            match cover.first_uncovered(first, last) {
                Some(slot) => placed.push((slot, EMPTY << 62, *operation)),
                None => return Err(Some(never_empty(lifetimes, &cover, *operation))),
            }
        }
    }
    let stays = Eliminator::new(lifetimes).run();
    if stays.iter().any(Option::is_none) {
        return Err(conflict::contradiction(lifetimes, &stays));
    }
    for (lifetime, stay) in lifetimes.lifetimes.iter().zip(stays.iter().flatten()) {
        placed.push((stay.put, push_order(stay), lifetime.put));
        if lifetime.take != NONE {
            placed.push((stay.take, pop_order(stay), lifetime.take));
        }
    }
    placed.sort_unstable();
    peeks::inserted(lifetimes, &placed).ok_or(None)
}

/// Slot of an operation, its order within the slot, and its position.
type Placed = (u32, u64, u32);

/// First stage of a slot: pops of elements that were present before the slot.
const LEAVES: u64 = 0;
/// Second stage of a slot: answers that found the stack empty.
const EMPTY: u64 = 1;
/// Third stage of a slot: elements that are pushed and popped within the slot.
const VISITS: u64 = 2;
/// Last stage of a slot: pushes of elements that stay after the slot.
const COMES: u64 = 3;

/// Greater than every slot, and than the number of every element.
const NUMBER_LIMIT: u64 = (1 << 31) - 1;

/// Order of a push within its slot: the element that leaves later comes first.
const fn push_order(stay: &Stay) -> u64 {
    if stay.put == stay.take {
        VISITS << 62 | (stay.number as u64) << 1
    } else {
        COMES << 62 | (NUMBER_LIMIT - stay.take as u64) << 31 | stay.number as u64
    }
}

/// Order of a pop within its slot: the element that came later leaves first.
const fn pop_order(stay: &Stay) -> u64 {
    if stay.put == stay.take {
        VISITS << 62 | (stay.number as u64) << 1 | 1
    } else {
        LEAVES << 62 | (NUMBER_LIMIT - stay.put as u64) << 31 | (NUMBER_LIMIT - stay.number as u64)
    }
}

/// Slots of an element's push and pop, and the number of elements judged before it. Of two elements
/// with the same slots, the one judged first is the outer one.
#[derive(Clone, Copy)]
struct Stay {
    put: u32,
    take: u32,
    number: u32,
}

/// Count of a slot that is permissive from the start. It must not be zero, so that the slot is not
/// found again.
const CHOSEN: i32 = 1 << 28;

/// Slots in which an operation of an element may take effect.
struct Window {
    first: u32,
    last: u32,
    lifetime: u32,
}

/// Windows of an element's push and pop. An element without a pop is popped in slot `count`, which
/// comes after all others.
fn push_and_pop_windows(lifetime: &Lifetime, count: u32) -> [(u32, u32); 2] {
    let last = if lifetime.take == NONE { count } else { lifetime.take_last };
    [(lifetime.put_first, lifetime.put_last), (lifetime.until.min(count), last)]
}

/// Window of a peek, limited to the slots in which its element may be present.
fn peek_window<E>(lifetimes: &Lifetimes<E>, peek: &Peek) -> (u32, u32) {
    let (lifetime, at) = (&lifetimes.lifetimes[peek.lifetime as usize], peek.operation as usize);
    (
        lifetimes.slots.first[at].max(lifetime.put_first),
        lifetimes.slots.last[at].min(lifetime.take_last),
    )
}

struct Eliminator<'a, E> {
    lifetimes: &'a Lifetimes<E>,
    count: u32,
    stays: Vec<Option<Stay>>,
    judged: u32,
    /// Slots that were found to be permissive.
    chosen: SlotSet,
    /// For each slot, the number of elements that cover the slot and are not judged yet; much more
    /// if the slot was chosen already.
    cover_counts: CountTree,
    /// Windows of all pushes, pops and peeks: first the push and pop of each element, then the
    /// peeks.
    windows: Vec<Window>,
    found: Vec<bool>,
    /// For each element, the number of its operations that have found no slot.
    missing: Vec<u32>,
    /// Elements whose operations have all found a slot and that are not judged yet.
    complete: Vec<u32>,
}

impl<'a, E> Eliminator<'a, E> {
    fn new(lifetimes: &'a Lifetimes<E>) -> Self {
        let count = lifetimes.slots.count;
        let mut counts = vec![0_i32; count as usize + 2];
        for (from, to) in lifetimes.lifetimes.iter().filter_map(covered) {
            counts[from as usize] += 1;
            counts[to.min(count) as usize] -= 1;
        }
        let mut sum = 0;
        for count in &mut counts {
            sum += *count;
            *count = sum;
        }
        counts.pop();
        // Choose all slots that are permissive at the start in one step.
        let mut chosen = SlotSet::none(count + 1);
        for (slot, covers) in (0..).zip(&mut counts).filter(|(_, covers)| **covers == 0) {
            chosen.insert(slot);
            *covers = CHOSEN;
        }
        let mut windows = Vec::with_capacity(2 * lifetimes.lifetimes.len() + lifetimes.peeks.len());
        for (lifetime, of) in (0..).zip(&lifetimes.lifetimes) {
            windows.extend(push_and_pop_windows(of, count).map(|(first, last)| Window {
                first,
                last,
                lifetime,
            }));
        }
        windows.extend(lifetimes.peeks.iter().map(|peek| {
            let (first, last) = peek_window(lifetimes, peek);
            Window { first, last, lifetime: peek.lifetime }
        }));
        let mut missing = vec![2; lifetimes.lifetimes.len()];
        lifetimes.peeks.iter().for_each(|peek| missing[peek.lifetime as usize] += 1);
        Eliminator {
            lifetimes,
            count,
            stays: vec![None; lifetimes.lifetimes.len()],
            judged: 0,
            chosen,
            cover_counts: CountTree::new(&counts),
            found: vec![false; windows.len()],
            windows,
            missing,
            complete: Vec::new(),
        }
    }

    /// Finds the operations that may take effect in a slot chosen at the start.
    fn find_chosen(&mut self) {
        for index in 0..self.windows.len() {
            let Window { first, last, .. } = self.windows[index];
            if self.chosen.next(first).is_some_and(|slot| slot <= last) {
                self.mark_found(index);
            }
        }
    }

    fn run(mut self) -> Vec<Option<Stay>> {
        self.find_chosen();
        self.register_peeks();
        let mut open: Vec<u32> =
            (0..self.windows.len() as u32).filter(|index| !self.found[*index as usize]).collect();
        open.sort_unstable_by_key(|index| self.windows[*index as usize].first);
        let mut tree = EndTree::new(open.iter().map(|index| self.windows[*index as usize].last));
        loop {
            if let Some(slot) = self.cover_counts.take_zero() {
                self.chosen.insert(slot);
                while let Some(place) = tree.first_open(slot)
                    && self.windows[open[place] as usize].first <= slot
                {
                    tree.remove(place);
                    self.mark_found(open[place] as usize);
                }
            } else if let Some(lifetime) = self.complete.pop() {
                self.judge(lifetime);
            } else if let Some(index) = self.cover_counts.take_waiter() {
                self.mark_found(index as usize);
            } else {
                return self.stays;
            }
        }
    }

    /// A peek may also take effect in a slot that only its own element covers. Register it for the
    /// moment at which a slot of its window has a count of one.
    fn register_peeks(&mut self) {
        for index in 2 * self.lifetimes.lifetimes.len()..self.windows.len() {
            let Window { first, last, lifetime } = self.windows[index];
            if let Some((from, to)) = covered(&self.lifetimes.lifetimes[lifetime as usize])
                && !self.found[index]
            {
                let (from, to) = (first.max(from), to.min(self.count).min(last + 1));
                self.cover_counts.wait(from as usize, to as usize, index as u32);
            }
        }
    }

    /// Records that an operation has found a slot.
    fn mark_found(&mut self, index: usize) {
        if std::mem::replace(&mut self.found[index], true) {
            return;
        }
        let lifetime = self.windows[index].lifetime;
        let missing = &mut self.missing[lifetime as usize];
        *missing -= 1;
        if *missing == 0 {
            self.complete.push(lifetime);
        }
    }

    /// Judges an element whose operations have all found a slot. It stays from one of the chosen
    /// slots to the next one after it, below all elements that are not judged yet.
    fn judge(&mut self, number: u32) {
        let lifetime = &self.lifetimes.lifetimes[number as usize];
        let [(_, put_last), (until, take_last)] = push_and_pop_windows(lifetime, self.count);
        let take = self.chosen.next(until).unwrap_or(take_last);
        let put = self.chosen.last(put_last.min(take)).unwrap_or(lifetime.put_first);
        self.stays[number as usize] = Some(Stay { put, take, number: self.judged });
        self.judged += 1;
        if let Some((from, to)) = covered(lifetime) {
            self.cover_counts.add(from as usize, to.min(self.count) as usize, -1);
        }
    }
}
