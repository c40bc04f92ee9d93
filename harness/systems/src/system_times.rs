//! Times in which a system reacts to faults.

use serde::{Deserialize, Serialize};
use tribunal_history::Nanos;

/// Times that a system states. A live run measures those that it does not state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SystemTimes {
    /// Time until a node notices that another is gone.
    pub notice: Option<Nanos>,
    /// Time until other nodes serve in place of a lost one.
    pub failover: Failover,
    /// Time that the system needs after a heal, before the next fault.
    pub recovery: Option<Nanos>,
}

/// Statement of a system about serving while a minority of its nodes is lost.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Failover {
    /// Nothing.
    #[default]
    Unstated,
    /// Other nodes serve after about this time.
    After(Nanos),
    /// No node takes over, so the system may serve nobody under a fault.
    Never,
}
