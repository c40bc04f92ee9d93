//! Holds at the entries of functions.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};

use super::{Node, SMALL, words};
use crate::support::{Ended, Tribunal, has_program};
use crate::virtual_world::has_worlds;

const RACES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scripts/measure/races");
const NEXT: &str = "node::ids::next";
const MS: u64 = 1_000_000;

fn hold(function: &str, nth: u32, millis: u64) -> Value {
    json!({ "at": 0, "from": "load", "function": function, "nth": nth, "duration": millis * MS })
}

fn stored(tribunal: &Tribunal, name: &str) -> String {
    fs::read_to_string(tribunal.store().join("latest").join(name)).unwrap()
}

impl Node {
    fn call(&self, habit: &str, line: &str) -> Ended {
        let mut command = self.0.command(&words(line));
        Ended::of(command.args(["--maelstrom", &json!([self.1, habit]).to_string()]))
    }

    fn run(&self, habit: &str, holds: &[Value]) -> Ended {
        if !self.0.store().join("latest").exists() {
            let flags =
                "--nodes 1 --concurrency 1 --nemesis none --time-limit 1s --rate 20 --seed 1";
            self.call(habit, &format!("run --cluster virtual -w unique-ids {flags}")).exits(0);
        }
        let mut plan: Value = serde_json::from_str(&stored(&self.0, "plan.json")).unwrap();
        plan["test"]["timing"]["holds"] = json!(holds);
        self.call(
            habit,
            &format!("run --plan {}", self.0.file("plan.json", &plan.to_string()).display()),
        )
    }

    fn trace(&self) -> Vec<u8> {
        fs::read(self.0.store().join("latest/calls.trace")).unwrap()
    }

    /// Numbers of the operations of the latest run that took at least 9 ms, from 1.
    fn slow_operations(&self) -> Vec<usize> {
        let time = |line: &str| serde_json::from_str::<Value>(line).unwrap()["time"].as_u64();
        let times: Vec<u64> = stored(&self.0, "history.jsonl").lines().filter_map(time).collect();
        let slow = (1..).zip(times.as_chunks::<2>().0).filter(|(_, it)| it[1] - it[0] >= 9 * MS);
        slow.map(|it| it.0).collect()
    }
}

