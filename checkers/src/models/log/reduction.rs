//! Checks whether a conflict on a log proves that the whole history has no legal order.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::ValueId;

use super::{Entry, Log, LogInput, LogOutput};
use crate::Interval;

type Operation = Interval<Log>;

/// Whether the conflict is one unchanged operation that no log allows, or one that needs a message
/// at an offset p which no send can have appended: no completed send returned p, and every send of
/// unknown outcome began after the operation had ended.
///
/// *Claim*: then `all` has no legal order, because the send of the message at p either returned p,
/// or has an unknown outcome and began before the operation ended. O(n).
pub(super) fn is_impossible_alone(conflict: &[Operation], all: &[Operation]) -> bool {
    let [alone] = conflict else { return false };
    if !all.iter().any(|original| alone.is_weaker_form_of(original)) {
        return false;
    }
    let Some(required) = alone.required_offset() else { return alone.is_never_legal() };
    alone.is_never_legal()
        || !all.iter().any(|operation| {
            operation.sent().is_some()
                && match operation.offset() {
                    Some(offset) => offset == required,
                    None => operation.begin <= alone.end,
                }
        })
}

impl Operation {
    /// Offset that must have been assigned before the operation takes effect, if there is one.
    pub(crate) fn required_offset(&self) -> Option<u64> {
        match (&self.input, &self.output) {
            (LogInput::Send(_), _) => self.offset()?.checked_sub(1),
            (LogInput::Poll { from, .. }, Some(LogOutput::Entries(entries))) => {
                if entries.is_empty() { None } else { from.checked_sub(1) }
            }
            (LogInput::Poll { .. }, _) => None,
        }
    }
}

/// Whether the conflict only leaves out messages.
///
/// *Conditions.* Every operation of the conflict is an operation of `all` with a weaker output. A
/// completed send keeps its offset, whatever number of messages precede it. A crashed send of v
/// gets the offset k at which a poll in `all` shows v, if no other crashed operation sends v and no
/// completed send returned k. Let K be all these offsets. A poll shows the messages that it
/// returned at offsets in K, and possibly others. For each message v that a poll shows at offset k,
/// the conflict contains every send that returned k or, if there is none, every crashed send of v
/// that began before the poll ended.
///
/// *Claim*: if `all` has a legal order, so has the conflict. *Proof.* Restrict the order to the
/// conflict. Each send has the same offset in both. This includes a crashed send: some operation
/// sent the message that the poll showed at k, no completed send returned k, and no other crashed
/// operation sends v. So offsets increase. A poll returned every message that the log held in the
/// polled range. Of these, the conflict has the messages at offsets in K. The poll shows no others,
/// because the conflict contains the send of each message that it shows, so the offset is in K. ∎
/// O(n log conflict + length of the conflict's outputs).
pub(super) fn omits_messages(conflict: &[Operation], all: &[Operation]) -> bool {
    let forms: BTreeMap<usize, &Operation> =
        conflict.iter().map(|form| (form.call, form)).collect();
    let offsets: BTreeSet<u64> = conflict.iter().filter_map(Interval::offset).collect();
    // For each message that the conflict shows, the last end of a poll that shows it.
    let mut shown: BTreeMap<Entry, u64> = BTreeMap::new();
    for poll in conflict {
        for entry in poll.entries().into_iter().flat_map(|entries| entries.iter()) {
            let until = shown.entry(*entry).or_insert(0);
            *until = poll.end.max(*until);
        }
    }
    let facts = ConflictFacts::of(conflict, all, &shown);
    let mut found = 0;
    let holds = all.iter().all(|original| {
        let form = forms.get(&original.call);
        found += usize::from(form.is_some());
        form.map_or_else(
            || !facts.needs(original, &shown),
            |form| facts.is_form_of(form, original, &offsets),
        )
    });
    holds && found == conflict.len() && forms.len() == conflict.len()
}

/// Facts about the offsets and messages in the conflict.
struct ConflictFacts {
    /// Offsets in the conflict that completed sends returned.
    returned: BTreeSet<u64>,
    /// For each message of a crashed send in the conflict, the number of crashed sends of it in
    /// `all`.
    crashed: BTreeMap<ValueId, usize>,
    /// Messages that polls in `all` returned at the offsets of these crashed sends.
    seen: BTreeSet<Entry>,
}

impl ConflictFacts {
    fn of(
        conflict: &[Operation],
        all: &[Operation],
        shown: &BTreeMap<Entry, u64>,
    ) -> ConflictFacts {
        let crashed_in_conflict = || conflict.iter().filter(|form| form.is_pending());
        let mut crashed: BTreeMap<ValueId, usize> =
            crashed_in_conflict().filter_map(Interval::sent).map(|value| (value, 0)).collect();
        let mut bound: BTreeSet<u64> = crashed_in_conflict().filter_map(Interval::offset).collect();
        let mut seen = BTreeSet::new();
        for operation in all {
            let value = operation.sent().filter(|_| operation.is_pending());
            if let Some(count) = value.and_then(|value| crashed.get_mut(&value)) {
                *count += 1;
            }
            let entries = operation.entries().filter(|_| !bound.is_empty());
            for entry in entries.into_iter().flat_map(|entries| entries.iter()) {
                if bound.contains(&entry.0) {
                    seen.insert(*entry);
                }
            }
        }
        bound.extend(shown.keys().map(|(offset, _)| *offset));
        let returned = all.iter().filter_map(Interval::offset);
        ConflictFacts {
            returned: returned.filter(|offset| bound.contains(offset)).collect(),
            crashed,
            seen,
        }
    }

    /// Whether the operation may have sent a message that the conflict shows.
    fn needs(&self, operation: &Operation, shown: &BTreeMap<Entry, u64>) -> bool {
        let Some(value) = operation.sent() else { return false };
        match operation.offset() {
            Some(offset) => shown.keys().any(|(at, _)| *at == offset),
            None => shown.iter().any(|((at, of), until)| {
                *of == value && operation.begin < *until && !self.returned.contains(at)
            }),
        }
    }

    fn is_form_of(&self, form: &Operation, original: &Operation, offsets: &BTreeSet<u64>) -> bool {
        let same = form.begin == original.begin
            && form.end == original.end
            && form.input == original.input;
        same && match (&original.output, &form.output) {
            (Some(LogOutput::At(one)), Some(LogOutput::Since(other))) => one == other,
            (None, Some(LogOutput::Since(offset))) => original.sent().is_some_and(|value| {
                self.crashed.get(&value) == Some(&1)
                    && self.seen.contains(&(*offset, value))
                    && !self.returned.contains(offset)
            }),
            (Some(LogOutput::Entries(seen)), Some(LogOutput::Kept(left, until))) => {
                let mut rest = seen.iter();
                // `left` must be a part of `seen` in the same order, with every entry at an offset
                // of the conflict.
                let part = left.iter().all(|entry| rest.any(|other| other == entry));
                let in_conflict = |(offset, _): &&Entry| offsets.contains(offset);
                let count = |entries: &[Entry]| entries.iter().filter(in_conflict).count();
                part && count(seen) == count(left) && *until == original.input.until(seen.len())
            }
            _ => false,
        }
    }
}
