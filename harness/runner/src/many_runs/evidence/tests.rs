use std::collections::BTreeSet;

use tribunal_history::{Nanos, PartitionTotals, Seed};

use super::*;

/// Run of 100 operations that passed these shared gates, and failed those.
fn run(status: Status, workload: &str, passed: &[GateKind], failed: &[GateKind]) -> SimSummary {
    let gates = passed.iter().chain(failed).map(|kind| kind.check(passed.contains(kind), "", ""));
    SimSummary {
        seed: Seed(1),
        status,
        is_missed: false,
        is_stuck: false,
        is_known: false,
        unsearched: None,
        sightings: Vec::new(),
        has_violation: false,
        workload: workload.into(),
        effective_faults: passed.iter().filter(|it| matches!(it, GateKind::Installed(_))).count(),
        is_cut: false,
        verdict: None,
        shared_gates: gates.collect(),
        expected: BTreeSet::new(),
        operations: 100,
        faults: 0,
        marks: BTreeSet::new(),
        trace: 0,
        lasted: Nanos::ZERO,
        converged: None,
        partitions: PartitionTotals::default(),
    }
}

/// Gates of a run that served under this fault.
fn under(fault: &str) -> [GateKind; 3] {
    [
        GateKind::Successes,
        GateKind::Installed(fault.into()),
        GateKind::OperationsUnder(fault.into()),
    ]
}

fn good() -> SimSummary {
    run(Status::Valid, "bank", &under("kill"), &[])
}

fn hunt(named: Option<&[&str]>) -> HuntPolicy {
    let each = |names: &[&str]| RequiredFaults::Each(names.iter().map(|it| (*it).into()).collect());
    let faults = named.map_or(RequiredFaults::Any, each);
    HuntPolicy { faults, owed: BTreeSet::new(), has_virtual_time: false }
}

/// Names of the failed gates.
fn lacks(policy: Policy<'_>, runs: &[SimSummary]) -> String {
    let mut evidence = Evidence::default();
    runs.iter().for_each(|run| evidence.add(run));
    let failed = policy.judge(&evidence).into_iter().filter(Check::has_failed);
    failed.map(|row| row.name).collect::<Vec<_>>().join("; ")
}

#[test]
fn a_hunt_fails_if_runs_keep_ending_without_a_recovery() {
    let stuck = SimSummary { is_stuck: true, ..run(Status::Unknown, "bank", &[], &[]) };
    for (stuck_runs, good_runs, lacking) in
        [(1, 9, ""), (2, 198, "runs that recovered"), (2, 199, "")]
    {
        let runs = [vec![stuck.clone(); stuck_runs], vec![good(); good_runs]].concat();
        assert_eq!(lacks(Policy::Hunt(&hunt(None)), &runs), lacking, "{stuck_runs}, {good_runs}");
    }
}

#[test]
fn a_fault_without_effect_fails_only_if_the_user_named_it() {
    let runs = [run(Status::Valid, "bank", &under("kill"), &under("clock")[1..2])];
    assert_eq!(lacks(Policy::Hunt(&hunt(None)), &runs), "");
    assert_eq!(lacks(Policy::Batch, &runs), "clock faults installed");
    let named = hunt(Some(&["kill", "clock"]));
    assert_eq!(lacks(Policy::Hunt(&named), &runs), "operations under clock");
    assert_eq!(lacks(Policy::Hunt(&named), &[good()]), "operations under clock");
}

#[test]
fn faults_that_leave_no_majority_are_evidence_too() {
    let gates = under("kill");
    let killed = |failed| [run(Status::Valid, "bank", &gates[..2], failed)];
    for policy in [hunt(None), hunt(Some(&["kill"]))] {
        assert_eq!(lacks(Policy::Hunt(&policy), &killed(&[])), "");
        assert_ne!(lacks(Policy::Hunt(&policy), &killed(&gates[2..])), "");
    }
}

#[test]
fn a_valid_hunt_needs_verdicts_a_fault_and_a_failover() {
    let mut runs = vec![SimSummary { status: Status::Unknown, ..good() }; 10];
    runs.push(good());
    assert_eq!(lacks(Policy::Hunt(&hunt(None)), &runs), "conclusive runs");
    assert_eq!(lacks(Policy::Hunt(&hunt(None)), &runs[1..]), "");
    let calm = [run(Status::Valid, "bank", &[GateKind::Successes], &[])];
    assert_eq!(lacks(Policy::Hunt(&hunt(None)), &calm), "operations under a fault");
    assert_eq!(lacks(Policy::Hunt(&hunt(Some(&[]))), &calm), "");
    let stuck = [run(Status::Valid, "bank", &under("kill"), &[GateKind::Failover])];
    assert_eq!(lacks(Policy::Hunt(&hunt(None)), &stuck), "leader replaced");
}

#[test]
fn a_fault_that_only_inconclusive_runs_had_prevents_a_pass() {
    let power = |status| run(status, "bank", &under("power"), &[]);
    let runs = [good(), power(Status::Unknown), power(Status::Valid)];
    assert_eq!(lacks(Policy::Hunt(&hunt(None)), &runs[..2]), "fault power");
    assert_eq!(lacks(Policy::Hunt(&hunt(None)), &runs), "");
}

#[test]
fn a_workload_without_successes_fails_after_its_chance() {
    let mut runs = vec![good()];
    runs.resize(6, run(Status::Valid, "set", &[], &[GateKind::Successes]));
    assert_eq!(lacks(Policy::Hunt(&hunt(None)), &runs[..2]), "workload set");
    let simulated = HuntPolicy { has_virtual_time: true, ..hunt(None) };
    assert_eq!(lacks(Policy::Hunt(&simulated), &runs[..5]), "");
    assert_eq!(lacks(Policy::Hunt(&simulated), &runs), "workload set");
}

#[test]
fn a_topic_that_an_earlier_hunt_tried_in_vain_is_required() {
    let owed = ["bank", "set"].map(|name| Topic::Workload(name.into())).into();
    assert_eq!(lacks(Policy::Hunt(&HuntPolicy { owed, ..hunt(None) }), &[good()]), "workload set");
}

#[test]
fn a_regression_test_takes_nothing_from_an_inconclusive_run() {
    let policy = Policy::Regression { runs: 2, faults: 1, is_scripted: false };
    let runs = [
        SimSummary { status: Status::Unknown, ..good() },
        run(Status::Valid, "bank", &[], &[]),
        good(),
    ];
    assert_eq!(
        lacks(policy, &runs[..2]),
        "conclusive runs; ok of every kind; faults with an effect"
    );
    assert_eq!(lacks(policy, &runs), "");
}