#[test]
fn each_hold_meets_its_own_entry_and_repeats() {
    let Some(node) = Node::built("") else { return };
    // This habit blocks the signal that a probe raises.
    node.run(
        "uses-signals",
        &[hold(NEXT, 3, 9), hold(NEXT, 4, 9), hold("node::ids::next::<u64>", 9, 9)],
    )
    .exits(0)
    .prints("for 9.00 ms at the entry of node::ids::next");
    assert_eq!(node.slow_operations(), [3, 4, 9]);
    node.call("uses-signals", "replay").exits(0).prints("the same bytes");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_hold_that_keeps_no_thread_changes_no_call() {
    let Some(node) = Node::built("") else { return };
    node.run("plain", &[]).exits(0);
    let plain = node.trace();
    node.run("plain", &[hold(NEXT, 500, 9), hold("node::field", 7, 0)])
        .exits(2)
        .prints("none at node::ids::next");
    assert!(node.trace() == plain);
    node.run("plain", &[hold(NEXT, 500, 9), hold("node::field", 7, 1)]).exits(0);
    assert!(node.trace() != plain);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_hold_may_use_any_name_of_its_function() {
    let Some(node) = Node::built("") else { return };
    for name in ["first_name", "second_name"] {
        node.run("plain", &[hold(name, 2, 9)]).exits(0).prints(&format!("at the entry of {name}"));
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_hold_meets_a_program_that_has_overwritten_another() {
    let Some(node) = Node::built("") else { return };
    node.run("plain", &[]).exits(0);
    let mut plan: Value = serde_json::from_str(&stored(&node.0, "plan.json")).unwrap();
    plan["test"]["timing"]["holds"] = json!([hold(NEXT, 2, 9)]);
    let file = node.0.file("held.json", &plan.to_string());
    let script =
        "cp /bin/true /tmp/server && /tmp/server && cp $0 /tmp/server && exec /tmp/server plain";
    let mut command = node.0.command(&words(&format!("run --plan {}", file.display())));
    Ended::of(command.args(["--maelstrom", &json!(["sh", "-c", script, node.1]).to_string()]))
        .exits(0)
        .prints("at the entry of node::ids::next");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_spin_lock_with_a_bound_is_not_accused() {
    let Some(node) = Node::built("") else { return };
    node.run("plain", &[]).exits(0);
    let measured = Ended::of(Command::new(&node.1).arg("measures-its-lock"));
    let looks_per_second: u64 = measured.exits(0).stdout.trim().parse().unwrap();
    // The supervisor ends the hold after a spin of 5 s.
    for millis in [30, 750] {
        let habit = format!("has-a-bounded-lock {}", looks_per_second * millis / 1_000);
        let run = node.run(&habit, &[hold(NEXT, 3, 9)]);
        run.exits(2).prints("another thread spun").prints("SIGABRT");
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_probes_explain_a_crash_whose_message_varies() {
    let Some(node) = Node::built("") else { return };
    let run = node.run("checks-and-tells-when", &[hold(NEXT, 2, 9)]);
    run.exits(2).prints("notices changes of its code");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_watchdog_that_ends_a_hold_is_not_accused() {
    let Some(node) = Node::built("") else { return };
    node.run("plain", &[]).exits(0);
    let mut plan: Value = serde_json::from_str(&stored(&node.0, "plan.json")).unwrap();
    plan["time_limit"] = json!(4_000 * MS);
    plan["test"]["timing"]["holds"] = json!([hold(NEXT, 5, 3_000)]);
    let file = node.0.file("long.json", &plan.to_string());
    node.call("has-a-watchdog", &format!("run --plan {}", file.display()))
        .exits(2)
        .prints("SIGABRT");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_holds_at_functions_do_not_add_up() {
    let Some(node) = Node::built("") else { return };
    let holds =
        |count, millis| Vec::from_iter((1..=count).map(|it| hold("node::field", it, millis)));
    // The result names six holds.
    node.run("plain", &holds(15, 10)).prints("; and 4 more.");
    assert_eq!(node.run("plain", &holds(3, 450)).stdout.matches("for 450 ms").count(), 2);
    let mut plan: Value = serde_json::from_str(&stored(&node.0, "plan.json")).unwrap();
    let pause = json!({
        "id": 1, "family": "pause", "kind": "pause", "targets": "all",
        "at": { "time": 500 * MS }, "lasts": 2_000 * MS,
    });
    (plan["nemesis"], plan["time_limit"]) = (json!("schedule"), json!(4_000 * MS));
    plan["schedule"]["faults"] = json!([pause]);
    plan["test"]["timing"]["holds"] = json!(holds(2, 900));
    let file = node.0.file("paused.json", &plan.to_string());
    let ended = node.call("plain", &format!("run --plan {}", file.display()));
    assert_eq!(ended.stdout.matches("for 900 ms").count(), 1, "{}", ended.stdout);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_wrong_hold_gives_no_pass() {
    let Some(node) = Node::built("") else { return };
    node.run("plain", &[hold("node::ids::nxet", 1, 9)])
        .exits(2)
        .prints("no program has an own function node::ids::nxet");
    for function in ["node::awkward::calls", "node::awkward::traps", "node::awkward::repeats"] {
        node.run("is-awkward", &[hold(function, 2, 9)])
            .exits(2)
            .prints(&format!("allow no hold at {function}"));
    }
    let mut mixed = hold(NEXT, 1, 9);
    mixed["side"] = json!("after");
    let wrong =
        [(mixed, "either `call` and `side`, or `function`"), (hold("a\nb", 1, 9), "on one line")];
    for (hold, words) in wrong {
        let ended = node.run("plain", &[hold]);
        assert!(ended.stderr.contains(words), "{}", ended.stderr);
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_the_probe_of_a_hold_accuses_no_program_that_checks_its_code() {
    let Some(node) = Node::built("") else { return };
    node.run("checks-as-it-serves", &[hold(NEXT, 2, 9)])
        .exits(2)
        .prints("none at node::ids::next")
        .prints("notices changes of its code");
    node.run("repeats", &[hold(NEXT, 2, 9)]).exits(1);
    assert!(stored(&node.0, "test.json").contains(NEXT));
    let hunted = node.hunt("checks-as-it-serves", "--runs 30 --seed 1", 0);
    assert!(hunted["notes"].to_string().contains("notices the probes"), "{hunted}");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_probes_accuse_no_program_that_never_repeats() {
    let Some(node) = Node::built("") else { return };
    let run = node.run("checks-as-it-serves-unrepeatably", &[hold(NEXT, 2, 9)]);
    run.exits(2).prints("notices changes of its code");
    node.run("repeats-unrepeatably", &[hold(NEXT, 2, 9)]).exits(1);
    let hunted = node.hunt("checks-its-code-unrepeatably", "--runs 2 --seed 1", 0);
    assert!(hunted["notes"].to_string().contains("notices the probes"), "{hunted}");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_probes_accuse_nobody_at_the_end_of_the_budget() {
    let Some(node) = Node::built("") else { return };
    for budget in ["400ms", "800ms", "1600ms"] {
        let hunt = format!("{SMALL} -w unique-ids --seed 1 --jobs 1 --budget {budget}");
        let report: Value = serde_json::from_str(&node.call("checks-soon", &hunt).stdout).unwrap();
        assert_eq!(report["findings"], json!([]), "{report}");
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_failure_that_only_seems_to_follow_the_probes_counts() {
    let Some(node) = Node::built("") else { return };
    // The run fails, three without probes pass, and of the next two with probes only one fails.
    let turns = node.0.file("turns", &format!("{:-<32}", "x---x"));
    let hunted = node.hunt(&format!("by-turns {}", turns.display()), "--runs 1 --seed 1", 1);
    assert!(!hunted["notes"].to_string().contains("notices the probes"), "{hunted}");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_probes_hide_no_failure() {
    let Some(node) = Node::built("") else { return };
    node.hunt("repeats-unless-patched", "--runs 2 --seed 1", 1);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_failure_of_only_the_first_run_is_not_put_down_to_probes() {
    let Some(node) = Node::built("") else { return };
    let habit = node.0.file("habit", "repeats-until-cached");
    let hunted = node.hunt(habit.to_str().unwrap(), "--runs 2 --seed 1", 1);
    assert!(!hunted["notes"].to_string().contains("notices the probes"), "{hunted}");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_probe_that_only_another_hold_exposes_accuses_no_program() {
    let Some(node) = Node::built("") else { return };
    let holds = [hold("node::field", 1, 700), hold(NEXT, 3, 1)];
    node.run("checks-late", &holds).exits(0).prints("notices changes of its code");
    let holds = [hold(NEXT, 3, 9), hold("node::backup::save", 1, 1)];
    node.run("checks-after-a-wait", &holds).exits(0).prints("at the entry of node::ids::next");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_race_counts_although_its_program_checks_its_code_later() {
    let Some(node) = Node::built("") else { return };
    node.run("races-and-checks-late", &[hold(NEXT, 3, 9)]).exits(1).prints("duplicate");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_regression_test_passes_only_if_its_hold_keeps_a_thread() {
    let Some(node) = Node::built("") else { return };
    let habit = |name| node.0.file("habit", name).display().to_string();
    node.run(&habit("races"), &[hold("node::field", 2, 1), hold(NEXT, 3, 9)]).exits(1);
    node.call(&habit("races"), "shrink latest --time-limit 20s")
        .prints("needs: no fault, with a thread held for 9 ms at the entry of node::ids::next\n");
    let test = node.0.file("regression.json", &stored(&node.0, "regression.json"));
    let retest = |name| node.call(&habit(name), &format!("run --plan {} --runs 2", test.display()));
    retest("races").exits(1);
    let mut file: Value = serde_json::from_str(&fs::read_to_string(&test).unwrap()).unwrap();
    let holds = file["plan"]["timing"]["holds"].as_array_mut().unwrap();
    holds.push(hold("node::renamed_since", 1, 1));
    let other = node.0.file("other.json", &file.to_string());
    node.call(&habit("plain"), &format!("run --plan {} --runs 2", other.display())).exits(0);
    for name in ["inlines", "checks-as-it-serves"] {
        retest(name).exits(2).prints("no run held a thread at node::ids::next");
    }
}

/// Hunts in a server with a planted race, and expects a hold at this function in the failed run.
fn assert_race_is_found(language: &str, compiler: &str, function: &str) {
    if !has_worlds() || !has_program(compiler) {
        return;
    }
    let tribunal = Tribunal::new();
    let folder = tribunal.store().with_file_name("races");
    Ended::of(Command::new(format!("{RACES}/build")).arg(&folder).arg(language)).exits(0);
    let path = format!("{}/bin:{}", folder.display(), std::env::var("PATH").unwrap());
    let call = |line: &str| {
        let mut command = tribunal.command(&words(line));
        Ended::of(command.args(["--system", &format!("{RACES}/{language}")]).env("PATH", &path))
    };
    let hunt =
        "hunt --cluster virtual --nemesis none --seed 1 --runs 300 --live-runs 0 --format json";
    let report = call(&format!("{hunt} --shrink-budget 0")).exits(1).stdout.clone();
    let report: Value = serde_json::from_str(&report).unwrap();
    assert_eq!(report["findings"][0]["repeats_exactly"], true, "{report}");
    assert!(!report["notes"].to_string().contains("notices the probes"), "{report}");
    let run = fs::read_dir(tribunal.store().join("runs")).unwrap().next().unwrap().unwrap().path();
    assert!(fs::read_to_string(run.join("test.json")).unwrap().contains(function));
    call(&format!("run --plan {} --option fixed=1", run.display()))
        .exits(0)
        .prints("at the entry of");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_hunt_finds_a_race_between_calls_in_c() {
    assert_race_is_found("c", "cc", "table_put");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_hunt_finds_a_race_between_calls_in_go() {
    assert_race_is_found("go", "go", "main.(*table).put");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_hunt_finds_a_race_between_calls_in_rust() {
    assert_race_is_found("rust", "rustc", "server::Store::create");
}
