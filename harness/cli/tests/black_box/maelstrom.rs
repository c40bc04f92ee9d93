//! Programs that speak Maelstrom's protocol. The example is a Python program, so these tests skip
//! on a machine without Python.

mod command_line;
mod course;

use tribunal_sampling::sample_of;

use crate::support::{Ended, Tribunal, has_program};

/// Path of the example node that the repository includes.
const EXAMPLE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../systems/maelstrom.py");

fn run(tribunal: &Tribunal, arguments: &str, workload: &str, flags: &[&str]) -> Ended {
    let program = format!("python3 {EXAMPLE} {arguments}");
    let fixed = ["run", "--maelstrom", &program, "--workload", workload, "--nodes", "3"];
    tribunal.call(&[&fixed, &["--seed", "3", "--time-limit", "4s"][..], flags].concat())
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_the_example_keeps_the_promise_of_every_workload() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    for workload in sample_of(["echo", "broadcast", "g-set", "lin-kv", "kafka"]) {
        run(&tribunal, "", workload, &[]).exits(0).prints("VALID");
    }
    run(&tribunal, "", "unique-ids", &["--nemesis", "partition"]).exits(0).prints("VALID");
    for workload in ["g-counter", "pn-counter"] {
        run(&tribunal, "counter", workload, &[]).exits(0).prints("VALID");
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_lost_messages_and_repeated_ids_and_stale_reads_are_found() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    run(&tribunal, "once", "broadcast", &["--recovery-limit", "5s"])
        .exits(1)
        .prints("copies differ in the end");
    let page = tribunal.call(&["show", "latest"]).exits(0);
    assert!(page.stdout.contains("broadcast"), "{}", page.stdout);
    run(&tribunal, "random", "unique-ids", &["--nemesis", "none"]).exits(1).prints("duplicate id");
    run(&tribunal, "stale", "lin-kv", &["--nemesis", "none"]).exits(1).prints("✗ ");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_log_that_hides_its_last_messages_is_invalid() {
    if has_program("python3") {
        let flags = ["--nemesis", "none", "--recovery-limit", "2s"];
        run(&Tribunal::new(), "hide", "kafka", &flags).exits(1).prints("lost write");
    }
}

/// Runs the example under one fault that hits all nodes for three seconds.
fn under(fault: &str, (arguments, workload): (&str, &str), flags: &[&str]) -> Ended {
    let tribunal = Tribunal::new();
    let times = r#""targets":"all","at":{"time":200000000},"lasts":3000000000"#;
    let schedule = format!(r#"{{"tribunal_schedule":1,"faults":[{{"id":1,{fault},{times}}}]}}"#);
    let file = tribunal.file("schedule.json", &schedule).display().to_string();
    run(&tribunal, arguments, workload, &[&["--schedule", &file], flags].concat())
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_messages_behind_a_bandwidth_limit_arrive_at_the_heal() {
    if has_program("python3") {
        let fault = r#""family":"packet","kind":{"packet":{"fault":{"bandwidth":1000}}}"#;
        under(fault, ("once", "broadcast"), &["--recovery-limit", "3s", "--rate", "400"]).exits(0);
    }
}

#[test]
fn requests_of_clients_are_never_duplicated() {
    if has_program("python3") {
        let fault =
            r#""family":"client","kind":{"client-packet":{"fault":{"duplicate-ppm":300000}}}"#;
        under(fault, ("counter", "g-counter"), &[]).exits(69).prints("cannot be duplicated");
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_transactions_are_judged_at_the_chosen_level() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let calm = ["--nemesis", "none"];
    run(&tribunal, "", "txn-list-append", &calm).exits(0).prints("VALID");
    run(&tribunal, "alone", "txn-rw-register", &calm).exits(1).prints("does not hold");
    let weaker = [&calm[..], &["--option", "consistency-model=read-committed", "-v"]].concat();
    run(&tribunal, "alone", "txn-rw-register", &weaker).exits(0).prints("read-committed");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_the_report_shows_the_messages() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    run(&tribunal, "", "broadcast", &["--nemesis", "packet"]).exits(0);
    let run = std::fs::read_dir(tribunal.store().join("runs")).unwrap().next().unwrap().unwrap();
    let pages = std::fs::read_dir(run.path()).unwrap().flatten();
    let page = pages.map(|it| it.path()).find(|it| it.extension().is_some_and(|it| it == "html"));
    let page = std::fs::read_to_string(page.unwrap()).unwrap();
    assert!(page.contains("gossip") && page.contains("read_ok"));
}

#[test]
fn errors_teach_the_protocol() {
    let tribunal = Tribunal::new();
    let call = |flags: &[&str]| {
        tribunal.call(&[&["run", "--time-limit", "1s", "--nodes", "2"], flags].concat())
    };
    call(&["--maelstrom", "cat"]).exits(64).prints("--workload with one of: echo");
    call(&["--maelstrom", "cat", "--workload", "ecoh"]).exits(64).prints("did you mean 'echo'");
    call(&["--maelstrom", "./no-such-node", "--workload", "echo"]).exits(64).prints("no such file");
    call(&["--maelstrom", "cat", "--workload", "echo", "--cluster", "docker"]).exits(64);
    // This node answers `init`, and then prints a line that is not a message.
    let script = "read line\necho '{\"src\":\"n0\",\"dest\":\"c0\",\"body\":{\"type\":\"init_ok\",\
                  \"in_reply_to\":1}}'\necho started\ncat >/dev/null\n";
    let program = format!("sh {}", tribunal.file("node.sh", script).display());
    let flags = ["--workload", "echo", "--nodes", "1", "--recovery-limit", "1s"];
    let ended = tribunal
        .call(&[&["run", "--time-limit", "1s", "--maelstrom", &program], &flags[..]].concat());
    ended.exits(1).prints("print logs to standard error instead: started");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_stored_plan_needs_the_program_again() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    run(&tribunal, "", "echo", &["--nemesis", "none"]).exits(0);
    let again = ["run", "--plan", "latest"];
    tribunal.call(&again).exits(64).prints("--maelstrom PROGRAM");
    let program = format!("python3 {EXAMPLE}");
    tribunal.call(&[&again[..], &["--maelstrom", &program]].concat()).exits(0);
}
