//! Systems that are faulty by design: each of their runs shows a violation, even without faults.

use std::collections::BTreeSet;

use tribunal_history::Verdict;
use tribunal_nodes::CORES;

use crate::rig::{Trial, judged, run};

/// Seeds for each system.
const SEEDS: u64 = 5;

/// Names of the anomalies and of the violated invariant in a run without faults.
fn violations(system: &'static str, workload: &'static str, seed: u64) -> BTreeSet<String> {
    let trial = Trial { system, workload, nodes: 3, nemesis: "none", secs: 5, ..Trial::new(seed) };
    let outcome = run(&trial);
    assert_eq!(outcome.simulated.problem, None, "{system}, seed {seed}");
    let judgement = judged(&trial, &outcome);
    let findings = judgement.findings.into_iter();
    let invalid = findings.filter(|finding| finding.verdict == Verdict::Invalid);
    let invariant = outcome.simulated.violation.map(|it| it.invariant.as_str().to_owned());
    invalid.map(|finding| finding.anomaly).chain(invariant).collect()
}

fn assert_violates(system: &'static str, workload: &'static str, expected: &[&str]) {
    for seed in 0..SEEDS {
        let found = violations(system, workload, seed);
        println!("{system}, {workload}, seed {seed}: {found:?}");
        let is_expected = expected.iter().any(|anomaly| found.contains(*anomaly));
        assert!(is_expected, "{system}, {workload}, seed {seed}: {found:?}");
    }
}

#[test]
fn both_programs_called_paxos_decide_two_values() {
    for system in ["as-printed/paxos-a", "as-printed/paxos-b"] {
        assert_violates(system, "consensus", &["two values decided"]);
    }
}

#[test]
fn the_program_called_raft_shows_old_values() {
    for workload in ["register", "kv-append"] {
        assert_violates(
            "as-printed/raft-a",
            workload,
            &["stale read", "lost write", "lost update"],
        );
    }
}

#[test]
fn the_counter_that_asks_no_other_node_is_too_low() {
    assert_violates("as-printed/counter", "counter", &["count too low"]);
}

#[test]
fn every_system_faulty_by_design_says_so() {
    let faulty: Vec<_> = CORES.iter().filter(|core| core.is_faulty_by_design()).collect();
    assert_eq!(faulty.len(), 4);
    assert!(faulty.iter().all(|core| core.about.starts_with("faulty by design")));
}
