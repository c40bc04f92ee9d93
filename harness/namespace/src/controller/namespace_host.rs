//! Host that runs nodes in Linux namespaces.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use tokio::task::spawn_blocking;
use tokio::time::Instant;
use tribunal_cluster::launching::{Spawner, make_folder, sweep_own};
use tribunal_cluster::{
    BoxFuture, Bypass, ClusterError, Host, HostSetup, Ledger, LiveCluster, LiveOptions,
    NodePlacement, SystemPorts, Unsupported,
};
use tribunal_history::{Fault, LinkEnd, Nanos, NodeId, Seed};
use tribunal_netfault::protocol::{Abilities, Path};
use tribunal_netfault::{
    AgentLinks, ClientProxy, LinkAddresses, NODES_MAX, addresses, check_agents, link_ports,
};

use super::hub_inits::HubInits;
use super::launcher::InitLauncher;
use super::network::Network;
use super::unix_watch::UnixWatch;
use super::{broken, environment};
use crate::protocol::AGENT_PORT;

/// Name of the host in the reasons for unsupported faults.
const HOST_NAME: &str = "this machine";

/// Options of a namespace cluster.
#[derive(Clone, Debug)]
pub struct NamespaceOptions {
    /// Folder of the run. Each node gets a subfolder, such as `nodes/n1`.
    pub folder: PathBuf,
    /// Ledger of the run, which also contains the run's id.
    pub ledger: Arc<Ledger>,
    /// Token that the controller sends to nodes.
    pub token: String,
    /// Token that the controller sends to agents. Nodes must not know it.
    pub agent_token: String,
    /// Whether disks lose unsynced bytes at a kill. Set if the run has power faults.
    pub lossy: bool,
    /// Start of the run. Times in commands count from here.
    pub origin: Instant,
    /// The executable `tribunal`, which the hub and the inits run.
    pub program: PathBuf,
    /// Seed of the random draws on all links, such as losses and jitter.
    pub seed: Seed,
    /// Ports that the system specifies, if any.
    pub ports: Option<SystemPorts>,
    /// Route of the clients to the nodes.
    pub clients: ClientRoute,
}

/// Route of the clients to the nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ClientRoute {
    /// Clients are on the bridge of the nodes. Their links cannot have faults.
    Direct,
    /// Clients are in a separate network, in which proxies have the addresses of the nodes. So
    /// faults also reach a client that follows an announced address.
    Proxied,
    /// Clients stay in the machine's network, and dial proxies on its loopback address.
    Loopback,
}

/// Creates a cluster that is not set up yet.
pub fn namespace_cluster(options: NamespaceOptions) -> LiveCluster<NamespaceHost> {
    let live = LiveOptions {
        folder: options.folder.clone(),
        run_id: options.ledger.mark().run_id.clone(),
        token: options.token.clone(),
        lossy: options.lossy,
        all_notes: false,
        origin: options.origin,
    };
    let host = NamespaceHost {
        options,
        network: None,
        unix_watch: None,
        abilities: Abilities::default(),
        admin_proxies: Vec::new(),
        timings: Vec::new(),
    };
    LiveCluster::on(host, live)
}

/// Host that runs nodes in Linux namespaces of this machine.
pub struct NamespaceHost {
    options: NamespaceOptions,
    /// `None` before the set-up and after the sweep.
    network: Option<Arc<Network>>,
    /// Only for programs of others, while the network is there.
    unix_watch: Option<Arc<UnixWatch>>,
    abilities: Abilities,
    /// Proxies without faults, from loopback to the admin channels.
    admin_proxies: Vec<ClientProxy>,
    timings: Vec<(String, Nanos)>,
}

impl NamespaceHost {
    /// As [`Host::supports`], before there is a host, for a machine that lacks nothing.
    ///
    /// # Errors
    /// Returns the reason if no machine can install the fault.
    pub fn can_install(fault: &Fault) -> Result<(), Unsupported> {
        check_agents(fault, &Abilities::default(), HOST_NAME)
    }

    fn named_ports(&self) -> &[(String, u16)] {
        self.options.ports.as_ref().map_or(&[], |ports| &ports.numbers)
    }

    async fn open_network(&self, nodes: u16) -> Result<Arc<Network>, ClusterError> {
        if nodes == 0 || nodes > NODES_MAX {
            let what = format!("a namespace cluster cannot have {nodes} nodes");
            return Err(environment((what, format!("give it 1 to {NODES_MAX}"))));
        }
        if let Some((name, port)) = self.named_ports().iter().find(|it| it.1 == AGENT_PORT) {
            let what = format!("port {port} ({name}) is used by Tribunal in namespaces");
            return Err(environment((what, "choose another port in system.toml".into())));
        }
        let NamespaceOptions { program, ledger, agent_token, clients, .. } = self.options.clone();
        let (mark, separates) = (ledger.mark().to_value(), clients == ClientRoute::Proxied);
        let open = move || Network::open(&program, Some(&mark), nodes, agent_token, separates);
        spawn_blocking(open).await.map_err(|error| broken(&error))?
    }

