//! Joins all reports of each revision, and compares the events of each watch with them.

use std::collections::BTreeMap;
use std::ops::Range;

use tribunal_history::anomalies::VALUE_FROM_NOWHERE;

use super::operations::{Change, Operation, Operations};
use super::{Stop, breach};
use crate::accounting::unknown_reason::UnknownReason;

/// Change with the calls that made it and first reported it.
#[derive(Clone, Copy)]
pub(super) struct Known {
    pub change: Change,
    /// `None` for a delete whose answer is missing.
    pub writer: Option<usize>,
    pub reporter: usize,
}

/// Changes that any call reported.
pub(super) struct Changes<'a> {
    pub operations: &'a Operations<'a>,
    pub by_revision: BTreeMap<i64, Known>,
    /// Revision of each put that was reported, by its call.
    pub of_put: BTreeMap<usize, i64>,
}

impl<'a> Changes<'a> {
    /// # Errors
    /// If the reports contradict each other or real time, or a watch lacks one of the changes.
    pub(super) fn of(operations: &'a Operations<'a>) -> Result<Changes<'a>, Stop> {
        let mut changes =
            Changes { operations, by_revision: BTreeMap::new(), of_put: BTreeMap::new() };
        let numbered = || operations.all.iter().enumerate();
        for (call, operation) in numbered() {
            if let Operation::Write { key, value, revision: Some(revision) } = *operation {
                changes.add(Change { revision, key, value }, Some(call), call)?;
            }
        }
        for (call, operation) in numbered() {
            match operation {
                Operation::Poll { keys, from, events } => {
                    check_order(operations, call, (keys, *from), events)?;
                    events.iter().try_for_each(|event| changes.add(*event, None, call))?;
                }
                Operation::Range { rows, .. } => {
                    rows.iter().try_for_each(|row| changes.add(*row, None, call))?;
                }
                Operation::Write { .. } | Operation::Compacted { .. } | Operation::Unanswered => {}
            }
        }
        for (call, operation) in numbered() {
            match *operation {
                Operation::Poll { ref keys, from, ref events } => {
                    changes.check_complete(call, (keys, from), events)?;
                }
                Operation::Range { revision, .. } => check_fresh(operations, call, revision)?,
                Operation::Write { .. } | Operation::Compacted { .. } | Operation::Unanswered => {}
            }
        }
        Ok(changes)
    }

    fn add(&mut self, change: Change, writer: Option<usize>, reporter: usize) -> Result<(), Stop> {
        let (operations, revision) = (self.operations, change.revision);
        let conflict = |known: &Known, why: &str| {
            let first = format!("{{1}} reported {}", operations.text(known.change));
            let second = format!("{{0}} reported {}, but {why}", operations.text(change));
            breach(
                ("conflicting revisions", revision),
                &[reporter, known.reporter],
                &[&first, &second],
            )
        };
        match self.by_revision.get(&revision) {
            Some(known) if known.change == change && writer.is_none() => return Ok(()),
            Some(known) => return conflict(known, "each operation has a revision of its own"),
            None => {}
        }
        let put = operations.puts.get(&(change.key, change.value)).copied();
        if put.is_none() && !change.value.is_nil() {
            let line = format!("{{0}} reported {}", operations.text(change));
            let why = "but no such put was made, or it failed";
            return breach((VALUE_FROM_NOWHERE, revision), &[reporter], &[&line, why]);
        }
        if let Some(other) = put.and_then(|put| self.of_put.insert(put, revision)) {
            return conflict(&self.by_revision[&other], "a put happens once");
        }
        let writer = writer.or(put);
        if let Some(writer) = writer
            && let Some((floor, earlier)) = operations.floors[writer].filter(|it| it.0 >= revision)
        {
            let first = format!("{{1}} showed revision {floor} and ended before {{0}} began");
            let second = format!("but {{2}} reported {}", operations.text(change));
            return breach(
                ("stale revision", revision),
                &[writer, earlier, reporter],
                &[&first, &second],
            );
        }
        self.by_revision.insert(revision, Known { change, writer, reporter });
        Ok(())
    }

    /// A poll has every change of its keys from its start up to its last event.
    fn check_complete(
        &self,
        call: usize,
        (keys, from): (&Range<usize>, i64),
        events: &[Change],
    ) -> Result<(), Stop> {
        let Some(last) = events.last() else { return Ok(()) };
        if (self.operations.key_calls.budget.stop)() {
            return Err(Stop::Unknown(UnknownReason::Stopped));
        }
        let all = self.by_revision.range(from..=last.revision).map(|(_, known)| known);
        let due = all.filter(|known| keys.contains(&known.change.key));
        let Some((known, next)) = due.zip(events).find(|(known, event)| known.change != **event)
        else {
            return Ok(());
        };
        let first = format!("{{1}} reported {}", self.operations.text(known.change));
        let second = format!(
            "{{0}} watched this key from revision {from} and got revision {}, but not that event",
            next.revision
        );
        breach(("missed event", known.change.revision), &[call, known.reporter], &[&first, &second])
    }
}

/// The events of a poll are in its range, and their revisions grow from its start on.
fn check_order(
    operations: &Operations<'_>,
    call: usize,
    (keys, from): (&Range<usize>, i64),
    events: &[Change],
) -> Result<(), Stop> {
    for (place, event) in events.iter().enumerate() {
        let before = &events[..place];
        let (anomaly, why) = match before.last() {
            _ if !keys.contains(&event.key) => {
                ("stray event", "it did not watch this key".to_owned())
            }
            Some(last) if last.revision >= event.revision && before.contains(event) => {
                ("duplicate event", "it had got this event already".to_owned())
            }
            Some(last) if last.revision >= event.revision => {
                ("events out of order", format!("it had got revision {} before", last.revision))
            }
            None if event.revision < from => {
                ("duplicate event", format!("it asked for events from revision {from} on"))
            }
            _ => continue,
        };
        let line = format!("{{0}} got {}", operations.text(*event));
        return breach((anomaly, event.revision), &[call], &[&line, &format!("but {why}")]);
    }
    Ok(())
}

/// A range is not older than an answer that came before its request.
fn check_fresh(operations: &Operations<'_>, call: usize, revision: i64) -> Result<(), Stop> {
    let Some((floor, earlier)) = operations.floors[call].filter(|it| it.0 > revision) else {
        return Ok(());
    };
    let first = format!("{{1}} showed revision {floor} and ended before {{0}} began");
    let second = format!("but {{0}} saw the store at revision {revision}");
    breach(("stale revision", revision), &[call, earlier], &[&first, &second])
}
