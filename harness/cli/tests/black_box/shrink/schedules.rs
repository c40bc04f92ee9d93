//! Shrinking of sequences and of live runs, and the regression tests that it writes.

use std::io::Write;

use super::{interrupt_at, json, setting};
use crate::support::{Ended, Tribunal};

fn call(tribunal: &Tribunal, line: &str) -> Ended {
    tribunal.call(&line.split_whitespace().collect::<Vec<_>>())
}

/// Calls the program with a short text in a pipe on its standard input.
fn piped(tribunal: &Tribunal, text: &str, line: &str) -> Ended {
    let (reader, mut writer) = std::io::pipe().unwrap();
    writer.write_all(text.as_bytes()).unwrap();
    drop(writer);
    Ended::of(tribunal.command(&line.split_whitespace().collect::<Vec<_>>()).stdin(reader))
}

fn regression_text(tribunal: &Tribunal) -> String {
    std::fs::read_to_string(tribunal.store().join("latest/regression.json")).unwrap()
}

/// A kill that ends with the election that it causes, then a cut of the new leader.
const SEQUENCE: &str = r#"{"tribunal_schedule": 1, "faults": [
  {"id": 1, "family": "kill", "kind": "kill", "targets": "leader", "at": "1500ms", "lasts": "20s",
   "until": {"event": "becomes", "what": "leader"}},
  {"id": 2, "family": "partition", "kind": {"partition": {"shape": "one", "at_heal": "reset"}},
   "at": {"after": {"fault": 1, "delay": 0}}, "lasts": "3s", "place": "node",
   "on": {"event": "becomes", "what": "leader", "delay": "500ms"}}]}"#;

#[test]
fn a_plan_alone_repeats_its_triggers_also_from_a_pipe() {
    let tribunal = Tribunal::new();
    let run =
        "run --cluster sim --seed 1 --nodes 3 --time-limit 7s --rate 20 --schedule /dev/stdin";
    // No operation succeeds during the kill, so these runs are unknown.
    piped(&tribunal, SEQUENCE, run).exits(2);
    let stored =
        |name| std::fs::read_to_string(tribunal.store().join("latest").join(name)).unwrap();
    let (plan, faults) = (stored("plan.json"), stored("faults.jsonl"));
    assert_eq!(serde_json::from_str::<tribunal_history::Plan>(&plan).unwrap().nodes, 3);
    let dry = piped(&tribunal, SEQUENCE, &format!("{run} --dry-run --format json")).stdout;
    for (text, flags) in [(&plan, ""), (&plan, "--runs 2 --keep-all"), (&dry, "")] {
        piped(&tribunal, text, &format!("run --plan /dev/stdin {flags}")).exits(2);
        assert_eq!(stored("faults.jsonl"), faults, "{flags}");
    }
    let log = std::fs::read_to_string(tribunal.store().join("runs.jsonl")).unwrap();
    assert!(!log.contains("/dev/stdin"), "no command can read that pipe again");
    let misspelled = plan.replace("\"test\"", "\"tests\"");
    piped(&tribunal, &misspelled, "run --plan /dev/stdin").exits(64).prints("unknown field");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_run_with_triggers_is_repeated_shrunk_and_retested() {
    let tribunal = Tribunal::new();
    let schedule = tribunal.file("sequence.json", SEQUENCE);
    let run = "run --cluster sim --seed 1 --nodes 3 --time-limit 7s --rate 60 --verify";
    call(&tribunal, &format!("{run} --bug read.local_leader --schedule {}", schedule.display()))
        .exits(1);
    let latest = |name: &str| tribunal.store().join("latest").join(name);
    assert!(json(&latest("run.json"))["removals"][1].is_object(), "experiments were made");
    call(&tribunal, "replay").exits(0).prints("the same bytes");
    let faults = std::fs::read(latest("faults.jsonl")).unwrap();
    call(&tribunal, "run --plan latest").exits(1);
    assert_eq!(std::fs::read(latest("faults.jsonl")).unwrap(), faults);
    let shrunk = call(&tribunal, "shrink --time-limit 1s").exits(1);
    shrunk
        .prints("faults 2 → ")
        .prints("processes ")
        .prints("a cut of ")
        .prints("always with its seed");
    assert!(std::fs::read_to_string(latest("summary.md")).unwrap().contains("violation needs"));
    let text = regression_text(&tribunal);
    assert!(!text.contains('/'), "{text}");
    let retest = |text: &str, flags: &str| {
        call(
            &tribunal,
            &format!("run --plan {} {flags}", tribunal.file("bug.json", text).display()),
        )
    };
    piped(&tribunal, &text, "run --plan /dev/stdin").exits(1).prints("failed in run 1");
    retest(&text, "").exits(1).prints("failed in run 1");
    retest(&text, "--bug none --runs 3").exits(0).prints("no violation in 3 runs");
    retest(&text, "--bug none --runs 1 --nemesis none").exits(2).prints("at most 0 of its");
    retest(&text.replace("\"lasts\"", "\"last\""), "").exits(64).prints("unknown field `last`");
    retest(&text.replace("regression\": 1", "regression\": 2"), "").exits(64).prints("version 2");
    let private = text.replace("\"runs\"", "\"options_to_give\": [\"bin\"], \"runs\"");
    retest(&private, "").exits(64).prints("add --option bin=VALUE");
}

#[test]
fn the_faults_of_a_shrunk_simulation_count_from_one() {
    let tribunal = Tribunal::new();
    let schedule = r#"{"tribunal_schedule": 1, "faults": [{"id": 33, "family": "partition",
        "kind": {"partition": {"shape": "one", "at_heal": "reset"}},
        "targets": "leader", "at": "1s", "lasts": "3s"}]}"#;
    let run = "run --cluster sim --nodes 3 --seed 1 --rate 60 --bug read.local_leader";
    piped(&tribunal, schedule, &format!("{run} --time-limit 5s --schedule /dev/stdin")).exits(1);
    call(&tribunal, "shrink --time-limit 1ns").exits(1).prints("fault 1: a cut of");
    call(&tribunal, "replay").exits(0).prints("the same bytes");
    for command in ["shrink --jobs 0", "replay --jobs -1"] {
        call(&tribunal, command).exits(64).prints("is out of range");
    }
}

