//! Cut of a leader that clients reach only through proxies.
//!
//! A partition leaves the links of clients open, so that they can still use a deposed leader. A cut
//! that also took that leader from the proxies would hide what it does then.

use tribunal_history::{Group, Link, NodeId, Random, Roles, Topology};

/// Links between a leader behind proxies and all nodes but the proxies. `None` if there is no such
/// leader, or if only a proxy could notice its loss.
pub(super) fn cut_of_leader(
    topology: &Topology,
    roles: &Roles,
    random: &mut Random,
) -> Option<Vec<Link>> {
    let (front, back): (Vec<&Group>, Vec<&Group>) =
        topology.groups().iter().partition(|group| group.serves);
    if front.iter().any(|group| group.holds_state()) {
        return None;
    }
    let back: Vec<NodeId> = back.iter().flat_map(|group| group.nodes.clone()).collect();
    let leader_of = |set: &Group| {
        let has_arbiter = set.votes || back.iter().any(|node| !set.nodes.contains(node));
        let can_go = |it: &NodeId| topology.is_harmed(*it) && topology.can_lose(*it);
        set.leader(roles).filter(|it| has_arbiter && can_go(it))
    };
    let leaders: Vec<NodeId> = topology.replica_sets().iter().filter_map(leader_of).collect();
    let leader = *random.pick(&leaders)?;
    let others = back.into_iter().filter(|node| *node != leader);
    Some(others.flat_map(|it| [Link::between(leader, it), Link::between(it, leader)]).collect())
}

#[cfg(test)]
mod tests {
    use tribunal_history::{NodeRole, Role, Seed};

    use super::*;

    /// The cut of a pair n1 and n2 that n1 leads, before these single nodes.
    fn cut_beside(others: &[&str]) -> Option<Vec<Link>> {
        let mut pair = Group::new("pair", vec![NodeId(1), NodeId(2)]);
        (pair.votes, pair.serves) = (false, false);
        let mut groups = vec![pair];
        for (name, number) in others.iter().zip(3..) {
            let mut group = Group::new(name, vec![NodeId(number)]);
            (group.votes, group.has_roles) = (*name != "proxy", false);
            group.serves = *name != "sentinel";
            groups.push(group);
        }
        let leader = NodeRole { node: NodeId(1), role: Some(Role::Leader), term: 0, up: true };
        let roles = Roles { nodes: vec![leader] };
        cut_of_leader(&Topology::new(groups).unwrap(), &roles, &mut Seed(1).random())
    }

    #[test]
    fn a_proxy_still_reaches_the_leader_if_another_node_decides() {
        let links = [(1, 2), (2, 1), (1, 3), (3, 1)];
        let links = links.map(|(from, to)| Link::between(NodeId(from), NodeId(to)));
        assert_eq!(cut_beside(&["sentinel", "proxy"]), Some(links.to_vec()));
        assert_eq!(cut_beside(&["proxy"]), None);
        assert_eq!(cut_beside(&["sentinel", "store"]), None);
    }
}
