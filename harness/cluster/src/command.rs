//! Commands of an interpreter to its driver.

use tribunal_history::{
    Fault, FaultId, FaultRecord, Nanos, NodeEvent, NodeId, OpId, Operation, Outcome, ProcessId,
};

/// One command to the driver. The order of commands is kept per node and per link, not globally.
#[derive(Clone, Debug, PartialEq)]
pub enum Command {
    /// Perform an operation. The driver answers with one [`crate::DriverEvent::Completed`], unless
    /// the operation is abandoned.
    Invoke {
        /// Id of the operation.
        id: OpId,
        /// Process that invokes the operation.
        process: ProcessId,
        /// Node that the client of the process is connected to.
        node: NodeId,
        /// Operation to perform.
        operation: Operation,
        /// Time at which the interpreter abandons the operation.
        by: Nanos,
    },
    /// Stop waiting for this operation. Its process is retired.
    Abandon(OpId),
    /// Install a fault. The driver answers with one [`crate::DriverEvent::Fault`] before `by`.
    Install {
        /// Fault, with its targets resolved to nodes and links.
        fault: Fault,
        /// Deadline. If it passes, the result is *indeterminate*.
        by: Nanos,
    },
    /// Heal a fault. The driver answers with one [`crate::DriverEvent::Healed`] before `by`.
    Heal {
        /// Id of the fault.
        id: FaultId,
        /// Deadline. If it passes, the result is *indeterminate*.
        by: Nanos,
    },
    /// Start a node during the set-up, and wait until it is ready. The driver answers with one
    /// [`crate::DriverEvent::Node`].
    StartNode {
        /// Node to start.
        node: NodeId,
        /// Deadline. If it passes, the command has failed.
        by: Nanos,
    },
    /// Prepare the clients, after all nodes are ready and before the load. The driver answers with
    /// one [`crate::DriverEvent::ClientsReady`].
    PrepareClients {
        /// Deadline. If it passes, the clients are not ready.
        by: Nanos,
    },
    /// Ask every node for its role. The driver answers with one [`crate::DriverEvent::Roles`]
    /// before `by`.
    Observe {
        /// Deadline. The role of a node that has not answered by then is unknown.
        by: Nanos,
    },
    /// Append an entry to the record of the run. Entries keep the order of these commands.
    Record(Entry),
    /// Send [`crate::DriverEvent::Woke`] at this time. Replaces an earlier `WakeAt`.
    WakeAt(Nanos),
    /// The run is over; no command follows.
    Finish,
}

/// Entry of the record of a run. The order of entries is the order of events.
#[derive(Clone, Debug, PartialEq)]
pub enum Entry {
    /// A process invokes an operation. The entry is added to the record before the
    /// [`Command::Invoke`] that follows.
    Invoke {
        /// Time of the invocation.
        time: Nanos,
        /// Process that invokes the operation.
        process: ProcessId,
        /// Node that the client of the process is connected to.
        node: NodeId,
        /// Invoked operation.
        operation: Operation,
    },
    /// An operation completed.
    Complete {
        /// Time at which the driver received the result.
        time: Nanos,
        /// Process that invoked the operation.
        process: ProcessId,
        /// Result of the operation.
        outcome: Outcome,
    },
    /// The state of a fault changed. The latest entry with a given id counts.
    Fault(Box<FaultRecord>),
    /// Event of a node.
    Node(NodeEvent),
}
