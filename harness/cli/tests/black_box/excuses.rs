//! Excuses from gaps, refusals and wipes, and the wait for a node that has crashed.

use serde_json::{Value, json};

use crate::support::{Ended, Tribunal, has_program};
use crate::virtual_world::has_worlds;

const SYSTEM: &str = r#"
name = "excuses"
nodes = { min = 1, max = 3, default = 3 }
ports = { ids = 7000 }
workloads = ["unique-ids"]
times = { failover = "never" }
not-data = ["*"]
client = { port = "ids", program = "python3", args = ["-S", "{here}/client.py"] }

[[process]]
program = "python3"
args = ["-S", "{here}/server.py", "{node}", "{listen.ids.host}", "{shared}"]
ready = { line = "up" }
fatal = ["FATAL"]

[[claim]]
promise = "exactly-once"
faults = ["kill", "disk-loss"]
"#;

/// Line of a script that logs a fatal line, and goes on.
const LOG: &str = "print('FATAL', file=sys.stderr, flush=True)";

/// Three servers in a world, which execute a script at their start and for each request.
struct Servers(Tribunal);

impl Servers {
    fn new() -> Option<Servers> {
        (has_worlds() && has_program("python3")).then(|| Servers(Tribunal::new()))
    }

    /// Runs 5 s of load, in which each node gets about ten requests a second.
    fn run(&self, script: &str, faults: &[Value], flags: &str) -> Ended {
        let tribunal = &self.0;
        tribunal.file("server.py", include_str!("excuses/server.py"));
        tribunal.file("client.py", include_str!("excuses/client.py"));
        tribunal.file("script.py", script);
        let system = tribunal.file("system.toml", SYSTEM).with_file_name("");
        let schedule = json!({ "tribunal_schedule": 1, "faults": faults }).to_string();
        let words = format!(
            "run --cluster virtual --seed 1 --rate 30 --concurrency 3 --time-limit 5s \
             --system {} --schedule {} {flags}",
            system.display(),
            tribunal.file(".schedule.json", &schedule).display()
        );
        tribunal.call(&words.split_whitespace().collect::<Vec<_>>())
    }

    /// Requires this exit code of a run, and of a check of its stored files.
    #[track_caller]
    fn judge(&self, script: &str, faults: &[Value], exit: i32) -> Ended {
        let ended = self.run(script, faults, "--recovery-limit 1s").exits(exit);
        self.0.call(&["check", "latest"]).exits(exit);
        ended
    }

    fn stored(&self) -> Value {
        let path = self.0.store().join("latest/run.json");
        serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap()
    }
}

fn fault_of_n2(family: &str, kind: &Value) -> Value {
    json!({
        "id": 1, "family": family, "kind": kind, "targets": { "nodes": ["n2"] },
        "at": "300ms", "lasts": "200ms",
    })
}

fn kill() -> [Value; 1] {
    [fault_of_n2("kill", &json!("kill"))]
}

fn wipe() -> [Value; 1] {
    [fault_of_n2("disk-loss", &json!({ "disk": "wipe" }))]
}

/// Line of a script for one request to one node.
fn at(node: &str, request: u32, statement: &str) -> String {
    format!("if (node, request) == ('{node}', {request}): {statement}\n")
}

#[test]
fn a_gap_excuses_only_crashes_of_its_node() {
    let Some(servers) = Servers::new() else { return };
    let gap = at("n1", 2, "make_inexact_call()");
    let own_crash = gap.clone() + &at("n1", 5, "crash()");
    servers.judge(&own_crash, &[], 2).prints("may differ from Linux");
    servers.judge(&(gap + &at("n2", 5, "crash()")), &[], 1);
    // The excused crash comes first, and must not hide the other.
    servers.judge(&(own_crash + &at("n2", 20, "crash()")), &[], 1).prints("n2 exited");
}

#[test]
fn a_gap_excuses_no_earlier_fatal_line() {
    let Some(servers) = Servers::new() else { return };
    let gap = at("n1", 10, "make_inexact_call()");
    servers.judge(&(gap.clone() + &at("n1", 15, LOG)), &[], 2);
    servers.judge(&(gap + &at("n1", 5, LOG)), &[], 1);
}

#[test]
fn a_gap_ends_when_its_node_serves_after_a_restart() {
    let Some(servers) = Servers::new() else { return };
    let gap = at("n2", 0, "start == 1 and make_inexact_call()");
    servers.judge(&(gap.clone() + &at("n2", 0, "start == 2 and crash()")), &kill(), 2);
    servers.judge(&(gap + &at("n2", 20, "crash()")), &kill(), 1);
}

