//! Nodes among which a fault chooses its targets.

use std::collections::BTreeSet;

use tribunal_history::{
    FaultFamily, Group, NodeId, PartitionShape, PlannedFault, PlannedKind, Random, Roles, Targets,
    Topology,
};

/// Group within which the targets of a fault that names none are chosen. For targets that go beyond
/// one group, it is the union of all that may be hit.
pub(super) fn draw(
    planned: &PlannedFault,
    roles: &Roles,
    topology: &Topology,
    down: &BTreeSet<NodeId>,
    random: &mut Random,
) -> Group {
    let may_be_hit = |node: &NodeId| match is_of_clients(planned) {
        true => topology.serves(*node),
        false => topology.is_harmed(*node),
    };
    let mut pools = topology.quorums().to_vec();
    pools.iter_mut().for_each(|pool| pool.nodes.retain(may_be_hit));
    let mut groups: Vec<&Group> = pools.iter().filter(|pool| !pool.nodes.is_empty()).collect();
    let all =
        Group::new("", groups.iter().flat_map(|it| it.nodes.iter().copied()).collect::<Vec<_>>());
    let mut prefer = |suits: &dyn Fn(&Group) -> bool| {
        if groups.iter().any(|group| suits(group)) {
            groups.retain(|group| suits(group));
        }
    };
    prefer(&|group| group.nodes.iter().any(|node| !down.contains(node)));
    let needs_three = matches!(
        planned.kind,
        PlannedKind::Partition {
            shape: PartitionShape::Bridge | PartitionShape::MajoritiesRing,
            ..
        }
    );
    if needs_three {
        prefer(&|group| group.nodes.len() >= 3);
        prefer(&|group| group.votes);
    }
    match &planned.targets {
        Targets::Nodes(named) => prefer(&|group| named.iter().any(|it| group.nodes.contains(it))),
        Targets::All if !needs_three => return all,
        Targets::Turn(_) => return all,
        Targets::Leader | Targets::MajorityWithLeader => {
            prefer(&|group| group.leader(roles).is_some());
            // Only such a group can replace its leader.
            prefer(&|group| group.leader(roles).is_some() && group.nodes.len() > group.quorum());
        }
        Targets::Follower => {
            prefer(&|group| group.nodes.len() > 1 || group.leader(roles).is_none());
            prefer(&|group| group.leader(roles).is_some());
        }
        Targets::Majority => prefer(&|group| group.votes),
        Targets::One | Targets::Minority | Targets::All | Targets::Links(_) => {}
    }
    random.pick(&groups).map_or(all, |group| (*group).clone())
}

/// Whether the fault is on the links of clients, which only serving nodes have.
fn is_of_clients(planned: &PlannedFault) -> bool {
    planned.family == FaultFamily::Client
        || matches!(planned.kind, PlannedKind::ClientPacket { .. })
}

/// Largest number of nodes that count as a minority of this group.
pub(super) const fn minority(group: &Group) -> usize {
    if group.votes { group.nodes.len().saturating_sub(1) / 2 } else { group.nodes.len() / 2 }
}

/// Nodes that go with a minority of `group` to the smaller side of a partition. Without them, no
/// client would reach a stale leader behind routers.
pub(super) fn companions(group: &Group, topology: &Topology, random: &mut Random) -> Vec<NodeId> {
    let mut all = Vec::new();
    for other in topology.groups().iter().filter(|it| !group.serves && it.serves && it.harmed) {
        let mut nodes = other.nodes.clone();
        random.shuffle(&mut nodes);
        all.extend(nodes.into_iter().take(minority(other)));
    }
    all
}
