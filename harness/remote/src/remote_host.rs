//! Host whose nodes are on the sites of a provider.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use futures_util::future::join_all;
use tokio::time::Instant;
use tribunal_cluster::launching::{Loss, Machine, data_folder, make_folder};
use tribunal_cluster::{
    BoxFuture, Cause, ClusterError, DriverEvent, DriverEvents, Host, HostSetup, Ledger,
    LiveCluster, LiveOptions, MachineOptions, NodePlacement, SystemPorts, Unsupported,
};
use tribunal_history::{Check, Fault, Nanos, NodeId, NodeState, Seed};
use tribunal_namespace::InitLauncher;
use tribunal_netfault::check_agents;
use tribunal_netfault::protocol::Abilities;

use crate::network::{Network, NetworkOptions};
use crate::nodes::{Presence, RemoteInits, Upload, Visit};
use crate::{Provider, Site};

/// Options of a cluster on other machines.
#[derive(Clone, Debug)]
pub struct RemoteOptions {
    /// Folder of the run on this machine, which gets the logs.
    pub folder: PathBuf,
    /// Ledger of the run, which also contains the run's id.
    pub ledger: Arc<Ledger>,
    /// Token that the controller sends to nodes.
    pub token: String,
    /// Whether disks lose unsynced bytes at a kill. Set if the run has power faults.
    pub lossy: bool,
    /// Start of the run. Times in commands count from here.
    pub origin: Instant,
    /// The executable `tribunal`. Nodes that name it run the agent's.
    pub program: PathBuf,
    /// Seed of the random draws on all links.
    pub seed: Seed,
    /// Ports that the system specifies, if any.
    pub ports: Option<SystemPorts>,
    /// Whether any link may get a fault.
    pub link_faults: bool,
    /// Whether links of clients may get one.
    pub client_faults: bool,
    /// Files that nodes need, each with its path from the parent of a data directory.
    pub uploads: Vec<(PathBuf, PathBuf)>,
}

/// Creates a cluster that is not set up yet.
pub fn remote_cluster(
    options: RemoteOptions,
    provider: Box<dyn Provider>,
) -> LiveCluster<RemoteHost> {
    let RemoteOptions { folder, ledger, token, lossy, origin, .. } = options.clone();
    let run_id = ledger.mark().run_id.clone();
    let (machine_options, network, visits, timings) = Default::default();
    let host = RemoteHost { options, provider, machine_options, network, visits, timings };
    LiveCluster::on(host, LiveOptions { folder, run_id, token, lossy, all_notes: false, origin })
}

/// Host that runs nodes through agents on other machines.
pub struct RemoteHost {
    options: RemoteOptions,
    provider: Box<dyn Provider>,
    machine_options: Option<MachineOptions>,
    /// `None` before the set-up and after the sweep.
    network: Option<Network>,
    visits: Vec<Visit>,
    timings: Vec<(String, Nanos)>,
}

impl RemoteHost {
    /// As [`Host::supports`], before there is a host, for machines that lack nothing.
    ///
    /// # Errors
    /// Returns the reason if no machine can install the fault.
    pub fn can_install(fault: &Fault) -> Result<(), Unsupported> {
        check_agents(fault, &Abilities::default(), "a machine")
    }

    /// Records the duration of a step, and begins the next one.
    fn lap(&mut self, step: &str, began: &mut Instant) {
        let took = std::mem::replace(began, Instant::now()).elapsed();
        self.timings.push((format!("set up: {step}"), took.into()));
    }

    async fn create_setup(&mut self, nodes: u16) -> Result<HostSetup, ClusterError> {
        let (mut began, upload) = (Instant::now(), Upload::read(&self.options.uploads)?);
        let sites = self.provider.open(nodes).await?;
        self.visits = NodeId::all(nodes).zip(&sites).map(Visit::new).collect();
        self.lap("start the agents", &mut began);
        let opening = Network::open(&sites, self.network_options());
        let (network, links) = opening.await?;
        self.provider.follow(self.network.insert(network.clone()).clone());
        self.lap("open the network", &mut began);
        let (provider, origin) = (&*self.provider, self.options.origin);
        for (visit, site) in self.visits.iter_mut().zip(&sites) {
            visit.presence =
                Some(Presence::watch((visit.node, site), provider, network.clone(), origin));
        }
        let machines = self.machine_options.as_ref();
        let prepared =
            join_all(self.visits.iter_mut().map(|it| it.prepare(&upload, machines))).await;
        let mut places = BTreeMap::new();
        for ((node, site), folder) in NodeId::all(nodes).zip(sites).zip(prepared) {
            places.insert(node, self.place((node, site), folder?, &network)?);
        }
        self.lap("prepare the machines", &mut began);
        Ok(HostSetup { places, links })
    }

