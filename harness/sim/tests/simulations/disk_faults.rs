//! Complete runs under disk faults: Raft survives the faults within its claim. Effective faults
//! outside the claim appear in the run's summary.

use tribunal_history::{FaultFamily, FaultRecord, NodeEvent, NodeState, Promise};
use tribunal_sampling::sample;
use tribunal_sim::{Conditions, Transport};

use crate::rig::{Outcome, Trial, assert_clean, run};

const SURVIVABLE: &[&str] = &[
    "disk",
    "disk:fsync-fails",
    "disk:write-error",
    "disk:read-error",
    "disk:no-space",
    "disk:slow",
    "disk:rot",
];
const OUTSIDE_CLAIM: &[&str] = &[
    "disk:lying-sync",
    "disk:lost-write",
    "disk:misdirected-write",
    "disk:stale-read",
    "disk:rollback",
];

fn trial_under(nemesis: &'static str, seed: u64) -> Trial {
    Trial { nemesis, secs: 40, ..Trial::new(seed) }
}

fn count_effective(outcome: &Outcome) -> usize {
    outcome.simulated.record.faults.iter().filter(|fault| fault.is_effective()).count()
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_raft_survives_disk_faults_within_its_claim() {
    for nemesis in SURVIVABLE {
        let mut triggered = 0;
        for seed in 0..sample(4) {
            let trial = trial_under(nemesis, seed);
            let outcome = run(&trial);
            assert_clean(&trial, &outcome);
            assert_eq!(outcome.summary.effective.families, [FaultFamily::Disk]);
            triggered += count_effective(&outcome);
        }
        assert!(triggered >= sample(12), "{nemesis} had an effect only {triggered} times");
    }
}

#[test]
fn raft_survives_disk_faults_with_all_other_faults() {
    for seed in 0..sample(4) {
        let nemesis = "partition,kill,pause,clock,power,packet,disk";
        // Datagrams, because a stream hides duplicated and reordered packets.
        let conditions = Conditions::LOCAL.with_transport(Transport::Datagram);
        let trial = Trial { secs: 120, conditions, ..trial_under(nemesis, seed) };
        assert_clean(&trial, &run(&trial));
    }
}

/// The node stops because of the disk error and stays down until the heal. The run does not report
/// this as an unexpected exit.
#[test]
fn a_node_stopped_by_its_disk_restarts_after_the_heal() {
    let outcome = run(&trial_under("disk:fsync-fails", 1));
    let record = &outcome.simulated.record;
    let stopped = record.node_events.iter().filter_map(|event| match event {
        NodeEvent::State { time, node, state: NodeState::Down, asked, detail } => {
            assert!(asked, "{detail}");
            Some((*time, *node))
        }
        _ => None,
    });
    let mut count = 0;
    for (time, node) in stopped {
        count += 1;
        let covers = |fault: &&FaultRecord| {
            fault.installed.is_some_and(|installed| installed <= time)
                && fault.healed.is_some_and(|healed| healed >= time)
        };
        let fault = record.faults.iter().find(covers).expect("a fault stopped it");
        let up = record.node_events.iter().find_map(|event| match event {
            NodeEvent::State { time: at, node: who, state: NodeState::Running, .. }
                if *who == node && *at > time =>
            {
                Some(*at)
            }
            _ => None,
        });
        let lasts = fault.planned.lasts.unwrap();
        assert!(up.is_some_and(|up| up >= fault.installed.unwrap() + lasts), "{fault:?}");
    }
    assert!(count > 0);
}

/// Under these faults, Raft promises only that no value is invented.
#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_disk_loss_weakens_the_claim_of_raft() {
    let claim = tribunal_systems::find("raft").unwrap().claim();
    for nemesis in OUTSIDE_CLAIM {
        let mut triggered = 0;
        for seed in 0..sample(6) {
            let outcome = run(&trial_under(nemesis, seed));
            assert_eq!(outcome.simulated.problem, None);
            let effective = &outcome.summary.effective;
            if !effective.families.is_empty() {
                assert_eq!(effective.families, [FaultFamily::DiskLoss]);
                let promise = claim.rung(effective).map(|rung| rung.promise);
                assert_eq!(promise, Some(Promise::NothingInvented));
                triggered += 1;
            }
        }
        assert!(triggered >= sample(3), "{nemesis} had an effect only in {triggered} runs");
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_equal_seeds_give_equal_disks() {
    for nemesis in SURVIVABLE.iter().chain(OUTSIDE_CLAIM) {
        let trace = |seed| run(&Trial { secs: 20, ..trial_under(nemesis, seed) }).simulated.trace;
        assert_eq!(trace(3), trace(3), "{nemesis}");
    }
}
