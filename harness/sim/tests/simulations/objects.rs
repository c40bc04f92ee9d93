//! Every protocol serves every workload under faults.

use tribunal_history::{Object, Verdict};
use tribunal_sampling::sample;
use tribunal_workloads::WORKLOADS;

use crate::rig::{Trial, assert_clean, judged, run};

fn assert_every_workload_is_clean(system: &'static str, nodes: u16, nemesis: &'static str) {
    let objects = tribunal_systems::find(system).unwrap().objects;
    // These systems have no failure detectors, and only the operations of their objects.
    let workloads =
        WORKLOADS.iter().filter(|it| !it.judges_detectors() && !it.extends_its_object());
    for workload in workloads.filter(|workload| objects.contains(&workload.object)) {
        // Several workloads share this object.
        let seeds = if workload.object == Object::MultiRegister { 1 } else { 2 };
        for seed in 0..sample(seeds) {
            let workload = workload.name;
            let trial = Trial { system, nodes, workload, nemesis, ..Trial::new(seed) };
            assert_clean(&trial, &run(&trial));
        }
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_raft_serves_every_workload() {
    assert_every_workload_is_clean("raft", 5, "partition,kill");
    assert_every_workload_is_clean("raft", 3, "power,clock");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_multi_paxos_serves_every_workload() {
    assert_every_workload_is_clean("multi-paxos", 5, "partition,kill");
    assert_every_workload_is_clean("multi-paxos", 3, "power,clock");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_several_raft_groups_serve_every_workload() {
    assert_every_workload_is_clean("multi-raft", 5, "partition,kill");
    assert_every_workload_is_clean("multi-raft", 3, "power,clock");
}

#[test]
fn a_single_node_serves_every_workload() {
    assert_every_workload_is_clean("single", 1, "kill");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_commitment_services_and_gossip_keep_their_claims() {
    let commitment = ["two-phase-commit", "three-phase-commit"];
    for system in commitment.into_iter().chain(["lock-service", "discovery", "scheduler", "gossip"])
    {
        let objects = tribunal_systems::find(system).unwrap().objects;
        let served = WORKLOADS.iter().filter(|it| !it.extends_its_object());
        for workload in served.filter(|workload| objects.contains(&workload.object)) {
            let trial = Trial { system, workload: workload.name, secs: 10, ..Trial::new(1) };
            let outcome = run(&trial);
            assert_eq!(outcome.simulated.problem, None, "{trial:?}");
            assert_eq!(outcome.simulated.violation, None, "{trial:?}");
            let judgement = judged(&trial, &outcome);
            assert_eq!(judgement.verdict, Verdict::Valid, "{trial:?}: {:?}", judgement.findings);
        }
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_nodes_join_and_leave() {
    for system in ["raft", "multi-paxos", "multi-raft"] {
        for (nodes, nemesis) in [(3, "membership"), (5, "membership"), (5, "membership,kill")] {
            for seed in 0..sample(4) {
                let trial = Trial { system, nodes, nemesis, secs: 40, ..Trial::new(seed) };
                let outcome = run(&trial);
                assert_clean(&trial, &outcome);
                let faults = &outcome.simulated.record.faults;
                let joined = faults.iter().find(|fault| fault.planned.is_absence_from_start());
                let joined = joined.expect("one joins");
                let newcomer = joined.resolved.as_ref().expect("it was chosen").nodes[0];
                assert!(joined.first_ok > joined.healed, "{joined:?}");
                let left = faults.iter().find(|fault| fault.planned.is_departure());
                let left = left.expect("one leaves");
                assert!(left.installed.is_some() && left.healed.is_none(), "{left:?}");
                assert!(left.installed > joined.healed && newcomer.0 <= nodes);
            }
        }
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_commands_applied_twice_are_found_on_each_object() {
    for system in ["raft", "multi-paxos"] {
        for workload in ["kv-append", "queue", "set", "counter", "log"] {
            let is_found = (0..60).any(|seed| {
                let (nemesis, bug) = ("lose-reply", Some("session.none"));
                let trial = Trial { system, workload, nemesis, bug, ..Trial::new(seed) };
                run(&trial).verdict == Verdict::Invalid
            });
            assert!(is_found, "{system}, {workload}");
        }
    }
}
