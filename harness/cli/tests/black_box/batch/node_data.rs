//! Limits for the data of nodes.

use super::probe::{STARTED, call, probe};
use crate::support::{Tribunal, has_program};

const RUN: &str = "run --system ./ --nemesis none --time-limit 200ms --concurrency 1";

#[test]
fn a_passed_run_loses_large_data_and_says_why() {
    if !has_program("python3") {
        return;
    }
    let tribunal = probe(STARTED, "False");
    let why = "17 MiB removed: more than --keep-data 16 MiB";
    call(&tribunal, &format!("{RUN} --seed 1")).exits(0).prints(why);
    let run = tribunal.store().join("latest");
    assert!(!run.join("nodes/n1/data").exists() && run.join("nodes/n1/stderr.log").exists());
    for file in ["run.json", "report-unique-ids-none-1.html", "nodes/n1/data-removed.txt"] {
        assert!(std::fs::read_to_string(run.join(file)).unwrap().contains(why), "{file}");
    }
    for words in ["check latest", "report latest", "replay latest --times 1 --system ./"] {
        call(&tribunal, words).exits(0);
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_the_limit_depends_on_the_result_and_the_flags() {
    if !has_program("python3") {
        return;
    }
    for (flags, code, is_kept) in [
        ("--keep-data 17MiB", 0, true),
        ("--runs 1 --keep-all", 0, false),
        ("--threshold p50<1ns", 5, true),
        ("--threshold p50<1ns --runs 1 --keep-data all --keep-failed-data 1MB", 5, false),
    ] {
        let tribunal = probe(STARTED, "False");
        call(&tribunal, &format!("{RUN} {flags}")).exits(code);
        let node = tribunal.store().join("latest/nodes/n1");
        let files = ["data/table", "data-removed.txt"].map(|it| node.join(it).exists());
        assert_eq!(files, [is_kept, !is_kept], "{flags}");
    }
}

#[test]
fn a_wrong_size_is_refused_before_the_run() {
    let tribunal = Tribunal::new();
    call(&tribunal, "run --runs 2 --keep-failed-data 5").exits(64).prints("as 500MiB");
    tribunal.file("tribunal.toml", "[profile.default]\nkeep-data = 'much'");
    call(&tribunal, "run --dry-run").exits(64).prints("tribunal.toml:2: --keep-data 'much'");
    assert!(!tribunal.store().exists());
}
