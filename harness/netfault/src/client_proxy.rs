//! Proxies between the clients and one node.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use tokio::net::TcpListener;
use tribunal_cluster::{ClusterError, LinkGate, Proxy, ProxyOptions};
use tribunal_history::{NodeId, Seed};

/// Maximum number of simultaneous client connections to one port.
const CONNECTIONS_MAX: usize = 1_024;

/// Proxies in front of a node's ports. They apply faults that packet rules cannot express, such as
/// losing a reply after the node has received the request.
pub struct ClientProxy {
    pub(crate) ports: Vec<Proxy>,
    pub(crate) requests: Arc<LinkGate>,
    pub(crate) replies: Arc<LinkGate>,
}

impl ClientProxy {
    /// Gates of a node's clients, without a port yet. `seed` is that of the cluster.
    pub fn new(seed: Seed, node: NodeId) -> ClientProxy {
        let seed = seed.child("links").child(&node.to_string());
        let gate = |way| Arc::new(LinkGate::new(seed.child(way)));
        ClientProxy { ports: Vec::new(), requests: gate("requests"), replies: gate("replies") }
    }

    /// Forwards the connections of `listener` to `upstream`. Returns the address to dial.
    ///
    /// # Errors
    /// If the socket cannot be used.
    pub fn forward(
        &mut self,
        listener: TcpListener,
        upstream: SocketAddr,
    ) -> io::Result<SocketAddr> {
        let address = listener.local_addr()?;
        let options = ProxyOptions {
            listen: address.ip(),
            upstream,
            ahead: Arc::clone(&self.requests),
            back: Arc::clone(&self.replies),
            connections_max: CONNECTIONS_MAX,
        };
        self.ports.push(Proxy::on(listener, options)?);
        Ok(address)
    }

    /// As [`ClientProxy::forward`], from a free port of 127.0.0.1.
    ///
    /// # Errors
    /// If there is no such port.
    pub async fn forward_loopback(
        &mut self,
        upstream: SocketAddr,
    ) -> Result<SocketAddr, ClusterError> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await;
        let address = "127.0.0.1 for clients".to_owned();
        let forwarded = listener.and_then(|listener| self.forward(listener, upstream));
        forwarded.map_err(|source| ClusterError::Address { address, source })
    }
}
