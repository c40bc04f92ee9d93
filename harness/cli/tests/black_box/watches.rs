//! The workload `watch` on etcd, with the included client and with one that resumes wrongly.

use crate::support::{Ended, Tribunal, has_program};

const SYSTEM: &str = include_str!("../../../../systems/etcd/system.toml");

fn run(tribunal: &Tribunal, flags: &str) -> Ended {
    let line =
        format!("run --workload watch --nodes 1 --seed 1 --nemesis none --time-limit 3s {flags}");
    tribunal.call(&line.split(' ').collect::<Vec<_>>())
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_the_watches_of_etcd_are_valid() {
    if has_program("etcd") {
        let tribunal = Tribunal::new();
        run(&tribunal, "--system etcd").exits(0).prints("watch");
        tribunal.call(&["check", "latest"]).exits(0);
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_client_that_drops_an_event_at_a_reconnect_is_found() {
    if !has_program("etcd") {
        return;
    }
    let tribunal = Tribunal::new();
    tribunal.file("client.py", include_str!("watches/client.py"));
    let client = "program = \"python3\"\nargs = [\"-B\", \"{here}/client.py\"]";
    let system =
        SYSTEM.replace("speaks = \"etcd\"", client).replace("[options]", "[options]\nskips = 0");
    let file = tribunal.file("system.toml", &system);
    let flags = format!("--system {} --concurrency 3", file.parent().unwrap().display());
    run(&tribunal, &flags).exits(0);
    run(&tribunal, &format!("{flags} --option skips=1")).exits(1).prints("missed event");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_watches_go_on_after_a_compaction() {
    if !has_program("etcd") {
        return;
    }
    let tribunal = Tribunal::new();
    let system = SYSTEM.replace("\"--name", "\"--auto-compaction-retention=1s\", \"--name");
    let file = tribunal.file("system.toml", &system);
    let ended = run(&tribunal, &format!("--system {}", file.parent().unwrap().display()));
    // Old versions of etcd drop a delete at the compacted revision.
    let drops_delete = ["missed event", "the delete of"].iter().all(|it| ended.stdout.contains(it));
    ended.exits(drops_delete.into());
    let history = std::fs::read_to_string(tribunal.store().join("latest/history.jsonl")).unwrap();
    assert!(history.contains("[\"compacted\","));
}

#[test]
fn a_system_serves_ranges_only_if_its_folder_names_them() {
    for workload in ["watch", "predicate"] {
        let args = ["run", "--system", "raft", "--workload", workload, "--dry-run"];
        Tribunal::new().call(&args).exits(64).prints("cannot serve");
    }
}
