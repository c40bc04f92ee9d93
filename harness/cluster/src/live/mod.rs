//! Code that all live clusters share.
//!
//! A [`LiveCluster`] turns commands into requests to one supervisor per node, which owns the node's
//! process and carries out one request at a time, and to one supervisor of all links. The [`Host`]
//! implements processes and links. This module neither chooses faults nor acts as a client of the
//! nodes.

mod admin;
mod aimed_faults;
mod awaited_text;
mod bounded_log;
mod clocks;
mod dispatcher;
mod equipment;
mod expected_crash;
mod full_disk;
mod host;
mod incarnation;
mod line_kind;
mod link_supervisor;
mod live_cluster;
mod logs;
pub(crate) mod machine;
mod node_request;
mod node_supervisor;
mod observe;
pub mod own_faults;
mod port_faults;
mod running;
mod secrets;
mod start_hints;
pub(crate) mod step_runner;
mod supported;
mod text;

pub use bounded_log::LOG_CUT_NOTICE;
pub use equipment::Equipment;
pub use full_disk::{DISK_IS_FULL, room};
pub use host::{End, Host, HostSetup, Launcher, Links, Loss, NodePlacement, NodeProcess};
pub use line_kind::LineKind;
pub use live_cluster::{LiveCluster, LiveOptions};
pub(crate) use logs::LogFile;
pub use logs::{LogCapture, Logs};
pub(crate) use machine::Machine;
pub use machine::MachineOptions;
pub(crate) use node_supervisor::quoted;
pub use node_supervisor::reboots::paths_in;
pub use secrets::Secrets;
pub use supported::check as live_clusters_support;
pub use text::{named_links, quantity};

#[cfg(test)]
mod tests;
