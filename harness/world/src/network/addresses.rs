//! Addresses of the hosts, as on the namespace cluster, and the routes between them.
//!
//! The model stores an IPv4-mapped address as the IPv4 address itself.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use nix::errno::Errno;
use tribunal_history::NodeId;
use tribunal_netfault::Subnet;

use super::{Network, Socket};
use crate::ids::HostId;

const SUBNET: Ipv4Addr = Ipv4Addr::new(127, 255, 0, 0);

/// Second address of the controller's host, which no fault affects.
pub(crate) const CONTROLLER_ADDRESS: Ipv4Addr = Ipv4Addr::from_bits(SUBNET.to_bits() + 2);

/// Address of a node or, for the controller's host, of the clients.
pub(crate) fn address_of(host: HostId) -> Ipv4Addr {
    match host {
        HostId::CONTROLLER => Subnet::at(SUBNET).gateway(),
        HostId(node) => Subnet::at(SUBNET).node(NodeId(node)),
    }
}

/// Whether each host has this address for itself: `::1` and the lower half of 127.0.0.0/8.
pub(crate) fn is_loopback(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => matches!(address.octets(), [127, ..128, _, _]),
        IpAddr::V6(address) => address.is_loopback(),
    }
}

pub(super) fn is_of_clients(address: IpAddr) -> bool {
    address == address_of(HostId::CONTROLLER)
}

pub(super) fn host_at(from: HostId, address: IpAddr, nodes: u16) -> Option<HostId> {
    if is_loopback(address) {
        return Some(from);
    }
    if is_of_clients(address) || address == CONTROLLER_ADDRESS {
        return Some(HostId::CONTROLLER);
    }
    let IpAddr::V4(address) = address else { return None };
    let index = address.to_bits().checked_sub(address_of(HostId(1)).to_bits())?;
    (index < nodes.into()).then(|| HostId(index as u16 + 1))
}

pub(super) fn wildcard(is_v6: bool) -> IpAddr {
    if is_v6 { Ipv6Addr::UNSPECIFIED.into() } else { Ipv4Addr::UNSPECIFIED.into() }
}

fn localhost(is_v6: bool) -> IpAddr {
    if is_v6 { Ipv6Addr::LOCALHOST.into() } else { Ipv4Addr::LOCALHOST.into() }
}

impl Network {
    /// Source and destination of the packets that `socket` sends to `to`.
    pub(super) fn route(
        &self,
        socket: &Socket,
        mut to: SocketAddr,
    ) -> Result<(IpAddr, SocketAddr), Errno> {
        let own = socket.local.ip();
        let bound = Some(own).filter(|it| self.host_at(socket.host, *it).is_some());
        if to.ip().is_unspecified() {
            let own_v4 = bound.filter(|it| it.is_ipv4() && to.is_ipv4());
            to.set_ip(own_v4.unwrap_or(localhost(to.is_ipv6() && own.is_ipv6())));
        }
        if to.is_ipv4() && socket.options.is_v6_only() {
            return Err(Errno::ENETUNREACH);
        }
        if to.is_ipv6() && own.is_ipv4() {
            return Err(Errno::EAFNOSUPPORT);
        }
        let host = self.host_at(socket.host, to.ip()).ok_or(Errno::ENETUNREACH)?;
        let source = match bound.filter(|it| it.is_ipv4() == to.is_ipv4()) {
            Some(bound) if is_loopback(bound) && host != socket.host => return Err(Errno::EINVAL),
            Some(bound) => bound,
            None if is_loopback(to.ip()) => localhost(to.is_ipv6()),
            None => address_of(socket.host).into(),
        };
        Ok((source, to))
    }
}
