//! Tracks the leaders of the cluster over time.

use tribunal_cluster::DriverEvent;
use tribunal_history::{Nanos, NodeId, NodeRole, NodeState, Note, Role, Roles};

/// Maximum number of intervals to keep; further changes of leader are only counted.
const INTERVALS_MAX: usize = 100_000;

/// Period in which one node led one term, as far as the controller knew.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaderInterval {
    /// The leader.
    pub node: NodeId,
    /// Term of the leader.
    pub term: u64,
    /// Start of the period.
    pub from: Nanos,
    /// End of the period; `None` if the node still leads.
    pub until: Option<Nanos>,
}

/// Determines the leader from the reports of the nodes.
///
/// The leader is the running node that claims leadership in the highest term. Reports may be late
/// or lost, so the result may be wrong. Use it only to choose targets and to draw diagrams.
#[derive(Clone, Debug)]
pub struct LeaderTracker {
    roles: Roles,
    /// Current leader with its term.
    leads: Option<(NodeId, u64)>,
    intervals: Vec<LeaderInterval>,
    dropped: u64,
}

impl LeaderTracker {
    /// Creates a tracker for `nodes` nodes of which nothing is known.
    pub fn new(nodes: u16) -> LeaderTracker {
        LeaderTracker {
            roles: Roles::unknown(nodes),
            leads: None,
            intervals: Vec::new(),
            dropped: 0,
        }
    }

    /// Processes an event. Events other than roles and states of nodes have no effect. O(nodes).
    pub fn fold(&mut self, now: Nanos, event: &DriverEvent) {
        match event {
            DriverEvent::Note { node, note: Note::Role { role, term } } => {
                self.said(now, *node, *role, *term);
            }
            DriverEvent::Node { node, state, .. } => self.became(now, *node, *state),
            DriverEvent::Roles(observed) => self.observed(now, observed),
            _ => {}
        }
    }

    /// Records that a node reported a new role.
    pub fn said(&mut self, now: Nanos, node: NodeId, role: Role, term: u64) {
        if let Some(known) = self.entry(node) {
            known.role = Some(role);
            known.term = term;
            self.update_leader(now);
        }
    }

    /// Records that a node changed its state. A node that is down or starting has no role. A paused
    /// node keeps its role, but does not count as leader until it continues.
    pub fn became(&mut self, now: Nanos, node: NodeId, state: NodeState) {
        if let Some(known) = self.entry(node) {
            known.up = state == NodeState::Running;
            if matches!(state, NodeState::Down | NodeState::Starting) {
                known.role = None;
            }
            self.update_leader(now);
        }
    }

    /// Records the roles after a query of all nodes. A node that did not answer has no known role.
    pub fn observed(&mut self, now: Nanos, observed: &Roles) {
        for answer in &observed.nodes {
            if let Some(known) = self.entry(answer.node) {
                *known = *answer;
            }
        }
        self.update_leader(now);
    }

    /// Roles as currently known.
    pub const fn roles(&self) -> &Roles {
        &self.roles
    }

    /// Periods of leadership in order; at most 100,000.
    pub fn intervals(&self) -> &[LeaderInterval] {
        &self.intervals
    }

    /// Number of periods that [`LeaderTracker::intervals`] leaves out because of its limit.
    pub const fn dropped(&self) -> u64 {
        self.dropped
    }

    fn entry(&mut self, node: NodeId) -> Option<&mut NodeRole> {
        self.roles.nodes.iter_mut().find(|known| known.node == node)
    }

    /// Ends the current period if the leader has changed, and starts the next one.
    fn update_leader(&mut self, now: Nanos) {
        let leader = self.roles.leader();
        let entry = self.roles.nodes.iter().find(|known| Some(known.node) == leader);
        let leads = entry.map(|known| (known.node, known.term));
        if leads == self.leads {
            return;
        }
        self.leads = leads;
        if let Some(open) = self.intervals.last_mut().filter(|last| last.until.is_none()) {
            open.until = Some(now);
        }
        let Some((node, term)) = leads else { return };
        if self.intervals.len() < INTERVALS_MAX {
            self.intervals.push(LeaderInterval { node, term, from: now, until: None });
        } else {
            self.dropped += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn interval(node: u16, term: u64, from: u64, until: Option<u64>) -> LeaderInterval {
        LeaderInterval { node: NodeId(node), term, from: Nanos(from), until: until.map(Nanos) }
    }

    fn note(node: u16, role: Role, term: u64) -> DriverEvent {
        DriverEvent::Note { node: NodeId(node), note: Note::Role { role, term } }
    }

    fn state(node: u16, state: NodeState) -> DriverEvent {
        let cause = tribunal_cluster::Cause::Asked;
        DriverEvent::Node { node: NodeId(node), state, cause, detail: String::new() }
    }

    #[test]
    fn the_running_claimant_of_the_highest_term_leads() {
        let mut tracker = LeaderTracker::new(3);
        let driver_events = [
            (1, state(1, NodeState::Running)),
            (1, state(2, NodeState::Running)),
            (2, note(1, Role::Leader, 1)),
            // A claim of an older term changes nothing; a claim of a newer term changes the leader.
            (3, note(2, Role::Leader, 0)),
            (4, note(2, Role::Leader, 5)),
            (5, state(2, NodeState::Paused)),
            (6, state(2, NodeState::Running)),
            (7, state(2, NodeState::Down)),
            (8, note(1, Role::Follower, 5)),
            (9, state(9, NodeState::Running)),
            (9, note(0, Role::Leader, 99)),
        ];
        for (time, event) in &driver_events {
            tracker.fold(Nanos(*time), event);
        }
        assert_eq!(tracker.roles().leader(), None);
        assert_eq!(
            tracker.intervals(),
            [
                interval(1, 1, 2, Some(4)),
                interval(2, 5, 4, Some(5)),
                interval(1, 1, 5, Some(6)),
                interval(2, 5, 6, Some(7)),
                interval(1, 1, 7, Some(8)),
            ]
        );
        assert_eq!(tracker.dropped(), 0);
    }

    #[test]
    fn an_observation_replaces_earlier_reports() {
        let mut tracker = LeaderTracker::new(2);
        tracker.fold(Nanos(1), &state(1, NodeState::Running));
        tracker.fold(Nanos(1), &note(1, Role::Leader, 3));
        let silent = NodeRole { node: NodeId(1), role: None, term: 0, up: true };
        let leader = NodeRole { node: NodeId(2), role: Some(Role::Leader), term: 4, up: true };
        tracker.fold(Nanos(2), &DriverEvent::Roles(Roles { nodes: vec![silent, leader] }));
        assert_eq!(tracker.roles().leader(), Some(NodeId(2)));
        assert_eq!(tracker.intervals(), [interval(1, 3, 1, Some(2)), interval(2, 4, 2, None)]);
    }
}