    async fn create_setup(&mut self, nodes: u16) -> Result<HostSetup, ClusterError> {
        let (began, options) = (Instant::now(), self.options.clone());
        let network = self.open_network(nodes).await?;
        self.network = Some(Arc::clone(&network));
        let (agents, abilities) = network.agents(&options.agent_token).await?;
        self.abilities = abilities;
        let mut ports = link_ports(options.ports.as_ref());
        if options.ports.is_some() {
            // As on the process cluster, a cut of clients applies to all ports of a server.
            ports.client = Path::ALL_PORTS;
            let watch = UnixWatch::start(&network.namespaces().nodes);
            self.unix_watch = Some(watch.map_err(|error| broken(&error))?);
        }
        let mut links = AgentLinks::new(ports, options.seed);
        let spawner = Spawner::with_ledger(Arc::clone(&options.ledger))?;
        let mut places = BTreeMap::new();
        for (node, agent) in NodeId::all(nodes).zip(agents) {
            let addresses =
                addresses(&|it| network.subnet().node(it), (node, nodes), options.ports.as_ref());
            let mut proxy = ClientProxy::new(options.seed, node);
            let endpoint = self.route_clients(&network, &mut proxy, addresses.client).await?;
            links.add(
                node,
                LinkAddresses::in_subnet(network.subnet(), node),
                Arc::new(agent),
                proxy,
            );
            let mut proxy = ClientProxy::new(options.seed, node);
            let admin = proxy.forward_loopback(addresses.admin).await?;
            self.admin_proxies.push(proxy);
            let (data, logs) = make_folder(&options.folder, node, options.origin)?;
            let (program, spawner) = (options.program.clone(), spawner.clone());
            let inits = Arc::new(HubInits { program, network: Arc::clone(&network), spawner });
            let launcher = Box::new(InitLauncher::new(inits, Arc::clone(&options.ledger), logs));
            let place = NodePlacement { data, addresses, admin, endpoint, parent: None, launcher };
            places.insert(node, place);
        }
        self.timings.push(("set up: create the namespaces".into(), began.elapsed().into()));
        Ok(HostSetup { places, links: Box::new(links) })
    }

    /// Opens the proxies of the node that serves clients at `client`. Returns the address to dial.
    async fn route_clients(
        &self,
        network: &Network,
        proxy: &mut ClientProxy,
        client: SocketAddr,
    ) -> Result<SocketAddr, ClusterError> {
        let others = match self.options.clients {
            ClientRoute::Direct => return Ok(client),
            ClientRoute::Loopback => return proxy.forward_loopback(client).await,
            ClientRoute::Proxied => self.named_ports().iter().filter(|it| it.1 != client.port()),
        };
        for address in others.map(|it| SocketAddr::new(client.ip(), it.1)).chain([client]) {
            let forwarded = network.listen(address).and_then(|it| proxy.forward(it, address));
            let address = address.to_string();
            forwarded.map_err(|source| ClusterError::Address { address, source })?;
        }
        Ok(client)
    }
}

impl Host for NamespaceHost {
    fn open(&mut self, nodes: u16) -> BoxFuture<'_, Result<HostSetup, ClusterError>> {
        Box::pin(self.create_setup(nodes))
    }

    fn supports(&self, fault: &Fault) -> Result<(), Unsupported> {
        check_agents(fault, &self.abilities, HOST_NAME)?;
        let of_clients = fault.links.iter().find(|it| [it.from, it.to].contains(&LinkEnd::Harness));
        match of_clients.filter(|_| self.options.clients == ClientRoute::Direct) {
            Some(link) => Err(Unsupported(format!("the link {link} has no proxy in this run"))),
            None => Ok(()),
        }
    }

    fn bypasses(&self) -> Vec<Bypass> {
        let seen = self.unix_watch.iter().flat_map(|watch| watch.bypasses());
        seen.chain(Bypass::in_shared_folder(&self.options.ledger)).collect()
    }

    fn sweep(&mut self) -> BoxFuture<'_, Vec<String>> {
        self.admin_proxies.clear();
        self.unix_watch = None;
        let (network, ledger) = (self.network.take(), Arc::clone(&self.options.ledger));
        let sweep = move || {
            if let Some(network) = network {
                network.close();
            }
            sweep_own(&ledger)
        };
        let failed = |error| vec![format!("the search for remaining processes failed: {error}")];
        Box::pin(async move { spawn_blocking(sweep).await.unwrap_or_else(failed) })
    }

    fn timings(&self) -> Vec<(String, Nanos)> {
        self.timings.clone()
    }
}
