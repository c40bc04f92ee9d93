//! `tribunal hunt`: its verdict, its files, and the way from one hunt to the next.

mod code;
mod evidence;
mod worlds;

use std::fs;
use std::path::PathBuf;
use std::process::Stdio;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::{Value, json};

use crate::support::{Ended, Tribunal, has_program, nodes_of, wait_until};

/// Settings of cheap runs.
const SMALL: &str = "hunt --system single -w register --nemesis power --time-limit 3s --rate 40";
const BUG: &str = "--bug wal.ack_before_fsync --runs 300";

fn words(line: &str) -> Vec<&str> {
    line.split_whitespace().collect()
}

fn hunt(tribunal: &Tribunal, flags: &str) -> Ended {
    tribunal.call(&words(&format!("{SMALL} {flags}")))
}

#[track_caller]
fn result(tribunal: &Tribunal, flags: &str, code: i32) -> Value {
    serde_json::from_str(&hunt(tribunal, &format!("{flags} --format json")).exits(code).stdout)
        .unwrap()
}

fn entries(tribunal: &Tribunal, folder: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(tribunal.store().join(folder)).into_iter().flatten();
    entries.map(|entry| entry.unwrap().path()).collect()
}

#[test]
fn a_seed_gives_one_result_whatever_the_jobs_and_the_store() {
    let tribunal = Tribunal::new();
    let [one, three, continued] = ["--jobs 1", "--jobs 3", "--continue"]
        .map(|flags| result(&tribunal, &format!("--seed 5 --runs 70 {flags}"), 0));
    for field in ["digest", "runs", "reached", "rarest_events"] {
        assert_eq!(one[field], three[field], "{field}");
    }
    assert_eq!(one["runs"]["made"], 70);
    assert_ne!(one["digest"], continued["digest"]);
    assert!(continued["nights"][2]["curve"][0][1].as_u64() > Some(0), "it begins with a memory");
    assert!(entries(&tribunal, "runs").is_empty());
    tribunal.call(&["index"]).exits(0).prints("No violation found");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_finding_is_shrunk_and_fails_again_in_the_next_hunt() {
    let tribunal = Tribunal::new();
    let first = hunt(&tribunal, &format!("{BUG} --seed 1 --shrink-budget 2s")).exits(1);
    first.prints("\n  found in run ").prints("needs:").prints("power");
    let batch = &entries(&tribunal, "batches")[0];
    for (file, text) in
        [("junit.xml", "<failure"), ("summary.md", "needs"), ("index.html", "../../runs/")]
    {
        assert!(fs::read_to_string(batch.join(file)).unwrap().contains(text), "{file}");
    }
    tribunal.call(&["list", "runs"]).exits(0).prints("INVALID");
    tribunal.call(&["clean", "--runs-older-than", "1ns", "--dry-run"]).exits(0).prints("-hunt");
    fs::remove_dir_all(tribunal.store().join("runs")).unwrap();
    let next = result(&tribunal, BUG, 1);
    assert_eq!(
        (&next["findings"][0]["state"], &next["runs"]["made"]),
        (&json!("again"), &json!(0))
    );
    let test = next["findings"][0]["regression"].as_str().unwrap();
    tribunal.call(&["run", "--plan", test]).exits(1);
    hunt(&tribunal, &format!("{BUG} --fail-on harness")).exits(0).prints("INVALID");
    fs::write(test, "{}").unwrap();
    hunt(&tribunal, &format!("{BUG} --shrink-budget 0")).prints("undecided: ");
}

#[test]
fn equal_failures_share_a_finding_and_a_folder() {
    let tribunal = Tribunal::new();
    let flags = "--bug wal.ack_before_fsync --runs 60 --seed 1 --keep-going --shrink-budget 0";
    let ended = result(&tribunal, flags, 1);
    let findings = ended["findings"].as_array().unwrap();
    let hits: u64 = findings.iter().map(|it| it["hits"].as_u64().unwrap()).sum();
    assert!(ended["runs"]["invalid"] == hits && hits > findings.len() as u64, "{ended}");
    assert_eq!(entries(&tribunal, "runs").len(), findings.len());
}

#[test]
fn damaged_state_is_reported_and_kept() {
    let tribunal = Tribunal::new();
    let hunt = |flags| hunt(&tribunal, &format!("--runs 2 --fail-on invalid {flags}"));
    hunt("").exits(0);
    let folder = &entries(&tribunal, "hunts")[0];
    fs::write(folder.join("memory.json"), "damaged").unwrap();
    hunt("").exits(0).prints("kept as memory.json.").prints("continues after 2 runs");
    fs::write(folder.join("state.json"), "damaged").unwrap();
    hunt("").exits(65).prints("state.json").prints("--fresh");
    hunt("--fresh").exits(0);
    let texts = fs::read_dir(folder).unwrap().flat_map(|it| fs::read(it.unwrap().path()));
    assert_eq!(texts.filter(|text| text == b"damaged").count(), 2);
}

#[test]
fn merged_shards_pass_only_if_each_has_run_this_time() {
    let (one, two) = (Tribunal::new(), Tribunal::new());
    let shard = |store, part| result(store, &format!("--seed 5 --runs 30 --shard {part}"), 0);
    let stores = [&one, &two].map(|it| it.store().display().to_string());
    let first = shard(&one, "1/2");
    one.call(&["merge", &stores[0]]).exits(2).prints("shard 2/2 is missing");
    assert_ne!(first["digest"], shard(&two, "2/2")["digest"]);
    one.call(&["merge", &stores[0], &stores[1]]).exits(0).prints("in 60 runs");
    hunt(&one, "--runs 1 --shard 1/2").prints("continues after 60 runs");
    one.call(&["merge", &stores[0], &stores[1]]).exits(2).prints("shard 2/2 is missing");
}

#[test]
fn an_interrupted_hunt_keeps_the_work_of_a_parallel_one() {
    let tribunal = Tribunal::new();
    let mut long = tribunal.command(&words(&format!("{SMALL} --jobs 1 --budget 60s")));
    let mut long = long.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    wait_until("the first save", || !entries(&tribunal, "hunts").is_empty());
    let short = || result(&tribunal, "--runs 2 --fail-on invalid", 0);
    short();
    kill(Pid::from_raw(long.id() as i32), Signal::SIGINT).unwrap();
    assert_eq!(long.wait().unwrap().code(), Some(130));
    assert_eq!(short()["nights"].as_array().unwrap().len(), 3);
}

#[test]
fn the_budget_ends_a_live_run_which_then_is_no_evidence() {
    let tribunal = Tribunal::new();
    let line = "hunt --system single --cluster process --time-limit 10m --budget 1s --seed 1";
    tribunal.call(&words(line)).exits(2).prints("Nothing was tested").prints("raise --budget");
    assert!(entries(&tribunal, "runs").is_empty() && nodes_of(&tribunal.store()).is_empty());
}

#[test]
fn a_killed_hunt_leaves_no_nodes_and_the_next_one_starts() {
    let tribunal = Tribunal::new();
    let line = "hunt --system single --cluster process --nemesis none --time-limit 10m";
    let mut long = tribunal.command(&words(line));
    let mut long = long.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    wait_until("a node runs", || !nodes_of(&tribunal.store()).is_empty());
    long.kill().unwrap();
    long.wait().unwrap();
    wait_until("the node is gone", || nodes_of(&tribunal.store()).is_empty());
    let next = tribunal.call(&words(&format!("{line} --budget 1s --format json"))).exits(2);
    let next: Value = serde_json::from_str(&next.stdout).unwrap();
    assert_eq!(next["nights"].as_array().unwrap().len(), 2);
}

#[test]
fn only_the_third_harness_error_in_a_row_ends_a_hunt() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let call = |line| {
        Ended::of(tribunal.command(&words(line)).current_dir(tribunal.store().parent().unwrap()))
    };
    call("new system toy").exits(0);
    tribunal.file("toy/server.py", "raise SystemExit(1)");
    call("hunt --system ./toy --cluster process --nodes 1").exits(3).prints("3 runs in a row");
    assert_eq!(entries(&tribunal, "runs").len(), 3);
}

#[test]
fn wrong_flags_are_refused_before_anything_is_stored() {
    let tribunal = Tribunal::new();
    for (flags, text) in [
        ("--budget 0", "--budget"),
        ("--shrink-budget -1", "--shrink-budget"),
        ("--runs 0", "--runs"),
        ("--shard 3/2", "not a part of a hunt"),
        ("--cluster process --jobs 0", "out of range"),
        ("--bug nothing", "nothing"),
        ("--option nothing=1", "nothing"),
        ("--nodes 0", "--nodes"),
    ] {
        hunt(&tribunal, flags).exits(64).prints(text);
    }
    assert!(!tribunal.store().exists());
}
