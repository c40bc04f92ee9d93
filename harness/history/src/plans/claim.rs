//! Consistency promises of a system, by the faults under which they hold.

use serde::{Deserialize, Serialize};

use crate::anomalies::{COPIES_DIFFER_IN_THE_END, FAILED_ASSERTION, LOST_ELEMENT};
use crate::assertions::{allowed_message, checker_of, identity};
use crate::properties::CONVERGED_SET;
use crate::{FaultFamily, FaultLimit, FaultProfile, Promise};

/// Promises of a system, each with the faults under which it holds. A run must keep the promise of
/// every level that covers all faults that took effect in the run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claim {
    /// The levels, strongest promise first.
    pub rungs: Vec<ClaimLevel>,
}

/// One level of a claim: a promise, and the faults under which it holds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClaimLevel {
    /// Faults under which the promise holds.
    pub faults: Vec<FaultFamily>,
    /// Limits of these faults. Beyond a limit the promise does not hold.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub limits: Vec<FaultLimit>,
    /// The promise.
    pub promise: Promise,
    /// Anomalies that these faults may cause although a stronger level excludes them, named as in
    /// findings: `lost write`, or `linearizable: lost write` for those of one checker. Reports list
    /// these anomalies as *expected*; every other violation is a bug.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub allows: Vec<String>,
    /// Further expected anomalies, which correct nodes show so often that they say nothing about a
    /// planted bug. Unlike those in `allows`, they stay expected when a bug is planted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub by_design: Vec<String>,
}

impl ClaimLevel {
    /// Creates a level without limits that allows no anomaly.
    pub const fn new(faults: Vec<FaultFamily>, promise: Promise) -> ClaimLevel {
        ClaimLevel {
            faults,
            limits: Vec::new(),
            promise,
            allows: Vec::new(),
            by_design: Vec::new(),
        }
    }

    /// Returns true if the promise holds under `faults`.
    pub fn covers(&self, faults: &FaultProfile) -> bool {
        faults.families.iter().all(|family| self.faults.contains(family))
            && self.limits.iter().all(|limit| faults.keeps(*limit))
    }

    /// Whether this level allows an anomaly that a checker found. A level that allows a cycle of
    /// transactions also allows its milder forms, which need the order of processes or real time.
    /// One that lets a set lose an element also lets single copies lack it.
    pub fn permits(&self, checker: &str, anomaly: &str) -> bool {
        let plain = match (checker, anomaly) {
            (CONVERGED_SET, COPIES_DIFFER_IN_THE_END) => LOST_ELEMENT,
            _ => anomaly.trim_end_matches("-process").trim_end_matches("-realtime"),
        };
        // A finding has only the beginning of a long message.
        let mut messages = self.allows.iter().filter_map(|it| allowed_message(it));
        [anomaly, plain].into_iter().any(|anomaly| {
            let of_checker = format!("{checker}: {anomaly}");
            let mut allowed = self.allows.iter().chain(&self.by_design);
            allowed.any(|allowed| *allowed == anomaly || *allowed == of_checker)
        }) || anomaly == FAILED_ASSERTION && messages.any(|it| checker_of(&identity(it)) == checker)
    }

    /// Text for reports, such as `linearizable under partition, kill`.
    pub fn describe(&self) -> String {
        let families = self.faults.iter().map(|family| family.as_str().to_owned());
        let limits = self.limits.iter().map(|limit| limit.describe());
        let under: Vec<String> = families.chain(limits).collect();
        let under = if under.is_empty() { "no faults".to_owned() } else { under.join(", ") };
        format!("{} under {under}", self.promise)
    }
}

impl Claim {
    /// Creates a claim with one promise that holds under these faults.
    pub fn one(faults: Vec<FaultFamily>, promise: Promise) -> Claim {
        Claim { rungs: vec![ClaimLevel::new(faults, promise)] }
    }

    /// Returns a claim in which every promise holds under every fault, and nothing is allowed.
    pub fn strict(self) -> Claim {
        let mut rungs: Vec<ClaimLevel> = Vec::new();
        for promise in self.rungs.iter().map(|rung| rung.promise) {
            if rungs.iter().all(|rung| rung.promise != promise) {
                rungs.push(ClaimLevel::new(FaultFamily::ALL.to_vec(), promise));
            }
        }
        Claim { rungs }
    }

