//! Clusters: commands, events, the interface of live clusters, and the cluster of local processes.
//!
//! Users need only `NodeContext`, and the traits for a cluster of their own. The other released
//! items keep working. New items for our own crates are hidden and may change.

mod active_faults;
#[doc(hidden)]
pub mod assertions;
mod boot_id;
mod bypass;
#[doc(hidden)]
pub mod child_guard;
mod clean;
mod cluster;
mod command;
#[doc(hidden)]
pub mod commands;
#[doc(hidden)]
pub mod container;
mod control_groups;
mod disk_use;
mod driver_event;
mod error;
#[expect(clippy::disallowed_methods, reason = "commands run by the host's clock")]
mod existing;
mod gap;
mod interpreter;
#[doc(hidden)]
pub mod launching;
mod ledger;
mod link_port;
#[expect(clippy::disallowed_methods, reason = "live clusters run by the host's clock")]
mod live;
mod message_network;
mod node_spec;
#[doc(hidden)]
pub mod observations;
mod pidfd;
#[doc(hidden)]
pub mod private_network;
#[expect(
    clippy::disallowed_methods,
    reason = "processes run by the host's clock; one thread starts them"
)]
mod process;
mod process_limit;
mod procfs;
#[expect(clippy::disallowed_methods, reason = "real bytes are late by the host's clock")]
mod proxy;
mod run_owner;
mod run_tag;
#[doc(hidden)]
pub mod tasks;
mod this_program;

pub use active_faults::{ActiveFaults, LinkState, NodeOutage, Transition};
#[doc(hidden)]
pub use bypass::{Bypass, BypassPath};
pub use clean::{CleanReport, clean, end_orphans, ledgers};
pub use cluster::{BoxFuture, Cluster, DriverEvents, HostState, SpecFn, Unsupported};
pub use command::{Command, Entry};
#[doc(hidden)]
pub use disk_use::{DiskUse, FailedStart};
pub use driver_event::{Cause, DriverEvent};
pub use error::ClusterError;
pub use existing::{
    ControlCommand, ExistingCluster, ExistingHost, ExistingNodes, ExistingOptions, NodeCommands,
};
#[doc(hidden)]
pub use gap::Gap;
pub use interpreter::Interpreter;
pub use ledger::{LEDGER_FILE, Ledger, LedgerContent, LedgerEntry};
#[doc(hidden)]
pub use link_port::LinkPort;
#[doc(hidden)]
pub use live::own_faults;
pub use live::{
    DISK_IS_FULL, End, Equipment, Host, HostSetup, Launcher, Links, LiveCluster, LiveOptions,
    LogCapture, Logs, MachineOptions, NodePlacement, NodeProcess, Secrets, live_clusters_support,
    named_links, quantity, room,
};
#[doc(hidden)]
pub use live::{LOG_CUT_NOTICE, LineKind};
pub use message_network::{
    Body, LoggedMessage, MESSAGE_FILE, MessageLatency, MessageNetwork, MessageService,
    PROTOCOL_ERROR, TRAFFIC_FILE, json_text, parse_json,
};
pub use node_spec::{
    Addresses, ClockOffset, Companion, Connection, Control, Handshake, HandshakeFn, NamedPort,
    NodeContext, NodeSpec, PortAddress, Probe, ReadyQuestion, RoleFn, RoleSource, SystemImage,
    SystemPorts,
};
pub use pidfd::probe_pidfds;
pub use process::{ProcessCluster, ProcessHost, ProcessOptions, ProxiedLinks};
pub use process_limit::{ProcessLimit, process_limit};
pub use procfs::Identity;
pub use proxy::{LinkCounters, LinkGate, Proxy, ProxyOptions};
pub use run_owner::{Controller, Liveness, RUN_VARIABLE, RunOwner};
pub use this_program::{THIS_PROGRAM, program_command, this_program};
