//! Anomaly classes of conflicts on a log.

use tribunal_history::anomalies::{STALE_READ, VALUE_FROM_NOWHERE};

use super::Log;
use super::reduction::is_impossible_alone;
use crate::models::text::Class;
use crate::{Interval, Kind, Speaker};

const MISSING_OFFSET: Class =
    Class { class: "missing offset", headline: "has an offset that no send returned" };

/// One operation that needs a message at this offset, which no send can have appended.
pub(super) struct MissingOffset(u64);

impl MissingOffset {
    pub(super) fn of(conflict: &[Interval<Log>], all: &[Interval<Log>]) -> Option<MissingOffset> {
        let is_missing = is_impossible_alone(conflict, all)
            && classify(conflict, all).class == MISSING_OFFSET.class;
        conflict.first().filter(|_| is_missing)?.required_offset().map(MissingOffset)
    }
}

impl Kind<Log> for MissingOffset {
    fn class(&self) -> &'static str {
        MISSING_OFFSET.class
    }

    fn headline(&self) -> &'static str {
        MISSING_OFFSET.headline
    }

    fn argument(&self, speaker: &Speaker<'_, Log>) -> Option<Vec<String>> {
        let (name, offset) = (speaker.name(0)?, self.0);
        Some(vec![
            format!("{name} needs a message at offset {offset};"),
            format!(
                "no send returned {offset}, and none of unknown outcome began before {name} ended;"
            ),
            "so no send can have put a message there: a contradiction".to_owned(),
        ])
    }
}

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
        return MISSING_OFFSET;
    }
    Class::PLAIN
}
