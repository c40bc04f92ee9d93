//! Notices nodes that need UDP, which the proxies do not carry.
//!
//! It only reads the kernel's tables. A socket of the harness at the dialled address could take a
//! port that a node wants.

use std::net::SocketAddr;

use tribunal_history::{Check, GateKind, NodeId};

use super::sockets;
use crate::NamedPort;

/// Watches the nodes of a system whose named ports are behind proxies.
pub(super) struct UdpWatch {
    ports: Vec<NamedPort>,
    /// Value of [`undelivered`] at the set-up.
    undelivered_before: Option<u64>,
}

impl UdpWatch {
    pub(super) fn new(ports: Vec<NamedPort>) -> UdpWatch {
        UdpWatch { ports, undelivered_before: undelivered() }
    }

    /// Failed check if a node has a UDP socket and datagrams have found no receiver.
    pub(super) fn obstacle(&self) -> Option<Check> {
        if self.undelivered_before.is_some() && self.undelivered_before == undelivered() {
            return None;
        }
        let nodes = &self.ports.first()?.nodes;
        let bound = NodeId::all(nodes.len() as u16).zip(nodes).flat_map(|(node, place)| {
            let ip = place.listen.ip();
            sockets::udp_ports(ip).into_iter().map(move |port| (node, SocketAddr::new(ip, port)))
        });
        let is_named = |address: SocketAddr| {
            self.ports.iter().flat_map(|port| &port.nodes).any(|place| place.listen == address)
        };
        // Prefer a named port to the random one of a sender.
        let (node, address) = bound.min_by_key(|(_, address)| !is_named(*address))?;
        Some(Check {
            name: GateKind::TrafficCarried.to_string(),
            passed: Some(false),
            figure: format!("not UDP, which {node} uses on port {}", address.port()),
            remedy: "the nodes use UDP, but the proxies for faults of links carry only TCP: use \
                     --cluster namespace or docker, or only --nemesis kill,pause"
                .into(),
            shared: false,
        })
    }
}

/// Number of datagrams on this machine that were sent to a port without a socket.
fn undelivered() -> Option<u64> {
    let text = std::fs::read_to_string("/proc/net/snmp").ok()?;
    let mut lines = text.lines().filter(|line| line.starts_with("Udp:"));
    let (names, values) = (lines.next()?.split(' '), lines.next()?.split(' '));
    names.zip(values).find(|(name, _)| *name == "NoPorts")?.1.parse().ok()
}
