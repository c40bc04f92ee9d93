//! Commands that read stored results keep every violation, and damage no file.

use std::fs;
use std::path::Path;

use crate::support::{Ended, Tribunal};

const VALID: &str = "run --cluster sim --seed 1 --time-limit 2s --nemesis none";
const INVALID: &str = "run --cluster sim --seed 1 --time-limit 5s --workload kv-append \
                       --nemesis lose-reply --bug session.none";

fn call(tribunal: &Tribunal, command: &str) -> Ended {
    tribunal.call(&command.split(' ').collect::<Vec<_>>())
}

fn index(tribunal: &Tribunal, stores: &[&Path]) -> String {
    let stores = stores.iter().map(|store| store.to_str().expect("UTF-8"));
    tribunal.call(&std::iter::once("index").chain(stores).collect::<Vec<_>>()).exits(0).stdout
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_an_index_omits_valid_runs_before_a_violation() {
    let (bad, good) = (Tribunal::new(), Tribunal::new());
    call(&bad, INVALID).exits(1);
    call(&good, VALID).exits(0);
    let (bad_store, good_store) = (bad.store(), good.store());
    let log = good_store.join("runs.jsonl");
    fs::write(&log, fs::read_to_string(&log).unwrap().repeat(1_000)).unwrap();
    let mut stores = vec![good_store.as_path(); 21];
    stores[0] = &bad_store;
    let text = index(&bad, &stores);
    assert!(text.starts_with("INVALID") && text.contains("20,000"), "{text}");
}

#[test]
fn a_store_with_an_empty_log_is_not_a_pass() {
    let tribunal = Tribunal::new();
    call(&tribunal, VALID).exits(0);
    let log = tribunal.file("runs.jsonl", "");
    let text = index(&tribunal, &[&tribunal.store(), log.parent().unwrap()]);
    assert!(text.starts_with("UNKNOWN"), "{text}");
}

#[test]
fn report_keeps_the_files_and_the_page_of_a_changed_run() {
    let tribunal = Tribunal::new();
    call(&tribunal, VALID).exits(0);
    let history = tribunal.store().join("latest/history.jsonl");
    let whole = fs::read_to_string(&history).unwrap();
    tribunal.call(&["report", "--output", history.to_str().unwrap()]).exits(64);
    assert_eq!(fs::read_to_string(&history).unwrap(), whole);
    fs::write(&history, whole.split_inclusive('\n').take(11).collect::<String>()).unwrap();
    call(&tribunal, "report").exits(65).prints("was cut");
    call(&tribunal, "show").exits(0).prints("was cut");
    let other = tribunal.file("other.html", "");
    tribunal.call(&["report", "--output", other.to_str().unwrap()]).exits(0).prints("was cut");
    call(&tribunal, "replay latest --cluster process --targets resolved").exits(65);
}

#[test]
fn merge_finds_a_violation_behind_an_interrupted_result() {
    let tribunal = Tribunal::new();
    let text = "name = \"a\"\n[[matrix]]\nclusters = [\"sim\"]\nbugs = [\"apply.replay_twice\"]\n\
                seed = 1\nruns = 1\nfail-on = [\"harness\"]";
    let file = tribunal.file("campaign.toml", text);
    let mut command = tribunal.command(&["campaign", file.to_str().unwrap()]);
    let output = command.env("GITHUB_ACTIONS", "true").output().unwrap();
    let messages = String::from_utf8_lossy(&output.stderr);
    let is_accepted = messages.contains("::notice") && !messages.contains("::error");
    assert!(output.status.success() && is_accepted, "the file's fail-on counts: {messages}");
    // Leave the result of an earlier start that was interrupted before its first run.
    let folders = fs::read_dir(tribunal.store().join("campaigns/a")).unwrap();
    let mut results = folders.map(|it| it.unwrap().path().join("result.json"));
    let path = results.find(|path| path.is_file()).unwrap();
    let mut result: serde_json::Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    (result["complete"], result["exit"]) = (false.into(), 130.into());
    result["runs"] = serde_json::json!([]);
    fs::write(path, result.to_string()).unwrap();
    tribunal.call(&["merge", tribunal.store().to_str().unwrap()]).exits(1);
}

#[test]
fn merge_ignores_the_shards_of_earlier_settings() {
    let tribunal = Tribunal::new();
    let text = "[[matrix]]\nclusters = [\"sim\"]\nworkloads = [\"register\", \"queue\"]\n\
                nemeses = [\"none\"]\ntime-limit = \"2s\"\nruns = 1";
    let file = tribunal.file("campaign.toml", text).display().to_string();
    for (seed, shard) in [("1", "1/1"), ("2", "1/2"), ("2", "2/2")] {
        tribunal.call(&["campaign", &file, "--seed", seed, "--shard", shard]).exits(0);
    }
    tribunal.call(&["merge", tribunal.store().to_str().unwrap()]).exits(0).prints("2 runs");
}
