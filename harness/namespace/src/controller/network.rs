//! Private network of a run: its subnet, its sockets and its agents.

use std::ffi::CString;
use std::io;
use std::net::SocketAddr;
use std::os::unix::ffi::OsStringExt;
use std::path::Path;
use std::process::Command;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use tokio::net::unix::pipe::Receiver;
use tokio::net::{TcpListener, TcpSocket};
use tokio::time::Instant;
use tribunal_cluster::ClusterError;
use tribunal_cluster::private_network::{self, Dialler, PrivateNetwork};
use tribunal_history::NodeId;
use tribunal_netfault::protocol::Abilities;
use tribunal_netfault::{AgentClient, Subnet, common_abilities};

use super::hub_process::{HubProcess, Namespaces};
use super::{broken, environment, remove_web_proxies};
use crate::protocol::{AGENT_PORT, HUB_ENDED, HubPlan, Side, controller_address};
use crate::unsafe_calls::enter_before_exec;

/// Time limit for all agents to answer after their start.
const AGENT_TIMEOUT: Duration = Duration::from_secs(30);

/// Maximum number of connections that wait for a proxy.
const BACKLOG: u32 = 1_024;

/// Network of a run. It gets its subnet first, and is opened afterwards.
#[derive(Default)]
pub(super) struct Network {
    hub: Mutex<Option<HubProcess>>,
    opened: OnceLock<(Subnet, Namespaces)>,
}

impl Network {
    /// Starts a hub with `nodes` agents. Blocks the thread.
    pub(super) fn open(
        program: &Path,
        mark: Option<&str>,
        nodes: u16,
        agent_token: String,
        separates_clients: bool,
    ) -> Result<Arc<Network>, ClusterError> {
        let network = Arc::new(Network::default());
        let route = Arc::downgrade(&network);
        let subnet = private_network::register(route).ok_or_else(|| {
            environment(("all 256 subnets are in use".into(), "start fewer runs at a time".into()))
        })?;
        let plan = HubPlan { subnet, nodes, agent_token, separates_clients };
        let (hub, namespaces) = HubProcess::start(program, mark, &plan)?;
        network.opened.get_or_init(|| (Subnet::at(subnet), namespaces));
        *network.hub.lock().unwrap_or_else(PoisonError::into_inner) = Some(hub);
        Ok(network)
    }

    /// Ends the hub and its agents. Blocks the thread.
    pub(super) fn close(&self) {
        let hub = self.hub.lock().unwrap_or_else(PoisonError::into_inner).take();
        drop(hub);
    }

    pub(super) fn subnet(&self) -> Subnet {
        self.opened.get().expect("invariant: `open` has set it").0
    }

    pub(super) fn namespaces(&self) -> &Namespaces {
        &self.opened.get().expect("invariant: `open` has set it").1
    }

    /// Connects to the agent of each node. Also returns the abilities that all of them have.
    pub(super) async fn agents(
        &self,
        token: &str,
    ) -> Result<(Vec<AgentClient>, Abilities), ClusterError> {
        let hub_ended = self.namespaces().hub_ended.try_clone().and_then(Receiver::from_owned_fd);
        let hub_ended = hub_ended.map_err(|error| broken(&error))?;
        let (mut agents, mut all, by) = (Vec::new(), Vec::new(), Instant::now() + AGENT_TIMEOUT);
        for node in NodeId::all(self.namespaces().nodes.len() as u16) {
            let address = (self.subnet().node(node), AGENT_PORT).into();
            let reached = tokio::select! {
                reached = AgentClient::connect(address, token.to_owned(), by) => reached,
                _ = hub_ended.readable() => return Err(broken(&HUB_ENDED)),
            };
            let (agent, abilities) = reached.map_err(|error| broken(&error))?;
            agents.push(agent);
            all.push(abilities);
        }
        let mut abilities = common_abilities(all.iter());
        if let Some(why) = &abilities.no_cuts {
            let remedy =
                "run `sudo modprobe -a nf_tables nft_reject_ipv4`, or use --cluster process";
            return Err(environment((format!("cannot cut links: {why}"), remedy.into())));
        }
        if let Some(why) = abilities.no_packets.as_mut().filter(|it| it.contains("/dev/net/tun")) {
            why.push_str("; run `sudo modprobe tun && sudo chmod 666 /dev/net/tun`");
        }
        Ok((agents, abilities))
    }

    /// Listens in the separate network of the clients.
    pub(super) fn listen(&self, address: SocketAddr) -> io::Result<TcpListener> {
        let socket = self.socket(Dialler::Client)?;
        socket.bind(address)?;
        socket.listen(BACKLOG)
    }
}

impl PrivateNetwork for Network {
    fn socket(&self, dialler: Dialler) -> io::Result<TcpSocket> {
        let side = if dialler == Dialler::Client { Side::Clients } else { Side::Bridge };
        let mut hub = self.hub.lock().unwrap_or_else(PoisonError::into_inner);
        let socket = hub.as_mut().and_then(|hub| hub.socket(side));
        let socket = socket.ok_or_else(|| io::Error::other(HUB_ENDED))?;
        let socket = TcpSocket::from_std_stream(socket.into());
        if dialler == Dialler::Controller {
            socket.bind((controller_address(self.subnet()), 0).into())?;
        }
        Ok(socket)
    }

    fn admit(&self, command: &mut Command) -> io::Result<()> {
        let (_, Namespaces { user, mounts, clients, .. }) =
            self.opened.get().ok_or(io::ErrorKind::NetworkUnreachable)?;
        let folder = std::path::absolute(command.get_current_dir().unwrap_or(".".as_ref()))?;
        let folder = CString::new(folder.into_os_string().into_vec())?;
        remove_web_proxies(command);
        enter_before_exec(command, [user, mounts, clients].map(Arc::clone), folder);
        Ok(())
    }
}

/// Sets up the namespaces of one node, removes them again, and returns the faults that are possible
/// in them. `program` is the executable `tribunal`. Blocks the thread, usually for under a second.
///
/// # Errors
/// [`ClusterError::Environment`] with cause and remedy, if this machine refuses the cluster.
pub fn probe(program: &Path) -> Result<Abilities, ClusterError> {
    // Only this process can reach the agent.
    const TOKEN: &str = "probe";
    let network = Network::open(program, None, 1, TOKEN.into(), false)?;
    let ask = move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|error| broken(&error))?;
        runtime.block_on(network.agents(TOKEN)).map(|(_, abilities)| abilities)
    };
    // The caller's thread may have a runtime already.
    let thread = std::thread::Builder::new().spawn(ask).map_err(|error| broken(&error))?;
    thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}
