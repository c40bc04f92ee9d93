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
// - basics: failure, text, passwords, suggest, input, observer, released, identity, export
// - inputs: system, workload, settings, known, clusters, context, suggestions, environment
// - one run: store, plan, check, run, parallel, doctor, evidence
// - many runs: regression, shrink, batch, campaign, job, hunt, replay, archive
// - callers: test, unstable

mod archive;
mod batch;
mod campaign;
mod check;
mod clusters;
mod context;
mod doctor;
mod environment;
mod evidence;
mod export;
mod failure;
mod hunt;
mod identity;
mod input;
mod job;
mod known;
#[cfg(test)]
mod mutation_tests;
#[cfg(test)]
#[expect(clippy::print_stdout, reason = "a test prints its counts")]
#[path = "../../../fuzz/mutator.rs"]
mod mutator;
mod observer;
mod parallel;
mod passwords;
mod plan;
mod regression;
mod released;
mod replay;
mod run;
mod settings;
mod shrink;
mod store;
mod suggest;
mod suggestions;
mod system;
mod test;
mod text;
#[doc(hidden)]
pub mod unstable;
mod workload;

pub use clusters::{ClusterKind, LiveParts};
pub use failure::Failure;
pub use observer::interrupts::Interrupt;
pub use observer::{Activity, BatchPosition, Observer};
pub use system::{Client, ClientError, Io, Node, Servers, SimulatedNodes};
pub use test::{ClusterChoice, Hunt, Run, Runs, SystemChoice, Test, WorkloadChoice};
pub use tribunal_checkers::{Next, OwnModel};
pub use tribunal_cluster::NodeContext;
pub use tribunal_history::{
    Claim, ErrorClass, FaultFamily, Function, NodeId, Object, Operation, Outcome, Promise, Role,
    Status, Value,
};
pub use tribunal_systems::Remark;
pub use tribunal_workloads::{Generator, GeneratorOptions};
pub use workload::{Draw, OwnWorkload};
pub use {tribunal_checkers as checkers, tribunal_cluster as cluster, tribunal_history as history};
