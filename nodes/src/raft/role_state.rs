//! Role of a node, and the data that only this role needs.

use std::collections::BTreeSet;

use tribunal_history::{NodeId, Role};

use super::leadership::Leadership;
use crate::WriteId;

/// Role of a node, with the data that only this role needs.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum RoleState {
    /// Follows the leader of the current term, if the node knows the leader.
    Follower {
        /// Leader of the current term; `None` until its first message.
        leader: Option<NodeId>,
    },
    /// Asks the other nodes whether they would vote for this node; behaves as a follower otherwise.
    PreCandidate {
        /// Nodes that would vote for this node, including itself.
        granted: BTreeSet<NodeId>,
    },
    /// Asks for votes in the current term.
    Candidate {
        /// Nodes that voted for this node. Includes the node itself only once its own vote is
        /// durable.
        granted: BTreeSet<NodeId>,
        /// Write that makes this node's own vote durable.
        own_vote: WriteId,
    },
    /// Leads the current term.
    Leader(Box<Leadership>),
}

impl RoleState {
    /// Role as reported in notes: a pre-candidate counts as a follower.
    pub(super) fn role(&self) -> Role {
        match self {
            RoleState::Follower { .. } | RoleState::PreCandidate { .. } => Role::Follower,
            RoleState::Candidate { .. } => Role::Candidate,
            RoleState::Leader(_) => Role::Leader,
        }
    }

    /// Leader that a follower knows; `None` for every other role.
    pub(super) fn known_leader(&self) -> Option<NodeId> {
        match self {
            RoleState::Follower { leader } => *leader,
            _ => None,
        }
    }
}
