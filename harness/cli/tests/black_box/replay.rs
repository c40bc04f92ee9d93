//! Replays: byte for byte in the simulator, and with counted failures on a live cluster.

use std::path::PathBuf;
use std::process::Stdio;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;
use tribunal_history::{Bundle, Digest, StoredFile};

use crate::support::{Tribunal, nodes_of, wait_until};

const SHORT: &[&str] = &["run", "--cluster", "sim", "--time-limit", "5s", "--seed", "1"];

/// Flags for a planted bug that the simulation [`SHORT`] finds.
const WITH_BUG: &[&str] = &["--bug", "read.local_leader", "--nemesis", "isolate-leader"];

fn simulated(more: &[&str], code: i32) -> Tribunal {
    let tribunal = Tribunal::new();
    tribunal.call(&[SHORT, more].concat()).exits(code);
    tribunal
}

fn passing() -> Tribunal {
    simulated(&["--nemesis", "kill"], 0)
}

fn file(tribunal: &Tribunal, name: &str) -> PathBuf {
    tribunal.store().join("latest").canonicalize().expect("a latest run").join(name)
}

fn bundle(tribunal: &Tribunal) -> Bundle {
    let text = std::fs::read(file(tribunal, "bundle.json")).expect("a bundle");
    serde_json::from_slice(&text).expect("a valid bundle")
}

fn write_bundle(tribunal: &Tribunal, bundle: Bundle) {
    let text = serde_json::to_vec(&bundle).unwrap();
    std::fs::write(file(tribunal, "bundle.json"), text).unwrap();
}

/// Replaces the last occurrence of `from` in a file.
fn replace_last(tribunal: &Tribunal, name: &str, from: &str, to: &str) {
    let text = std::fs::read_to_string(file(tribunal, name)).unwrap();
    let at = text.rfind(from).unwrap_or_else(|| panic!("no {from} in {name}"));
    let changed = format!("{}{to}{}", &text[..at], &text[at + from.len()..]);
    std::fs::write(file(tribunal, name), changed).unwrap();
}

#[test]
fn valid_and_invalid_simulations_are_reproduced() {
    let tribunal = passing();
    let before = std::fs::read_dir(tribunal.store().join("runs")).unwrap().count();
    tribunal.call(&["replay"]).exits(0).prints("the same bytes").prints("VALID");
    let after = std::fs::read_dir(tribunal.store().join("runs")).unwrap().count();
    assert_eq!(before, after, "a replay writes no run");
    let trace = bundle(&tribunal).trace.expect("a trace");
    assert!(trace.steps.len() as u64 == trace.events / trace.step && trace.events > 2_000);
    tribunal.call(&["show"]).exits(0).prints(" replay ").prints("byte for byte");

    let failing = simulated(WITH_BUG, 1);
    let id = file(&failing, "").file_name().unwrap().to_string_lossy().into_owned();
    let outcome = failing.call(&["replay", "--format", "json", &id]).exits(0);
    let outcome: Value = serde_json::from_str(&outcome.stdout).unwrap();
    assert_eq!((&outcome["reproduced"], &outcome["verdict"]), (&true.into(), &"invalid".into()));
    assert!(outcome["failures"][0].as_str().unwrap().contains("stale read"), "{outcome}");
    // A run can be given by its folder, from any store. Several runs are replayed one after the
    // other.
    let path = file(&tribunal, "");
    failing.call(&["replay", &id, path.to_str().unwrap()]).exits(0).prints(&id).prints("VALID");
}

#[test]
fn a_run_stopped_by_its_violation_is_reproduced() {
    let tribunal = simulated(&[WITH_BUG, &["--stop-on-violation"]].concat(), 1);
    assert!(bundle(&tribunal).stop_on_violation);
    tribunal.call(&["replay", "latest"]).exits(0).prints("the same bytes");
}

#[test]
fn changed_files_are_reported_with_their_first_difference() {
    let tribunal = passing();
    replace_last(&tribunal, "history.jsonl", "\"type\":\"ok\"", "\"type\":\"info\"");
    let lines = std::fs::read_to_string(file(&tribunal, "history.jsonl")).unwrap();
    let number = lines.lines().count();
    let outcome =
        tribunal.call(&["replay"]).exits(65).prints("history.jsonl was changed since the run");
    let outcome =
        outcome.prints("trace     the same").prints("\"type\":\"info\"").prints("\"type\":\"ok\"");
    let at = outcome.stdout.split("history.jsonl differs from line ").nth(1).expect("a line");
    let at: usize = at.split(' ').next().unwrap().parse().unwrap();
    assert!(at > 1 && at <= number, "{at} of {number}");
    std::fs::remove_file(file(&tribunal, "faults.jsonl")).unwrap();
    tribunal.call(&["replay"]).exits(65).prints("faults.jsonl is missing");
    replace_last(&tribunal, "plan.json", "\"nodes\": 5", "\"nodes\": 3");
    tribunal.call(&["replay"]).exits(65).prints("plan.json: it was changed since the run");
    std::fs::remove_file(file(&tribunal, "plan.json")).unwrap();
    tribunal.call(&["replay"]).exits(65).prints("plan.json: it is missing");
}

