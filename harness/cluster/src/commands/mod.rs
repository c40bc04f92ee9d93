//! Commands of a system's folder that run for a node and end: steps, own faults, tests of readiness.
//!
//! A command runs *at the node*, as one of its processes, or *outside*, as a client does. These items
//! may change in any release.

mod local;
mod node_command;
mod runner;
mod shared;
mod steps;
mod test_command;

pub(crate) use local::LocalCommands;
pub use local::read_output;
pub use node_command::{CommandEnd, CommandFn, CommandHost, NodeCommand};
pub use runner::CommandRunner;
pub use shared::{SHARED, shared_at_node, shared_here};
pub use steps::{Moment, Stage, Step, Steps};
pub use test_command::{ExitStatuses, TestCommand, TestPhase, TestResult};

pub use crate::live::step_runner::{StepResult, StepRunner, TestRunner};
