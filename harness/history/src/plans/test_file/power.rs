//! Power cuts under a claim that lets only a minority lose power.

use crate::{FaultFamily, FaultRecord, NodeId, PlannedFault, Targets, TestFile};

impl TestFile {
    /// Name in a claim for power cuts that leave a majority running at any time.
    #[doc(hidden)]
    pub const POWER_OF_MINORITY: &str = "power:minority";
    /// Name of all other power cuts.
    #[doc(hidden)]
    pub const POWER_OF_MAJORITY: &str = "power of more than a minority";

    /// Whether a planned power cut is aimed at more nodes than the claim allows.
    pub(super) fn plans_cut_of_majority(&self, faults: &[PlannedFault]) -> bool {
        let mut cuts = faults.iter().filter(|it| it.family == FaultFamily::Power);
        self.terms.minority_of.is_some()
            && cuts.any(|cut| match &cut.targets {
                Targets::All | Targets::Majority | Targets::MajorityWithLeader => true,
                Targets::Nodes(nodes) => self.leaves_no_majority(nodes),
                _ => false,
            })
    }

    /// Whether more nodes than the claim allows were without power at once. A node counts until
    /// its cut is healed, which is when it is ready again.
    pub(super) fn had_cut_of_majority(&self, faults: &[&FaultRecord]) -> bool {
        let cuts = || faults.iter().filter(|it| it.planned.family == FaultFamily::Power);
        cuts().any(|latest| {
            let is_in_force = |it: &&&FaultRecord| {
                it.begun <= latest.begun && it.healed.is_none_or(|at| Some(at) >= latest.begun)
            };
            let resolved = cuts().filter(is_in_force).filter_map(|it| it.resolved.as_ref());
            self.leaves_no_majority(&resolved.flat_map(|it| it.nodes.clone()).collect::<Vec<_>>())
        })
    }

    fn leaves_no_majority(&self, without_power: &[NodeId]) -> bool {
        self.terms.minority_of.is_some_and(|nodes| {
            let others: Vec<_> =
                NodeId::all(nodes).filter(|it| !without_power.contains(it)).collect();
            !self.topology(nodes).has_quorum_in(&others)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{At, Claim, ClaimLevel, Fault, FaultId, Injection, Nanos, PlannedKind, Promise};

    /// Cut of these nodes from one second to another.
    fn cut(nodes: &[u16], (from, to): (u64, u64)) -> FaultRecord {
        let (id, kind) = (FaultId(1), PlannedKind::Power);
        let nodes: Vec<NodeId> = nodes.iter().copied().map(NodeId).collect();
        let (family, targets) = (FaultFamily::Power, Targets::Nodes(nodes.clone()));
        FaultRecord {
            resolved: Some(Fault { id, kind: kind.installed(), links: Vec::new(), nodes }),
            begun: Some(Nanos::from_secs(from)),
            healed: Some(Nanos::from_secs(to)),
            injection: Some(Injection::Installed(String::new())),
            ..FaultRecord::planned(PlannedFault {
                id,
                family,
                kind,
                targets,
                at: At::Time(Nanos::ZERO),
                lasts: None,
            })
        }
    }

    /// Whether a claim for three nodes covers the plan of these cuts, and their record.
    fn covers(cuts: &[FaultRecord]) -> [bool; 2] {
        let (mut test, claim) = (TestFile::default(), Claim::one(Vec::new(), Promise::NothingLost));
        let level: ClaimLevel = claim.rungs[0].clone();
        test.claimed = vec![(level, vec![TestFile::POWER_OF_MINORITY.into()])];
        test.terms.minority_of = Some(3);
        let planned: Vec<_> = cuts.iter().map(|it| it.planned.clone()).collect();
        [test.planned_names(&planned), test.effective_names(cuts.iter())].map(|names| {
            test.claim_under(claim.clone(), &names).rungs[0].faults.contains(&FaultFamily::Power)
        })
    }

    #[test]
    fn a_level_covers_cuts_that_leave_a_majority_running() {
        assert_eq!(covers(&[cut(&[1], (1, 2)), cut(&[2], (3, 4)), cut(&[2], (3, 5))]), [true; 2]);
        assert_eq!(covers(&[cut(&[1, 2], (1, 2))]), [false; 2]);
        assert_eq!(covers(&[cut(&[1], (1, 4)), cut(&[2], (3, 5))]), [true, false]);
    }
}
