//! Roles of the nodes that a fault has hit.

use tribunal_engine::hit_nodes;
use tribunal_history::{
    Fault, FaultRecord, Link, LinkEnd, NodeId, PartitionShape, PlannedKind, Targets, Topology,
};

#[derive(Default)]
pub(super) struct Hit {
    /// Empty for links that do not surround any nodes.
    pub(super) nodes: Vec<NodeId>,
    /// Targets that choose nodes with the same roles in another run.
    pub(super) role: Option<Targets>,
}

impl Hit {
    pub(super) fn of(record: &FaultRecord, topology: &Topology) -> Hit {
        let count = topology.nodes();
        let Some(fault) = &record.resolved else { return Hit::default() };
        let nodes = hit_nodes(fault, count);
        if !surrounds(fault, &nodes, count) {
            return Hit::default();
        }
        let group = nodes.first().and_then(|node| topology.group_of(*node));
        let group =
            group.filter(|it| it.harmed && nodes.iter().all(|node| it.nodes.contains(node)));
        let shape = match record.planned.kind {
            PlannedKind::Partition { shape, .. } => Some(shape),
            _ => None,
        };
        let role = group.and_then(|group| {
            let has_leader = nodes.contains(&group.leader(record.observed.as_ref()?)?);
            match (shape, nodes.len(), has_leader) {
                (Some(PartitionShape::Bridge | PartitionShape::MajoritiesRing), ..) => None,
                (Some(PartitionShape::Halves), _, true) | (_, 1, true) => Some(Targets::Leader),
                (_, 1, false) => Some(Targets::Follower),
                (None, hit, true) if hit == group.quorum() => Some(Targets::MajorityWithLeader),
                _ => None,
            }
        });
        Hit { nodes, role }
    }
}

/// Whether a fault of links between nodes has one from each of these nodes to each other node, in
/// either direction.
fn surrounds(fault: &Fault, nodes: &[NodeId], count: u16) -> bool {
    let is_of_clients = |link: &Link| [link.from, link.to].contains(&LinkEnd::Harness);
    let has_link = |one, other| fault.links.iter().any(|it| it.touches(one) && it.touches(other));
    let mut others = NodeId::all(count).filter(|node| !nodes.contains(node));
    fault.links.iter().all(is_of_clients)
        || others.all(|other| nodes.iter().all(|node| has_link(*node, other)))
}
