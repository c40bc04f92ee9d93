//! Host that runs nodes as local processes and connects them through proxies.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::{Arc, Weak};

use tokio::task::spawn_blocking;
use tokio::time::Instant;
use tribunal_history::{Check, Fault, FaultKind, GateKind, LinkEnd, LinkFault, NodeId, Seed};

use super::addresses::Block;
use super::bypass_watch::BypassWatch;
use super::launch::ProcessLauncher;
use super::links::ProxyLinks;
use super::named_ports;
use super::network::Network;
use super::preparation::make_folder;
use super::proxied_links::ProxiedLinks;
use super::spawner::Spawner;
use super::supervision::Supervision;
use super::trees::ProcessTrees;
use super::udp::UdpWatch;
use crate::live::{Host, HostSetup, LiveCluster, LiveOptions, NodePlacement, quantity};
use crate::message_network::{ClientPort, OpenNetwork, RoutedLinks, Router};
use crate::observations::Observations;
use crate::{
    Addresses, BoxFuture, Bypass, ClusterError, Ledger, MessageLatency, MessageNetwork, NamedPort,
    PortAddress, SystemPorts, Unsupported,
};

/// Options of a process cluster.
#[derive(Clone, Debug)]
pub struct ProcessOptions {
    /// Folder of the run. Each node gets a subfolder, such as `nodes/n1`.
    pub folder: PathBuf,
    /// Ledger of the run, which also contains the run's id.
    pub ledger: Arc<Ledger>,
    /// Token that the controller sends on admin channels.
    pub token: String,
    /// Whether disks lose unsynced bytes at a kill. Set if the run has power faults.
    pub lossy: bool,
    /// Whether nodes send all notes, or only roles, terms and coverage marks.
    pub all_notes: bool,
    /// Start of the run. Times in commands count from here.
    pub origin: Instant,
    /// Seed of the run, from which the jitter of delayed links is drawn.
    pub seed: Seed,
    /// Ports that the system specifies, if any.
    pub ports: Option<SystemPorts>,
    /// Network of a system whose nodes exchange messages on standard input and output.
    pub messages: Option<MessageNetwork>,
    /// Links that must be able to have faults. The cluster refuses faults of links without a proxy.
    pub proxied: ProxiedLinks,
}

/// Cluster of local processes, which needs neither root nor Docker.
pub type ProcessCluster = LiveCluster<ProcessHost>;

impl ProcessCluster {
    /// Creates a cluster that is not set up yet.
    pub fn new(options: ProcessOptions) -> ProcessCluster {
        ProcessCluster::with_latency(options, MessageLatency::default())
    }

    /// As [`ProcessCluster::new`], with a latency for the network in [`ProcessOptions::messages`].
    pub fn with_latency(options: ProcessOptions, latency: MessageLatency) -> ProcessCluster {
        let ProcessOptions { folder, token, lossy, all_notes, origin, .. } = options.clone();
        let run_id = options.ledger.mark().run_id.clone();
        let host = ProcessHost::new(options, latency, None);
        LiveCluster::on(host, LiveOptions { folder, run_id, token, lossy, all_notes, origin })
    }
}

/// Host that runs nodes as processes on this machine.
pub struct ProcessHost {
    folder: PathBuf,
    ledger: Arc<Ledger>,
    seed: Seed,
    origin: Instant,
    ports: Option<SystemPorts>,
    messages: Option<(MessageNetwork, MessageLatency)>,
    proxied: ProxiedLinks,
    network: Option<Arc<Network>>,
    /// Processes of the nodes; `None` before set-up.
    trees: Option<Arc<ProcessTrees>>,
    /// `None` unless named ports are behind proxies.
    udp: Option<UdpWatch>,
    /// `None` unless several nodes have such ports.
    bypass_watch: Option<Arc<BypassWatch>>,
    /// Router of the messages, which the links own.
    router: Weak<Router>,
    supervision: Option<Arc<dyn Supervision>>,
}

