//! Addresses of nodes that have a network namespace each, and bind the addresses that others dial.

use std::net::{Ipv4Addr, SocketAddr};

use tribunal_cluster::{Addresses, NamedPort, PortAddress, SystemPorts};
use tribunal_history::NodeId;

use crate::links::LinkPorts;
use crate::protocol::Path;

/// Port of every node for its peers.
const PEER_PORT: u16 = 7_001;
/// Port of every node for clients, unless the system specifies another port.
const CLIENT_PORT: u16 = 7_000;
/// Port of every node for the controller.
pub const ADMIN_PORT: u16 = 7_002;

/// Ports at which links end. `ports` are those that the system specifies.
pub fn link_ports(ports: Option<&SystemPorts>) -> LinkPorts {
    match ports.and_then(|ports| ports.numbers.iter().find(|(name, _)| *name == ports.client)) {
        Some((_, client)) => LinkPorts { peer: Path::ALL_PORTS, client: *client },
        None => LinkPorts { peer: PEER_PORT, client: CLIENT_PORT },
    }
}

/// Addresses of one of `nodes` nodes.
pub fn addresses(
    address_of: &dyn Fn(NodeId) -> Ipv4Addr,
    (node, nodes): (NodeId, u16),
    ports: Option<&SystemPorts>,
) -> Addresses {
    let at = |node, port| SocketAddr::from((address_of(node), port));
    let peers = NodeId::all(nodes).filter(|peer| *peer != node);
    let named = ports.iter().flat_map(|ports| &ports.numbers).map(|(name, number)| {
        let both = |node| PortAddress { listen: at(node, *number), address: at(node, *number) };
        NamedPort { name: name.clone(), nodes: NodeId::all(nodes).map(both).collect() }
    });
    Addresses {
        peer: at(node, PEER_PORT),
        client: at(node, link_ports(ports).client),
        admin: at(node, ADMIN_PORT),
        peers: peers.map(|peer| (peer, at(peer, PEER_PORT))).collect(),
        ports: named.collect(),
    }
}
