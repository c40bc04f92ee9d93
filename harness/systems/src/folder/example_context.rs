//! Context of a node that is not started.

use std::net::SocketAddr;

use tribunal_cluster::{Addresses, NamedPort, NodeContext, PortAddress, SystemPorts};
use tribunal_history::NodeId;

/// Context with example addresses, for commands that are only shown, and for client programs, whose
/// arguments contain no addresses.
pub(super) fn example_context(ports: &SystemPorts, nodes: u16) -> NodeContext {
    let address = |last: u16, port| SocketAddr::from(([127, 1, 1, last as u8], port));
    let named = |(name, number): &(String, u16)| NamedPort {
        name: name.clone(),
        nodes: NodeId::all(nodes)
            .map(|node| PortAddress {
                listen: address(node.0, *number),
                address: address(128 + node.0, *number),
            })
            .collect(),
    };
    let nowhere = address(1, 0);
    NodeContext {
        node: NodeId(1),
        nodes,
        incarnation: 0,
        data: "DATA".into(),
        addresses: Addresses {
            peer: nowhere,
            client: nowhere,
            admin: nowhere,
            peers: Vec::new(),
            ports: ports.numbers.iter().map(named).collect(),
        },
        run_id: "RUN".into(),
        token: String::new(),
        lossy: false,
        clock: Vec::new(),
        leaves: false,
        parent: None,
    }
}
