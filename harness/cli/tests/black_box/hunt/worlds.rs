//! Hunts in virtual worlds.

use std::fs;

use serde_json::{Value, json};

use super::{entries, words};
use crate::support::{Ended, Tribunal, has_program, program};
use crate::virtual_world::has_worlds;

const NODE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/black_box/virtual_world/node.py");
const SMALL: &str = "--cluster virtual --workload unique-ids --nodes 1 --time-limit 2s --rate 10 \
                     --shrink-budget 0 --seed 1 --format json";

/// Result of a hunt in a node that executes this Python statement for each request.
fn hunt(tribunal: &Tribunal, statement: &str, flags: &str) -> Value {
    let node = json!(["python3", "-S", NODE, statement]).to_string();
    let mut command = tribunal.command(&["hunt", "--maelstrom", &node]);
    let ended = Ended::of(command.args(words(SMALL)).args(words(flags)));
    serde_json::from_str(&ended.stdout).expect(&ended.stderr)
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_the_jobs_change_no_world_but_a_shard_does() {
    if !has_worlds() || !has_program("python3") {
        return;
    }
    let [one, three, shard] = ["--jobs 1", "--jobs 3", "--shard 1/2"]
        .map(|flags| hunt(&Tribunal::new(), "pass", &format!("--nemesis pause --runs 20 {flags}")));
    for field in ["digest", "exit", "operations", "faults", "reached", "rarest_events"] {
        assert_eq!(one[field], three[field], "{field}");
    }
    assert_eq!([&three["runs"]["made"], &three["runs"]["most_at_once"]], [20, 3]);
    assert_ne!(one["digest"], shard["digest"]);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_finding_is_tried_live_and_stays_if_it_passes_there() {
    if !has_worlds() || !has_program("python3") {
        return;
    }
    let in_world = "__import__('os').getcwd().startswith('/run/tribunal')";
    for (condition, same) in [("True", 1), (in_world, 0)] {
        let (tribunal, statement) = (Tribunal::new(), format!("if {condition}: reply['id'] = 1"));
        let report = hunt(&tribunal, &statement, "--nemesis none --runs 4 --live-runs 1");
        let finding = &report["findings"][0];
        assert_eq!([&report["exit"], &report["runs"]["made"]], [1, 1], "{report}");
        assert_eq!([&finding["live"]["same"], &finding["live"]["passed"]], [same, 1 - same]);
        assert_eq!(finding["repeats_exactly"], true);
        assert_eq!(entries(&tribunal, "runs").len(), 1 + same);
        let page = fs::read_to_string(report["page"].as_str().unwrap()).unwrap();
        assert!(page.contains(&format!("{same} of 1 run on")) && page.contains("repeats exactly"));
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_default_of_one_node_rules_out_no_partition() {
    if !has_worlds() || !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let folder = tribunal.file("place", "").with_file_name("toy");
    let mut new = std::process::Command::new(program());
    Ended::of(new.args(words("new system toy")).current_dir(folder.with_file_name(""))).exits(0);
    let file = folder.join("system.toml");
    let text = fs::read_to_string(&file).unwrap();
    fs::write(file, format!("nodes = {{ min = 1, max = 3, default = 1 }}\n{text}")).unwrap();
    for (flags, is_excluded) in [("--runs 1", false), ("--runs 1 --nodes 1", true)] {
        let mut command = tribunal.command(&["hunt", "--system", folder.to_str().unwrap()]);
        command.args(words("--cluster virtual --time-limit 2s --rate 5 --seed 1 --format json"));
        let ended = Ended::of(command.args(words(flags)));
        let report: Value = serde_json::from_str(&ended.stdout).expect(&ended.stderr);
        let excluded = report["not_reached"]["excluded_faults"].as_array().unwrap();
        assert_eq!(excluded.contains(&json!("partition")), is_excluded, "{flags}");
    }
}

#[test]
fn live_runs_need_a_world_and_a_number() {
    for flags in ["--cluster sim --live-runs 1", "--cluster virtual --live-runs -1"] {
        let ended = Tribunal::new().call(&words(&format!("hunt {flags}"))).exits(64);
        assert!(ended.stderr.contains("--live-runs"), "{}", ended.stderr);
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_raft_runs_as_a_plain_program_without_marks() {
    if !has_worlds() || !has_program("python3") {
        return;
    }
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scripts/measure/plain-raft");
    let (tribunal, others) = (Tribunal::new(), std::env::var("PATH").unwrap());
    let mut command = tribunal.command(&["run", "--system", folder]);
    command.args(words("--cluster virtual --nemesis none --time-limit 5s --rate 20 --seed 1"));
    command.env("PATH", format!("{}:{others}", program().with_file_name("").display()));
    Ended::of(&mut command).exits(0);
    let log =
        |node| fs::read_to_string(tribunal.store().join(format!("latest/nodes/{node}/stderr.log")));
    let logs = ["n1", "n2", "n3"].map(|node| log(node).unwrap()).concat();
    assert!(logs.contains("became leader") && !logs.contains("election"), "{logs}");
}
