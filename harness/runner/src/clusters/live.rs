//! Makes the live cluster of a run, and the access of its clients.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use tribunal_cluster::container::NodeContainer;
use tribunal_cluster::{
    Cluster, ClusterError, ExistingCluster, ExistingNodes, ExistingOptions, Ledger, MessageLatency,
    MessageNetwork, ProcessCluster, ProcessOptions, ProxiedLinks, SystemImage, SystemPorts,
};
use tribunal_docker::{DockerOptions, Limits, docker_cluster_of};
use tribunal_engine::{Access, ClusterWithSpec, RunFolder};
use tribunal_history::{Action, FaultFamily, Plan, Status};
use tribunal_namespace::{ClientRoute, NamespaceOptions, namespace_cluster};
use tribunal_systems::{Authority, ClientSecurity, Clients, FolderSystem, Foreign, TlsError};

use super::Driver;
use crate::failure::Failure;
use crate::plan::PreparedTest;
use crate::settings::SiteSettings;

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
    agent_token: String,
    /// Whether disks lose unsynced bytes at a kill. Set if the run has power faults.
    pub lossy: bool,
    /// Start of the run's clock.
    pub origin: Instant,
    pub(super) program: PathBuf,
    /// Files of the system's folder that other machines need, with their paths there.
    pub(super) uploads: Vec<(PathBuf, PathBuf)>,
    /// Machines that the user named.
    pub(super) sites: &'a SiteSettings,
    /// Ports that the system specifies, if any.
    pub ports: Option<SystemPorts>,
    /// Network of a system whose nodes exchange messages on standard input and output.
    messages: Option<MessageNetwork>,
    /// Nodes that Tribunal did not start.
    pub(super) existing: Option<ExistingNodes>,
    /// Image that the system specifies for its containers.
    pub(super) image: Option<SystemImage>,
    /// Container of each node, if a folder describes the system.
    pub(super) containers: Vec<NodeContainer>,
    /// Whether a planned fault deletes a pod.
    pub(super) deletes_pods: bool,
    /// Whether a fault waits for traffic between nodes, which only proxies see.
    awaits_sends: bool,
    /// Whether the clients can connect to addresses in network namespaces.
    reaches_private_networks: bool,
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

fn no_tls(error: TlsError) -> ClusterError {
    let remedy = "leave --option tls=on out".to_owned();
    ClusterError::Environment { what: error.to_string(), remedy }
}

/// Makes the cluster of a plan without starting it, and the clients' access to it.
///
/// # Errors
/// If the run's ledger cannot be created, or this machine cannot use TLS.
pub(crate) fn cluster_and_access(
    folder: &RunFolder,
    (token, agent_token): (String, String),
    origin: Instant,
    prepared: &PreparedTest,
) -> Result<(Option<ClusterWithSpec>, Access), ClusterError> {
    let (plan, object) = (&prepared.plan, prepared.workload.object);
    let authority = prepared.system.uses_tls(plan).then(Authority::new).transpose();
    let authority = authority.map_err(no_tls)?;
    let examined = prepared.timetable.as_ref();
    let told = examined.map(|it| Plan { operation_timeout: it.client_timeout, ..plan.clone() });
    let access = match prepared.system.clients(told.as_ref().unwrap_or(plan), object) {
        Clients::InProcess(make) => return Ok((None, Access::Adapter(Arc::from(make(object))))),
        Clients::Frames(client) => {
            let security = authority.as_ref().map(ClientSecurity::new).transpose();
            Access::Client(client, security.map_err(no_tls)?.unwrap_or_default())
        }
        Clients::Calls(callers) => Access::Callers(callers),
    };
    // `require_program` has refused a run that needs the program and has none.
    let program = prepared.context.program.clone().unwrap_or_default();
    let spec = prepared.system.spec(plan, object, &program, authority.as_ref()).map_err(no_tls)?;
    let spec = spec.expect("invariant: a system whose clients connect has nodes");
    let make: &super::MakeCluster = match &prepared.cluster.driver {
        Driver::Processes => &processes,
        Driver::Namespaces => &namespaces,
        Driver::Containers => &containers,
        Driver::Hosts => &super::ssh::hosts,
        Driver::Pods => &super::kubernetes::pods,
        Driver::Own(make) => &**make,
        Driver::Simulator => unreachable!("invariant: simulations have a driver of their own"),
    };
    let machines = prepared.machines().ok().flatten();
    machines.iter().try_for_each(|machines| prepared.probe(machines))?;
    let uploads = prepared.system.folder().map_or(Ok(Vec::new()), |folder| folder.uploads(plan));
    let mut cluster = make(LiveParts {
        plan,
        folder: folder.path().to_path_buf(),
        ledger: Arc::new(Ledger::create(folder.path(), &folder.id())?),
        token,
        agent_token,
        lossy: plan.schedule.families().contains(&FaultFamily::Power)
            && prepared.system.programs().is_none(),
        origin,
        program,
        uploads: uploads.map_err(super::remote::too_many_files)?,
        sites: &prepared.sites,
        awaits_sends: prepared.awaits(Action::Sends),
        deletes_pods: prepared.test().own_faults().contains(&FolderSystem::DELETE_POD),
        ports: prepared.system.programs().and_then(Foreign::ports),
        messages: prepared.system.programs().and_then(Foreign::messages),
        existing: prepared.system.programs().and_then(Foreign::existing),
        image: prepared.system.programs().and_then(Foreign::image),
        containers: prepared
            .system
            .programs()
            .and_then(Foreign::folder)
            .map(|it| it.containers(plan))
            .unwrap_or_default(),
        reaches_private_networks: prepared
            .system
            .programs()
            .is_none_or(Foreign::reaches_private_networks),
    });
    let steps = prepared.system.programs().and_then(|it| it.folder()?.steps(plan));
    steps.into_iter().for_each(|steps| cluster.set_steps(steps));
    prepared.system.folder().inspect(|folder| cluster.define_faults(folder.faults(plan)));
    machines.into_iter().for_each(|machines| cluster.equip(machines));
    Ok((Some(ClusterWithSpec { cluster, spec }), access))
}

/// Checks that a run which starts the executable `tribunal` knows where it is.
///
/// # Errors
/// If the caller gave no path, or there is no such file.
pub(crate) fn require_program(prepared: &PreparedTest) -> Result<(), Failure> {
    let Plan { system, cluster, .. } = &prepared.plan;
    let message = match (&prepared.context.program, &prepared.cluster.driver) {
        (_, Driver::Simulator) => return Ok(()),
        (Some(program), _) if program.is_file() => return Ok(()),
        (Some(program), _) => format!("there is no program {}", program.display()),
        (None, Driver::Containers | Driver::Namespaces | Driver::Hosts) => {
            format!("cluster '{cluster}' needs the program tribunal")
        }
        (None, _) if prepared.machines()?.is_some() => {
            "clock faults need the program tribunal".into()
        }
        (None, _) if prepared.system.core().is_none() => return Ok(()),
        (None, _) => format!("live nodes of system '{system}' need the program tribunal"),
    };
    let help = "install the same version of tribunal, and give its path to `Test::program`";
    Err(Failure::new(Status::Environment, message, help))
}
