//! Primary-backup replication in the simulator. The variants that replicate synchronously and
//! promote only complete copies lose nothing under the faults that they claim to survive; the other
//! variants lose acknowledged writes, as expected.

use std::collections::BTreeSet;

use tribunal_history::{CoverageMark, Nanos, Seed, Verdict};
use tribunal_nemesis::{GenerateOptions, Medium, generate};
use tribunal_nodes::Config;
use tribunal_systems::find;

use crate::rig::{Trial, judged, network, run};

/// Nemeses under which the systems may lose no acknowledged write.
const CLAIMED: [&str; 11] = [
    "partition,kill,pause,clock,power,packet,lose-reply",
    "isolate-leader",
    "leader-kill-cycle",
    "partition,kill",
    "restart-storm",
    "partition:majorities-ring",
    "pause,client-cut",
    "clock:jump,clock:drift",
    "power-majority",
    "crash-at-send,partition",
    "disk,packet",
];

/// Networks of the runs, as options on the command line.
const NETWORKS: [&[&str]; 3] =
    [&[], &["delay=jitter", "transport=datagram", "loss-ppm=100000"], &["delay=tail"]];

/// Frequent compaction, snapshots in many chunks and few sessions.
fn compacting(config: &mut Config) {
    config.compact_entries = 24;
    config.chunk_bytes = 200;
    config.batch_entries = 8;
    config.sessions = 12;
}

fn trial(system: &'static str, nemesis: &'static str, seed: u64) -> Trial {
    let (secs, spec) = (9, nemesis.parse().expect("known nemeses"));
    let options =
        GenerateOptions { medium: Medium::Packets, overlap: true, ..GenerateOptions::default() };
    Trial {
        system,
        nemesis,
        secs,
        nodes: [3, 5, 3, 4][seed as usize % 4],
        rate: 100,
        config: if seed.is_multiple_of(2) { compacting } else { |_| {} },
        conditions: network(NETWORKS[seed as usize % NETWORKS.len()]),
        schedule: Some(generate(&spec, Seed(seed), Nanos::from_secs(secs), &options)),
        ..Trial::new(seed)
    }
}

fn assert_loses_nothing(system: &'static str) {
    let mut marks = BTreeSet::new();
    for nemesis in CLAIMED {
        let mut ok = 0;
        for seed in 0..12 {
            let outcome = run(&trial(system, nemesis, seed));
            let name = format!("{system}, {nemesis}, seed {seed}");
            assert_eq!(outcome.simulated.problem, None, "{name}");
            assert_eq!(outcome.simulated.violation, None, "{name}");
            assert_ne!(outcome.verdict, Verdict::Invalid, "{name}: {:?}", outcome.findings);
            assert!(outcome.summary.unserved.is_empty(), "{name} does not recover");
            ok += outcome.summary.counts.ok;
            marks.extend(outcome.simulated.marks);
        }
        assert!(ok > 1_000, "{system}, {nemesis}: {ok} operations ended ok");
    }
    let known = find(system).expect("a known system").marks();
    let missed: Vec<&CoverageMark> = known.iter().filter(|mark| !marks.contains(mark)).collect();
    assert!(missed.is_empty(), "{system} never reached {missed:?}");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_view_manager_promotes_only_complete_copies() {
    assert_loses_nothing("primary-backup");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_an_elected_primary_takes_the_newest_log() {
    assert_loses_nothing("primary-backup-elected");
}

fn assert_losses_are_expected(system: &'static str, nemeses: &[&'static str]) {
    let mut anomalies = BTreeSet::new();
    for nemesis in nemeses {
        for seed in 0..20 {
            let trial = trial(system, nemesis, seed);
            let outcome = run(&trial);
            let judgement = judged(&trial, &outcome);
            let name = format!("{system}, {nemesis}, seed {seed}");
            assert_eq!(outcome.simulated.violation, None, "{name}");
            assert_ne!(judgement.verdict, Verdict::Invalid, "{name}: {:?}", judgement.findings);
            anomalies.extend(judgement.expected.into_iter().map(|it| it.finding.anomaly));
        }
    }
    assert!(anomalies.contains("lost update"), "{system}: {anomalies:?}");
}

#[test]
fn an_asynchronous_primary_loses_acknowledged_changes() {
    assert_losses_are_expected("primary-backup-async", &["isolate-leader", "partition,kill"]);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_the_server_with_the_highest_id_may_lack_changes() {
    let nemeses = ["isolate-leader", "leader-kill-cycle", "partition,kill"];
    assert_losses_are_expected("primary-backup-bully", &nemeses);
}

#[test]
fn all_forms_are_linearizable_while_servers_work() {
    for system in
        ["primary-backup", "primary-backup-async", "primary-backup-bully", "primary-backup-elected"]
    {
        for seed in 0..8 {
            let trial = trial(system, ["lose-reply", "client-cut"][seed as usize % 2], seed);
            let outcome = run(&trial);
            assert_eq!(outcome.simulated.violation, None, "{system}, seed {seed}");
            assert_eq!(outcome.verdict, Verdict::Valid, "{system}, seed {seed}");
        }
    }
}
