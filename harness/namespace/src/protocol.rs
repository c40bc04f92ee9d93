//! Messages between the controller and a hub or init.

use std::net::Ipv4Addr;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use tribunal_cluster::launching::ProcessSpec;
use tribunal_history::NodeId;
use tribunal_netfault::Subnet;

/// Argument with which the program must call [`run_hub`](crate::run_hub).
pub const HUB_COMMAND: &str = "namespace-hub";

/// Argument with which the program must call [`run_init`](crate::run_init).
pub const INIT_COMMAND: &str = "namespace-init";

/// Port of each node's agent. It is assigned to no service.
pub(crate) const AGENT_PORT: u16 = 4;

/// Reason of the failures that follow from the end of the hub.
pub(crate) const HUB_ENDED: &str = "the hub of the namespaces or one of its agents has ended";

/// Second address of the hub. Cuts of clients apply only to the first, the subnet's gateway.
pub(crate) fn controller_address(subnet: Subnet) -> Ipv4Addr {
    Ipv4Addr::from(u32::from(subnet.gateway()) + 1)
}

/// Answer of the hub; the error is a cause and its remedy.
///
/// The hub answers once when it has its user namespace, and then reads a [`HubPlan`]. The next
/// answer has the user and mount namespaces, the clients' network and a pipe that closes with the
/// hub; one with the network of each node follows. From then on it answers a [`Side`] with sockets.
pub(crate) type HubAnswer = Result<(), (String, String)>;

/// Network that a hub builds.
#[derive(Serialize, Deserialize)]
pub(crate) struct HubPlan {
    /// First address of the subnet.
    pub(crate) subnet: Ipv4Addr,
    pub(crate) nodes: u16,
    pub(crate) agent_token: String,
    /// Whether clients get a separate network, in which proxies have the addresses of the nodes.
    pub(crate) separates_clients: bool,
}

/// Network of a socket.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) enum Side {
    Bridge,
    Clients,
}

/// First message to an init. It comes with the user, mount and network namespaces to enter, and
/// the pipe that closes with the hub. Without these, the init is a guest on its machine.
#[derive(Serialize, Deserialize)]
pub(crate) struct InitPlan {
    pub(crate) node: NodeId,
    /// Number that differs for all starts of all nodes of the run.
    pub(crate) start: u32,
    /// Folder of the node's equipment and its data directory, if a disk must be mounted.
    pub(crate) disk: Option<(PathBuf, PathBuf)>,
    pub(crate) processes: Vec<ProcessSpec>,
    /// `None` unless the node has a disk.
    pub(crate) boot: Option<BootPlan>,
}

/// Part of an init in a *boot*: the time between two power cuts of its node.
#[derive(Serialize, Deserialize)]
pub(crate) struct BootPlan {
    pub(crate) id: String,
    /// Folder of the node's equipment.
    pub(crate) folder: PathBuf,
    pub(crate) role: BootRole,
}

/// Relation of an init to the shared memory of its boot.
#[derive(Serialize, Deserialize)]
pub(crate) enum BootRole {
    /// It creates and keeps the memory, and starts nothing. These paths must stay visible.
    Owner(Vec<PathBuf>),
    /// It uses the memory of the keeper with this process id.
    User(u32),
}

/// Request to an init.
#[derive(Serialize, Deserialize)]
pub(crate) enum Request {
    /// Starts the command with this id. A channel for its reports comes with the message.
    Run(u32, ProcessSpec),
    /// Kills the command with this id, and has no answer.
    Cancel(u32),
    Kill,
    /// Stops or continues the processes that have not got this signal yet.
    SetStopped(bool),
    /// Sends the signal with this number to the program at this position.
    SignalProgram(usize, i32),
    /// Asks again whether that signal has had its effect.
    ConfirmSignal,
    /// Starts the killed program at this position; the answer is [`Report::Started`].
    RestartProgram(usize),
}

/// Process whose end was that of its node.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Ender {
    pub(crate) name: String,
    /// Position among the node's programs; `None` for a daemon.
    pub(crate) position: Option<usize>,
}

/// Message of an init.
#[derive(Serialize, Deserialize)]
pub(crate) enum Report {
    /// The keeper of a boot is ready, and has this process id.
    Booted(u32),
    /// The next process has started. The pipes of its output come with the message.
    Started,
    /// Answer to a request: the number of stopped or continued processes, if the request is done.
    Signalled(Option<u64>),
    /// Last message: the process that ended the node with its raw status, or the reason why
    /// the harness failed. All remaining processes have got SIGKILL.
    Ended(Result<(Ender, i32), String>),
}
