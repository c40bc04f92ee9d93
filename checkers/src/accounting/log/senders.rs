//! Finds the send of each polled message. It is certain unless several sends of the value have no
//! acknowledged offset; then the sends are searched.

use std::collections::HashSet;
use std::ops::Range;

use foldhash::fast::FixedState;
use tribunal_history::ValueId;

use super::class::{Case, Class, Sighting, Tallies};
use super::contents::{Contents, Facts};
use super::slots::enter_clash;
use super::steps::NONE;
use crate::accounting::key_calls::{is_fail, is_ok};

/// Steps of the search for each state of the budget, and for each message of a choice it judges.
const STEPS_PER_STATE: u64 = 20;

/// Sends of the slots.
pub(super) struct Senders {
    /// For each slot its send; [`NONE`] while it has none.
    pub of_slot: Vec<u32>,
    /// For each send, whether it may still get one of the slots that have no send.
    pub is_pending: Vec<bool>,
    /// Slots with a choice of sends, ascending, each with its range of `candidates`.
    open: Vec<(u32, Range<usize>)>,
    candidates: Vec<u32>,
}

/// Contents with the best verdict.
pub(super) enum Best {
    /// Its violation, if it has one, does not depend on a choice of sends.
    Certain(Contents),
    /// Every choice of sends gives a violation; this is the most likely choice.
    OneOfAll(Contents),
    /// The budget ended before a choice without a violation was found. It has no choice in it.
    Undecided(Contents),
}

/// Fit of a send for a slot, the best first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    /// The send reported this offset.
    Reported,
    /// The send must get a slot; the one that ended first needs it most.
    Acknowledged {
        ended: u32,
    },
    /// Older sends fit more slots, so they are saved for later.
    Crashed {
        age: u32,
    },
    /// An earlier send of the process has no slot yet.
    Early,
    Impossible,
}

impl Senders {
    /// Gives each slot its send if that is certain, and counts the polled messages for which no
    /// send is left. O(n log n).
    pub(super) fn of(facts: Facts<'_>, tallies: &mut Tallies) -> Senders {
        let (steps, slots) = (facts.steps, &facts.slots.all);
        let mut senders = Senders {
            of_slot: slots.iter().map(|slot| slot.acknowledged).collect(),
            is_pending: vec![false; steps.sends.len()],
            open: Vec::new(),
            candidates: Vec::new(),
        };
        // Slots that only polls show, by message and by the end of the first poll.
        let mut orphans: Vec<((u32, ValueId), u32, u32)> = (0..)
            .zip(slots)
            .filter(|(_, slot)| slot.acknowledged == NONE)
            .map(|(at, it)| ((it.partition, it.value), steps.ended[it.poll as usize], at))
            .collect();
        orphans.sort_unstable();
        let wanted: HashSet<_, FixedState> = orphans.iter().map(|orphan| orphan.0).collect();
        let mut sends: Vec<((u32, ValueId), u32)> = (0..)
            .zip(&steps.sends)
            .map(|(at, send)| ((send.partition, send.value), at))
            .filter(|(message, _)| wanted.contains(message))
            .collect();
        sends.sort_unstable();
        let mut rest = &sends[..];
        for orphans in orphans.chunk_by(|one, other| one.0 == other.0) {
            let count = rest.iter().take_while(|send| send.0 == orphans[0].0).count();
            let sends = rest[..count].iter().map(|send| send.1);
            rest = &rest[count..];
            let first = senders.candidates.len();
            senders.candidates.extend(sends.clone().filter(|send| {
                let sent = &steps.sends[*send as usize];
                !is_fail(steps.sender(*send))
                    && (!steps.is_acknowledged(sent) || sent.offset.is_none())
            }));
            let free = &senders.candidates[first..];
            // The first k of these slots need k sends that began before the k-th was polled.
            let lacking = (0..orphans.len())
                .find(|k| free.get(*k).is_none_or(|it| steps.sender(*it).invoked > orphans[*k].1));
            if let (None, [only]) = (lacking, free) {
                senders.of_slot[orphans[0].2 as usize] = *only;
                continue;
            }
            if let Some(k) = lacking {
                // The value was polled, so its sends are not called lost as well.
                sends.clone().for_each(|send| senders.is_pending[send as usize] = true);
                enter_unsent(facts, [orphans[0].2, orphans[k].2], sends, tallies);
            } else {
                free.iter().for_each(|send| senders.is_pending[*send as usize] = true);
                senders.open.extend(orphans.iter().map(|it| (it.2, first..first + free.len())));
            }
        }
        senders.open.sort_by_key(|open| open.0);
        senders
    }

