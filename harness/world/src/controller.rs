//! Cluster that the controller drives inside a world. It acts through requests to the supervisor.

mod launcher;
mod links;
mod machine;
mod observer;
mod sockets;
mod virtual_host;

pub use virtual_host::{VirtualHost, VirtualOptions, virtual_cluster};
