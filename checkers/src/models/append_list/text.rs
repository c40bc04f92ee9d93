//! Anomaly classes of conflicts on a list.

use std::collections::BTreeSet;

use tribunal_history::ValueId;
use tribunal_history::anomalies::{DUPLICATE_APPEND, LOST_WRITE, STALE_READ, VALUE_FROM_NOWHERE};

use super::AppendList;
use crate::Interval;
use crate::models::text::Class;

/// Returns the first class whose condition is true. Each condition proves that no order is legal.
pub(super) fn classify(conflict: &[Interval<AppendList>], all: &[Interval<AppendList>]) -> Class {
    if conflict.iter().any(|reader| shows_unappended(reader, all)) {
        return Class {
            class: VALUE_FROM_NOWHERE,
            headline: "returned an element that no operation appended",
        };
    }
    if conflict.iter().any(|reader| shows_duplicate(reader, all)) {
        let headline = "shows one append more than once";
        return Class { class: DUPLICATE_APPEND, headline };
    }
    if let Some(lost) = conflict.iter().find_map(|reader| missing_element(reader, conflict)) {
        let shown = all.iter().filter_map(Interval::listed).any(|seen| seen.contains(&lost));
        return if shown {
            Class { class: STALE_READ, headline: "showed an older state" }
        } else {
            Class { class: LOST_WRITE, headline: "lost an acknowledged append" }
        };
    }
    if forked(conflict) {
        return Class { class: "fork", headline: "was in two orders" };
    }
    if reordered(conflict) {
        let headline = "reordered what was appended one after the other";
        return Class { class: "reordered", headline };
    }
    Class::PLAIN
}

/// Whether a read shows two appends in reverse order, although the first had ended when the second
/// began.
fn reordered(conflict: &[Interval<AppendList>]) -> bool {
    let place = |reader: &Interval<AppendList>, append: &Interval<AppendList>| {
        let (seen, element) = (reader.listed()?, append.appended()?);
        seen.iter().position(|shown| *shown == element)
    };
    conflict.iter().any(|reader| {
        conflict.iter().any(|one| {
            conflict.iter().filter(|other| one.precedes(other)).any(|other| {
                let places = place(reader, one).zip(place(reader, other));
                places.is_some_and(|(first, second)| second < first)
            })
        })
    })
}

/// Whether the read shows an element that no operation had begun to append when the read ended.
fn shows_unappended(reader: &Interval<AppendList>, all: &[Interval<AppendList>]) -> bool {
    let in_time = all.iter().filter(|append| append.begin < reader.end);
    let known: BTreeSet<ValueId> = in_time.filter_map(Interval::appended).collect();
    reader.listed().is_some_and(|seen| seen.iter().any(|element| !known.contains(element)))
}

/// Whether the read shows an element more often than it is appended.
fn shows_duplicate(reader: &Interval<AppendList>, all: &[Interval<AppendList>]) -> bool {
    let Some(seen) = reader.listed() else { return false };
    let mut sorted = seen.to_vec();
    sorted.sort_unstable();
    sorted.chunk_by(|one, other| one == other).filter(|same| same.len() > 1).any(|same| {
        all.iter().filter(|append| append.appended() == Some(same[0])).count() < same.len()
    })
}

/// Element that the read lacks, although an operation had appended or shown it before the read
/// began.
fn missing_element(
    reader: &Interval<AppendList>,
    conflict: &[Interval<AppendList>],
) -> Option<ValueId> {
    let seen = reader.listed()?;
    let before = conflict.iter().filter(|other| other.precedes(reader));
    let shown = before.clone().filter_map(Interval::listed).flat_map(|list| list.iter().copied());
    before.filter_map(Interval::appended).chain(shown).find(|element| !seen.contains(element))
}

/// Whether two reads show lists neither of which is a prefix of the other.
fn forked(conflict: &[Interval<AppendList>]) -> bool {
    let lists: Vec<_> = conflict.iter().filter_map(Interval::listed).collect();
    lists
        .iter()
        .any(|one| lists.iter().any(|other| !one.starts_with(other) && !other.starts_with(one)))
}
