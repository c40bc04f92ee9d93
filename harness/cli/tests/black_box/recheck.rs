//! Repeated checks of a run: the result is never better than that of the run.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::support::{Ended, Tribunal};

/// Exit codes, the most severe first.
const SEVERITY: [i32; 10] = [1, 70, 3, 65, 69, 130, 2, 4, 64, 0];
const SIM: [&str; 3] = ["run", "--cluster", "sim"];

fn severity(code: i32) -> usize {
    SEVERITY.iter().position(|known| *known == code).expect("a documented exit code")
}

/// Store with one simulated run, with the run's exit code and folder.
fn run(flags: &[&str]) -> (Tribunal, i32, PathBuf) {
    let tribunal = Tribunal::new();
    let limit: &[&str] =
        if flags.contains(&"--time-limit") { &[] } else { &["--time-limit", "10s"] };
    let ended = tribunal.call(&[&SIM[..], flags, limit].concat());
    let folder = tribunal.store().join("latest").canonicalize().expect("its folder");
    (tribunal, ended.code.expect("it ends by itself"), folder)
}

fn check(tribunal: &Tribunal, target: &Path, flags: &[&str]) -> Ended {
    let target = target.to_str().expect("UTF-8");
    tribunal.call(&[&["check", target][..], flags].concat())
}

