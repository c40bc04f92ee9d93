//! Reasons for skipping a planned fault.

use tribunal_history::NodeId;

/// Reason for skipping a fault that was due. The run's record contains it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Skip {
    /// The fault would leave no majority, because other faults have already stopped some nodes.
    #[error("would leave no majority while {} {} held by other faults", names(.0), verb(.0))]
    NoMajority(Vec<NodeId>),
    /// Other faults have stopped all nodes that the fault could target.
    #[error("no node left to target: {} {} held by other faults", names(.0), verb(.0))]
    NoNodeLeft(Vec<NodeId>),
    /// The fault names a node that does not exist.
    #[error("{node} does not exist in a cluster of {nodes} nodes")]
    NoSuchNode {
        /// The node.
        node: NodeId,
        /// Number of nodes in the cluster.
        nodes: u16,
    },
    /// The cluster has too few nodes for the fault.
    #[error("needs at least {least} nodes, not {nodes}")]
    TooFewNodes {
        /// Minimum number of nodes.
        least: u16,
        /// Number of nodes in the cluster.
        nodes: u16,
    },
    /// The targets do not fit the kind of fault, such as *all* nodes on one side of a partition.
    #[error("targets '{targets}' do not fit {kind}")]
    Targets {
        /// The targets.
        targets: String,
        /// Description of the fault.
        kind: String,
    },
}

fn names(nodes: &[NodeId]) -> String {
    let names: Vec<_> = nodes.iter().map(NodeId::to_string).collect();
    names.join(", ")
}

fn verb(nodes: &[NodeId]) -> &'static str {
    if nodes.len() == 1 { "is" } else { "are" }
}
