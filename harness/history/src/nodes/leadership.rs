//! Periods of leadership, as the nodes reported them.

use std::collections::BTreeMap;

use crate::{Nanos, NodeEvent, NodeId, NodeState, Note, Role};

/// A period in which a node reported itself as leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Leadership {
    /// The leader.
    pub node: NodeId,
    /// Term, ballot or view of the leadership.
    pub term: u64,
    /// Time of the first report.
    pub from: Nanos,
    /// Time at which the node reported another role or term, or went down. `None` if it led until
    /// the end of the record.
    pub until: Option<Nanos>,
}

/// Returns all leaderships, ordered by their beginning. O(events · log nodes).
///
/// Reports reach the record with a delay, so a short overlap of two leaderships proves nothing. Two
/// leaders in the same term do prove a violation. A report that arrives while its node is down may
/// come from the process that ended. Such a report counts only from the restart of the node, and
/// only if no newer report has arrived by then.
pub fn leaderships(events: &[NodeEvent]) -> Vec<Leadership> {
    let mut all: Vec<Leadership> = Vec::new();
    let mut leading: BTreeMap<NodeId, usize> = BTreeMap::new();
    // Nodes that are down, each with the term in which it leads according to reports that arrived
    // since it went down.
    let mut down: BTreeMap<NodeId, Option<u64>> = BTreeMap::new();
    for event in events {
        let (time, node, leads) = match event {
            NodeEvent::Note { time, node, note: Note::Role { role, term } } => {
                let leads = (*role == Role::Leader).then_some(*term);
                if let Some(reported) = down.get_mut(node) {
                    *reported = leads;
                    continue;
                }
                (*time, *node, leads)
            }
            NodeEvent::State { time, node, state: NodeState::Down, .. } => {
                down.insert(*node, None);
                (*time, *node, None)
            }
            NodeEvent::State { time, node, .. } => match down.remove(node) {
                Some(reported) => (*time, *node, reported),
                None => continue,
            },
            NodeEvent::Note { .. } => continue,
        };
        let before = leading.get(&node).copied();
        if before.is_some_and(|index| Some(all[index].term) == leads) {
            continue;
        }
        if let Some(index) = before {
            all[index].until = Some(time);
            leading.remove(&node);
        }
        if let Some(term) = leads {
            leading.insert(node, all.len());
            all.push(Leadership { node, term, from: time, until: None });
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leadership_ends_with_a_new_role_or_term_or_an_exit() {
        let reports = |time, node, role, term| NodeEvent::Note {
            time: Nanos(time),
            node: NodeId(node),
            note: Note::Role { role, term },
        };
        let state = |time, node, state| NodeEvent::State {
            time: Nanos(time),
            node: NodeId(node),
            state,
            asked: true,
            detail: String::new(),
        };
        let events = [
            reports(1, 1, Role::Leader, 1),
            reports(2, 2, Role::Follower, 1),
            reports(3, 1, Role::Leader, 1),
            state(4, 1, NodeState::Paused),
            reports(5, 2, Role::Leader, 2),
            reports(6, 1, Role::Follower, 2),
            reports(7, 2, Role::Leader, 3),
            state(8, 2, NodeState::Down),
            reports(9, 1, Role::Leader, 4),
            // A late report of the ended process. The next report replaces it before the restart.
            reports(9, 2, Role::Leader, 5),
            reports(10, 2, Role::Follower, 5),
            state(11, 2, NodeState::Running),
            reports(12, 2, Role::Leader, 6),
        ];
        let led = |node, term, from, until: Option<u64>| Leadership {
            node: NodeId(node),
            term,
            from: Nanos(from),
            until: until.map(Nanos),
        };
        let expected = [
            led(1, 1, 1, Some(6)),
            led(2, 2, 5, Some(7)),
            led(2, 3, 7, Some(8)),
            led(1, 4, 9, None),
            led(2, 6, 12, None),
        ];
        assert_eq!(leaderships(&events), expected);
    }
}
