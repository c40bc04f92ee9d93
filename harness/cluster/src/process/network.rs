//! All links of a process cluster.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use tribunal_history::{Link, LinkEnd, NodeId, Seed};

use super::addresses::Block;
use super::callers::Callers;
use super::named_ports::OpenPort;
use super::proxied_links::ProxiedLinks;
use super::trees::ProcessTrees;
use crate::observations::Observations;
use crate::{ClusterError, LinkCounters, LinkGate, LinkState, Proxy, ProxyOptions};

/// Maximum number of simultaneous connections from one node to another. A node needs one.
const PEER_CONNECTIONS_MAX: usize = 64;

/// Maximum number of simultaneous client connections to one node, and of connections to one port
/// of a system that names its ports.
const CLIENT_CONNECTIONS_MAX: usize = 1_024;

/// Gates of all directed links, and the proxies that forward the connections.
pub(super) struct Network {
    gates: BTreeMap<Link, Arc<LinkGate>>,
    addresses: BTreeMap<(LinkEnd, NodeId), SocketAddr>,
    /// Seed of the random draws on all links.
    seed: Seed,
    /// Number of connections from processes that do not belong to the run.
    refused: Arc<AtomicU64>,
    /// Open proxies; empty after `close`.
    proxies: Mutex<Vec<Proxy>>,
    /// Sockets that only reserve addresses, so that no other run uses their block.
    _reserved: Vec<std::net::TcpListener>,
}

impl Network {
    fn new(seed: Seed) -> Network {
        Network {
            gates: BTreeMap::new(),
            addresses: BTreeMap::new(),
            seed: seed.child("links"),
            refused: Arc::default(),
            proxies: Mutex::new(Vec::new()),
            _reserved: Vec::new(),
        }
    }

    /// Opens the proxies for the `proxied` links of `nodes` nodes; the other links lead directly to
    /// the nodes' ports. Random draws on the links depend on the run's seed.
    pub(super) async fn open(
        block: &Block,
        nodes: u16,
        seed: Seed,
        proxied: ProxiedLinks,
    ) -> Result<Network, ClusterError> {
        let mut network = Network::new(seed);
        for to in NodeId::all(nodes) {
            let others = NodeId::all(nodes).filter(|from| *from != to).map(LinkEnd::Node);
            for from in [LinkEnd::Harness].into_iter().chain(others) {
                let port = if from == LinkEnd::Harness { block.client(to) } else { block.peer(to) };
                let address = match proxied.contains(Link { from, to: LinkEnd::Node(to) }) {
                    true => network.open_proxy(block, (from, to), port).await?,
                    false => port,
                };
                network.addresses.insert((from, to), address);
            }
        }
        Ok(network)
    }

    /// Network without proxies, for a system that names its ports.
    pub(super) fn direct(ports: Vec<OpenPort>, seed: Seed) -> Network {
        let reserved: Vec<_> = ports.into_iter().map(|port| port.listener).collect();
        Network { _reserved: reserved, ..Network::new(seed) }
    }

    /// Opens the proxies for the ports of a system that names them. Clients and all nodes dial the
    /// same address of a node, so the process that opened a connection determines its link.
    pub(super) fn open_named(
        ports: Vec<OpenPort>,
        nodes: u16,
        seed: Seed,
        trees: &Arc<ProcessTrees>,
    ) -> Result<Network, ClusterError> {
        let mut network = Network::new(seed);
        for to in NodeId::all(nodes) {
            let others = NodeId::all(nodes).filter(|from| *from != to).map(LinkEnd::Node);
            for from in others.chain([LinkEnd::Harness]) {
                network.make_gate(Link { from, to: LinkEnd::Node(to) });
                network.make_gate(Link { from: LinkEnd::Node(to), to: from });
            }
        }
        for OpenPort { node, address, listener } in ports {
            let callers = Arc::new(Callers {
                to: node,
                gates: network.gates.clone(),
                own: Arc::new(LinkGate::new(network.seed.child(&node.to_string()))),
                trees: Arc::clone(trees),
                refused: Arc::clone(&network.refused),
            });
            let proxy = Proxy::shared(listener, address.listen, callers, CLIENT_CONNECTIONS_MAX);
            let proxy = proxy.map_err(|source| ClusterError::Address {
                address: address.address.to_string(),
                source,
            })?;
            network.proxies.get_mut().unwrap_or_else(PoisonError::into_inner).push(proxy);
        }
        Ok(network)
    }

