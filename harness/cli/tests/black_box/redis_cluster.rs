//! A Redis cluster, from its creation to the verdict. The tests skip on a machine without the
//! program `redis-server`.

use tribunal_sampling::sample_of;

use crate::support::{Ended, Tribunal, has_program};

fn run(tribunal: &Tribunal, flags: &[&str]) -> Ended {
    let fixed = ["run", "--system", "redis-cluster", "--seed", "3", "--time-limit", "5s"];
    tribunal.call(&[&fixed, flags].concat())
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_every_workload_is_valid_without_faults() {
    if !has_program("redis-server") {
        return;
    }
    let tribunal = Tribunal::new();
    for workload in sample_of(["set", "register", "counter", "queue"]) {
        run(&tribunal, &["--workload", workload, "--nemesis", "none"]).exits(0).prints("VALID");
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_killed_master_causes_no_unexpected_violation() {
    if !has_program("redis-server") {
        return;
    }
    let flags =
        ["--workload", "set", "--nemesis", "kill:leader", "--fail-on", "invalid,harness", "-v"];
    run(&Tribunal::new(), &flags).exits(0).prints("kill faults installed ✓");
}
