//! Files, processes, clocks and disks of the nodes in a virtual world.

use std::fs;

use serde_json::{Value, json};

use crate::prerequisites::is_met;
use crate::support::{Ended, Tribunal, has_program};
use crate::unmodified::{REDIS, after, assert_evidence};
use crate::virtual_world::has_worlds;

fn store() -> Option<Tribunal> {
    (has_worlds() && has_program("redis-server")).then(Tribunal::new)
}

fn store_with_disks() -> Option<Tribunal> {
    let device = tribunal_disk::probe_device().map_err(|it| it.what);
    is_met("TRIBUNAL_REQUIRE_FUSE", device).then(store).flatten()
}

fn fault(family: &str, kind: impl Into<Value>) -> Value {
    json!({ "family": family, "kind": kind.into(), "targets": "all", "lasts": "700ms" })
}

/// Runs `system` twice under faults that follow each other, and compares all calls.
fn run(tribunal: &Tribunal, system: &str, faults: &[Value], flags: &str) -> Ended {
    run_with_seed(tribunal, system, faults, (1, flags))
}

fn run_with_seed(
    tribunal: &Tribunal,
    system: &str,
    faults: &[Value],
    (seed, flags): (u32, &str),
) -> Ended {
    let mut faults = faults.to_vec();
    for (fault, id) in faults.iter_mut().zip(1..) {
        (fault["id"], fault["at"]) = (json!(id), json!(format!("{}s", 3 * id - 2)));
    }
    let schedule = json!({ "tribunal_schedule": 1, "faults": faults }).to_string();
    let command = format!(
        "run --cluster virtual --verify --seed {seed} --rate 20 --system {} --schedule {} \
         --time-limit {}s {flags}",
        tribunal.file("system.toml", system).parent().unwrap().display(),
        tribunal.file("schedule.json", &schedule).display(),
        1 + 3 * faults.len(),
    );
    tribunal.call(&command.split_whitespace().collect::<Vec<_>>())
}

fn stored(tribunal: &Tribunal, name: &str) -> String {
    fs::read_to_string(tribunal.store().join("latest").join(name)).unwrap()
}

/// Rest of each line that n1 has printed after `saw `.
fn seen(tribunal: &Tribunal) -> Vec<String> {
    let log = stored(tribunal, "nodes/n1/stdout.log");
    log.lines().filter_map(|line| line.strip_prefix("saw ").map(String::from)).collect()
}

#[test]
fn a_path_in_a_command_stays_visible_in_tmp() {
    let Some(tribunal) = store() else { return };
    let outside = tempfile::NamedTempFile::new_in("/tmp").unwrap();
    fs::write(&outside, "saw it\n").unwrap();
    run(&tribunal, &after(&format!("cat {}", outside.path().display())), &[], "").exits(0);
    assert_eq!(seen(&tribunal), ["it"]);
}

#[test]
fn a_node_has_fixed_paths_and_a_private_tmp() {
    let Some(tribunal) = store() else { return };
    let outside = tempfile::NamedTempFile::new_in("/tmp").unwrap();
    tribunal.file("hidden", outside.path().to_str().unwrap());
    let look = "echo saw $(uname -n; pwd; getent hosts n1) $NO_COLOR; \
                test -e $(cat {here}/hidden) || echo private >result";
    run(&tribunal, &after(look), &[], "").exits(0);
    assert_eq!(seen(&tribunal), ["n1 /run/tribunal/nodes/n1/data 127.255.0.11 n1"]);
    assert_eq!(stored(&tribunal, "nodes/n1/data/result"), "private\n");
}

#[test]
fn faults_of_a_program_reach_its_daemon_and_no_other() {
    let Some(tribunal) = store() else { return };
    let agent = "[[process]]\nname = 'agent'\nprogram = 'sh'\nready = { line = 'saw' }\n\
                 args = ['-c', '(env -i setsid sleep 600 &); echo saw start; exec sleep 600']\n";
    let mut faults = [fault("kill", "kill"), fault("pause", "pause")];
    faults[0]["process"] = json!("agent");
    run(&tribunal, &format!("{REDIS}{agent}"), &faults, "").exits(0);
    assert_evidence(&tribunal, &["agent of n1: SIGKILL to 2 processes", "SIGSTOP to 3 processes"]);
    assert_eq!(seen(&tribunal), ["start"; 2]);
}