    fn network_options(&self) -> NetworkOptions {
        let RemoteOptions { ledger, ports, seed, link_faults, client_faults, .. } =
            self.options.clone();
        let (client_ports, services) = (self.provider.client_ports(), self.provider.services());
        let run_id = ledger.mark().run_id.clone();
        NetworkOptions { run_id, ports, seed, link_faults, client_faults, client_ports, services }
    }

    /// `there` is the folder of the run on the site, if it has one.
    fn place(
        &self,
        (node, site): (NodeId, Site),
        there: Option<PathBuf>,
        network: &Network,
    ) -> Result<NodePlacement, ClusterError> {
        let RemoteOptions { folder, ledger, origin, program, .. } = &self.options;
        let launcher = match site.existing {
            Some(launcher) => launcher,
            None => {
                let (_, logs) = make_folder(folder, node, *origin)?;
                let inits = RemoteInits {
                    site: site.name,
                    session: site.session,
                    program: program.clone(),
                };
                Box::new(InitLauncher::new(Arc::new(inits), Arc::clone(ledger), logs))
            }
        };
        Ok(NodePlacement {
            data: data_folder(there.as_ref().unwrap_or(folder), node),
            addresses: network.addresses(node),
            admin: network.admin(node),
            endpoint: network.endpoint(node),
            parent: None,
            launcher,
        })
    }
}

impl Host for RemoteHost {
    fn open(&mut self, nodes: u16) -> BoxFuture<'_, Result<HostSetup, ClusterError>> {
        Box::pin(self.create_setup(nodes))
    }

    fn supports(&self, fault: &Fault) -> Result<(), Unsupported> {
        self.network
            .as_ref()
            .map_or_else(|| RemoteHost::can_install(fault), |it| it.supports(fault))?;
        self.provider.supports(fault)
    }

    fn sweep(&mut self) -> BoxFuture<'_, Vec<String>> {
        Box::pin(async {
            self.network = None;
            let left = join_all(std::mem::take(&mut self.visits).into_iter().map(Visit::end)).await;
            let of_provider = self.provider.sweep().await;
            left.into_iter().flatten().chain(of_provider).collect::<Vec<_>>()
        })
    }

    fn facts(&self) -> Vec<(String, String)> {
        let mut facts = self.provider.facts();
        facts.extend(self.network.iter().flat_map(Network::facts));
        facts.extend(self.visits.iter().filter_map(|visit| visit.clock.clone()));
        facts
    }

    fn failed_gates(&self) -> BoxFuture<'_, Vec<Check>> {
        self.provider.failed_gates()
    }

    fn timings(&self) -> Vec<(String, Nanos)> {
        self.timings.clone()
    }

    fn equip(&mut self, options: &MachineOptions) -> bool {
        self.provider.equip(options.has_disk());
        self.machine_options = Some(options.clone());
        true
    }

    fn take_machines(&mut self) -> Vec<Machine> {
        self.visits.iter_mut().filter_map(|visit| visit.machine.take()).collect()
    }

    fn report_losses(&mut self, to: &DriverEvents) {
        for presence in self.visits.iter().flat_map(|visit| &visit.presence) {
            let (lost, to) = (presence.lost(), to.clone());
            tokio::spawn(async move {
                let Some(Loss { node, text: detail, .. }) = lost.await else { return };
                let (state, cause) = (NodeState::Down, Cause::Harness);
                let _ = to.send(DriverEvent::Node { node, state, cause, detail });
            });
        }
    }

    fn losses(&self) -> BoxFuture<'_, Vec<Loss>> {
        let all = join_all(self.visits.iter().flat_map(|it| &it.presence).map(Presence::check));
        Box::pin(async { all.await.into_iter().flatten().collect::<Vec<_>>() })
    }
}
