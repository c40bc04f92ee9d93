//! The checker `log`: a partitioned log keeps each message once, at a fixed offset.

mod class;
mod index;
mod losses;
mod operation;
mod text;
mod walk;

use tribunal_history::{Finding, Record};

use self::class::{Class, Example, Tallies};
use self::index::{LogIndex, MessageSighting, NONE};
use self::losses::{Losses, find_losses};
use self::text::violation;
use self::walk::{Lag, walk};
use crate::accounting::key_calls::{KeyCalls, is_ok};
use crate::accounting::key_result::KeyResult;
use crate::accounting::key_totals::{Account, check};
use crate::accounting::listed::listed;
use crate::accounting::unknown_reason::UnknownReason;
use crate::{Budget, Checker};

/// Checks a log of partitions such as Kafka. Each partition is a list of messages at ascending
/// offsets.
///
/// Operations: `send` of a value to the partition that is its key, which returns `[offset value]`;
/// `poll` of a partition (its key), which returns `[[offset value] …]`, or of all partitions, which
/// returns `[[partition [[offset value] …]] …]`; and Jepsen's operations `txn`, `assign`,
/// `subscribe`, `crash` and `debug-topic-partitions`. Violations, the most severe first:
///
/// - *lost write*: a value was acknowledged at an offset and never polled, although a poll returned
///   the same or a higher offset of the partition. A repeated value must be polled at as many
///   offsets as it has such sends.
/// - *inconsistent offsets*: two values at one offset. *Duplicate*: a value at more offsets than it
///   has sends that did not fail.
/// - *aborted read*: a value was polled, and all its sends failed. *Value from nowhere*: a value
///   was polled before any send of it was invoked.
/// - *nonmonotonic poll*, *poll skip*: a process polls a partition at an offset that is not above
///   the last one it polled there, or skips an offset at which a send or poll showed a message.
///   *Internal*: both offsets belong to one operation.
/// - *nonmonotonic send*: a later send of a process to a partition did not get a higher offset.
///
/// `assign` keeps the positions in the partitions that it names; `subscribe` and `crash` clear all
/// positions, and a poll that asks for another offset than the next one clears its own. After
/// `subscribe` the consumer group may move positions at any time, so skips and backward polls
/// between operations are counted, but are no violations. With [`Log::subscribed`] this holds for
/// all processes. Acknowledged messages above every polled offset are *unseen*, and only counted
/// too. The verdict is unknown if nothing was polled, or if a group's poll of unknown outcome may
/// have taken a missing message.
///
/// O(n log n) in messages sent and polled; memory proportional to them. Source: Jepsen's
/// `tests/kafka`, without its search for cycles of transactions.
#[derive(Clone, Copy, Debug, Default)]
pub struct Log {
    subscribed: bool,
}

impl Log {
    /// Checker which expects that a process continues in each partition from its last position,
    /// unless an operation such as `subscribe` moves that position.
    pub const fn new() -> Log {
        Log { subscribed: false }
    }

    /// Checker for processes that all belong to consumer groups, which may move their positions at
    /// any time.
    pub const fn subscribed() -> Log {
        Log { subscribed: true }
    }
}

impl Checker for Log {
    fn name(&self) -> &'static str {
        Log::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        check(self, record, budget)
    }
}

impl Account for Log {
    const NAME: &'static str = "log";
    const OBJECT: &'static str = "the log";
    const PER_KEY: bool = false;

    fn claim(&self) -> &'static str {
        "every partition keeps each message once and in order, and no poll skips a message"
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let index = LogIndex::new(key_calls)?;
        let mut tallies = Tallies::default();
        check_offsets(&index, &mut tallies);
        check_polled(&index, &mut tallies);
        let losses = find_losses(&index, self.subscribed, &mut tallies);
        let lag = walk(&index, self.subscribed, &mut tallies);
        Ok(key_result(&index, &tallies, &losses, lag))
    }
}

