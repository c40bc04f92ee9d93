//! Follows each key through the changes, and compares ranges and deletes with it.
//!
//! A key may be missing, or there to be deleted, through a change that nobody reported. It needs a
//! revision that no watch of the key covered, and an operation with unknown outcome that began in
//! time. The latest such revision leaves the most operations to choose from.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use tribunal_history::anomalies::VALUE_FROM_NOWHERE;

use super::changes::{Changes, Known};
use super::operations::{Change, Operation};
use super::{Stop, breach};
use crate::accounting::unknown_reason::UnknownReason;

/// Knowledge about a key at some revision.
#[derive(Clone, Copy)]
struct State {
    /// Put whose value the key has.
    put: Option<Known>,
    /// Last revision at which a call showed this state, and that call.
    confirmed: Option<(i64, usize)>,
}

struct Walk<'a> {
    changes: &'a Changes<'a>,
    states: Vec<State>,
    /// Writes with unknown outcome and no known revision, by key and whether they delete. The
    /// newest comes first.
    spare: BTreeMap<(usize, bool), Vec<usize>>,
    /// For each key that needed it, the revisions that its watches covered, as ascending intervals.
    covered: BTreeMap<usize, Vec<(i64, i64)>>,
    /// Revisions that were given to changes that nobody reported.
    assumed: BTreeSet<i64>,
    /// Whether such a change had to make room for another one.
    is_crowded: bool,
    /// Revision and call of each change.
    evidence: Vec<(i64, usize)>,
}

/// Revision and call of each change of a store that gives all results, in any order.
///
/// # Errors
/// If there is no such store, or none was found.
pub(super) fn explain(changes: &Changes<'_>) -> Result<Vec<(i64, usize)>, Stop> {
    let operations = changes.operations;
    let mut walk = Walk {
        changes,
        states: vec![State { put: None, confirmed: None }; operations.keys.len()],
        spare: BTreeMap::new(),
        covered: BTreeMap::new(),
        assumed: BTreeSet::new(),
        is_crowded: false,
        evidence: Vec::new(),
    };
    let mut ranges = Vec::new();
    for (call, operation) in operations.all.iter().enumerate().rev() {
        match *operation {
            Operation::Write { key, value, revision: None }
                if !changes.of_put.contains_key(&call) =>
            {
                walk.spare.entry((key, value.is_nil())).or_default().push(call);
            }
            Operation::Range { ref keys, revision, ref rows } => {
                ranges.push((revision, call, keys, rows))
            }
            _ => {}
        }
    }
    ranges.sort_by_key(|(revision, call, ..)| (*revision, *call));
    let mut known = changes.by_revision.values().peekable();
    for (revision, call, keys, rows) in ranges {
        if (operations.key_calls.budget.stop)() {
            return Err(Stop::Unknown(UnknownReason::Stopped));
        }
        while let Some(next) = known.next_if(|it| it.change.revision <= revision) {
            walk.apply(next)?;
        }
        walk.compare((call, revision), keys, rows)?;
    }
    known.try_for_each(|next| walk.apply(next))?;
    Ok(walk.evidence)
}

