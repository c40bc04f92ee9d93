//! Strongest active fault that stops a node.

use serde::{Deserialize, Serialize};
use tribunal_history::FaultKind;

/// Strongest active fault that stops a node.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub enum NodeOutage {
    /// No active fault stops the node.
    #[default]
    Free,
    /// Paused or suspended. If a kill is healed while a pause is active, the node stays down until
    /// the pause is healed too.
    Paused,
    /// Killed, as by `kill -9`.
    Killed,
    /// Power cut: a kill that also loses unsynced writes.
    PowerCut,
}

impl NodeOutage {
    /// Outage that a fault of this kind causes; `Free` unless it is a pause, suspension, kill or
    /// power cut.
    pub const fn under(kind: FaultKind) -> NodeOutage {
        match kind {
            FaultKind::Pause | FaultKind::Suspend => NodeOutage::Paused,
            FaultKind::Kill => NodeOutage::Killed,
            FaultKind::Power => NodeOutage::PowerCut,
            FaultKind::Link(_)
            | FaultKind::Leave
            | FaultKind::HandOver
            | FaultKind::CrashAt { .. }
            | FaultKind::ClockJump { .. }
            | FaultKind::ClockDrift { .. }
            | FaultKind::ClockStrobe { .. }
            | FaultKind::ClockFreeze { .. }
            | FaultKind::Disk(_) => NodeOutage::Free,
        }
    }

    /// Whether the node's process must be down.
    pub const fn is_down(self) -> bool {
        matches!(self, NodeOutage::Killed | NodeOutage::PowerCut)
    }
}
