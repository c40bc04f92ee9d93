//! Order of a supervisor's requests: a fault may overtake the wait for a restart.
//!
//! Many servers are ready only with a majority. A fault behind that wait would miss its deadline,
//! and no fault could meet a node in its recovery.

use tokio::sync::{mpsc, oneshot};
use tribunal_history::NodeState;

use super::{Files, NodeSupervisor};
use crate::live::node_request::{NodeOutcome, NodeRequest, RequestKind};
use crate::{Control, NodeOutage};

/// Requests that are not answered yet.
pub(super) struct Requests {
    queue: mpsc::UnboundedReceiver<NodeRequest>,
    /// Request that has arrived during a start.
    first: Option<NodeRequest>,
    /// Whether the request in progress is a heal.
    is_healing: bool,
    /// Whether the wait for the current incarnation was overtaken.
    pub(super) is_overtaken: bool,
    /// Results of the heals that are complete when it is ready: at most one for each fault.
    held: Vec<(oneshot::Sender<NodeOutcome>, NodeOutcome)>,
}

impl Requests {
    pub(super) const fn new(queue: mpsc::UnboundedReceiver<NodeRequest>) -> Requests {
        Requests { queue, first: None, is_healing: false, is_overtaken: false, held: Vec::new() }
    }

    /// Cancel safe.
    pub(super) async fn next(&mut self) -> Option<NodeRequest> {
        let request = match self.first.take() {
            Some(first) => first,
            None => self.queue.recv().await?,
        };
        self.is_healing = matches!(
            request.kind,
            RequestKind::Outage(NodeOutage::Free) | RequestKind::MachineHeal(_)
        );
        Some(request)
    }

    /// Completes when the next request is one that needs no ready node. Cancel safe.
    pub(super) async fn overtake(&mut self) {
        use RequestKind::{MachineFault, MachineHeal, Outage};
        if self.first.is_none() {
            self.first = self.queue.recv().await;
        }
        match self.first.as_ref().map(|it| &it.kind) {
            Some(Outage(_) | MachineFault(..) | MachineHeal(_)) => self.is_overtaken = true,
            _ => std::future::pending().await,
        }
    }
}

impl NodeSupervisor {
    /// Whether a fault may meet the start in progress. A first start may still create the data, and
    /// a kill of Tribunal's own nodes needs their admin channel.
    pub(super) fn may_be_overtaken(&self) -> bool {
        let control = self.current.as_ref().map(|current| &current.control);
        self.requests.is_healing
            && self.incarnation > 1
            && self.files == Files::Intact
            && !self.options.place.launcher.node_stays()
            && !matches!(control, Some(Control::AdminChannel(_)))
    }

    /// Answers the request in progress. Its caller may have stopped waiting.
    pub(super) fn answer(&mut self, to: oneshot::Sender<NodeOutcome>, part: NodeOutcome) {
        if self.requests.is_healing && self.requests.is_overtaken {
            self.requests.held.push((to, part));
        } else {
            let _ = to.send(part);
        }
    }

    /// Answers the heals that have waited, once the node is ready, paused or down.
    pub(super) fn answer_heals(&mut self) {
        if self.state() != NodeState::Starting {
            self.requests.held.drain(..).for_each(|(to, part)| _ = to.send(part));
            self.requests.is_overtaken &= self.state() == NodeState::Paused;
        }
    }
}
