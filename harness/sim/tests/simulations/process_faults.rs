//! Nodes that crash at chosen operations, restart in turn, or restart with another node's disk.

use tribunal_history::{
    At, DiskFault, FaultFamily, FaultId, FaultKind, FileSystem, Nanos, NodeId, PlannedFault,
    PlannedKind, Promise, Schedule, Seed, Targets, Verdict,
};
use tribunal_nemesis::{GenerateOptions, generate};
use tribunal_sampling::sample;

use crate::rig::{Outcome, Trial, assert_clean, run};

const ACK_BEFORE_FSYNC: Option<&str> = Some("wal.ack_before_fsync");

fn trial_under(nemesis: &'static str, seed: u64) -> Trial {
    Trial { nemesis, secs: 30, ..Trial::new(seed) }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_runs_are_clean_under_each_process_fault() {
    for (nemesis, family) in [
        ("rolling-restart", FaultFamily::Kill),
        ("crash-at-write", FaultFamily::Power),
        ("crash-at-sync", FaultFamily::Power),
        ("crash-at-send", FaultFamily::Power),
        ("swap-disks", FaultFamily::Disk),
    ] {
        for seed in 0..sample(6) {
            let trial = trial_under(nemesis, seed);
            let outcome = run(&trial);
            assert_clean(&trial, &outcome);
            assert_eq!(outcome.summary.effective.families, [family], "{nemesis}");
        }
    }
}

#[test]
fn a_rolling_restart_visits_the_nodes_in_turn() {
    let outcome = run(&trial_under("rolling-restart", 1));
    let faults = &outcome.simulated.record.faults;
    let nodes: Vec<u16> =
        faults.iter().map(|fault| fault.resolved.as_ref().unwrap().nodes[0].0).collect();
    assert!(nodes.len() >= 10, "{nodes:?}");
    assert!((1..=5).cycle().zip(&nodes).all(|(wanted, node)| wanted == *node), "{nodes:?}");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_crashes_at_syncs_reveal_early_acknowledgements() {
    let found = (0..12).filter(|seed| {
        let outcome = run(&Trial { bug: ACK_BEFORE_FSYNC, ..trial_under("crash-at-sync", *seed) });
        outcome.verdict == Verdict::Invalid || outcome.simulated.violation.is_some()
    });
    let found = found.count();
    assert!(found >= 1, "in {found} of 12 runs");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_failed_syncs_reveal_early_acknowledgements() {
    let planned = |number: u32| PlannedFault {
        id: FaultId(number),
        family: FaultFamily::Disk,
        kind: PlannedKind::Disk(DiskFault::SyncError {
            file_system: FileSystem::Ext4,
            again: false,
            skip: 0,
        }),
        targets: Targets::MajorityWithLeader,
        at: At::Time(Nanos::from_secs(u64::from(number) * 4)),
        lasts: Some(Nanos::from_millis(1_500)),
    };
    let schedule = Some(Schedule::new((0..7).map(planned).collect()));
    for (bug, least, max_count) in [(None, 0, 0), (ACK_BEFORE_FSYNC, 1, 8)] {
        let found = (0..8).filter(|seed| {
            let schedule = schedule.clone();
            let outcome = run(&Trial { bug, schedule, ..trial_under("disk:fsync-fails", *seed) });
            assert_eq!(outcome.summary.effective.families, [FaultFamily::Disk]);
            outcome.verdict == Verdict::Invalid || outcome.simulated.violation.is_some()
        });
        let found = found.count();
        assert!((least..=max_count).contains(&found), "{bug:?} in {found} of 8 runs");
    }
}

/// After a warm restart, the page cache contains data that the device does not have. The node
/// acknowledges this data, and a later power cut loses it.
#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_warm_restart_after_a_failed_sync_is_found() {
    let found = (0..12).filter(|seed| {
        let bug = Some("wal.warm_restart");
        let outcome = run(&Trial { bug, ..trial_under("disk:fsync-fails", *seed) });
        outcome.verdict == Verdict::Invalid || outcome.simulated.violation.is_some()
    });
    let found = found.count();
    assert!(found >= 6, "in {found} of 12 runs");
}

/// A wiped node has lost its vote and its log but still acts as a member. Raft then
/// promises only that no value is invented.
#[test]
fn a_wiped_node_can_lose_committed_entries() {
    let claim = tribunal_systems::find("raft").unwrap().claim();
    let nemesis = "wipe,partition,restart-storm";
    let spec = nemesis.parse().unwrap();
    let options = GenerateOptions { overlap: true, ..GenerateOptions::default() };
    let mut broken = 0;
    for seed in 0..sample(12) {
        let schedule = Some(generate(&spec, Seed(seed), Nanos::from_secs(60), &options));
        let trial = Trial { secs: 60, nodes: 3, schedule, ..trial_under(nemesis, seed) };
        let outcome = run(&trial);
        assert_eq!(outcome.simulated.problem, None);
        assert!(outcome.summary.effective.families.contains(&FaultFamily::DiskLoss));
        let promise = claim.rung(&outcome.summary.effective).map(|rung| rung.promise);
        assert_eq!(promise, Some(Promise::NothingInvented));
        broken += usize::from(outcome.simulated.violation.is_some());
        let wiped = outcome.simulated.record.faults.iter().filter(|fault| {
            let kind = fault.resolved.as_ref().map(|fault| fault.kind);
            matches!(kind, Some(FaultKind::Disk(_))) && fault.is_effective()
        });
        assert!(wiped.count() >= 1);
    }
    assert!(broken > 0, "no run had two votes in a term or lost a committed entry");
}

#[test]
fn equal_seeds_give_equal_runs() {
    for nemesis in ["crash-at-write", "crash-at-sync", "crash-at-send", "swap-disks", "wipe"] {
        let trace = |seed| run(&Trial { secs: 20, ..trial_under(nemesis, seed) }).simulated.trace;
        assert_eq!(trace(3), trace(3), "{nemesis}");
    }
}

/// A swap must not lose the planned crashes of a node, and every crashed node must restart.
#[test]
fn planned_crashes_survive_a_disk_swap() {
    let spec = "crash-at-write,crash-at-sync,swap-disks".parse().expect("known names");
    for seed in 0..sample(60) {
        let interval = Some(Nanos::from_millis(500));
        let options = GenerateOptions { overlap: true, interval, ..GenerateOptions::default() };
        let load = Nanos::from_secs(10);
        let schedule = Some(generate(&spec, Seed(seed), load, &options));
        let trial = Trial { secs: 10, schedule, ..trial_under("crash-at-write", seed) };
        let Outcome { simulated, summary, .. } = run(&trial);
        assert_eq!(simulated.violation, None, "{seed}");
        let recovered = summary.gates.iter().find(|it| it.name.starts_with("every node ok"));
        let recovered = recovered.expect("it is asked");
        assert_eq!(recovered.passed, Some(true), "seed {seed}: {}", recovered.figure);
    }
}

/// Run in which this fault hits n1 while it starts again after a kill.
fn hit_while_starting(kind: PlannedKind) -> Outcome {
    let planned = |id, kind: PlannedKind, at| PlannedFault {
        id: FaultId(id),
        family: tribunal_nemesis::family_of(&kind),
        kind,
        targets: Targets::Nodes(vec![NodeId(1)]),
        at: At::Time(Nanos::from_millis(at)),
        lasts: Some(Nanos::from_secs(1)),
    };
    let faults = vec![planned(1, PlannedKind::Kill, 1_000), planned(2, kind, 2_002)];
    run(&Trial { schedule: Some(Schedule::new(faults)), ..Trial::new(1) })
}

#[test]
fn a_second_kill_ends_the_heal_of_the_first() {
    let faults = hit_while_starting(PlannedKind::Kill).simulated.record.faults;
    assert_eq!(faults[0].healed, faults[1].installed);
}

#[test]
fn a_pause_of_a_starting_node_is_recorded() {
    let record = hit_while_starting(PlannedKind::Pause).simulated.record;
    assert!(record.faults[1].installed < record.faults[0].healed, "n1 was starting");
    assert!(record.faults[1].is_effective());
    assert!(format!("{:?}", record.node_events).contains("Paused"));
}
