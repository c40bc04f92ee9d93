//! Host that runs nodes in the world of this process.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use tokio::time::Instant;
use tribunal_cluster::launching::{Machine, Supervision, make_folder, supervised_launcher};
use tribunal_cluster::observations::Observations;
use tribunal_cluster::{
    BoxFuture, ClusterError, Controller, Host, HostSetup, Ledger, LiveCluster, LiveOptions,
    MachineOptions, MessageLatency, MessageNetwork, NodeOutage, NodePlacement, ProcessHost,
    ProcessOptions, ProxiedLinks, SystemPorts, Unsupported, private_network,
};
use tribunal_history::{Fault, NodeId, Seed, WorldTiming};
use tribunal_netfault::addresses;

use super::launcher::{Supervisor, VirtualLauncher};
use super::links::VirtualLinks;
use super::machine::VirtualMachine;
use super::observer::Observer;
use super::sockets::Sockets;
use crate::HostId;
use crate::layout::{MACHINES, ROOT, RUN_FOLDER, RUN_ID, data_of, run_id};
use crate::network::address_of;
use crate::outside::broken;
use crate::protocol::Request;

/// Options of a virtual cluster.
#[derive(Clone, Debug)]
pub struct VirtualOptions {
    /// Token that the controller sends to nodes.
    pub token: String,
    /// Whether the disks of Tribunal's own nodes lose unsynced bytes at a kill.
    pub lossy: bool,
    /// Start of the run. Times in commands count from here.
    pub origin: Instant,
    /// Seed of the run.
    pub seed: Seed,
    /// Branches and holds of the run.
    pub timing: WorldTiming,
    /// Ports that the system specifies, if any.
    pub ports: Option<SystemPorts>,
    /// Network of a system whose nodes exchange messages on standard input and output.
    pub messages: Option<(MessageNetwork, MessageLatency)>,
}

/// Creates a cluster that is not set up yet. Only the controller of a world can set it up, once.
pub fn virtual_cluster(options: VirtualOptions) -> LiveCluster<VirtualHost> {
    let live = LiveOptions {
        folder: RUN_FOLDER.into(),
        run_id: run_id(options.seed),
        token: options.token.clone(),
        lossy: options.lossy,
        all_notes: false,
        origin: options.origin,
    };
    let host = VirtualHost {
        options,
        nodes: 0,
        machines: None,
        routed: None,
        sockets: Arc::new(Sockets),
        observer: Arc::default(),
    };
    LiveCluster::on(host, live)
}

/// Host that runs nodes in the world of this process.
pub struct VirtualHost {
    options: VirtualOptions,
    /// 0 before the set-up.
    nodes: u16,
    machines: Option<MachineOptions>,
    /// Host with the router, if the nodes exchange messages on standard input and output.
    routed: Option<ProcessHost>,
    sockets: Arc<Sockets>,
    observer: Arc<Observer>,
}

impl VirtualHost {
    /// As [`Host::supports`], before there is a host. `has_messages` says that the nodes exchange
    /// messages on standard input and output.
    ///
    /// # Errors
    /// Returns the reason if no such host can install the fault.
    pub fn can_install(fault: &Fault, has_messages: bool) -> Result<(), Unsupported> {
        if has_messages { ProcessHost::can_install(fault, true) } else { Ok(()) }
    }

    async fn create_setup(&mut self, nodes: u16) -> Result<HostSetup, ClusterError> {
        let machines = self.machines.as_ref().map(MachineOptions::to_text);
        let elapsed = self.options.origin.elapsed().into();
        Request::Open { nodes, machines, elapsed }.ask::<()>().map_err(broken)?;
        Request::SetTiming(self.options.timing.clone()).ask::<()>().map_err(broken)?;
        self.nodes = nodes;
        let ledger = Arc::new(Ledger::create_for(Controller::of_world(), ROOT.as_ref(), RUN_ID)?);
        let HostSetup { places, links } = match self.options.messages {
            Some(messages) => {
                let host = self.routing_host(messages, ledger);
                self.routed.insert(host).open(nodes).await?
            }
            None => self.open_network(&ledger)?,
        };
        let in_memory = |(node, place): (NodeId, NodePlacement)| {
            let data = data_of(node);
            let launcher =
                Box::new(VirtualLauncher { processes: place.launcher, data: data.clone() });
            (node, NodePlacement { data, launcher, parent: None, ..place })
        };
        Ok(HostSetup { places: places.into_iter().map(in_memory).collect(), links })
    }

    fn routing_host(
        &self,
        (network, latency): (MessageNetwork, MessageLatency),
        ledger: Arc<Ledger>,
    ) -> ProcessHost {
        let VirtualOptions { token, lossy, origin, seed, ports, .. } = self.options.clone();
        let options = ProcessOptions {
            folder: RUN_FOLDER.into(),
            ledger,
            token,
            lossy,
            all_notes: false,
            origin,
            seed,
            ports,
            messages: Some(network),
            proxied: ProxiedLinks::NONE,
        };
        ProcessHost::new(options, latency, Some(Arc::new(Supervisor)))
    }

    fn open_network(&self, ledger: &Arc<Ledger>) -> Result<HostSetup, ClusterError> {
        // This is the first network of the process, so it gets the subnet of the world.
        let sockets: Weak<Sockets> = Arc::downgrade(&self.sockets);
        private_network::register(sockets);
        let mut places = BTreeMap::new();
        for node in NodeId::all(self.nodes) {
            let ports = self.options.ports.as_ref();
            let addresses = addresses(&|it| address_of(HostId(it.0)), (node, self.nodes), ports);
            let (data, logs) = make_folder(RUN_FOLDER.as_ref(), node, self.options.origin)?;
            let launcher = supervised_launcher(Arc::new(Supervisor), ledger, logs)?;
            let (admin, endpoint) = (addresses.admin, addresses.client);
            let place = NodePlacement { data, addresses, admin, endpoint, parent: None, launcher };
            places.insert(node, place);
        }
        Ok(HostSetup { places, links: Box::new(VirtualLinks::default()) })
    }
}

impl Host for VirtualHost {
    fn open(&mut self, nodes: u16) -> BoxFuture<'_, Result<HostSetup, ClusterError>> {
        Box::pin(self.create_setup(nodes))
    }

    fn supports(&self, fault: &Fault) -> Result<(), Unsupported> {
        VirtualHost::can_install(fault, self.options.messages.is_some())
    }

    fn sweep(&mut self) -> BoxFuture<'_, Vec<String>> {
        let kill = |node| Supervisor.set_outage(node, None, NodeOutage::Killed).err();
        let left = NodeId::all(self.nodes).filter_map(kill).map(|error| error.to_string());
        Box::pin(std::future::ready(left.collect()))
    }

    fn has_idle_links(&self) -> bool {
        self.routed.as_ref().is_some_and(Host::has_idle_links)
    }

    fn equip(&mut self, options: &MachineOptions) -> bool {
        self.machines = Some(options.clone());
        true
    }

    fn take_machines(&mut self) -> Vec<Machine> {
        let Some(options) = self.machines.take() else { return Vec::new() };
        let machine = |node| {
            let place = VirtualMachine { node, observer: Arc::clone(&self.observer) };
            Machine::at(Box::new(place), &options, MACHINES.as_ref(), node)
        };
        NodeId::all(self.nodes).map(machine).collect()
    }

    fn report_sends(&self, to: &Observations) {
        match &self.routed {
            Some(host) => host.report_sends(to),
            None => self.observer.report(to),
        }
    }
}
