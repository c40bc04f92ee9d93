//! States of each node over time, as intervals.

use tribunal_history::{Leadership, Nanos, NodeEvent, NodeId, NodeState, Record, leaderships};

use crate::text::{clean, counted};

/// Maximum number of nodes that are drawn.
pub(crate) const NODES_MAX: u16 = 15;

/// Number of characters of a group's name that fit beside a lane.
const GROUP_CHARS_MAX: usize = 8;

/// Beginning and end of an interval.
pub(crate) type Span = (Nanos, Nanos);

/// Intervals of one node. Each list is in order of time.
pub(crate) struct NodeLane {
    pub(crate) node: NodeId,
    pub(crate) group: Option<String>,
    pub(crate) starting: Vec<Span>,
    pub(crate) running: Vec<Span>,
    pub(crate) paused: Vec<Span>,
    pub(crate) down: Vec<Span>,
    /// Intervals in which the node reported itself as leader.
    pub(crate) leading: Vec<Span>,
    /// Whether any change of state was recorded.
    pub(crate) known: bool,
}

impl NodeLane {
    /// Lane of a node without recorded states.
    pub(crate) fn empty(node: NodeId) -> NodeLane {
        NodeLane {
            node,
            group: None,
            starting: Vec::new(),
            running: Vec::new(),
            paused: Vec::new(),
            down: Vec::new(),
            leading: Vec::new(),
            known: false,
        }
    }

    /// Name beside the lane, such as `router n2`. A long group loses its middle, because names such
    /// as `replicas-a` differ at the end.
    pub(crate) fn name(&self) -> String {
        let Some(group) = &self.group else { return self.node.to_string() };
        let mut letters: Vec<char> = group.chars().collect();
        if letters.len() > GROUP_CHARS_MAX {
            letters.drain(GROUP_CHARS_MAX - 2..letters.len() - 2);
            letters[GROUP_CHARS_MAX - 3] = '…';
        }
        format!("{} {}", String::from_iter(letters), self.node)
    }

    /// Text of the lane, such as `n2: down 1 time, 8.20 s in all; reported to lead 2 times`.
    pub(crate) fn describe(&self) -> String {
        if !self.known && self.leading.is_empty() {
            return format!("{}: no change was recorded", self.node);
        }
        let mut parts = Vec::new();
        for (spans, word) in [(&self.down, "down"), (&self.paused, "paused")] {
            if !spans.is_empty() {
                let all = spans.iter().fold(Nanos::ZERO, |sum, span| sum + span.1.since(span.0));
                let times = counted(spans.len() as u64, "time", "times");
                parts.push(format!("{word} {times}, {all} in all"));
            }
        }
        if !self.leading.is_empty() {
            let times = counted(self.leading.len() as u64, "time", "times");
            parts.push(format!("reported to lead {times}"));
        }
        if parts.is_empty() {
            parts.push("up throughout".into());
        }
        let group = self.group.as_ref().map(|name| format!(" ({name})")).unwrap_or_default();
        format!("{}{group}: {}", self.node, parts.join("; "))
    }
}

/// Lanes of the first [`NODES_MAX`] of `nodes` nodes, up to the time `end`. O(nodes · events).
pub(crate) fn node_lanes(record: &Record, nodes: u16, end: Nanos) -> Vec<NodeLane> {
    let mut lanes: Vec<_> =
        NodeId::all(nodes.min(NODES_MAX)).map(|node| lane(record, node, end)).collect();
    for Leadership { node, from, until, .. } in leaderships(&record.node_events) {
        if let Some(lane) = lanes.iter_mut().find(|lane| lane.node == node) {
            lane.leading.push((from, until.unwrap_or(end).max(from)));
        }
    }
    lanes
}

fn lane(record: &Record, node: NodeId, end: Nanos) -> NodeLane {
    let mut lane = NodeLane::empty(node);
    lane.group = record.test().group_name(node).map(|name| clean(name, 40));
    let mut current: Option<(Nanos, NodeState)> = None;
    for event in &record.node_events {
        match event {
            NodeEvent::State { time, node: changed, state, .. } if *changed == node => {
                let before = current.or_else(|| Some((Nanos::ZERO, implied_before(*state)?)));
                lane.close(before, *time);
                current = Some((*time, *state));
                lane.known = true;
            }
            NodeEvent::State { .. } | NodeEvent::Note { .. } => {}
        }
    }
    lane.close(current, end);
    lane
}

/// State that a node must have had before its first recorded change, if that is certain.
const fn implied_before(state: NodeState) -> Option<NodeState> {
    match state {
        NodeState::Down | NodeState::Paused => Some(NodeState::Running),
        NodeState::Starting | NodeState::Running => None,
    }
}

impl NodeLane {
    fn close(&mut self, span: Option<(Nanos, NodeState)>, until: Nanos) {
        let Some((from, state)) = span else { return };
        let spans = match state {
            NodeState::Starting => &mut self.starting,
            NodeState::Running => &mut self.running,
            NodeState::Paused => &mut self.paused,
            NodeState::Down => &mut self.down,
        };
        spans.push((from, until.max(from)));
    }
}

#[cfg(test)]
mod tests {
    use tribunal_history::{Note, Role};

    use super::*;

    #[test]
    fn a_crash_ends_running_and_leadership() {
        let (node, at) = (NodeId(1), Nanos::from_secs);
        let state = |time, state| NodeEvent::State {
            time,
            node,
            state,
            asked: true,
            detail: String::new(),
        };
        let role = |time, role| NodeEvent::Note { time, node, note: Note::Role { role, term: 1 } };
        let record = Record {
            node_events: vec![
                role(at(1), Role::Leader),
                state(at(5), NodeState::Down),
                state(at(7), NodeState::Running),
            ],
            ..Record::default()
        };
        let lanes = node_lanes(&record, 1, at(10));
        assert_eq!(lanes[0].leading, [(at(1), at(5))]);
        assert_eq!(lanes[0].running, [(at(0), at(5)), (at(7), at(10))]);
        assert_eq!(lanes[0].down, [(at(5), at(7))]);
        assert_eq!(lanes[0].describe(), "n1: down 1 time, 2.00 s in all; reported to lead 1 time");
    }
}
