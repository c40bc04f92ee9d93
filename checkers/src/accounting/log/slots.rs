//! Messages that the history shows at an offset, by a poll or by the answer of a send.

use tribunal_history::{Nanos, ValueId};

use super::class::{Case, Class, Sighting, Tallies};
use super::steps::{NONE, Steps};
use crate::accounting::key_calls::is_fail;

/// A value at an offset of a partition.
#[derive(Clone, Copy)]
pub(super) struct Slot {
    pub partition: u32,
    pub offset: i64,
    pub value: ValueId,
    /// Call that polled the message and ended first.
    pub poll: u32,
    /// First send that was acknowledged with this value and offset.
    pub acknowledged: u32,
    /// Time at which a call first showed this or a later slot of the partition.
    pub shown_at: Nanos,
}

/// All slots, ascending by partition and offset.
pub(super) struct Slots {
    pub all: Vec<Slot>,
    /// Slot of each message in [`Steps::polled`].
    pub of_polled: Vec<u32>,
    /// Transactions of unknown outcome that have committed, because a list has their offsets.
    pub listed_calls: Vec<u32>,
}

impl Slots {
    /// Collects the slots, and counts the offsets with two values. O(n log n).
    pub(super) fn of(steps: &Steps<'_>, tallies: &mut Tallies) -> Slots {
        // The last member is an index into the polled messages, followed by the sends.
        let polls = steps.polled.len();
        let mut shown: Vec<(u32, i64, ValueId, u32)> =
            Vec::with_capacity(polls + steps.sends.len());
        for (_, batch) in steps.batches() {
            shown.extend(batch.messages.clone().map(|at| {
                (batch.partition, steps.polled[at].offset, steps.polled[at].value, at as u32)
            }));
        }
        for (at, send) in steps.sends.iter().enumerate() {
            if let Some(offset) = send.offset.filter(|_| steps.is_acknowledged(send)) {
                shown.push((send.partition, offset, send.value, (polls + at) as u32));
            }
        }
        shown.sort_unstable();
        let mut slots =
            Slots { all: Vec::new(), of_polled: vec![NONE; polls], listed_calls: Vec::new() };
        for equal in shown.chunk_by(|a, b| (a.0, a.1, a.2) == (b.0, b.1, b.2)) {
            let (partition, offset, value, _) = equal[0];
            let (mut poll, mut acknowledged, mut shown_at) = (NONE, NONE, Nanos::MAX);
            for (_, _, _, at) in equal {
                let call = if let Some(message) = steps.polled.get(*at as usize) {
                    slots.of_polled[*at as usize] = slots.all.len() as u32;
                    let end = |call: u32| steps.ended[call as usize];
                    if poll == NONE || end(message.call) < end(poll) {
                        poll = message.call;
                    }
                    message.call
                } else {
                    acknowledged = acknowledged.min(at - polls as u32);
                    steps.sends[*at as usize - polls].call
                };
                shown_at = shown_at.min(steps.call(call).completed_at.unwrap_or(Nanos::MAX));
            }
            slots.all.push(Slot { partition, offset, value, poll, acknowledged, shown_at });
        }
        for at in (1..slots.all.len()).rev() {
            let (later, slot) = (slots.all[at], &mut slots.all[at - 1]);
            if slot.partition == later.partition {
                slot.shown_at = slot.shown_at.min(later.shown_at);
                if slot.offset == later.offset {
                    let sightings = [slot.sighting(steps), later.sighting(steps)];
                    enter_clash(Class::InconsistentOffsets, slot.partition, sightings, tallies);
                }
            }
        }
        slots
    }

    /// Number of slots that no operation polled, or only operations that failed. O(n).
    pub(super) fn undelivered(&self, steps: &Steps<'_>) -> u64 {
        let mut is_delivered = vec![false; self.all.len()];
        for (message, slot) in steps.polled.iter().zip(&self.of_polled) {
            is_delivered[*slot as usize] |= !is_fail(steps.call(message.call));
        }
        let is_due = |slot: &Slot| slot.offset >= steps.kept_from(slot.partition);
        self.all.iter().zip(is_delivered).filter(|(slot, it)| !it && is_due(slot)).count() as u64
    }

    /// First slot of the partition at this offset or above. O(log n).
    pub(super) fn first_from(&self, partition: u32, offset: i64) -> Option<&Slot> {
        let at = self.all.partition_point(|it| (it.partition, it.offset) < (partition, offset));
        self.all.get(at).filter(|slot| slot.partition == partition)
    }
}

impl Slot {
    /// A call that shows the slot.
    pub(super) fn sighting(&self, steps: &Steps<'_>) -> Sighting {
        let send = steps.sends.get(self.acknowledged as usize);
        let call = send.map_or(self.poll, |send| send.call.min(self.poll));
        Sighting { call, offset: self.offset, value: self.value }
    }
}

/// Counts two sightings that exclude each other. The later call is the culprit.
pub(super) fn enter_clash(class: Class, partition: u32, two: [Sighting; 2], tallies: &mut Tallies) {
    let (first, second) =
        if two[0].call <= two[1].call { (two[0], two[1]) } else { (two[1], two[0]) };
    tallies.enter(class, partition, second.call, Case::Clash(first, second));
}
