//! Results without `-v`: one sentence, its evidence, the settings, and the next step.

use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use crate::support::{Ended, Tribunal, has_program, program};

const STALE_READ: &str = "run --cluster sim --bug read.local_leader --nemesis isolate-leader";

fn call(tribunal: &Tribunal, command: &str) -> Ended {
    tribunal.call(&command.split(' ').collect::<Vec<_>>())
}

fn stored(tribunal: &Tribunal, name: &str) -> String {
    let files = std::fs::read_dir(tribunal.store().join("latest")).unwrap().flatten();
    let mut files = files.filter(|it| it.file_name().to_string_lossy().starts_with(name));
    std::fs::read_to_string(files.next().unwrap().path()).unwrap()
}

/// Runs a folder whose only node is this shell script.
fn run_script(tribunal: &Tribunal, script: &str, flags: &str) -> Ended {
    tribunal.file("node.sh", script);
    let process = r#"program = "sh"
args = ["{here}/node.sh", "{listen.main.host}", "{listen.main.port}"]"#;
    run_program(tribunal, process, flags)
}

/// Runs a folder whose only process has these keys.
fn run_program(tribunal: &Tribunal, process: &str, flags: &str) -> Ended {
    let system = r#"
name = "mine"
workloads = ["register"]
ports = { main = 7413 }
options = { mode = "slow", password = "none" }
client = { port = "main", speaks = "redis" }
[[process]]
"#;
    let folder = tribunal.file("system.toml", &format!("{system}{process}")).with_file_name("");
    call(tribunal, &format!("run --system {} --nodes 1 --nemesis none{flags}", folder.display()))
}

#[test]
fn a_stale_read_is_told_once_and_briefly() {
    let tribunal = Tribunal::new();
    let ended =
        call(&tribunal, &format!("{STALE_READ} --seed 3 --time-limit 8s --rate 100")).exits(1);
    let text = &ended.stdout;
    let sentence = text.lines().nth(2).unwrap();
    assert!(sentence.starts_with("  Stale read on key ") && sentence.contains("had acknowledged"));
    assert_eq!(text.matches("partition #").count(), 1, "{text}");
    assert!(text.split_whitespace().count() <= 120, "{text}");
    assert!(text.lines().last().unwrap().contains(" shrink latest"), "{text}");
    let page = stored(&tribunal, "report");
    let places =
        ["<h1>Stale read", "class=\"wrong\"", "id=\"next\"", "id=\"when\"", "id=\"checks\""];
    assert!(places.map(|it| page.find(it).expect(it)).is_sorted());
    for name in ["summary.md", "junit.xml"] {
        let text = stored(&tribunal, name);
        assert!(text.contains("had acknowledged") && text.contains(" shrink 2"), "{text}");
    }
}

#[test]
fn sentences_fit_a_terminal_and_commands_stay_whole() {
    if !has_program("script") {
        return;
    }
    let tribunal = Tribunal::new();
    let (program, store) = (program(), tribunal.store());
    let flags = "--seed 42 --time-limit 10s 2>/dev/null";
    let run = format!("{} {STALE_READ} --store {} {flags}", program.display(), store.display());
    let mut script = Command::new("script");
    let ended = Ended::of(script.args(["-qec", &run, "/dev/null"]).env("COLUMNS", "60")).exits(1);
    let wide = ended.stdout.lines().filter(|it| it.trim_end().chars().count() > 60);
    let labels: Vec<_> = wide.filter_map(|it| it.split_whitespace().next()).collect();
    assert_eq!(labels, ["report", "next"], "{}", ended.stdout);
}

#[test]
fn a_wrong_flag_shows_the_complaint_and_no_usage() {
    let tribunal = Tribunal::new();
    let script = "exec >&2; echo 'flag provided but not defined: -datadir'
                  for n in $(seq 30); do echo '  usage line'; done; exit 2";
    let ended = run_script(&tribunal, script, "").exits(3).prints("n1 did not start");
    let ended = ended.prints("not defined: -datadir").prints("/system.toml starts the node");
    for absent in ["usage line", "harness", "--recovery-limit", "ok of every kind"] {
        assert!(!ended.stdout.contains(absent), "{}", ended.stdout);
    }
    for name in ["report", "summary.md", "junit.xml"] {
        let text = stored(&tribunal, name);
        assert!(text.contains("not defined: -datadir") && !text.contains("raise --"), "{name}");
    }
}

