//! Replays the evidence for a valid log against every argument and result. It shares only the
//! reading of the notation with the checker.

use std::collections::{BTreeMap, HashMap};

use foldhash::fast::FixedState;
use tribunal_history::{Completion, ProcessId};

use super::steps::{Move, Origin, Steps};

/// Explanation of a history.
#[derive(Clone)]
pub(super) struct Evidence {
    /// Contents of the log: offset and send of each message, ascending by partition and offset.
    pub log: Vec<(i64, u32)>,
    /// For each polled message, its place in `log`.
    pub seen: Vec<u32>,
    /// All calls, in the order in which they commit or abort.
    pub order: Vec<u32>,
}

type Replayed<T = ()> = Result<T, &'static str>;

fn require(holds: bool, otherwise: &'static str) -> Replayed {
    if holds { Ok(()) } else { Err(otherwise) }
}

/// Replays the evidence. O(n log n).
///
/// # Errors
/// If the evidence does not explain the history; the text names the rule that it breaks.
pub(super) fn replay(steps: &Steps<'_>, evidence: &Evidence) -> Replayed {
    let turns = replay_order(steps, &evidence.order)?;
    replay_sends(steps, &evidence.log)?;
    require(evidence.seen.len() == steps.polled.len(), "a poll is left out")?;
    let mut is_delivered = vec![false; evidence.log.len()];
    for (message, place) in steps.polled.iter().zip(&evidence.seen) {
        let (offset, send) = *evidence.log.get(*place as usize).ok_or("a poll leaves the log")?;
        let send = &steps.sends[send as usize];
        require((offset, send.value) == (message.offset, message.value), "a poll differs")?;
        let is_visible = turns[send.call as usize] < turns[message.call as usize];
        require(is_visible, "a message is polled before it commits")?;
        is_delivered[*place as usize] |= steps.call(message.call).completion != Completion::Fail;
    }
    for ((offset, send), is_delivered) in evidence.log.iter().zip(is_delivered) {
        let is_removed = *offset < steps.kept_from(steps.sends[*send as usize].partition);
        require(is_delivered || is_removed, "a message is never polled")?;
    }
    replay_positions(steps, evidence)
}

/// Returns the turn of each call, counted from 1.
fn replay_order(steps: &Steps<'_>, order: &[u32]) -> Replayed<Vec<u32>> {
    let (mut turns, mut now) = (vec![0; steps.ended.len()], 0);
    for (turn, call) in (1..).zip(order) {
        *turns.get_mut(*call as usize).ok_or("the order has an unknown call")? = turn;
        now = steps.call(*call).invoked.max(now);
        require(now < steps.ended[*call as usize], "the order contradicts real time")?;
    }
    require(!turns.contains(&0), "the order lacks a call")?;
    Ok(turns)
}

fn replay_sends(steps: &Steps<'_>, log: &[(i64, u32)]) -> Replayed {
    let mut offsets = vec![None; steps.sends.len()];
    let mut has_message = vec![false; steps.ended.len()];
    let mut last = None;
    for (offset, number) in log {
        let send = steps.sends.get(*number as usize).ok_or("a message has no send")?;
        let place = Some((send.partition, *offset));
        require(std::mem::replace(&mut last, place) < place, "offsets do not ascend")?;
        require(offsets[*number as usize].replace(*offset).is_none(), "a send is there twice")?;
        require(send.offset.is_none_or(|it| it == *offset), "a send reported another offset")?;
        has_message[send.call as usize] = true;
    }
    let mut highest: HashMap<(ProcessId, u32), i64, FixedState> = HashMap::default();
    for (send, offset) in steps.sends.iter().zip(offsets) {
        let call = steps.call(send.call);
        let is_committed = match call.completion {
            Completion::Ok(_) => true,
            Completion::Fail => false,
            Completion::Info if steps.is_atomic(send.call) => has_message[send.call as usize],
            Completion::Info => offset.is_some() || steps.is_acknowledged(send),
        };
        let fits = offset.is_some() == is_committed || is_committed && steps.may_be_removed(send);
        require(fits, "the log contradicts the outcome of a send")?;
        if let Some(offset) = offset {
            let before = highest.insert((call.process, send.partition), offset);
            require(before < Some(offset), "the sends of a process are out of order")?;
        }
    }
    Ok(())
}

/// Checks that each poll returns consecutive messages, from the place at which it had to begin.
fn replay_positions(steps: &Steps<'_>, Evidence { log, seen, .. }: &Evidence) -> Replayed {
    // For each process, whether it has joined or left a group, and its next offsets.
    let mut clients: HashMap<ProcessId, (Option<bool>, BTreeMap<u32, i128>), FixedState> =
        HashMap::default();
    let mut own: BTreeMap<u32, i128> = BTreeMap::new();
    for moves in steps.moves.chunk_by(|one, other| one.0 == other.0) {
        let call = steps.call(moves[0].0);
        let (is_in_group, positions) = clients.entry(call.process).or_default();
        for (number, step) in moves {
            match step {
                Move::Assign(kept) => positions.retain(|it, _| kept.binary_search(it).is_ok()),
                Move::Subscribe | Move::Crash => positions.clear(),
                Move::Rewind(partition) => _ = positions.insert(*partition, i128::MIN),
                Move::Rebalance(partition) => {
                    positions.remove(partition);
                    own.remove(partition);
                }
                Move::Poll(batch) => {
                    let (partition, places) = (batch.partition, &seen[batch.messages.clone()]);
                    let offset = |place: usize| {
                        let is_here =
                            |it: &&(i64, u32)| steps.sends[it.1 as usize].partition == partition;
                        log.get(place).filter(is_here).map(|it| i128::from(it.0))
                    };
                    let is_free = *is_in_group == Some(true)
                        || steps.rules.presumes_group(*is_in_group == Some(false));
                    let kept = positions.get(&partition).filter(|_| !is_free);
                    let mut next = match batch.origin {
                        Origin::Start => Some(i128::MIN),
                        Origin::Offset(offset) => Some(offset.into()),
                        Origin::Position if steps.rebalanced.contains(&(*number, partition)) => {
                            None
                        }
                        Origin::Position => own.get(&partition).or(kept).copied(),
                    };
                    for place in places.iter().map(|place| *place as usize) {
                        let here = offset(place).ok_or("a poll leaves its partition")?;
                        let kept = i128::from(steps.kept_for(batch));
                        let is_next = |next: i128| {
                            offset(place.wrapping_sub(1)) < Some(next.max(kept)) && next <= here
                        };
                        require(next.is_none_or(is_next), "a poll does not go on where it must")?;
                        next = Some(here + 1);
                    }
                    if batch.origin != Origin::Position && !steps.rules.resumes {
                        positions.remove(&partition);
                    } else if let Some(next) = next {
                        own.insert(partition, next);
                    }
                }
            }
            if matches!(step, Move::Subscribe | Move::Assign(_)) {
                *is_in_group = Some(matches!(step, Move::Subscribe));
            }
        }
        while let Some((partition, next)) = own.pop_first() {
            if call.completion != Completion::Fail && *is_in_group != Some(true) {
                positions.insert(partition, next);
            }
        }
    }
    Ok(())
}
