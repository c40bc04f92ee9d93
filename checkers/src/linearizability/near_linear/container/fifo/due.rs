//! Deadlines by which crashed takes must have removed the loose elements of a queue.
//!
//! A *loose* element is one that no completed take removed.
//!
//! `fifo.rs` defines the relations →ₚ and →ₛ. Let C(d) be the number of crashed takes that have
//! begun by slot d. Let the *limit* l(y) be the least `seen_by` of y and of the elements that come
//! after y by these relations, in any number of steps.
//!
//! **Theorem.** A history of unique elements, of which no loose one was peeked and none has a
//! contradiction of its own, is linearizable if and only if
//!
//! 1. the taken elements have no cycle;
//! 2. every empty answer has a slot t that no taken element covers, and at most C(t) loose elements
//!    x have `put_last(x) < t`;
//! 3. for each taken element y, at most C(l(y)) loose elements x have x →ₚ y.
//!
//! *Necessary.* The loose elements of condition 2 are gone in slot t. Those of condition 3 are gone
//! when y is seen, which is in slot l(y) or before. Each needs a crashed take of its own.
//!
//! *Sufficient.* Let a loose element x be due by the least l(y) with x →ₚ y, or by the slot of an
//! empty answer after `put_last(x)` if that is earlier. Each condition concerns all loose elements
//! that were put before some slot. So the elements due by d are those of a single condition, and
//! there are at most C(d) of them. Each therefore gets a crashed take that has begun by its
//! deadline D. Give this take a window from D on, without an end. The only new relations are y →ₛ x
//! where `seen_by(y) < D`.
//!
//! A cycle would lead from such an x over old relations to an element y, and from there by a new
//! one to an x′ with the deadline D′. Then `D ≤ l(y) ≤ seen_by(y) < D′`, so the deadlines would
//! rise all around the cycle, which is impossible. The slots of the empty answers are not covered,
//! so the theorem of `fifo.rs` gives the order. ∎

use super::super::crashed_takes::{CrashedTakes, Due};
use super::super::element_conflict::ElementConflict;
use super::super::emptiness::Emptiness;
use super::super::lifetimes::{Lifetime, Lifetimes, NONE};
use super::super::refine::refine;
use super::super::slots::{FOREVER, order_by_key};
use super::judge;

/// Largest number of peeked loose elements for which an order is sought, because each is compared
/// with all other elements.
const PEEKED_LOOSE_MAX: usize = 64;

/// Finds an order in which crashed takes remove the loose elements that must be gone. Takes O(n log
/// n) time.
///
/// A loose element must be gone before the queue shows an element behind it, and before an answer
/// finds the queue empty. This is exact if no loose element was peeked. If some were peeked, one of
/// these may stay at the head forever.
///
/// # Errors
/// Returns a contradiction if too few crashed takes had begun in time, or `None` if the history
/// stays undecided.
pub(super) fn order_with_crashed_takes<E: Copy + Ord>(
    lifetimes: &Lifetimes<E>,
    crashed_takes: &CrashedTakes,
) -> Result<Vec<usize>, Option<ElementConflict<E>>> {
    let released = lifetimes.released();
    let left =
        (0..).zip(&lifetimes.lifetimes).filter(|(_, lifetime)| lifetime.is_peeked_and_loose());
    let left: Vec<u32> = left.map(|(number, _)| number).collect();
    if left.len() > PEEKED_LOOSE_MAX {
        return Err(None);
    }
    let deadlines = Deadlines::new(lifetimes, &released, NONE);
    let last = left.iter().filter(|lifetime| deadlines.of_peeked(**lifetime) == FOREVER);
    let last = last.max_by_key(|lifetime| lifetimes.lifetimes[**lifetime as usize].seen_by);
    let with = |due: Vec<Due>| judge(&crashed_takes.assign(lifetimes, &released, &due));
    let contradiction = match deadlines.due(crashed_takes).map(with) {
        Ok(Ok(order)) => return Ok(order),
        Err(contradiction) if left.is_empty() => return Err(Some(contradiction)),
        Ok(Err(_)) => None,
        Err(contradiction) => Some(contradiction),
    };
    if let Some(last) = last
        && let Ok(due) = Deadlines::new(lifetimes, &released, *last).due(crashed_takes)
        && let Ok(order) = with(due)
    {
        return Ok(order);
    }
    let loose = (0..).zip(&lifetimes.lifetimes).filter(|(_, lifetime)| lifetime.take == NONE);
    let candidates: Vec<u32> = loose.map(|(number, _)| number).collect();
    refine(lifetimes, crashed_takes, &candidates, |lifetimes| judge(lifetimes).map_err(Some))
        .map_err(|found| contradiction.or(found))
}

/// Deadlines that follow from the order of the elements.
struct Deadlines<'a, E> {
    lifetimes: &'a Lifetimes<E>,
    released: &'a Lifetimes<E>,
    /// Loose element that is assumed never to be taken; [`NONE`] if there is none.
    stays: u32,
    /// For each element, the first end of an answer with it or with an element behind it. An
    /// element that was never seen must be gone by then.
    limits: Vec<u32>,
    /// For each element, the next element in the chain that leads to its limit.
    via: Vec<u32>,
}

