//! Networks with the devices of a node, through which nothing passes. Virtual worlds use them.

use std::net::Ipv4Addr;
use std::os::fd::OwnedFd;

use nix::ifaddrs::getifaddrs;
use nix::net::if_::InterfaceFlags;
use nix::poll::poll;
use nix::sched::{CloneFlags, unshare};
use tribunal_history::NodeId;

use super::devices::{Devices, ETHERNET, LOOPBACK};
use super::networks::own_namespace;
use crate::refusal::{Refusal, Step};

/// Number of milliseconds in which the kernel must have noticed a device's carrier.
const CARRIER_WAIT_MAX: u32 = 5_000;

/// Network with the far ends of the cables. They lose their carriers when it is dropped.
pub struct IdleNetworks {
    _network: OwnedFd,
    far_ends: Devices,
    count: u16,
}

impl IdleNetworks {
    /// Moves this process into a new network namespace.
    pub fn new() -> Result<IdleNetworks, Refusal> {
        let (network, far_ends) = enter_new()?;
        Ok(IdleNetworks { _network: network, far_ends, count: 0 })
    }

    /// Moves this process into a further one, which has `lo` and `eth0` with this address. Nothing
    /// about them changes afterwards.
    pub fn add(&mut self, address: Ipv4Addr) -> Result<OwnedFd, Refusal> {
        let (network, mut devices) = enter_new()?;
        self.count += 1;
        if self.far_ends.add_pair(NodeId(self.count), &network, address, Vec::new()).is_err() {
            // Most programs are content with the loopback device, if the kernel has no others.
            return devices.add_address(LOOPBACK, address).map(|()| network);
        }
        devices.activate(ETHERNET)?;
        devices.add_address(ETHERNET, address)?;
        let runs = || {
            getifaddrs().into_iter().flatten().all(|it| {
                it.flags.contains(InterfaceFlags::IFF_RUNNING) || it.interface_name != "eth0"
            })
        };
        (0..CARRIER_WAIT_MAX).take_while(|_| !runs()).for_each(|_| _ = poll(&mut [], 1_u8));
        Ok(network)
    }
}

fn enter_new() -> Result<(OwnedFd, Devices), Refusal> {
    unshare(CloneFlags::CLONE_NEWNET).map_err(Step::Namespace("net").failed())?;
    // An address of IPv6 would send packets, and become valid a second later. The kernel may lack
    // it.
    let _ = std::fs::write("/proc/sys/net/ipv6/conf/default/disable_ipv6", "1");
    Ok((own_namespace("net")?, Devices::with_loopback()?))
}
