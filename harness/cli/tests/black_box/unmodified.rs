//! Clock faults, power cuts and disk faults of unmodified programs.

use serde_json::{Value, json};
use tribunal_history::{FaultRecord, Injection};

use crate::prerequisites::{has_docker, has_namespaces, is_met};
use crate::support::{Ended, Tribunal, has_program, nodes_of};

pub(crate) const REDIS: &str = include_str!("../../../../systems/redis-single/system.toml");

fn has_tracer() -> bool {
    let found = tribunal_tracer::probe(std::process::Command::new(env!("CARGO_BIN_EXE_tribunal")));
    is_met("TRIBUNAL_REQUIRE_TRACER", found.map_err(|it| it.what)) && has_program("redis-server")
}

pub(crate) fn has_disks() -> bool {
    let found = tribunal_disk::probe_device().map_err(|it| it.what);
    is_met("TRIBUNAL_REQUIRE_FUSE", found) && has_namespaces() && has_tracer()
}

/// Redis, started after these commands of a shell.
pub(crate) fn after(commands: &str) -> String {
    let shell = format!("'sh'\nargs = ['-c', '{commands}; exec redis-server \"$@\"', 'sh',");
    REDIS.replace("\"redis-server\"\nargs = [", &shell)
}

/// Runs `system` under faults that follow each other, given by family and kind.
pub(crate) fn run(
    tribunal: &Tribunal,
    system: &str,
    faults: &[(&str, Value)],
    flags: &str,
) -> Ended {
    let planned = faults.iter().enumerate().map(|(index, (family, kind))| {
        let at = format!("{}ms", 700 + 1_500 * index);
        json!({
            "id": index + 1, "family": family, "kind": kind, "targets": "all",
            "at": at, "lasts": "700ms",
        })
    });
    let schedule = json!({ "tribunal_schedule": 1, "faults": planned.collect::<Vec<_>>() });
    let command = format!(
        "run --seed 1 --system {} --schedule {} --time-limit {}ms {flags}",
        tribunal.file("system.toml", system).parent().unwrap().display(),
        tribunal.file("schedule.json", &schedule.to_string()).display(),
        700 + 1_500 * faults.len(),
    );
    let ended = tribunal.call(&command.split_whitespace().collect::<Vec<_>>());
    assert_eq!(nodes_of(&tribunal.store()), [0; 0]);
    assert!(!tribunal.store().join("latest/machines").exists());
    ended
}

