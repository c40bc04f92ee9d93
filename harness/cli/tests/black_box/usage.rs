//! Invalid input gives one clear error and the documented exit code.

use crate::support::Tribunal;

#[test]
fn unknown_names_get_suggestions() {
    let tribunal = Tribunal::new();
    tribunal.call(&["run", "--system", "rafd"]).exits(64).prints("did you mean 'raft'?");
    tribunal.call(&["run", "--workload", "regster"]).exits(64).prints("did you mean 'register'?");
    tribunal.call(&["run", "--nemesis", "kill,partitoin"]).exits(64).prints("'partition'");
    tribunal.call(&["run", "--bug", "read.local_laeder"]).exits(64).prints("'read.local_leader'");
    tribunal.call(&["run", "--cluster", "proces"]).exits(64).prints("did you mean 'process'?");
    tribunal.call(&["run", "--option", "kees=3"]).exits(64).prints("did you mean 'keys'?");
    assert!(!tribunal.store().join("runs").exists(), "no run has started");
}

#[test]
fn invalid_numbers_are_refused() {
    let tribunal = Tribunal::new();
    for bad in [
        ["--nodes", "0"],
        ["--nodes", "-3"],
        ["--nodes", "1000"],
        ["--concurrency", "0"],
        ["--concurrency", "-1"],
        ["--rate", "0"],
        ["--rate", "-5"],
        ["--rate", "fast"],
        ["--time-limit", "-20s"],
        ["--time-limit", "0s"],
        ["--time-limit", "20 parsecs"],
        ["--operation-timeout", "0ms"],
        ["--recovery-limit", "99999999999999y"],
        ["--option", "keys=0"],
        ["--option", "batch-entries=none"],
    ] {
        tribunal.call(&["run", bad[0], bad[1]]).exits(64).prints("error:");
    }
    tribunal.call(&["run", "--seed", "many"]).exits(64);
    tribunal.call(&["run", "--no-such-flag"]).exits(64);
    tribunal.call(&["frobnicate"]).exits(64);
}

#[test]
fn invalid_batch_flags_are_refused_before_the_start() {
    let tribunal = Tribunal::new();
    for bad in [
        &["--runs", "0"][..],
        &["--runs", "-1"],
        &["--runs", "10001"],
        &["--runs", "many"],
        &["--runs", "2", "--keep-failures", "-1"],
        &["--runs", "2", "--seed", "18446744073709551615"],
        &["--runs", "2", "--plan", "no-such-run"],
        &["--keep-going"],
        &["--keep-all"],
        &["--keep-failures", "3"],
    ] {
        tribunal.call(&[&["run"], bad].concat()).exits(64).prints("error:");
    }
    tribunal.call(&["run", "--runs", "3", "--dry-run", "--seed", "5"]).exits(0).prints("schedule");
    assert!(!tribunal.store().exists(), "no run has started");
    tribunal.call(&["index"]).exits(4).prints("no run is recorded");
    tribunal.call(&["clean", "--runs-older-than", "soon"]).exits(64).prints("30d");
    tribunal.call(&["clean", "--dry-run"]).exits(64);
}

#[test]
fn completions_support_five_shells() {
    let tribunal = Tribunal::new();
    for shell in ["bash", "zsh", "fish", "elvish", "powershell"] {
        tribunal.call(&["completions", shell]).exits(0).prints("keep-going").prints("completions");
    }
    tribunal.call(&["completions", "cmd"]).exits(64).prints("cmd");
    tribunal.call(&["completions", "--help"]).exits(0).prints("bash-completion");
    let bash = tribunal.call(&["completions", "bash"]).exits(0).stdout;
    let script = tribunal.file("tribunal.bash", &bash);
    let read = std::process::Command::new("bash").arg("-n").arg(script).status();
    assert!(read.expect("bash").success(), "bash accepts the script");
}

#[test]
fn faults_need_a_system_with_nodes() {
    let tribunal = Tribunal::new();
    tribunal
        .call(&["run", "--system", "memory", "--nemesis", "kill"])
        .exits(64)
        .prints("has no nodes for faults");
    tribunal.call(&["run", "--system", "single", "--nodes", "3"]).exits(64);
}

#[test]
fn errors_in_histories_name_file_line_and_reason() {
    let tribunal = Tribunal::new();
    let check = |name: &str, content: &str| {
        let path = tribunal.file(name, content);
        tribunal.call(&["check", path.to_str().expect("UTF-8")])
    };
    let good = r#"{"process":0,"type":"invoke","f":"write","key":1,"value":7}"#;
    check("empty", "").exits(65).prints("it holds no events");
    check("binary", "\u{0}\u{1}\u{2}\nabc\n").exits(65).prints("its format is unknown");
    check("foreign", "hello\nworld\n").exits(65).prints("no line contains an operation");
    check("middle", &format!("{good}\n{{\"process\":0\n{good}\n")).exits(65).prints("line 2");
    check("newer", "{\"tribunal_history\":7}\n").exits(65).prints("version 7");
    check("twice", &format!("{good}\n{good}\n")).exits(65).prints("process 0 invokes while");
    let cut = format!("{good}\n{{\"process\":0,\"type\":\"ok\",\"f\":\"wr");
    check("cut", &cut).exits(2).prints("warning").prints("line 2 is unfinished");
    tribunal.call(&["check", "no-such-run"]).exits(64).prints("tribunal list runs");
}

