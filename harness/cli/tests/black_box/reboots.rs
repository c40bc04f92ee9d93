//! A power cut of an unmodified program is a reboot, and a kill is none.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use crate::support::{Ended, Tribunal, has_program, nodes_of};
use crate::unmodified::{after, assert_evidence, has_disks};

/// Prints the boot id, its file system, and what earlier starts have left in memory.
const LOOK: &str = "id=/proc/sys/kernel/random/boot_id; \
    echo boot $(cat $id; stat -fc %T $id; cat /dev/shm/mark) \
    $(tail -n +2 /proc/sysvipc/shm | wc -l); echo marked >/dev/shm/mark; ipcmk -M 1";

/// Runs the system in `folder`. Each fault has its kind, start and length in milliseconds.
fn run(tribunal: &Tribunal, folder: &Path, nodes: u16, faults: &[(&str, u32, u32)]) -> Ended {
    let planned = faults.iter().enumerate().map(|(index, (kind, at, lasts))| {
        json!({
            "id": index + 1, "family": kind, "kind": kind,
            "targets": { "nodes": [format!("n{nodes}")] },
            "at": format!("{at}ms"), "lasts": format!("{lasts}ms"),
        })
    });
    let schedule = json!({ "tribunal_schedule": 1, "faults": planned.collect::<Value>() });
    let command = format!(
        "run --seed 1 --system {} --schedule {} --time-limit {}ms --nodes {nodes} --rate 100 \
         --recovery-limit 5s",
        folder.display(),
        tribunal.file("schedule.json", &schedule.to_string()).display(),
        faults.iter().map(|(_, at, lasts)| at + lasts).max().unwrap() + 1_500,
    );
    let ended = tribunal.call(&command.split_whitespace().collect::<Vec<_>>());
    assert_eq!(nodes_of(&tribunal.store()), [0; 0]);
    ended
}

fn run_one(tribunal: &Tribunal, system: &str, faults: &[(&str, u32, u32)]) -> Ended {
    run(tribunal, tribunal.file("system.toml", system).parent().unwrap(), 1, faults)
}

fn file_of_n1(tribunal: &Tribunal, name: &str) -> String {
    fs::read_to_string(tribunal.store().join("latest/nodes/n1").join(name)).unwrap()
}

/// Boot id and the rest of [`LOOK`] at each start.
fn boots(tribunal: &Tribunal) -> (Vec<String>, Vec<String>) {
    let log = file_of_n1(tribunal, "stdout.log");
    let looks = log.lines().filter_map(|line| line.strip_prefix("boot ")?.split_once(' '));
    looks.map(|(id, rest)| (id.to_owned(), rest.to_owned())).unzip()
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_boot_id_and_memory_outlast_only_a_kill() {
    if !has_disks() {
        return;
    }
    let tribunal = Tribunal::new();
    run_one(&tribunal, &after(LOOK), &[("kill", 300, 100), ("power", 1_800, 100)]).exits(0);
    let (ids, memory) = boots(&tribunal);
    assert_eq!(memory, ["proc 0", "proc marked 1", "proc 0"]);
    assert!(ids[0] == ids[1] && ids[1] != ids[2], "{ids:?}");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_cut_of_a_killed_node_loses_its_first_files() {
    if !has_disks() {
        return;
    }
    // Neither a file that each start gets nor a step that writes nothing may sync the disk.
    let system = after(&format!("{LOOK}; test -e first || yes | head -c 99999 >first"))
        + "[[file]]\npath = 'given'\ntext = 'x'\n\
           [[step]]\nname = 'idle'\nwhen = 'ready'\nrun = ['true']\n";
    let tribunal = Tribunal::new();
    let faults = [("kill", 300, 100), ("kill", 1_800, 600), ("power", 2_100, 100)];
    run_one(&tribunal, &system, &faults).exits(0);
    assert_evidence(&tribunal, &["SIGKILL", "SIGKILL", "power cut while it was down"]);
    assert_evidence(&tribunal, &["", "", "first ("]);
    assert_eq!(boots(&tribunal).1, ["proc 0", "proc marked 1", "proc 0"]);
}

#[test]
fn files_of_steps_survive_a_cut() {
    if !has_disks() {
        return;
    }
    let step = |it| {
        format!("[[step]]\nname = '{it}'\nwhen = '{it}'\nrun = ['sh', '-c', 'echo x >>steps']\n")
    };
    let tribunal = Tribunal::new();
    let system = after("true") + &step("before-start") + &step("ready");
    run_one(&tribunal, &system, &[("power", 300, 100)]).exits(0);
    assert_eq!(file_of_n1(&tribunal, "data/steps"), "x\nx\n");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_shared_memory_of_the_machine_is_a_gap() {
    if !has_disks() {
        return;
    }
    let (tribunal, shared) = (Tribunal::new(), tempfile::tempdir_in("/dev/shm").unwrap());
    let (folder, cut) = (shared.path(), [("power", 700, 100)]);
    let system = after(&format!("ls {} || exit", folder.display())).replace("\"always\"", "'no'");
    run_one(&tribunal, &system, &cut).exits(2).prints("outlasts power cuts");
    // The folder of a system is no state of its nodes.
    fs::write(folder.join("system.toml"), system).unwrap();
    run(&tribunal, folder, 1, &cut).exits(1);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_connections_are_silent_until_the_new_start() {
    if !has_disks() || !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    tribunal.file("witness.py", include_str!("reboots/witness.py"));
    let await_line = |when, text| {
        let script = format!("until grep -q {text} {{here}}/n1; do sleep 0.05; done");
        format!("[[step]]\nname = '{when}'\nwhen = '{when}'\nrun = ['sh', '-c', '{script}']\n")
    };
    let system = after("python3 {here}/witness.py {node} >{here}/{node} & true")
        .replace("max = 1", "max = 2")
        + &await_line("ready", "watching")
        + &await_line("after-run", "new:");
    let file = tribunal.file("system.toml", &system);
    // Two servers that share no data have no verdict of interest.
    run(&tribunal, file.parent().unwrap(), 2, &[("power", 300, 700)]);
    let log = fs::read_to_string(file.with_file_name("n1")).unwrap();
    assert!(log.contains("new: TimeoutError; old: silent, then reset; late: 0"), "{log}");
}
