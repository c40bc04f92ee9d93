//! A pass needs evidence: no unconfirmed violation, a verdict on each workload, and enough passes
//! of each earlier finding.

use std::fs;

use serde_json::{Value, json};

use super::{BUG, entries, result, words};
use crate::support::{Ended, Tribunal, has_program};

/// Simulations that break a promise under a fault outside the claim.
const OUTSIDE: &str = "--cluster sim --system bully -w election --nemesis wipe --rate 40 \
                       --time-limit 6s --fail-on invalid,harness";

/// System whose client makes ids by itself, and refuses the operations of a counter.
const WITHOUT_COUNTER: &str = r#"
name = "ids"
workloads = ["unique-ids", "counter"]
nodes = { min = 1, max = 1, default = 1 }
cluster = "process"
ports = { main = 7411 }
[[process]]
program = "python3"
args = ["-Sm", "http.server", "-b", "{listen.main.host}", "{listen.main.port}"]
[client]
port = "main"
program = "python3"
args = ["-S", "{here}/client.py"]
"#;
const CLIENT: &str = r#"
import json, os, sys
for message in map(json.loads, sys.stdin):
    kind = "fail" if message.get("f") in ("add", "read") else "ok"
    value = f"{os.getpid()} {message['id']}"
    print(json.dumps({"id": message["id"], "type": kind, "value": value}), flush=True)
"#;

fn call(tribunal: &Tribunal, line: &str) -> Ended {
    tribunal.call(&words(line))
}

#[track_caller]
fn document(tribunal: &Tribunal, line: &str, code: i32) -> Value {
    serde_json::from_str(&call(tribunal, &format!("{line} --format json")).exits(code).stdout)
        .unwrap()
}

#[test]
fn tolerating_unknown_runs_accepts_no_unconfirmed_violation() {
    let tribunal = Tribunal::new();
    let run = format!("run {OUTSIDE} --seed 1");
    call(&tribunal, &run).exits(2);
    for flags in ["--runs 3", "--runs 3 --keep-all"] {
        call(&tribunal, &format!("{run} {flags}")).exits(2).prints("an unconfirmed violation");
    }
    call(&tribunal, &run.replace("invalid,harness", "harness")).exits(0);
}

#[test]
fn an_unconfirmed_violation_is_kept_and_fails_later_commands() {
    let tribunal = Tribunal::new();
    let first = document(&tribunal, &format!("hunt {OUTSIDE} --seed 1 --runs 12 --shard 1/1"), 2);
    assert_eq!(first["findings"][0]["state"], "unconfirmed");
    assert!(first["runs"]["unconfirmed"].as_u64() <= Some(entries(&tribunal, "runs").len() as u64));
    let merge = format!("merge {}", tribunal.store().display());
    call(&tribunal, &merge).exits(2).prints("A violation is unconfirmed");
    let test = first["findings"][0]["regression"].as_str().unwrap();
    let retested = call(&tribunal, &format!("run --plan {test} --fail-on invalid"));
    retested.exits(2).prints("unconfirmed violation in run 1");
    let next = &document(&tribunal, &format!("hunt {OUTSIDE} --runs 1"), 2)["findings"][0];
    assert_eq!((&next["state"], &next["run"]), (&json!("unconfirmed"), &json!(0)));
}

#[test]
fn every_output_names_what_a_short_hunt_did_not_reach() {
    let tribunal = Tribunal::new();
    let ended = call(&tribunal, "hunt --seed 1 --runs 1 --rate 20 --fail-on invalid").exits(0);
    let read = |name| fs::read_to_string(entries(&tribunal, "batches")[0].join(name)).unwrap();
    let report: Value = serde_json::from_str(&read("hunt.json")).unwrap();
    for list in ["faults", "workloads"] {
        let first = report["not_reached"][list][0].as_str().unwrap();
        for text in [&ended.stdout, &read("summary.md"), &read("index.html")] {
            assert!(
                text.to_lowercase().contains(&format!("{list} not reached: {first}")),
                "{text}"
            );
        }
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_simulated_hunt_reaches_the_whole_claim_in_two_rounds() {
    let report = document(&Tribunal::new(), "hunt --seed 1 --runs 128", 0);
    assert_eq!(
        report["not_reached"],
        json!({"faults": [], "workloads": [], "excluded_faults": []})
    );
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_workload_that_never_succeeds_fails_this_hunt_and_the_next() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    tribunal.file("client.py", CLIENT);
    let folder = tribunal.file("system.toml", WITHOUT_COUNTER).with_file_name("");
    let hunt = format!(
        "hunt --system {} --nemesis none --rate 50 --concurrency 1 --time-limit 500ms \
         --recovery-limit 1s",
        folder.display()
    );
    call(&tribunal, &format!("{hunt} --runs 5")).exits(2).prints("workload counter ? ");
    assert_eq!(entries(&tribunal, "runs").len(), 1, "a report shows the cause");
    let next = document(&tribunal, &format!("{hunt} --runs 1"), 2);
    assert_eq!(next["other_runs"][0]["workload"], "counter");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_passes_add_up_over_hunts_until_a_finding_is_gone() {
    let tribunal = Tribunal::new();
    let found = &result(&tribunal, &format!("{BUG} --seed 1 --shrink-budget 0"), 1)["findings"][0];
    assert_eq!(found["rate"], json!([1, found["run"]]));
    // The bug is fixed in the test, which asks for more runs than a short night has.
    let path = found["regression"].as_str().unwrap();
    let mut test: Value = serde_json::from_slice(&fs::read(path).unwrap()).unwrap();
    test["plan"]["bugs"] = json!([]);
    let mut night = |runs: u64, budget: &str| {
        test["runs"] = runs.into();
        fs::write(path, test.to_string()).unwrap();
        let flags = "--bug wal.ack_before_fsync --runs 1 --shrink-budget 0 --fail-on harness";
        // With some seeds the search finds the bug again, which rightly resets the count.
        let report =
            result(&tribunal, &format!("{flags} --seed 2 --continue --budget {budget}"), 0);
        let (own, others): (Vec<&Value>, _) =
            report["findings"].as_array().unwrap().iter().partition(|it| it["regression"] == path);
        others.iter().for_each(|it| fs::remove_file(it["regression"].as_str().unwrap()).unwrap());
        assert_eq!(own.len(), 1, "choose a seed that does not vary the failed run");
        (own[0]["state"].clone(), own[0]["streak"]["passed"].as_u64().unwrap())
    };
    // A busy machine needs a longer night for its first pass.
    let mut nights = ["2s", "10s", "60s"].into_iter().map(|budget| night(10_000, budget));
    let (state, passed) = nights.find(|(_, passed)| *passed > 0).expect("a run passes");
    assert!(state == "undecided", "{state} after {passed}");
    let (state, more) = night(10_000, "2ms");
    assert!(state == "undecided" && more >= passed, "{state} after {more}");
    let (state, all) = night(1, "10m");
    assert!(state == "gone" && all > more && all >= 20, "{state} after {all}");
}
