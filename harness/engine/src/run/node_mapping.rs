//! Mapping of node names for a replayed run whose leaders change at other times.
//!
//! A stored run names nodes because of their roles at the time. When the run is replayed, other
//! nodes may lead. Nodes are interchangeable, so the current leader takes the place of the original
//! leader and vice versa. Operations and faults use this mapping.

use tribunal_history::{Link, LinkEnd, Nanos, NodeId, PlannedFault, Targets};
use tribunal_nemesis::LeaderInterval;

/// An election at most this long before the original run's next election counts as that next
/// election.
const LEADER_TOLERANCE: Nanos = Nanos::from_millis(500);

/// Mapping from nodes of the original run to current nodes.
#[derive(Clone, Debug)]
pub(super) struct NodeMapping {
    /// Leaders of the original run, each with the start of its leadership, measured from the start
    /// of the load.
    leaders: Vec<(Nanos, NodeId)>,
    /// Current node for each node of the original run, by slot.
    current_nodes: Vec<NodeId>,
    /// Number of leader changes handled so far.
    seen: usize,
}

impl NodeMapping {
    /// Creates a mapping that maps each node to itself.
    pub(super) fn new(leaders: Vec<(Nanos, NodeId)>, nodes: u16) -> NodeMapping {
        NodeMapping { leaders, current_nodes: NodeId::all(nodes).collect(), seen: 0 }
    }

    /// Handles the leader changes since the last call.
    pub(super) fn update(&mut self, load: Option<Nanos>, intervals: &[LeaderInterval]) {
        while let Some(interval) = intervals.get(self.seen) {
            self.seen += 1;
            let at = load.map_or(Nanos::ZERO, |load| interval.from.since(load));
            self.replace_leader(at, interval.node);
        }
    }

    /// Swaps a new leader into the place of the original run's leader at that time.
    fn replace_leader(&mut self, at: Nanos, node: NodeId) {
        let due = self.leaders.iter().rev().find(|(from, _)| *from <= at + LEADER_TOLERANCE);
        let Some((_, original)) = due.or(self.leaders.first()) else { return };
        let other = self.current_nodes.iter().position(|part| *part == node);
        if let Some(other) = other.filter(|_| original.slot() < self.current_nodes.len()) {
            self.current_nodes.swap(original.slot(), other);
        }
    }

    /// Current node for this node of the original run.
    pub(super) fn of(&self, node: NodeId) -> NodeId {
        self.current_nodes.get(node.slot()).copied().unwrap_or(node)
    }

    /// Same fault with its target nodes mapped.
    pub(super) fn of_fault(&self, planned: &PlannedFault) -> PlannedFault {
        let end = |end: LinkEnd| match end {
            LinkEnd::Node(node) => LinkEnd::Node(self.of(node)),
            LinkEnd::Harness => LinkEnd::Harness,
        };
        let link = |link: &Link| Link { from: end(link.from), to: end(link.to) };
        let targets = match &planned.targets {
            Targets::Nodes(nodes) => {
                Targets::Nodes(nodes.iter().map(|node| self.of(*node)).collect::<Vec<_>>())
            }
            Targets::Links(links) => Targets::Links(links.iter().map(link).collect::<Vec<_>>()),
            by_role => by_role.clone(),
        };
        PlannedFault { targets, ..planned.clone() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tribunal_history::{At, FaultFamily, FaultId, PlannedKind};

    fn leads(node: u16, from: u64) -> LeaderInterval {
        let from = Nanos::from_millis(from);
        LeaderInterval { node: NodeId(node), term: from.0, from, until: None }
    }

    fn node_mapping() -> NodeMapping {
        // n3 led from 0.7 s, n5 from 3 s.
        let leaders = [(700, 3), (3_000, 5)];
        let leaders = leaders.map(|(at, node)| (Nanos::from_millis(at), NodeId(node)));
        NodeMapping::new(leaders.into(), 5)
    }

    fn current_nodes(node_mapping: &NodeMapping) -> [u16; 5] {
        [1, 2, 3, 4, 5].map(|node| node_mapping.of(NodeId(node)).0)
    }

    #[test]
    fn a_leader_takes_the_place_of_the_original_leader() {
        let mut node_mapping = node_mapping();
        let load = Some(Nanos::from_millis(100));
        assert_eq!(current_nodes(&node_mapping), [1, 2, 3, 4, 5]);
        node_mapping.update(load, &[leads(1, 900)]);
        assert_eq!(current_nodes(&node_mapping), [3, 2, 1, 4, 5]);
        // n2 is elected shortly before the original run elected n5, so n2 takes the place of n5; n1
        // keeps the place of n3.
        let both = [leads(1, 900), leads(2, 2_700)];
        node_mapping.update(load, &both);
        assert_eq!(current_nodes(&node_mapping), [3, 5, 1, 4, 2]);
        node_mapping.update(load, &both);
        assert_eq!(
            current_nodes(&node_mapping),
            [3, 5, 1, 4, 2],
            "each leader change is handled once"
        );
    }

    #[test]
    fn an_early_leader_takes_the_place_of_the_first_one() {
        let mut node_mapping = node_mapping();
        node_mapping.update(None, &[leads(4, 50)]);
        assert_eq!(current_nodes(&node_mapping), [1, 2, 4, 3, 5]);
        let mut without_leaders = NodeMapping::new(Vec::new(), 5);
        without_leaders.update(None, &[leads(4, 50)]);
        assert_eq!(current_nodes(&without_leaders), [1, 2, 3, 4, 5]);
        assert_eq!(without_leaders.of(NodeId(9)), NodeId(9));
    }

    #[test]
    fn fault_targets_are_mapped() {
        let mut node_mapping = node_mapping();
        node_mapping.update(None, &[leads(1, 900)]);
        let fault = |targets| PlannedFault {
            id: FaultId(1),
            family: FaultFamily::Kill,
            kind: PlannedKind::Kill,
            targets,
            at: At::Time(Nanos::ZERO),
            lasts: None,
        };
        let mapped = |targets| node_mapping.of_fault(&fault(targets)).targets;
        let nodes = Targets::Nodes(vec![NodeId(3), NodeId(4)]);
        assert_eq!(mapped(nodes), Targets::Nodes(vec![NodeId(1), NodeId(4)]));
        let links = vec![Link::between(NodeId(3), NodeId(1)), Link::replies(NodeId(3))];
        let others = vec![Link::between(NodeId(1), NodeId(3)), Link::replies(NodeId(1))];
        assert_eq!(mapped(Targets::Links(links)), Targets::Links(others));
        assert_eq!(mapped(Targets::Leader), Targets::Leader, "role targets need no mapping");
    }
}
