//! Tracer that gives unmodified programs their own clocks, reports their `sync` calls to the file
//! system, and holds their sends. `docs/clocks.md` describes it for users.
//!
//! The controller has a [`Control`] for each node. Each process of the node starts through
//! [`launch`], which attaches a tracer and executes the program. They share one file and nothing
//! else, so they may be in different namespaces or containers.
//!
//! Programs read the time through the vDSO. The tracer gives each new program a second one, the
//! *stub*, which adds the node's clock error to the host's time. Reading the time therefore does
//! not stop the program.
//!
//! A program computes a deadline from its false clock, but the kernel compares it with the true
//! clock. So the tracer translates deadlines, and again when the clock changes during the wait. The
//! wait then ends when the node's clock reaches the deadline, without `EINTR` or an early timeout.
//! Relative timeouts pass by the monotonic clock, so a run with only faults of the wall clock
//! leaves them alone.
//!
//! The clusters use this crate. Its items may change in any release.

#![deny(unsafe_code)]
// Other processors have only the controller's side.
#![cfg_attr(not(target_arch = "x86_64"), allow(dead_code))]

mod control;
mod gap;
mod launch;
mod loader;
mod probe;
mod refusal;
mod shared;
#[cfg(target_arch = "x86_64")]
mod stub;
#[allow(unsafe_code)]
mod sys;
#[cfg(target_arch = "x86_64")]
mod tracer;
mod virtual_time;

pub use control::{Control, Needs};
pub use gap::Gap;
pub use launch::{FAILURE_EXIT, TRACER_NAME, launch, launch_in};
pub use loader::loader_arguments;
pub use probe::{probe, probe_in};
pub use refusal::Refusal;
pub use shared::clock::Clock;
pub use shared::files::FileElsewhere;
#[cfg(target_arch = "x86_64")]
#[doc(hidden)]
pub use tracer::follower::Follower;
#[doc(hidden)]
pub use virtual_time::VirtualTime;

/// Parts that the supervisor of virtual time uses too.
#[doc(hidden)]
pub mod parts {
    pub use crate::shared::clock::{MONOTONIC_IDS, Skew, WALL_IDS};
    #[cfg(target_arch = "x86_64")]
    pub use crate::stub::{CODE_SIZE, START, image::build as vdso_image};
    pub use crate::sys::{Mapping, install_filter};
}
