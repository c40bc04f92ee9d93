//! Details that a client gives with `fail` and `info`. One client program is the whole system.

use std::fs;

use crate::support::{Ended, Tribunal, has_program};

const SYSTEM: &str = r#"name = "inside"
nodes = { min = 1, max = 1, default = 1 }
ports = { db = 7000 }
process = [{ program = "sleep", args = ["1000"], ready = { run = ["true"] } }]
[client]
port = "db"
program = "python3"
args = ["{here}/client.py"]
serves = ["abort"]
"#;

/// Gives up every third write, and applies it after the next read.
const LATE_REGISTERS: &str = r#"
from tribunal_client import Client, GivenUp, serve
values, late, writes = {}, {}, []
class Registers(Client):
    def __init__(self, node): pass
    def invoke(self, f, key, value):
        old = values.get(key)
        if f == "read":
            values[key] = late.pop(key, old)
            return old
        if f == "cas":
            values[key] = value[1] if old == value[0] else old
            return [old, value[1]]
        writes.append(value)
        if len(writes) % 3 == 0:
            late[key] = value
            raise GivenUp("write timeout")
        values[key] = value
        return value
serve(Registers)
"#;

/// Places the first message of a transaction at the offset 770000, and then fails.
const FAILING_BROKER: &str = r#"
from tribunal_client import Client, Fail, serve
class Broker(Client):
    def __init__(self, node): pass
    def invoke(self, f, key, value):
        if f == "txn" and value[0][0] == "send":
            self.partial_result = [["send", value[0][1], [770000, value[0][2]]]]
        if f in ("txn", "send"):
            raise Fail("full")
        return []
serve(Broker)
"#;

fn run(tribunal: &Tribunal, client: &str, promise: &str, workload: &str) -> Ended {
    tribunal.file("client.py", client);
    let text = format!("workloads = ['{workload}']\n{SYSTEM}[[claim]]\npromise = '{promise}'");
    let file = tribunal.file("system.toml", &text);
    let flags = "run --nemesis=none --time-limit=1s --concurrency=1 --rate=200 --seed=1";
    let mut command = tribunal.command(&flags.split(' ').collect::<Vec<_>>());
    Ended::of(command.args(["--workload", workload, "--system"]).arg(file.parent().unwrap()))
}

#[test]
fn only_a_strict_claim_forbids_a_late_write() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    run(&tribunal, LATE_REGISTERS, "linearizable", "register").exits(0);
    run(&tribunal, LATE_REGISTERS, "strictly-linearizable", "register")
        .exits(1)
        .prints("after its server had given it up");
    tribunal.call(&["check", "latest", "-v"]).exits(1).prints("late write");
    let history = fs::read_to_string(tribunal.store().join("latest/history.jsonl")).unwrap();
    let history = tribunal.file("alone.jsonl", &history);
    let check = |model| tribunal.call(&["check", history.to_str().unwrap(), "--model", model]);
    check("register").exits(0);
    check("strict-register").exits(1).prints("Late write");
}

#[test]
fn a_strict_claim_about_a_queue_is_refused() {
    if has_program("python3") {
        let ended = run(&Tribunal::new(), "", "strictly-linearizable", "queue");
        ended.exits(64).prints("cannot be judged as strictly-linearizable");
    }
}

#[test]
fn a_run_keeps_the_results_of_a_failed_transaction() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    run(&tribunal, FAILING_BROKER, "linearizable", "broker")
        .exits(2)
        .prints("linearizable only as nothing-lost")
        .prints("Not tested: long-txn, txn-commit, assign, send-many");
    let history = fs::read_to_string(tribunal.store().join("latest/history.jsonl")).unwrap();
    assert!(history.contains("[770000,") && history.contains(r#"["abort"]"#), "{history}");
}
