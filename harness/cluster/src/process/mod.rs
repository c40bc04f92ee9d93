//! Nodes as local processes, which need neither root nor Docker.
//!
//! Each node is a child of this process and has its own loopback address. A proxy forwards the
//! connections of each pair of nodes, and a `LinkGate` applies the faults of each directed link.
//! Changing a gate takes no time, so link requests complete immediately. Links that no fault of the
//! run can affect have no proxy.

mod addresses;
mod bypass_watch;
mod callers;
pub(crate) mod child;
mod evidence;
mod launch;
mod links;
mod memory_kills;
mod named_ports;
mod network;
mod node_processes;
pub(crate) mod offspring;
pub(crate) mod output;
pub(crate) mod preparation;
mod process_host;
mod proxied_links;
pub(crate) mod recorded;
mod socket_diagnosis;
mod sockets;
pub(crate) mod spawner;
pub(crate) mod supervision;
#[cfg(test)]
mod tests;
mod trees;
mod udp;
pub(crate) mod wiping;

pub use process_host::{ProcessCluster, ProcessHost, ProcessOptions};
pub use proxied_links::ProxiedLinks;