impl ProcessHost {
    /// Host that is not open yet. With `supervision`, another host uses it as a part.
    #[doc(hidden)]
    pub fn new(
        options: ProcessOptions,
        latency: MessageLatency,
        supervision: Option<Arc<dyn Supervision>>,
    ) -> ProcessHost {
        let ProcessOptions { folder, ledger, origin, seed, ports, messages, proxied, .. } = options;
        // Servers that name their ports tell each other and their clients one address, so either
        // all their links have proxies or none.
        let is_shared = ports.is_some() && proxied != ProxiedLinks::NONE;
        let proxied = if is_shared { ProxiedLinks::ALL } else { proxied };
        ProcessHost {
            folder: folder.clone(),
            ledger,
            seed,
            origin,
            ports,
            messages: messages.map(|network| (network, latency)),
            proxied,
            network: None,
            trees: None,
            udp: None,
            bypass_watch: None,
            router: Weak::new(),
            supervision,
        }
    }

    /// As [`Host::supports`], before there is a host. `has_messages` says that the nodes exchange
    /// messages on standard input and output.
    ///
    /// # Errors
    /// Returns the reason if no such host can install the fault.
    pub fn can_install(fault: &Fault, has_messages: bool) -> Result<(), Unsupported> {
        if !has_messages {
            return check_stream(fault.kind);
        }
        let FaultKind::Link(LinkFault::Packet(packet)) = fault.kind else { return Ok(()) };
        let repeats = packet.duplicate_ppm > 0;
        // The node would perform one operation twice.
        match repeats && fault.links.iter().any(|link| link.from == LinkEnd::Harness) {
            true => Err(Unsupported("requests of clients cannot be duplicated".into())),
            false => Ok(()),
        }
    }

    /// Counters of a link; `None` if the link or the cluster does not exist.
    #[cfg(test)]
    pub(super) fn link_counters(
        &self,
        link: tribunal_history::Link,
    ) -> Option<crate::LinkCounters> {
        self.network.as_ref()?.gate(link).map(crate::LinkGate::counters)
    }

    async fn create_setup(&mut self, nodes: u16) -> Result<HostSetup, ClusterError> {
        let trees = Arc::new(ProcessTrees::new(self.ledger.mark().to_value()));
        self.trees = Some(Arc::clone(&trees));
        if let Some(network) = self.messages {
            let router = Router::new(network, nodes, (self.seed, self.origin), &self.folder)?;
            self.router = Arc::downgrade(&router);
            let clients = ClientPort::open(Arc::clone(&router)).await;
            let clients = clients.map_err(|source| ClusterError::Address {
                address: "a port of 127.0.0.1".into(),
                source,
            })?;
            let addresses = message_addresses(clients.address(), nodes);
            let places = self.places(addresses, &trees, Some(&router))?;
            let links = RoutedLinks::new(OpenNetwork { router, clients });
            return Ok(HostSetup { places, links: Box::new(links) });
        }
        let run_id = &self.ledger.mark().run_id;
        let (network, block, addresses) = match &self.ports {
            None => {
                let block = Block::reserve(run_id, nodes)?;
                let network = Network::open(&block, nodes, self.seed, self.proxied).await?;
                let addresses = own_addresses(&block, &network, nodes);
                (network, Some(block), addresses)
            }
            Some(ports) => {
                let (mut named, open) = named_ports::reserve(run_id, nodes, ports)?;
                let network = if self.proxied == ProxiedLinks::NONE {
                    let all = named.iter_mut().flat_map(|port| &mut port.nodes);
                    all.for_each(|port| port.address = port.listen);
                    Network::direct(open, self.seed)
                } else {
                    self.udp = Some(UdpWatch::new(named.clone()));
                    if nodes > 1 {
                        let watch = BypassWatch::start(named.clone(), Arc::clone(&trees));
                        self.bypass_watch =
                            Some(watch.map_err(|error| ClusterError::Environment {
                                what: format!("cannot start a thread: {error}"),
                                remedy: "end other programs, or raise `ulimit -u`".into(),
                            })?);
                    }
                    Network::open_named(open, nodes, self.seed, &trees)?
                };
                (network, None, named_addresses(&named, &ports.client, nodes))
            }
        };
        let network = Arc::new(network);
        self.network = Some(Arc::clone(&network));
        let places = self.places(addresses, &trees, None)?;
        Ok(HostSetup { places, links: Box::new(ProxyLinks::new(network, block)) })
    }

