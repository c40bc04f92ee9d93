//! Facts about the faults of a run on which a system's promises depend.

use serde::{Deserialize, Serialize};

use crate::{FaultFamily, FaultRecord, NodeId, PlannedFault, PlannedKind, Targets};

/// Condition on the faults of a run, without which a promise does not hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FaultLimit {
    /// Clocks run at most this many parts per million too fast or too slow, and never jump or stop.
    ClockPpm(u32),
    /// Nodes that crash stay down for the rest of the run.
    CrashesForGood,
    /// Faults never affect the leader.
    SparesLeader,
}

impl FaultLimit {
    /// Text for reports, which follows a list of faults.
    pub fn describe(self) -> String {
        match self {
            FaultLimit::ClockPpm(ppm) => format!("clocks within {ppm} ppm"),
            FaultLimit::CrashesForGood => "crashed nodes stay down".to_owned(),
            FaultLimit::SparesLeader => "the leader is never affected".to_owned(),
        }
    }
}

/// Faults of a run, reduced to the facts on which a [`Claim`](crate::Claim) depends.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultProfile {
    /// Families of the faults, in the order of reports.
    pub families: Vec<FaultFamily>,
    /// Largest error of a clock's rate in parts per million; `u32::MAX` if a clock jumped or
    /// stopped.
    pub clock_ppm: u32,
    /// Whether a node restarted after a crash.
    pub has_restarts: bool,
    /// Whether a fault affected the leader, or may have.
    pub hits_leader: bool,
}

impl FaultProfile {
    /// Profile of a run before it starts. Every fault counts as a fault of the leader, unless its
    /// target is a follower.
    pub fn planned(faults: &[PlannedFault]) -> FaultProfile {
        let mut profile = FaultProfile::default();
        for fault in faults {
            profile.add(fault);
            profile.hits_leader |= fault.targets != Targets::Follower;
        }
        profile
    }

    /// Profile of the recorded faults that had an effect.
    pub fn recorded<'a>(faults: impl IntoIterator<Item = &'a FaultRecord>) -> FaultProfile {
        let mut profile = FaultProfile::default();
        let mut drifts: Vec<&FaultRecord> = Vec::new();
        for fault in faults.into_iter().filter(|fault| fault.has_acted()) {
            profile.add(&fault.planned);
            profile.hits_leader |= hits_leader(fault);
            if matches!(fault.planned.kind, PlannedKind::ClockDrift { .. }) {
                drifts.push(fault);
                // Drifts of one node add up while they overlap.
                let together = drifts.iter().filter(|other| overlap(fault, other));
                let rates = together.map(|other| clock_ppm(&other.planned.kind));
                profile.clock_ppm = profile.clock_ppm.max(rates.fold(0, u32::saturating_add));
            }
        }
        profile
    }

    /// Adds a family that is not in the schedule, such as pauses of the whole machine.
    pub fn insert(&mut self, family: FaultFamily) {
        if !self.families.contains(&family) {
            self.families.push(family);
            self.families.sort_by_key(|one| FaultFamily::ALL.iter().position(|it| it == one));
        }
    }

    /// Returns true if the faults of the run stay within the limit.
    pub fn keeps(&self, limit: FaultLimit) -> bool {
        match limit {
            FaultLimit::ClockPpm(ppm) => self.clock_ppm <= ppm,
            FaultLimit::CrashesForGood => !self.has_restarts,
            FaultLimit::SparesLeader => !self.hits_leader,
        }
    }

    fn add(&mut self, fault: &PlannedFault) {
        self.insert(fault.family);
        self.clock_ppm = self.clock_ppm.max(clock_ppm(&fault.kind));
        let crashes = matches!(
            fault.kind,
            PlannedKind::Kill | PlannedKind::Power | PlannedKind::CrashAt { .. }
        );
        // A crash without a duration is healed at the end of the load, so the node restarts. Only
        // nodes that leave the cluster stay down.
        self.has_restarts |= crashes && !fault.is_departure();
    }
}

