//! Index of the messages of a log, their offsets, and the steps of each process.

use std::collections::HashMap;

use foldhash::fast::FixedState;
use tribunal_history::{Nanos, ValueId};

use super::operation::{LogOperation, Step};
use crate::accounting::index::Index;
use crate::accounting::key_calls::{KeyCalls, is_fail, is_ok};
use crate::accounting::unknown_reason::UnknownReason;

/// Value of a field without a call.
pub(crate) const NONE: u32 = u32::MAX;

/// Upper bound of the memory for one message in all tables.
const MESSAGE_BYTES: u64 = 160;

/// A value in a partition. Calls are indices into `KeyCalls::calls`.
#[derive(Clone, Copy)]
pub(crate) struct Message {
    pub partition: u32,
    pub value: ValueId,
    /// Number of sends that did not fail.
    pub attempts: u32,
    /// First send that did not fail.
    pub attempt: u32,
    /// First send that failed.
    pub failed: u32,
    /// Whether a send returned an offset.
    pub is_acknowledged: bool,
    /// Poll that returned the message first.
    pub polled: u32,
}

/// A message and its offset, as one send or poll returned them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct MessageSighting {
    pub partition: u32,
    pub offset: i64,
    pub message: u32,
    pub call: u32,
    pub polled: bool,
}

/// Step of a process that may change its positions in the partitions.
pub(crate) enum Move {
    /// The sightings `from..to` of one partition, either all sent or all polled.
    Saw {
        partition: u32,
        from: u32,
        to: u32,
    },
    /// The next poll of the partition asks for messages from this offset on.
    Seek {
        partition: u32,
        offset: i64,
    },
    Assign(Vec<u32>),
    Subscribe,
    Crash,
}

/// Index of all calls on a log.
pub(crate) struct LogIndex<'a> {
    pub key_calls: KeyCalls<'a>,
    pub partitions: Index,
    pub messages: Vec<Message>,
    /// Messages with offsets, as sends and polls returned them, in order of calls.
    pub sightings: Vec<MessageSighting>,
    /// Moves of all processes with the index of their call, in order of calls.
    pub moves: Vec<(u32, Move)>,
    /// Every offset that a send or poll returned, ascending by partition and offset, with the first
    /// time at which this or a higher offset of the partition was returned.
    pub offsets: Vec<(u32, i64, Nanos)>,
    numbers: HashMap<(u32, ValueId), u32, FixedState>,
}

impl<'a> LogIndex<'a> {
    /// Builds the index from all calls. O(n log n).
    pub(crate) fn new(key_calls: KeyCalls<'a>) -> Result<LogIndex<'a>, UnknownReason> {
        let mut index = LogIndex {
            key_calls,
            partitions: Index::new(key_calls.budget.bytes),
            messages: Vec::new(),
            sightings: Vec::new(),
            moves: Vec::new(),
            offsets: Vec::new(),
            numbers: HashMap::with_hasher(FixedState::with_seed(0x6c6f_6762)),
        };
        for (position, call) in key_calls.calls.iter().enumerate() {
            let position = position as u32;
            match LogOperation::read(key_calls, call)? {
                LogOperation::Steps(steps) => {
                    for step in steps {
                        index.enter(position, step)?;
                    }
                }
                _ if is_fail(call) => {}
                LogOperation::Assign(ids) => {
                    let mut kept = Vec::with_capacity(ids.len());
                    for id in ids {
                        kept.push(index.partitions.number(id)? as u32);
                    }
                    index.moves.push((position, Move::Assign(kept)));
                }
                LogOperation::Subscribe => index.moves.push((position, Move::Subscribe)),
                LogOperation::Crash => index.moves.push((position, Move::Crash)),
                LogOperation::Nothing => {}
            }
            if index.bytes() > key_calls.budget.bytes {
                return Err(UnknownReason::Bytes(key_calls.budget.bytes));
            }
        }
        index.fill_offsets();
        Ok(index)
    }

    /// Approximate memory in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        let sightings = self.sightings.len() * (size_of::<MessageSighting>() * 3);
        let moves = self.moves.len() * size_of::<(u32, Move)>();
        self.messages.len() as u64 * MESSAGE_BYTES + (sightings + moves) as u64
    }

    fn message(&mut self, partition: u32, value: ValueId) -> u32 {
        let next = self.messages.len() as u32;
        let number = *self.numbers.entry((partition, value)).or_insert(next);
        if number == next {
            self.messages.push(Message {
                partition,
                value,
                attempts: 0,
                attempt: NONE,
                failed: NONE,
                is_acknowledged: false,
                polled: NONE,
            });
        }
        number
    }

    fn enter(&mut self, call: u32, step: Step) -> Result<(), UnknownReason> {
        let from = self.sightings.len() as u32;
        let place = match step {
            Step::Send { partition, value, offset } => {
                let partition = self.partitions.number(partition)? as u32;
                let number = self.message(partition, value);
                let ended = &self.key_calls.calls[call as usize];
                let message = &mut self.messages[number as usize];
                if is_fail(ended) {
                    message.failed = message.failed.min(call);
                } else {
                    message.attempts += 1;
                    message.attempt = message.attempt.min(call);
                }
                if let Some(offset) = offset.filter(|_| is_ok(ended)) {
                    message.is_acknowledged = true;
                    let sighting =
                        MessageSighting { partition, offset, message: number, call, polled: false };
                    self.sightings.push(sighting);
                }
                partition
            }
            Step::Seek { partition, offset } => {
                let partition = self.partitions.number(partition)? as u32;
                self.moves.push((call, Move::Seek { partition, offset }));
                return Ok(());
            }
            Step::Poll { partition, messages } => {
                let partition = self.partitions.number(partition)? as u32;
                for (offset, value) in messages {
                    let message = self.message(partition, value);
                    let polled = &mut self.messages[message as usize].polled;
                    let completed = |call: u32| self.key_calls.calls[call as usize].completed;
                    if *polled == NONE || completed(call) < completed(*polled) {
                        *polled = call;
                    }
                    let sighting =
                        MessageSighting { partition, offset, message, call, polled: true };
                    self.sightings.push(sighting);
                }
                self.moves
                    .push((call, Move::Saw { partition, from, to: self.sightings.len() as u32 }));
                return Ok(());
            }
        };
        let to = self.sightings.len() as u32;
        if to > from {
            self.moves.push((call, Move::Saw { partition: place, from, to }));
        }
        Ok(())
    }

    /// Fills `offsets` from the sightings.
    fn fill_offsets(&mut self) {
        let shown = |one: &MessageSighting| {
            let time = self.key_calls.calls[one.call as usize].completed_at.unwrap_or(Nanos::MAX);
            (one.partition, one.offset, time)
        };
        self.offsets = self.sightings.iter().map(shown).collect();
        self.offsets.sort_unstable();
        self.offsets.dedup_by_key(|(partition, offset, _)| (*partition, *offset));
        for place in (1..self.offsets.len()).rev() {
            let (partition, _, later) = self.offsets[place];
            let before = &mut self.offsets[place - 1];
            if before.0 == partition {
                before.2 = before.2.min(later);
            }
        }
    }

    /// Position in [`LogIndex::offsets`] of this offset, or of the first above it. O(log n).
    pub(crate) fn rank(&self, partition: u32, offset: i64) -> usize {
        self.offsets.partition_point(|(of, at, _)| (*of, *at) < (partition, offset))
    }
}