    /// Returns the claim for a network that delays messages even without a fault. If the claim is
    /// about time, or packet faults may lose changes, all levels then expect the anomalies of
    /// packet faults.
    #[must_use]
    pub fn with_late_messages(self) -> Claim {
        self.expecting_packet_faults(Promise::is_about_time)
    }

    /// As [`Claim::with_late_messages`], for a network that loses packets. Its delays have no
    /// bound, so an election that takes a silent node for down also expects those anomalies.
    #[must_use]
    pub fn with_lost_packets(self) -> Claim {
        self.expecting_packet_faults(|first| first.is_about_time() || first == Promise::OneAtATime)
    }

    fn expecting_packet_faults(mut self, depends_on_delays: fn(Promise) -> bool) -> Claim {
        let of_packets = |rung: &ClaimLevel| rung.faults.contains(&FaultFamily::Packet);
        if let Some(at) = self.rungs.iter().position(of_packets)
            && (depends_on_delays(self.rungs[0].promise)
                || self.rungs[at].promise == Promise::NothingInvented)
        {
            let (stronger, rest) = self.rungs.split_at_mut(at);
            for rung in stronger {
                rung.allows.clone_from(&rest[0].allows);
                rung.by_design.clone_from(&rest[0].by_design);
            }
        }
        self
    }

    /// Returns the first level that covers all of `faults`.
    pub fn rung(&self, faults: &FaultProfile) -> Option<&ClaimLevel> {
        self.rungs.iter().find(|rung| rung.covers(faults))
    }

    /// Returns the promises that are checked after a run with these faults, in the order of the
    /// levels. These are all promises of the claim, except those that an earlier level guarantees:
    /// it covers the faults, allows no anomaly, and its promise [implies](Promise::implies) them.
    pub fn promises(&self, faults: &FaultProfile) -> Vec<Promise> {
        self.promises_by(faults, Promise::implies)
    }