    /// Number of connections that the proxies refused, because they found no sender.
    fn refused(&self) -> u64 {
        self.network.as_ref().map_or(0, |network| network.refused())
    }

    /// Failed check if the proxies refused connections whose senders they may not see.
    fn hidden_senders(&self) -> Option<Check> {
        let refused = self.refused();
        (refused > 0 && self.trees.as_ref()?.has_hidden_sockets()).then(|| Check {
            name: GateKind::SendersKnown.to_string(),
            passed: Some(false),
            figure: format!("not of {}, which were refused", quantity(refused, "connection")),
            remedy: "a process of the run hides its sockets, as after a change of user: give \
                     tribunal CAP_SYS_PTRACE (docker run --cap-add SYS_PTRACE), or run it as the \
                     user of the servers"
                .into(),
            shared: false,
        })
    }

    /// Placement of each node.
    fn places(
        &self,
        addresses: NodeAddresses,
        trees: &Arc<ProcessTrees>,
        router: Option<&Arc<Router>>,
    ) -> Result<BTreeMap<NodeId, NodePlacement>, ClusterError> {
        let mut spawner = Spawner::new(Arc::clone(&self.ledger), Arc::clone(trees))?;
        spawner.supervision.clone_from(&self.supervision);
        let mut places = BTreeMap::new();
        for (node, (addresses, endpoint)) in addresses {
            let (data, logs) = make_folder(&self.folder, node, self.origin)?;
            let launcher = ProcessLauncher {
                mark: self.ledger.mark().to_value(),
                logs,
                spawner: spawner.clone(),
                trees: Arc::clone(trees),
                router: router.cloned(),
            };
            let place = NodePlacement {
                data,
                admin: addresses.admin,
                addresses,
                endpoint,
                parent: Some(std::process::id()),
                launcher: Box::new(launcher),
            };
            places.insert(node, place);
        }
        Ok(places)
    }
}

/// Addresses of each node, and the address for its clients.
type NodeAddresses = Vec<(NodeId, (Addresses, SocketAddr))>;

/// Addresses of Tribunal's own nodes.
fn own_addresses(block: &Block, network: &Network, nodes: u16) -> NodeAddresses {
    let of_node = |node| {
        let addresses = Addresses {
            peer: block.peer(node),
            client: block.client(node),
            admin: block.admin(node),
            peers: network.peers_of(node),
            ports: Vec::new(),
        };
        let endpoint = network
            .address(LinkEnd::Harness, node)
            .expect("invariant: the network was opened for every node");
        (node, (addresses, endpoint))
    };
    NodeId::all(nodes).map(of_node).collect::<Vec<_>>()
}

/// Addresses of nodes that listen on no port. Clients reach them through the router.
fn message_addresses(clients: SocketAddr, nodes: u16) -> NodeAddresses {
    let nowhere = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
    let addresses = Addresses {
        peer: nowhere,
        client: clients,
        admin: nowhere,
        peers: Vec::new(),
        ports: Vec::new(),
    };
    NodeId::all(nodes).map(|node| (node, (addresses.clone(), clients))).collect::<Vec<_>>()
}

