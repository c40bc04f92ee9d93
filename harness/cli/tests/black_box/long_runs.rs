//! Live runs that are longer than `--window`, and compressed histories.

use std::path::PathBuf;
use std::process::Stdio;

use serde_json::Value;

use crate::support::{Ended, Tribunal, has_program, wait_until};

const MEMORY: &str = "run --system memory --nemesis none --rate 4000 --time-limit 2s --seed 1";

/// One Redis server that saves nothing, and claims more.
const FORGETFUL: &str = r#"
name = "forgetful"
nodes = { min = 1, max = 1, default = 1 }
workloads = ["register"]
ports = { client = 6379 }

[[process]]
program = "redis-server"
args = ["--bind", "{listen.client.host}", "--port", "{listen.client.port}", "--protected-mode", "no", "--dir", "{data}"]

[client]
port = "client"
speaks = "redis"

[[claim]]
faults = ["kill", "pause"]
promise = "linearizable"
"#;

fn call(tribunal: &Tribunal, words: &str) -> Ended {
    tribunal.call(&words.split(' ').collect::<Vec<_>>())
}

fn latest(tribunal: &Tribunal, name: &str) -> PathBuf {
    tribunal.store().join("latest").join(name)
}

fn lines(path: PathBuf) -> Vec<Value> {
    let text = std::fs::read_to_string(path).unwrap();
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn trial(tribunal: &Tribunal) -> Value {
    serde_json::from_slice(&std::fs::read(latest(tribunal, "run.json")).unwrap()).unwrap()
}

fn has_dropped(tribunal: &Tribunal) -> bool {
    let trial = trial(tribunal);
    trial["health"].as_array().unwrap().iter().any(|row| row["name"] == "dropped from memory")
}

#[test]
fn a_run_drops_operations_from_memory_and_still_counts_them() {
    let tribunal = Tribunal::new();
    call(&tribunal, &format!("{MEMORY} --window 200")).exits(0);
    assert!(has_dropped(&tribunal));
    let events = lines(latest(&tribunal, "history.jsonl")).split_off(1);
    assert!(events.iter().zip(0..).all(|(event, number)| event["index"] == number));
    let ok = events.iter().filter(|event| event["type"] == "ok").count();
    assert_eq!(lines(tribunal.store().join("runs.jsonl"))[0]["ok"], ok);
    assert_eq!(trial(&tribunal)["findings"][0]["cost"]["operations"], events.len() / 2);
    let page = std::fs::read_to_string(latest(&tribunal, "report-register-none-1.html")).unwrap();
    assert!(page.contains("operations; the timeline has"));
    call(&tribunal, "check latest --window 200 --format json").exits(0).prints("before them");
    call(&tribunal, "check latest --window 0").exits(0);
    call(&tribunal, "report latest").exits(0);
}

#[test]
fn a_run_on_lists_drops_transactions_and_still_counts_them() {
    let tribunal = Tribunal::new();
    let flags = "--window 400 --workload list-append --option keys=2";
    call(&tribunal, &format!("{MEMORY} {flags}")).exits(0);
    assert!(has_dropped(&tribunal));
    let events = lines(latest(&tribunal, "history.jsonl"));
    let ok = events.iter().filter(|event| event["type"] == "ok").count();
    assert_eq!(lines(tribunal.store().join("runs.jsonl"))[0]["ok"], ok);
    call(&tribunal, "check latest --window 400 --format json").exits(0).prints("before them");
    call(&tribunal, "report latest").exits(0);
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_late_violation_on_lists_ends_the_load() {
    let tribunal = Tribunal::new();
    let kill = |id: u32| {
        let kind = r#""family":"kill","kind":"kill","targets":"all","lasts":"200ms""#;
        format!(r#"{{"id":{id},{kind},"at":"{}s"}}"#, 3 + 3 * id)
    };
    let faults = (1..10).map(kill).collect::<Vec<_>>().join(",");
    let schedule =
        tribunal.file("kill.json", &format!(r#"{{"tribunal_schedule":1,"faults":[{faults}]}}"#));
    let system = "--system single --cluster process --bug apply.replay_twice --concurrency 5";
    let load = "--workload list-append --rate 200 --time-limit 10m --seed 1";
    let flags = format!("--window 400 --stop-on-violation --schedule {}", schedule.display());
    call(&tribunal, &format!("run {system} {load} {flags}")).exits(1).prints("duplicate-elements");
    assert!(has_dropped(&tribunal));
    call(&tribunal, "check latest --window 400").exits(1).prints("duplicate-elements");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_other_workloads_and_a_window_of_zero_keep_all_operations() {
    for flags in ["--window 0", "--window 200 --workload rw-register"] {
        let tribunal = Tribunal::new();
        call(&tribunal, &format!("{MEMORY} {flags}")).exits(0);
        assert!(!has_dropped(&tribunal), "{flags}");
    }
    call(&Tribunal::new(), "run --window -1").exits(64).prints("--window -1 is negative");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_late_violation_is_found_and_names_the_lines_of_the_file() {
    if !has_program("redis-server") {
        return;
    }
    let tribunal = Tribunal::new();
    let system = tribunal.file("system.toml", FORGETFUL);
    let fault =
        r#"{"id":1,"family":"kill","kind":"kill","targets":"all","at":"3s","lasts":"200ms"}"#;
    let schedule =
        tribunal.file("kill.json", &format!(r#"{{"tribunal_schedule":1,"faults":[{fault}]}}"#));
    let (system, schedule) = (system.parent().unwrap().display(), schedule.display());
    let flags = "--rate 1000 --time-limit 10m --window 200 --stop-on-violation --seed 1";
    call(&tribunal, &format!("run --system {system} --schedule {schedule} {flags}")).exits(1);
    assert!(has_dropped(&tribunal));
    let (events, trial) = (lines(latest(&tribunal, "history.jsonl")), trial(&tribunal));
    for operation in trial["findings"][0]["witness"]["operations"].as_array().unwrap() {
        let event = &events[operation["index"].as_u64().unwrap() as usize + 1];
        assert_eq!(
            (&event["time"], &event["process"]),
            (&operation["invoked"], &operation["process"])
        );
    }
    // The history has several anomalies, and the one that is named depends on what was dropped.
    for window in [0, 200] {
        let checked = call(&tribunal, &format!("check latest --window {window}"));
        checked.exits(1).prints("not linearizable").prints("kill #1");
    }
}

#[test]
fn a_run_that_cannot_fit_into_memory_says_so_at_its_start() {
    let tribunal = Tribunal::new();
    let words =
        "run --system memory --nemesis none --workload rw-register --rate 50000 --time-limit 100h";
    let log = tribunal.file("stderr", "");
    let mut command = tribunal.command(&words.split(' ').collect::<Vec<_>>());
    let mut run = command.stderr(std::fs::File::create(&log).unwrap()).spawn().unwrap();
    let says = || std::fs::read_to_string(&log).unwrap().contains("of the 18,000,000,000 planned");
    wait_until("the warning", || says() || run.try_wait().unwrap().is_some());
    run.kill().and_then(|()| run.wait()).unwrap();
    assert!(says());
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_compressed_history_serves_every_command() {
    for (run, replay) in
        [(MEMORY, "replay latest --times 1"), ("run --cluster sim --seed 1", "replay latest")]
    {
        let tribunal = Tribunal::new();
        call(&tribunal, &format!("{run} --compress")).exits(0);
        let file = latest(&tribunal, "history.jsonl.gz");
        let bytes = std::fs::read(&file).unwrap();
        assert!(bytes.starts_with(&[0x1f, 0x8b]) && !latest(&tribunal, "history.jsonl").exists());
        let by_file = format!("check {}", file.display());
        for words in ["check latest", &by_file, "report latest", "show latest", "export latest"] {
            let ended = call(&tribunal, words).exits(0);
            assert!(!ended.stderr.contains("warning"), "{words}: {}", ended.stderr);
        }
        std::fs::write(&file, &bytes[..bytes.len() / 2]).unwrap();
        call(&tribunal, "check latest").exits(65).prints("history.jsonl.gz was cut");
        std::fs::write(&file, bytes).unwrap();
        call(&tribunal, replay).exits(0);
    }
}

#[test]
fn a_killed_run_leaves_a_readable_compressed_history() {
    let tribunal = Tribunal::new();
    let words = "run --system memory --nemesis none --rate 2000 --time-limit 5m --compress";
    let mut command = tribunal.command(&words.split(' ').collect::<Vec<_>>());
    let mut run = command.stderr(Stdio::null()).spawn().unwrap();
    let size = || std::fs::metadata(latest(&tribunal, "history.jsonl.gz")).map_or(0, |it| it.len());
    wait_until("some operations", || size() > 10_000);
    run.kill().and_then(|()| run.wait()).unwrap();
    call(&tribunal, "check latest").exits(2).prints("its gzip data is incomplete");
}

#[test]
fn a_killed_run_that_dropped_operations_is_checked_in_parts() {
    let tribunal = Tribunal::new();
    let words = "run --system memory --nemesis none --rate 2000 --time-limit 5m --window 200";
    let mut command = tribunal.command(&words.split(' ').collect::<Vec<_>>());
    let mut run = command.stderr(Stdio::null()).spawn().unwrap();
    let size = || std::fs::metadata(latest(&tribunal, "history.jsonl")).map_or(0, |it| it.len());
    wait_until("several windows", || size() > 500_000);
    run.kill().and_then(|()| run.wait()).unwrap();
    call(&tribunal, "check latest --window 200 --format json").exits(2).prints("before them");
    call(&tribunal, "report latest").exits(0);
}
