//! Nodes in Linux namespaces, without root.
//!
//! The *hub* is a process that owns the run's user namespace, a bridge, and a network namespace
//! with an agent for each node. The controller stays outside and gets its sockets from the hub.
//! Each start of a node has an *init*: the first process of new pid and mount namespaces, which
//! starts, signals and reaps the node's processes. Hub and init end with their channel to the
//! controller, and the kernel then removes all the rest.
//!
//! Agents on other machines start their nodes under the same init, without a hub. Its channel then
//! passes through a *tunnel*.
//!
//! In `ps`, these are `tribunal-hub`, `tribunal-agent` and `tribunal-init`. `tribunal-node` waits
//! for an init, and messages have its process id. `tribunal-boot` keeps the shared memory of a node
//! with a disk until the next power cut.
//!
//! The runner uses this crate. Its items may change in any release.

#![deny(unsafe_code)]

mod channel;
mod controller;
mod guest;
mod hub;
mod init;
#[doc(hidden)]
pub mod isolating;
mod protocol;
mod refusal;
mod tunnel;
#[expect(unsafe_code, reason = "nix has no safe form of these calls")]
mod unsafe_calls;
mod view;

pub use controller::{ClientRoute, NamespaceHost, NamespaceOptions, namespace_cluster, probe};
pub use controller::{InitHost, InitLauncher, InitParent};
pub use guest::NodeUser;
pub use hub::run_hub;
pub use init::run_init;
pub use protocol::{HUB_COMMAND, INIT_COMMAND};
pub use tunnel::{Tunnel, TunnelEnd};
pub use view::{VIEW_COMMAND, View, ViewPlan, run_view};
