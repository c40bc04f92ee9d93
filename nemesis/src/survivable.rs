//! Decides whether a cluster must still answer.

use std::collections::BTreeSet;

use tribunal_history::{Link, LinkEnd, NodeId, Topology};

use crate::clique::{Conflicts, coverable};

/// Returns true if a majority of `nodes` nodes is up and fully connected, and clients reach a node
/// that is up. Only then must the cluster answer requests during its faults.
///
/// *Fully connected* means that every two nodes of the majority reach each other directly in both
/// directions. A partition with a bridge is survivable, because the bridge and one side form a
/// majority. A ring of majorities with five nodes is not, although some protocols make progress in
/// it. `down` contains the nodes that are killed or paused, `cut` the links that carry nothing,
/// including those of clients.
pub fn survivable(nodes: u16, down: &BTreeSet<NodeId>, cut: &BTreeSet<Link>) -> bool {
    let up: Vec<NodeId> = NodeId::all(nodes).filter(|node| !down.contains(node)).collect();
    let majority = usize::from(nodes / 2 + 1);
    let Some(spare) = up.len().checked_sub(majority) else { return false };
    if !up.iter().any(|node| is_reachable(*node, cut)) {
        return false;
    }
    let mut conflicts = Conflicts::new();
    for link in cut {
        let (LinkEnd::Node(from), LinkEnd::Node(to)) = (link.from, link.to) else { continue };
        if from != to && up.contains(&from) && up.contains(&to) {
            conflicts.entry(from.0).or_default().insert(to.0);
            conflicts.entry(to.0).or_default().insert(from.0);
        }
    }
    coverable(conflicts, spare)
}

/// As [`survivable`], for groups: the nodes that are up and fully connected include a majority of
/// each voting group, one node of each other group, and a serving node that clients reach.
///
/// With several groups the search is greedy, so overlapping cuts can give a wrong *false*, which
/// demands less of the system. O(nodes⁴ log links).
pub fn survivable_in(topology: &Topology, down: &BTreeSet<NodeId>, cut: &BTreeSet<Link>) -> bool {
    if topology.is_uniform() {
        return survivable(topology.nodes(), down, cut);
    }
    let is_cut = |a, b| cut.contains(&Link::between(a, b)) || cut.contains(&Link::between(b, a));
    let can_serve = |entry: NodeId| {
        let is_near = |node: &NodeId| !down.contains(node) && !is_cut(entry, *node);
        let mut part: Vec<NodeId> = NodeId::all(topology.nodes()).filter(is_near).collect();
        while topology.has_quorum_in(&part) {
            let cuts = |node: NodeId| part.iter().filter(|other| is_cut(node, **other)).count();
            match part.iter().map(|node| (cuts(*node), *node)).max() {
                Some((1.., worst)) => part.retain(|node| *node != worst),
                _ => return true,
            }
        }
        false
    };
    let entries = topology.serving().into_iter();
    entries.filter(|node| !down.contains(node) && is_reachable(*node, cut)).any(can_serve)
}

/// Whether clients reach a node.
fn is_reachable(node: NodeId, cut: &BTreeSet<Link>) -> bool {
    !cut.contains(&Link::requests(node)) && !cut.contains(&Link::replies(node))
}
