//! Specification for starting a node.

use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tribunal_history::{ClockKind, NodeId, Role};

use crate::BoxFuture;

/// Facts about a node, from which a system makes its [`NodeSpec`].
#[derive(Clone, Debug)]
pub struct NodeContext {
    /// Id of the node.
    pub node: NodeId,
    /// Number of nodes in the cluster.
    pub nodes: u16,
    /// Number of earlier starts of this node.
    pub incarnation: u32,
    /// Data directory, as the node sees it. It exists, and only this node uses it.
    pub data: PathBuf,
    /// Addresses that the node listens on and dials.
    pub addresses: Addresses,
    /// Id of the run, by which nodes recognise members of their own cluster.
    pub run_id: String,
    /// Token that the controller sends on the admin channel.
    pub token: String,
    /// Whether the disk loses unsynced bytes at a kill. Set if the run has power faults.
    pub lossy: bool,
    /// Clock errors in force now, which the node must apply from its start.
    pub clock: Vec<ClockOffset>,
    /// Whether a fault in force removes the node from the cluster's members.
    pub leaves: bool,
    /// Id of the process that starts the node. The node ends when its parent is no longer this
    /// process. `None` if the host ensures that no node outlives its run.
    pub parent: Option<u32>,
}

/// Offset and rate error of a clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClockOffset {
    /// Clock that has the error.
    pub clock: ClockKind,
    /// Offset from the true time, in nanoseconds.
    pub offset_ns: i64,
    /// Deviation from the true rate, in parts per million.
    pub ppm: i32,
}

/// Addresses that a node listens on, and those of its peers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Addresses {
    /// Address for peers.
    pub peer: SocketAddr,
    /// Address for clients.
    pub client: SocketAddr,
    /// Address for the controller.
    pub admin: SocketAddr,
    /// Other nodes, each with the address that this node must dial. In a process cluster, this
    /// address belongs to the proxy of the link.
    pub peers: Vec<(NodeId, SocketAddr)>,
    /// Ports that the system specifies. Empty if Tribunal chooses all ports.
    pub ports: Vec<NamedPort>,
}

/// A named port of a system, with its addresses on all nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamedPort {
    /// Name that the system gave to the port.
    pub name: String,
    /// Addresses on each node, in the order of the nodes.
    pub nodes: Vec<PortAddress>,
}

/// Addresses of a port on one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PortAddress {
    /// Address that the node listens on.
    pub listen: SocketAddr,
    /// Address that clients and other nodes dial. The links to the node begin here, so the node
    /// must announce this address instead of `listen`.
    pub address: SocketAddr,
}

/// Ports that a system specifies, instead of using ports that Tribunal chooses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SystemPorts {
    /// Port number by name, the same on every node.
    pub numbers: Vec<(String, u16)>,
    /// Name of the port for clients.
    pub client: String,
}

/// Container image that a system specifies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SystemImage {
    /// Name of the image. The container engine must have it.
    pub name: String,
    /// Files of the system that its programs read, each with its path in a container.
    pub files: Vec<(PathBuf, PathBuf)>,
}

/// Specification for starting a node.
#[derive(Clone, Debug)]
pub struct NodeSpec {
    /// Program to run.
    pub program: PathBuf,
    /// Arguments of the program.
    pub args: Vec<String>,
    /// Environment variables, in addition to those that the cluster sets.
    pub env: Vec<(String, String)>,
    /// Files that the cluster writes into the data directory before the start: name and content.
    pub files: Vec<(String, Vec<u8>)>,
    /// Sign by which the cluster recognises that the node is ready.
    pub ready: Probe,
    /// Exit statuses by which the node reports a failure of its host, such as a full disk. Such an
    /// end is an error of the harness, not a finding.
    pub host_exits: Vec<i32>,
    /// Control interface of the node, besides signals.
    pub control: Control,
    /// Further processes of the node, such as the sentinel beside a Redis server. The node ends
    /// when one of its processes ends.
    pub companions: Vec<Companion>,
    /// Whether the node may start further processes. Faults of the node then affect these processes
    /// too.
    pub has_children: bool,
    /// Texts in the output of the node that must not be stored, such as passwords.
    pub secrets: Vec<String>,
}

/// A further process of a node.
#[derive(Clone, Debug)]
pub struct Companion {
    /// Program to run.
    pub program: PathBuf,
    /// Arguments of the program.
    pub args: Vec<String>,
    /// Environment variables, in addition to those that the cluster sets.
    pub env: Vec<(String, String)>,
    /// Sign by which the cluster recognises that the process is ready.
    pub ready: Probe,
}

/// Control interface of a node, besides signals.
#[derive(Clone, Debug)]
pub enum Control {
    /// Tribunal's admin channel: the node reports its role and notes, and accepts faults of its
    /// clocks and disk. The handshake, if there is one, secures each connection.
    AdminChannel(Option<Handshake>),
    /// Role queries only, which faults on the leader need.
    Roles(RoleSource),
    /// No control interface.
    None,
}

/// Secures a connection to a node, for example with TLS.
#[derive(Clone)]
pub struct Handshake(pub Arc<HandshakeFn>);

/// Function of a [`Handshake`]; returns `None` if the handshake fails.
pub type HandshakeFn =
    dyn Fn(TcpStream) -> BoxFuture<'static, Option<Box<dyn Connection>>> + Send + Sync;

impl fmt::Debug for Handshake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Handshake")
    }
}

/// Stream of bytes in both directions.
pub trait Connection: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Connection for T {}

/// Asks a node at its client address for its role and term.
#[derive(Clone)]
pub struct RoleSource(pub Arc<RoleFn>);

/// Function of a [`RoleSource`]; returns `None` if the node does not answer.
pub type RoleFn = dyn Fn(SocketAddr) -> BoxFuture<'static, Option<(Role, u64)>> + Send + Sync;

impl fmt::Debug for RoleSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RoleSource")
    }
}

/// Sign by which the cluster recognises that a node is ready.
#[derive(Clone, Debug)]
pub enum Probe {
    /// The node prints a line that begins with this text on standard output. See also
    /// [`Probe::printed`].
    Line(String),
    /// The client port accepts connections.
    ClientPort,
    /// A question to the node, which the cluster repeats until the answer is yes.
    Question(ReadyQuestion),
}

impl Probe {
    /// First character of a [`Probe::Line`] whose text may stand anywhere. No line begins with it,
    /// and the enum cannot get another variant, because users match it.
    pub(crate) const ANYWHERE: char = '\n';

    /// The node prints this text anywhere on standard output or error.
    pub fn printed(text: &str) -> Probe {
        Probe::Line(format!("{}{text}", Probe::ANYWHERE))
    }
}

/// Asks a node whether it is ready.
#[derive(Clone)]
pub struct ReadyQuestion(pub Arc<dyn Fn() -> BoxFuture<'static, bool> + Send + Sync>);

impl fmt::Debug for ReadyQuestion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ReadyQuestion")
    }
}
