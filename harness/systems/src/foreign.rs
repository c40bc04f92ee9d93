//! Systems whose nodes are programs of other projects.

use std::fmt::Debug;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use tribunal_cluster::assertions::Assertions;
use tribunal_cluster::{
    BoxFuture, ExistingNodes, MessageNetwork, SpecFn, SystemImage, SystemPorts,
};
use tribunal_history::{
    Claim, Digest, FaultFamily, Nanos, NodeId, Object, Operation, Outcome, Plan, PlannedFault,
    ProcessId, UserMix,
};

use crate::{FolderSystem, Remark, SystemTimes};

/// System of another project. Only its nodes, its clients and its claim are required.
pub trait Foreign: Debug + Sync {
    /// Specifications of the system's nodes. [`tribunal_cluster::Control`] lists the ways to
    /// control a node.
    fn spec(&self, plan: &Plan) -> Box<SpecFn>;

    /// Makes the clients for a workload on this object.
    fn callers(&self, plan: &Plan, object: Object) -> Arc<dyn Callers>;

    /// Promises of the system, and the faults under which the system keeps them.
    fn claim(&self) -> Claim;

    /// The part of [`Foreign::claim`] that is about the workload with this name.
    fn claim_about(&self, workload: &str) -> Claim {
        let _ = workload;
        self.claim()
    }

    /// The part of [`Foreign::claim`] that applies with the workload and options of this plan.
    fn claim_of(&self, plan: &Plan) -> Claim {
        self.claim_about(&plan.workload)
    }

    /// Further parts of a system that a `system.toml` describes. No promise to users.
    #[doc(hidden)]
    fn folder(&self) -> Option<&FolderSystem> {
        None
    }

    /// Ports that the system's nodes use. `None` if they use the addresses for peers and clients
    /// that every node gets.
    fn ports(&self) -> Option<SystemPorts> {
        None
    }

    /// Nodes of a system that is already running when Tribunal connects to it; otherwise `None`.
    fn existing(&self) -> Option<ExistingNodes> {
        None
    }

    /// Network of the system's nodes, if they exchange messages on standard input and output
    /// instead of using ports.
    fn messages(&self) -> Option<MessageNetwork> {
        None
    }

    /// Faults of a run if the user names none.
    fn default_nemesis(&self, nodes: u16) -> &'static str {
        usual_nemesis(nodes)
    }

    /// Image for the system's nodes in containers. `None` if images are made from their programs.
    fn image(&self) -> Option<SystemImage> {
        None
    }

    /// Time limit for starting the system's nodes.
    fn start_timeout(&self) -> Nanos {
        Nanos::from_secs(15)
    }

    /// Times in which the system reacts to faults.
    fn times(&self) -> SystemTimes {
        SystemTimes::default()
    }

    /// Whether the system's clients must be prepared when the nodes are ready.
    fn prepares_clients(&self) -> bool {
        false
    }

    /// Texts in the logs of the system's nodes that show a crash.
    fn fatal_texts(&self) -> &[String] {
        &[]
    }

    /// Options with their default values.
    fn options(&self) -> &[(String, String)] {
        &[]
    }

    /// Reason why an option cannot have this value; `None` if it can.
    fn refuses_option(&self, name: &str, value: &str) -> Option<String> {
        let _ = (name, value);
        None
    }

    /// Names of the workloads that the system serves. `None` for all workloads of its objects.
    fn workloads(&self) -> Option<&[String]> {
        None
    }

    /// Workloads that the system defines itself, by name.
    fn own_workloads(&self) -> &[(String, UserMix)] {
        &[]
    }

    /// Digest of the folder that describes the system, if there is one.
    fn digest(&self) -> Option<Digest> {
        None
    }

    /// Reason why the system's nodes cannot run in containers; `None` if they can.
    fn not_in_containers(&self) -> Option<&'static str> {
        None
    }

    /// Name of the cluster for runs that name none.
    fn default_cluster(&self) -> Option<&str> {
        None
    }

    /// Whether clients and role queries connect through `tribunal_cluster::private_network`.
    /// Otherwise a namespace cluster gives them proxies on loopback.
    #[doc(hidden)]
    fn reaches_private_networks(&self) -> bool {
        false
    }

    /// False if it is certain that no node tells its role.
    #[doc(hidden)]
    fn tells_roles(&self) -> bool {
        self.messages().is_none()
    }

    /// Program that a run of this plan needs and this machine does not have.
    fn missing_program(&self, plan: &Plan) -> Option<String> {
        let _ = plan;
        None
    }

    /// Programs that a run starts on this machine: names in `PATH`, and absolute paths.
    #[doc(hidden)]
    fn used_programs(&self, plan: &Plan) -> Vec<String> {
        self.folder().map(|folder| folder.local_programs(plan)).unwrap_or_default()
    }

    /// Commands that start the system's nodes and clients, with example addresses and without
    /// secrets.
    fn commands(&self, plan: &Plan) -> Vec<String> {
        let _ = plan;
        Vec::new()
    }

    /// Reason why a fault cannot be installed on this system; `None` if it can. The default refuses
    /// clock faults and power cuts, which need support by the nodes.
    fn refuses(&self, fault: &PlannedFault) -> Option<&'static str> {
        match fault.family {
            FaultFamily::Clock => Some("its nodes use the clocks of this machine"),
            FaultFamily::Power => Some("its nodes write to the disk of this machine"),
            FaultFamily::Membership => Some("its list of nodes does not change"),
            _ => None,
        }
    }
}