/// Addresses of a system that names its ports. The fields for peers and for the controller are not
/// used.
fn named_addresses(ports: &[NamedPort], client: &str, nodes: u16) -> NodeAddresses {
    let nowhere = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
    let clients = ports.iter().find(|port| port.name == client);
    let of_node = |node: NodeId| {
        let client = clients.and_then(|port| port.nodes.get(node.slot()));
        let client = client.copied().unwrap_or(PortAddress { listen: nowhere, address: nowhere });
        let addresses = Addresses {
            peer: nowhere,
            client: client.listen,
            admin: nowhere,
            peers: Vec::new(),
            ports: ports.to_vec(),
        };
        (node, (addresses, client.address))
    };
    NodeId::all(nodes).map(of_node).collect::<Vec<_>>()
}

impl Host for ProcessHost {
    fn open(&mut self, nodes: u16) -> BoxFuture<'_, Result<HostSetup, ClusterError>> {
        Box::pin(self.create_setup(nodes))
    }

    fn supports(&self, fault: &Fault) -> Result<(), Unsupported> {
        ProcessHost::can_install(fault, self.messages.is_some())?;
        if self.messages.is_some() {
            return Ok(());
        }
        match fault.links.iter().find(|link| !self.proxied.contains(**link)) {
            Some(link) => Err(Unsupported(format!("the link {link} has no proxy in this run"))),
            None => Ok(()),
        }
    }

    fn facts(&self) -> Vec<(String, String)> {
        let refused = self.refused();
        let name = "connections of programs outside the run, which were refused".to_owned();
        if refused > 0 { vec![(name, refused.to_string())] } else { Vec::new() }
    }

    fn obstacles(&self) -> Vec<Check> {
        let udp = self.udp.as_ref().and_then(UdpWatch::obstacle);
        self.hidden_senders().into_iter().chain(udp).collect()
    }

    fn bypasses(&self) -> Vec<Bypass> {
        let seen = self.bypass_watch.iter().flat_map(|watch| watch.bypasses());
        seen.chain(Bypass::in_shared_folder(&self.ledger)).collect()
    }

    fn report_sends(&self, to: &Observations) {
        self.network.iter().for_each(|network| network.report_sends(to));
        self.router.upgrade().into_iter().for_each(|router| router.report_sends(to));
    }

    fn has_idle_links(&self) -> bool {
        self.router.upgrade().is_some_and(|router| !router.have_nodes_talked())
    }

    fn sweep(&mut self) -> BoxFuture<'_, Vec<String>> {
        self.network = None;
        self.bypass_watch = None;
        let (ledger, trees) = (Arc::clone(&self.ledger), self.trees.clone());
        Box::pin(async move {
            let swept = spawn_blocking(move || {
                // Kill all known processes first, because `sweep_own` does not find a process that
                // has left its parent and changed its environment.
                if let Some(trees) = trees {
                    trees.kill_all();
                }
                crate::clean::sweep_own(&ledger)
            });
            swept.await.unwrap_or_else(|error| {
                vec![format!("the search for remaining processes failed: {error}")]
            })
        })
    }
}

/// Rejects packet faults that cannot be applied to streams of bytes.
fn check_stream(kind: FaultKind) -> Result<(), Unsupported> {
    match kind {
        FaultKind::Link(LinkFault::Packet(packet)) if packet.needs_packets() => Err(Unsupported(
            "only --cluster namespace or docker loses, doubles or reorders packets; links of \
             processes are streams of bytes"
                .into(),
        )),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use tribunal_history::{Nanos, PacketFault};

    use super::*;

    #[test]
    fn streams_support_only_delay_jitter_and_bandwidth() {
        let impairment = |packet| check_stream(FaultKind::Link(LinkFault::Packet(packet))).is_ok();
        let late = PacketFault { delay: Nanos(2), jitter: Nanos(1), ..PacketFault::CLEAR };
        assert!(
            impairment(late) && impairment(PacketFault { bandwidth: 1_000, ..PacketFault::CLEAR })
        );
        assert!(!impairment(PacketFault { loss_ppm: 1, ..late }));
        assert!(!impairment(PacketFault { duplicate_ppm: 1, ..late }));
        assert!(!impairment(PacketFault { reorder_ppm: 1, ..late }));
        assert!(check_stream(FaultKind::Kill).is_ok());
    }
}
