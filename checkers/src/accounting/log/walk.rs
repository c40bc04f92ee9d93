//! Follows the polls of every process, and finds those that go back or skip messages.

use std::collections::{BTreeMap, HashMap};

use foldhash::fast::FixedState;
use tribunal_history::{Nanos, ProcessId};

use super::class::{Case, Class, Tallies};
use super::slots::Slots;
use super::steps::{Batch, Move, Origin, Steps};
use crate::accounting::key_calls::{is_fail, is_ok};

/// Offsets of a partition, both included, at which every message must have been polled.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Span {
    pub partition: u32,
    /// `i64::MIN` for the start of the partition.
    pub from: i64,
    pub to: i64,
    /// Call that polled the offset `to`.
    pub call: u32,
}

/// Time for which the next message had been available when a poll began.
pub(super) struct Lag {
    pub time: Nanos,
    pub call: u32,
    pub partition: u32,
}

/// Result of following all polls.
#[derive(Default)]
pub(super) struct Walk {
    /// Spans that no other one contains, ascending.
    spans: Vec<Span>,
    pub worst_lag: Option<Lag>,
    /// Whether a consumer group chose where a poll began.
    pub has_group: bool,
}

/// Place at which a poll must go on.
#[derive(Clone, Copy)]
enum Place {
    /// At an offset that was asked for; `None` for the start.
    Asked(Option<i64>),
    /// After the message that `call` polled.
    After { offset: i64, call: u32 },
}

impl Place {
    /// Lowest offset that may come next. Its type has room for the successor of every offset.
    fn next(self) -> i128 {
        match self {
            Place::Asked(offset) => offset.unwrap_or(i64::MIN).into(),
            Place::After { offset, .. } => i128::from(offset) + 1,
        }
    }

    /// [`Place::next`] as an offset.
    fn offset(self) -> i64 {
        i64::try_from(self.next()).unwrap_or(i64::MAX)
    }
}

#[derive(Default)]
struct Client {
    is_in_group: bool,
    /// Whether it has left its group by `assign`.
    is_assigned: bool,
    positions: BTreeMap<u32, Place>,
}

/// Counts backward steps and skips of all polls. O(n log n).
pub(super) fn walk(steps: &Steps<'_>, slots: &Slots, tallies: &mut Tallies) -> Walk {
    let mut clients: HashMap<ProcessId, Client, FixedState> = HashMap::default();
    let mut walker = Walker { steps, slots, tallies, walk: Walk::default() };
    // The positions that a transaction reached count only when it does not fail.
    let mut reached: BTreeMap<u32, Option<Place>> = BTreeMap::new();
    for moves in steps.moves.chunk_by(|one, other| one.0 == other.0) {
        let call = moves[0].0;
        let client = clients.entry(steps.call(call).process).or_default();
        for (_, step) in moves {
            match step {
                // The group may have moved the positions since the last poll.
                Move::Assign(_) if client.is_in_group => {
                    *client = Client { is_assigned: true, ..Client::default() };
                }
                Move::Assign(kept) => {
                    client.is_assigned = true;
                    client.positions.retain(|partition, _| kept.binary_search(partition).is_ok());
                }
                Move::Rewind(partition) => {
                    client.positions.insert(*partition, Place::Asked(None));
                }
                Move::Rebalance(partition) => {
                    client.positions.remove(partition);
                    reached.remove(partition);
                }
                Move::Subscribe => *client = Client { is_in_group: true, ..Client::default() },
                Move::Crash => client.positions.clear(),
                Move::Poll(batch) => {
                    let within = reached.get(&batch.partition).copied().flatten();
                    let end = walker.poll(call, batch, within, client);
                    let is_kept = batch.origin == Origin::Position || steps.rules.resumes;
                    if !is_kept || end.is_some() {
                        reached.insert(batch.partition, end.filter(|_| is_kept));
                    }
                }
            }
        }
        while let Some((partition, place)) = reached.pop_first() {
            match place {
                _ if is_fail(steps.call(call)) => None,
                Some(place) => client.positions.insert(partition, place),
                None => client.positions.remove(&partition),
            };
        }
    }
    let mut walk = walker.walk;
    walk.spans.sort_unstable();
    walk.spans.dedup_by(|span, kept| span.partition == kept.partition && span.to <= kept.to);
    walk
}

struct Walker<'a, 'b> {
    steps: &'a Steps<'b>,
    slots: &'a Slots,
    tallies: &'a mut Tallies,
    walk: Walk,
}

