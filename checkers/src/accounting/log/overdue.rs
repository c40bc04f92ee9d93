//! Messages and commits that no node served, although a run waited for them.
//!
//! A history cannot tell a late message from a lost one. A run can, because it has a recovery limit.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::{Nanos, NodeId};

use super::class::{Case, Class, Tallies};
use super::committed_offsets::unlisted_commits;
use super::contents::Contents;
use super::steps::{Origin, Steps};
use crate::accounting::key_calls::is_ok;

/// Answered calls from the time at which everything had to be served.
struct LateCalls<'a, 'b> {
    steps: &'a Steps<'b>,
    since: Nanos,
    /// Nodes that answered one of them.
    nodes: BTreeSet<Option<NodeId>>,
}

/// Counts what was acknowledged before `since`, and what every node that answers has denied since.
/// O(n log n).
pub(super) fn overdue(steps: &Steps<'_>, contents: &Contents, since: Nanos) -> Tallies {
    let mut late = LateCalls { steps, since, nodes: BTreeSet::new() };
    let calls = (0..steps.ended.len() as u32).filter(|call| late.has(*call));
    late.nodes = calls.map(|call| steps.call(call).node).collect();
    let mut tallies = Tallies::default();
    late.count_messages(contents, &mut tallies);
    late.count_commits(&mut tallies);
    tallies
}

impl LateCalls<'_, '_> {
    fn has(&self, call: u32) -> bool {
        is_ok(self.steps.call(call)) && self.steps.call(call).invoked_at >= self.since
    }

    fn is_due(&self, call: u32) -> bool {
        let call = self.steps.call(call);
        is_ok(call) && call.completed_at < Some(self.since)
    }

    fn count_messages(&self, contents: &Contents, tallies: &mut Tallies) {
        let steps = self.steps;
        // For each partition and node, the lowest offset from which a poll got nothing.
        let mut ends: BTreeMap<u32, BTreeMap<Option<NodeId>, (i64, u32)>> = BTreeMap::new();
        let mut served = BTreeSet::new();
        for (call, batch) in steps.batches().filter(|(call, _)| self.has(*call)) {
            let messages = &steps.polled[batch.messages.clone()];
            served.extend(messages.iter().map(|message| (batch.partition, message.value)));
            let from = match batch.origin {
                Origin::Start if messages.is_empty() => i64::MIN,
                Origin::Offset(offset) if messages.is_empty() => offset,
                _ => continue,
            };
            let of_node = ends.entry(batch.partition).or_default().entry(steps.call(call).node);
            let end = of_node.or_insert((from, call));
            *end = if from <= end.0 { (from, call) } else { *end };
        }
        let furthest = |(partition, ends): (u32, BTreeMap<_, (i64, u32)>)| {
            let is_of_all = ends.len() == self.nodes.len();
            Some((partition, ends.into_values().max().filter(|_| is_of_all)?))
        };
        let ends: BTreeMap<u32, (i64, u32)> = ends.into_iter().filter_map(furthest).collect();
        for (send, (sent, offset)) in (0..).zip(steps.sends.iter().zip(&contents.offsets)) {
            if let Some((end, poll)) = ends.get(&sent.partition)
                && self.is_due(sent.call)
                && !steps.may_be_removed(sent)
                && offset.is_none_or(|offset| offset >= *end)
                && !served.contains(&(sent.partition, sent.value))
            {
                tallies.enter(Class::LostWrite, sent.partition, *poll, Case::Unserved { send });
            }
        }
    }

    fn count_commits(&self, tallies: &mut Tallies) {
        let steps = self.steps;
        // For each partition, the last list of each node.
        let mut lists: BTreeMap<u32, BTreeMap<Option<NodeId>, u32>> = BTreeMap::new();
        for list in steps.committed.iter().filter(|it| it.is_listed && self.has(it.call)) {
            lists.entry(list.partition).or_default().insert(steps.call(list.call).node, list.call);
        }
        for (partition, commit) in unlisted_commits(steps) {
            let lists = lists.get(&partition).filter(|it| it.len() == self.nodes.len());
            if let Some(last) = lists.and_then(|it| it.values().max())
                && self.is_due(commit)
            {
                tallies.enter(Class::LostWrite, partition, *last, Case::Unlisted { commit });
            }
        }
    }
}
