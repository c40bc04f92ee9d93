//! Contents of the log under one choice of sends: the calls that committed, the offsets of their
//! messages, and the messages that no poll returned.

use std::collections::{BTreeMap, BTreeSet};

use super::class::{Case, Class, Sighting, Tallies};
use super::commit_order::commit_order;
use super::senders::Senders;
use super::slots::{Slots, enter_clash};
use super::steps::{NONE, Steps};
use super::walk::Walk;
use crate::accounting::key_calls::is_ok;

/// Facts of a history that hold under every choice of sends.
#[derive(Clone, Copy)]
pub(super) struct Facts<'a> {
    pub steps: &'a Steps<'a>,
    pub slots: &'a Slots,
    pub walk: &'a Walk,
}

/// A log that explains the history, unless `tallies` has a violation.
pub(super) struct Contents {
    /// For each slot its send.
    pub senders: Vec<u32>,
    /// For each send its offset, if it committed and the offset is known.
    pub offsets: Vec<Option<i64>>,
    /// All calls, each after those whose messages it polled.
    pub order: Vec<u32>,
    /// Sends that committed and that no poll returned or had to return.
    pub unseen: Vec<u32>,
    /// Number of further such sends, which retention may have removed.
    pub removed: u64,
    pub tallies: Tallies,
}

impl Contents {
    /// Adds the anomalies that follow from these senders to `tallies`. A pending send is left out,
    /// so each anomaly also holds under every choice for the slots without a send. O(n log n).
    pub(super) fn of(facts: Facts<'_>, senders: &Senders, mut tallies: Tallies) -> Contents {
        let steps = facts.steps;
        let mut is_committed: Vec<bool> = steps.key_calls.calls.iter().map(is_ok).collect();
        facts.slots.listed_calls.iter().for_each(|call| is_committed[*call as usize] = true);
        let mut offsets: Vec<Option<i64>> = vec![None; steps.sends.len()];
        let mut is_polled = vec![false; steps.sends.len()];
        for (slot, send) in facts.slots.all.iter().zip(&senders.of_slot) {
            let Some(sent) = steps.sends.get(*send as usize) else { continue };
            is_committed[sent.call as usize] |= steps.is_atomic(sent.call);
            offsets[*send as usize] = Some(slot.offset);
            is_polled[*send as usize] = slot.poll != NONE;
            if let Some(offset) = sent.offset.filter(|offset| *offset != slot.offset) {
                let reported = Sighting { call: sent.call, offset, value: sent.value };
                let two = [reported, slot.sighting(steps)];
                enter_clash(Class::Duplicate, slot.partition, two, &mut tallies);
            }
        }
        let is_missing = |send: &u32| {
            let at = *send as usize;
            let sent = &steps.sends[at];
            (is_committed[sent.call as usize] || steps.is_acknowledged(sent))
                && !is_polled[at]
                && !senders.is_pending[at]
        };
        let unseen: Vec<u32> = (0..steps.sends.len() as u32).filter(is_missing).collect();
        let order = commit_order(facts, &senders.of_slot, &mut tallies);
        let senders = senders.of_slot.clone();
        let mut contents = Contents { senders, offsets, order, unseen, removed: 0, tallies };
        let reported = contents.place_reported(facts);
        let neighbours = contents.order_sends(facts);
        contents.find_losses(facts, &neighbours, &reported);
        let unseen = contents.unseen.len();
        contents.unseen.retain(|send| !steps.may_be_removed(&steps.sends[*send as usize]));
        contents.removed = (unseen - contents.unseen.len()) as u64;
        contents
    }

    pub(super) fn is_invalid(&self) -> bool {
        self.tallies.gravest().is_some()
    }

    /// Gives the committed sends without a slot the offsets that they reported, and counts those
    /// that are taken. Returns these offsets.
    fn place_reported(&mut self, facts: Facts<'_>) -> BTreeMap<(u32, i64), Sighting> {
        let mut reported = BTreeMap::new();
        self.unseen.retain(|send| {
            let sent = &facts.steps.sends[*send as usize];
            let (None, Some(offset)) = (self.offsets[*send as usize], sent.offset) else {
                return true;
            };
            self.offsets[*send as usize] = Some(offset);
            let own = Sighting { call: sent.call, offset, value: sent.value };
            let slot = facts.slots.first_from(sent.partition, offset);
            let shown = slot.filter(|it| it.offset == offset).map(|it| it.sighting(facts.steps));
            let Some(other) = reported.insert((sent.partition, offset), own).or(shown) else {
                return true;
            };
            let is_lost = other.value == own.value;
            let class = if is_lost { Class::LostWrite } else { Class::InconsistentOffsets };
            enter_clash(class, sent.partition, [other, own], &mut self.tallies);
            !is_lost
        });
        reported
    }

