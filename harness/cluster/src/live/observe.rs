//! Queries the roles of all nodes. No supervisor takes part, so no fault waits for a query.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::{Instant, sleep, timeout_at};
use tribunal_history::admin::{Ask, Reply};
use tribunal_history::{FaultKind, Link, LinkFault, NodeId, NodeRole, NodeState, Role, Roles};

use super::node_supervisor::NodeStatus;
use crate::{ActiveFaults, RoleSource};

/// Time limit for a node to report its role.
const ROLE_TIMEOUT: Duration = Duration::from_secs(1);

/// Interval between checks whether a node that has not answered still can.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// Node to ask, with the state that faults change during the query.
pub(super) struct Observed {
    pub(super) node: NodeId,
    pub(super) status: Arc<Mutex<NodeStatus>>,
    pub(super) faults: Arc<Mutex<ActiveFaults>>,
}

/// Roles of all nodes, in order. The role of a node that does not answer in time is `None`.
pub(super) async fn roles(nodes: Vec<Observed>, by: Instant) -> Roles {
    let by = by.min(Instant::now() + ROLE_TIMEOUT);
    let answers = join_all(nodes.iter().map(|it| it.role_while_reachable(by))).await;
    let current = |(it, answer): (&Observed, Option<(Role, u64)>)| {
        // A node may have stopped between its own answer and the slowest one.
        let up = it.status().state == NodeState::Running;
        let (role, term) = answer.filter(|_| up).unzip();
        NodeRole { node: it.node, role, term: term.unwrap_or(0), up }
    };
    Roles { nodes: nodes.iter().zip(answers).map(current).collect() }
}

impl Observed {
    fn status(&self) -> NodeStatus {
        self.status.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// A role source uses the links of the clients. On a cut link its question would wait in vain,
    /// and count as traffic that the cut has met.
    fn is_reachable(&self) -> bool {
        let status = self.status();
        let links = [Link::requests(self.node), Link::replies(self.node)];
        let faults = self.faults.lock().unwrap_or_else(PoisonError::into_inner);
        let is_cut = faults.active().any(|fault| {
            !matches!(fault.kind, FaultKind::Link(LinkFault::Packet(_)))
                && links.iter().any(|link| fault.links.contains(link))
        });
        status.state == NodeState::Running && (status.admin.is_some() || !is_cut)
    }

    async fn role_while_reachable(&self, by: Instant) -> Option<(Role, u64)> {
        let lost = async {
            while self.is_reachable() {
                sleep(CHECK_INTERVAL).await;
            }
        };
        tokio::select! {
            biased;
            () = lost => None,
            role = role(self.status(), by) => role,
        }
    }
}

async fn role(status: NodeStatus, by: Instant) -> Option<(Role, u64)> {
    if let Some(admin) = status.admin {
        return match admin.ask(Ask::Role, by).await {
            Some(Reply::Role { role, term }) => Some((role, term)),
            _ => None,
        };
    }
    let (RoleSource(ask), address) = status.roles?;
    timeout_at(by, ask(address)).await.ok()?
}

#[cfg(test)]
mod tests {
    use tribunal_history::{Fault, FaultId};

    use super::*;

    /// Leader that answers after this number of milliseconds.
    fn leader(state: NodeState, millis: u64) -> Observed {
        let source = RoleSource(Arc::new(move |_| {
            Box::pin(async move {
                sleep(Duration::from_millis(millis)).await;
                Some((Role::Leader, 1))
            })
        }));
        let roles = Some((source, ([127, 0, 0, 1], 0).into()));
        let status =
            Arc::new(Mutex::new(NodeStatus { state, admin: None, roles, is_wiped: false }));
        Observed { node: NodeId(1), status, faults: Arc::new(Mutex::new(ActiveFaults::new())) }
    }

    /// Number of known roles, and the virtual milliseconds that the query took.
    async fn observed(nodes: Vec<Observed>) -> (usize, u128) {
        let began = Instant::now();
        let all = roles(nodes, began + Duration::from_secs(5)).await.nodes;
        (all.iter().filter_map(|it| it.role).count(), began.elapsed().as_millis())
    }

    #[tokio::test(start_paused = true)]
    async fn a_query_waits_a_second_for_nodes_that_can_answer() {
        assert_eq!(observed(vec![leader(NodeState::Running, 800)]).await, (1, 800));
        assert_eq!(observed(vec![leader(NodeState::Running, 3_000)]).await, (0, 1_000));
        for state in [NodeState::Paused, NodeState::Down, NodeState::Starting] {
            assert_eq!(observed(vec![leader(state, 800)]).await, (0, 0));
        }
        let cut = leader(NodeState::Running, 800);
        let (kind, links) = (FaultKind::Link(LinkFault::LoseReply), vec![Link::replies(cut.node)]);
        cut.faults.lock().unwrap().install(&Fault { id: FaultId(1), kind, links, nodes: vec![] });
        assert_eq!(observed(vec![cut]).await, (0, 0));
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_that_stops_during_a_query_has_no_role() {
        let nodes = vec![leader(NodeState::Running, 10), leader(NodeState::Running, 800)];
        let all: Vec<_> = nodes.iter().map(|it| Arc::clone(&it.status)).collect();
        let pause = async {
            sleep(Duration::from_millis(70)).await;
            all.iter().for_each(|status| status.lock().unwrap().state = NodeState::Paused);
        };
        assert_eq!(tokio::join!(observed(nodes), pause).0, (0, 100));
    }
}
