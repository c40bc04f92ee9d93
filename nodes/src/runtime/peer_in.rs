//! Incoming connections of peers. This node only reads from them and never answers on them.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::StreamExt as _;
use serde::{Deserialize, Serialize};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;
use tokio_util::codec::FramedRead;
use tribunal_history::NodeId;

use super::accept::accept_each;
use super::framing::{self, PEER_FRAME_BYTES_MAX};
use super::inbox::Input;
use crate::decode_frame;
use crate::erased::Protocol;
use crate::tls::{Right, Security};

/// Version of the protocol between peers. Connections with another version are refused.
const PEER_PROTOCOL: u32 = 2;

/// Maximum number of connections from all peers together.
const CONNECTIONS_MAX: usize = 256;

/// Maximum number of connections from one peer. A further connection closes the oldest. More than
/// one is allowed, so that messages still in transit on an old connection arrive late instead of
/// being lost.
const CONNECTIONS_OF_PEER_MAX: usize = 4;

/// Timeout for the hello on a new connection.
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);

/// First frame on a connection of a peer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PeerHello {
    protocol: u32,
    cluster: String,
    from: NodeId,
}

impl PeerHello {
    /// Creates the hello of node `from`.
    pub(super) fn new(cluster: &str, from: NodeId) -> PeerHello {
        PeerHello { protocol: PEER_PROTOCOL, cluster: cluster.to_owned(), from }
    }
}

/// Server for connections of peers.
#[derive(Debug)]
pub(super) struct PeerIn {
    protocol: Protocol,
    security: Security,
    cluster: String,
    peers: Vec<NodeId>,
    inbox: mpsc::Sender<Input>,
    /// Connections of each peer, oldest first. Dropping a sender closes its connection.
    open: Mutex<BTreeMap<NodeId, VecDeque<oneshot::Sender<()>>>>,
}

impl PeerIn {
    /// Creates a server that passes the messages of `peers` to `inbox`.
    pub(super) fn new(
        protocol: Protocol,
        security: Security,
        cluster: &str,
        peers: Vec<NodeId>,
        inbox: mpsc::Sender<Input>,
    ) -> Self {
        PeerIn {
            protocol,
            security,
            cluster: cluster.to_owned(),
            peers,
            inbox,
            open: Mutex::default(),
        }
    }

    /// Accepts connections until the node stops.
    pub(super) async fn run(self, listener: TcpListener) {
        let this = Arc::new(self);
        let serve = |stream| {
            let this = Arc::clone(&this);
            async move { this.serve(stream).await }
        };
        accept_each(listener, "peer", CONNECTIONS_MAX, serve).await;
    }

    async fn serve(&self, stream: TcpStream) {
        let accepted = self.security.accept_only(Right::Node, stream);
        let wire = match timeout(HELLO_TIMEOUT, accepted).await {
            Ok(Ok(wire)) => wire,
            Ok(Err(_)) => {
                return tracing::warn!("refused a connection without a node's certificate");
            }
            Err(_) => return,
        };
        let mut frames = FramedRead::new(wire, framing::codec(PEER_FRAME_BYTES_MAX));
        let hello = match timeout(HELLO_TIMEOUT, frames.next()).await {
            Ok(Some(Ok(body))) => decode_frame::<PeerHello>(&body),
            _ => return,
        };
        let Some(hello) = hello.filter(|hello| self.is_peer(hello)) else {
            tracing::warn!("refused a connection that is not a peer's");
            return;
        };
        let from = hello.from;
        let mut superseded = self.register(from);
        loop {
            let body = tokio::select! {
                frame = frames.next() => match frame {
                    Some(Ok(body)) => body,
                    Some(Err(error)) => {
                        tracing::debug!(%from, %error, "a peer's connection broke");
                        return;
                    }
                    None => return,
                },
                _ = &mut superseded => return,
            };
            let Some(message) = (self.protocol.decode)(&body) else {
                tracing::warn!(%from, "closed a connection for a damaged frame");
                return;
            };
            if self.inbox.send(Input::Peer { from, message }).await.is_err() {
                return;
            }
        }
    }

    fn is_peer(&self, hello: &PeerHello) -> bool {
        hello.protocol == PEER_PROTOCOL
            && hello.cluster == self.cluster
            && self.peers.contains(&hello.from)
    }

    fn register(&self, from: NodeId) -> oneshot::Receiver<()> {
        let (end, superseded) = oneshot::channel();
        let mut open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        let connections = open.entry(from).or_default();
        connections.retain(|end| !end.is_closed());
        connections.push_back(end);
        if connections.len() > CONNECTIONS_OF_PEER_MAX {
            connections.pop_front();
        }
        superseded
    }
}
