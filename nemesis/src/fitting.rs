//! Changes that a live run may make to drawn faults, so that they fit the system under test.

use tribunal_history::{Nanos, PartitionShape, PlannedFault, PlannedKind, Seed, Targets};

use crate::NemesisInfo;
use crate::fault_template::{FaultTemplate, TargetChoice};

impl NemesisInfo {
    /// Whether the length of its faults depends on the system. The others are short on purpose, or
    /// change the members.
    pub const fn has_fitted_length(&self) -> bool {
        match self.template {
            FaultTemplate::IsolateLeader | FaultTemplate::LeaderKillCycle => true,
            FaultTemplate::SwizzleClog | FaultTemplate::Membership(_) => false,
            other => other.pace().fills_slot(),
        }
    }

    /// Changes one of its faults so that the other nodes lose their leader. `None` if the nemesis
    /// has no such fault.
    pub fn against_leader(&self, fault: &PlannedFault) -> Option<PlannedFault> {
        use FaultTemplate::*;
        match self.template {
            LeaderKillCycle => Some(fault.clone()),
            Kill(Some(TargetChoice::Leader))
            | Pause(Some(TargetChoice::Leader))
            | Power(Some(TargetChoice::Leader)) => Some(fault.clone()),
            Partition
            | IsolateLeader
            | Shape(PartitionShape::One | PartitionShape::Halves)
            | Kill(None)
            | Pause(None) => Some(self.aimed(fault, Targets::Leader)),
            _ => None,
        }
    }

    /// Changes one of its faults for another attempt. Where the nemesis leaves the choice, the
    /// attempts go to one node after the other.
    pub fn again(&self, fault: &PlannedFault, attempt: u32) -> PlannedFault {
        use FaultTemplate::*;
        let is_free = matches!(
            self.template,
            Partition | Kill(None) | Pause(None) | Power(None) | ClientCut | LoseReply
        ) || fault.targets == Targets::One;
        if is_free { self.aimed(fault, Targets::Turn(attempt)) } else { fault.clone() }
    }

    pub(crate) fn aimed(&self, fault: &PlannedFault, targets: Targets) -> PlannedFault {
        let kind = match (self.template, fault.kind) {
            (FaultTemplate::Partition, PlannedKind::Partition { at_heal, .. }) => {
                PlannedKind::Partition { shape: PartitionShape::One, at_heal }
            }
            (_, kind) => kind,
        };
        PlannedFault { kind, targets, ..fault.clone() }
    }
}

/// Draws the length of a fault for a system with these times. It is shorter than a heartbeat, about
/// one failover, or two to three. `None`, in two of five cases, stands for *until others serve*.
pub fn fitted_length(
    fault: &PlannedFault,
    seed: Seed,
    notice: Nanos,
    failover: Nanos,
) -> Option<Nanos> {
    let mut random = seed.child("nemesis").child_at("length", fault.id.0.into()).random();
    let (unit, low, high) = match random.below(5) {
        // Systems notice a fault after three to ten heartbeats.
        0 => (notice, 3, 10),
        1 => (failover, 70, 130),
        2 => (failover, 200, 300),
        _ => return None,
    };
    Some(Nanos(unit.0 / 100).times(random.between(low, high)).max(Nanos::from_millis(10)))
}
