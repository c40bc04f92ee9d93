//! Wipes of unmodified programs, which keep a node down and must leave copies of its data.

use tribunal_history::{DiskFault, FaultFamily, Nanos, NodeId, PlannedKind, Targets};

use super::{FaultEntry, FaultTracker, Stage};

/// Time that a wiped node gets to hear from its peers. They may tell it that it has lost
/// data, and it may then stop.
const CONTACT_TIME: Nanos = Nanos::from_secs(1);

impl FaultTracker {
    /// Whether the fault is such a wipe. A simulated node restarts at once.
    pub(super) fn is_live_wipe(&self, entry: &FaultEntry) -> bool {
        self.has_programs && entry.record.planned.kind == PlannedKind::Disk(DiskFault::Wipe)
    }

    /// Whether the fault is a wipe after which this node has served again.
    pub(super) fn has_overcome(&self, node: NodeId, entry: &FaultEntry) -> bool {
        self.served_again.iter().any(|it| (it.0, it.1) == (entry.record.planned.id, node))
    }

    /// Takes a change that a running node has acknowledged. Returns true if the node has thereby
    /// overcome a wipe. A read would not show that, because an empty node can answer it alone.
    pub(in crate::run) fn overcome_wipes(&mut self, node: NodeId, now: Nanos) -> bool {
        let wipes = self.entries.iter().filter(|entry| {
            self.is_live_wipe(entry)
                && entry.record.harms_disk_of(node)
                && !self.has_overcome(node, entry)
        });
        let wipes: Vec<_> = wipes.map(|entry| (entry.record.planned.id, node, now)).collect();
        if wipes.is_empty() || !self.has_had_contact(node, now) {
            return false;
        }
        self.served_again.extend(wipes);
        true
    }

    /// Whether the recent faults have spared the node, all links, and a peer if it has any.
    fn has_had_contact(&self, node: NodeId, now: Nanos) -> bool {
        let is_recent = |entry: &&FaultEntry| {
            entry.is_in_force() || entry.record.healed.is_some_and(|it| now < it + CONTACT_TIME)
        };
        let recent: Vec<_> =
            self.entries.iter().filter(is_recent).flat_map(|it| &it.record.resolved).collect();
        let is_spared = |node: &NodeId| recent.iter().all(|fault| !fault.nodes.contains(node));
        let group = self.topology.group_of(node).map_or(&[][..], |group| &group.nodes);
        let mut peers = group.iter().filter(|it| **it != node).peekable();
        recent.iter().all(|fault| fault.links.is_empty())
            && is_spared(&node)
            && (peers.peek().is_none() || peers.any(is_spared))
    }

    /// Refuses a wipe of a node that is still starting after the last one. It would wait for that
    /// start, which may never end, and so miss its own time limits.
    pub(super) fn require_return(
        &self,
        entry: &FaultEntry,
        nodes: &[NodeId],
    ) -> Result<(), String> {
        let healing = self
            .open_entries()
            .filter(|it| matches!(it.stage, Stage::Healing) && self.is_live_wipe(it));
        let mut starting = healing.flat_map(|it| &it.record.resolved).flat_map(|it| &it.nodes);
        let absent = starting.find(|it| self.is_live_wipe(entry) && nodes.contains(it));
        absent.map_or(Ok(()), |node| Err(format!("{node} is not back from its last wipe")))
    }

    /// Refuses a wipe after which more than a minority of a group, or one of a pair, has lost data.
    /// Nothing tells when a node has its data back, so the whole run counts. A schedule may ask for
    /// more in plain words.
    pub(super) fn require_copies(
        &self,
        entry: &FaultEntry,
        nodes: &[NodeId],
    ) -> Result<(), String> {
        use Targets::{All, Majority, MajorityWithLeader, Nodes};
        let is_asked =
            matches!(entry.record.planned.targets, Nodes(_) | All | Majority | MajorityWithLeader);
        if is_asked || !self.is_live_wipe(entry) {
            return Ok(());
        }
        let losses = self.entries.iter().filter(|it| {
            it.record.planned.family == FaultFamily::DiskLoss
                && (it.is_in_force() || it.record.installed.is_some())
        });
        let earlier = losses.flat_map(|it| &it.record.resolved).flat_map(|it| &it.nodes);
        let emptied: Vec<&NodeId> = earlier.chain(nodes).collect();
        for node in nodes {
            let Some(group) = self.topology.group_of(*node) else { continue };
            let size = group.nodes.len();
            let most = if size == 2 { 1 } else { (size - 1) / 2 };
            if group.nodes.iter().filter(|it| emptied.contains(it)).count() > most {
                return Err(format!("{node} may have the last copy of some data"));
            }
        }
        Ok(())
    }
}