    /// Counts the sends whose offset is not above that of the last send of their process. Returns
    /// for each send the nearest earlier and later sends of its process that have offsets.
    fn order_sends(&mut self, facts: Facts<'_>) -> Vec<[u32; 2]> {
        let sends = &facts.steps.sends;
        let mut neighbours = vec![[NONE; 2]; sends.len()];
        for (at, send) in sends.iter().enumerate().filter(|(_, send)| send.previous != NONE) {
            let is_placed = self.offsets[send.previous as usize].is_some();
            let below =
                if is_placed { send.previous } else { neighbours[send.previous as usize][0] };
            neighbours[at][0] = below;
            let (Some(from), Some(to)) = (self.offset(below), self.offsets[at]) else { continue };
            let before = sends[below as usize].call;
            let is_internal = before == send.call;
            if to <= from {
                let class = if is_internal {
                    Class::InternalNonmonotonicSend
                } else {
                    Class::NonmonotonicSend
                };
                self.tallies.enter(
                    class,
                    send.partition,
                    send.call,
                    Case::Step { before, from, to },
                );
            } else if is_internal
                && facts.slots.first_from(send.partition, from + 1).is_some_and(|it| it.offset < to)
            {
                self.tallies.add(Class::InternalSendSkip);
            }
        }
        for (at, send) in sends.iter().enumerate().rev().filter(|(_, send)| send.previous != NONE) {
            let above = if self.offsets[at].is_some() { at as u32 } else { neighbours[at][1] };
            neighbours[send.previous as usize][1] = above;
        }
        neighbours
    }

    fn offset(&self, send: u32) -> Option<i64> {
        self.offsets.get(send as usize).copied().flatten()
    }

    /// Counts the sends that a poll had to return, and removes them from the unseen ones.
    ///
    /// A send without an offset needs a free one between its neighbours. Those with the lowest
    /// bound take the lowest free offsets first, which fails only if every choice does.
    fn find_losses(
        &mut self,
        facts: Facts<'_>,
        neighbours: &[[u32; 2]],
        reported: &BTreeMap<(u32, i64), Sighting>,
    ) {
        let sends = &facts.steps.sends;
        let (mut lost, mut bounded) = (BTreeSet::new(), Vec::new());
        for send in self.unseen.iter().copied() {
            let partition = sends[send as usize].partition;
            let Some(offset) = self.offset(send) else {
                bounded.extend(self.offset(neighbours[send as usize][1]).map(|high| (high, send)));
                continue;
            };
            if let Some(span) = facts.walk.span_at(partition, offset) {
                let case = Case::Passed { send, offset, span };
                self.tallies.enter(Class::LostWrite, partition, span.call, case);
                lost.insert(send);
            }
        }
        bounded.sort_unstable();
        let mut room = Room { facts, reported, next: BTreeMap::new() };
        for (high, send) in bounded {
            let (partition, [below, above]) =
                (sends[send as usize].partition, neighbours[send as usize]);
            let low = match self.offset(below) {
                Some(low) if low >= high => continue,
                Some(low) => low + 1,
                None if high < 0 => continue,
                None => 0,
            };
            if !room.take(partition, low, high) {
                let sent = &sends[above as usize];
                let later = Sighting { call: sent.call, offset: high, value: sent.value };
                let case = Case::NoRoom { send, later };
                self.tallies.enter(Class::LostWrite, partition, later.call, case);
                lost.insert(send);
            }
        }
        self.unseen.retain(|send| !lost.contains(send));
    }
}

/// Offsets that hold no known message and lie in no span.
struct Room<'a> {
    facts: Facts<'a>,
    reported: &'a BTreeMap<(u32, i64), Sighting>,
    /// For offsets that are known to be taken, a higher one with no free offset in between.
    next: BTreeMap<(u32, i64), i64>,
}

impl Room<'_> {
    /// Takes the lowest free offset from `low` on. Returns false unless it is below `high`.
    fn take(&mut self, partition: u32, low: i64, high: i64) -> bool {
        let (mut offset, mut visited, mut is_found) = (low, Vec::new(), false);
        while offset < high && !is_found {
            visited.push(offset);
            if let Some(next) = self.next.get(&(partition, offset)) {
                offset = *next;
            } else if let Some(span) = self.facts.walk.span_at(partition, offset) {
                offset = span.to.saturating_add(1);
            } else {
                let slot = self.facts.slots.first_from(partition, offset);
                is_found = slot.is_none_or(|slot| slot.offset != offset)
                    && !self.reported.contains_key(&(partition, offset));
                offset += 1;
            }
        }
        self.next.extend(visited.into_iter().map(|taken| ((partition, taken), offset)));
        is_found
    }
}
