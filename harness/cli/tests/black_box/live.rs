//! Whole runs with real processes: valid, invalid, killed and interrupted ones.
//!
//! The tests run one at a time, so that they do not compete for processors.

mod host;

use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use crate::support::{Ended, Tribunal, lock_clean, nodes_of, wait_until};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

const NO_NODES: [u32; 0] = [];

const SHORT_RAFT: &[&str] =
    &["run", "--nodes", "3", "--nemesis", "kill", "--time-limit", "10s", "--seed", "11"];

fn start(tribunal: &Tribunal, args: &[&str]) -> Child {
    let mut command = tribunal.command(args);
    command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it starts")
}

fn end(child: Child) -> Ended {
    let output = child.wait_with_output().expect("it ends");
    Ended {
        code: output.status.code(),
        stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
        stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
    }
}

/// Folder of the latest run.
fn latest(tribunal: &Tribunal) -> PathBuf {
    tribunal.store().join("latest").canonicalize().expect("a latest run")
}

fn line_count(path: &Path) -> usize {
    std::fs::read_to_string(path).map_or(0, |text| text.lines().count())
}

/// Waits until the history file contains more than `events` lines.
fn wait_for_load(tribunal: &Tribunal, events: usize) {
    let history = tribunal.store().join("latest/history.jsonl");
    wait_until("the load has started", || line_count(&history) > events);
}

/// Text between the first `from` and the next `to`.
fn between<'a>(text: &'a str, from: &str, to: &str) -> &'a str {
    let inner = text.split_once(from).and_then(|(_, rest)| rest.split_once(to));
    inner.unwrap_or_else(|| panic!("nothing between {from} and {to}")).0
}

/// Data of a page's timeline, as text. The page has it as base64 of zlib.
fn timeline_data(tribunal: &Tribunal, page: &str) -> String {
    let encoded = tribunal.file("timeline", between(page, "id=\"run-data\">", "</script>"));
    let packed = Command::new("base64").arg("-d").arg(encoded).output().expect("base64").stdout;
    let mut data = Vec::new();
    flate2::read::ZlibDecoder::new(&packed[..]).read_to_end(&mut data).expect("zlib");
    String::from_utf8_lossy(&data).into_owned()
}

