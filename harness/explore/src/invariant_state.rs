//! State of the invariants, which is a part of the cluster state.

use tribunal_history::{NodeId, Note};
use tribunal_nodes::commit::TransactionId;
use tribunal_nodes::{Invariants, ReplicatedLog};

use crate::cluster_state::NODES_MAX;

/// Information that the invariants have collected on the way to a state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct InvariantState {
    invariants: Invariants,
    /// Number of restarts of each node, by slot.
    restarts: [u8; NODES_MAX],
}

impl InvariantState {
    /// State of the invariants after an event of a node.
    ///
    /// # Errors
    /// The violated invariant.
    pub(crate) fn after(
        &self,
        node: NodeId,
        is_restart: bool,
        log: Option<&dyn ReplicatedLog>,
        (notes, ended): (&[Note], &[(TransactionId, bool)]),
    ) -> Result<InvariantState, Broken> {
        let mut next = self.clone();
        let incarnation = &mut next.restarts[node.slot()];
        *incarnation += u8::from(is_restart);
        let incarnation = u32::from(*incarnation);
        let invariants = &mut next.invariants;
        let checked =
            log.map_or(Ok(()), |it| invariants.after_event((node, incarnation), it, notes));
        match checked.and_then(|()| invariants.after_transactions(node, ended)) {
            Ok(()) => Ok(next),
            Err((invariant, words)) => {
                Err(Broken { property: invariant.as_str().to_owned(), node, words })
            }
        }
    }
}

/// Violation in an explored run.
#[derive(
    Clone, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize, thiserror::Error,
)]
#[error("{property}: {words}")]
#[serde(deny_unknown_fields)]
pub struct Broken {
    /// Violated property.
    pub property: String,
    /// Node that violated the property.
    pub node: NodeId,
    /// Description of the violating state.
    pub words: String,
}
