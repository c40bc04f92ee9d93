//! Services on top of any replicated log.
//!
//! A service has two parts. Its state machine is an object of the log, and has no clock. Its
//! *agent* runs on every node beside the log: it has the timers, and changes the state machine only
//! by commands. So a service works with every protocol that replicates a log (`any_log`).

mod any_log;
mod core;
mod expiry;
mod leases;

pub use any_log::{LogKind, LogMessage, LogRecord};
pub(crate) use any_log::{OPTION as LOG, survived_faults};
pub(crate) use core::{Outbox, Passed};
pub use core::{Service, ServiceMessage};
pub(crate) use expiry::expiry_promise;
pub(crate) use leases::{Lease, LeaseTimers};
