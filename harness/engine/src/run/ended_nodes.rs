//! Nodes that have ended for good, for which the phases after the heal do not wait.

use tribunal_history::{Nanos, NodeId, NodeState};

use super::Run;

/// Time beyond one operation in which the clients of an ended node may find another node.
const REDIRECT_TIME: Nanos = Nanos::from_secs(1);

impl Run {
    /// Whether the node is down after a crash. Only a heal starts a node, so after the last heal
    /// it stays down. A simulation waits nevertheless, because its seed must give the same run.
    pub(super) fn has_ended(&self, node: NodeId) -> bool {
        // With commands of the user, something else may start the node.
        let owns_nodes = self.live.is_some() && self.start_nodes && !self.faults.has_commands;
        let last_exit = || self.exits.iter().rfind(|exit| exit.node == node);
        owns_nodes
            && self.nodes[node.slot()] == NodeState::Down
            && last_exit().is_some_and(|exit| !exit.asked)
    }

    /// Whether no node is left that could answer.
    pub(super) fn have_all_ended(&self) -> bool {
        NodeId::all(self.plan.nodes).all(|node| self.has_ended(node))
    }

    /// Brings the recovery limit forward if the `awaited` nodes have all ended. The run then goes
    /// on exactly as it would at that limit.
    pub(super) fn stop_awaiting_ended(&mut self, now: Nanos, awaited: &[NodeId]) {
        if self.have_all_ended() {
            self.phases.deadline = self.phases.deadline.min(now);
        } else if awaited.is_empty() || !awaited.iter().all(|node| self.has_ended(*node)) {
            self.phases.only_ended_since = None;
        } else {
            let since = *self.phases.only_ended_since.get_or_insert(now);
            if now >= since + self.plan.operation_timeout + REDIRECT_TIME {
                self.phases.deadline = self.phases.deadline.min(now);
            }
        }
    }
}
