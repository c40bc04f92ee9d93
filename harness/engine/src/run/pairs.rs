//! Evidence that faults have met the nodes with state, where no roles show the primary.

use tribunal_history::{FaultFamily, Group, LinkEnd, NodeId, PlannedFault, PlannedKind, Targets};

use super::Run;
use super::faults::FaultEntry;
use super::fitting::Live;

/// Words in the name of a group that waits to take over from another.
const STANDBY_WORDS: [&str; 6] = ["replica", "replicas", "slave", "standby", "secondary", "backup"];

impl Run {
    /// Pairs of which one node may take over from the other, whatever the system says about votes.
    /// Two voters of a system that can have more nodes are no pair. A larger group behind others
    /// counts too if it needs no majority, because it may have several replicas.
    pub(super) fn pairs(&self, live: &Live) -> Vec<&Group> {
        let groups = self.topology().groups();
        let is_pair = |group: &&Group| {
            let may_fail_over = match groups.len() {
                1 => !group.votes || live.fitting.has_at_most_two_nodes,
                _ => group.holds_state(),
            };
            let mut faults = 0..live.fitting.nemeses.len();
            let is_larger = group.nodes.len() > 2 && !group.votes && !group.serves;
            (group.nodes.len() == 2 && may_fail_over || is_larger)
                && group.harmed
                && faults.any(|at| self.against_node(live, at, group.nodes[0]).is_some())
        };
        groups.iter().filter(is_pair).collect()
    }

    /// Group that is named like a replica, although the system is said to need it and every other
    /// group. No fault then lasts until it takes over.
    pub(super) fn separate_standby(&self, live: &Live) -> Option<&Group> {
        let is_standby = |group: &&Group| {
            let mut words = group.name.split(|it: char| !it.is_ascii_alphabetic());
            let mut faults = 0..live.fitting.nemeses.len();
            words.any(|word| STANDBY_WORDS.contains(&word))
                && !group.serves
                && faults.any(|at| self.against_node(live, at, group.nodes[0]).is_some())
        };
        self.topology().groups().iter().find(is_standby).filter(|_| !live.roles.is_sampling())
    }

    /// Node of a pair without which the system has not served yet. It may be the primary.
    pub(super) fn untried_of_pairs(&self, live: &Live) -> Option<NodeId> {
        let mut nodes = self.pairs(live).into_iter().flat_map(|pair| &pair.nodes);
        nodes.find(|node| !live.pacer.served_without.contains(node)).copied()
    }

    /// The fault at this position, so aimed that it takes this node away; `None` if it cannot.
    pub(super) fn against_node(
        &self,
        live: &Live,
        index: usize,
        node: NodeId,
    ) -> Option<PlannedFault> {
        let FaultEntry { record, aim, .. } = &self.faults.entries()[index];
        let group = self.topology().group_of(node)?;
        let is_possible = aim.process.is_none()
            && aim.port.is_none()
            && aim.speed.is_none()
            && aim.group.as_ref().is_none_or(|name| *name == group.name)
            && self.faults.reaches_all(record.planned.id);
        let planned = &record.planned;
        let takes_any = matches!(planned.kind, PlannedKind::Kill | PlannedKind::Pause)
            && matches!(planned.targets, Targets::One | Targets::Minority);
        let aimed = live.fitting.nemeses.get(index)?.against_leader(planned);
        let fault = aimed.or_else(|| takes_any.then(|| planned.clone()))?;
        is_possible.then(|| PlannedFault { targets: Targets::Nodes(vec![node]), ..fault })
    }

    /// Node with state, if the drawn faults of this family have met only proxies and the like.
    pub(super) fn spared_state(&self, live: &Live, family: FaultFamily) -> Option<NodeId> {
        let groups = self.topology().groups();
        // If no group is known to hold state, it must be in those behind the proxies.
        let is_unclear = !groups.iter().any(Group::holds_state);
        let has_state = |group: &Group| group.holds_state() || is_unclear && !group.serves;
        let holders = groups.iter().filter(|group| group.harmed && has_state(group));
        let holders: Vec<NodeId> = holders.flat_map(|group| group.nodes.clone()).collect();
        let holds = |end| matches!(end, LinkEnd::Node(node) if holders.contains(&node));
        let meets_state = |entry: &FaultEntry| {
            entry.record.resolved.as_ref().is_some_and(|fault| {
                fault.nodes.iter().any(|node| holders.contains(node))
                    // A single node with state has no links but those to the others.
                    || holders.len() == 1 && !fault.links.is_empty()
                    || fault.links.iter().any(|link| holds(link.from) && holds(link.to))
            })
        };
        let entries = self.faults.entries().iter().enumerate();
        let mut own = entries.filter(|(_, entry)| entry.name() == family.as_str());
        let mut effective = own.clone().filter(|(_, entry)| entry.record.is_effective()).peekable();
        let is_spared = effective.peek().is_some() && !effective.any(|(_, it)| meets_state(it));
        let node = *holders.first().filter(|_| is_spared && !self.topology().is_uniform())?;
        own.any(|(at, _)| self.against_node(live, at, node).is_some()).then_some(node)
    }
}