#[test]
fn an_own_fault_wipes_the_disk_and_repeats_the_steps() {
    let Some(tribunal) = store_with_disks() else { return };
    let tables = "[[fault]]\nname = 'erase'\nnode = 'stops'\nwipe = true\n\
                  [[step]]\nname = 'a'\nwhen = 'before-start'\n\
                  run = ['sh', '-c', 'echo new >>log']\n";
    let system = after("echo saw $(cat log); echo used >>log; sync") + tables;
    let wipe = json!({ "own": "erase", "targets": "all", "lasts": "700ms" });
    run(&tribunal, &system, &[fault("power", "power"), wipe], "").prints("repeats exactly");
    assert_eq!(seen(&tribunal), ["new", "new used", "new"]);
}

#[test]
fn a_daemon_takes_faults_and_its_crash_is_a_violation() {
    let Some(tribunal) = store() else { return };
    let daemon = after("redis-server \"$@\" & exit");
    run(&tribunal, &daemon, &[fault("kill", "kill"), fault("pause", "pause")], "").exits(0);
    assert_evidence(&tribunal, &["SIGKILL to 1 process", "SIGSTOP to 1 process"]);
    let crashes = after("redis-server \"$@\" & (sleep 0.8; kill -USR2 $!) & exit");
    run(&tribunal, &crashes, &[], "--recovery-limit 1s").exits(1).prints("SIGUSR2");
}

#[test]
fn a_jump_of_the_clock_ends_a_long_timeout() {
    let Some(tribunal) = store() else { return };
    let jump = json!({ "clock-jump": { "clock": "wall", "by_ns": 7_200_000_000_000_u64 } });
    run(&tribunal, REDIS, &[fault("clock", jump)], "").exits(0);
    assert_evidence(&tribunal, &["clock readings served"]);
    assert!(stored(&tribunal, "nodes/n1/stdout.log").contains("1 changes in 3600 seconds"));
}

#[test]
fn synced_writes_survive_cuts_at_every_call() {
    let Some(tribunal) = store_with_disks() else { return };
    let at = |point| fault("power", json!({ "crash-at": { "point": point, "count": 2 } }));
    run(&tribunal, REDIS, &[at("sync"), at("write"), at("send")], "").exits(0);
    assert_evidence(&tribunal, &["during a sync", "during a write", "during a send"]);
}

#[test]
fn a_cut_loses_unsynced_writes() {
    let Some(tribunal) = store_with_disks() else { return };
    let ended =
        run(&tribunal, REDIS, &[fault("power", "power")], "--workload set --option appendfsync=no");
    ended.exits(1).prints("Lost element").prints("The run repeats exactly");
}

#[test]
fn every_kind_of_sync_reaches_the_disk() {
    let Some(tribunal) = store_with_disks().filter(|_| has_program("python3")) else { return };
    tribunal.file("syncs.py", include_str!("virtual_machines/syncs.py"));
    let system = after("test -e forgotten || python3 -S {here}/syncs.py || exit");
    run(&tribunal, &system, &[fault("power", "power")], "").exits(0).prints("a mapped file");
    // The evidence names unsynced changes, whether they were lost or have survived.
    let evidence = stored(&tribunal, "faults.jsonl");
    assert!(evidence.contains("forgotten") && !evidence.contains("by-"), "{evidence}");
}

#[test]
fn a_sync_may_miss_a_write_during_it() {
    let Some(tribunal) = store_with_disks().filter(|_| has_program("python3")) else { return };
    let steps = "import os, threading, time
files = [os.open(f'late-{it}', os.O_CREAT | os.O_WRONLY) for it in range(12)]; os.sync()
for file in files:
    syncer = threading.Thread(target=os.fsync, args=[file]); syncer.start()
    for _ in range(5): os.sched_yield()
    syncer.is_alive() and os.write(file, b'x'); syncer.join()";
    tribunal.file("steps.py", steps);
    let system = after("mkdir once && python3 -S {here}/steps.py; true");
    run(&tribunal, &system, &[fault("power", "power")], "").exits(0);
    // The evidence names unsynced changes.
    assert_evidence(&tribunal, &["late-"]);
}

