//! Network namespaces of a run.

use std::fs::File;
use std::io;
use std::os::fd::OwnedFd;

use nix::sched::{CloneFlags, setns, unshare};
use nix::sys::socket::{AddressFamily, SockFlag, SockType, socket};
use tribunal_history::NodeId;
use tribunal_netfault::Subnet;

use super::devices::{Devices, ETHERNET, LOOPBACK};
use crate::protocol::{HubPlan, Side, controller_address};
use crate::refusal::{Refusal, Step};
use crate::unsafe_calls::FILES_MAX;

/// Network namespaces of a run. None has a route to the outside.
pub(super) struct Networks {
    bridge: OwnedFd,
    /// The same namespace as `bridge`, unless the clients need proxies.
    pub(super) clients: OwnedFd,
    pub(super) nodes: Vec<OwnedFd>,
}

impl Networks {
    pub(super) fn create(plan: &HubPlan) -> Result<Networks, Refusal> {
        let subnet = Subnet::at(plan.subnet);
        let (gateway, controller) = (subnet.gateway(), controller_address(subnet));
        let (bridge, mut hub) = new_network()?;
        let mut clients = own_namespace("net")?;
        hub.add_bridge(gateway)?;
        hub.add_address(ETHERNET, gateway)?;
        hub.add_address(ETHERNET, controller)?;
        let mut nodes = Vec::new();
        for node in NodeId::all(plan.nodes) {
            let ((network, mut devices), address) = (new_network()?, subnet.node(node));
            hub.add_cable(node, &network, address)?;
            devices.activate(ETHERNET)?;
            devices.add_address(ETHERNET, address)?;
            for peer in NodeId::all(plan.nodes).filter(|peer| *peer != node) {
                devices.add_neighbour(subnet.node(peer))?;
            }
            nodes.push(network);
        }
        if plan.separates_clients {
            let (network, mut devices) = new_network()?;
            // On the loopback device, this makes all addresses of the subnet local.
            devices.add_address(LOOPBACK, gateway)?;
            clients = network;
        }
        Ok(Networks { bridge, clients, nodes })
    }

    /// As many new TCP sockets as one message can carry.
    pub(super) fn sockets(&self, side: Side) -> io::Result<Vec<OwnedFd>> {
        let network = match side {
            Side::Bridge => &self.bridge,
            Side::Clients => &self.clients,
        };
        setns(network, CloneFlags::CLONE_NEWNET)?;
        let new = |_| socket(AddressFamily::Inet, SockType::Stream, SockFlag::SOCK_NONBLOCK, None);
        Ok((0..FILES_MAX).map(new).collect::<Result<Vec<_>, _>>()?)
    }
}

/// Moves this process into a new network namespace.
fn new_network() -> Result<(OwnedFd, Devices), Refusal> {
    unshare(CloneFlags::CLONE_NEWNET).map_err(Step::Namespace("net").failed())?;
    // The subnet has loopback addresses. The setting is that of the new namespace.
    let routed = std::fs::write("/proc/sys/net/ipv4/conf/all/route_localnet", "1");
    routed.map_err(Step::Other("route loopback addresses in a network namespace").failed())?;
    Ok((own_namespace("net")?, Devices::with_loopback()?))
}

pub(super) fn enter(network: &OwnedFd) -> Result<(), Refusal> {
    setns(network, CloneFlags::CLONE_NEWNET).map_err(Step::Other("enter a namespace").failed())
}

/// Current namespace of this kind.
pub fn own_namespace(kind: &str) -> Result<OwnedFd, Refusal> {
    let file = File::open(format!("/proc/self/ns/{kind}"));
    file.map(OwnedFd::from).map_err(Step::Other("open a namespace").failed())
}
