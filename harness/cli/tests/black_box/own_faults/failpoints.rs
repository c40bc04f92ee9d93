//! Own faults that expect a crash, draw an argument, and say whether they have fired.

use serde_json::{Value, json};

use super::{assert_evidence, call, fault, run, stored};
use crate::support::{Ended, Tribunal, has_program};

/// A further process of the node, which does what a fault tells it.
const POINT: &str = r#"
[[process]]
program = "sh"
args = ["-c", "ulimit -c 0; mkfifo ../point; echo up; while :; do . ../point; done"]
ready = { line = "up" }
fatal = ["panic:"]
"#;

fn crashing(tribunal: &Tribunal, script: &str, keys: &str) -> Ended {
    let start = "start = $(echo \"$DO\" >{data}/../point)";
    let keys =
        format!("node = 'leaves'\ncrash = ['failpoint']\nenv.DO = '{script}'\n{start}\n{keys}");
    run(tribunal, &format!("{POINT}{}", fault("point", &keys)), json!([{ "own": "point" }]), "")
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_the_crash_that_a_fault_asks_for_is_its_evidence() {
    if !has_program("redis-server") {
        return;
    }
    let tribunal = Tribunal::new();
    let script = "echo panic: failpoint {argument}; seq 50; kill -ABRT $$";
    crashing(&tribunal, script, "arguments = $(echo save)\nheal = $(exit 7)").exits(0);
    assert_evidence(&tribunal, 1, &["argument 'save' of 1", "fired: panic: failpoint save"]);
    tribunal.call(&["check", "latest"]).exits(0);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_an_expected_crash_excuses_no_other() {
    if !has_program("redis-server") {
        return;
    }
    crashing(&Tribunal::new(), "exit 2", "").exits(1).prints("unexpectedly").prints("point #1");
    let both = "echo panic: nil; echo panic: failpoint; exit 2";
    crashing(&Tribunal::new(), both, "").exits(1).prints("panic: nil");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_crash_is_expected_only_until_the_heal() {
    if !has_program("redis-server") {
        return;
    }
    let late = "$(echo \"$DO; exit 2\" >{data}/../point)";
    let line = "echo panic: failpoint";
    crashing(&Tribunal::new(), line, "").exits(0);
    crashing(&Tribunal::new(), line, &format!("when-ready = {late}")).exits(1);
    crashing(&Tribunal::new(), ":", &format!("heal = {}", late.replace("$DO", line))).exits(0);
    crashing(&Tribunal::new(), ":", "heal = $(true)").exits(2).prints("1 met nothing");
    crashing(&Tribunal::new(), ":", "").exits(2).prints("still set");
}

#[test]
fn a_point_that_never_fires_is_no_pass() {
    if !has_program("redis-server") {
        return;
    }
    let tables = fault("delay", "start = $(true)\nfired = $(false)");
    run(&Tribunal::new(), &tables, json!([{ "own": "delay" }]), "")
        .exits(2)
        .prints("1 met nothing");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_schedule_takes_only_arguments_from_the_list() {
    if !has_program("redis-server") {
        return;
    }
    let tribunal = Tribunal::new();
    let keys = "arguments = $(seq 500)\nstart = ['echo', '<{argument}>']\nfired = $(echo hit)";
    let faults = [json!("17"), json!("501"), Value::Null]
        .map(|it| json!({ "own": "delay", "argument": it }));
    run(&tribunal, &fault("delay", keys), json!(faults), "").exits(0);
    assert_evidence(&tribunal, 1, &["<17>", "hit"]);
    assert_evidence(&tribunal, 2, &["skipped", "did not print"]);
    assert_evidence(&tribunal, 3, &["installed", "of 500"]);
    let schedule: Value = serde_json::from_str(&stored(&tribunal, "schedule.json")).unwrap();
    assert!(schedule["faults"][2]["argument"].is_number());
}

#[test]
fn keys_of_failpoints_that_do_not_fit_are_refused() {
    for (keys, error) in [
        ("crash = ['a']", "write node = \"leaves\""),
        ("node = 'leaves'\ncrash = ['']", "needs parts of lines"),
        ("node = 'stops'\nfired = $(true)", "kills its target in any case"),
        ("arguments = $(echo a)", "does not pass its argument on"),
        ("heal = $(echo {argument})", "only a [[fault]] with `arguments`"),
    ] {
        let tables = fault("point", &format!("start = $(true)\n{keys}"));
        call(&Tribunal::new(), &tables, "run --dry-run").exits(64).prints(error);
    }
}
