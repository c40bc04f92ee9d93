//! Known findings of a live server with switchable defects. `.ci/matrix/known.py` has the cases.

use std::process::Command;

use super::Project;
use crate::support::{Ended, has_program, program};

fn check(flags: &[&str]) {
    if has_program("python3") {
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../../.ci/matrix/known.py");
        Ended::of(Command::new("python3").arg(script).arg(program()).args(flags)).exits(0);
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_known_stale_read_hides_no_invented_value() {
    check(&["--known=stale-read", "--beside=invention-same-key"]);
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_no_known_defect_hides_one_of_another_kind() {
    check(&[]);
}

/// Runs a correct server that logs these lines first.
fn run_logging(project: &Project, lines: &str) -> Ended {
    run_script(project, r#"cat "$0" >&2; exec python3 "$@""#, lines)
}

/// Runs a script of the shell whose arguments are a file with these lines, and a correct server.
fn run_script(project: &Project, script: &str, lines: &str) -> Ended {
    let server = concat!(env!("CARGO_MANIFEST_DIR"), "/../../.ci/matrix/server.py");
    project.0.file("lines", lines);
    project.0.file("log", "");
    let system = format!(
        r#"name = "noisy"
nodes = {{ min = 1, max = 1, default = 1 }}
cluster = "process"
ports = {{ client = 7400 }}
options = {{ password = "sesame" }}
client = {{ port = "client", speaks = "redis" }}
workload = [{{ name = "plain", object = "register", functions = {{ read = 1, write = 1 }} }}]
claim = [{{ promise = "linearizable", faults = ["pause"] }}]
[[process]]
program = "sh"
args = ["-c", '{script}', "{{here}}/lines", "{server}", "{{here}}/log",
        "{{run}}", "{{node}}", "{{listen.client.host}}", "{{listen.client.port}}", "1", "1"]
ready = {{ line = "listening" }}
fatal = ["panicked at"]
"#
    );
    project.0.file("system.toml", &system);
    project.call("run --system ./ --nemesis none --rate 50 --time-limit 1s --seed 1 --option password=sesame")
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_known_panic_hides_none_with_another_reason() {
    if !has_program("python3") {
        return;
    }
    let (project, panic) = (Project::new(), |why| format!("panicked at sesame log.rs:7:\n{why}\n"));
    run_logging(&project, &panic("index 5 is missing")).exits(1);
    project.call("known add --note open").exits(0).prints("SECRET log.rs:#: index # is missing");
    let same = panic("index 812 is missing");
    run_logging(&project, &same).exits(0);
    run_logging(&project, &(same.clone() + &panic("term went back"))).exits(1).prints("went back");
    run_logging(&project, &same.repeat(20)).exits(2).prints("may hide others");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_line_of_the_shutdown_hides_no_other_crash() {
    if !has_program("python3") {
        return;
    }
    let project = Project::new();
    // The server ends when it has stored a few writes.
    let wait = r#"until [ $(wc -l <"$2") -gt 5 ]; do sleep 0.02; done"#;
    let script = format!(r#"python3 "$@" & {wait}; kill $!; cat "$0"; exit 3"#);
    let crash = |why| run_script(&project, &script, &format!("FATAL {why}\nshutting down\n"));
    crash("cannot apply").exits(1);
    project.call("known add --note open").exits(0).prints("cannot apply");
    crash("cannot apply").prints("Known finding");
    crash("two leaders").exits(1).prints("New finding");
}
