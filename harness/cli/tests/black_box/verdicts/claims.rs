//! Verdicts of runs under claims with several levels, and of files in which too little succeeded.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Instant;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::support::{Ended, Tribunal, has_program, wait_until};

// A stall of a busy machine counts as a pause.
const ENDS: &str = "[[claim]]\nfaults = ['pause']\npromise = 'ends-within 10s'\n";
const EXACT: &str = "[[claim]]\nfaults = ['pause']\npromise = 'linearizable'\n";
const WITHOUT_PAUSES: &str = "[[claim]]\npromise = 'linearizable'\n";
const WEAK: &str = "[[claim]]\nfaults = ['pause']\npromise = 'nothing-invented'\n";
const ALLOWS_STALE: &str =
    "allows = ['stale read', 'not linearizable', 'lost write', 'lost update']\n";

/// The system of `tribunal new system` with another claim.
pub(super) struct Toy {
    pub tribunal: Tribunal,
    pub folder: PathBuf,
}

impl Toy {
    pub(super) fn claiming(levels: &[&str]) -> Toy {
        let tribunal = Tribunal::new();
        let folder = tribunal.store().with_file_name("toy");
        let beside = folder.parent().unwrap();
        Ended::of(tribunal.command(&["new", "system", "toy"]).current_dir(beside)).exits(0);
        let text = fs::read_to_string(folder.join("system.toml")).unwrap();
        let (described, _) = text.split_once("[[claim]]").unwrap();
        fs::write(folder.join("system.toml"), described.to_owned() + &levels.concat()).unwrap();
        Toy { tribunal, folder }
    }

    pub(super) fn replace(&self, file: &str, from: &str, to: &str) {
        let text = fs::read_to_string(self.folder.join(file)).unwrap();
        assert!(text.contains(from), "{from}");
        fs::write(self.folder.join(file), text.replace(from, to)).unwrap();
    }

    fn command(&self, flags: &str) -> Command {
        let fixed = ["run", "--system", self.folder.to_str().unwrap(), "--seed", "3"];
        let faults = if flags.contains("--schedule") { "" } else { "--nemesis none" };
        let flags = faults.split_whitespace().chain(flags.split_whitespace());
        self.tribunal.command(&fixed.into_iter().chain(flags).collect::<Vec<_>>())
    }

    pub(super) fn run(&self, flags: &str) -> Ended {
        Ended::of(&mut self.command(flags))
    }

