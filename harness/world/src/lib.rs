//! Unmodified programs in virtual time. `docs/design/virtual-world.md` has the differences from
//! Linux.
//!
//! A *world* is a tree of processes in namespaces of its own. Its *supervisor* traces them, lets
//! one thread run at a time, and answers every system call whose result would depend on real time
//! or on chance. The first process is the run's controller, which starts the nodes and the clients.
//!
//! The controller is the ordinary driver of live runs, so clients, steps and gates need no second
//! implementation. Its calls take no virtual time, draw nothing from the scheduler's seed, and run
//! before those of other threads. The verdict is computed outside.
//!
//! The crate `reverie-ptrace` is not used, because it needs the C library libunwind, and would
//! replace only the small part that stops and resumes threads.
//!
//! The runner uses this crate. Its items may change in any release.

#![deny(unsafe_code)]
// Other processors can only refuse a world.
#![cfg_attr(not(target_arch = "x86_64"), allow(dead_code))]

mod certificates;
mod code;
mod controller;
mod ending;
mod ids;
mod isolation;
mod layout;
mod looking;
mod network;
mod outside;
mod payload;
mod protocol;
mod sights;
#[cfg(target_arch = "x86_64")]
mod supervisor;
#[expect(unsafe_code, reason = "nix has no safe form of these calls")]
mod sys;
mod trace;

pub use certificates::{read_certificates, validities};
pub use code::{CodeSights, Entry, Function, Functions, ProbedProgram, Probes, Scope, StackAtCall};
pub use controller::{VirtualHost, VirtualOptions, set_load, virtual_cluster};
pub use ending::{
    CrashPlace, Delay, DelayCause, Ending, Gap, GapKind, HeldThread, NamedFunctions, ProcessorUse,
};
pub use ids::{HostId, Member};
pub use isolation::{WORLD_COMMAND, run_world};
pub use layout::{ROOT, RUN_FOLDER, RUN_ID};
pub use looking::{Looking, Until};
pub use outside::{
    INSIDE_COMMAND, base_environment, hides_random_numbers, named_entries, probe, run_inside,
};
pub use outside::{Interrupter, RunningWorld, WorldOptions};
pub use outside::{VISIT_COMMAND, run_visit};
pub use sights::{ListedCall, Reply, SIGHTS_FILE, Sights, Standstill, StoppedProcess};
pub use trace::Divergence;
