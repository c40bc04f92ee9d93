//! Targets that follow from a fault's event, or from other faults.

use std::collections::BTreeSet;

use tribunal_history::{
    Direction, Fault, FaultFamily, FaultId, Link, NodeId, PartitionShape, Place, PlannedKind,
    Roles, Targets,
};

use super::{FaultEntry, FaultTracker};

impl FaultTracker {
    /// Whether the node may be harmed, and is in the fault's group.
    pub(super) fn may_hit(&self, entry: &FaultEntry, node: NodeId) -> bool {
        let group = self.topology.group_of(node);
        group.is_some_and(|it| {
            let is_of_clients = entry.record.planned.family == FaultFamily::Client;
            let is_open = if is_of_clients { it.serves } else { it.harmed };
            is_open && entry.aim.group.as_ref().is_none_or(|name| *name == it.name)
        })
    }

    /// Named targets of a fault with this place.
    ///
    /// # Errors
    /// If no node is there.
    pub(super) fn targets_at(
        &self,
        entry: &FaultEntry,
        place: Place,
        roles: &Roles,
    ) -> Result<Targets, String> {
        let event = entry.start.as_ref().and_then(|wait| wait.event);
        let node: Vec<NodeId> = event.iter().map(|it| it.node).collect();
        let peer = || match event.and_then(|it| it.peer) {
            Some(peer) => vec![peer],
            None => self.others(entry, &node, roles),
        };
        let mut nodes = match place {
            Place::SameAs(id) => self.nodes_of(id)?,
            Place::OtherThan(id) => self.others(entry, &self.nodes_of(id)?, roles),
            Place::Peer => peer(),
            Place::Link => match (node.first(), peer().first()) {
                (Some(node), Some(peer)) => return Ok(links(entry, *node, *peer)),
                _ => Vec::new(),
            },
            _ => node.clone(),
        };
        nodes.retain(|node| self.may_hit(entry, *node));
        named(entry, nodes).ok_or_else(|| "its place has no node that it may harm".to_owned())
    }

    /// Named targets among the nodes that are up, whether or not a majority remains.
    pub(super) fn targets_besides(
        &self,
        entry: &FaultEntry,
        down: &BTreeSet<NodeId>,
        roles: &Roles,
    ) -> Option<Targets> {
        let is_free = !matches!(entry.record.planned.targets, Targets::Turn(_));
        let down: Vec<NodeId> = down.iter().copied().collect();
        named(entry, self.others(entry, &down, roles)).filter(|_| is_free)
    }

    fn nodes_of(&self, id: FaultId) -> Result<Vec<NodeId>, String> {
        let fault = self.entry(id).and_then(|other| other.record.resolved.as_ref());
        let nodes = fault.map(|fault| hit_nodes(fault, self.nodes));
        nodes.ok_or_else(|| format!("fault {id} was not installed"))
    }

    /// Nodes outside `taken`, as many and with the roles that the fault's targets ask for.
    fn others(&self, entry: &FaultEntry, taken: &[NodeId], roles: &Roles) -> Vec<NodeId> {
        let planned = &entry.record.planned;
        let mut free: Vec<_> =
            NodeId::all(self.nodes).filter(|it| self.may_hit(entry, *it)).collect();
        let count = match planned.targets {
            Targets::All => free.len(),
            Targets::Majority | Targets::MajorityWithLeader => free.len() / 2 + 1,
            Targets::Minority => (free.len().saturating_sub(1) / 2).max(1),
            _ => 1,
        };
        free.retain(|node| !taken.contains(node));
        let seed = self.seed.child("nemesis").child_at("others", u64::from(planned.id.0));
        seed.random().shuffle(&mut free);
        // Another fault of a node that is stopped would change nothing.
        let stopped = self.stopped_nodes();
        if free.iter().filter(|node| !stopped.contains(node)).count() >= count {
            free.retain(|node| !stopped.contains(node));
        }
        let leaders = self.topology.leaders(roles);
        match planned.targets {
            Targets::Follower => free.retain(|node| !leaders.contains(node)),
            Targets::Leader | Targets::MajorityWithLeader => {
                if let Some(at) = free.iter().position(|node| leaders.contains(node)) {
                    free.swap(0, at);
                }
            }
            _ => {}
        }
        free.truncate(count);
        free
    }
}

/// Nodes of a fault in a cluster of this size. For links, those that most of them touch; of two
/// equal sides, the one with the first node.
pub fn hit_nodes(fault: &Fault, nodes: u16) -> Vec<NodeId> {
    if fault.links.is_empty() {
        return fault.nodes.clone();
    }
    let touching = |node: NodeId| fault.links.iter().filter(|link| link.touches(node)).count();
    let most = NodeId::all(nodes).map(touching).max();
    let mut hit: Vec<_> = NodeId::all(nodes).filter(|it| Some(touching(*it)) == most).collect();
    if hit.len() == usize::from(nodes) {
        hit.retain(|node| !fault.severed().contains(&Link::between(NodeId(1), *node)));
    }
    hit
}

/// These nodes as targets; only the first for a cut around one node.
fn named(entry: &FaultEntry, mut nodes: Vec<NodeId>) -> Option<Targets> {
    if let PlannedKind::Partition { shape, .. } = entry.record.planned.kind
        && shape != PartitionShape::Halves
    {
        nodes.truncate(1);
    }
    (!nodes.is_empty()).then_some(Targets::Nodes(nodes))
}

fn links(entry: &FaultEntry, node: NodeId, peer: NodeId) -> Targets {
    let direction = match entry.record.planned.kind {
        PlannedKind::Partition { shape: PartitionShape::OneWay(direction), .. } => Some(direction),
        PlannedKind::Packet { direction, .. } => direction,
        _ => None,
    };
    let (outbound, inbound) = (Link::between(node, peer), Link::between(peer, node));
    Targets::Links(match direction {
        Some(Direction::Outbound) => vec![outbound],
        Some(Direction::Inbound) => vec![inbound],
        None => vec![outbound, inbound],
    })
}
