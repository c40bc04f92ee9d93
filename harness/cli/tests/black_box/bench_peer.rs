//! `bench check --peer` and `--write`.

use std::path::Path;

use serde_json::Value;

use crate::support::{Ended, Tribunal, wait_until};

const VALID: &str = "{:process 0, :type :invoke, :f :write, :value 1}
{:process 0, :type :ok, :f :write, :value 1}
";

/// Runs the benchmark on one valid history, with two timed runs.
fn bench(tribunal: &Tribunal, peer: &str, more: &[&str]) -> Ended {
    let file = tribunal.file("valid.edn", VALID);
    let mut command = tribunal.command(&["bench", "check", "--repeat", "2", "--peer", peer]);
    Ended::of(command.args(more).arg(file))
}

fn rows(ended: &Ended) -> Vec<Value> {
    serde_json::from_str(&ended.stdout).expect("a JSON list")
}

#[test]
fn a_peer_gets_any_file_name_as_one_argument() {
    let tribunal = Tribunal::new();
    let name = "-a b'\"; $(exit 1) [*] {}.edn";
    let file = tribunal.file(name, VALID);
    let peer =
        r#"sh -c 'test $# = 2 && test "--in=$1" = "$2" && echo >> runs && cat "$1"' sh {} --in={}"#;
    let mut command = tribunal.command(&["bench", "check", "--peer", peer, "--format", "json"]);
    command.args(["--repeat", "3", "--model", "register", "--", name]);
    let ended = Ended::of(command.current_dir(file.parent().unwrap())).exits(0);
    let row = &rows(&ended)[0];
    assert_eq!(row["file"], name);
    for side in [&row["tribunal"], &row["peer"]] {
        assert_eq!((&side["verdict"], &side["runs"]), (&"valid".into(), &3.into()), "{side}");
        assert!(side["peak_bytes"].as_u64().unwrap() > 100_000, "{side}");
    }
    let wall = |side: &str| row[side]["wall_nanoseconds"].as_f64().unwrap();
    let ratio = row["ratios"]["wall"].as_f64().unwrap();
    assert!((ratio - wall("peer") / wall("tribunal")).abs() < 1e-6, "{row}");
    assert_eq!(std::fs::read(file.with_file_name("runs")).unwrap().len(), 4, "one warms up");
}

#[test]
fn a_disagreement_or_a_missing_verdict_sets_the_exit_code() {
    let tribunal = Tribunal::new();
    bench(&tribunal, "true {}", &[]).exits(0).prints("peer / tribunal: median");
    bench(&tribunal, "false {}", &[]).exits(1).prints("verdicts disagree");
    bench(&tribunal, "sh -c 'exit 7' {}", &[]).exits(2).prints("exit code 7");
    bench(&tribunal, "true {}", &["--model", "no-such-model"]).exits(2).prints("exit code 64");
}

#[test]
fn a_limit_ends_the_whole_process_group_of_the_peer() {
    let tribunal = Tribunal::new();
    let peer = r#"sh -c 'tail -f "$0" & echo $! > "$0.pid"; wait' {}"#;
    let ended = bench(&tribunal, peer, &["--time-limit", "1s", "--format", "json"]).exits(2);
    let row = &rows(&ended)[0];
    assert_eq!(row["peer"]["outcome"], "time limit");
    assert!(row["ratios"].is_null() && row["peer"]["verdict"].is_null(), "{row}");
    let child = std::fs::read_to_string(tribunal.store().with_file_name("valid.edn.pid")).unwrap();
    let stat = Path::new("/proc").join(child.trim()).join("stat");
    let has_ended = || std::fs::read_to_string(&stat).ok().is_none_or(|it| it.contains(") Z "));
    wait_until("the peer's child ends", has_ended);
    // `dd` fills a buffer of 200 MiB, and then blocks on the pipe.
    let peer = r#"sh -c 'dd if=/dev/zero bs=200M count=1 | tail -f "$0"' {}"#;
    let ended = bench(&tribunal, peer, &["--memory-limit", "100", "--format", "json"]).exits(2);
    assert_eq!(rows(&ended)[0]["peer"]["outcome"], "memory limit");
}

