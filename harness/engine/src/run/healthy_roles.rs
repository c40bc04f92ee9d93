//! Roles of the cluster before its first fault, and whether later roles agree.

use std::collections::BTreeSet;
use std::fmt;

use tribunal_history::{Group, NodeId, NodeRole, Role, Roles, Topology};

/// Roles of the healthy cluster. They show which groups share a leader, and how many leaders are
/// normal: a Redis cluster has three in one group.
pub(super) struct HealthyRoles {
    roles: Roles,
    /// The groups, with the replica sets that these roles show.
    pub(super) topology: Topology,
}

/// Way in which the roles of a replica set do not agree.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Disagreement {
    /// More nodes lead than in the healthy cluster. One may yet step down and drop its writes.
    Rivals(Vec<NodeId>),
    /// None of these nodes leads.
    NoLeader(Vec<NodeId>),
    /// These nodes are candidates, or no longer tell their roles.
    Undecided(Vec<NodeId>),
}

impl HealthyRoles {
    pub(super) fn new(topology: Topology) -> HealthyRoles {
        HealthyRoles { roles: Roles::unknown(topology.nodes()), topology }
    }

    /// Takes a sample. Once a fault has begun, it only adds the nodes that had told no role.
    pub(super) fn learn(&mut self, sample: &Roles, has_faults: bool) {
        let led_groups =
            |roles| self.topology.groups().iter().filter_map(|it| it.leader(roles)).count();
        // A shard in an election does not follow the leader of another shard.
        let is_healthy = !has_faults && led_groups(sample) >= led_groups(&self.roles);
        let replaces = is_healthy || self.roles.leader().is_none();
        for (known, told) in self.roles.nodes.iter_mut().zip(&sample.nodes) {
            if told.role.is_some() && (replaces || known.role.is_none()) {
                *known = *told;
            }
        }
        self.topology = self.topology.with_roles(&self.roles);
    }

    /// Whether the replica set of this node tells roles, and has a node that could take the lead.
    pub(super) fn has_standby(&self, node: NodeId) -> bool {
        let mut sets = self.topology.replica_sets().iter().filter(|set| set.nodes.contains(&node));
        sets.any(|set| {
            set.roles(&self.roles).any(|it| it.role.is_some())
                && set.roles(&self.roles).any(|it| it.role != Some(Role::Leader))
        })
    }

    /// Disagreements among `roles`; empty if they agree. Nodes that do not run, have left or
    /// never told a role do not count.
    pub(super) fn disagreements(
        &self,
        roles: &Roles,
        departed: &BTreeSet<NodeId>,
    ) -> Vec<Disagreement> {
        let counts = |it: &&NodeRole| {
            it.up && !departed.contains(&it.node) && self.roles.nodes[it.node.slot()].role.is_some()
        };
        let nodes = |set: &Group, wanted: &[Option<Role>]| -> Vec<NodeId> {
            let found = set.roles(roles).filter(counts).filter(|it| wanted.contains(&it.role));
            found.map(|it| it.node).collect()
        };
        let mut all = Vec::new();
        for set in self.topology.replica_sets() {
            let usual = set.roles(&self.roles).filter(|it| it.role == Some(Role::Leader)).count();
            let leaders = nodes(set, &[Some(Role::Leader)]);
            if leaders.len() > usual.max(1) {
                all.push(Disagreement::Rivals(leaders));
            } else if leaders.is_empty() && usual > 0 {
                all.push(Disagreement::NoLeader(set.nodes.clone()));
            }
            let undecided = nodes(set, &[None, Some(Role::Candidate)]);
            if !undecided.is_empty() {
                all.push(Disagreement::Undecided(undecided));
            }
        }
        all
    }
}

impl Disagreement {
    pub(super) const fn is_of_rivals(&self) -> bool {
        matches!(self, Disagreement::Rivals(_))
    }
}

impl fmt::Display for Disagreement {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (words, nodes) = match self {
            Disagreement::Rivals(nodes) => ("too many leaders:", nodes),
            Disagreement::NoLeader(nodes) => ("no leader among", nodes),
            Disagreement::Undecided(nodes) => ("neither leader nor follower:", nodes),
        };
        let names: Vec<String> = nodes.iter().map(NodeId::to_string).collect();
        write!(formatter, "{words} {}", names.join(", "))
    }
}
