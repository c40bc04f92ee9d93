//! Faults that remove a running node from the cluster's members, or change the leader.

use tokio::time::Instant;
use tribunal_history::Role;
use tribunal_history::admin::{Ask, Reply};

use super::NodeSupervisor;
use crate::live::node_request::NodeOutcome;

impl NodeSupervisor {
    /// Tells the node to pass the leadership to another member.
    pub(super) async fn hand_over(&mut self, by: Instant) -> NodeOutcome {
        let node = self.options.node;
        let running = self.current.as_ref().filter(|current| current.is_stopped == Some(false));
        let Some(admin) = running.and_then(|current| current.admin().cloned()) else {
            return NodeOutcome::unchanged(format!("{node} is not running"));
        };
        match admin.ask(Ask::HandOver, by).await {
            Some(Reply::Role { role: Role::Leader, term }) => {
                NodeOutcome::done(format!("{node} was told to hand over in term {term}"))
            }
            Some(Reply::Role { .. }) => NodeOutcome::unchanged(format!("{node} does not lead")),
            Some(_) => NodeOutcome::unsure(format!("{node} sent a reply to a different request")),
            None => NodeOutcome::unsure(format!("{node} did not answer on its admin channel")),
        }
    }

    /// Tells the node to join the cluster's members or to leave them. A later process of the node
    /// learns it at its start.
    pub(super) async fn change_membership(&mut self, joins: bool, by: Instant) -> NodeOutcome {
        let node = self.options.node;
        self.leaves = !joins;
        let Some(current) = &self.current else {
            return NodeOutcome::unchanged(format!("{node} is down; it is told when it starts"));
        };
        let Some(admin) = current.admin().cloned() else {
            return NodeOutcome::unsure(format!("{node} is not ready, so it was not told"));
        };
        let ask = Ask::Member { joins };
        if current.is_stopped == Some(true) {
            // The request waits in the connection. Nobody needs the answer.
            tokio::spawn(async move {
                admin.ask(ask, by).await;
            });
            return NodeOutcome::unchanged(format!(
                "{node} is paused; it is told when it continues"
            ));
        }
        match (admin.ask(ask, by).await, joins) {
            (Some(Reply::Member { .. }), false) => {
                NodeOutcome::done(format!("{node} was told to leave"))
            }
            (Some(Reply::Member { had_left: true }), true) => {
                NodeOutcome::done(format!("{node} had been removed"))
            }
            (Some(Reply::Member { had_left: false }), true) => {
                NodeOutcome::unchanged(format!("{node} had not been removed"))
            }
            (Some(_), _) => {
                NodeOutcome::unsure(format!("{node} sent a reply to a different request"))
            }
            (None, _) => NodeOutcome::unsure(format!("{node} did not answer on its admin channel")),
        }
    }
}
