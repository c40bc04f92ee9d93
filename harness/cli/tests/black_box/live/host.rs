//! Effects of the host on a run: limits, signals, full disks, replaced files.

use std::fs::{File, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, geteuid};

use super::{NO_NODES, SHORT_RAFT, end, latest, start, wait_for_load};
use crate::support::{Ended, Tribunal, nodes_of, wait_until};

/// Command that runs a shell script, in which `$1` is the program and `$2` the store.
fn script(tribunal: &Tribunal, text: &str) -> Command {
    let mut command = Command::new("/bin/sh");
    command.args(["-c", text, "sh", env!("CARGO_BIN_EXE_tribunal")]).arg(tribunal.store());
    command.env_remove("GITHUB_ACTIONS").env_remove("GITHUB_STEP_SUMMARY");
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

fn call(command: &mut Command) -> Ended {
    end(command.spawn().expect("it starts"))
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_low_file_limit_is_reported_with_flags_that_fit() {
    let tribunal = Tribunal::new();
    let none = call(&mut script(&tribunal, "ulimit -n 64; exec \"$1\" run --store \"$2\""));
    none.exits(69).prints("the limit is 64").prints("prlimit --pid $$");
    assert!(!tribunal.store().join("runs").exists(), "no run has started");
    let few = "ulimit -n 256; exec \"$1\" run --nemesis none --time-limit 2s --store \"$2\"";
    let refused = call(&mut script(&tribunal, few)).exits(69);
    let advice = refused.stderr.split("help: ").nth(1).expect("advice");
    let flags = advice.split(" fits").next().expect("flags");
    assert!(flags.starts_with("--nodes "), "{advice}");
    call(&mut script(&tribunal, &format!("{few} {flags}"))).exits(0).prints("VALID");
    let doctor = "ulimit -n 256; exec \"$1\" doctor --store \"$2\"";
    call(&mut script(&tribunal, doctor)).prints(&format!("{flags} fits"));
}

#[test]
fn a_file_limit_too_low_for_a_runtime_is_reported() {
    let tribunal = Tribunal::new();
    let batch = "run --cluster sim --nemesis none --time-limit 1s --seed 1 --runs 1";
    for (limit, command) in [(6, batch), (7, "shrink"), (8, "serve --port 0")] {
        let text = format!("ulimit -n {limit}; exec \"$1\" {command} --store \"$2\"");
        call(&mut script(&tribunal, &text)).exits(69).prints(&format!("the limit is {limit}"));
    }
    call(&mut script(&tribunal, &format!("ulimit -Sn 6; exec \"$1\" {batch} --store \"$2\"")))
        .exits(0);
}

#[test]
fn a_failed_allocation_is_an_error_of_the_environment() {
    // The history has different values of 32 KiB each, 1 GiB in all.
    let text = r#"ulimit -v 220000; awk 'BEGIN {
        v = "x"; for (i = 0; i < 15; i++) v = v v
        for (i = 0; i < 2 ^ 15; i++)
            printf "{:process %d :type :invoke :f :write :value \"%d%s\"}\n", i, i, v
    }' | "$1" check - --model register"#;
    let ended = Ended::of(script(&Tribunal::new(), text).env("RUST_BACKTRACE", "0"));
    ended.exits(69).prints("error: tribunal is out of memory");
}

#[test]
fn control_characters_of_a_file_do_not_reach_the_terminal() {
    let tribunal = Tribunal::new();
    let file =
        tribunal.file("a\x1b[2J.toml", "[profile.default]\n\"\\u001b]0;title\\u0007\" = 1\n");
    let mut command = tribunal.command(&["run", "--project", file.to_str().expect("UTF-8")]);
    let output =
        command.env_remove("NO_COLOR").env("CLICOLOR_FORCE", "1").output().expect("output");
    let error = String::from_utf8(output.stderr).expect("UTF-8");
    assert!(error.contains("a\\u{1b}[2J.toml:2") && !error.contains("\x1b]"), "{error:?}");
}

#[test]
fn a_store_path_of_any_bytes_causes_no_panic() {
    let tribunal = Tribunal::new();
    let text = "[[matrix]]\nsystems = [\"single\"]\nnemeses = [\"none\"]\nclusters = [\"sim\"]\n\
                time-limit = \"1s\"\nruns = 1\nseed = 1\n";
    tribunal.file("store.toml", text);
    let in_store = |command: &str| {
        let text = format!("exec \"$1\" {command} --store \"$2$(printf '\\377')\" --format json");
        call(&mut script(&tribunal, &text))
    };
    in_store("campaign \"$2.toml\"").exits(0);
    in_store("index").exits(0);
    in_store("run --system single --nemesis none").exits(69).prints("is not UTF-8");
}

#[test]
fn a_server_that_cannot_print_its_address_ends() {
    let text = "exec \"$1\" serve --port 0 --store \"$2\" >/dev/full";
    call(&mut script(&Tribunal::new(), text)).exits(3).prints("cannot be written");
}

#[test]
fn a_report_that_cannot_be_written_keeps_the_old_page() {
    let tribunal = crate::list_runs::with_old_store();
    let run = "2026-12-19T22-22-43Z-3";
    let url = tribunal.call(&["report", run]).exits(0).stdout;
    let name = &url.trim().rsplit('/').next().expect("a name").replace("%2C", ",");
    let page =
        || std::fs::read(tribunal.store().join("runs").join(run).join(name)).expect("a page");
    let before = page();
    let text = format!("trap '' XFSZ; ulimit -f 8; exec \"$1\" report {run} --store \"$2\"");
    call(&mut script(&tribunal, &text)).exits(69).prints("cannot write");
    assert!(page() == before);
}

#[test]
fn missing_threads_are_reported_with_the_limit() {
    let tribunal = Tribunal::new();
    // `check` needs threads only for many keys.
    let read =
        |key| format!("{{\"process\":{key},\"type\":\"invoke\",\"f\":\"read\",\"key\":{key}}}\n");
    let history = tribunal.file("a.jsonl", &(0..100).map(read).collect::<String>());
    // The limit of processes does not apply to root, so root starts the program as another user.
    // This user must be new, because the limit counts all processes of a user.
    let other = match geteuid().is_root() {
        true => "setpriv --reuid=54321 --regid=54321 --clear-groups",
        false => "",
    };
    for command in ["run", "check /dev/stdin --model register", "explore"] {
        let limited = format!(
            "exec 3<\"$1\"; exec prlimit --nproc=1:1 {other} /proc/self/fd/3 {command} --store \"$2\""
        );
        let mut limited = script(&tribunal, &limited);
        let ended = call(limited.stdin(File::open(&history).expect("it was written")));
        let ended = ended.exits(69).prints("threads").prints("allows");
        assert!(!ended.stderr.contains("panicked"), "{}", ended.stderr);
    }
}

#[test]
fn only_a_closed_pipe_may_drop_the_result() {
    let tribunal = Tribunal::new();
    let full = || File::options().write(true).open("/dev/full").expect("/dev/full");
    let run = ["run", "--system", "memory", "--time-limit", "1s"];
    for args in [&["list", "systems"][..], &["list", "systems", "--format", "json"], &run] {
        let mut command = tribunal.command(args);
        let ended = call(command.stdout(full()).stderr(Stdio::piped()));
        ended.exits(3).prints("cannot be written to standard output: No space left");
    }
    let mut help = Command::new(env!("CARGO_BIN_EXE_tribunal"));
    call(help.arg("--help").stdout(full()).stderr(Stdio::piped())).exits(3);
    let (reader, writer) = std::io::pipe().expect("a pipe");
    drop(reader);
    let mut command = tribunal.command(&["list", "systems"]);
    let ended = call(command.stdout(writer).stderr(Stdio::piped())).exits(0);
    assert_eq!(ended.stderr, "");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_signals_ignored_at_the_start_stay_ignored() {
    let tribunal = Tribunal::new();
    let run = "trap '' HUP INT; exec \"$1\" run --system single --nemesis pause --time-limit 3s \
               --concurrency 40 --seed 7 --store \"$2\"";
    let child = script(&tribunal, run).spawn().expect("it starts");
    wait_for_load(&tribunal, 20);
    let pid = Pid::from_raw(child.id() as i32);
    kill(pid, Signal::SIGHUP).and_then(|()| kill(pid, Signal::SIGINT)).expect("signals");
    end(child).exits(0).prints("VALID");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_nodes_restart_after_the_program_file_was_replaced() {
    let tribunal = Tribunal::new();
    // Use a folder next to the program, because the folder for temporary files may forbid
    // execution.
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a folder");
    let (program, other) = (folder.path().join("tribunal"), folder.path().join("other"));
    std::fs::hard_link(env!("CARGO_BIN_EXE_tribunal"), &program).expect("one file system");
    std::fs::write(&other, "#!/bin/sh\necho another build >&2\nexit 7\n").expect("a script");
    std::fs::set_permissions(&other, Permissions::from_mode(0o755)).expect("it is ours");
    let mut command = Command::new(&program);
    command.args(SHORT_RAFT).arg("--store").arg(tribunal.store());
    command.env_remove("GITHUB_ACTIONS").env_remove("GITHUB_STEP_SUMMARY");
    let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it starts");
    wait_for_load(&tribunal, 20);
    std::fs::rename(&other, &program).expect("it is replaced");
    end(child).exits(0).prints("VALID");
    let faults = std::fs::read_to_string(latest(&tribunal).join("faults.jsonl")).expect("faults");
    assert!(faults.contains("started as pid"), "a node was started again: {faults}");
}

#[test]
fn a_node_killed_from_outside_is_a_harness_error() {
    let tribunal = Tribunal::new();
    let child = start(&tribunal, &["run", "--nemesis", "none", "--time-limit", "60s"]);
    wait_for_load(&tribunal, 50);
    let node = nodes_of(&tribunal.store())[0];
    kill(Pid::from_raw(node as i32), Signal::SIGKILL).expect("SIGKILL");
    let ended = end(child).exits(3).prints("ERROR");
    let ended = ended.prints(&format!("pid {node} ended with signal SIGKILL: "));
    assert!(!ended.stdout.contains("INVALID"), "{}", ended.stdout);
    assert_eq!(nodes_of(&tribunal.store()), NO_NODES);
}

#[test]
fn a_failed_start_is_reported_with_the_nodes_output() {
    let tribunal = Tribunal::new();
    // Run the program through its dynamic loader, so that nodes fail to start: they are started
    // from `/proc/self/exe`, which is then the loader.
    let maps = std::fs::read_to_string("/proc/self/maps").expect("/proc");
    let loader = maps.lines().filter_map(|line| line.find('/').map(|at| &line[at..]));
    let Some(loader) = loader.into_iter().find(|path| path.contains("/ld-")) else {
        tribunal_sampling::skip("this program has no loader");
        return;
    };
    let run = format!(
        "exec {loader} \"$1\" run --system single --nemesis none --time-limit 2s --store \"$2\""
    );
    let ended = call(&mut script(&tribunal, &run));
    ended.exits(3).prints("ERROR").prints("cannot open shared object file");
    assert_eq!(nodes_of(&tribunal.store()), NO_NODES);
    wait_until("all nodes have ended", || nodes_of(&tribunal.store()).is_empty());
}