#[test]
fn a_refusal_that_the_program_has_survived_excuses_nothing() {
    let Some(servers) = Servers::new() else { return };
    let at_restart = at("n2", 0, "start == 2 and (ask_for_ring(), crash())");
    servers.judge(&at_restart, &kill(), 2).prints("failed soon after");
    servers.judge(&(at("n2", 0, "ask_for_ring()") + &at_restart), &kill(), 1);
    let at_each_request = "ask_for_ring()\n".to_owned() + &at("n2", 30, "crash()");
    servers.judge(&at_each_request, &[], 1);
}

#[test]
fn a_first_refusal_excuses_a_fatal_line_that_follows_at_once() {
    let Some(servers) = Servers::new() else { return };
    let refusal = at("n1", 5, "ask_for_ring()");
    servers.judge(&(refusal.clone() + &at("n1", 5, LOG)), &[], 2).prints("a fatal line soon after");
    servers.judge(&(refusal + &at("n1", 35, LOG)), &[], 1);
}

#[test]
fn a_program_may_give_up_after_many_tries_of_an_outside_address() {
    let Some(servers) = Servers::new() else { return };
    // The world answers for this address of the documentation's range; no packet leaves it.
    let script = "try_socket(0, '192.0.2.1')\n".to_owned() + &at("n2", 30, "crash()");
    servers.judge(&script, &[], 2).prints("outside the world");
}

#[test]
fn a_routine_refusal_excuses_nothing() {
    let Some(servers) = Servers::new() else { return };
    // 262 is MPTCP, for which some builds of Python have no name.
    for question in ["try_socket(262)", "ask_for_ring(256)"] {
        let script = at("n2", 0, &format!("start == 2 and ({question}, crash())"));
        servers.judge(&script, &kill(), 1).prints("refused: ");
    }
}

#[test]
fn a_wipe_excuses_a_crash_until_the_node_has_served_again() {
    let Some(servers) = Servers::new() else { return };
    for defect in ["crash()", LOG] {
        let after = |request| at("n2", request, &format!("start == 2 and {defect}"));
        servers.judge(&after(3), &wipe(), 0);
        servers.judge(&after(30), &wipe(), 1);
    }
}

#[test]
fn another_nodes_fault_does_not_prolong_the_excuse_of_a_wipe() {
    let Some(servers) = Servers::new() else { return };
    let [wipe] = wipe();
    let kill = json!({
        "id": 2, "family": "kill", "kind": "kill", "targets": { "nodes": ["n3"] },
        "at": "1s", "lasts": "3900ms",
    });
    servers.judge(&at("n2", 30, "start == 2 and crash()"), &[wipe, kill], 1);
}

#[test]
fn a_failed_child_excuses_no_later_crash() {
    let Some(servers) = Servers::new() else { return };
    let probe = at("n1", 5, "os.fork() or (ask_for_ring(), crash())");
    servers.judge(&(probe.clone() + &at("n1", 6, "crash()")), &[], 2).prints("failed soon after");
    servers.judge(&(probe + &at("n1", 35, "crash()")), &[], 1);
}

#[test]
fn a_run_does_not_wait_for_a_node_that_has_crashed() {
    let Some(servers) = Servers::new() else { return };
    let script = "if start == 2: crash()\n";
    let mut kill_of_all = kill();
    kill_of_all[0]["targets"] = json!("all");
    for faults in [kill(), kill_of_all] {
        servers.run(script, &faults, "--recovery-limit 60s").exits(1);
        let ended = servers.stored()["phases"].as_array().unwrap().last().unwrap()["ended"].clone();
        assert!(ended.as_u64().unwrap() < 20_000_000_000, "{ended}");
    }
}

#[test]
fn a_slow_node_gets_its_time_beside_one_that_has_crashed() {
    let Some(servers) = Servers::new() else { return };
    let script =
        at("n2", 5, "crash()") + "if node == 'n3' and 4 < age() < 25: time.sleep(25 - age())";
    servers.run(&script, &[], "--recovery-limit 60s").exits(1);
    let run = servers.stored();
    let mut gates = run["gates"].as_array().unwrap().iter();
    let gate = gates.find(|it| it["name"] == "every node ok after the last heal").unwrap();
    assert_eq!(gate["figure"], "not n2");
}
