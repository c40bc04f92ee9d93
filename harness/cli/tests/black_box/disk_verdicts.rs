//! Verdicts under power cuts and disk faults: data elsewhere, failed starts, and claims of kinds.

use serde_json::{Value, json};

use crate::support::Tribunal;
use crate::unmodified::{REDIS, after, has_disks, run};

fn cut() -> [(&'static str, Value); 1] {
    [("power", json!("power"))]
}

fn full_disk() -> [(&'static str, Value); 1] {
    [("disk", json!({ "disk": { "no-space": { "room": 0 } } }))]
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_cut_beside_the_data_is_no_evidence() {
    if !has_disks() {
        return;
    }
    let system = after("cat ../state ../a.pid; echo 1 | tee -a ../state ../a.pid ../a.log");
    let tribunal = Tribunal::new();
    run(&tribunal, &system, &cut(), "").exits(2).prints("nodes/n1/state").prints("not-data");
    tribunal.call(&["check", "latest"]).exits(2);
    run(&tribunal, &system, &cut(), "--workload set --option appendfsync=no").exits(1);
    run(&tribunal, &format!("not-data = ['state']\n{system}"), &cut(), "").exits(0);
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_no_batch_or_hunt_passes_beside_the_data() {
    if !has_disks() {
        return;
    }
    let tribunal = Tribunal::new();
    let file = tribunal.file("system.toml", &after("cat ../state; echo 1 >>../state"));
    for command in ["run", "hunt"] {
        let mut words = vec![command, "--system", file.parent().unwrap().to_str().unwrap()];
        words.extend("--nemesis power --runs 2 --time-limit 5s --seed 1".split(' '));
        tribunal.call(&words).exits(2).prints("reach the data");
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_node_must_start_after_reported_errors() {
    if !has_disks() {
        return;
    }
    let tribunal = Tribunal::new();
    let refuses = after("mkdir first || exit 7");
    run(&tribunal, &refuses, &full_disk(), "--recovery-limit 2s").exits(1).prints("its own files");
    tribunal.call(&["check", "latest"]).exits(1);
    let refuses_once = after("mkdir first || ! mkdir second || exit 7");
    run(&tribunal, &refuses_once, &full_disk(), "").exits(0);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_claim_covers_only_its_kinds_of_disk_faults() {
    if !has_disks() {
        return;
    }
    let (tribunal, system) = (Tribunal::new(), REDIS.replace("\"disk\"", "\"disk:no-space\""));
    run(&tribunal, &system, &full_disk(), "").exits(0);
    tribunal.call(&["check", "latest"]).exits(0);
    let slow = [("disk", json!({ "disk": { "slow": { "by": 1000 } } }))];
    run(&tribunal, &system, &slow, "").exits(2).prints("does not cover these faults: disk:slow");
}

#[test]
fn bad_kinds_and_patterns_are_refused() {
    for (system, text) in [
        (REDIS.replace("\"disk\"", "\"disk:full\""), "disk:no-space"),
        (format!("not-data = ['../db']\n{REDIS}"), "matches no file"),
    ] {
        run(&Tribunal::new(), &system, &cut(), "--dry-run").exits(64).prints(text);
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_an_error_excuses_no_start_after_its_heal() {
    if !has_disks() {
        return;
    }
    // The second start misbehaves once it has stored a further write.
    let wait = "mkdir first || (s=$(cat appendonly*/*incr* | wc -c); \
                until [ $(cat appendonly*/*incr* | wc -c) -gt $((s + 200)) ]; do sleep 0.02; done";
    for (act, anomaly) in [
        ("kill -USR2 $$", "unexpectedly (signal SIGUSR2)"),
        ("echo REDIS BUG REPORT START", "logged a fatal line"),
    ] {
        let system = after(&format!("{wait}; {act}) & :"));
        run(&Tribunal::new(), &system, &full_disk(), "--recovery-limit 2s")
            .exits(1)
            .prints(anomaly);
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_check_is_not_blamed_for_our_own_disk() {
    if !has_disks() {
        return;
    }
    let check = "[[step]]\nname = 'scrub'\nwhen = 'check'\nviolation = 3\n\
                 run = ['sh', '-c', 'exit 3', '{data}']\n";
    let tribunal = Tribunal::new();
    let system = REDIS.replace("\"--dir\"", "'--unixsocket', 's', '--dir'") + check;
    run(&tribunal, &system, &cut(), "").exits(1).prints("failed check");
    run(&tribunal, &format!("{system}outside = true"), &cut(), "").exits(2).prints("socket");
    let rot = [("disk", json!({ "disk": { "bit-rot": { "bits": 500 } } }))];
    run(&tribunal, &system, &rot, "").exits(2).prints("the damage");
}
