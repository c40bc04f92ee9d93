//! Offsets that consumers commit, and that the log lists as committed.
//!
//! Only the last list of a partition is judged, so a later commit hides a forgotten one. `broker`
//! therefore replaces no commit that it has not seen in a list.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::{Call, Value, ValueId};

use super::class::{Case, Class, Tallies};
use super::slots::Slots;
use super::steps::Steps;
use crate::accounting::key_calls::{is_fail, is_ok};
use crate::accounting::unknown_reason::UnknownReason;

const FORM: &str = "[[partition offset] …]";

/// Offset that a call commits or lists.
#[derive(Clone, Copy)]
pub(super) struct Committed {
    pub call: u32,
    pub partition: u32,
    /// `i64::MIN` if a list lacks a partition that it was asked for.
    pub offset: i64,
    pub is_listed: bool,
}

impl Steps<'_> {
    /// Reads the offsets of the step `commit` of a transaction.
    pub(super) fn read_commit_step(
        &mut self,
        (number, call): (u32, &Call),
        list: Option<&ValueId>,
    ) -> Result<(), UnknownReason> {
        let wanted = "a step [\"commit\" [[partition offset] …]]";
        let offsets = list.and_then(|list| self.offsets_in(*list));
        let offsets = offsets.ok_or_else(|| self.key_calls.bad_argument(call, wanted))?;
        for (name, offset) in offsets.into_iter().filter(|_| !is_fail(call)) {
            let partition = self.partition(name)?;
            self.committed.push(Committed { call: number, partition, offset, is_listed: false });
        }
        Ok(())
    }

    /// Reads a `commit`, or with `is_listed` a `committed`.
    pub(super) fn read_committed(
        &mut self,
        (number, call): (u32, &Call),
        is_listed: bool,
    ) -> Result<(), UnknownReason> {
        let list = if is_listed { call.result() } else { Some(call.argument) };
        let Some(list) = list.filter(|_| !is_fail(call)) else { return Ok(()) };
        let mut offsets = self.offsets_in(list).ok_or_else(|| match is_listed {
            true => self.key_calls.bad_result(call, FORM),
            false => self.key_calls.bad_argument(call, FORM),
        })?;
        if is_listed {
            // The name "3" in a JSON object is read as 3.
            let values = self.key_calls.values();
            let plain = |name| match values.get(name) {
                Value::Int(number) => Value::text(number.to_string()),
                other => other,
            };
            let listed: BTreeSet<Value> = offsets.iter().map(|(name, _)| plain(*name)).collect();
            let asked = values.list(call.argument).unwrap_or_default().iter().copied();
            let lacking = asked.filter(|name| !listed.contains(&plain(*name)));
            offsets.extend(lacking.map(|name| (name, i64::MIN)));
        }
        for (name, offset) in offsets {
            let partition = self.partition(name)?;
            self.committed.push(Committed { call: number, partition, offset, is_listed });
        }
        Ok(())
    }
}

/// Counts the listed offsets from which a consumer would skip a message that nobody has committed,
/// and those that are older than an acknowledged commit. Returns the calls of unknown outcome
/// without whose commits a listed offset would be of the first kind. O(n log n).
pub(super) fn judge_committed(steps: &Steps<'_>, slots: &Slots, tallies: &mut Tallies) -> Vec<u32> {
    // For each partition, the second highest commit that has begun.
    let (mut second, mut needed) = (vec![None; steps.partitions.len()], Vec::new());
    let mut events = Vec::new();
    for it in &steps.committed {
        let call = steps.call(it.call);
        events.push((call.invoked, false, it));
        events.extend(is_ok(call).then_some((call.completed, true, it)));
    }
    events.sort_by_key(|event| event.0);
    // For each partition, the highest commit that has begun and the highest acknowledged offset.
    let mut highest = vec![(None::<(i64, u32)>, i64::MIN); steps.partitions.len()];
    for (_, is_end, &Committed { call, partition, offset, is_listed }) in events {
        let (begun, acknowledged) = &mut highest[partition as usize];
        match (is_listed, is_end) {
            (false, false) => {
                let lower = Some((offset, call)).min(*begun);
                second[partition as usize] = lower.max(second[partition as usize]);
                *begun = Some((offset, call)).max(*begun);
            }
            (false, true) => *acknowledged = offset.max(*acknowledged),
            (true, false) if offset < *acknowledged => tallies.add(Class::CommittedBehind),
            (true, false) => {}
            (true, true) => {
                let skipped = |commit: Option<(i64, u32)>| {
                    let next = commit.map_or(i64::MIN, |(offset, _)| offset.saturating_add(1));
                    slots.first_from(partition, next).filter(|it| it.offset < offset)
                };
                if let Some(slot) = skipped(*begun) {
                    let case =
                        Case::Ahead { offset, commit: *begun, skipped: slot.sighting(steps) };
                    tallies.enter(Class::CommittedAhead, partition, call, case);
                } else if skipped(second[partition as usize]).is_some() {
                    needed.extend(begun.map(|it| it.1).filter(|it| !is_ok(steps.call(*it))));
                }
            }
        }
    }
    needed
}

/// Partitions whose last list is below every commit that can be in force, each with the call of
/// an acknowledged one. A commit may replace a higher one, and one of unknown outcome may take
/// effect at any time. O(n log n).
pub(super) fn unlisted_commits(steps: &Steps<'_>) -> BTreeMap<u32, u32> {
    let lists = steps.committed.iter().filter(|it| it.is_listed);
    let mut last_lists = BTreeMap::new();
    last_lists.extend(lists.map(|it| (it.partition, it)));
    let commits = steps.committed.iter().filter(|it| !it.is_listed);
    let commits = commits.filter_map(|it| Some((it, *last_lists.get(&it.partition)?)));
    let precedes = |one: u32, other: u32| {
        is_ok(steps.call(one)) && steps.call(one).completed < steps.call(other).invoked
    };
    let mut due = BTreeMap::new();
    for (commit, _) in commits.clone().filter(|(commit, list)| precedes(commit.call, list.call)) {
        due.insert(commit.partition, commit.call);
    }
    for (commit, list) in commits {
        let is_replaced = due.get(&commit.partition).is_some_and(|it| precedes(commit.call, *it));
        if commit.offset <= list.offset && !is_replaced && !precedes(list.call, commit.call) {
            due.remove(&commit.partition);
        }
    }
    due
}
