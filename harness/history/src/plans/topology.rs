//! Groups of nodes, such as routers and shards.

mod replica_sets;

use serde::{Deserialize, Serialize};

use crate::{NodeId, NodeRole, Role, Roles};

/// Nodes of one kind.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Group {
    /// Name; empty for the only group of a system whose nodes are all equal.
    pub name: String,
    /// The nodes, in order.
    pub nodes: Vec<NodeId>,
    /// Whether the group needs a majority of its nodes. Otherwise any one of them is enough.
    pub votes: bool,
    /// Whether clients connect to these nodes.
    pub serves: bool,
    /// Whether faults may choose these nodes.
    pub harmed: bool,
    /// Whether the nodes are asked for their roles, if the system can tell any.
    pub has_roles: bool,
}

impl Group {
    /// Group that votes, serves, is harmed and has roles.
    pub fn new(name: &str, nodes: Vec<NodeId>) -> Group {
        Group { name: name.into(), nodes, votes: true, serves: true, harmed: true, has_roles: true }
    }

    /// Number of nodes that the group needs.
    pub const fn quorum(&self) -> usize {
        if self.votes { self.nodes.len() / 2 + 1 } else { 1 }
    }

    /// Whether the nodes may hold state, unlike proxies. Two nodes that clients do not reach and
    /// that need no majority are typically a primary and its replica.
    #[doc(hidden)]
    pub const fn holds_state(&self) -> bool {
        self.votes || self.has_roles || !self.serves && self.nodes.len() == 2
    }

    /// Whether `nodes` contains as many of the group's nodes as it needs.
    pub fn has_quorum_in(&self, nodes: &[NodeId]) -> bool {
        self.nodes.iter().filter(|node| nodes.contains(node)).count() >= self.quorum()
    }

    /// The part of `roles` that is about this group.
    pub fn roles<'a>(&'a self, roles: &'a Roles) -> impl Iterator<Item = &'a NodeRole> + Clone {
        roles.nodes.iter().filter(|it| self.nodes.contains(&it.node))
    }

    /// Running node that claims to lead this group in the highest term.
    pub fn leader(&self, roles: &Roles) -> Option<NodeId> {
        let leaders = self.roles(roles).filter(|it| it.up && it.role == Some(Role::Leader));
        leaders.max_by_key(|it| it.term).map(|it| it.node)
    }
}

/// Groups of a cluster. Each node is in exactly one, and at least one group serves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topology {
    groups: Vec<Group>,
    /// These two equal `groups` until roles show that groups share a leader.
    replica_sets: Vec<Group>,
    quorums: Vec<Group>,
}

impl Topology {
    /// These groups if they describe a cluster of this size, or else one group.
    pub(crate) fn stated(groups: &[Group], nodes: u16) -> Topology {
        let stated = Topology::new(groups.to_vec()).filter(|it| it.nodes() == nodes);
        stated.unwrap_or_else(|| Topology::uniform(nodes))
    }

    fn of(groups: Vec<Group>) -> Topology {
        Topology { replica_sets: groups.clone(), quorums: groups.clone(), groups }
    }

    /// Cluster of equal nodes: one group without a name.
    pub fn uniform(nodes: u16) -> Topology {
        Topology::of(vec![Group::new("", NodeId::all(nodes).collect::<Vec<_>>())])
    }

    /// Cluster of these groups. `None` unless their nodes are n1, n2, … in order, none is empty and
    /// one serves.
    pub fn new(groups: Vec<Group>) -> Option<Topology> {
        let all = || groups.iter().flat_map(|group| group.nodes.iter().copied());
        let is_whole = all().eq(NodeId::all(u16::try_from(all().count()).ok()?))
            && groups.iter().all(|group| !group.nodes.is_empty())
            && groups.iter().any(|group| group.serves);
        is_whole.then(|| Topology::of(groups))
    }

    /// The groups, in the order of their nodes.
    pub fn groups(&self) -> &[Group] {
        &self.groups
    }

    /// Whether all nodes are equal and vote together.
    pub fn is_uniform(&self) -> bool {
        matches!(&self.groups[..], [only] if only.votes)
    }

    /// Number of nodes.
    pub fn nodes(&self) -> u16 {
        self.groups.iter().map(|group| group.nodes.len() as u16).sum()
    }

    /// Group with this name.
    pub fn named(&self, name: &str) -> Option<&Group> {
        self.groups.iter().find(|group| group.name == name)
    }

    /// Group of a node.
    pub fn group_of(&self, node: NodeId) -> Option<&Group> {
        self.groups.iter().find(|group| group.nodes.contains(&node))
    }

    /// Whether clients connect to this node.
    pub fn serves(&self, node: NodeId) -> bool {
        self.group_of(node).is_some_and(|group| group.serves)
    }

    /// Whether faults may choose this node.
    pub fn is_harmed(&self, node: NodeId) -> bool {
        self.group_of(node).is_some_and(|group| group.harmed)
    }

    /// Nodes to which clients connect, in order.
    pub fn serving(&self) -> Vec<NodeId> {
        NodeId::all(self.nodes()).filter(|node| self.serves(*node)).collect()
    }

    /// Whether `nodes` are enough for every group.
    pub fn has_quorum_in(&self, nodes: &[NodeId]) -> bool {
        self.quorums.iter().all(|group| group.has_quorum_in(nodes))
    }

    /// Leaders of the groups that have one.
    pub fn leaders(&self, roles: &Roles) -> Vec<NodeId> {
        self.replica_sets.iter().filter_map(|group| group.leader(roles)).collect()
    }
}
