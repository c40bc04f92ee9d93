//! Judges answers that found the container empty although crashed takes may have removed elements.
//!
//! An element is *loose* if no completed take removed it; a crashed take may have removed it. The
//! container can be empty in a slot if no other element covers the slot, and if at most as many
//! loose elements were put before the slot as crashed takes had begun. The set of these loose
//! elements only grows with time, so two answers together need no more takes than the later one
//! alone. Each answer can therefore choose its slot independently.

use super::cover::{Cover, covered};
use super::crashed_takes::{CrashedTakes, Due};
use super::element_conflict::ElementConflict;
use super::lifetimes::{Lifetime, Lifetimes, NONE};
use super::slot_set::SlotSet;
use super::slots::FOREVER;

/// Slots in which a container may be empty.
pub(super) struct Emptiness<'a, E> {
    lifetimes: &'a Lifetimes<E>,
    crashed_takes: &'a CrashedTakes,
    /// The lifetimes, with loose elements removed as early as possible.
    shortest: Vec<Lifetime>,
    /// For each loose element the first slot in which it may be gone, and its number; ascending.
    gone: Vec<(u32, u32)>,
}

impl<'a, E: Copy + Ord> Emptiness<'a, E> {
    /// `released` is the result of [`Lifetimes::released`]. `stays` is a loose element that is
    /// assumed never to be taken, or [`NONE`].
    pub(super) fn new(
        lifetimes: &'a Lifetimes<E>,
        released: &Lifetimes<E>,
        crashed_takes: &'a CrashedTakes,
        stays: u32,
    ) -> Emptiness<'a, E> {
        let mut shortest = released.lifetimes.clone();
        if let Some(lifetime) = shortest.get_mut(stays as usize) {
            *lifetime = lifetimes.lifetimes[stays as usize];
        }
        let is_loose =
            |(number, lifetime): &(u32, &Lifetime)| lifetime.take == NONE && *number != stays;
        let loose = (0..).zip(&shortest).filter(is_loose);
        let mut gone: Vec<(u32, u32)> = loose
            .map(|(number, lifetime)| {
                (lifetime.until.max(lifetime.put_last.saturating_add(1)), number)
            })
            .collect();
        gone.sort_unstable();
        Emptiness { lifetimes, crashed_takes, shortest, gone }
    }

    /// Number of loose elements that must be gone if the container is empty in this slot.
    fn missing(&self, slot: u32) -> usize {
        self.gone.partition_point(|(since, _)| *since <= slot)
    }

    /// Loose elements that must be gone so that every empty answer has a slot, with their
    /// deadlines. Takes O(n log n) time.
    ///
    /// # Errors
    /// Returns the contradiction of an answer without a slot.
    pub(super) fn due(&self) -> Result<Vec<Due>, ElementConflict<E>> {
        let mut chosen = self.choose()?;
        chosen.sort_unstable();
        let due = self.gone.iter().filter_map(|(since, lifetime)| {
            let place = chosen.partition_point(|slot| slot < since);
            chosen.get(place).map(|slot| Due { slot: *slot, lifetime: *lifetime })
        });
        Ok(due.collect::<Vec<_>>())
    }

    /// A possible slot for each answer that found the container empty. Takes O(n log n) time.
    ///
    /// # Errors
    /// Returns the contradiction of an answer without a slot.
    pub(super) fn choose(&self) -> Result<Vec<u32>, ElementConflict<E>> {
        let slots = &self.lifetimes.slots;
        if self.lifetimes.empties.is_empty() {
            return Ok(Vec::new());
        }
        let mut free = SlotSet::all(slots.count);
        for (from, to) in self.shortest.iter().filter_map(covered) {
            free.remove_range(from, to);
        }
        let (mut missing, mut begun) = (0, 0);
        for slot in 0..slots.count {
            while self.gone.get(missing).is_some_and(|(since, _)| *since <= slot) {
                missing += 1;
            }
            if missing > begun {
                begun = self.crashed_takes.begun_by(slot);
            }
            if missing > begun {
                free.remove(slot);
            }
        }
        let mut chosen = Vec::with_capacity(self.lifetimes.empties.len());
        for operation in &self.lifetimes.empties {
            let (first, last) = (slots.first[*operation as usize], slots.last[*operation as usize]);
            match free.next(first).filter(|slot| *slot <= last) {
                Some(slot) => chosen.push(slot),
                None => return Err(self.contradiction(*operation)),
            }
        }
        Ok(chosen)
    }

    /// Contradiction of an empty answer: in each of its slots an element was certainly present, or
    /// there were more loose elements than crashed takes.
    fn contradiction(&self, operation: u32) -> ElementConflict<E> {
        let slots = &self.lifetimes.slots;
        let (mut slot, last) = (slots.first[operation as usize], slots.last[operation as usize]);
        let cover = Cover::new((0..).zip(&self.shortest));
        let (mut elements, mut needed, mut most) = (Vec::new(), vec![operation], 0);
        while slot <= last && slot != FOREVER {
            if let Some((to, number)) = cover.furthest(slot, NONE) {
                elements.push(self.lifetimes.elements[number as usize]);
                needed.extend(self.shortest[number as usize].presence());
                slot = to;
            } else {
                let begun = self.crashed_takes.begun_by(slot);
                if self.missing(slot) <= begun {
                    break;
                }
                most = most.max(begun + 1);
                slot = self.crashed_takes.next_after(slot);
            }
        }
        for (_, number) in &self.gone[..most] {
            elements.push(self.lifetimes.elements[*number as usize]);
            needed.push(self.lifetimes.lifetimes[*number as usize].put_proof);
        }
        ElementConflict::of(elements, needed)
    }
}