#[test]
fn a_changed_trace_is_reported_with_events_and_times() {
    let tribunal = passing();
    let mut bundle = bundle(&tribunal);
    let trace = bundle.trace.as_mut().unwrap();
    trace.steps[1].digest = Digest(7);
    write_bundle(&tribunal, bundle);
    let outcome =
        tribunal.call(&["replay"]).exits(65).prints("bundle.json was changed since the run");
    outcome
        .prints("trace     differs in events 1,025 to 2,048, between ")
        .prints("of virtual time");
}

#[test]
fn a_trace_with_another_step_is_refused() {
    let tribunal = passing();
    let edited = |sealed: bool| {
        let mut bundle = bundle(&tribunal);
        bundle.trace.as_mut().unwrap().step = u64::MAX - 2;
        write_bundle(&tribunal, if sealed { bundle.sealed() } else { bundle });
    };
    edited(false);
    tribunal.call(&["replay"]).exits(65).prints("bundle.json: it was changed since the run");
    edited(true);
    tribunal
        .call(&["replay"])
        .exits(65)
        .prints("one for every 1024")
        .prints("replay it with tribunal");
}

#[test]
fn only_a_difference_in_the_same_version_is_a_bug() {
    let tribunal = passing();
    let edited = |version: &str| {
        let mut bundle = bundle(&tribunal);
        bundle.program.version = version.to_owned();
        let trace = bundle.trace.as_mut().unwrap();
        trace.steps[0].digest = Digest(7);
        trace.digest = Digest(8);
        let history = std::fs::read(file(&tribunal, "history.jsonl")).unwrap();
        let history_entry = bundle.files.iter_mut().find(|it| it.name == "history.jsonl").unwrap();
        *history_entry = StoredFile::of("history.jsonl", &history);
        write_bundle(&tribunal, bundle.sealed());
    };
    let this = bundle(&tribunal).program.version;
    replace_last(&tribunal, "history.jsonl", "\"type\":\"ok\"", "\"type\":\"fail\"");
    edited("0.0.1");
    let outcome =
        tribunal.call(&["replay"]).exits(2).prints("tribunal 0.0.1").prints("events 1 to 1,024");
    outcome
        .prints("history.jsonl differs")
        .prints(&format!("this is   tribunal {this}"))
        .prints("VALID");
    edited(&this);
    tribunal.call(&["replay"]).exits(70).prints("was not reproduced by the same program");
}

#[test]
fn runs_that_cannot_be_replayed_are_refused() {
    let tribunal = passing();
    let call = |args: &[&str]| tribunal.call(&[&["replay"], args].concat());
    call(&["no-such-run"]).exits(64).prints("tribunal list runs");
    call(&["--times", "3"]).exits(64).prints("a live cluster");
    call(&["--targets", "resolved"]).exits(64).prints("a live cluster");
    call(&["--cluster", "proces"]).exits(64).prints("did you mean 'process'?");
    call(&["--cluster", "process", "--targets", "all"]).exits(64).prints("resolved");
    for bad in ["0", "-1", "10001", "many"] {
        call(&["--cluster", "process", "--times", bad]).exits(64).prints("error:");
    }
    replace_last(&tribunal, "bundle.json", "\"tribunal_bundle\": 1", "\"tribunal_bundle\": 9");
    call(&[]).exits(65).prints("its format is version 9");
    std::fs::remove_file(file(&tribunal, "bundle.json")).unwrap();
    call(&[]).exits(65).prints("bundle.json: it is missing");
    replace_last(&tribunal, "plan.json", "\"tribunal_plan\": 1", "\"tribunal_plan\": 9");
    let outcome = call(&["--cluster", "process", "--times", "1"]).exits(65);
    outcome.prints("its format is version 9, this program reads version 1");
    replace_last(&tribunal, "run.json", "\"state\": \"finished\"", "\"state\": \"running\"");
    call(&[]).exits(65).prints("it is incomplete");
}

