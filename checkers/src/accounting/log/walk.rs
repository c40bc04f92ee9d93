//! Follows every process through a log, and finds steps that go back or skip messages.

use std::collections::BTreeMap;

use tribunal_history::{Nanos, ProcessId};

use super::class::{Class, Example, Tallies};
use super::index::{LogIndex, MessageSighting, Move};
use crate::accounting::key_calls::is_ok;

/// Last position of a process in a partition.
#[derive(Clone, Copy)]
struct WalkPosition {
    /// Index into [`LogIndex::offsets`].
    rank: usize,
    offset: i64,
    call: u32,
}

/// Positions of one process.
#[derive(Default)]
struct Client {
    /// Whether the process is in a consumer group, which may move its positions.
    rebalanced: bool,
    polled: BTreeMap<u32, WalkPosition>,
    sent: BTreeMap<u32, WalkPosition>,
}

/// Time for which the next message had been available when a poll began.
pub(crate) struct Lag {
    pub time: Nanos,
    pub call: u32,
    pub partition: u32,
}

/// Counts backward steps and skips of all processes, and returns the worst lag. O(n log n).
pub(crate) fn walk(index: &LogIndex<'_>, subscribed: bool, tallies: &mut Tallies) -> Option<Lag> {
    let mut clients: BTreeMap<ProcessId, Client> = BTreeMap::new();
    let mut worst: Option<Lag> = None;
    for (call, step) in &index.moves {
        let process = index.key_calls.calls[*call as usize].process;
        let client = clients.entry(process).or_default();
        match step {
            Move::Assign(partitions) => {
                let mut kept = partitions.clone();
                kept.sort_unstable();
                client.polled.retain(|partition, _| kept.binary_search(partition).is_ok());
                client.rebalanced = false;
            }
            Move::Subscribe => {
                client.polled.clear();
                client.rebalanced = true;
            }
            Move::Crash => client.polled.clear(),
            Move::Seek { partition, offset } => {
                let asked = index.rank(*partition, *offset);
                if client.polled.get(partition).is_some_and(|last| last.rank + 1 != asked) {
                    client.polled.remove(partition);
                }
            }
            Move::Saw { partition, from, to } => {
                for sighting in &index.sightings[*from as usize..*to as usize] {
                    client.visit(index, sighting, subscribed, tallies);
                }
                let polls = index.sightings.get(*from as usize).is_none_or(|one| one.polled);
                if (from == to || polls)
                    && let Some(lag) = client.lag(index, *call, *partition)
                    && worst.as_ref().is_none_or(|worst| lag.time > worst.time)
                {
                    worst = Some(lag);
                }
            }
        }
    }
    worst
}

impl Client {
    /// Moves the client to the offset of a sighting, and counts the step if it goes back or skips
    /// messages.
    fn visit(
        &mut self,
        index: &LogIndex<'_>,
        sighting: &MessageSighting,
        subscribed: bool,
        tallies: &mut Tallies,
    ) {
        let MessageSighting { partition, offset, call, polled, .. } = *sighting;
        let rank = index.rank(partition, offset);
        let place = WalkPosition { rank, offset, call };
        let places = if polled { &mut self.polled } else { &mut self.sent };
        let Some(before) = places.insert(partition, place) else { return };
        let internal = before.call == call;
        let rebalanced = subscribed || self.rebalanced;
        let class = if rank <= before.rank {
            match (polled, internal) {
                (true, true) => Class::InternalNonmonotonicPoll,
                (true, false) if rebalanced => Class::RebalancedNonmonotonicPoll,
                (true, false) => Class::NonmonotonicPoll,
                (false, true) => Class::InternalNonmonotonicSend,
                (false, false) => Class::NonmonotonicSend,
            }
        } else if rank > before.rank + 1 {
            match (polled, internal) {
                (true, true) => Class::InternalPollSkip,
                (true, false) if rebalanced => Class::RebalancedPollSkip,
                (true, false) => Class::PollSkip,
                (false, true) => Class::InternalSendSkip,
                // Other processes may have sent the messages in between.
                (false, false) => return,
            }
        } else {
            return;
        };
        let mut example = Example::new(partition, call);
        example.others[0] = before.call;
        example.offsets = [before.offset, offset];
        tallies.enter(class, index.key_calls.calls[call as usize].completed, example);
    }

    /// Time from the first report of the next message after the client's position to the start of
    /// the poll.
    fn lag(&self, index: &LogIndex<'_>, call: u32, partition: u32) -> Option<Lag> {
        let poll = &index.key_calls.calls[call as usize];
        let next = match self.polled.get(&partition) {
            Some(place) => place.rank + 1,
            None => index.rank(partition, i64::MIN),
        };
        let (of, _, known) = index.offsets.get(next)?;
        let time = poll.invoked_at.since(*known);
        let is_timed = index.key_calls.history.clock().is_time();
        (is_timed && is_ok(poll) && *of == partition && time > Nanos::ZERO).then_some(Lag {
            time,
            call,
            partition,
        })
    }
}
