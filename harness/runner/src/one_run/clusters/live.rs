//! Makes a live cluster of each kind.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use tribunal_cluster::container::NodeContainer;
use tribunal_cluster::{
    Cluster, ExistingCluster, ExistingNodes, ExistingOptions, Ledger, MessageLatency,
    MessageNetwork, ProcessCluster, ProcessOptions, ProxiedLinks, SystemImage, SystemPorts,
};
use tribunal_docker::{DockerOptions, Limits, docker_cluster_of};
use tribunal_history::Plan;
use tribunal_namespace::{ClientRoute, NamespaceOptions, namespace_cluster};

use super::{ClusterKind, Driver};
use crate::one_run::settings::SiteSettings;

/// Parameters for making a live cluster.
pub struct LiveParts<'a> {
    /// Plan of the run.
    pub plan: &'a Plan,
    /// Folder of the run.
    pub folder: PathBuf,
    /// Ledger in which the cluster enters each process before it starts it.
    pub ledger: Arc<Ledger>,
    /// Token that the controller sends to nodes.
    pub token: String,
    /// Token that the controller sends to the agents in containers.
    pub(crate) agent_token: String,
    /// Whether disks lose unsynced bytes at a kill. Set if the run has power faults.
    pub lossy: bool,
    /// Start of the run's clock.
    pub origin: Instant,
    pub(crate) program: PathBuf,
    /// Files of the system's folder that other machines need, with their paths there.
    pub(crate) uploads: Vec<(PathBuf, PathBuf)>,
    /// Machines that the user named.
    pub(crate) sites: &'a SiteSettings,
    /// Ports that the system specifies, if any.
    pub ports: Option<SystemPorts>,
    /// Network of a system whose nodes exchange messages on standard input and output.
    pub(crate) messages: Option<MessageNetwork>,
    /// Nodes that Tribunal did not start.
    pub(crate) existing: Option<ExistingNodes>,
    /// Image that the system specifies for its containers.
    pub(crate) image: Option<SystemImage>,
    /// Container of each node, if a folder describes the system.
    pub(crate) containers: Vec<NodeContainer>,
    /// Whether a planned fault deletes a pod.
    pub(crate) deletes_pods: bool,
    /// Whether a fault waits for traffic between nodes, which only proxies see.
    pub(crate) awaits_sends: bool,
    /// Whether the clients can connect to addresses in network namespaces.
    pub(crate) reaches_private_networks: bool,
}

impl ClusterKind {
    /// Makes a live cluster without starting it.
    pub(crate) fn make(&self, parts: LiveParts<'_>) -> Box<dyn Cluster> {
        match &self.driver {
            Driver::Processes => processes(parts),
            Driver::Namespaces => namespaces(parts),
            Driver::Containers => containers(parts),
            Driver::Hosts => super::ssh::hosts(parts),
            Driver::Pods => super::kubernetes::pods(parts),
            Driver::Own(make) => make(parts),
            Driver::World => unreachable!("invariant: the controller in a world makes its cluster"),
            Driver::Simulator => unreachable!("invariant: simulations have a driver of their own"),
        }
    }
}

fn processes(parts: LiveParts<'_>) -> Box<dyn Cluster> {
    if let Some(nodes) = parts.existing {
        let (folder, ledger, origin) = (parts.folder, parts.ledger, parts.origin.into());
        let options = ExistingOptions { folder, ledger, origin, nodes };
        return Box::new(ExistingCluster::existing(options));
    }
    let mut proxied = ProxiedLinks::needed_by(&parts.plan.schedule.faults);
    proxied.peers |= parts.awaits_sends;
    let options = ProcessOptions {
        folder: parts.folder,
        ledger: parts.ledger,
        token: parts.token,
        lossy: parts.lossy,
        all_notes: false,
        origin: parts.origin.into(),
        seed: parts.plan.seed,
        ports: parts.ports,
        messages: parts.messages,
        proxied,
    };
    Box::new(ProcessCluster::with_latency(options, MessageLatency::of(parts.plan)))
}

fn namespaces(parts: LiveParts<'_>) -> Box<dyn Cluster> {
    let LiveParts { plan, folder, ledger, token, agent_token, lossy, origin, .. } = parts;
    let clients = match ProxiedLinks::needed_by(&plan.schedule.faults).clients {
        _ if !parts.reaches_private_networks => ClientRoute::Loopback,
        true => ClientRoute::Proxied,
        false => ClientRoute::Direct,
    };
    Box::new(namespace_cluster(NamespaceOptions {
        folder,
        ledger,
        token,
        agent_token,
        lossy,
        origin: origin.into(),
        program: parts.program,
        seed: plan.seed.child("namespace"),
        ports: parts.ports,
        clients,
    }))
}

fn containers(parts: LiveParts<'_>) -> Box<dyn Cluster> {
    let LiveParts { plan, folder, ledger, token, agent_token, lossy, origin, .. } = parts;
    let limits = Limits::read(&plan.options);
    let options = DockerOptions {
        folder,
        ledger,
        token,
        agent_token,
        lossy,
        all_notes: false,
        origin: origin.into(),
        program: parts.program,
        limits: limits.expect("invariant: preparing the test read these options"),
        seed: plan.seed.child("docker"),
        ports: parts.ports,
        image: parts.image,
    };
    Box::new(docker_cluster_of(options, parts.containers))
}
