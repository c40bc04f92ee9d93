//! Anomaly classes of conflicts on a log.

use tribunal_history::anomalies::{STALE_READ, VALUE_FROM_NOWHERE};

use super::Log;
use crate::Interval;
use crate::models::text::Class;

/// Returns the first class that fits the operations of the conflict.
pub(super) fn classify(conflict: &[Interval<Log>], all: &[Interval<Log>]) -> Class {
    let pairs = || {
        conflict
            .iter()
            .enumerate()
            .flat_map(|(at, one)| conflict[at + 1..].iter().map(move |other| (one, other)))
    };
    if conflict.iter().any(Interval::<Log>::is_never_legal) {
        return Class {
            class: "wrong offsets",
            headline: "showed other offsets than were asked for",
        };
    }
    let same = |one: &Interval<Log>, other: &Interval<Log>| {
        one.offset().is_some() && one.offset() == other.offset()
    };
    if pairs().any(|(one, other)| same(one, other)) {
        return Class { class: "lost update", headline: "gave one offset twice" };
    }
    let entries =
        || conflict.iter().filter_map(Interval::entries).flat_map(|entries| entries.iter());
    let sends = || conflict.iter().filter_map(|send| Some((send.offset()?, send.sent()?)));
    let differ = entries().copied().any(|(at, value)| {
        entries().copied().chain(sends()).any(|(other, is)| other == at && is != value)
    });
    if differ {
        return Class { class: "two values", headline: "had two messages at one offset" };
    }
    let from_nowhere = conflict.iter().any(|poll| {
        let sent =
            |value| all.iter().any(|send| send.sent() == Some(value) && send.begin < poll.end);
        poll.entries().is_some_and(|seen| !seen.iter().all(|(_, value)| sent(*value)))
    });
    if from_nowhere {
        return Class {
            class: VALUE_FROM_NOWHERE,
            headline: "showed a message that no operation had sent",
        };
    }
    let lacks = |earlier: &Interval<Log>, later: &Interval<Log>| {
        let there: Vec<u64> = match earlier.entries() {
            Some(seen) => seen.iter().map(|(offset, _)| *offset).collect::<Vec<_>>(),
            None => earlier.offset().into_iter().collect::<Vec<_>>(),
        };
        let seen = later.entries();
        earlier.precedes(later)
            && seen.is_some_and(|seen| {
                there.iter().any(|offset| seen.iter().all(|(other, _)| other != offset))
            })
    };
    if pairs().any(|(one, other)| lacks(one, other) || lacks(other, one)) {
        return Class { class: STALE_READ, headline: "showed an older state" };
    }
    let reordered = |earlier: &Interval<Log>, later: &Interval<Log>| {
        earlier.precedes(later) && later.offset().is_some() && later.offset() < earlier.offset()
    };
    if pairs().any(|(one, other)| reordered(one, other) || reordered(other, one)) {
        return Class { class: "reordered", headline: "gave a lower offset to a later message" };
    }
    if conflict.len() == 1 {
        return Class { class: "missing offset", headline: "has an offset that no send returned" };
    }
    Class::PLAIN
}
