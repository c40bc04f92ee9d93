//! Finds the acknowledged messages of a log that no poll returned.

use tribunal_history::{Call, Completion, Function};

use super::class::{Class, Example, Tallies};
use super::index::{LogIndex, MessageSighting, Move, NONE};

/// Missing messages that are not proven to be lost.
#[derive(Default)]
pub(crate) struct Losses {
    /// Numbers of the messages that were acknowledged above every polled offset.
    pub unseen: Vec<u32>,
    /// Whether a poll of unknown outcome may have taken a missing message.
    pub is_unsure: bool,
}

/// Counts the lost writes. O(n log n).
pub(crate) fn find_losses(index: &LogIndex<'_>, subscribed: bool, tallies: &mut Tallies) -> Losses {
    let mut highest: Vec<Option<(i64, u32)>> = vec![None; index.partitions.len()];
    for one in index.sightings.iter().filter(|one| one.polled) {
        let top = &mut highest[one.partition as usize];
        if top.is_none_or(|(offset, _)| one.offset > offset) {
            *top = Some((one.offset, one.call));
        }
    }
    let spans = may_take_messages(index, subscribed).then(|| PollSpans::of(index));
    let mut sightings = index.sightings.clone();
    sightings.sort_unstable_by_key(|one| (one.message, one.polled, one.offset, one.call));
    sightings.dedup_by(|one, other| {
        one.polled && other.polled && (one.message, one.offset) == (other.message, other.offset)
    });
    let mut losses = Losses::default();
    for group in sightings.chunk_by(|one, other| one.message == other.message) {
        let (sends, polls) = group.split_at(group.partition_point(|one| !one.polled));
        let top = highest[group[0].partition as usize];
        let Some((top, poll)) = top.filter(|(top, _)| group[0].offset <= *top) else {
            losses.unseen.extend(polls.is_empty().then_some(group[0].message));
            continue;
        };
        let due = &sends[..sends.partition_point(|one| one.offset <= top)];
        let Some((lost, twin)) = missing_send(due, polls) else { continue };
        if twin == NONE && spans.as_ref().is_some_and(|spans| !spans.contain(lost)) {
            losses.is_unsure = true;
            continue;
        }
        let mut example = Example::new(lost.partition, poll);
        example.values[0] = index.messages[lost.message as usize].value;
        example.others = [lost.call, twin];
        example.offsets = [lost.offset, top];
        tallies.enter(Class::LostWrite, index.key_calls.calls[poll as usize].completed, example);
    }
    losses
}

/// If a value has more sends than offsets at which it was polled: a send that is missing, and the
/// call of another send that got the same offset, or [`NONE`]. Both lists are sorted by offset.
fn missing_send<'a>(
    sends: &'a [MessageSighting],
    polls: &[MessageSighting],
) -> Option<(&'a MessageSighting, u32)> {
    if sends.len() <= polls.len() {
        return None;
    }
    if let Some(twins) = sends.windows(2).find(|two| two[0].offset == two[1].offset) {
        return Some((&twins[0], twins[1].call));
    }
    let is_missing =
        |send: &&MessageSighting| polls.binary_search_by_key(&send.offset, |it| it.offset).is_err();
    sends.iter().find(is_missing).map(|send| (send, NONE))
}

/// Whether a member of a consumer group may have polled messages that the history does not show.
/// The group does not deliver such messages again.
fn may_take_messages(index: &LogIndex<'_>, subscribed: bool) -> bool {
    let values = index.key_calls.values();
    let is_poll = |step| values.list(step).and_then(|it| values.text(*it.first()?)) == Some("poll");
    let is_unknown_poll = |call: &Call| {
        let steps = values.list(call.argument).unwrap_or_default();
        let polls = call.function == Function::Poll && call.key.is_nil()
            || steps.iter().copied().any(is_poll);
        call.completion == Completion::Info && polls
    };
    let has_group = subscribed || index.moves.iter().any(|(_, it)| matches!(it, Move::Subscribe));
    has_group && index.key_calls.calls.iter().any(is_unknown_poll)
}

/// Ranges of offsets that single polls returned: the partition, the first offset, and the highest
/// last offset of this and all earlier ranges of the partition. Sorted.
struct PollSpans(Vec<(u32, i64, i64)>);

impl PollSpans {
    fn of(index: &LogIndex<'_>) -> PollSpans {
        let span = |(_, step): &(u32, Move)| {
            let Move::Saw { partition, from, to } = step else { return None };
            let seen = &index.sightings[*from as usize..*to as usize];
            let (first, last) = (seen.first().filter(|it| it.polled)?, seen.last()?);
            Some((*partition, first.offset, last.offset))
        };
        let mut spans: Vec<_> = index.moves.iter().filter_map(span).collect();
        spans.sort_unstable();
        for place in 1..spans.len() {
            if spans[place - 1].0 == spans[place].0 {
                spans[place].2 = spans[place].2.max(spans[place - 1].2);
            }
        }
        PollSpans(spans)
    }

    /// Whether one poll returned offsets on both sides of this message, or its offset.
    fn contain(&self, send: &MessageSighting) -> bool {
        let begun = self.0.partition_point(|it| (it.0, it.1) <= (send.partition, send.offset));
        self.0[..begun].last().is_some_and(|it| it.0 == send.partition && it.2 >= send.offset)
    }
}
