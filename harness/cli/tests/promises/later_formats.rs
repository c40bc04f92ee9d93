//! Files whose formats were added after the first release can still be read. The store in
//! `fixtures/later-formats` is as the program wrote it, without pages, locks, ledgers and empty
//! logs.

use serde_json::Value;
use tribunal_engine::{RunFolder, timed_log_lines};
use tribunal_history::{Nanos, NodeId};

use crate::support::Place;

const CAUSES: &str = "2026-12-26T06-24-32Z-247";
const TRANSACTIONS: &str = "2026-12-26T06-24-32Z-1";
const SHRUNK: &str = "2026-12-26T06-24-33Z-1";
const FOLDER_SYSTEM: &str = "2026-12-26T06-24-33Z-105";
const MAELSTROM: &str = "2026-12-26T06-24-36Z-106";

/// Stored runs, each with the exit code of `check` and a text that needs its new data.
const RUNS: [(&str, i32, &str); 8] = [
    (CAUSES, 1, "4 of the last 12 messages"),
    (TRANSACTIONS, 1, "G2-item"),
    (SHRUNK, 1, "G2-item"),
    ("2026-12-26T06-24-32Z-102", 5, "1000/s"),
    ("2026-12-26T06-24-32Z-202", 0, "two leaders (expected)"),
    ("2026-12-26T06-24-33Z-104", 0, "gave up consistency"),
    (FOLDER_SYSTEM, 0, "mostly-reads"),
    (MAELSTROM, 0, "echo"),
];

fn json(place: &Place, args: &[&str]) -> Value {
    let ended = place.call(&[args, &["--format", "json"]].concat()).exits(0);
    serde_json::from_str(&ended.stdout).expect("JSON")
}

#[test]
fn stored_runs_keep_their_verdicts_causes_and_thresholds() {
    let place = Place::with_later_formats();
    for (run, code, text) in RUNS {
        let shown = place.call(&["show", run]).exits(0).prints(text);
        assert_eq!(shown.stderr, "", "{run}");
        place.call(&["report", run]).exits(0);
        place.call(&["check", run]).exits(code);
    }
}

#[test]
fn a_stored_history_of_transactions_keeps_its_verdict() {
    let place = Place::with_later_formats();
    let history = place.path("store/runs").join(TRANSACTIONS).join("history.jsonl");
    std::fs::copy(history, place.path("history.jsonl")).expect("a copy");
    place.call(&["check", "history.jsonl", "--model", "list-append"]).exits(1).prints("G2-item");
}

#[test]
fn a_stored_run_keeps_its_grades_and_the_ways_of_its_values() {
    let place = Place::with_later_formats();
    place.call(&["show", "./graded"]).exits(0).prints("| msgs-per-op | ");
    place.call(&["report", "./graded"]).exits(0);
    let page = std::fs::read_to_string(place.path("graded/report-broadcast-none-3.html"));
    assert!(page.expect("a page").contains("It took 1 hop (n1 → n2)"));
}

#[test]
fn stored_plans_can_be_repeated() {
    let place = Place::with_later_formats();
    for run in [CAUSES, TRANSACTIONS, SHRUNK] {
        // Another version may simulate a plan differently, but it must read the bundle.
        let replayed = place.call(&["replay", run]);
        assert!(matches!(replayed.code, Some(0 | 2)), "{replayed:?}");
    }
    let again = ["run", "--plan", FOLDER_SYSTEM, "--system", "./toy", "--dry-run"];
    assert_eq!(json(&place, &again)["mix"]["operations"], 50);
}

#[test]
fn stored_log_lines_keep_their_times() {
    let place = Place::with_later_formats();
    let folder = RunFolder::find(&place.path("store"), MAELSTROM).expect("a run");
    let lines = timed_log_lines(&folder, 1, Nanos::MAX);
    let (at, node, line) = lines.last().expect("lines");
    assert_eq!((*at, *node), (Nanos(646_516_794), NodeId(1)));
    assert!(line.contains("echo_ok"), "{line}");
}

#[test]
fn stored_lines_keep_their_figures_and_origins() {
    let place = Place::with_later_formats();
    let index = json(&place, &["index"]);
    let runs = index["runs"].as_array().expect("runs");
    assert_eq!((runs.len(), &index["passed"]), (RUNS.len(), &Value::from(4)));
    assert!(runs.iter().any(|run| run["figures"]["ok_ppm"] == 887_096));
    assert!(runs.iter().any(|run| run["shrunk_from"] == TRANSACTIONS));
    assert!(runs.iter().any(|run| run["missed_thresholds"][0].is_string()));
    let batches = std::fs::read_to_string(place.path("store/index/batches.html")).expect("a page");
    assert!(batches.contains("planted: txn.outside_snapshot") && batches.contains(">night<"));
}

#[test]
fn stored_shards_are_merged_with_their_partitions() {
    let place = Place::with_later_formats();
    place.call(&["merge", "store", "--output", "all"]).exits(0).prints("4 runs: 294 operations");
    let page = std::fs::read_to_string(place.path("all/index.html")).expect("a page");
    assert!(page.contains("gave up availability"));
}

#[test]
fn a_stored_campaign_continues_where_it_ended() {
    let place = Place::with_later_formats();
    let shard = ["campaign", "campaign.toml", "--shard", "2/2", "--no-project"];
    place.call(&shard).exits(0).prints("nothing is run");
    // Without the result, the campaign reads the checkpoint of the batch, as after a kill.
    let combination = "store/campaigns/night/gossip-lww-register-partition-halves-sim-43c3144f";
    std::fs::remove_file(place.path(combination).join("result.json")).expect("a result");
    place.call(&shard).exits(0).prints("continues after 2 of 2 runs").prints("152 operations");
}

#[test]
fn a_project_file_keeps_its_meaning() {
    let place = Place::with_later_formats();
    let dry = ["run", "--profile", "strict", "--dry-run"];
    let plan = json(&place, &dry);
    assert!(plan["cluster"] == "sim" && plan["nodes"] == 3 && plan["strict_claim"] == true);
    assert!(plan["nemesis"] == "partition,kill" && plan["options"]["heartbeat-ms"] == "50");
    place.call(&dry).prints("throughput > 1000/s").prints("recovery < 5s");
}

#[test]
fn descriptions_of_systems_keep_their_meaning() {
    let place = Place::with_later_formats();
    for (system, text) in [
        ("./toy", "server.py n3 127.1.1.3:8000 127.1.1.129:8000 DATA 0"),
        ("./zookeeper", "QuorumPeerMain DATA/zoo.cfg"),
        ("./existing", "control resume"),
    ] {
        place.call(&["run", "--system", system, "--no-project", "--dry-run"]).exits(0).prints(text);
    }
}

#[test]
fn known_findings_keep_their_signatures() {
    Place::with_later_formats()
        .call(&["known", "list", "--known-findings", "known/known-findings.toml"])
        .exits(0)
        .prints("lasting, with missing and duplicated and outdated data, after partition or pause")
        .prints("unasked exit, passing “panic: index # is out of range*”, needs kill and power")
        .prints("first 2026-12-31");
}
