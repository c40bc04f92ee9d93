//! Runs a fault-injection test of a distributed system from `cargo test`, and judges it.
//!
//! # Your server, your client, your workload
//!
//! ```ignore
#![doc = include_str!("../example/tests/own_server.rs")]
//! ```
//!
//! # Your protocol in the simulator
//!
//! ```ignore
#![doc = include_str!("../example/tests/own_protocol.rs")]
//! ```
//!
//! Start with [`Test`]. The folder `example` has both tests, the server, and a test of the crate
//! `raft`. `tribunal help rust` has the limits.
//!
//! This crate is for users: every documented item keeps working in later releases.

#![deny(clippy::print_stdout, clippy::print_stderr, clippy::exit)]

// A module imports only modules that come before it here. A test of the repository checks that.
//
// - basics: failure, text, passwords, spelling, input, observer, released
// - floors: one_run, many_runs
// - callers: test, unstable

mod failure;
mod input;
mod many_runs;
#[cfg(test)]
mod mutation_tests;
#[cfg(test)]
#[expect(clippy::print_stdout, reason = "a test prints its counts")]
#[path = "../../../fuzz/mutator.rs"]
mod mutator;
mod observer;
mod one_run;
mod released;
mod spelling;
mod test;
mod text;
#[doc(hidden)]
pub mod unstable;

pub use failure::Failure;
pub use observer::interrupts::Interrupt;
pub use observer::{Activity, BatchPosition, Observer};
pub use one_run::clusters::{ClusterKind, LiveParts};
pub use one_run::system::{Client, ClientError, Io, Node, Servers, SimulatedNodes};
pub use one_run::workload::{Draw, OwnWorkload};
pub use test::{ClusterChoice, Hunt, Run, Runs, SystemChoice, Test, WorkloadChoice};
pub use tribunal_checkers::{Next, OwnModel};
pub use tribunal_cluster::NodeContext;
pub use tribunal_history::{
    Claim, ErrorClass, FaultFamily, Function, NodeId, Object, Operation, Outcome, Promise, Role,
    Status, Value,
};
pub use tribunal_systems::Remark;
pub use tribunal_workloads::{Generator, GeneratorOptions};
pub use {tribunal_checkers as checkers, tribunal_cluster as cluster, tribunal_history as history};
