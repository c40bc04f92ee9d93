//! Test commands as the load: their order, their verdicts and their limits.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

use crate::prerequisites::has_namespaces;
use crate::support::{Ended, Tribunal, has_program};
use crate::virtual_world::has_worlds;

/// Node that serves nobody, and notes its starts in the shared folder.
const NODE: &str = r#"name = "tested"
nodes = { min = 1, max = 2, default = 1 }
ports = { db = 7000 }
process = [{ program = "sh", args = ["-c", "echo up; exec sleep 1000"], ready = { line = "up" } }]
[[step]]
name = "count"
when = "after-start"
run = ["sh", "-c", "echo {node} >>{shared}/starts"]
"#;
const CALM: [&str; 2] = ["--nemesis=none", "--time-limit=1s"];
const KILLS: [&str; 3] = ["--nemesis=kill", "--time-limit=2s", "--fault-length=500ms"];

fn command(name: &str, script: &str, more: &str) -> String {
    format!("[[command]]\nname = '{name}'\nrun = ['sh', '-c', '{script}']\n{more}\n")
}

fn run(tribunal: &Tribunal, commands: &[String], flags: &[&str]) -> Command {
    let file = tribunal.file("system.toml", &[NODE, &commands.concat()].concat());
    let mut command = tribunal.command(&["run", "--seed=1"]);
    command.arg("--system").arg(file.parent().unwrap()).args(flags);
    command.env("PASSWORD", "open-sesame");
    command
}

fn stored(tribunal: &Tribunal, file: &str) -> String {
    fs::read_to_string(tribunal.store().join("latest").join(file)).unwrap()
}

#[test]
fn commands_get_addresses_and_pass_without_a_history() {
    let tribunal = Tribunal::new();
    let load = "test -e {shared}/made && echo $TRIBUNAL_ADDRESSES | grep -F {address.db}";
    let commands = [
        command(
            "make",
            "mkdir {shared}/tried && exit 2; touch {shared}/made",
            "when = 'before'\nunavailable = [2]",
        ),
        command("load", load, ""),
        command("check", "grep n2 {shared}/starts", "when = 'after'\nviolation = [1]"),
    ];
    Ended::of(run(&tribunal, &commands, &CALM).arg("--nodes=2"))
        .exits(0)
        .prints("No history was checked");
    assert!(stored(&tribunal, "report-commands-none-1.html").contains("No history was checked"));
    assert!(stored(&tribunal, "run.json").contains("command 'check' on n1 passed"));
    assert!(!tribunal.store().join("latest/tribunal-shared").exists());
    Ended::of(&mut tribunal.command(&["check", "latest"])).exits(0);
}