/// Command of a live run that needs only the second of its two faults.
fn live_run(tribunal: &Tribunal) -> String {
    let schedule = tribunal.file(
        "faults.json",
        r#"{"tribunal_schedule": 1, "faults": [
  {"id": 1, "family": "pause", "kind": "pause", "targets": "follower", "at": "0s", "lasts": "10ms"},
  {"id": 2, "family": "client", "kind": "lose-reply", "targets": "all",
   "at": "500ms", "lasts": "1s"}]}"#,
    );
    let run = "run --nodes 3 --seed 1 --workload counter --bug session.none --time-limit 2s";
    format!("{run} --schedule {}", schedule.display())
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_live_batch_is_shrunk_and_replayed_in_parallel() {
    let tribunal = Tribunal::new();
    let batch = format!("{} --rate 40 --runs 1 --shrink", live_run(&tribunal));
    call(&tribunal, &batch).exits(1).prints("shrunk to ");
    let faults = &json(&tribunal.store().join("latest/schedule.json"))["faults"];
    assert!(faults[0]["id"] == 1 && faults[0]["kind"] == "lose-reply", "{faults}");
    assert_eq!(std::fs::read_dir(tribunal.store().join("runs")).unwrap().count(), 2);
    call(&tribunal, "replay --times 5 --jobs 3").exits(0).prints(": 5 runs in ");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_an_interrupted_live_shrink_keeps_only_its_best_run() {
    let tribunal = Tribunal::new();
    call(&tribunal, &live_run(&tribunal)).exits(1);
    let printed = interrupt_at(&tribunal, "   fails\n");
    assert!(printed.contains("faults 2 → 1"), "{printed}");
    let small = json(&tribunal.store().join("latest/run.json"));
    // No run has passed without that fault yet.
    assert!(printed.contains("lost replies of all nodes for 1 s"), "{printed}");
    assert_eq!(setting(&small, "needs").unwrap(), "perhaps its one fault");
    assert_eq!(std::fs::read_dir(tribunal.store().join("runs")).unwrap().count(), 2);
    let file = tribunal.file("bug.json", &regression_text(&tribunal));
    call(&tribunal, &format!("run --plan {}", file.display())).exits(1).prints("test failed");
}
