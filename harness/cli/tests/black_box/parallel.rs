//! Live runs side by side.

use std::fs;
use std::process::Stdio;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;

use crate::support::{Ended, Tribunal, has_program, nodes_of, wait_until};

/// System whose client makes ids by itself.
const SYSTEM: &str = r#"
name = "ids"
workloads = ["unique-ids"]
cluster = "process"
ports = { main = 7412 }
[[process]]
program = "python3"
args = ["-Sm", "http.server", "-b", "{listen.main.host}", "{listen.main.port}"]
[client]
port = "main"
program = "python3"
args = ["-S", "{here}/client.py"]
"#;
/// Client that leaves a file when its load begins. From the file with the number `BREAKS_AT` on,
/// the clients repeat one id.
const CLIENT: &str = r#"
import json, os, sys
marks, place = "MARKS", None
for message in map(json.loads, sys.stdin):
    if place is None and "f" in message:
        open(f"{marks}/{os.getpid()}", "w").close()
        place = len(os.listdir(marks))
    is_broken = place and place >= BREAKS_AT
    value = "same" if is_broken else f"{os.getpid()} {message['id']}"
    print(json.dumps({"id": message["id"], "type": "ok", "value": value}), flush=True)
"#;
/// Client of registers that invents values. In the first run, it waits until another has ended.
const LATE_CLIENT: &str = r#"
import glob, json, os, sys
runs = os.path.dirname(__file__) + "/../store/runs/*/"
is_first = len(glob.glob(runs + "plan.json")) == 1
for message in map(json.loads, sys.stdin):
    is_due = not is_first or glob.glob(runs + "bundle.json")
    is_ok = "f" not in message or is_due and message["f"] == "read"
    answer = {"type": "ok", "value": -7} if is_ok else {"type": "fail", "error": "unavailable"}
    print(json.dumps({"id": message["id"], **answer}), flush=True)
"#;
const FLAGS: &str = "--nemesis none --nodes 1 --rate 50 --concurrency 1 --seed 1 --format json";

struct Ids {
    tribunal: Tribunal,
    marks: tempfile::TempDir,
    folder: String,
}

impl Ids {
    fn with(top: &str, breaks_at: u32) -> Ids {
        let (tribunal, marks) = (Tribunal::new(), tempfile::tempdir().unwrap());
        let client = CLIENT
            .replace("MARKS", &marks.path().to_string_lossy())
            .replace("BREAKS_AT", &breaks_at.to_string());
        let folder = tribunal.store().with_file_name("ids");
        fs::create_dir(&folder).unwrap();
        tribunal.file("ids/client.py", &client);
        tribunal.file("ids/system.toml", &format!("{top}{SYSTEM}"));
        Ids { tribunal, marks, folder: folder.display().to_string() }
    }

    fn command(&self, line: &str) -> std::process::Command {
        let line = format!("{line} --system {} {FLAGS}", self.folder);
        self.tribunal.command(&line.split_whitespace().collect::<Vec<_>>())
    }

    fn call(&self, line: &str) -> Ended {
        Ended::of(&mut self.command(line))
    }

    /// Interrupts a command once three runs have a load, which none of them would end by itself.
    fn interrupt_three(&self, line: &str) -> (Option<i32>, Value) {
        let mut command = self.command(&format!("{line} --jobs 3 --time-limit 2m"));
        let child = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        wait_until("three runs have ten operations each", || {
            let runs = fs::read_dir(self.tribunal.store().join("runs")).into_iter().flatten();
            let histories = runs.flatten().map(|run| run.path().join("history.jsonl"));
            histories.flat_map(fs::read_to_string).filter(|it| it.lines().count() > 20).count() == 3
        });
        kill(Pid::from_raw(child.id().try_into().unwrap()), Signal::SIGINT).unwrap();
        let output = child.wait_with_output().unwrap();
        assert!(fs::read_dir(self.marks.path()).unwrap().count() >= 3);
        assert_eq!(nodes_of(&self.tribunal.store()), [0_u32; 0]);
        (output.status.code(), serde_json::from_slice(&output.stdout).unwrap())
    }