#[test]
fn a_violation_after_a_restart_shows_its_output_as_text() {
    let tribunal = Tribunal::new();
    let script = r#"echo "<blink> {env.PASSWORD}"; test $(wc -l <{shared}/starts) = 1"#;
    Ended::of(&mut run(&tribunal, &[command("load", script, "violation = [1]")], &KILLS))
        .exits(1)
        .prints("Command 'load' on n1 ended with exit status 1")
        .prints("<blink> [secret]");
    let page = stored(&tribunal, "report-commands-kill-1.html");
    assert!(!page.contains("promises to be linearizable"));
    assert!(page.contains("blink") && !page.contains("<blink>") && !page.contains("sesame"));
    Ended::of(&mut tribunal.command(&["check", "latest"])).exits(1);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_command_without_an_answer_is_no_pass() {
    let after = "when = 'after'\nviolation = [1]\nunavailable = [2]\nwithin = '1s'";
    for (script, more, exit, text) in [
        ("exit 2", "unavailable = [2]", 2, "other never passed"),
        ("exit 2", after, 2, "unavailable in every attempt"),
        ("exit 1", after, 1, "failed check"),
        ("exit 7", "violation = [1]", 3, "exit status 7; repair the command"),
        ("cat /dev/zero", "", 3, "printed more than 64 MiB"),
    ] {
        let tribunal = Tribunal::new();
        let commands = [command("load", "true", ""), command("other", script, more)];
        Ended::of(&mut run(&tribunal, &commands, &CALM)).exits(exit);
        assert!(stored(&tribunal, "run.json").contains(text), "{text}");
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_hanging_command_is_killed_with_its_children() {
    let tribunal = Tribunal::new();
    let pids = tribunal.file("pids", "");
    let script = "sleep 1000 & echo $! >>pids; setsid sleep 1000 & echo $! >>pids; wait";
    let commands = [command("load", "true", ""), command("stuck", script, "within = '4s'")];
    Ended::of(&mut run(&tribunal, &commands, &CALM)).exits(2);
    assert!(stored(&tribunal, "history.jsonl").contains("'stuck' (sh) did not end within"));
    let pids = fs::read_to_string(pids).unwrap();
    assert!(pids.lines().count() >= 2);
    for pid in pids.lines() {
        assert_eq!(fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default(), b"");
    }
}

#[test]
fn a_child_without_session_and_variables_ends_with_the_run() {
    let tribunal = Tribunal::new();
    let file = tribunal.file("pid", "");
    let script = r#"env -i setsid sh -c "sleep 60 & echo \$!" >pid 2>&1 & wait"#;
    let commands = [command("load", "true", ""), command("leave", script, "when = 'before'")];
    Ended::of(&mut run(&tribunal, &commands, &CALM)).exits(0);
    let pid: u32 = fs::read_to_string(file).unwrap().trim().parse().unwrap();
    assert_eq!(fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default(), b"");
}

#[test]
fn a_command_that_only_touches_a_fault_is_no_evidence() {
    for (script, exit) in [("sleep 2.1", 2), ("sleep 2.8", 0)].into_iter().filter(|_| has_worlds())
    {
        let tribunal = Tribunal::new();
        let commands = [command("single", script, "when = 'once'")];
        Ended::of(run(&tribunal, &commands, &[]).args(last_kill(&tribunal))).exits(exit);
    }
}

/// Flags for a virtual run whose load ends during a kill.
fn last_kill(tribunal: &Tribunal) -> [String; 4] {
    let schedule = r#"{"tribunal_schedule": 1, "faults": [{"id": 1, "family": "kill",
        "kind": "kill", "at": "2s", "lasts": "1s", "targets": {"nodes": ["n1"]}}]}"#;
    let schedule = format!("--schedule={}", tribunal.file("kill.json", schedule).display());
    ["--cluster=virtual", "--time-limit=3s", "--recovery-limit=5s", &schedule].map(String::from)
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_each_command_must_pass_after_the_faults() {
    let cases =
        [("(sleep 1; exit 2)", 1), ("sleep 999", 1), ("! mkdir {shared}/late || exit 2", 0)];
    for (restarted, exit) in cases.into_iter().filter(|_| has_worlds()) {
        let tribunal = Tribunal::new();
        let script = ["sleep 0.4; test $(wc -l <{shared}/starts) = 1 || ", restarted].concat();
        let second = command("second", &script, "unavailable = [2]\nwithin = '5s'");
        let commands = [command("first", "sleep 0.4", ""), second];
        Ended::of(run(&tribunal, &commands, &[]).args(last_kill(&tribunal)))
            .exits(exit)
            .prints(if exit == 0 { "second passed" } else { "'second' never passed again" });
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_steps_follow_the_restart_of_one_process() {
    let tribunal = Tribunal::new();
    let check =
        command("check", "cmp {shared}/a {shared}/starts", "when = 'after'\nviolation = [1]");
    let mut command = run(&tribunal, &[command("load", "sleep 0.2", ""), check], &KILLS[1..]);
    let two = "process = [{ name = 'a', program = 'sh', ready = { line = 'up' }, args = ['-c', \
               'echo {node} >>{shared}/a; echo up; exec sleep 1000'] }, { name = 'b',";
    let file = tribunal.file("beside", "").with_file_name("system.toml");
    fs::write(&file, fs::read_to_string(&file).unwrap().replace("process = [{", two)).unwrap();
    command.args(has_worlds().then_some("--cluster=virtual"));
    Ended::of(command.arg("--nemesis=kill:a")).exits(0);
}

#[test]
fn a_result_names_the_once_commands_that_did_not_run() {
    let commands = [command("load", "true", ""), command("single", "false", "when = 'once'")];
    let tribunal = Tribunal::new();
    Ended::of(&mut run(&tribunal, &commands, &CALM)).exits(0).prints("did not run single");
}

#[test]
fn a_template_runs_one_first_and_its_singleton_once() {
    let tribunal = Tribunal::new();
    let order = tribunal.file("order", "");
    let names = "first_a first_b singleton_driver_a parallel_driver_a helper_a finally_a";
    for name in names.split(' ') {
        let (kind, _) = name.split_once('_').unwrap();
        let file = tribunal.file(name, &format!("#!/bin/sh\necho {kind} >>order\n"));
        fs::set_permissions(file, fs::Permissions::from_mode(0o755)).unwrap();
    }
    let mut command = run(&tribunal, &["[[command]]\nfolder = '.'".into()], &CALM);
    Ended::of(command.arg("--workload=singleton_driver_a")).exits(0);
    assert_eq!(fs::read_to_string(order).unwrap(), "first\nsingleton\nfinally\n");
}

#[test]
fn the_archive_of_a_template_asks_for_no_repair() {
    let (tribunal, reader) = (Tribunal::new(), Tribunal::new());
    let file = tribunal.file("parallel_driver_a", "#!/bin/sh\nexit 1\n");
    fs::set_permissions(&file, fs::Permissions::from_mode(0o755)).unwrap();
    Ended::of(&mut run(&tribunal, &["[[command]]\nfolder = '.'".into()], &CALM)).exits(1);
    let mut export = tribunal.command(&["export", "latest"]);
    export.arg("--archive").arg(reader.store().with_file_name("run.tar.gz"));
    let ended = Ended::of(export.arg("--system").arg(file.parent().unwrap())).exits(0);
    assert!(!format!("{ended:?}").contains("does not load"), "{ended:?}");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_step_can_import_the_client_module() {
    let step = "[[step]]\nname = 'import'\nwhen = 'ready'\n\
                run = ['python3', '-c', 'import tribunal_client']\n";
    let clusters = ["process"].into_iter().chain(has_namespaces().then_some("namespace"));
    for cluster in clusters.filter(|_| has_program("python3")) {
        let (tribunal, tables) = (Tribunal::new(), [step.into(), command("load", "true", "")]);
        Ended::of(run(&tribunal, &tables, &CALM).args(["--cluster", cluster])).exits(0);
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_pgbench_survives_power_cuts_only_with_fsync() {
    if !has_program("pgbench") || !has_namespaces() {
        return;
    }
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../systems/pgbench");
    for (option, exit) in [("fsync=on", 0), ("fsync=off", 1)] {
        let tribunal = Tribunal::new();
        let flags = ["run", "--nemesis=power", "--time-limit=30s", "--seed=1", "--option", option];
        Ended::of(tribunal.command(&flags).arg("--system").arg(&folder)).exits(exit);
    }
}

#[test]
fn faults_wait_for_a_command_that_runs_once() {
    if !has_worlds() {
        return;
    }
    // It fails if a node has started since its own start.
    let script =
        "before=$(cat {shared}/starts); sleep 6; test \"$before\" = \"$(cat {shared}/starts)\"";
    let commands = [command("solo", script, "when = 'once'\nviolation = [1]")];
    let flags = ["--cluster=virtual", "--workload=solo", "--nemesis=kill", "--time-limit=6s"];
    for rate in ["--rate=1", "--rate=2"] {
        let tribunal = Tribunal::new();
        let ended = Ended::of(run(&tribunal, &commands, &flags).arg(rate));
        ended.exits(1).prints("Command 'solo'");
    }
}