/// Asserts that a page has the last line of a node's log in its excerpt and on its timeline.
fn assert_shows_log(tribunal: &Tribunal, page: &str, node: &str) {
    let file = format!("nodes/{node}/stderr.log");
    let log = std::fs::read_to_string(latest(tribunal).join(&file)).expect("a log");
    let line = log.lines().last().expect("a line");
    // HTML and JSON escape different characters, so compare the text before the first of them.
    let start = line.split(['"', '\'', '<', '>', '&', '\\']).next().expect("a part");
    assert!(start.len() > 10, "too short to identify a line: {line}");
    let excerpt = between(page, &format!("<code>{file}</code> <span"), "</pre>");
    assert!(excerpt.contains(start), "the excerpt lacks {line}");
    let event = format!(r#""{node}","log","{start}"#);
    assert!(timeline_data(tribunal, page).contains(&event), "the timeline lacks {line}");
}

#[test]
fn a_correct_cluster_is_valid_and_leaves_nothing_running() {
    let tribunal = Tribunal::new();
    let verbose = [SHORT_RAFT, &["-v"]].concat();
    tribunal.call(&verbose).exits(0).prints("VALID").prints("kill faults installed");
    assert_eq!(nodes_of(&tribunal.store()), NO_NODES);
    let folder = latest(&tribunal);
    for file in ["run.json", "plan.json", "schedule.json", "history.jsonl", "faults.jsonl"] {
        assert!(folder.join(file).is_file(), "{file}");
    }
    tribunal.call(&["check", "latest"]).exits(0).prints("VALID");
    tribunal.call(&["show", "latest"]).exits(0).prints("No violation found");
    tribunal.call(&["list", "runs"]).exits(0).prints("VALID");
    let name = "report-register-kill-11.html";
    let first = std::fs::read(folder.join(name)).expect("the run's report");
    for node in ["n1", "n2", "n3"] {
        assert_shows_log(&tribunal, &String::from_utf8_lossy(&first), node);
    }
    tribunal.call(&["report", "latest"]).exits(0);
    let again = std::fs::read(folder.join(name)).expect("the report again");
    assert!(first == again, "a stored run renders to the same bytes");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_plan_and_a_schedule_repeat_a_run() {
    let tribunal = Tribunal::new();
    let first = ["run", "--system", "single", "--nemesis", "pause", "--time-limit", "3s"];
    // A pass needs ten invocations under the pause, and each idle client makes only one.
    tribunal.call(&[&first[..], &["--seed", "7", "--concurrency", "40"]].concat()).exits(0);
    let folder = latest(&tribunal);
    let plan = std::fs::read(folder.join("plan.json")).expect("a plan");
    tribunal.call(&["run", "--plan", "latest"]).exits(0);
    let again = std::fs::read(latest(&tribunal).join("plan.json")).expect("a plan");
    assert_eq!(plan, again);
    let schedule = folder.join("schedule.json");
    let schedule = schedule.to_str().expect("UTF-8");
    let single = ["run", "--system", "single", "--schedule", schedule, "--time-limit", "3s"];
    tribunal.call(&[&single[..], &["--seed", "8"]].concat()).exits(0);
    let repeated = latest(&tribunal).join("schedule.json");
    assert_eq!(
        std::fs::read(repeated).expect("a schedule"),
        std::fs::read(folder.join("schedule.json")).expect("a schedule")
    );
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_power_cut_reveals_an_answer_before_the_sync() {
    let tribunal = Tribunal::new();
    let run = |bug: &[&str]| {
        let args = ["run", "--system", "single", "--nemesis", "power:all", "--seed", "3"];
        tribunal.call(&[&args[..], &["--time-limit", "8s"], bug].concat())
    };
    run(&["--bug", "wal.ack_before_fsync"]).exits(1).prints("INVALID").prints("planted");
    run(&[]).exits(0).prints("VALID");
    assert_eq!(nodes_of(&tribunal.store()), NO_NODES);
}

#[test]
fn a_killed_run_leaves_its_history_but_no_nodes() {
    let tribunal = Tribunal::new();
    let mut child = start(&tribunal, &["run", "--time-limit", "60s", "--seed", "5"]);
    wait_for_load(&tribunal, 200);
    child.kill().expect("SIGKILL");
    child.wait().expect("it is gone");
    wait_until("the nodes are gone", || nodes_of(&tribunal.store()).is_empty());
    let _cleaning = lock_clean();
    tribunal.call(&["clean"]).exits(0);
    tribunal.call(&["check", "latest"]).exits(2).prints("the run was killed");
    tribunal.call(&["list", "runs"]).exits(0).prints("KILLED");
    tribunal.call(&["report", "latest"]).exits(0);
}

#[test]
fn an_interrupt_still_heals_checks_and_reports() {
    let tribunal = Tribunal::new();
    let child = start(&tribunal, &["run", "--time-limit", "60s", "--seed", "6"]);
    wait_for_load(&tribunal, 200);
    kill(Pid::from_raw(child.id() as i32), Signal::SIGINT).expect("SIGINT");
    end(child).exits(130).prints("report ");
    assert_eq!(nodes_of(&tribunal.store()), NO_NODES);
    tribunal.call(&["list", "runs"]).exits(0).prints("interrupted");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_parallel_runs_do_not_disturb_each_other() {
    let tribunal = Tribunal::new();
    let (a, b) = (start(&tribunal, SHORT_RAFT), start(&tribunal, SHORT_RAFT));
    end(a).exits(0);
    end(b).exits(0);
    let runs = std::fs::read_dir(tribunal.store().join("runs")).expect("runs").count();
    assert_eq!(runs, 2);
    assert_eq!(nodes_of(&tribunal.store()), NO_NODES);
}

#[test]
fn clean_does_not_affect_a_live_run() {
    let tribunal = Tribunal::new();
    let quiet = ["run", "--nodes", "3", "--nemesis", "none", "--time-limit", "60s"];
    let child = start(&tribunal, &quiet);
    wait_for_load(&tribunal, 50);
    let _cleaning = lock_clean();
    tribunal.call(&["clean"]).exits(0);
    assert_eq!(nodes_of(&tribunal.store()).len(), 3, "the run's nodes survive");
    // Two signals at once are one interrupt, after which the run is still judged.
    let pid = Pid::from_raw(child.id() as i32);
    kill(pid, Signal::SIGINT).and_then(|()| kill(pid, Signal::SIGTERM)).expect("signals");
    let ended = end(child).exits(130).prints("no faults").prints("until then was judged");
    assert!(ended.stdout.starts_with("UNKNOWN"), "{}", ended.stdout);
}

#[test]
fn format_json_prints_valid_json() {
    let tribunal = Tribunal::new();
    let args = ["run", "--system", "memory", "--time-limit", "1s", "--format", "json"];
    let ended = tribunal.call(&args).exits(0);
    let trial: serde_json::Value = serde_json::from_str(&ended.stdout).expect("JSON");
    assert_eq!(trial["verdict"], "valid");
    assert_eq!(trial["state"], "finished");
    let ended = tribunal.call(&["check", "latest", "--format", "json"]).exits(0);
    let row: serde_json::Value = serde_json::from_str(&ended.stdout).expect("JSON");
    assert_eq!((&row["verdict"], &row["exit"]), (&"valid".into(), &0.into()));
    assert_eq!(row["findings"][0]["checker"], "linearizable");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_stop_on_violation_ends_the_load_early() {
    let tribunal = Tribunal::new();
    let mut run = vec!["run", "--nodes", "3", "--concurrency", "9", "--rate", "300"];
    run.extend(["--nemesis", "isolate-leader", "--time-limit", "60s", "--seed", "7"]);
    run.extend(["--bug", "read.local_leader", "--stop-on-violation", "--format", "json"]);
    let ended = tribunal.call(&run).exits(1);
    assert!(ended.stderr.contains("violation at "), "{}", ended.stderr);
    let trial: serde_json::Value = serde_json::from_str(&ended.stdout).expect("JSON");
    assert_eq!((&trial["verdict"], &trial["state"]), (&"invalid".into(), &"finished".into()));
    let phases = trial["phases"].as_array().expect("phases");
    let load = phases.iter().find(|span| span["phase"] == "load").expect("a load");
    let (began, over) = (load["began"].as_u64().unwrap(), load["ended"].as_u64().unwrap());
    assert!(over - began < 55_000_000_000, "the load did not end early: {load}");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_the_demo_finds_its_bug() {
    let tribunal = Tribunal::new();
    let ended = tribunal.call(&["demo"]).exits(1).prints("INVALID").prints("planted");
    assert!(ended.stdout.contains("stale read"), "{}", ended.stdout);
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_repeated_commands_without_sessions_are_found() {
    let tribunal = Tribunal::new();
    let run = |bug: &[&str]| {
        let args = ["run", "--nodes", "3", "--workload", "kv-append", "--nemesis", "lose-reply"];
        tribunal.call(&[&args[..], &["--time-limit", "6s", "--seed", "1"], bug].concat())
    };
    // Timing decides whether a repeated append or a repeated put shows first.
    let shown = run(&["--bug", "session.none"]).exits(1).stdout;
    let signs = ["Duplicate append", "took effect more than once"];
    assert!(signs.iter().any(|sign| shown.contains(sign)), "{shown}");
    run(&[]).exits(0).prints("VALID");
}

#[test]
fn a_history_is_checked_without_its_run_json() {
    let tribunal = Tribunal::new();
    tribunal.call(&["run", "--system", "memory", "--time-limit", "1s"]).exits(0);
    let folder = latest(&tribunal);
    std::fs::write(folder.join("run.json"), "{\"schema_ver").expect("a damaged file");
    tribunal.call(&["check", "latest"]).exits(2).prints("only the run's history is judged");
    std::fs::remove_file(folder.join("run.json")).expect("it was there");
    let folder = folder.to_str().expect("UTF-8");
    tribunal.call(&["check", folder]).exits(2).prints("run.json cannot be read");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_processes_support_packet_delay_but_not_loss() {
    let tribunal = Tribunal::new();
    let run = |nemesis| {
        tribunal.call(&["run", "--nemesis", nemesis, "--time-limit", "6s", "--seed", "1", "-v"])
    };
    run("packet").exits(0).prints("VALID").prints("packet faults installed").prints("under packet");
    let faults = std::fs::read_to_string(latest(&tribunal).join("faults.jsonl")).expect("faults");
    let effective: Vec<_> =
        faults.lines().filter(|line| line.contains("\"effective\":true")).collect();
    assert!(!effective.is_empty() && effective[0].contains(" delayed, "), "{faults}");
    let refused = run("packet:loss").exits(69).prints("none of the faults can be installed here");
    assert_eq!(refused.stderr.matches("namespace or docker").count(), 1, "{}", refused.stderr);
    assert_eq!(refused.stderr.matches("error:").count(), 1, "{}", refused.stderr);
    tribunal.call(&["list", "nemeses"]).exits(0).prints("packet:bandwidth");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_the_load_begins_when_the_cluster_serves() {
    let tribunal = Tribunal::new();
    for system in ["raft", "multi-raft"] {
        let run = ["run", "--system", system, "--nemesis", "none", "--time-limit", "1s", "-v"];
        tribunal.call(&run).exits(0).prints("served before the load");
        let history = std::fs::read_to_string(latest(&tribunal).join("history.jsonl"));
        let history = history.expect("a history");
        let early: Vec<_> = history.lines().take(40).collect();
        assert!(early.iter().all(|line| !line.contains("no-leader")), "{early:#?}");
        assert!(!history.contains("\"key\":-1"), "probes are not recorded");
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_run_says_early_what_it_knows() {
    let tribunal = Tribunal::new();
    let ended = tribunal.call(&["run", "--system", "memory", "--time-limit", "3s"]).exits(0);
    assert!(ended.stderr.contains("so far      no violation found in "), "{}", ended.stderr);
}