#[test]
fn a_live_run_is_repeated_and_its_failures_counted() {
    let tribunal = Tribunal::new();
    let quick = ["run", "--system", "memory", "--time-limit", "200ms", "--seed", "5"];
    tribunal.call(&quick).exits(0);
    let id = file(&tribunal, "").file_name().unwrap().to_string_lossy().into_owned();
    assert!(bundle(&tribunal).trace.is_none());
    let outcome = tribunal.call(&["replay", &id, "--times", "3"]).exits(0);
    outcome.prints("any failure in 0 of 3 runs: 0 % (95 %: 0 to 56 %)").prints("[  3/3]  passed");
    let runs = std::fs::read_dir(tribunal.store().join("runs")).unwrap().count();
    assert_eq!(runs, 1, "a passed run leaves a log line and no folder");
    let log = std::fs::read_to_string(tribunal.store().join("runs.jsonl")).unwrap();
    assert_eq!(log.lines().filter(|line| line.contains(" replay ")).count(), 3, "{log}");
    tribunal.call(&["replay", &id, "--cluster", "sim"]).exits(64).prints("live cluster");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_simulated_failure_is_repeated_with_real_processes() {
    let tribunal = simulated(&[WITH_BUG, &["--option", "transport=stream"]].concat(), 1);
    let id = file(&tribunal, "").file_name().unwrap().to_string_lossy().into_owned();
    let play = |more: &[&str]| {
        let args = ["replay", &id, "--cluster", "process", "--format", "json"];
        let ended = tribunal.call(&[&args[..], more].concat());
        let document: Value = serde_json::from_str(&ended.stdout).expect(&ended.stderr);
        // Real processes may or may not reproduce the failure, but the runs must be counted.
        assert!(matches!(ended.code, Some(0..=2)), "{document}");
        assert_eq!(i64::from(ended.code.unwrap()), document["exit"].as_i64().unwrap());
        assert_eq!(document["asked"], document["made"]);
        assert!(document["counts"]["faults_installed"].as_u64().unwrap() > 0, "{document}");
        assert!(
            document["left_out"][0].as_str().unwrap().contains("transport=stream"),
            "{document}"
        );
        let folders = std::fs::read_dir(tribunal.store().join("runs")).unwrap().count();
        assert_eq!(folders, document["kept"].as_array().unwrap().len() + 1);
        for kept in document["kept"].as_array().unwrap() {
            let kept = tribunal.store().join("runs").join(kept.as_str().unwrap());
            std::fs::remove_dir_all(kept).unwrap();
        }
        document
    };
    assert_eq!(play(&["--times", "3"])["made"], 3);
    assert!(file(&tribunal, "").ends_with(&id), "latest is restored");
    assert_eq!(play(&["--times", "1", "--targets", "resolved"])["targets"], "resolved");
    assert!(nodes_of(&tribunal.store()).is_empty());
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_shrunk_run_is_repeated_with_its_exact_operations() {
    let tribunal = simulated(WITH_BUG, 1);
    tribunal.call(&["shrink", "--time-limit", "20s"]).exits(1);
    tribunal.call(&["replay"]).exits(0).prints("the same bytes");
    let plan: Value = serde_json::from_slice(&std::fs::read(file(&tribunal, "plan.json")).unwrap())
        .expect("a plan");
    let operations =
        plan["script"]["operations"].as_array().expect("recorded operations").len() as u64;
    let outcome = tribunal.call(&["replay", "--cluster", "process", "--times", "2"]);
    assert!(matches!(outcome.code, Some(0..=2)), "{}\n{}", outcome.stdout, outcome.stderr);
    outcome.prints("the same failure");
    let log = std::fs::read_to_string(tribunal.store().join("runs.jsonl")).unwrap();
    let lines: Vec<Value> = log.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let played = lines.iter().filter(|line| line["cluster"] == "process");
    let count = |line: &Value| {
        ["ok", "fail", "info"].iter().map(|end| line[*end].as_u64().unwrap()).sum::<u64>()
    };
    let counts: Vec<u64> = played.map(count).collect();
    assert_eq!(counts.len(), 2);
    // A run can have fewer operations than the plan, because a process performs no further ones
    // after an operation with unknown outcome.
    assert!(counts.iter().all(|count| (1..=operations).contains(count)), "{counts:?}");
}

#[test]
fn an_interrupted_replay_prints_its_results_so_far() {
    let tribunal = Tribunal::new();
    let long = ["run", "--cluster", "sim", "--nodes", "3", "--nemesis", "kill", "--seed", "7"];
    tribunal.call(&[&long[..], &["--time-limit", "60s"]].concat()).exits(0);
    let first = tribunal.store().join("latest").canonicalize().unwrap();
    let mut command = tribunal.command(&["replay", "--cluster", "process"]);
    let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it starts");
    let has_load = |run: std::fs::DirEntry| {
        let history = std::fs::read_to_string(run.path().join("history.jsonl"));
        !first.ends_with(run.file_name()) && history.is_ok_and(|text| text.lines().count() > 100)
    };
    let runs = || std::fs::read_dir(tribunal.store().join("runs")).unwrap().flatten();
    wait_until("the load has started", || runs().any(has_load));
    kill(Pid::from_raw(child.id() as i32), Signal::SIGINT).expect("SIGINT");
    let output = child.wait_with_output().expect("it ends");
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(130), "{stdout}");
    assert!(stdout.contains("0 of 20 runs in ") && stdout.contains("interrupted"), "{stdout}");
    assert!(stdout.contains("any failure in 0 of 0 runs: no rate"), "{stdout}");
    assert!(nodes_of(&tribunal.store()).is_empty());
}