impl Walk<'_> {
    fn apply(&mut self, known: &Known) -> Result<(), Stop> {
        let Change { revision, key, value } = known.change;
        let is_deleted = value.is_nil();
        let finds_key = !is_deleted
            || self.states[key].put.is_some()
            || self.assume(key, false, revision.saturating_sub(1));
        let writer = known.writer.or_else(|| self.take_spare(key, true, revision));
        let Some(writer) = writer.filter(|_| finds_key) else {
            let line = format!("{{0}} reported {}", self.changes.operations.text(known.change));
            let why = match finds_key {
                true => "but no delete that had begun by then is left to explain it",
                false => "but the key did not exist then",
            };
            return self.refuse((VALUE_FROM_NOWHERE, revision), &[known.reporter], &[&line, why]);
        };
        self.evidence.push((revision, writer));
        let confirmed = Some((revision, known.reporter));
        self.states[key] = State { put: (!is_deleted).then_some(*known), confirmed };
        Ok(())
    }

    /// Compares the rows of a range at this revision with the states of its keys.
    fn compare(
        &mut self,
        (call, revision): (usize, i64),
        keys: &Range<usize>,
        rows: &[Change],
    ) -> Result<(), Stop> {
        let operations = self.changes.operations;
        let mut is_listed = vec![false; keys.len()];
        for row in rows {
            let State { put, confirmed } = self.states[row.key];
            let listed = row.key.checked_sub(keys.start).and_then(|it| is_listed.get_mut(it));
            let (why, other) = match (listed.map(|it| std::mem::replace(it, true)), confirmed) {
                (None | Some(true), _) => ("outside its range, or twice".to_owned(), call),
                _ if put.is_some_and(|put| put.change == *row) => continue,
                (_, Some((at, other))) if row.revision <= revision => (
                    format!("although {{1}} showed a later state of the key at revision {at}"),
                    other,
                ),
                _ => ("which is a later revision".to_owned(), call),
            };
            let line = format!("at revision {revision}, {{0}} saw {}", operations.text(*row));
            return breach(("wrong range", revision), &[call, other], &[&line, &why]);
        }
        for (key, is_listed) in keys.clone().zip(is_listed) {
            if let Some(put) = self.states[key].put.filter(|_| !is_listed) {
                if !self.assume(key, true, revision) {
                    let first = format!("{{1}} reported {}", operations.text(put.change));
                    let second = format!(
                        "{{0}} did not find this key at revision {revision}, but no delete can lie between"
                    );
                    return self.refuse(
                        ("wrong range", revision),
                        &[call, put.reporter],
                        &[&first, &second],
                    );
                }
                self.states[key].put = None;
            }
            self.states[key].confirmed = Some((revision, call));
        }
        Ok(())
    }

    /// A breach, unless other revisions for the assumed changes might avoid it.
    fn refuse(
        &self,
        kind: (&'static str, i64),
        calls: &[usize],
        lines: &[&str],
    ) -> Result<(), Stop> {
        if self.is_crowded { Err(Stop::Undecided) } else { breach(kind, calls, lines) }
    }

    /// Takes the oldest write with unknown outcome, if it can have this revision.
    fn take_spare(&mut self, key: usize, is_delete: bool, revision: i64) -> Option<usize> {
        let floors = &self.changes.operations.floors;
        let is_in_time = |call: &mut usize| floors[*call].is_none_or(|(floor, _)| floor < revision);
        self.spare.get_mut(&(key, is_delete))?.pop_if(is_in_time)
    }

    /// Assumes a change of the key after its last confirmed state, at revision `latest` or before.
    /// Returns false if none is possible.
    fn assume(&mut self, key: usize, is_delete: bool, latest: i64) -> bool {
        let after = self.states[key].confirmed.map_or(0, |(revision, _)| revision);
        let covered = self.covered.entry(key).or_insert_with(|| coverage(self.changes, key));
        let mut revision = latest;
        while revision > after {
            let before = &covered[..covered.partition_point(|(from, _)| *from <= revision)];
            if let Some((from, _)) = before.last().filter(|(_, to)| *to >= revision) {
                revision = from.saturating_sub(1);
            } else if self.assumed.contains(&revision) {
                let spare = self.spare.get(&(key, is_delete));
                self.is_crowded |= spare.is_some_and(|calls| !calls.is_empty());
                revision -= 1;
            } else if self.changes.by_revision.contains_key(&revision) {
                revision -= 1;
            } else {
                let Some(writer) = self.take_spare(key, is_delete, revision) else { break };
                self.assumed.insert(revision);
                self.evidence.push((revision, writer));
                return true;
            }
        }
        false
    }
}

/// Revisions for which a watch returned all events of the key, as ascending intervals.
fn coverage(changes: &Changes<'_>, key: usize) -> Vec<(i64, i64)> {
    let interval = |operation: &Operation| match operation {
        Operation::Poll { keys, from, events } if keys.contains(&key) => {
            Some((*from, events.last()?.revision))
        }
        _ => None,
    };
    let mut intervals: Vec<(i64, i64)> =
        changes.operations.all.iter().filter_map(interval).collect();
    intervals.sort_unstable();
    intervals.dedup_by(|next, kept| {
        let overlaps = next.0 <= kept.1;
        kept.1 = if overlaps { kept.1.max(next.1) } else { kept.1 };
        overlaps
    });
    intervals
}