    /// Contents of the log under the choice of sends with the best verdict. `tallies` has the
    /// anomalies that do not depend on the sends. The first choice is right for a linearizable log;
    /// the others take exponential time, which the budget limits.
    pub(super) fn best(mut self, facts: Facts<'_>, tallies: &Tallies) -> Best {
        let certain = Contents::of(facts, &self, tallies.clone());
        if self.open.is_empty() || certain.is_invalid() {
            return Best::Certain(certain);
        }
        let (steps, slots, budget) = (facts.steps, &facts.slots.all, facts.steps.key_calls.budget);
        self.is_pending.fill(false);
        let size = (steps.sends.len() + steps.polled.len() + steps.ended.len()) as u64;
        let mut left = budget.states.saturating_add(size).saturating_mul(STEPS_PER_STATE);
        let mut offsets = certain.offsets.clone();
        let (mut chosen, mut undone): (Vec<(Fit, u32)>, _) = (Vec::new(), None);
        let mut best: Option<Contents> = None;
        while left > 0 {
            if let Some((at, range)) = self.open.get(chosen.len()) {
                left = left.saturating_sub(range.len() as u64);
                let unused = self.candidates[range.clone()].iter();
                let next = unused
                    .filter(|send| offsets[**send as usize].is_none())
                    .map(|send| (fit(facts, &offsets, *at, *send), *send))
                    .filter(|it| Some(*it) > undone && (best.is_none() || it.0 != Fit::Impossible))
                    .min();
                if let Some((fit, send)) = next {
                    self.of_slot[*at as usize] = send;
                    offsets[send as usize] = Some(slots[*at as usize].offset);
                    chosen.push((fit, send));
                    undone = None;
                    continue;
                }
            } else {
                let contents = Contents::of(facts, &self, tallies.clone());
                let is_best = contents.unseen.is_empty() || !certain.unseen.is_empty();
                if is_best && !contents.is_invalid() {
                    return Best::Certain(contents);
                }
                if best.as_ref().is_none_or(|best| best.is_invalid() && !contents.is_invalid()) {
                    best = Some(contents);
                }
                left =
                    if (budget.stop)() { 0 } else { left.saturating_sub(size * STEPS_PER_STATE) };
            }
            undone = chosen.pop();
            let Some((_, send)) = undone else { break };
            offsets[send as usize] = None;
        }
        match best {
            Some(best) if !best.is_invalid() => Best::Certain(best),
            Some(best) if left > 0 => Best::OneOfAll(best),
            _ => Best::Undecided(certain),
        }
    }
}

/// Fit of a send for a slot, if the sends so far have these offsets.
fn fit(facts: Facts<'_>, offsets: &[Option<i64>], slot: u32, send: u32) -> Fit {
    let (steps, slot) = (facts.steps, &facts.slots.all[slot as usize]);
    let (sent, call) = (&steps.sends[send as usize], steps.sender(send));
    let previous = offsets.get(sent.previous as usize);
    if call.invoked > steps.ended[slot.poll as usize]
        || sent.offset.is_some_and(|offset| offset != slot.offset)
        || previous.is_some_and(|previous| *previous >= Some(slot.offset))
    {
        Fit::Impossible
    } else if sent.offset.is_some() {
        Fit::Reported
    } else if previous.is_some_and(Option::is_none) {
        Fit::Early
    } else if is_ok(call) {
        Fit::Acknowledged { ended: call.completed }
    } else {
        Fit::Crashed { age: u32::MAX - call.invoked }
    }
}

/// Counts a slot for which no send is left. `first` is the slot of its value that was polled first,
/// and `sends` are all sends of the value to the partition.
fn enter_unsent(
    facts: Facts<'_>,
    [first, unsent]: [u32; 2],
    sends: impl Iterator<Item = u32>,
    tallies: &mut Tallies,
) {
    let (steps, slot) = (facts.steps, &facts.slots.all[unsent as usize]);
    let sends = sends.map(|send| &steps.sends[send as usize]);
    let send = sends.min_by_key(|send| is_fail(steps.call(send.call)));
    let (partition, value) = (slot.partition, slot.value);
    let other = match send.map(|send| (send, steps.call(send.call))) {
        _ if first != unsent => Some(facts.slots.all[first as usize].sighting(steps)),
        Some((send, call)) if is_ok(call) && call.invoked < steps.ended[slot.poll as usize] => {
            send.offset.map(|offset| Sighting { call: send.call, offset, value })
        }
        _ => None,
    };
    if let Some(other) = other {
        return enter_clash(Class::Duplicate, partition, [other, slot.sighting(steps)], tallies);
    }
    let call = send.map(|send| send.call);
    let is_aborted = call.is_some_and(|call| is_fail(steps.call(call)));
    let class = if is_aborted { Class::AbortedRead } else { Class::Nowhere };
    tallies.enter(class, partition, slot.poll, Case::Unsent { value, call });
}