#[test]
fn a_node_gets_the_errors_of_its_disk() {
    let Some(tribunal) = store_with_disks() else { return };
    let faults = [
        json!({ "sync-error": { "file_system": "xfs" } }),
        json!({ "no-space": { "room": 0 } }),
        json!("read-error"),
    ];
    run(&tribunal, REDIS, &faults.map(|it| fault("disk", json!({ "disk": it }))), "").exits(0);
    assert_evidence(&tribunal, &["and stopped"; 3]);
}

#[test]
fn a_cut_beside_the_data_is_no_evidence() {
    let Some(tribunal) = store_with_disks() else { return };
    let system = after("cat ../state; echo 1 >>../state");
    run(&tribunal, &system, &[fault("power", "power")], "").exits(2).prints("nodes/n1/state");
}

#[test]
fn boot_id_and_shared_memory_outlast_only_a_kill() {
    let Some(tribunal) = store_with_disks() else { return };
    let look = "echo saw $(cat /proc/sys/kernel/random/boot_id /dev/shm/mark) \
                $(ipcrm -m $(cat segment) && echo segment); \
                echo file >/dev/shm/mark; ipcmk -M 1 | tr -dc 0-9 >segment; sync";
    run(&tribunal, &after(look), &[fault("kill", "kill"), fault("power", "power")], "").exits(0);
    let lines = seen(&tribunal);
    let (ids, memory): (Vec<_>, Vec<_>) = lines.iter().map(|line| line.split_at(36)).unzip();
    assert_eq!(memory, ["", " file segment", ""]);
    assert!(ids[0] == ids[1] && ids[1] != ids[2], "{ids:?}");
}

#[test]
fn a_kill_before_a_sync_leaves_the_data_unsynced() {
    let steps = "import os, time; file = open('mark', 'xb', 0); os.sync(); time.sleep(2); \
                 file.write(b'new'); os.fsync(file)";
    let system = after("echo saw x$(cat mark); mkdir once && python3 -S {here}/steps.py & true");
    let losses = |event: &str| {
        let tribunal = store_with_disks().filter(|_| has_program("python3"))?;
        tribunal.file("steps.py", steps);
        let mut kill = fault("kill", "kill");
        kill["on"] = json!({ "event": event, "what": "mark" });
        let loses = |seed: &u32| {
            let faults = [kill.clone(), fault("power", "power")];
            run_with_seed(&tribunal, &system, &faults, (*seed, "")).exits(0);
            seen(&tribunal)[1..] != ["xnew", "xnew"]
        };
        Some((1..=4).filter(loses).count())
    };
    let Some((before, after)) = losses("before-sync").zip(losses("syncs")) else { return };
    assert!(before > 0 && after == 0, "{before}, {after}");
}

#[test]
fn a_kill_at_an_event_precedes_the_next_call() {
    for (event, file, last) in [("syncs", "mark", "written"), ("renames", "marked", "synced")] {
        let Some(tribunal) = store_with_disks().filter(|_| has_program("python3")) else { return };
        let steps = "import os, time; file = open('mark', 'x'); time.sleep(2); \
                     os.write(1, b'saw written\\n'); os.fsync(file); \
                     os.write(1, b'saw synced\\n'); \
                     os.rename('mark', 'marked'); os.write(1, b'saw renamed\\n')";
        tribunal.file("steps.py", steps);
        let mut kill = fault("kill", "kill");
        kill["on"] = json!({ "event": event, "what": file });
        kill["place"] = json!("node");
        let system = after("mkdir once && python3 -S {here}/steps.py & true");
        run(&tribunal, &system, &[kill], "").exits(0);
        assert_eq!(seen(&tribunal).last().unwrap(), last);
    }
}
