//! An unoptimised program says once that it is one, and only where speed matters.

use crate::support::{Ended, Tribunal};

const SMALL: &str = "--cluster sim --system single --nemesis none --time-limit 1s --seed 1";

fn call(line: &str) -> Ended {
    Tribunal::new().call(&line.split(' ').collect::<Vec<_>>())
}

fn notes(ended: &Ended) -> usize {
    assert!(!ended.stdout.contains("not optimised"), "{ended:?}");
    ended.stderr.matches("not optimised").count()
}

/// Requires one note, or none from an optimised program. `TRIBUNAL_PROGRAM` names an optimised one.
#[track_caller]
fn assert_noted(ended: Ended) {
    let is_unoptimised = cfg!(unoptimised) && std::env::var_os("TRIBUNAL_PROGRAM").is_none();
    assert_eq!(notes(&ended), usize::from(is_unoptimised), "{ended:?}");
    assert_eq!(ended.stderr.contains("`cargo build --release`"), is_unoptimised);
}

#[test]
fn batches_hunts_and_searches_have_one_note() {
    assert_noted(call(&format!("run {SMALL} --runs 3 --format json")).exits(0));
    assert_noted(call("hunt --system single --time-limit 1s --runs 2 --seed 1"));
    assert_noted(call("explore --states 10"));
}

#[test]
fn a_regression_test_has_one_note() {
    let file = "../../fixtures/regressions/gossip-lost-write.json";
    assert_noted(call(&format!("run --plan {file} --runs 1")));
}

#[test]
fn a_missed_threshold_has_a_note() {
    assert_noted(call(&format!("run {SMALL} --threshold throughput>100000")).exits(5));
}

#[test]
fn a_check_that_reaches_its_time_limit_has_a_note() {
    // The values repeat, so the checker must search.
    let event = |process: u32, kind: &str, function: &str, value: u32| {
        format!("{{:process {process} :type :{kind} :f :{function} :value {value}}}\n")
    };
    let writes = (1..=2000).map(|it| event(it, "invoke", "write", it % 50));
    let reads =
        (0..=2000).flat_map(|it| ["invoke", "ok"].map(|kind| event(0, kind, "read", it % 50)));
    let tribunal = Tribunal::new();
    let file = tribunal.file("history.edn", &writes.chain(reads).collect::<String>());
    let check = ["check", file.to_str().unwrap(), "--model=register", "--time-limit=1ms"];
    assert_noted(tribunal.call(&check).exits(2));
}

#[test]
fn a_single_run_a_dry_run_and_a_refusal_have_no_note() {
    assert_eq!(notes(&call(&format!("run {SMALL}")).exits(0)), 0);
    assert_eq!(notes(&call(&format!("run {SMALL} --runs 3 --dry-run")).exits(0)), 0);
    assert_eq!(notes(&call("run --runs 3 --nemesis bogus").exits(64)), 0);
    assert_eq!(notes(&call("hunt --system bogus").exits(64)), 0);
}

#[test]
fn only_a_large_history_has_a_note() {
    let tribunal = Tribunal::new();
    let check = |padding: usize| {
        let event = |kind: &str, function: &str| {
            let blanks = " ".repeat(padding);
            format!("{{:process 0 :type :{kind} :f :{function} :value 1{blanks}}}\n")
        };
        let operations = ["write", "read"].map(|it| event("invoke", it) + &event("ok", it));
        let file = tribunal.file("history.edn", &operations.concat().repeat(256));
        tribunal.call(&["check", file.to_str().unwrap(), "--model", "register"]).exits(0)
    };
    assert_eq!(notes(&check(0)), 0);
    assert_noted(check(4096));
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_long_simulation_and_its_replay_have_a_note() {
    let tribunal = Tribunal::new();
    assert_noted(
        tribunal.call(&["run", "--cluster=sim", "--seed=1", "--time-limit=400s"]).exits(0),
    );
    assert_noted(tribunal.call(&["replay", "latest"]).exits(0));
}