    /// Opens the proxy of a link; returns the address to dial.
    async fn open_proxy(
        &mut self,
        block: &Block,
        (from, to): (LinkEnd, NodeId),
        upstream: SocketAddr,
    ) -> Result<SocketAddr, ClusterError> {
        let is_client = from == LinkEnd::Harness;
        let options = ProxyOptions {
            listen: block.proxies(),
            upstream,
            ahead: self.make_gate(Link { from, to: LinkEnd::Node(to) }),
            back: self.make_gate(Link { from: LinkEnd::Node(to), to: from }),
            connections_max: if is_client { CLIENT_CONNECTIONS_MAX } else { PEER_CONNECTIONS_MAX },
        };
        let proxy = Proxy::open(options).await.map_err(|source| ClusterError::Address {
            address: format!("{} for {from}→{to}", block.proxies()),
            source,
        })?;
        let address = proxy.address();
        self.proxies.get_mut().unwrap_or_else(PoisonError::into_inner).push(proxy);
        Ok(address)
    }

    fn make_gate(&mut self, link: Link) -> Arc<LinkGate> {
        let gate = || Arc::new(LinkGate::new(self.seed.child(&link.to_string())));
        Arc::clone(self.gates.entry(link).or_insert_with(gate))
    }

    /// Gate of a link; `None` if the link does not exist or has no proxy.
    pub(super) fn gate(&self, link: Link) -> Option<&LinkGate> {
        self.gates.get(&link).map(Arc::as_ref)
    }

    /// Reports the traffic on the links between nodes that have a proxy.
    pub(super) fn report_sends(&self, observations: &Observations) {
        for (link, gate) in self.gates.iter() {
            if let (LinkEnd::Node(from), LinkEnd::Node(to)) = (link.from, link.to) {
                gate.report_sends((from, to), observations);
            }
        }
    }

    /// Sum of the counters of `links`.
    pub(super) fn counters(&self, links: &[Link]) -> LinkCounters {
        links
            .iter()
            .filter_map(|link| self.gate(*link))
            .map(LinkGate::counters)
            .fold(LinkCounters::default(), |sum, counters| sum + counters)
    }

    /// Number of refused connections from processes that do not belong to the run.
    pub(super) fn refused(&self) -> u64 {
        self.refused.load(Ordering::Relaxed)
    }

    /// Clears the faults of all links.
    pub(super) fn clear(&self) {
        self.gates.values().for_each(|gate| gate.set(LinkState::default()));
    }

    /// Address at which `from` dials `to`; `None` if there is no such link.
    pub(super) fn address(&self, from: LinkEnd, to: NodeId) -> Option<SocketAddr> {
        self.addresses.get(&(from, to)).copied()
    }

    /// Other nodes, each with the address that `node` must dial.
    pub(super) fn peers_of(&self, node: NodeId) -> Vec<(NodeId, SocketAddr)> {
        self.addresses
            .iter()
            .filter(|((from, _), _)| *from == LinkEnd::Node(node))
            .map(|((_, to), address)| (*to, *address))
            .collect()
    }

    /// Closes every connection and stops listening.
    pub(super) async fn close(&self) {
        let proxies =
            std::mem::take(&mut *self.proxies.lock().unwrap_or_else(PoisonError::into_inner));
        for proxy in proxies {
            proxy.close().await;
        }
    }
}
