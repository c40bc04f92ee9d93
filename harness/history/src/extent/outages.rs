//! Measures nodes that crashed or did not serve again.

use std::collections::BTreeMap;

use super::{Calls, Course, Extent, Symptom, ended};
use crate::{Call, NodeEvent, NodeId, NodeState, Phase, Record, Trial};

pub(super) fn exits(record: &Record) -> Option<Extent> {
    let (mut times, mut is_down) = (Vec::new(), BTreeMap::new());
    for event in &record.node_events {
        match event {
            NodeEvent::State { time, node, state: NodeState::Down, asked: false, .. } => {
                times.push(*time);
                is_down.insert(*node, true);
            }
            NodeEvent::State { node, state: NodeState::Running, .. } => {
                is_down.entry(*node).and_modify(|it| *it = false);
            }
            _ => {}
        }
    }
    Some(Extent {
        operations: None,
        from: Some(*times.first()?),
        until: times.last().copied(),
        course: if is_down.values().any(|it| *it) { Course::Lasting } else { Course::Passing },
        nodes: is_down.into_keys().collect(),
        symptom: Symptom::Exits(times.len() as u64),
        cases: Vec::new(),
    })
}

/// Operations since the last success of each node that had none after the last heal. If the finding
/// has `named` nodes, only they count, because followers may refuse by design.
pub(super) fn unserved(trial: &Trial, calls: &Calls<'_>, named: &[NodeId]) -> Option<Extent> {
    let healed = trial.phases.iter().find(|span| span.phase == Phase::Recovery)?.began;
    let asked = |call: &Call| calls.history.events().get(call.invoked as usize)?.node;
    let successes = calls.all.iter().filter(|call| call.result().is_some());
    let last: BTreeMap<_, _> = successes.map(|call| (asked(call), call)).collect();
    // Successes before the heal may have been dropped from memory.
    let is_whole = calls.history.dropped().is_none();
    let is_unserved = |call: &&Call| {
        call.result().is_none()
            && (is_whole || call.invoked_at >= healed)
            && call.node.is_some_and(|node| named.is_empty() || named.contains(&node))
            && last
                .get(&call.node)
                .is_none_or(|ok| ok.invoked_at < healed && ended(ok) < call.invoked_at)
    };
    let cases = calls.all.iter().filter(is_unserved).copied().collect();
    Extent::of(Symptom::Unserved, cases, Course::Lasting)
}