impl Walker<'_, '_> {
    /// Judges one batch. `within` is the place that an earlier batch of the call reached. Returns
    /// the place after the batch; `None` if the batch leaves the position as it is.
    fn poll(
        &mut self,
        call: u32,
        batch: &Batch,
        within: Option<Place>,
        client: &Client,
    ) -> Option<Place> {
        let (steps, partition) = (self.steps, batch.partition);
        let start = match batch.origin {
            Origin::Start => Some(Place::Asked(None)),
            Origin::Offset(offset) => Some(Place::Asked(Some(offset))),
            Origin::Position => within.or(client.positions.get(&partition).copied()),
        };
        let is_in_group = steps.rules.presumes_group(client.is_assigned) || client.is_in_group;
        let may_move = batch.origin == Origin::Position
            && (within.is_none() && is_in_group || steps.rebalanced.contains(&(call, partition)));
        self.walk.has_group |= may_move;
        let (mut place, mut highest) = (start, i64::MIN);
        for at in batch.messages.clone() {
            if let Some(place) = place {
                self.step((call, batch), place, at, may_move && at == batch.messages.start);
            }
            let offset = steps.polled[at].offset;
            place = Some(Place::After { offset, call });
            highest = highest.max(offset);
        }
        if batch.messages.is_empty() {
            self.note_lag(call, partition, place.map_or(i64::MIN, Place::offset), None);
            return place.filter(|_| batch.origin != Origin::Position);
        }
        // A consumer without a position goes on where another one stopped. So all earlier messages
        // were polled, unless a poll that the history does not show took them.
        let from = match start.filter(|_| !may_move) {
            Some(start) => start.offset(),
            None if steps.blind_polls.first().is_none_or(|it| *it > steps.ended[call as usize]) => {
                i64::MIN
            }
            None => steps.polled[batch.messages.start].offset,
        };
        let from = from.max(steps.kept_for(batch));
        if from <= highest {
            self.walk.spans.push(Span { partition, from, to: highest, call });
        }
        let last = self.slots.of_polled[batch.messages.end - 1] as usize;
        self.note_lag(call, partition, highest, Some(last));
        place
    }

    /// Counts the step from `place` to the polled message `at` if it goes back or skips a message.
    fn step(&mut self, (call, batch): (u32, &Batch), place: Place, at: usize, may_move: bool) {
        let at = self.slots.of_polled[at] as usize;
        let (slot, before) = (&self.slots.all[at], self.slots.all[..at].last());
        let is_back = i128::from(slot.offset) < place.next();
        let is_skip = before.is_some_and(|before| {
            before.partition == slot.partition
                && before.offset >= self.steps.kept_for(batch)
                && (place.next()..slot.offset.into()).contains(&before.offset.into())
        });
        if !is_back && !is_skip {
            return;
        }
        let to = slot.offset;
        let (case, is_internal) = match place {
            Place::Asked(from) => (Case::Asked { from, to }, false),
            Place::After { offset: from, call: before } => {
                (Case::Step { before, from, to }, before == call)
            }
        };
        let class = match (is_back, is_internal) {
            (true, _) if may_move => Class::RebalancedNonmonotonicPoll,
            (false, _) if may_move => Class::RebalancedPollSkip,
            (true, true) => Class::InternalNonmonotonicPoll,
            (true, false) => Class::NonmonotonicPoll,
            (false, true) => Class::InternalPollSkip,
            (false, false) => Class::PollSkip,
        };
        self.tallies.enter(class, slot.partition, call, case);
    }

    /// Notes the lag of a poll that stopped after the slot `last`, or without one at `offset`.
    fn note_lag(&mut self, call: u32, partition: u32, offset: i64, last: Option<usize>) {
        let poll = self.steps.call(call);
        if !is_ok(poll) || !self.steps.key_calls.history.clock().is_time() {
            return;
        }
        let next = match last {
            Some(last) => self.slots.all.get(last + 1).filter(|it| it.partition == partition),
            None => self.slots.first_from(partition, offset),
        };
        let time = next.map_or(Nanos::ZERO, |next| poll.invoked_at.since(next.shown_at));
        if time > self.walk.worst_lag.as_ref().map_or(Nanos::ZERO, |worst| worst.time) {
            self.walk.worst_lag = Some(Lag { time, call, partition });
        }
    }
}

impl Walk {
    /// Span that contains the offset and reaches furthest. O(log n).
    pub(super) fn span_at(&self, partition: u32, offset: i64) -> Option<Span> {
        let begun = self.spans.partition_point(|it| (it.partition, it.from) <= (partition, offset));
        self.spans[..begun]
            .last()
            .copied()
            .filter(|it| it.partition == partition && it.to >= offset)
    }
}

/// Whether the polls with a key look like those of a consumer: none names an offset, and one begins
/// above the last message that its process had polled.
pub(super) fn may_resume(steps: &Steps<'_>) -> bool {
    let mut last: HashMap<(ProcessId, u32), i64, FixedState> = HashMap::default();
    let mut goes_on = false;
    for (call, batch) in steps.batches() {
        let (key, messages) =
            ((steps.call(call).process, batch.partition), &steps.polled[batch.messages.clone()]);
        match (batch.origin, messages.first().zip(messages.last())) {
            (Origin::Offset(_), _) => return false,
            (Origin::Start, Some((first, end))) => {
                goes_on |= last.insert(key, end.offset).is_some_and(|last| last < first.offset);
            }
            _ => {}
        }
    }
    goes_on
}
