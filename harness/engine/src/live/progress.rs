//! Progress that a live run reports while it lasts.

use serde::{Deserialize, Serialize};
use tribunal_history::{Nanos, NodeId, Phase};

use super::{OnlineViolation, Watched};

/// Progress of a run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Progress {
    /// Current phase.
    pub phase: Option<Phase>,
    /// Time since the start of the run.
    pub now: Nanos,
    /// Start of the load.
    pub load_began: Option<Nanos>,
    /// Operations that ended `ok`.
    pub ok: u64,
    /// Operations that ended `fail`.
    pub fail: u64,
    /// Operations that ended `info`.
    pub info: u64,
    /// Faults in force, followed by what the run waits for.
    pub faults: Vec<String>,
    /// Current leader; `None` also if several groups can have one.
    pub leader: Option<NodeId>,
    /// First violation that a monitor reported.
    pub violation: Option<OnlineViolation>,
    /// Extent to which monitors have followed the run; `None` if its checkers have no monitor.
    pub watched: Option<Watched>,
    /// First node that ended by itself.
    pub crashed: Option<NodeId>,
    /// Number of faults that had an effect, were healed, and were followed by an `ok`.
    pub recoveries: usize,
}
