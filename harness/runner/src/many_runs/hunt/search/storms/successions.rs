//! Successions: several leaders in a row are cut off within their first messages.
//!
//! The simulator meets these by chance in its other storms. Worlds have far fewer elections, and no
//! invariants: a last leader must serve for a while, so that clients see what the others left.
//!
//! This storm was designed with the planted bugs `vote.no_persist` and `commit.prior_term_by_count`
//! in mind, so they are no blind test of it.

use tribunal_history::{
    FaultFamily, FaultId, FaultSpec, LinkHeal, Nanos, PartitionShape, Place, PlannedKind, Targets,
};
use tribunal_nemesis::SequenceBuilder;

use super::{Storm, one_of};

/// Number of messages in a row within which a new leader has usually brought the others up to date.
const HOPS_MAX: u64 = 7;

impl Storm<'_, '_> {
    pub(super) fn add_successions(&mut self) {
        let Some(cut) = self.source.fault_among(&|it| it.name == "partition") else { return };
        self.source.has_cuts = true;
        let crash = self.source.fault_among(&|it| ["kill", "power"].contains(&&*it.name));
        let crash = crash.filter(|_| self.source.random.chance(1, 3));
        let (pace, most) = (self.candidate.pace, self.candidate.steps.len() + self.room);
        let mut at = self.from + self.source.time(-1, 0);
        while at + pace.times(3) < self.to && self.candidate.steps.len() < most {
            let first = self.until_election(&cut);
            let mut last = self.candidate.steps.follow(None, at, first);
            let count = one_of(self.source.random, &[1, 2, 2, 3, 4]);
            for _ in 0..count {
                last = last.and_then(|last| self.add_successor(last, &cut, crash.as_ref()));
            }
            at = at + pace.times(count + 2) + self.source.time(-1, 1);
        }
    }

    /// Cuts off the next leader. Meanwhile the nodes that elected it may restart.
    fn add_successor(
        &mut self,
        last: FaultId,
        cut: &FaultSpec,
        crash: Option<&FaultSpec>,
    ) -> Option<FaultId> {
        let mut on = self.election()?;
        let is_unheard = self.source.random.chance(1, 3);
        on.delay = if is_unheard { Nanos::ZERO } else { self.source.hops(HOPS_MAX) };
        let step = FaultSpec { on: Some(on), place: Some(Place::Node), ..self.until_election(cut) };
        let id = self.candidate.steps.follow(Some(last), Nanos::ZERO, step)?;
        if let Some(crash) = crash.filter(|it| {
            matches!(it.family(), FaultFamily::Kill | FaultFamily::Power)
                && self.source.random.chance(1, 2)
        }) {
            let (place, lasts) =
                (Some(SequenceBuilder::OTHER_NODES), Some(self.source.time(-8, -4)));
            let step = FaultSpec { place, lasts, targets: Targets::All, ..crash.clone() };
            self.candidate.steps.follow(Some(id), self.source.hops(2), step);
        }
        Some(id)
    }

    /// A cut of the leader, which ends when another is elected.
    fn until_election(&mut self, cut: &FaultSpec) -> FaultSpec {
        // Without a reset, TCP delivers the old leader's messages after all.
        let is_reset = self.source.random.chance(5, 6);
        let at_heal = if is_reset { LinkHeal::Reset } else { LinkHeal::Deliver };
        let mut step = cut.clone();
        step.effect = PlannedKind::Partition { shape: PartitionShape::One, at_heal }.into();
        (step.targets, step.lasts) = (Targets::Leader, Some(self.candidate.pace.times(3)));
        step.until = self.election();
        // The new leader should be cut off before the old one hears of it.
        let delay = self.source.hops(2 * HOPS_MAX);
        step.until.iter_mut().for_each(|until| until.delay = delay);
        step
    }
}
