//! Deliveries to the consumer group: it may get a message many times, but must not pass one.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::ValueId;

use super::aborts::has_step;
use super::class::{Case, Class, Tallies};
use super::slots::Slots;
use super::steps::{Move, NONE, Origin, Steps};
use crate::accounting::key_calls::is_fail;

/// Evidence about the group.
#[derive(Default)]
pub(super) struct Group {
    /// Whether a process subscribed, or polled as a member.
    pub exists: bool,
    /// Whether members polled, and none got a message.
    pub is_silent: bool,
    /// Number of messages above the last one that the group got in their partition.
    pub unreached: u64,
}

/// Ways in which the group may have got past one slot. Events are [`NONE`] if there is none.
#[derive(Clone, Copy)]
struct Delivery {
    /// End and call of the first poll of a member that returned it.
    member: (u32, u32),
    /// Whether such a poll counts as a delivery, unlike one whose transaction was aborted.
    is_received: bool,
    /// First invocation of another poll from a position that returned it. Such a consumer may
    /// share the group's offsets.
    outsider: u32,
    /// First invocation of a commit of which it is the last message.
    commit: u32,
}

/// Message that the group passed, although no answer shows that it got it.
struct Gap {
    slot: usize,
    /// End and call of the first poll of a member beyond it, and an offset that this returned.
    passed: ((u32, u32), i64),
}

/// Counts the messages that the group skipped. O(n log n).
pub(super) fn judge_group(steps: &Steps<'_>, slots: &Slots, tallies: &mut Tallies) -> Group {
    let polls = member_polls(steps);
    if polls.is_empty() {
        let exists = steps.moves.iter().any(|(_, step)| matches!(step, Move::Subscribe));
        return Group { exists, ..Group::default() };
    }
    let deliveries = deliveries(steps, slots, &polls);
    let (mut gaps, mut unreached) = (Vec::new(), 0);
    let (mut partition, mut passed, mut committed) = (NONE, ((NONE, NONE), 0), NONE);
    for (at, (slot, delivery)) in slots.all.iter().zip(&deliveries).enumerate().rev() {
        if std::mem::replace(&mut partition, slot.partition) != slot.partition {
            (passed, committed) = (((NONE, NONE), 0), NONE);
        }
        committed = committed.min(delivery.commit);
        let ((deadline, _), _) = passed;
        if delivery.is_received {
            passed = passed.min((delivery.member, slot.offset));
        } else if deadline == NONE {
            unreached += 1;
        } else if committed.min(delivery.outsider) > deadline
            && slot.poll != NONE
            && slot.offset >= steps.kept_from(slot.partition)
        {
            // A message that nobody polled is lost or unseen instead.
            gaps.push(Gap { slot: at, passed });
        }
    }
    gaps.reverse();
    count_skips(steps, slots, &gaps, tallies);
    Group { exists: true, is_silent: deliveries.iter().all(|it| it.member.0 == NONE), unreached }
}

/// Calls that poll for the group.
fn member_polls(steps: &Steps<'_>) -> BTreeSet<u32> {
    // For each process that has said so, whether it is in the group.
    let (mut members, mut moves) = (BTreeMap::new(), steps.moves.iter().peekable());
    let is_of_member = |poll: &u32| {
        while let Some((call, step)) = moves.next_if(|(call, _)| call < poll) {
            match step {
                Move::Subscribe => _ = members.insert(steps.call(*call).process, true),
                Move::Assign(_) => _ = members.insert(steps.call(*call).process, false),
                _ => {}
            }
        }
        let is_member = members.get(&steps.call(*poll).process).copied();
        is_member == Some(true) || steps.rules.presumes_group(is_member == Some(false))
    };
    steps.consuming.iter().copied().filter(is_of_member).collect()
}

fn deliveries(steps: &Steps<'_>, slots: &Slots, member_polls: &BTreeSet<u32>) -> Vec<Delivery> {
    let none = Delivery { member: (NONE, NONE), is_received: false, outsider: NONE, commit: NONE };
    let mut all = vec![none; slots.all.len()];
    for (call, batch) in steps.batches().filter(|(_, it)| it.origin == Origin::Position) {
        let (is_member, poll) = (member_polls.contains(&call), steps.call(call));
        let is_undone = is_fail(poll)
            && !steps.ended_unsure(poll)
            && (steps.rules.is_of_run || has_step(steps.key_calls, poll, "abort"));
        for slot in &slots.of_polled[batch.messages.clone()] {
            let it = &mut all[*slot as usize];
            it.is_received |= is_member && !is_undone;
            match is_member {
                true => it.member = it.member.min((steps.ended[call as usize], call)),
                false => it.outsider = it.outsider.min(steps.call(call).invoked),
            }
        }
    }
    for commit in steps.committed.iter().filter(|it| !it.is_listed) {
        let place = (commit.partition, commit.offset);
        let last =
            slots.all.partition_point(|it| (it.partition, it.offset) <= place).checked_sub(1);
        if let Some(last) = last.filter(|last| slots.all[*last].partition == commit.partition) {
            all[last].commit = all[last].commit.min(steps.call(commit.call).invoked);
        }
    }
    all
}

/// Counts the ascending gaps that no poll without an answer explains. In each partition, such a
/// poll takes effect once, and can take only messages that were sent by then. It explains most if
/// it does so just before the group passes the first gap that is left.
fn count_skips(steps: &Steps<'_>, slots: &Slots, gaps: &[Gap], tallies: &mut Tallies) {
    let message = |gap: &Gap| (slots.all[gap.slot].partition, slots.all[gap.slot].value);
    let mut sent: BTreeMap<(u32, ValueId), u32> =
        gaps.iter().map(|it| (message(it), NONE)).collect();
    for send in steps.sends.iter().filter(|send| !is_fail(steps.call(send.call))) {
        if let Some(first) = sent.get_mut(&(send.partition, send.value)) {
            *first = steps.call(send.call).invoked.min(*first);
        }
    }
    for gaps in gaps.chunk_by(|one, other| message(one).0 == message(other).0) {
        let (mut blind, mut taken_at) = (steps.blind_polls.iter().peekable(), None);
        for gap in gaps {
            let (slot, ((deadline, call), to)) = (&slots.all[gap.slot], gap.passed);
            if taken_at >= Some(sent[&message(gap)].min(deadline)) {
                continue;
            }
            if blind.next_if(|invoked| **invoked < deadline).is_some() {
                taken_at = Some(deadline);
            } else {
                let case = Case::Undelivered { skipped: slot.sighting(steps), to };
                tallies.enter(Class::GroupSkip, slot.partition, call, case);
            }
        }
    }
}
