//! Faults of the family *membership*: nodes join and leave, and leaders hand over.

use tribunal_history::{Effect, FaultSpec, Nanos, NodeId, PlannedKind, Random, Targets};

use crate::fault_template::minority_targets;

/// Longest time from the start of a new node to the removal of the member that it replaces.
const REPLACE_DELAY_MAX: Nanos = Nanos::from_millis(500);

/// Nodes of a cluster that can change its list of members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChangingMembers {
    /// Number of nodes that are members at the start: the first ones.
    pub first: u16,
    /// Number of further nodes, which become members after they have started.
    pub joiners: u16,
}

/// Change of the list of members, or of the leader among them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MemberChange {
    /// A new node starts with an empty disk.
    Add,
    /// A member is removed for the rest of the load.
    Remove,
    /// A new node starts, and a member is removed for the rest of the load.
    Replace,
    /// Members are removed, and added again at the heal.
    Rejoin,
    HandOver,
}

/// Faults of turn number `turn` in a cluster with fixed members, where an absent node is only
/// stopped. The first node starts late, and the second stops for good.
pub(crate) fn of_fixed_members(turn: u64, (at, lasts): (Nanos, Nanos)) -> FaultSpec {
    let drawn = FaultSpec::new(Effect::Absence, Targets::One);
    match turn {
        0 => drawn.timed(Nanos::ZERO, Some(at + lasts)),
        1 => drawn.timed(at, None),
        _ => drawn.timed(at, Some(lasts)),
    }
}

impl ChangingMembers {
    /// Faults of turn number `turn`; none if the change is no longer possible. Without a `change`,
    /// the new nodes come first, then changes that can be repeated.
    pub(crate) fn draw(
        self,
        change: Option<MemberChange>,
        turn: u64,
        (at, lasts): (Nanos, Nanos),
        random: &mut Random,
    ) -> Vec<FaultSpec> {
        let change = change.unwrap_or_else(|| self.choose(turn, random));
        let (has_joiner, may_remove) = (turn < self.joiners.into(), turn < self.removals_max());
        let add = || {
            let node = NodeId(self.first + 1 + turn as u16);
            FaultSpec::new(Effect::Absence, Targets::Nodes(vec![node]))
                .timed(Nanos::ZERO, Some(at + lasts))
        };
        match change {
            MemberChange::Add if has_joiner => vec![add()],
            MemberChange::Replace if has_joiner && may_remove => {
                let delay = Nanos(random.below(REPLACE_DELAY_MAX.0));
                // Each turn has its own share of the first members, so no node is drawn twice.
                let share = (u64::from(self.first) / u64::from(self.joiners)).max(1);
                let old = (turn * share + random.below(share)) % u64::from(self.first);
                let remove = FaultSpec::new(PlannedKind::Leave, Targets::Turn(old as u32));
                vec![add(), remove.timed(at + lasts + delay, None)]
            }
            MemberChange::Replace if has_joiner => vec![add()],
            MemberChange::Remove if may_remove => {
                let targets = if random.chance(1, 2) { Targets::Leader } else { Targets::One };
                vec![FaultSpec::new(PlannedKind::Leave, targets).timed(at, None)]
            }
            MemberChange::Add | MemberChange::Remove | MemberChange::Replace => Vec::new(),
            MemberChange::Rejoin => {
                let targets = minority_targets(random);
                vec![FaultSpec::new(PlannedKind::Leave, targets).timed(at, Some(lasts))]
            }
            MemberChange::HandOver => {
                vec![FaultSpec::new(PlannedKind::HandOver, Targets::Leader).timed(at, Some(lasts))]
            }
        }
    }

    fn choose(self, turn: u64, random: &mut Random) -> MemberChange {
        if turn >= self.joiners.into() {
            return if random.chance(1, 4) { MemberChange::HandOver } else { MemberChange::Rejoin };
        }
        // Other faults must still be able to stop a node after the removal.
        let may_replace = turn == 0 && self.removals_max() > 1;
        if may_replace && random.chance(1, 2) { MemberChange::Replace } else { MemberChange::Add }
    }

    /// Largest number of removed nodes that leaves a majority of all nodes.
    fn removals_max(self) -> u64 {
        u64::from((self.first + self.joiners).saturating_sub(1) / 2)
    }
}