impl<'a, E: Copy + Ord> Deadlines<'a, E> {
    fn new(
        lifetimes: &'a Lifetimes<E>,
        released: &'a Lifetimes<E>,
        stays: u32,
    ) -> Deadlines<'a, E> {
        let count = lifetimes.lifetimes.len();
        let (limits, via) = (vec![FOREVER; count], vec![NONE; count]);
        let mut deadlines = Deadlines { lifetimes, released, stays, limits, via };
        deadlines.compute_limits();
        deadlines
    }

    /// Slot from which on an element that was seen may be gone.
    fn until(&self, number: u32) -> u32 {
        let lifetimes = if number == self.stays { self.lifetimes } else { self.released };
        lifetimes.lifetimes[number as usize].until
    }

    /// The elements that must be gone, with their deadlines, in order.
    ///
    /// # Errors
    /// Returns the contradiction if there are too few crashed takes.
    fn due(&self, crashed_takes: &CrashedTakes) -> Result<Vec<Due>, ElementConflict<E>> {
        let mut slots = vec![FOREVER; self.lifetimes.lifetimes.len()];
        for (number, lifetime) in (0..).zip(&self.lifetimes.lifetimes) {
            if lifetime.is_peeked_and_loose() && number != self.stays {
                slots[number as usize] = self.of_peeked(number);
            } else if lifetime.take == NONE && !lifetime.is_peeked_and_loose() {
                slots[number as usize] = self.limits[number as usize];
            }
        }
        let empty = Emptiness::new(self.lifetimes, self.released, crashed_takes, self.stays);
        for Due { slot, lifetime } in empty.due()? {
            slots[lifetime as usize] = slots[lifetime as usize].min(slot);
        }
        let due = (0..).zip(slots).filter(|(_, slot)| *slot != FOREVER);
        let mut due: Vec<Due> = due.map(|(lifetime, slot)| Due { slot, lifetime }).collect();
        match crashed_takes.suffice(&mut due) {
            Ok(()) => Ok(due),
            Err(count) => Err(shortage(self.lifetimes, &due[..count], &self.via)),
        }
    }

    /// Computes the limits. Starts with the element whose answer ended first, and gives this end as
    /// the limit to all elements that precede the element. These come first in the orders by
    /// `put_last` and `seen_by`.
    fn compute_limits(&mut self) {
        let lifetimes = &self.lifetimes.lifetimes;
        let by_put = order_by_key(lifetimes.iter().map(|lifetime| lifetime.put_last));
        let by_seen = order_by_key(lifetimes.iter().map(|lifetime| lifetime.seen_by));
        let (mut puts, mut seers) = (by_put.iter().peekable(), by_seen.iter().peekable());
        let (mut put_before, mut seen_before) = (0, 0);
        let mut open = Vec::new();
        for seed in &by_seen {
            let limit = lifetimes[*seed as usize].seen_by;
            if limit == FOREVER || self.limits[*seed as usize] != FOREVER {
                continue;
            }
            self.limits[*seed as usize] = limit;
            open.push(*seed);
            while let Some(next) = open.pop() {
                put_before = lifetimes[next as usize].put_first.max(put_before);
                seen_before = self.until(next).max(seen_before);
                let is_put = |lifetime: &&u32| lifetimes[**lifetime as usize].put_last < put_before;
                let is_seen =
                    |lifetime: &&u32| lifetimes[**lifetime as usize].seen_by < seen_before;
                while let Some(lifetime) = puts.next_if(is_put).or_else(|| seers.next_if(is_seen)) {
                    if self.limits[*lifetime as usize] == FOREVER {
                        self.limits[*lifetime as usize] = limit;
                        self.via[*lifetime as usize] = next;
                        open.extend(
                            (lifetimes[*lifetime as usize].first_observer != NONE)
                                .then_some(*lifetime),
                        );
                    }
                }
            }
        }
    }

    /// Deadline of a loose element that was peeked. Takes O(n) time.
    fn of_peeked(&self, number: u32) -> u32 {
        let lifetime = &self.lifetimes.lifetimes[number as usize];
        let is_later = |(other, then): &(u32, &Lifetime)| {
            *other != number
                && then.first_observer != NONE
                && (lifetime.is_put_before(then) || lifetime.seen_by < self.until(*other))
        };
        let later = (0..).zip(&self.lifetimes.lifetimes).filter(is_later);
        later.map(|(other, _)| self.limits[other as usize]).min().unwrap_or(FOREVER)
    }
}

/// Contradiction of the elements in `due`: they are more than the crashed takes that had begun by
/// their deadlines. It includes the elements behind them whose answers determine the deadlines.
fn shortage<E: Copy + Ord>(
    lifetimes: &Lifetimes<E>,
    due: &[Due],
    via: &[u32],
) -> ElementConflict<E> {
    let lifetime = |number: u32| &lifetimes.lifetimes[number as usize];
    let limit = due.iter().map(|due| due.slot).max().unwrap_or(0);
    let mut members: Vec<u32> = due.iter().map(|due| due.lifetime).collect();
    let mut needed: Vec<u32> = members.iter().map(|number| lifetime(*number).put_proof).collect();
    let last = members.iter().copied().max_by_key(|number| lifetime(*number).put_last);
    let mut next = last.map_or(NONE, |last| via[last as usize]);
    while next != NONE {
        members.push(next);
        needed.extend([lifetime(next).put, lifetime(next).first_observer]);
        next = via[next as usize];
    }
    // Keep only operations that ended by the deadline: a later end would extend the conflict.
    needed.retain(|operation| {
        *operation != NONE && lifetimes.slots.last[*operation as usize] <= limit
    });
    ElementConflict::of(
        members.iter().map(|number| lifetimes.elements[*number as usize]).collect::<Vec<_>>(),
        needed,
    )
}
