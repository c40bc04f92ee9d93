//! Messages of the network service. Each question gets one `Result<String, String>`, with JSON.

use std::net::IpAddr;
use std::os::unix::fs::MetadataExt;

use serde::{Deserialize, Serialize};
use tribunal_netfault::protocol::{LinkFigures, Path, Wanted};
use tribunal_netfault::{ControlConnection, Scope};

/// Question to an agent.
#[derive(Serialize, Deserialize)]
pub(crate) enum Question {
    /// Returns the [`Survey`].
    Survey,
    /// Reserves the network namespace for this run, until the agent ends.
    Lock(String),
    /// Prepares for faults, and returns the `Abilities`.
    Prepare(Scope),
    /// Replaces all faults, breaks the connections on the paths, and returns the [`Counters`].
    Set(Scope, Wanted, Vec<Path>),
    /// Silences these paths, or with none ends the silence. It needs no [`Question::Prepare`].
    Silence(Scope, Vec<Path>),
    /// Returns the [`Counters`].
    Read,
    /// Listens at an address until [`Question::StopListening`], and returns the port.
    Listen(std::net::SocketAddr),
    StopListening,
    /// Returns the remote ends of the connections to a port.
    Callers(u16),
}

/// Counters of links, and the number of connections that the question broke.
pub(crate) type Counters = (Vec<LinkFigures>, u64);

/// Facts about the network namespace of a process.
#[derive(Serialize, Deserialize)]
pub(crate) struct Survey {
    /// Identity of kernel and namespace.
    identity: String,
    /// Addresses from which it may send to other machines.
    pub(super) addresses: Vec<IpAddr>,
    /// Address from which the control connection comes.
    pub(super) control: Option<IpAddr>,
}

impl Survey {
    pub(crate) fn here() -> Result<Survey, String> {
        let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
        let namespace = std::fs::metadata("/proc/thread-self/ns/net").map_or(0, |it| it.ino());
        let listed =
            nix::ifaddrs::getifaddrs().map_err(|it| format!("cannot list addresses: {it}"));
        let mut all: Vec<(String, IpAddr, bool)> = Vec::new();
        for entry in listed? {
            let Some(address) = entry.address else { continue };
            if let Some(it) = address.as_sockaddr_in() {
                all.push((entry.interface_name, it.ip().into(), false));
            } else if let Some(it) = address.as_sockaddr_in6() {
                all.push((entry.interface_name, it.ip().into(), it.ip().is_unicast_link_local()));
            }
        }
        let mut addresses = Vec::new();
        for (device, address, _) in &all {
            // A host has a device with only a link-local address for each of its containers.
            let is_in_use = all.iter().any(|(it, _, is_link_local)| it == device && !is_link_local);
            if is_in_use && !address.is_loopback() && !addresses.contains(address) {
                addresses.push(*address);
            }
        }
        let control = control_connection().map(|it| it.remote.ip());
        Ok(Survey { identity: format!("{boot}{namespace}"), addresses, control })
    }

    /// Also compares addresses, because copies of a running virtual machine have one identity.
    pub(super) fn is_same_place(&self, other: &Survey) -> bool {
        self.identity == other.identity && self.addresses == other.addresses
    }
}

/// Connection over which SSH has started this process.
pub(crate) fn control_connection() -> Option<ControlConnection> {
    ControlConnection::parse(&std::env::var("SSH_CONNECTION").ok()?)
}