/// Changes the run's `run.json`.
fn edit_run_json(folder: &Path, change: impl Fn(&mut Value)) {
    let file = folder.join("run.json");
    let mut run: Value = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
    change(&mut run);
    std::fs::write(&file, serde_json::to_vec(&run).unwrap()).unwrap();
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_check_has_the_exit_code_of_its_run() {
    for (flags, code, words) in [
        ("--seed 7", 0, "VALID"),
        // The run is too short for faults to take effect.
        ("--seed 7 --time-limit 1s", 2, "UNKNOWN"),
        (
            "--seed 2 --system primary-backup-async --nemesis wipe",
            2,
            "does not cover these faults: disk-loss",
        ),
        ("--seed 1 --bug read.local_leader --nemesis isolate-leader", 1, "Stale read"),
        // The run violates an invariant, but its history alone does not show the violation.
        (
            "--seed 1 --nodes 2 --bug append.no_backoff --nemesis kill,partition --time-limit 20s",
            1,
            "Progress is violated",
        ),
    ] {
        let flags: Vec<&str> = flags.split(' ').collect();
        let (tribunal, ended, folder) = run(&flags);
        assert_eq!(ended, code, "{flags:?}");
        let history = folder.join("history.jsonl");
        let pattern = tribunal.store().join("runs/*/hist*.jsonl");
        for target in [Path::new("latest"), &folder, &history] {
            check(&tribunal, target, &[]).exits(code).prints(words);
        }
        // A pattern gives a table without these texts.
        check(&tribunal, &pattern, &[]).exits(code);
    }
}

#[test]
fn a_truncated_or_changed_history_is_refused() {
    for (bug, code) in [(&[][..], 65), (&["--bug", "read.local_leader"], 1)] {
        let flags = [&["--seed", "1", "--nemesis", "isolate-leader"], bug].concat();
        let (tribunal, _, folder) = run(&flags);
        let history = folder.join("history.jsonl");
        let whole = std::fs::read_to_string(&history).unwrap();
        let lines: Vec<&str> = whole.split_inclusive('\n').collect();
        std::fs::write(&history, lines[..lines.len() / 2].concat()).unwrap();
        check(&tribunal, &folder, &[])
            .exits(code)
            .prints("history.jsonl was cut")
            .prints("check - <");
        // The remaining history may contain a violation, but the check is never a pass.
        let lenient = check(&tribunal, &history, &["--lenient"]).prints("was cut");
        assert!(severity(lenient.code.unwrap()) <= severity(2), "{lenient:?}");
        std::fs::write(&history, whole.replace("\"process\":3,", "\"process\":4,")).unwrap();
        check(&tribunal, &folder, &[])
            .exits(code)
            .prints("history.jsonl was changed since the run");
        std::fs::write(&history, &whole).unwrap();
        std::fs::write(folder.join("nodes.jsonl"), "").unwrap();
        check(&tribunal, &folder, &[]).exits(code).prints("nodes.jsonl was cut");
    }
}

#[test]
fn an_incomplete_run_never_passes() {
    let (tribunal, code, folder) = run(&["--seed", "7"]);
    assert_eq!(code, 0);
    let judged = || check(&tribunal, Path::new("latest"), &[]);

    let bundle = std::fs::read(folder.join("bundle.json")).unwrap();
    std::fs::remove_file(folder.join("bundle.json")).unwrap();
    judged().exits(2).prints("bundle.json");

    // Give `run.json` the content that it has until the run ends.
    edit_run_json(&folder, |run| {
        run["state"] = json!("running");
        run["verdict"] = json!("unknown");
        for list in ["gates", "findings", "health"] {
            run[list] = json!([]);
        }
    });
    judged().exits(2).prints("the run was killed or is still running");

    std::fs::write(folder.join("bundle.json"), &bundle).unwrap();
    edit_run_json(&folder, |run| {
        run["state"] = json!("harness-error");
        run["harness_error"] = json!("no file can be opened");
    });
    judged().exits(3).prints("ERROR").prints("no file can be opened");

    std::fs::write(folder.join("run.json"), "{\"schema_ver").unwrap();
    judged().exits(2).prints("run.json cannot be read");
    std::fs::remove_file(folder.join("run.json")).unwrap();
    check(&tribunal, &folder, &[]).exits(2).prints("run.json cannot be read");
    check(&tribunal, &folder.join("history.jsonl"), &[]).exits(2);
}

#[test]
fn a_worse_exit_in_the_stores_log_counts() {
    let (tribunal, code, _) = run(&["--seed", "7"]);
    assert_eq!(code, 0);
    let log = tribunal.store().join("runs.jsonl");
    let line = std::fs::read_to_string(&log).unwrap();
    assert!(line.contains("\"exit\":0,"), "{line}");
    std::fs::write(&log, line.replace("\"exit\":0,", "\"exit\":70,")).unwrap();
    check(&tribunal, Path::new("latest"), &[]).exits(70).prints("the run ended with exit code 70");
}

#[test]
fn a_copied_history_is_checked_without_its_run() {
    let flags = ["--seed", "1", "--bug", "read.local_leader", "--nemesis", "isolate-leader"];
    let (tribunal, _, folder) = run(&flags);
    // A stale read violates linearizability, but not PRAM.
    check(&tribunal, &folder, &["--model", "pram"])
        .exits(1)
        .prints("the run itself found: linearizable");
    let copy = tribunal.store().with_extension("jsonl");
    std::fs::copy(folder.join("history.jsonl"), &copy).unwrap();
    check(&tribunal, &copy, &["--model", "pram"]).exits(0).prints("VALID");
}

#[test]
fn a_report_never_overwrites_the_checked_files() {
    let (tribunal, _, folder) = run(&["--seed", "7"]);
    let (history, run) = (folder.join("history.jsonl"), folder.join("run.json"));
    let before = (std::fs::read(&history).unwrap(), std::fs::read(&run).unwrap());
    let file = tribunal.file("h.edn", "{:process 0, :type :invoke, :f :read}\n");
    for (target, report) in [(&folder, &history), (&history, &run), (&file, &file)] {
        let report = report.to_str().expect("UTF-8");
        let refused = check(&tribunal, target, &["--report", report]).exits(64);
        refused.prints("would overwrite the input");
    }
    assert_eq!((std::fs::read(&history).unwrap(), std::fs::read(&run).unwrap()), before);
    assert!(!folder.join("recheck-1.json").exists(), "no check was performed");
}
