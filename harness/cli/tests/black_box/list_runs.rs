//! `tribunal list runs`.

use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

use crate::support::Tribunal;

/// The program with a copy of the store that the first release wrote.
pub(crate) fn with_old_store() -> Tribunal {
    let tribunal = Tribunal::new();
    let old = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../fixtures/first-release/store");
    let copied = Command::new("cp").arg("-r").arg(old).arg(tribunal.store()).status();
    assert!(copied.expect("cp").success());
    tribunal
}

fn rows(tribunal: &Tribunal, flags: &[&str]) -> Vec<Value> {
    let listed = tribunal.call(&[&["list", "runs", "--format", "json"], flags].concat()).exits(0);
    let sections: Value = serde_json::from_str(&listed.stdout).expect("JSON");
    sections[0]["rows"].as_array().expect("rows").clone()
}

#[test]
fn runs_are_a_table_with_aligned_columns() {
    let listed = with_old_store().call(&["list", "runs"]).exits(0).stdout;
    let lines: Vec<&str> = listed.lines().collect();
    assert_eq!(lines.len(), 9, "{listed}");
    let row =
        lines.iter().find(|line| line.starts_with("2026-12-19T22-22-55Z-280")).expect("a row");
    for (title, cell) in [
        ("verdict", "INVALID"),
        ("system", "raft"),
        ("nemesis", "restart-storm"),
        ("cluster", "sim"),
        ("remarks", "invariants/election-safety, planted: vote.no_persist"),
    ] {
        assert_eq!(row.find(cell), lines[0].find(title), "{title} in\n{listed}");
    }
}

#[test]
fn filters_select_runs() {
    let tribunal = with_old_store();
    for (flags, seeds) in [
        (&["--verdict", "unknown"][..], &[4][..]),
        (&["--anomaly", "election-safety"], &[280]),
        (&["--nemesis", "power"], &[1]),
        (&["--cluster", "docker", "--verdict", "valid"], &[5]),
        (&["--bug", "vote.no_persist"], &[1, 280]),
        (&["--search", "-sim -docker"], &[3]),
        (&["--batch", "2026-12-19T22-22-54Z-1-x400"], &[280]),
        (&["--system", "raft", "--workload", "register", "--limit", "2"], &[4, 5]),
        (&["--system", "paxos"], &[]),
        (&["--workload", "queue"], &[]),
        (&["--night", "2026-12-18"], &[]),
    ] {
        let found: Vec<u64> =
            rows(&tribunal, flags).iter().filter_map(|it| it["seed"].as_u64()).collect();
        assert_eq!(found, seeds, "{flags:?}");
    }
    tribunal.call(&["list", "runs", "--limit", "3"]).exits(0).prints("(5 more: ");
    tribunal.call(&["list", "runs", "--system", "paxos"]).exits(0).prints("none of the store's 8");
}

#[test]
fn json_has_fields_beside_the_sentence() {
    let tribunal = with_old_store();
    let row = &rows(&tribunal, &["--anomaly", "election-safety"])[0];
    assert_eq!(row["about"], "INVALID  raft: register × restart-storm");
    assert_eq!(row["verdict"], "invalid");
    assert_eq!(row["anomalies"], json!(["invariants/election-safety"]));
    assert_eq!((&row["ok"], &row["figures"]["throughput"]), (&json!(68), &json!(4)));
    assert!(Path::new(row["folder"].as_str().expect("a folder")).join("run.json").is_file());
}

#[test]
fn a_run_without_a_log_line_is_listed_from_its_folder() {
    let tribunal = with_old_store();
    std::fs::write(tribunal.store().join("runs.jsonl"), "damaged\n").expect("ours");
    std::fs::write(tribunal.store().join("runs/2026-12-19T22-22-43Z-3/run.json"), "{")
        .expect("ours");
    let row = &rows(&tribunal, &["--anomaly", "election-safety"])[0];
    assert_eq!((&row["seed"], &row["ok"]), (&json!(280), &Value::Null));
    let listed = tribunal.call(&["list", "runs"]).exits(0);
    listed.prints("1 of its lines are invalid").prints("43Z-3/run.json: EOF");
}

#[test]
fn text_has_only_the_newest_runs_without_a_folder() {
    let tribunal = with_old_store();
    let log = tribunal.store().join("runs.jsonl");
    let text = std::fs::read_to_string(&log).expect("a log");
    let first = text.lines().next().expect("a line");
    // Two runs of the store have no folder already.
    let gone = (0..25).map(|number| first.replace("43Z-3", &format!("gone-{number}-")) + "\n");
    std::fs::write(&log, text.clone() + &gone.collect::<String>()).expect("ours");
    let listed = tribunal.call(&["list", "runs"]).exits(0).prints("(7 more: ").prints("43Z-3 ");
    assert!(listed.stdout.contains("gone-7-") && !listed.stdout.contains("gone-6-"));
    assert_eq!(rows(&tribunal, &[]).len(), 33);
}

#[test]
fn invalid_filters_are_refused() {
    let tribunal = Tribunal::new();
    tribunal.call(&["list", "runs", "--verdict", "bad"]).exits(64).prints("harness-error");
    tribunal.call(&["list", "runs", "--night", "monday"]).exits(64).prints("2026-11-20");
    tribunal.call(&["list", "runs", "--limit", "0"]).exits(64);
    tribunal.call(&["list", "bugs", "--system", "raft"]).exits(64).prints("only to runs");
    tribunal.call(&["list", "runs"]).exits(0).prints("none");
}
