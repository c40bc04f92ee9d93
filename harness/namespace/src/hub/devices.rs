//! Devices and addresses of a network namespace, over rtnetlink.

use std::io;
use std::net::Ipv4Addr;
use std::os::fd::{AsRawFd, OwnedFd};

use netlink_bindings::rt_addr::Ifaddrmsg;
use netlink_socket2::NetlinkSocket;
use tribunal_history::NodeId;
use tribunal_netfault::{Message, attribute, link};

use crate::refusal::{Refusal, Step};

/// Index of the loopback device.
pub(super) const LOOPBACK: u32 = 1;

/// Index of the hub's bridge and of each node's `eth0`; the bridge's ports follow. Tunnel modules
/// take low indexes in every new namespace.
pub const ETHERNET: u32 = 100;

/// Attribute of `linux/veth.h` that describes the other end of a pair.
const VETH_INFO_PEER: u16 = 1;

const CONFIGURE: Step = Step::Other("configure a network device");

/// Activates the loopback device of the caller's network namespace.
pub(crate) fn activate_loopback() -> Result<(), Refusal> {
    Devices(NetlinkSocket::new()).activate(LOOPBACK)
}

/// Makes the 256 addresses around this one local in the caller's network namespace.
pub(crate) fn add_to_loopback(address: Ipv4Addr) -> Result<(), Refusal> {
    Devices(NetlinkSocket::new()).add_address(LOOPBACK, address)
}

/// Netlink socket for the network namespace in which it was created.
pub(super) struct Devices(NetlinkSocket);

impl Devices {
    /// Opens the socket and activates the loopback device, with only the lower half of 127.0.0.0/8.
    pub(super) fn with_loopback() -> Result<Devices, Refusal> {
        let mut devices = Devices(NetlinkSocket::new());
        devices.activate(LOOPBACK)?;
        for (kind, bits) in [(libc::RTM_DELADDR, 8), (libc::RTM_NEWADDR, 9)] {
            devices.request(
                CONFIGURE,
                kind,
                &[device_address(LOOPBACK, Ipv4Addr::LOCALHOST, bits)],
            )?;
        }
        Ok(devices)
    }

    pub(super) fn activate(&mut self, index: u32) -> Result<(), Refusal> {
        self.request(CONFIGURE, libc::RTM_SETLINK, &[link(index, libc::IFF_UP)])
    }

    pub(super) fn add_bridge(&mut self, address: Ipv4Addr) -> Result<(), Refusal> {
        let bridge = [
            link(ETHERNET, libc::IFF_UP),
            attribute(libc::IFLA_IFNAME, b"bridge\0"),
            attribute(libc::IFLA_ADDRESS, &hardware_address(address)),
            attribute(libc::IFLA_LINKINFO, &attribute(libc::IFLA_INFO_KIND, b"bridge\0")),
        ];
        self.request(Step::Device("bridge"), libc::RTM_NEWLINK, &bridge)
    }

    /// Creates a veth pair from the bridge to `eth0` in the network of a node.
    pub(super) fn add_cable(
        &mut self,
        node: NodeId,
        network: &OwnedFd,
        address: Ipv4Addr,
    ) -> Result<(), Refusal> {
        let master = attribute(libc::IFLA_MASTER, &ETHERNET.to_ne_bytes());
        self.add_pair(node, network, address, master)
    }

    /// Creates such a pair, whose end in this network has further attributes.
    pub(super) fn add_pair(
        &mut self,
        node: NodeId,
        network: &OwnedFd,
        address: Ipv4Addr,
        attributes: Vec<u8>,
    ) -> Result<(), Refusal> {
        let peer = [
            link(ETHERNET, 0),
            attribute(libc::IFLA_IFNAME, b"eth0\0"),
            attribute(libc::IFLA_ADDRESS, &hardware_address(address)),
            attribute(libc::IFLA_NET_NS_FD, &network.as_raw_fd().to_ne_bytes()),
        ];
        let kind = [
            attribute(libc::IFLA_INFO_KIND, b"veth\0"),
            attribute(libc::IFLA_INFO_DATA, &attribute(VETH_INFO_PEER, &peer.concat())),
        ];
        let port = [
            link(ETHERNET + u32::from(node.0), libc::IFF_UP),
            attribute(libc::IFLA_IFNAME, format!("{node}\0").as_bytes()),
            attributes,
            attribute(libc::IFLA_LINKINFO, &kind.concat()),
        ];
        self.request(Step::Device("veth"), libc::RTM_NEWLINK, &port)
    }

    /// Gives a device an address in a subnet of 256.
    pub(super) fn add_address(&mut self, index: u32, address: Ipv4Addr) -> Result<(), Refusal> {
        let broadcast = attribute(libc::IFA_BROADCAST, &(u32::from(address) | 0xff).to_be_bytes());
        self.request(CONFIGURE, libc::RTM_NEWADDR, &[device_address(index, address, 24), broadcast])
    }

    /// Adds a permanent ARP entry. All namespaces of a machine share a limit of 1,024 learned
    /// entries, beyond which the kernel drops packets.
    pub(super) fn add_neighbour(&mut self, address: Ipv4Addr) -> Result<(), Refusal> {
        // `struct ndmsg`: family, device, state, flags and type.
        let (family, state) = ([libc::AF_INET as u8, 0, 0, 0], libc::NUD_PERMANENT.to_ne_bytes());
        let parts = [
            [&family[..], &ETHERNET.to_ne_bytes(), &state, &[0, 0]].concat(),
            attribute(libc::NDA_DST, &address.octets()),
            attribute(libc::NDA_LLADDR, &hardware_address(address)),
        ];
        self.request(CONFIGURE, libc::RTM_NEWNEIGH, &parts)
    }

    fn request(&mut self, step: Step, kind: u16, parts: &[Vec<u8>]) -> Result<(), Refusal> {
        let message = Message::new(kind, parts);
        let answer = self.0.request(&message).map_err(step.failed())?.recv_ack();
        answer.map_err(|error| {
            let code = error.as_io_error().raw_os_error().unwrap_or(libc::EPROTO);
            step.failed()(io::Error::from_raw_os_error(code))
        })
    }
}

/// Locally administered Ethernet address of the device that has `address`.
fn hardware_address(address: Ipv4Addr) -> Vec<u8> {
    [&[2, 0][..], &address.octets()].concat()
}

/// Message about an address of a device, whose prefix has `bits`.
fn device_address(index: u32, address: Ipv4Addr, bits: u8) -> Vec<u8> {
    let header = Ifaddrmsg {
        ifa_family: libc::AF_INET as u8,
        ifa_prefixlen: bits,
        ifa_flags: 0,
        ifa_scope: if index == LOOPBACK { libc::RT_SCOPE_HOST } else { libc::RT_SCOPE_UNIVERSE },
        ifa_index: index,
    };
    [header.as_slice(), &attribute(libc::IFA_LOCAL, &address.octets())].concat()
}
