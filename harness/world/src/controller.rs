//! Cluster that the controller drives inside a world. It acts through requests to the supervisor.

mod launcher;
mod links;
mod load;
mod machine;
mod observer;
mod sockets;
mod virtual_host;

pub use load::set_load;
pub use virtual_host::{VirtualHost, VirtualOptions, virtual_cluster};