    /// Flags for local reads, and for one short fault with these fields.
    fn local_reads_with(&self, fault: &str) -> String {
        let fault = format!(r#"{{"id": 1, {fault}, "targets": "one", "lasts": "200ms"}}"#);
        let schedule = format!(r#"{{"tribunal_schedule": 1, "faults": [{fault}]}}"#);
        let file = self.tribunal.file("fault.json", &schedule);
        format!("--option local-reads=1 --schedule {}", file.display())
    }

    /// Stops the controller for half a second during the load, as a busy machine may. Local reads
    /// begin only then, and a repetition of the run has none.
    fn run_with_stall(&self, flags: &str) -> Ended {
        let marker = self.folder.join("stalled");
        let is_first = format!("IS_FIRST = not os.path.exists({marker:?})\nSTORE = ");
        self.replace("server.py", "STORE = ", &is_first);
        self.replace("server.py", "key in LAST_SEEN:", "key in LAST_SEEN and IS_FIRST:");
        self.run_with_stall_before_the_defect(flags).prints("longest scheduling gap ✗")
    }

    /// As [`Toy::run_with_stall`], but a repetition has local reads too.
    fn run_with_stall_before_the_defect(&self, flags: &str) -> Ended {
        let marker = self.folder.join("stalled");
        let only_then = format!("if os.path.exists({marker:?}) and LOCAL_READS");
        self.replace("server.py", "if LOCAL_READS", &only_then);
        let mut command = self.command(&format!("--time-limit 4s --recovery-limit 3s {flags}"));
        let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let history = self.tribunal.store().join("latest/history.jsonl");
        wait_until("the load goes on", || fs::metadata(&history).is_ok_and(|it| it.len() > 1000));
        let controller = Pid::from_raw(child.id() as i32);
        kill(controller, Signal::SIGSTOP).unwrap();
        let stopped = Instant::now();
        wait_until("the stall is long enough", || stopped.elapsed().as_millis() > 500);
        fs::write(marker, "").unwrap();
        kill(controller, Signal::SIGCONT).unwrap();
        Ended::from(child.wait_with_output().unwrap())
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_stall_outside_the_claim_leaves_a_clean_run_valid() {
    if has_program("python3") {
        Toy::claiming(&[WITHOUT_PAUSES]).run_with_stall("").exits(0);
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_stall_that_may_explain_a_violation_is_named() {
    if has_program("python3") {
        let run = Toy::claiming(&[WITHOUT_PAUSES]).run_with_stall("--option local-reads=1");
        let run = run.exits(2).prints("This machine stalled for").prints("a less busy machine");
        run.prints("that proves no bug here").prints("repeating the run (2 of at most 2)");
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_repetition_without_a_stall_proves_the_violation() {
    if has_program("python3") {
        let toy = Toy::claiming(&[WITHOUT_PAUSES]);
        let run = toy.run_with_stall_before_the_defect("--option local-reads=1");
        run.exits(1).prints("a stall of this machine may have caused the violation");
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_violation_that_pauses_allow_is_unknown_after_a_stall() {
    if has_program("python3") {
        let toy = Toy::claiming(&[WITHOUT_PAUSES, WEAK, ALLOWS_STALE]);
        toy.run_with_stall("--option local-reads=1").exits(2).prints("This machine stalled for");
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_stall_counts_although_a_pause_is_injected_later() {
    if has_program("python3") {
        let toy = Toy::claiming(&[WITHOUT_PAUSES, WEAK, ALLOWS_STALE]);
        let flags = toy.local_reads_with(r#""family": "pause", "kind": "pause", "at": "3500ms""#);
        toy.run_with_stall(&flags).exits(2).prints("This machine stalled for");
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_fault_excuses_no_earlier_violation_on_another_key() {
    if has_program("python3") {
        let after_kills = WEAK.replace("'pause'", "'pause', 'kill'");
        let toy = Toy::claiming(&[EXACT, &after_kills, ALLOWS_STALE]);
        // The checker shows the first key, whose reads become local only after the fault.
        let is_late = "os.times().elapsed > LAST_SEEN.setdefault('began', os.times().elapsed) + 2";
        let local = format!("key in LAST_SEEN and (key != '0' or {is_late}):");
        toy.replace("server.py", "key in LAST_SEEN:", &local);
        let flags = toy.local_reads_with(r#""family": "kill", "kind": "kill", "at": "1500ms""#)
            + " --time-limit 4s";
        for ended in [toy.run(&flags), toy.tribunal.call(&["check", "latest"])] {
            ended.exits(1);
        }
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_stall_excuses_nothing_that_the_weaker_level_forbids() {
    if has_program("python3") {
        let toy = Toy::claiming(&[WITHOUT_PAUSES, WEAK]);
        toy.run_with_stall("--option local-reads=1").exits(1);
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_stall_leaves_an_allowed_violation_expected() {
    if has_program("python3") {
        let toy = Toy::claiming(&[WITHOUT_PAUSES, ALLOWS_STALE]);
        toy.run_with_stall("--option local-reads=1").exits(0).prints("This is expected");
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_stall_inside_the_claim_excuses_no_violation() {
    if has_program("python3") {
        Toy::claiming(&[EXACT]).run_with_stall("--option local-reads=1").exits(1);
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_strict_claim_keeps_the_promise_behind_a_time_limit() {
    if has_program("python3") {
        let toy = Toy::claiming(&[ENDS, EXACT]);
        let run = toy.run("--time-limit 2s --option local-reads=1 --strict-claim -v");
        // The anomaly depends on the clients' timing.
        let run = run.exits(1).prints("linearizable: key ");
        assert!(!run.stdout.contains("expected"), "{}", run.stdout);
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_causal_nodes_that_never_replicate_do_not_converge() {
    if has_program("python3") {
        let levels = ["causal", "convergent"].map(|it| EXACT.replace("linearizable", it));
        let toy = Toy::claiming(&[&levels.concat()]);
        toy.replace("server.py", r#"if NODE == "n1":"#, "if NODE:");
        toy.run("--time-limit 2s --recovery-limit 2s").exits(1).prints("did not converge");
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_run_and_check_allow_an_anomaly_behind_a_time_limit() {
    if has_program("python3") {
        let toy = Toy::claiming(&[ENDS, EXACT, ALLOWS_STALE]);
        let run = toy.run("--time-limit 2s --option local-reads=1");
        for ended in [run, toy.tribunal.call(&["check", "latest"])] {
            ended.exits(0).prints("This is expected");
        }
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_monitor_ends_the_load_although_a_time_limit_follows() {
    if has_program("python3") {
        let toy = Toy::claiming(&[EXACT, ENDS]);
        let flags = "--time-limit 30s --option local-reads=1 --stop-on-violation --format json";
        let trial: serde_json::Value =
            serde_json::from_str(&toy.run(flags).exits(1).stdout).unwrap();
        let load = &trial["phases"][1];
        let lasted = load["ended"].as_u64().unwrap() - load["began"].as_u64().unwrap();
        assert!(load["phase"] == "load" && lasted < 20_000_000_000, "{load}");
    }
}

#[test]
fn a_misspelt_anomaly_gets_a_warning_with_the_right_name() {
    if has_program("python3") {
        let toy = Toy::claiming(&[EXACT, "allows = ['stale-read', 'linearisable: lost write']\n"]);
        toy.run("--dry-run")
            .exits(0)
            .prints("allows 'stale-read', but no checker reports this anomaly; did you mean 'stale read'?")
            .prints("did you mean 'linearizable: lost write'?");
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_level_applies_only_to_the_workloads_that_it_names() {
    if !has_program("python3") {
        return;
    }
    let of_queues = "[[claim]]\npromise = 'at-least-once'\nworkloads = ['queue']\n";
    let toy = Toy::claiming(&[of_queues, EXACT, "workloads = ['register']\n"]);
    toy.run("--dry-run").exits(64).prints("does not serve the workload 'queue'");
    toy.replace("system.toml", r#"["register"]"#, r#"["register", "queue", "set"]"#);
    toy.run("--dry-run").exits(64).prints("no [[claim]] is about the workload 'set'");
    toy.replace("system.toml", r#", "set"]"#, "]");
    toy.run("--workload queue --dry-run").exits(0);
    let ended = toy.run("--time-limit 1s --format json").exits(0);
    let trial: serde_json::Value = serde_json::from_str(&ended.stdout).unwrap();
    assert_eq!(
        trial["claim"]["rungs"],
        serde_json::json!([{"faults": ["pause"], "promise": "linearizable"}])
    );
}

#[test]
fn a_maelstrom_node_may_not_invent_an_element_even_for_a_moment() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let node = r#"
import json, sys
elements, reads = [], 0
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "add":
        elements.append(body["element"])
    if body["type"] == "read":
        reads += 1
        answer["value"] = elements + [-77] * (reads == 5)
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": answer}), flush=True)
"#;
    let program = format!("python3 {}", tribunal.file("node.py", node).display());
    let flags = ["--workload", "g-set", "--nodes", "1", "--time-limit", "1s", "--seed", "3"];
    tribunal.call(&[&["run", "--maelstrom", &program][..], &flags].concat()).exits(1).prints("-77");
}

#[test]
fn a_file_needs_a_write_and_a_read_that_succeeded() {
    let check = |model: &str, operations: &[&str]| {
        let lines = operations.iter().enumerate().map(|(process, operation)| {
            let [function, argument, kind, result] = operation.split('|').collect::<Vec<_>>()[..]
            else {
                panic!("{operation}")
            };
            format!(
                "{process} :invoke :{function} {argument}\n{process} :{kind} :{function} {result}\n"
            )
        });
        let tribunal = Tribunal::new();
        let file = tribunal.file("history.log", &lines.collect::<String>());
        tribunal.call(&["check", file.to_str().unwrap(), "--model", model])
    };
    let (no_writes, no_reads) = ("writes that ended ok", "reads that ended ok");
    check("register", &["write|1|fail|1", "write|2|info|2", "read|nil|ok|nil"])
        .exits(2)
        .prints(no_writes);
    check("register", &["write|1|ok|1", "read|nil|info|nil", "read|nil|info|nil"])
        .exits(2)
        .prints(no_reads);
    check("stack", &["push|1|ok|1", "pop|nil|fail|nil"]).exits(2).prints(no_reads);
    let append = "txn|[[:append 1 5]]|info|[[:append 1 5]]";
    check("list-append", &[append, "txn|[[:r 1 nil]]|ok|[[:r 1 []]]"]).exits(2).prints(no_writes);
    check("register", &["write|1|ok|1", "read|nil|info|nil"]).exits(0);
    // A read proves that a write of unknown outcome succeeded.
    check("list-append", &[append, "txn|[[:r 1 nil]]|ok|[[:r 1 [5]]]"]).exits(0);
    check("register", &["write|2|info|2", "read|nil|ok|2"]).exits(0);
}

#[test]
fn promises_about_leaders_are_refused_for_programs() {
    for promise in ["one-at-a-time", "one-per-epoch"] {
        let level = format!("[[claim]]\npromise = '{promise}'\n");
        Toy::claiming(&[EXACT, &level]).run("--dry-run").exits(64).prints("no checker decides");
    }
}
