//! Single-decree Paxos in the simulator: correct nodes agree under all faults of the claim, lost
//! disks cause only expected violations, and every planted bug is found with the options that its
//! description lists.

use std::collections::BTreeSet;

use tribunal_history::{BugInfo, CoverageMark, Nanos, Seed, Verdict};
use tribunal_nemesis::{GenerateOptions, Medium, generate};
use tribunal_nodes::Config;
use tribunal_systems::{System, find};

use crate::rig::{Trial, assert_clean, judged, network, run};

/// Nemeses that Paxos claims to survive.
const CLAIMED: [&str; 10] = [
    "partition,kill",
    "restart-storm",
    "partition:majorities-ring",
    "pause,client-cut",
    "clock:jump,clock:drift",
    "power-majority",
    "crash-at-send",
    "packet",
    "disk",
    "membership",
];

fn paxos(seed: u64) -> Trial {
    Trial { system: "paxos", workload: "consensus", ..Trial::new(seed) }
}

fn system() -> &'static System {
    find("paxos").expect("a known system")
}

fn compacting(config: &mut Config) {
    config.compact_entries = 24;
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_correct_nodes_agree_under_every_claimed_fault() {
    let mut marks = BTreeSet::new();
    let networks = [
        network(&[]),
        network(&["delay=jitter", "transport=datagram", "loss-ppm=100000"]),
        network(&["delay=tail"]),
    ];
    for (number, nemesis) in CLAIMED.into_iter().enumerate() {
        for seed in 0..30 {
            let nodes = [3, 5, 3, 4, 9, 2][seed as usize % 6];
            let conditions = networks[(seed as usize + number) % networks.len()];
            let config = if seed % 2 == 0 { compacting } else { |_: &mut Config| {} };
            let trial = Trial { nodes, nemesis, conditions, config, secs: 8, ..paxos(seed) };
            let outcome = run(&trial);
            let name = format!("{nodes} nodes, {nemesis}, seed {seed}");
            assert_eq!(outcome.simulated.problem, None, "{name}");
            assert_eq!(outcome.simulated.violation, None, "{name}");
            assert_ne!(outcome.verdict, Verdict::Invalid, "{name}: {:?}", outcome.findings);
            assert_eq!(judged(&trial, &outcome).verdict, Verdict::Valid, "{name}");
            assert!(outcome.summary.unserved.is_empty(), "{name} does not recover");
            assert!(outcome.summary.counts.ok > 100, "{name}: {:?}", outcome.summary.counts);
            marks.extend(outcome.simulated.marks);
        }
    }
    let missed: Vec<&CoverageMark> =
        system().marks().iter().filter(|mark| !marks.contains(mark)).collect();
    assert!(missed.is_empty(), "never reached {missed:?}");
}

#[test]
fn runs_with_default_options_pass_every_gate() {
    for seed in 0..10 {
        let trial = paxos(seed);
        assert_clean(&trial, &run(&trial));
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_the_listed_options_find_every_bug() {
    // `list bugs` gives a search with `explore` for this bug.
    let bugs = system().bugs().iter().filter(|bug| bug.name != "paxos.no_persist_promise");
    for BugInfo { name, nemesis, workload, options, .. } in bugs {
        let trial = |bug, seed| Trial {
            bug,
            nemesis,
            workload,
            conditions: network(options),
            ..paxos(seed)
        };
        let is_found = |seed: &u64| {
            let trial = trial(Some(*name), *seed);
            let outcome = run(&trial);
            outcome.simulated.violation.is_some()
                || judged(&trial, &outcome).verdict == Verdict::Invalid
        };
        let found = (0..100).find(is_found);
        let found = found.unwrap_or_else(|| panic!("{name} is not found in 100 seeds"));
        println!("{name} with seed {found}");
        let trial = trial(None, found);
        let outcome = run(&trial);
        assert_eq!(outcome.simulated.violation, None, "{name}");
        assert_eq!(judged(&trial, &outcome).verdict, Verdict::Valid, "{name}");
    }
}

/// A wiped node forgets its vote, and a partition hides the votes of others.
#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_lost_disks_cause_expected_violations_only() {
    let (mut anomalies, nemesis) = (BTreeSet::new(), "partition,wipe");
    let options =
        GenerateOptions { medium: Medium::Packets, overlap: true, ..GenerateOptions::default() };
    for seed in 0..60 {
        let limit = Nanos::from_secs(15);
        let spec = nemesis.parse().expect("known nemeses");
        let schedule = Some(generate(&spec, Seed(seed), limit, &options));
        let trial = Trial { nemesis, schedule, nodes: 3, secs: 15, ..paxos(seed) };
        let outcome = run(&trial);
        let judgement = judged(&trial, &outcome);
        assert_ne!(judgement.verdict, Verdict::Invalid, "seed {seed}: {:?}", judgement.findings);
        anomalies.extend(judgement.expected.into_iter().map(|expected| expected.finding.anomaly));
    }
    let classic = ["two values decided", "lost write"];
    assert!(classic.iter().any(|anomaly| anomalies.contains(*anomaly)), "{anomalies:?}");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_other_protocols_serve_the_workload() {
    for (system, nodes) in [("raft", 5), ("multi-paxos", 5), ("multi-raft", 5), ("single", 1)] {
        for seed in 0..4 {
            let nemesis = if nodes == 1 { "kill" } else { "partition,kill" };
            let trial = Trial { system, nodes, nemesis, ..paxos(seed) };
            assert_clean(&trial, &run(&trial));
        }
    }
}
