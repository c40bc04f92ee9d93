//! Finds the link of a connection by the process that opened it.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tribunal_history::{Link, LinkEnd, NodeId};

use super::sockets;
use super::trees::{ProcessOwner, ProcessTrees};
use crate::proxy::{FindGates, Gates};
use crate::{LinkGate, LinkState};

/// Maximum number of searches for the process that opened a connection. One search may miss a
/// process that is just starting another one.
const SEARCHES_MAX: u32 = 5;
/// Time between two searches for the process that opened a connection.
const SEARCH_INTERVAL: Duration = Duration::from_millis(5);

/// Finds the links of connections to one node's ports.
pub(super) struct Callers {
    /// Node that the connections lead to.
    pub(super) to: NodeId,
    /// Gates of all links.
    pub(super) gates: BTreeMap<Link, Arc<LinkGate>>,
    /// Gate for connections of the node to itself, which no fault changes.
    pub(super) own: Arc<LinkGate>,
    pub(super) trees: Arc<ProcessTrees>,
    /// Number of connections that were refused, because no process of the run opened them.
    pub(super) refused: Arc<AtomicU64>,
}

/// Result of the search for a caller.
enum Found {
    Owner(ProcessOwner),
    /// The caller has already closed its side, so nothing shows who it was.
    Closed,
    /// No process of this run opened the connection.
    Nobody,
}

impl Callers {
    fn find(&self, caller: SocketAddr, called: SocketAddr) -> Found {
        let mut found = Found::Closed;
        for search in 0..SEARCHES_MAX {
            if search > 0 {
                std::thread::sleep(SEARCH_INTERVAL);
            }
            // The kernel's table can miss an open connection while others begin and end, so search
            // again before the connection counts as closed.
            let Some(inode) = sockets::inode(caller, called) else {
                found = Found::Closed;
                continue;
            };
            let is_open = || sockets::inode(caller, called).is_some();
            if let Some(owner) = self.trees.owner_of_socket(inode, &is_open) {
                return Found::Owner(owner);
            }
            found = Found::Nobody;
        }
        found
    }

    /// Whether no fault changes any link of the node.
    fn is_undisturbed(&self) -> bool {
        let end = LinkEnd::Node(self.to);
        let links = self.gates.iter().filter(|(link, _)| link.from == end || link.to == end);
        links.into_iter().all(|(_, gate)| gate.state() == LinkState::default())
    }

    fn own_gates(&self) -> Gates {
        Gates { ahead: Arc::clone(&self.own), back: Arc::clone(&self.own) }
    }
}

impl FindGates for Callers {
    fn gates(&self, caller: SocketAddr, called: SocketAddr) -> Option<Gates> {
        let to = LinkEnd::Node(self.to);
        let from = match self.find(caller, called) {
            Found::Owner(ProcessOwner::Harness) => LinkEnd::Harness,
            Found::Owner(ProcessOwner::Node(node)) if node == self.to => {
                return Some(self.own_gates());
            }
            Found::Owner(ProcessOwner::Node(node)) => LinkEnd::Node(node),
            // Some servers send a few bytes and close the connection at once. Let these bytes pass
            // only while no link of the node has a fault, because otherwise they could pass a cut.
            Found::Closed => return self.is_undisturbed().then(|| self.own_gates()),
            Found::Nobody => {
                self.refused.fetch_add(1, Ordering::Relaxed);
                tracing::warn!(
                    "a connection from {caller} to {} was refused, because no process of this run \
                     opened it",
                    self.to
                );
                return None;
            }
        };
        let gate = |from, to| self.gates.get(&Link { from, to }).map(Arc::clone);
        Some(Gates { ahead: gate(from, to)?, back: gate(to, from)? })
    }
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use tribunal_history::{LinkHeal, Seed};

    use super::*;

    #[test]
    fn a_closed_caller_passes_only_while_no_link_is_disturbed() {
        let gate = || Arc::new(LinkGate::new(Seed(1)));
        let link = Link::between(NodeId(1), NodeId(2));
        let gates = BTreeMap::from([(link, gate())]);
        let trees = Arc::new(ProcessTrees::new("a run".into()));
        let refused = Arc::default();
        let callers = Callers { to: NodeId(2), gates, own: gate(), trees, refused };
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let called = listener.local_addr().unwrap();
        let stream = TcpStream::connect(called).unwrap();
        let caller = stream.local_addr().unwrap();
        drop(stream);
        assert!(callers.gates(caller, called).is_some());
        let cut = LinkState { hold: Some(LinkHeal::Reset), ..LinkState::default() };
        callers.gates[&link].set(cut);
        assert!(callers.gates(caller, called).is_none());
    }
}
