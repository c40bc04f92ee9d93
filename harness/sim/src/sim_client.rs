//! Simulated client and its connection.

use tribunal_history::{Nanos, NodeId, OpId, ProcessId};
use tribunal_systems::Client;

pub(crate) struct SimClient {
    pub(crate) client: Box<dyn Client>,
    pub(crate) process: ProcessId,
    pub(crate) node: NodeId,
    /// Operation in progress.
    pub(crate) operation: Option<OpId>,
    /// Operation that the run can abandon: the one in progress, or the last one if it ended `info`.
    pub(crate) abandonable: Option<OpId>,
    /// True after the run has abandoned the operation; its outcome is then reported as late.
    pub(crate) is_retired: bool,
    /// Time for which the client requested its next wake-up.
    pub(crate) wake: Option<Nanos>,
    /// Time of the client's next `ClientWake` event in the queue.
    pub(crate) wake_at: Option<Nanos>,
    pub(crate) connection: Option<Connection>,
}

/// Client's side of a connection.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Connection {
    pub(crate) id: u64,
    pub(crate) is_open: bool,
    /// Arrival time of the last packet to the node. Later packets on this connection arrive after
    /// this time.
    pub(crate) last_up: Nanos,
    /// Arrival time of the last packet to the client.
    pub(crate) last_down: Nanos,
    /// True if the client sent a request since the last reply. A `lose_reply` fault drops a reply
    /// only if this is true.
    pub(crate) awaits_reply: bool,
}

impl SimClient {
    pub(crate) fn new(client: Box<dyn Client>, process: ProcessId, node: NodeId) -> SimClient {
        SimClient {
            client,
            process,
            node,
            operation: None,
            abandonable: None,
            is_retired: false,
            wake: None,
            wake_at: None,
            connection: None,
        }
    }
}