    fn kept(&self) -> usize {
        fs::read_dir(self.tribunal.store().join("runs")).unwrap().count()
    }
}

#[test]
fn jobs_need_a_folder_that_allows_parallel_runs() {
    for top in ["", "parallel = false"] {
        for command in ["run --runs 2 --jobs 2", "hunt --jobs 2"] {
            Ids::with(top, 99).call(command).exits(64).prints("write `parallel = true`");
        }
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_only_a_silent_folder_gets_the_hint() {
    if !has_program("python3") {
        return;
    }
    for (top, hints) in [("", 1), ("parallel = false", 0)] {
        let ended = Ids::with(top, 99).call("run --runs 3 --time-limit 200ms --fail-on harness");
        assert_eq!(ended.exits(0).stderr.matches("one run at a time").count(), hints);
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_hunt_ends_and_counts_its_interrupted_runs() {
    if !has_program("python3") {
        return;
    }
    let ids = Ids::with("parallel = true", 99);
    let (code, report) = ids.interrupt_three("hunt");
    let counts = ["made", "interrupted", "most_at_once"].map(|it| report["runs"][it].as_u64());
    assert_eq!((code, counts, ids.kept()), (Some(130), [0, 3, 3].map(Some), 0));
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_an_interrupted_batch_keeps_a_later_violation() {
    if !has_program("python3") {
        return;
    }
    let ids = Ids::with("parallel = true", 3);
    let (code, _) = ids.interrupt_three("run --runs 5");
    let log = fs::read_to_string(ids.tribunal.store().join("runs.jsonl")).unwrap();
    assert!(log.contains(r#""verdict":"invalid""#), "{log}");
    assert_eq!(code, Some(1));
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_parallel_batch_ends_at_its_first_failure() {
    if !has_program("python3") {
        return;
    }
    let ids = Ids::with("parallel = true", 1);
    ids.call("run --runs 9 --jobs 3 --time-limit 1s").exits(1).prints("[  1/9]  seed 1");
    assert_eq!((ids.kept(), nodes_of(&ids.tribunal.store())), (1, Vec::new()));
    assert!(ids.tribunal.store().join("latest/run.json").is_file());
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_latest_is_the_failed_run_although_it_ends_last() {
    if !has_program("python3") {
        return;
    }
    let ids = Ids::with("", 0);
    let system = SYSTEM.replace("unique-ids", "register");
    ids.tribunal.file("ids/system.toml", &format!("parallel = true{system}"));
    ids.tribunal.file("ids/client.py", LATE_CLIENT);
    // The removal of the second run leaves `latest` at the last name.
    let store = ids.tribunal.store();
    fs::create_dir_all(store.join("runs/9999")).unwrap();
    fs::write(store.join("runs/9999/run.json"), "{}").unwrap();
    ids.call("run --runs 2 --jobs 2 --time-limit 1m --stop-on-violation --recovery-limit 1s")
        .exits(1);
    let latest = fs::read_link(store.join("latest")).unwrap();
    assert!(latest.to_string_lossy().ends_with("Z-1"), "{latest:?}");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_parallel_batch_takes_less_than_its_runs() {
    if !has_program("python3") {
        return;
    }
    let ids = Ids::with("parallel = true", 99);
    let ended = ids.call("run --runs 3 --jobs 3 --time-limit 1s --fail-on harness").exits(0);
    let batch: Value = serde_json::from_str(&ended.stdout).unwrap();
    let times = [0, 1, 2].map(|run| batch["runs"][run]["duration"].as_u64().unwrap());
    assert!((times[0]..times.iter().sum()).contains(&batch["took"].as_u64().unwrap()), "{batch}");
}