/// Finds offsets with two values, and values at more offsets than they have sends that did not
/// fail.
fn check_offsets(index: &LogIndex<'_>, tallies: &mut Tallies) {
    let mut sightings = index.sightings.clone();
    sightings.sort_unstable();
    sightings.dedup_by_key(|one| (one.partition, one.offset, one.message));
    let shown = |one: &MessageSighting| index.key_calls.calls[one.call as usize].completed;
    for two in sightings.windows(2) {
        let [one, other] = [&two[0], &two[1]];
        if (one.partition, one.offset) == (other.partition, other.offset) {
            enter_pair(index, Class::InconsistentOffsets, (one, other), tallies);
        }
    }
    sightings.sort_unstable_by_key(|one| (one.message, shown(one), one.offset));
    for group in sightings.chunk_by(|one, other| one.message == other.message) {
        let allowed = index.messages[group[0].message as usize].attempts.max(1) as usize;
        if let Some(extra) = group.get(allowed) {
            enter_pair(index, Class::Duplicate, (&group[0], extra), tallies);
        }
    }
}

fn enter_pair(
    index: &LogIndex<'_>,
    class: Class,
    (one, other): (&MessageSighting, &MessageSighting),
    tallies: &mut Tallies,
) {
    let shown = |one: &MessageSighting| index.key_calls.calls[one.call as usize].completed;
    let (first, second) = if shown(one) <= shown(other) { (one, other) } else { (other, one) };
    let mut example = Example::new(one.partition, second.call);
    example.others[0] = first.call;
    example.offsets = [first.offset, second.offset];
    example.values =
        [first, second].map(|sighting| index.messages[sighting.message as usize].value);
    tallies.enter(class, shown(second), example);
}

/// Finds polled values that no send can explain.
fn check_polled(index: &LogIndex<'_>, tallies: &mut Tallies) {
    let calls = index.key_calls.calls;
    for message in index.messages.iter().filter(|message| message.polled != NONE) {
        let mut example = Example::new(message.partition, message.polled);
        example.values[0] = message.value;
        let ended = calls[message.polled as usize].completed;
        if message.attempts == 0 && message.failed != NONE {
            example.others[0] = message.failed;
            tallies.enter(Class::AbortedRead, ended, example);
        } else if message.attempts == 0 || calls[message.attempt as usize].invoked > ended {
            example.others[0] = message.attempt;
            tallies.enter(Class::Nowhere, ended, example);
        }
    }
}

fn key_result(
    index: &LogIndex<'_>,
    tallies: &Tallies,
    Losses { unseen, is_unsure }: &Losses,
    lag: Option<Lag>,
) -> KeyResult {
    let key_calls = index.key_calls;
    let polled = index.messages.iter().filter(|message| message.polled != NONE).count() as u64;
    let acknowledged = index.messages.iter().filter(|one| one.is_acknowledged).count() as u64;
    let mut figures = vec![
        ("partitions", index.partitions.len() as u64),
        ("values", index.messages.len() as u64),
        ("acknowledged", acknowledged),
        ("polled", polled),
        ("unseen at the end", unseen.len() as u64),
    ];
    let counts = Class::ALL.iter().map(|class| (class.name(), tallies.count(*class)));
    figures.extend(counts.filter(|(_, count)| *count > 0));
    let result = match tallies.gravest() {
        Some((class, example)) => {
            KeyResult::invalid(violation(index, class, example, tallies.count(class)), figures)
        }
        None if polled == 0 => {
            let any = key_calls.calls.iter().any(is_ok);
            let reason = if any { "nothing was polled" } else { "nothing ended ok" };
            KeyResult::unknown(reason, figures)
        }
        None if *is_unsure => {
            let reason =
                "a message was never polled, but a poll of unknown outcome may have taken it";
            KeyResult::unknown(reason, figures)
        }
        None => KeyResult::valid(figures),
    };
    let names = unseen.iter().map(|number| {
        let message = &index.messages[*number as usize];
        let partition = key_calls.show(index.partitions.id(message.partition as usize));
        format!("{} in partition {partition}", key_calls.show(message.value))
    });
    let lag = lag.map(|lag| {
        format!(
            "worst real-time lag: {} ms, of process {} in partition {}, event {}",
            lag.time.as_millis(),
            key_calls.calls[lag.call as usize].process,
            key_calls.show(index.partitions.id(lag.partition as usize)),
            key_calls.calls[lag.call as usize].completed
        )
    });
    let unseen = listed("unseen at the end", names, unseen.len() as u64);
    result.with(unseen.into_iter().chain(lag).collect(), index.bytes())
}
