//! Whole runs in namespaces: the choice of the cluster, clients, refusals and killed helpers.

use std::fs;
use std::process::{Command, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::prerequisites::has_namespaces;
use crate::support::{Ended, Tribunal, has_program, nodes_of, wait_until};

/// System whose node is a daemon that never gets ready.
const DAEMON: &str = r#"name = "daemon"
cluster = "namespace"
nodes = { min = 1, max = 1, default = 1 }
workloads = ["register"]
ports = { client = 7000 }
client = { port = "client", speaks = "redis" }
[[process]]
program = "sh"
args = ["-c", "setsid tail -f /dev/null &"]
ready = { line = "never", within = "60s" }"#;

fn folder(tribunal: &Tribunal, text: &str) -> String {
    tribunal.file("system.toml", text).parent().unwrap().display().to_string()
}

/// Process of a run of this store with this name.
fn process(tribunal: &Tribunal, name: &str) -> Option<u32> {
    let name_of = |pid: &u32| fs::read_to_string(format!("/proc/{pid}/comm")).unwrap_or_default();
    nodes_of(&tribunal.store()).into_iter().find(|pid| name_of(pid).trim() == name)
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_nothing_survives_the_kill_of_any_part() {
    if !has_namespaces() {
        return;
    }
    for part in [None, Some("hub"), Some("agent"), Some("node"), Some("init")] {
        let tribunal = Tribunal::new();
        let mut command = tribunal.command(&["run", "--system", &folder(&tribunal, DAEMON)]);
        let mut run = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        wait_until("the daemon runs", || process(&tribunal, "tail").is_some());
        let named = |part| process(&tribunal, &format!("tribunal-{part}")).unwrap();
        kill(Pid::from_raw(part.map_or(run.id(), named).cast_signed()), Signal::SIGKILL).unwrap();
        wait_until("the run ends", || run.try_wait().unwrap().is_some());
        assert_eq!(run.wait().unwrap().code(), part.map(|_| 3), "{part:?}");
        wait_until("all processes end", || nodes_of(&tribunal.store()).is_empty());
    }
}

#[test]
fn a_flag_overrides_the_cluster_of_a_folder() {
    let tribunal = Tribunal::new();
    let dry = |text: &str, flags: &[&str]| {
        let fixed = ["run", "--dry-run", "--system", &folder(&tribunal, text)];
        tribunal.call(&[&fixed, flags].concat())
    };
    let is_namespace = |ended: Ended| ended.exits(0).stdout.contains("namespace");
    assert!(is_namespace(dry(DAEMON, &[])));
    assert!(!is_namespace(dry(DAEMON, &["--cluster", "process"])));
    assert!(!is_namespace(dry(&DAEMON.replace("cluster =", "#"), &[])));
    dry(&DAEMON.replace("namespace", "sim"), &[])
        .exits(64)
        .prints("system.toml:2: a folder cannot choose the cluster 'sim'");
}

#[test]
fn systems_without_a_network_of_ours_are_refused() {
    let tribunal = Tribunal::new();
    let existing = "name = 'old'\nworkloads = ['register']\nclient = { speaks = 'redis' }\n\
                    [[node]]\naddress = '127.0.0.1:1'";
    for system in [["--system", &folder(&tribunal, existing)], ["--maelstrom", "/bin/sh"]] {
        let workload = if system[0] == "--system" { "register" } else { "unique-ids" };
        let fixed = ["run", "--dry-run", "--cluster", "namespace", "--workload", workload];
        let refused = tribunal.call(&[&fixed[..], &system].concat()).exits(64);
        refused.prints("cannot run in namespaces").prints("use --cluster process");
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_faults_of_clients_reach_a_client_program() {
    if !has_namespaces() || !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let beside = folder(&tribunal, "");
    let call = |args: &str| {
        Ended::of(tribunal.command(&args.split(' ').collect::<Vec<_>>()).current_dir(&beside))
    };
    call("new system toy").exits(0);
    let run = call("run --system ./toy --nemesis lose-reply --seed 3 --time-limit 4s");
    run.exits(0).prints("cluster namespace");
    let faults = fs::read_to_string(tribunal.store().join("latest/faults.jsonl")).unwrap();
    assert!(faults.contains("discarded\""), "{faults}");
}

#[test]
fn a_limit_on_namespaces_is_named_with_its_remedy() {
    if !has_namespaces() || !has_program("unshare") {
        return;
    }
    let tribunal = Tribunal::new();
    for kind in ["user", "net", "pid"] {
        // The limit is that of the test's own user namespace.
        let script = format!("echo 0 >/proc/sys/user/max_{kind}_namespaces && exec \"$@\"");
        let run = tribunal.command(&["run", "--cluster", "namespace"]);
        let mut command = Command::new("unshare");
        command.args(["--user", "--map-root-user", "sh", "-c", &script, "sh"]);
        let refused = Ended::of(command.arg(run.get_program()).args(run.get_args()));
        refused.exits(69).prints(&format!("user.max_{kind}_namespaces="));
    }
}