/// Faults of a run if the user names none, for most systems.
pub const fn usual_nemesis(nodes: u16) -> &'static str {
    match nodes {
        // A single node has no links to cut.
        1 => "kill",
        _ => "partition,kill",
    }
}

/// Makes a [`Caller`] for each process.
pub trait Callers: Debug + Send + Sync {
    /// Prepares the clients when all nodes are ready, before the load begins. Called only if
    /// [`Foreign::prepares_clients`].
    ///
    /// # Errors
    /// Returns the reason if no client can work.
    fn prepare(&self, set_up: ClientSetUp) -> BoxFuture<'static, Result<(), String>> {
        let _ = set_up;
        Box::pin(std::future::ready(Ok(())))
    }

    /// Gives the programs of the clients files for their assertions. Called before all else.
    #[doc(hidden)]
    fn set_assertions(&self, _assertions: &Assertions) {}

    /// Whether [`Callers::prepare`] is a step of the set-up that creates data, such as tables.
    #[doc(hidden)]
    fn has_setup(&self) -> bool {
        false
    }

    /// Hands over the runner of test commands, before [`Callers::prepare`].
    #[doc(hidden)]
    fn run_commands_with(&self, runner: tribunal_cluster::commands::TestRunner) {
        let _ = runner;
    }

    /// Client of this process, connected to `node` at `endpoint`.
    fn caller(&self, process: ProcessId, node: NodeId, endpoint: SocketAddr) -> Box<dyn Caller>;

    /// For each program of a client that hung and was replaced, the end of its time limit.
    #[doc(hidden)]
    fn replaced(&self) -> Vec<tokio::time::Instant> {
        Vec::new()
    }

    /// Ends the processes that the clients started, and returns the clients' errors. These are
    /// errors of the harness: a client that does not follow its protocol shows nothing about the
    /// system.
    fn close(&self) -> BoxFuture<'_, Vec<String>> {
        Box::pin(std::future::ready(Vec::new()))
    }
}

/// Facts for the preparation of the clients.
#[derive(Clone, Debug)]
pub struct ClientSetUp {
    /// All nodes that serve clients, with the addresses for clients.
    pub nodes: Vec<(NodeId, SocketAddr)>,
    /// Folder of the run, which contains its ledger.
    pub folder: PathBuf,
}

/// Client of one process that opens its own connections. It therefore runs in live clusters only.
pub trait Caller: Send {
    /// Performs an operation. At the operation's deadline the engine drops the future and ends the
    /// operation as `info`.
    ///
    /// Return `fail` only if no attempt of the operation can still take effect.
    fn invoke<'a>(&'a mut self, operation: &'a Operation) -> BoxFuture<'a, Outcome>;

    /// Takes the details of the operation that has just ended. Called once after each operation.
    fn take_remark(&mut self) -> Remark {
        Remark::default()
    }
}
