//! Roles of the nodes as far as they are known.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{NodeId, Role};

/// Known role of one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeRole {
    /// The node.
    pub node: NodeId,
    /// Role of the node; `None` if unknown.
    pub role: Option<Role>,
    /// Last known term of the node.
    pub term: u64,
    /// Whether the node is running, as far as is known.
    pub up: bool,
}

/// Roles of all nodes at one time. The leader is the node that claims leadership in the highest
/// term.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Roles {
    /// One entry per node, in order.
    pub nodes: Vec<NodeRole>,
}

impl Roles {
    /// Creates roles for `count` nodes of which nothing is known.
    pub fn unknown(count: u16) -> Roles {
        Roles {
            nodes: NodeId::all(count)
                .map(|node| NodeRole { node, role: None, term: 0, up: false })
                .collect(),
        }
    }

    /// Returns the running node that claims leadership in the highest term, if there is one.
    pub fn leader(&self) -> Option<NodeId> {
        self.nodes
            .iter()
            .filter(|node| node.up && node.role == Some(Role::Leader))
            .max_by_key(|node| node.term)
            .map(|node| node.node)
    }
}

impl fmt::Display for Roles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.leader() {
            Some(leader) => write!(f, "leader {leader}"),
            None => f.write_str("no leader known"),
        }
    }
}
