//! Failure detectors of primary-backup replication in the simulator.

use tribunal_checkers::{Budget, Checker, FailureDetector};
use tribunal_history::{Finding, Nanos, Verdict};
use tribunal_nodes::Config;
use tribunal_sampling::sample;
use tribunal_sim::{Conditions, Delay};

use crate::rig::{Trial, run};

const NOTICE_LIMIT: Nanos = Nanos::from_secs(2);

fn accrual(config: &mut Config) {
    config.phi = 8;
}

fn judge(trial: &Trial) -> Finding {
    let outcome = run(trial);
    assert_eq!(outcome.simulated.violation, None, "{trial:?}");
    assert_eq!(outcome.verdict, Verdict::Valid, "{trial:?}: {:?}", outcome.findings);
    let checker = FailureDetector::new(NOTICE_LIMIT).with_phi(8, Nanos::from_millis(100));
    checker.check(&outcome.simulated.record, &Budget::DEFAULT).remove(0)
}

fn trial(nemesis: &'static str, config: fn(&mut Config), seed: u64) -> Trial {
    let system = "primary-backup";
    let workload = "failure-detector";
    Trial { system, workload, nodes: 4, nemesis, config, ..Trial::new(seed) }
}

#[test]
fn both_detectors_suspect_crashed_servers_only() {
    for config in [|_: &mut Config| {}, accrual] {
        for seed in 0..sample(10) {
            let found = judge(&trial("partition,kill", config, seed));
            assert_eq!(found.verdict, Verdict::Valid, "seed {seed}: {found:?}");
            assert!(found.summary.contains("no wrong suspicion"), "seed {seed}: {found:?}");
        }
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_detector_without_a_minimum_deviation_is_wrong() {
    let conditions = Conditions { delay: Delay::TAIL, ..Conditions::LOCAL };
    let found = |bug, seed| {
        let trial = Trial { bug, conditions, ..trial("none", accrual, seed) };
        judge(&trial).verdict == Verdict::Invalid
    };
    assert!((0..20).any(|seed| found(Some("fd.no_floor"), seed)));
    assert!(!(0..20).any(|seed| found(None, seed)));
}