    /// As [`Claim::promises`], with the caller's rule for which promise implies which.
    pub fn promises_by(
        &self,
        faults: &FaultProfile,
        implies: impl Fn(Promise, Promise) -> bool,
    ) -> Vec<Promise> {
        let mut promises: Vec<Promise> = Vec::new();
        for (place, level) in self.rungs.iter().enumerate() {
            // An allowed anomaly may hide a violation of the weaker promise.
            let guarantees = |earlier: &ClaimLevel| {
                earlier.covers(faults)
                    && earlier.allows.is_empty()
                    && implies(earlier.promise, level.promise)
            };
            if !promises.contains(&level.promise) && !self.rungs[..place].iter().any(guarantees) {
                promises.push(level.promise);
            }
        }
        promises
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn under(families: &[FaultFamily]) -> FaultProfile {
        FaultProfile { families: families.to_vec(), ..FaultProfile::default() }
    }

    #[test]
    fn a_run_is_judged_by_its_level_and_stronger_ones() {
        let mut claim = Claim::one(vec![FaultFamily::Kill], Promise::Linearizable);
        claim.rungs.push(ClaimLevel {
            allows: vec!["stale read".into()],
            ..ClaimLevel::new(vec![FaultFamily::Kill, FaultFamily::Partition], Promise::AtLeastOnce)
        });
        let strong = vec![Promise::Linearizable];
        let both = vec![Promise::Linearizable, Promise::AtLeastOnce];
        assert_eq!(claim.promises(&under(&[])), strong);
        assert_eq!(claim.promises(&under(&[FaultFamily::Kill])), strong);
        assert_eq!(claim.promises(&under(&[FaultFamily::Partition])), both);
        assert_eq!(claim.promises(&under(&[FaultFamily::DiskLoss])), both);
    }

    #[test]
    fn the_number_of_leaders_does_not_imply_agreement_in_the_end() {
        let mut claim = Claim::one(vec![FaultFamily::Kill], Promise::OneAtATime);
        let both = vec![FaultFamily::Kill, FaultFamily::Partition];
        claim.rungs.push(ClaimLevel::new(both.clone(), Promise::Convergent));
        claim.rungs.push(ClaimLevel::new(both, Promise::AtLeastOnce));
        let promises = vec![Promise::OneAtATime, Promise::Convergent, Promise::AtLeastOnce];
        assert_eq!(claim.promises(&under(&[FaultFamily::Kill])), promises);
        assert_eq!(claim.promises(&under(&[FaultFamily::Partition])), promises);
    }

    #[test]
    fn a_strict_claim_requires_the_strongest_promise() {
        let mut claim = Claim::one(vec![FaultFamily::Kill], Promise::Linearizable);
        claim.rungs.push(ClaimLevel::new(vec![FaultFamily::Partition], Promise::NothingInvented));
        let strict = claim.strict();
        let faults = under(&[FaultFamily::Partition, FaultFamily::DiskLoss]);
        assert_eq!(strict.promises(&faults), [Promise::Linearizable]);
        assert!(strict.rung(&faults).is_some());
    }

    #[test]
    fn a_promise_about_time_does_not_replace_one_about_data() {
        let both = [Promise::NonBlocking, Promise::Serializable];
        let mut claim = Claim::one(Vec::new(), both[0]);
        claim.rungs.push(ClaimLevel::new(vec![FaultFamily::Kill], both[1]));
        claim.rungs.push(ClaimLevel::new(FaultFamily::ALL.to_vec(), Promise::NothingInvented));
        assert_eq!(claim.promises(&under(&[])), both);
        assert_eq!(claim.strict().promises(&under(&[FaultFamily::DiskLoss])), both);
    }

    #[test]
    fn late_messages_excuse_promises_about_time() {
        let permits = |promise| {
            let mut claim = Claim::one(Vec::new(), promise);
            claim.rungs.push(ClaimLevel::new(vec![FaultFamily::Packet], Promise::NothingLost));
            claim.rungs[1].allows = vec!["late".into()];
            claim.with_late_messages().rungs[0].permits("any", "late")
        };
        assert!(permits(Promise::NonBlocking) && !permits(Promise::Linearizable));
    }

    #[test]
    fn only_lost_packets_excuse_two_leaders() {
        let claim = |faults| {
            let mut claim = Claim::one(faults, Promise::OneAtATime);
            claim.rungs.push(ClaimLevel::new(FaultFamily::ALL.to_vec(), Promise::OnePerEpoch));
            claim.rungs[1].allows = vec!["two leaders".into()];
            claim
        };
        let permits = |claim: Claim| claim.rungs[0].permits("any", "two leaders");
        assert!(permits(claim(vec![FaultFamily::Kill]).with_lost_packets()));
        assert!(!permits(claim(vec![FaultFamily::Kill]).with_late_messages()));
        assert!(!permits(claim(vec![FaultFamily::Packet]).with_lost_packets()));
    }

    #[test]
    fn late_messages_excuse_lost_but_not_invented_changes() {
        let mut claim = Claim::one(Vec::new(), Promise::Linearizable);
        claim.rungs.push(ClaimLevel::new(vec![FaultFamily::Packet], Promise::NothingInvented));
        claim.rungs[1].allows = vec!["stale read".into()];
        assert_eq!(claim.promises(&under(&[])), [Promise::Linearizable]);
        let late = claim.with_late_messages();
        assert!(late.rungs[0].permits("linearizable", "stale read"));
        assert_eq!(late.promises(&under(&[])), [Promise::Linearizable, Promise::NothingInvented]);
    }

    #[test]
    fn a_level_can_allow_an_anomaly_of_one_checker() {
        let mut level = ClaimLevel::new(Vec::new(), Promise::NothingInvented);
        level.allows = vec!["stale read".into(), "linearizable: value from nowhere".into()];
        assert!(level.permits("linearizable", "stale read") && level.permits("any", "stale read"));
        assert!(level.permits("linearizable", "value from nowhere"));
        assert!(!level.permits("nothing-invented", "value from nowhere"));
    }

    #[test]
    fn a_level_covers_only_faults_within_its_limits() {
        let mut claim = Claim::one(vec![FaultFamily::Clock], Promise::Linearizable);
        claim.rungs[0].limits = vec![FaultLimit::ClockPpm(500)];
        claim.rungs.push(ClaimLevel::new(vec![FaultFamily::Clock], Promise::NothingLost));
        let clocks = |clock_ppm| FaultProfile { clock_ppm, ..under(&[FaultFamily::Clock]) };
        let promise = |faults| claim.rung(&faults).map(|rung| rung.promise);
        assert_eq!(promise(clocks(500)), Some(Promise::Linearizable));
        assert_eq!(promise(clocks(501)), Some(Promise::NothingLost));
        assert_eq!(claim.rungs[0].describe(), "linearizable under clock, clocks within 500 ppm");
    }
}