fn clock_ppm(kind: &PlannedKind) -> u32 {
    match kind {
        PlannedKind::ClockDrift { ppm, .. } => ppm.unsigned_abs(),
        PlannedKind::ClockJump { .. }
        | PlannedKind::ClockStrobe { .. }
        | PlannedKind::ClockFreeze { .. }
        | PlannedKind::Suspend => u32::MAX,
        _ => 0,
    }
}

/// Whether two faults may have affected the same node at the same time.
fn overlap(one: &FaultRecord, other: &FaultRecord) -> bool {
    let is_before = |first: &FaultRecord, second: &FaultRecord| {
        first.healed.zip(second.begun).is_some_and(|(healed, begun)| healed < begun)
    };
    let (Some(these), Some(those)) = (&one.resolved, &other.resolved) else { return true };
    let shares_node = these.nodes.iter().any(|node| those.nodes.contains(node));
    shares_node && !is_before(one, other) && !is_before(other, one)
}

/// Whether the fault affected the leader as observed when its targets were chosen. Without an
/// observed leader the answer is yes, because any node may have led.
fn hits_leader(fault: &FaultRecord) -> bool {
    let leader = fault.observed.as_ref().and_then(|roles| roles.leader());
    let (Some(leader), Some(resolved)) = (leader, &fault.resolved) else { return true };
    let is_leader = |node: &NodeId| *node == leader;
    resolved.nodes.iter().any(is_leader) || resolved.links.iter().any(|link| link.touches(leader))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{At, ClockKind, Fault, FaultId, Injection, Nanos};

    fn fault(family: FaultFamily, kind: PlannedKind, targets: Targets) -> PlannedFault {
        let lasts = Some(Nanos::from_secs(1));
        PlannedFault { id: FaultId(1), family, kind, targets, at: At::Time(Nanos::ZERO), lasts }
    }

    #[test]
    fn overlapping_drifts_of_a_node_add_up() {
        let drift = |node, (begun, healed)| {
            let kind = PlannedKind::ClockDrift { clock: ClockKind::Monotonic, ppm: 300 };
            let (id, nodes) = (FaultId(1), vec![NodeId(node)]);
            FaultRecord {
                resolved: Some(Fault { id, kind: kind.installed(), links: Vec::new(), nodes }),
                injection: Some(Injection::Installed(String::new())),
                begun: Some(Nanos(begun)),
                healed: Some(Nanos(healed)),
                ..FaultRecord::planned(fault(FaultFamily::Clock, kind, Targets::One))
            }
        };
        let ppm = |second| FaultProfile::recorded(&[drift(1, (1, 5)), second]).clock_ppm;
        assert_eq!(
            [drift(1, (4, 9)), drift(1, (6, 9)), drift(2, (4, 9))].map(ppm),
            [600, 300, 300]
        );
    }

    #[test]
    fn limits_depend_on_clocks_restarts_and_targets() {
        let drift = PlannedKind::ClockDrift { clock: ClockKind::Monotonic, ppm: -300 };
        let slow = FaultProfile::planned(&[fault(FaultFamily::Clock, drift, Targets::Follower)]);
        assert!(slow.keeps(FaultLimit::ClockPpm(300)) && !slow.keeps(FaultLimit::ClockPpm(299)));
        assert!(slow.keeps(FaultLimit::CrashesForGood) && slow.keeps(FaultLimit::SparesLeader));
        let killed = FaultProfile::planned(&[
            fault(FaultFamily::Kill, PlannedKind::Kill, Targets::One),
            fault(FaultFamily::Clock, PlannedKind::Suspend, Targets::Follower),
        ]);
        assert_eq!(killed.families, [FaultFamily::Kill, FaultFamily::Clock]);
        assert!(!killed.keeps(FaultLimit::CrashesForGood), "killed nodes restart");
        assert!(!killed.keeps(FaultLimit::SparesLeader), "the one node may be the leader");
        assert!(!killed.keeps(FaultLimit::ClockPpm(1_000_000)));
    }

    #[test]
    fn departures_are_crashes_for_good() {
        let mut leave = fault(FaultFamily::Membership, PlannedKind::Kill, Targets::One);
        leave.lasts = None;
        assert!(FaultProfile::planned(&[leave]).keeps(FaultLimit::CrashesForGood));
    }
}