/// Checks that each fault had an effect, and that its evidence has its text.
#[track_caller]
pub(crate) fn assert_evidence(tribunal: &Tribunal, texts: &[&str]) {
    let lines = std::fs::read_to_string(tribunal.store().join("latest/faults.jsonl")).unwrap();
    assert_eq!(lines.lines().count(), texts.len());
    for (line, text) in lines.lines().zip(texts) {
        let fault: FaultRecord = serde_json::from_str(line).unwrap();
        let mut all = fault.injection.iter().chain(&fault.healing).map(Injection::text);
        assert!(fault.is_effective() && all.any(|it| it.contains(text)), "{text}: {line}");
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_synced_writes_survive_cuts_at_every_call() {
    if !has_disks() {
        return;
    }
    let at = |point| ("power", json!({ "crash-at": { "point": point, "count": 2 } }));
    let tribunal = Tribunal::new();
    run(&tribunal, REDIS, &[at("sync"), at("write"), at("send")], "").exits(0);
    assert_evidence(&tribunal, &["during a sync", "during a write", "during a send"]);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_cut_loses_unsynced_writes_and_a_kill_does_not() {
    if !has_disks() {
        return;
    }
    let (tribunal, flags) = (Tribunal::new(), "--workload set --option appendfsync=no");
    run(&tribunal, REDIS, &[("power", json!("power"))], flags).exits(1).prints("Lost element");
    assert_evidence(&tribunal, &["bytes discarded: appendonly"]);
    // The second fault gives the node a disk, and meets no sync.
    let faults = [("kill", json!("kill")), ("disk", json!({ "disk": { "slow": { "by": 1000 } } }))];
    run(&tribunal, REDIS, &faults, flags).exits(2).prints("1 met nothing");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_node_may_stop_after_disk_errors() {
    if !has_disks() {
        return;
    }
    let faults = [
        json!({ "sync-error": { "file_system": "xfs" } }),
        json!({ "no-space": { "room": 0 } }),
        json!("read-error"),
    ];
    let tribunal = Tribunal::new();
    let system = REDIS.replace("REDIS BUG REPORT START", "Exiting...");
    run(&tribunal, &system, &faults.map(|it| ("disk", json!({ "disk": it }))), "").exits(0);
    assert_evidence(&tribunal, &["and stopped"; 3]);
    tribunal.call(&["check", "latest"]).exits(0);
}

#[test]
fn a_fatal_line_before_a_disk_error_is_a_violation() {
    if !has_disks() {
        return;
    }
    let (tribunal, system) = (Tribunal::new(), after("echo REDIS BUG REPORT START"));
    let full = ("disk", json!({ "disk": { "no-space": { "room": 0 } } }));
    run(&tribunal, &system, &[full], "").exits(1).prints("logged a fatal line");
    tribunal.call(&["check", "latest"]).exits(1);
}

#[test]
fn refused_damage_is_repaired() {
    if !has_disks() {
        return;
    }
    let tribunal = Tribunal::new();
    let rot = ("disk", json!({ "disk": { "bit-rot": { "bits": 200 } } }));
    // Redis would otherwise take some damage for a torn end, and drop the rest of its log.
    let system = REDIS.replace("\"--dir\"", "\"--aof-load-truncated\", \"no\", \"--dir\"");
    run(&tribunal, &system, &[rot], "").exits(0);
    assert_evidence(&tribunal, &["refused the damaged data"]);
}

#[test]
fn a_loss_that_the_disk_could_explain_is_unknown() {
    if !has_disks() {
        return;
    }
    let system = after("yes >big 2>/dev/null; rm big");
    let (tribunal, flags) =
        (Tribunal::new(), "--workload set --option appendfsync=no --option disk-mb=1");
    let ended = run(&tribunal, &system, &[("power", json!("power"))], flags);
    ended.exits(2).prints("reached its limit of 1 MiB");
    tribunal.call(&["check", "latest"]).exits(2);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_clock_jump_ends_a_long_timeout() {
    if !has_tracer() {
        return;
    }
    let jump = json!({ "clock-jump": { "clock": "wall", "by_ns": 7_200_000_000_000_u64 } });
    let tribunal = Tribunal::new();
    let faults = [("clock", jump), ("pause", json!("pause"))];
    run(&tribunal, REDIS, &faults, "--cluster process --operation-timeout 300ms").exits(0);
    assert_evidence(&tribunal, &["clock readings served", "SIGSTOP"]);
    let log = std::fs::read_to_string(tribunal.store().join("latest/nodes/n1/stdout.log")).unwrap();
    assert!(log.contains("1 changes in 3600 seconds"), "{log}");
}

#[tokio::test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
async fn long_test_containers_get_clocks_and_disks() {
    let device = std::fs::metadata("/dev/fuse").map_err(|error| format!("/dev/fuse: {error}"));
    if !has_docker().await || !has_tracer() || !is_met("TRIBUNAL_REQUIRE_FUSE", device) {
        return;
    }
    let jump = json!({ "clock-jump": { "clock": "wall", "by_ns": -1_000_000_000 } });
    let cut = json!({ "crash-at": { "point": "sync", "count": 1 } });
    let (tribunal, flags) = (Tribunal::new(), "--cluster docker --option disk-faults=on");
    run(&tribunal, REDIS, &[("clock", jump), ("power", cut)], flags).exits(0);
    assert_evidence(&tribunal, &["clock readings served", "bytes discarded: appendonly"]);
}

#[test]
fn refusals_name_the_cluster_or_the_option() {
    let system = REDIS.replace("redis-server", "true");
    for (flags, code, text) in [
        ("--cluster process", 69, "need --cluster namespace"),
        ("--cluster docker --dry-run", 0, "--option disk-faults=on"),
        ("--option crash-model=fat", 64, "give ext4, names, scatter or posix"),
        ("--option disk-mb=0", 64, "disk-mb"),
    ] {
        run(&Tribunal::new(), &system, &[("power", json!("power"))], flags)
            .exits(code)
            .prints(text);
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_file_times_follow_the_clock_or_are_a_gap() {
    if !has_disks() {
        return;
    }
    let jump = json!({ "clock-jump": { "clock": "wall", "by_ns": -7_200_000_000_000_i64 } });
    let system = after(
        ": >old; (until echo >new; [ new -ot old ]; do sleep 0.05; done; echo went back) & :",
    );
    let step = "[[step]]\nname = 'look'\nwhen = 'ready'\noutside = true\nrun = ['ls', '{data}']";
    for (step, flags, follows) in
        [("", "", true), ("", "--option disk-faults=off", false), (step, "", false)]
    {
        let tribunal = Tribunal::new();
        run(&tribunal, &format!("{system}{step}"), &[("clock", jump.clone())], flags).exits(0);
        let read = |name| std::fs::read_to_string(tribunal.store().join(name)).unwrap();
        assert_eq!(read("latest/nodes/n1/stdout.log").contains("went back"), follows);
        assert_eq!(read("latest/run.json").contains("file times, which stayed"), !follows);
    }
}
