//! Tests of targets and majorities in a cluster with groups.

use std::collections::BTreeSet;

use tribunal_history::{
    Group, Link, LinkEnd, Nanos, NodeId, PlannedFault, Role, Roles, Seed, Topology,
};
use tribunal_nemesis::{GenerateOptions, NEMESES, generate, resolve_in, survivable_in};

/// Two unharmed nodes, a shard on n3 to n5, and routers on n6 and n7.
fn topology() -> Topology {
    let mut groups = [("config", 1..3), ("shard", 3..6), ("router", 6..8)]
        .map(|(name, nodes)| Group::new(name, nodes.map(NodeId).collect()));
    (groups[0].harmed, groups[0].serves, groups[1].serves) = (false, false, false);
    groups[2].votes = false;
    Topology::new(groups.into()).unwrap()
}

fn faults(nemesis: &str, seconds: u64) -> Vec<PlannedFault> {
    let options = GenerateOptions::default();
    generate(&nemesis.parse().unwrap(), Seed(1), Nanos::from_secs(seconds), &options).faults
}

fn resolved(nemesis: &str, seconds: u64) -> Vec<tribunal_nemesis::Resolved> {
    let mut roles = Roles::unknown(7);
    for (slot, term) in [(0, 9), (3, 1)] {
        let node = &mut roles.nodes[slot];
        (node.role, node.term, node.up) = (Some(Role::Leader), term, true);
    }
    let resolve = |it| resolve_in(it, &roles, &topology(), None, &BTreeSet::new(), Seed(1)).ok();
    faults(nemesis, seconds).iter().filter_map(resolve).collect()
}

#[test]
fn faults_spare_unharmed_nodes_and_unused_links() {
    for nemesis in NEMESES {
        for fault in resolved(nemesis.name, 60).into_iter().map(|it| it.fault) {
            let is_fair = |link: &Link| match (link.from, link.to) {
                (LinkEnd::Node(from), LinkEnd::Node(to)) => from.max(to) > NodeId(2),
                _ => link.touches(NodeId(6)) || link.touches(NodeId(7)),
            };
            assert!(fault.nodes.iter().all(|node| node.0 > 2), "{fault:?}");
            assert!(fault.links.iter().all(is_fair), "{fault:?}");
        }
    }
}

#[test]
fn leaders_and_minorities_are_those_of_one_group() {
    let hit = |name| {
        resolved(name, 900).into_iter().flat_map(|it| it.fault.nodes).collect::<BTreeSet<_>>()
    };
    assert_eq!(hit("kill:leader"), [NodeId(4)].into());
    assert_eq!(hit("kill:minority"), (3..8).map(NodeId).collect());
    for name in ["kill", "partition:halves", "partition:bridge", "partition:one"] {
        let survivable = resolved(name, 200).iter().filter(|it| it.survivable).count();
        assert_eq!(survivable, faults(name, 200).len(), "{name}");
    }
}

#[test]
fn service_needs_enough_connected_nodes_of_every_group() {
    let serves = |down: &[u16], cut: &[(u16, u16)]| {
        let cut = cut.iter().map(|(from, to)| Link::between(NodeId(*from), NodeId(*to)));
        survivable_in(&topology(), &down.iter().copied().map(NodeId).collect(), &cut.collect())
    };
    assert!(serves(&[3, 6], &[]) && serves(&[], &[(6, 3), (6, 4), (6, 7)]));
    assert!(!serves(&[3, 4], &[]) && !serves(&[6, 7], &[]) && !serves(&[1], &[]));
    assert!(!serves(&[7], &[(6, 3), (6, 4)]) && !serves(&[3], &[(4, 5)]));
}