#[test]
fn bad_peers_and_flags_are_refused() {
    let tribunal = Tribunal::new();
    for (peer, reason) in [
        ("true", "has no {}"),
        ("{}", "names no program"),
        ("true '{}", "is not closed"),
        ("sh -c 'cat {}'", "inside the word 'cat {}'"),
    ] {
        bench(&tribunal, peer, &[]).exits(64).prints(reason);
    }
    bench(&tribunal, "/no/such/checker {}", &[]).exits(69).prints("cannot run /no/such/checker");
    bench(&tribunal, "true {}", &["missing.edn"]).exits(65).prints("missing.edn is not a file");
    bench(&tribunal, "true {}", &["--suite", "hard"]).exits(64);
    bench(&tribunal, "true {}", &["--memory-limit", "0"]).exits(64);
    tribunal.call(&["bench", "check", "--peer", "true {}", "--repeat", "0"]).exits(64);
}

#[test]
fn a_peer_gets_the_files_that_a_suite_writes() {
    let tribunal = Tribunal::new();
    let (folder, temporary) = (tribunal.store().join("written"), tribunal.store().join("tmp"));
    let suite = ["bench", "check", "--suite", "everyday", "--operations", "100", "--values", "0"];
    let written = Ended::of(tribunal.command(&suite).arg("--write").arg(&folder)).exits(0);
    std::fs::create_dir(&temporary).unwrap();
    // The peer gives a verdict only on a file that equals the written one.
    let peer = r#"sh -c 'cmp "$0" "${0##*/}" || exit 9; test "${0%stale.jsonl}" = "$0"' {}"#;
    let mut command = tribunal.command(&suite);
    command.args(["--peer", peer, "--repeat", "1", "--format", "json"]);
    let ended = Ended::of(command.current_dir(&folder).env("TMPDIR", &temporary)).exits(0);
    assert_eq!((rows(&ended).len(), written.stdout.lines().count()), (5, 5));
    assert_eq!(std::fs::read_dir(&temporary).unwrap().count(), 0);
}

fn transactions(tribunal: &Tribunal, more: &[&str]) -> Ended {
    let suite = ["bench", "check", "--suite", "transactions", "--operations", "200"];
    Ended::of(tribunal.command(&suite).args(more))
}

#[test]
fn transactions_are_timed_at_three_levels() {
    let tribunal = Tribunal::new();
    let run = "run --cluster sim --workload rw-register --nemesis none --time-limit 2s --seed 1";
    tribunal.call(&run.split(' ').collect::<Vec<_>>()).exits(0);
    let flags = ["--repeat", "1", "--format", "json", "--run", "latest"];
    let all = rows(&transactions(&tribunal, &flags).exits(0));
    assert_eq!((all.len(), &all[17]["file"]), (18, &"run.txt".into()));
    for row in all {
        let verdict = if row["file"] == "fractured-200.txt" { "invalid" } else { "valid" };
        assert!(row["tribunal"]["verdict"] == verdict && row["peer"].is_null(), "{row}");
    }
}

#[test]
fn a_peer_gets_the_level_of_transactions() {
    let flags = ["--repeat", "1", "--format", "json", "--peer", "test {level} = causal -a -s {}"];
    for row in rows(&transactions(&Tribunal::new(), &flags).exits(1)) {
        assert_eq!(row["peer"]["verdict"] == "valid", row["level"] == "causal", "{row}");
    }
}

#[test]
fn flags_that_do_not_fit_transactions_are_refused() {
    let tribunal = Tribunal::new();
    transactions(&tribunal, &["--peer", "true {}"]).exits(64).prints("no {level}");
    transactions(&tribunal, &["--keys", "3"]).exits(64).prints("--keys does not apply");
    transactions(&tribunal, &["--operations", "0"]).exits(64).prints("out of range");
    tribunal.call(&["bench", "check", "--run", "latest"]).exits(64).prints("--suite transactions");
}

#[test]
fn a_history_without_a_stale_read_accuses_no_checker() {
    let bench = ["bench", "check", "--operations=10", "--clients=1", "--keys=1", "--stale"];
    for peer in [&[][..], &["--peer=true {}", "--repeat=1"]] {
        Tribunal::new().call(&[&bench, peer].concat()).exits(0);
    }
}

#[test]
fn more_values_than_a_generated_history_can_hold_are_refused() {
    let bench = |values| {
        let small = ["bench", "check", "--operations=20", "--clients=2", "--keys=1", "--values"];
        Tribunal::new().call(&[&small[..], &[values]].concat())
    };
    bench("2147483647").exits(0);
    bench("4294967295").exits(64).prints("--values is out of range");
}
