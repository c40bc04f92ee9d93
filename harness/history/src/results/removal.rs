//! Experiments that look for the causes of a simulated violation.

use serde::{Deserialize, Serialize};

use crate::FaultId;

/// Result of simulating a run again without one of its parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Removal {
    /// The part that was left out.
    pub removed: Removed,
    /// True if the same checker still found the same anomaly.
    pub violation_stays: bool,
}

/// Part of a run that a [`Removal`] leaves out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Removed {
    /// All faults together.
    AllFaults,
    /// One fault.
    Fault(FaultId),
    /// The message at this position in [`crate::Messages::messages`].
    Message(u32),
}
