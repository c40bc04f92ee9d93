//! Decides whether a planted bug has caused the violation of a simulation.
//!
//! `run` blames such a bug also for anomalies that the claim allows. A hunt goes to the limits of
//! the claim, where correct nodes show these too, so it would soon "find" any bug.

use std::sync::atomic::AtomicU32;

use tribunal_history::properties::INVARIANTS;
use tribunal_history::{BugSet, Status};

use crate::one_run::plan::PreparedTest;
use crate::one_run::run::{SimSummary, sim_summary};

/// Number of further seeds with which correct nodes must not show the anomaly.
const SEEDS: u64 = 40;
/// Number of these with which the bug must show it. Without an effect of the bug, that happens in
/// less than one of a thousand comparisons.
const SHOWN_MIN: u64 = 10;

/// The summary of a failed run as an ordinary system would get it, if its planted bugs are not to
/// blame.
pub(super) fn acquitted(planted: &PreparedTest, interrupts: &AtomicU32) -> Option<SimSummary> {
    if planted.plan.bugs.is_empty() {
        return None;
    }
    let mut blind = PreparedTest { is_blind: true, ..planted.clone() };
    blind.fitting.timeline = None;
    let summary = sim_summary(&blind, false, interrupts);
    if summary.status == Status::Invalid {
        return None;
    }
    let mut correct = blind.clone();
    correct.plan.bugs = BugSet::default();
    let mut kinds = summary.expected.clone();
    let mut shown = Vec::new();
    for number in 0..=SEEDS {
        let usual = sim_summary(&correct, false, interrupts).expected;
        // The first violated invariant hides the others, and any change of timing can swap them.
        let hides = usual.iter().any(|it| it.checker == INVARIANTS);
        kinds.retain(|kind| !(usual.contains(kind) || hides && kind.checker == INVARIANTS));
        if number > 0 && !kinds.is_empty() {
            shown.push(sim_summary(&blind, false, interrupts).expected);
        }
        // Half of the needed rate ends most hopeless comparisons early.
        let least = if number == SEEDS { SHOWN_MIN } else { number * SHOWN_MIN / SEEDS / 2 };
        kinds.retain(|kind| shown.iter().filter(|it| it.contains(kind)).count() as u64 >= least);
        if kinds.is_empty() {
            return Some(summary);
        }
        blind.plan.seed = planted.plan.seed.child_at("blame", number);
        correct.plan.seed = blind.plan.seed;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::one_run::context::Context;
    use crate::one_run::plan::prepare;
    use crate::one_run::settings::Settings;

    /// Whether the bug is blamed for one of the first four failed runs with these flags.
    fn is_blamed(flags: &str) -> bool {
        let (context, interrupts) = (Context::new("store".as_ref()), &AtomicU32::new(0));
        let tests = (1..200).map(|seed| {
            let flags = format!("{flags} --cluster sim --nodes 3 --rate 100 --seed {seed}");
            let words: Vec<String> = flags.split(' ').map(str::to_owned).collect();
            prepare(&Settings::of_words(&words).unwrap(), &context).unwrap()
        });
        let mut failed =
            tests.filter(|it| sim_summary(it, false, interrupts).status == Status::Invalid);
        (0..4).any(|_| acquitted(&failed.next().unwrap(), interrupts).is_none())
    }

    #[test]
    fn a_bug_is_not_blamed_for_what_correct_nodes_do_too() {
        // This bug needs a failed sync.
        let flags = "--system primary-backup-async --bug wal.warm_restart --nemesis isolate-leader";
        assert!(!is_blamed(flags));
    }

    #[test]
    fn a_bug_is_blamed_for_a_violation_of_the_claim() {
        assert!(is_blamed("--bug read.local_leader --nemesis isolate-leader"));
    }

    #[test]
    #[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
    fn long_test_a_bug_is_blamed_for_an_allowed_anomaly_that_only_it_causes() {
        let flags = "--system gossip --bug crdt.reuse_replica_id --workload g-set --nemesis wipe";
        assert!(is_blamed(&format!("{flags} --time-limit 4s")));
    }
}