#[test]
fn an_unwritable_store_is_reported_before_the_start() {
    let tribunal = Tribunal::new();
    let file = tribunal.file("not-a-folder", "");
    let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_tribunal"));
    let output = command.args(["run", "--store"]).arg(file).output().expect("it starts");
    assert_eq!(output.status.code(), Some(69));
    assert!(String::from_utf8_lossy(&output.stderr).contains("choose another folder"));
}

#[test]
fn schedules_are_validated_before_the_start() {
    let tribunal = Tribunal::new();
    let run = |name: &str, content: &str| {
        let path = tribunal.file(name, content);
        tribunal.call(&["run", "--schedule", path.to_str().expect("UTF-8")])
    };
    run("text", "no json").exits(64).prints("--schedule");
    let fault =
        r#"{"id":1,"family":"kill","kind":"kill","targets":{"nodes":["n9"]},"at":{"time":1}}"#;
    let schedule = format!("{{\"tribunal_schedule\":1,\"faults\":[{fault}]}}");
    run("node", &schedule).exits(64).prints("n9");
}

#[test]
fn a_plan_with_a_schedule_from_a_file_is_repeated() {
    let tribunal = Tribunal::new();
    let fault = r#"{"id":1,"family":"kill","kind":"kill","targets":"one","at":{"time":77}}"#;
    let schedule = format!("{{\"tribunal_schedule\":1,\"faults\":[{fault}]}}");
    let schedule = tribunal.file("schedule.json", &schedule);
    let dry = ["run", "--dry-run", "--format", "json", "--seed", "5"];
    let flag = ["--schedule", schedule.to_str().expect("UTF-8")];
    let first = tribunal.call(&[&dry[..], &flag[..]].concat()).exits(0).prints("\"schedule\"");
    let plan = tribunal.file("plan.json", &first.stdout);
    let flag = ["--plan", plan.to_str().expect("UTF-8")];
    let again = tribunal.call(&[&dry[..], &flag[..]].concat()).exits(0);
    assert_eq!(first.stdout, again.stdout);
    // A schedule from a file does not depend on the time limit or the seed.
    let longer = ["--time-limit", "40s", "--seed", "6"];
    tribunal.call(&[&dry[..4], &flag[..], &longer[..]].concat()).exits(0).prints("77");
    let memory = ["run", "--system", "memory", "--schedule", schedule.to_str().expect("UTF-8")];
    tribunal.call(&memory).exits(64).prints("has no nodes for faults");
}

#[test]
fn one_node_is_not_partitioned_by_default() {
    let tribunal = Tribunal::new();
    let dry = ["run", "--dry-run", "--format", "json", "--system", "single"];
    tribunal.call(&dry).exits(0).prints("\"nemesis\": \"kill\"");
}

#[test]
fn help_and_version_exit_with_0() {
    let tribunal = Tribunal::new();
    tribunal.call(&["--help"]).exits(0).prints("Examples:").prints("Exit codes:");
    tribunal.call(&["run", "--help"]).exits(0).prints("--nemesis");
    tribunal.call(&["--version"]).exits(0).prints("tribunal");
    tribunal.call(&["list"]).exits(0).prints("raft").prints("kv-append").prints("isolate-leader");
    tribunal.call(&["doctor"]).exits(0).prints("loopback addresses");
    tribunal.call(&["doctor", "--format", "json"]).exits(0).prints("\"name\"");
}

#[test]
fn a_dry_run_only_prints_the_plan() {
    let tribunal = Tribunal::new();
    let dry = || tribunal.call(&["run", "--dry-run", "--seed", "5"]).exits(0).prints("schedule");
    let (a, b) = (dry(), dry());
    assert_eq!(a.stdout, b.stdout, "equal seeds give equal plans");
    assert!(!tribunal.store().join("runs").exists());
}

#[test]
fn serve_refuses_invalid_ports_addresses_and_stores() {
    let tribunal = Tribunal::new();
    for bad in [["--port", "65536"], ["--port", "-1"], ["--host", "localhost"]] {
        tribunal.call(&["serve", bad[0], bad[1]]).exits(64).prints(bad[0]);
    }
    tribunal.file("store", "not a folder");
    tribunal.call(&["serve", "--port", "0"]).exits(69).prints("choose the folder with --store");
}

#[test]
fn a_missing_plan_is_reported_before_its_flags() {
    let run = ["run", "--plan", "missing.json", "--jobs", "1"];
    Tribunal::new().call(&run).exits(64).prints("missing.json");
}
