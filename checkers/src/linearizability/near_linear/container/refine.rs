//! Finds the deadlines by which crashed takes must have removed elements, by trial.
//!
//! Used only for histories in which the faster methods ([`super::insertion`], and the deadlines of
//! [`super::fifo`]) find no order. The algorithm of the discipline tests whether an element may be
//! present up to some slot while all other loose elements (those without a completed take) leave as
//! soon as possible. The last such slot is a deadline that holds in every legal order. If too few
//! takes had begun by the deadlines, there is no legal order. If the deadlines are consistent,
//! there is one. Otherwise one of the conflicting deadlines is moved to an earlier slot, which is a
//! guess.

use super::crashed_takes::{CrashedTakes, Due, Judge};
use super::element_conflict::ElementConflict;
use super::lifetimes::{Lifetimes, NONE};
use super::slots::FOREVER;

/// Largest number of operations judged in all trials together.
const WORK_MAX: usize = 4_000_000;

/// Largest number of times that a deadline is moved.
const MOVES_MAX: usize = 64;

/// Finds an order in which crashed takes remove the elements that must be gone. `candidates` are
/// the elements that may need a deadline.
///
/// # Errors
/// Returns a contradiction if there are too few crashed takes, or `None` if the history stays
/// undecided.
pub(super) fn refine<E: Copy + Ord>(
    lifetimes: &Lifetimes<E>,
    crashed_takes: &CrashedTakes,
    candidates: &[u32],
    judge: Judge<E>,
) -> Result<Vec<usize>, Option<ElementConflict<E>>> {
    let released = lifetimes.released();
    let mut trials = Trials { judge, released: &released, lifetimes: released.clone(), work: 0 };
    let mut due = Vec::new();
    for lifetime in candidates.iter().copied() {
        let slot = trials.latest(lifetime).ok_or(None)?;
        due.extend((slot != FOREVER).then_some(Due { slot, lifetime }));
    }
    if let Err(count) = crashed_takes.suffice(&mut due) {
        return Err(trials.contradiction(&due[..count]));
    }
    trials.set_deadlines(lifetimes, &due);
    for _ in 0..MOVES_MAX {
        match trials.judge() {
            Ok(_) => {
                return judge(&crashed_takes.assign(lifetimes, &released, &due)).map_err(|_| None);
            }
            Err(contradiction) => {
                let contradiction = contradiction.ok_or(None)?;
                let Some(moved) = trials.moved(&contradiction, &due, crashed_takes) else {
                    return Err(Some(contradiction));
                };
                due = moved;
                trials.set_deadlines(lifetimes, &due);
            }
        }
    }
    Err(None)
}

struct Trials<'a, E> {
    judge: Judge<E>,
    released: &'a Lifetimes<E>,
    lifetimes: Lifetimes<E>,
    work: usize,
}

impl<E: Copy + Ord> Trials<'_, E> {
    fn judge(&mut self) -> Result<Vec<usize>, Option<ElementConflict<E>>> {
        self.work += self.lifetimes.slots.first.len();
        (self.judge)(&self.lifetimes)
    }

    /// Makes a loose element stay at least up to a slot; after it, the element may leave at any
    /// time.
    fn stay_until(&mut self, number: u32, slot: u32) {
        let released = &self.released.lifetimes[number as usize];
        self.lifetimes.lifetimes[number as usize].until = slot.max(released.until);
    }

    /// Makes the elements in `due` stay until their deadlines, and all other loose elements stay
    /// forever.
    fn set_deadlines(&mut self, lifetimes: &Lifetimes<E>, due: &[Due]) {
        self.lifetimes.lifetimes.clone_from(&lifetimes.lifetimes);
        for due in due {
            self.stay_until(due.lifetime, due.slot);
        }
    }

    /// Last slot up to which an element may stay while all others are unchanged; `None` if it may
    /// not stay at all, or if [`WORK_MAX`] is exceeded.
    fn latest(&mut self, number: u32) -> Option<u32> {
        let before = self.lifetimes.lifetimes[number as usize].until;
        let (mut low, mut high) =
            (self.released.lifetimes[number as usize].until, self.lifetimes.slots.count);
        let may_stay = |trials: &mut Self, slot| {
            trials.stay_until(number, slot);
            trials.judge().is_ok()
        };
        let latest = if may_stay(self, FOREVER) {
            Some(FOREVER)
        } else if !may_stay(self, low) {
            None
        } else {
            while low + 1 < high {
                let middle = low.midpoint(high);
                if may_stay(self, middle) {
                    low = middle;
                } else {
                    high = middle;
                }
            }
            Some(low)
        };
        self.lifetimes.lifetimes[number as usize].until = before;
        latest.filter(|_| self.work <= WORK_MAX)
    }

    /// Combined contradiction that shows why each of these elements must be gone by its deadline.
    fn contradiction(&mut self, due: &[Due]) -> Option<ElementConflict<E>> {
        let mut all: Option<ElementConflict<E>> = None;
        for due in due {
            let before = self.lifetimes.lifetimes[due.lifetime as usize].until;
            self.stay_until(due.lifetime, due.slot + 1);
            let contradiction = self.judge().err().flatten()?;
            self.lifetimes.lifetimes[due.lifetime as usize].until = before;
            all = Some(match all {
                Some(all) => all.with(contradiction),
                None => contradiction,
            });
        }
        all
    }

    /// The deadlines, of which one was moved to resolve the contradiction. Chooses the element that
    /// can stay longest.
    fn moved(
        &mut self,
        contradiction: &ElementConflict<E>,
        due: &[Due],
        crashed_takes: &CrashedTakes,
    ) -> Option<Vec<Due>> {
        let mut best: Option<(u32, Vec<Due>)> = None;
        for number in 0..self.lifetimes.lifetimes.len() as u32 {
            let lifetime = &self.lifetimes.lifetimes[number as usize];
            if lifetime.take != NONE
                || !contradiction.contains(&self.lifetimes.elements[number as usize])
            {
                continue;
            }
            let Some(slot) = self.latest(number) else { continue };
            let others = due.iter().copied().filter(|due| due.lifetime != number);
            let mut moved: Vec<Due> = others.chain([Due { slot, lifetime: number }]).collect();
            let is_later = best.as_ref().is_none_or(|(best, _)| slot > *best);
            if is_later && crashed_takes.suffice(&mut moved).is_ok() {
                best = Some((slot, moved));
            }
        }
        best.map(|(_, moved)| moved)
    }
}
