//! Whole runs in containers. Without a Docker engine the tests print that they are skipped.

use std::net::TcpListener;
use std::process::{Command, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tribunal_cluster::{LEDGER_FILE, Ledger};

use crate::prerequisites::has_docker;
use crate::support::{Tribunal, lock_clean, wait_until};

fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime")
}

fn has_engine() -> bool {
    runtime().block_on(has_docker())
}

/// Containers and networks of the latest run that still exist.
fn remaining(tribunal: &Tribunal) -> Vec<String> {
    let ledger = tribunal.store().join("latest").join(LEDGER_FILE);
    let mark = Ledger::read(&ledger).expect("the latest run's ledger").mark;
    runtime().block_on(tribunal_docker::left_of(&mark)).expect("the engine answers")
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_run_in_containers_is_valid_and_removes_them() {
    if !has_engine() {
        return;
    }
    let tribunal = Tribunal::new();
    let run = ["run", "--cluster", "docker", "--nodes", "3", "--seed", "5", "--time-limit", "24s"];
    let run = [&run[..], &["--nemesis", "partition,packet,pause", "-v"]].concat();
    tribunal.call(&run).exits(0).prints("VALID").prints("partition faults installed \u{2713}");
    assert_eq!(remaining(&tribunal), [""; 0]);
    let faults = std::fs::read_to_string(tribunal.store().join("latest/faults.jsonl")).unwrap();
    assert!(faults.contains("dropped by nftables"), "{faults}");
    assert!(faults.contains("packets on their way"), "{faults}");
    tribunal.call(&["check", "latest"]).exits(0).prints("VALID");
    let _cleaning = lock_clean();
    tribunal.call(&["clean"]).exits(0);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_clean_removes_only_the_containers_of_killed_runs() {
    if !has_engine() {
        return;
    }
    let (killed, live) = (Tribunal::new(), Tribunal::new());
    let run = ["run", "--cluster", "docker", "--nodes", "2", "--nemesis", "none"];
    let start = |tribunal: &Tribunal| {
        let mut command: Command = tribunal.command(&[&run[..], &["--time-limit", "60s"]].concat());
        command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("it starts")
    };
    // The first run builds the image, which on a busy machine takes longer than the wait below.
    let short = ["--time-limit", "1s", "--fail-on", "invalid,harness"];
    Tribunal::new().call(&[&run[..], &short].concat()).exits(0);
    let (mut first, mut second) = (start(&killed), start(&live));
    for tribunal in [&killed, &live] {
        wait_until("it is set up", || {
            tribunal.store().join("latest/history.jsonl").is_file()
                && remaining(tribunal).len() == 5
        });
    }
    let _cleaning = lock_clean();
    first.kill().expect("SIGKILL");
    first.wait().expect("it ends");
    assert_eq!(remaining(&killed).len(), 5, "two nodes, their agents and a network");
    killed
        .call(&["clean"])
        .exits(0)
        .prints("removed  container tribunal-")
        .prints("removed  network");
    assert_eq!(remaining(&killed), [""; 0]);
    assert_eq!(remaining(&live).len(), 5, "a live run is left alone");
    kill(Pid::from_raw(second.id() as i32), Signal::SIGINT).expect("SIGINT");
    let code = second.wait().expect("it ends").code();
    assert_eq!(code, Some(130), "healed and torn down");
    assert_eq!(remaining(&live), [""; 0]);
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_the_demo_finds_its_bug_in_containers() {
    if !has_engine() {
        return;
    }
    let tribunal = Tribunal::new();
    tribunal.call(&["demo", "--cluster", "docker"]).exits(1).prints("INVALID");
    assert_eq!(remaining(&tribunal), [""; 0]);
}

#[test]
fn an_unusable_engine_is_reported_with_a_remedy() {
    let tribunal = Tribunal::new();
    let closed = TcpListener::bind("127.0.0.1:0").and_then(|it| it.local_addr()).expect("a port");
    let closed = format!("tcp://{closed}");
    for (host, printed) in [
        ("unix:///nowhere/docker.sock", "/nowhere/docker.sock does not exist"),
        ("tcp://192.0.2.1:2375", "run tribunal on the engine's machine"),
        (&*closed, "does not answer"),
    ] {
        let run = ["run", "--cluster", "docker", "--time-limit", "5s"];
        let ended = tribunal.command(&run).env("DOCKER_HOST", host).output().expect("it starts");
        let text = String::from_utf8_lossy(&ended.stderr);
        assert_eq!(ended.status.code(), Some(69), "{text}");
        assert!(text.contains(printed) && text.contains("--cluster process"), "{text}");
        let doctor = tribunal.command(&["doctor"]).env("DOCKER_HOST", host).output();
        let doctor = doctor.expect("it starts");
        assert_eq!(doctor.status.code(), Some(0), "the process cluster can run");
        let text = String::from_utf8_lossy(&doctor.stdout);
        assert!(text.contains(printed), "{text}");
    }
}

#[test]
fn invalid_limits_are_refused_before_the_run_starts() {
    let tribunal = Tribunal::new();
    for (option, printed) in [
        ("container-memory=1MiB", "give 16MiB to 1TiB"),
        ("container-cpus=many", "give 0.05 to 256 processors"),
        ("container-pids=0", "give 16 to 100000"),
    ] {
        tribunal
            .call(&["run", "--cluster", "docker", "--option", option])
            .exits(64)
            .prints(printed);
    }
    let elsewhere = ["run", "--option", "container-pids=64"];
    tribunal.call(&elsewhere).exits(64).prints("belongs to cluster 'docker'");
}