#[test]
fn a_script_with_the_line_ends_of_windows_is_not_called_missing() {
    let tribunal = Tribunal::new();
    let script = tribunal.file("node.sh", "#!/bin/sh\r\nexec sleep 60\r\n");
    std::fs::set_permissions(script, PermissionsExt::from_mode(0o755)).unwrap();
    let ended = run_program(&tribunal, r#"program = "{here}/node.sh""#, "").exits(3);
    ended.prints("node.sh exists, but its interpreter does not");
}

#[test]
fn a_batch_describes_the_run_that_its_commands_concern() {
    let flags = "--runs 5 --keep-going --seed 1 --time-limit 8s --rate 100";
    let text = call(&Tribunal::new(), &format!("{STALE_READ} {flags}")).exits(1).stdout;
    let line = |part| text.lines().find(|it| it.contains(part)).expect(part);
    assert!(line("and in ").contains("other run"), "{text}");
    let seed = line("✗ INVALID").split_whitespace().next().unwrap();
    assert!(line("  repeat ").ends_with(&format!(" --seed {seed}")), "{text}");
    assert!(line("  next ").contains(&format!("Z-{seed} ")), "{text}");
}

#[test]
fn an_exception_on_standard_output_is_quoted() {
    let script = "echo 'java.io.IOException: no header'
                  for n in $(seq 30); do echo '    at store.Replay.step(Replay.java:7)'; done
                  echo 'WARNING: a deprecated method' >&2; exit 100";
    let ended = run_script(&Tribunal::new(), script, "").exits(3).prints("IOException: no header");
    assert!(!ended.stdout.contains("deprecated"), "{}", ended.stdout);
}

#[test]
fn given_options_are_named_without_their_secrets() {
    let tribunal = Tribunal::new();
    let ended = run_script(&tribunal, "exit 1", " --option mode=fast --option password=hunter2");
    let ended = ended.exits(3).prints("settings mode=fast password=…");
    assert!(!ended.stdout.contains("hunter2") && !stored(&tribunal, "summary").contains("hunter2"));
}

#[test]
fn a_pass_suggests_a_hunt_with_its_options() {
    let run = "run --cluster sim --nemesis none --time-limit 2s --option reads=lease";
    let ended = call(&Tribunal::new(), run).exits(0);
    ended.prints(" hunt --cluster sim --option reads=lease --budget 10m");
}

#[test]
fn an_unknown_run_says_what_it_lacked_and_advises_once() {
    let run = "run --cluster sim --nemesis packet:duplicate --seed 1 --time-limit 5s";
    let ended = call(&Tribunal::new(), run).exits(2).prints("\n  No packet fault had an effect");
    assert_eq!(ended.stdout.matches("leave it out of --nemesis").count(), 1, "{}", ended.stdout);
}

#[test]
fn a_server_that_ends_after_opening_its_port_is_an_error() {
    if !has_program("python3") {
        return;
    }
    let server = "import socket, sys
listener = socket.create_server((sys.argv[1], int(sys.argv[2])))
listener.accept(); listener.accept(); sys.exit('FATAL: no local name')";
    let script = format!("exec python3 -c \"{server}\" $1 $2");
    let ended = run_script(&Tribunal::new(), &script, " --time-limit 1s --recovery-limit 1s");
    ended.exits(3).prints("FATAL: no local name").prints("/system.toml starts the node");
}

#[test]
fn the_hunt_after_a_pass_keeps_the_workload_of_its_options() {
    let run = "run --cluster sim --workload list-append --consistency-model read-committed \
               --nemesis none --time-limit 2s";
    let tribunal = Tribunal::new();
    let ended = call(&tribunal, run).exits(0);
    let hunt = ended.stdout.split_once(" hunt ").unwrap().1.split_once(" --budget").unwrap().0;
    let ended = call(&tribunal, &format!("hunt {hunt} --runs 1"));
    assert!(matches!(ended.code, Some(0 | 2)), "{}", ended.stderr);
}

#[test]
fn a_batch_does_not_deny_an_expected_violation() {
    let system = "--system primary-backup-async --cluster sim --nemesis partition";
    let batch = format!("run {system} --seed 1 --runs 2 --time-limit 6s --rate 100");
    call(&Tribunal::new(), &batch).exits(0).prints("No unexpected violation found in 2 runs");
}

#[test]
fn doctor_quotes_the_complaint_of_a_node() {
    let tribunal = Tribunal::new();
    let script = "echo 'unknown flag -x'; for i in $(seq 40); do echo '  --flag'; done; exit 2";
    run_script(&tribunal, script, "").exits(3);
    let folder = tribunal.store().with_file_name("");
    let ended = call(&tribunal, &format!("doctor --system {}", folder.display())).exits(3);
    assert!(!ended.prints("unknown flag -x").stderr.contains("--flag"));
}

#[test]
fn a_batch_lists_its_passed_gates_only_on_request() {
    let batch = "run --cluster sim --nemesis partition --seed 1 --runs 2 --time-limit 8s --rate 50";
    let gate = "partition faults installed ✓";
    assert!(!call(&Tribunal::new(), batch).exits(0).stdout.contains(gate));
    call(&Tribunal::new(), &format!("{batch} -v")).exits(0).prints(gate);
}
