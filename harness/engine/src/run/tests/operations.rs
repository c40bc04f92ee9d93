//! Tests of the clients' operations and of their gates.

use std::collections::BTreeMap;

use tribunal_cluster::{Command, DriverEvent, Entry, Interpreter};
use tribunal_history::{
    ErrorClass, Function, Nanos, NodeId, Note, Operation, Outcome, Plan, ProcessId, Role, Script,
    ScriptedOperation, Seed, Value,
};
use tribunal_workloads::GeneratorOptions;

use super::first_operation;
use super::scripted_cluster::{drive, silent};
use crate::example_run::{options, plan};
use crate::{Run, RunOptions};

#[test]
fn unanswered_operations_end_as_info() {
    let (run, entries, _) = drive(Run::new(options(plan("none"))), silent, None);
    let mut invoked = BTreeMap::new();
    for entry in &entries {
        match entry {
            Entry::Invoke { process, node, .. } => {
                assert!(invoked.insert(*process, *node).is_none(), "a retired process came back");
                if let Some(earlier) = process.0.checked_sub(10) {
                    assert_eq!(invoked[&ProcessId(earlier)], *node, "a thread left its node");
                }
            }
            Entry::Complete { outcome, .. } => {
                assert!(matches!(
                    outcome,
                    Outcome::Info(ErrorClass::Timeout | ErrorClass::RunEnded)
                ));
            }
            Entry::Fault(_) | Entry::Node(_) => {}
        }
    }
    let summary = run.summary();
    assert_eq!(summary.counts.ok, 0);
    let failed: Vec<_> = summary
        .gates
        .iter()
        .filter(|gate| gate.passed == Some(false))
        .map(|gate| gate.name.as_str())
        .collect();
    let every =
        ["ok of every kind", "every node ok after the last heal", "final read of every key"];
    assert_eq!(failed, every);
}

/// Like [`silent`], but operations of the load end `ok` shortly before their deadline.
fn answers_the_load(command: &Command) -> Option<(Nanos, DriverEvent)> {
    match command {
        Command::Invoke { id, operation, by, .. } => {
            let outcome = Outcome::Ok(operation.value.clone());
            let answer = (Nanos::from_millis(900), DriverEvent::Completed { id: *id, outcome });
            (*by <= Nanos::from_secs(21)).then_some(answer)
        }
        command => silent(command),
    }
}

#[test]
fn a_late_reply_of_the_load_does_not_count_as_recovery() {
    let (run, ..) = drive(Run::new(options(plan("none"))), answers_the_load, None);
    let summary = run.summary();
    let gate = |name| summary.gates.iter().find(|gate| gate.name == name).unwrap();
    assert_eq!(gate("ok of every kind").passed, Some(true));
    assert_eq!(gate("every node ok after the last heal").figure, "not n1, n2, n3, n4, n5");
    let reads = &gate("final read of every key").figure;
    assert!(reads.starts_with("0 / "), "{reads}");
}

/// Like [`silent`], but adds end `ok` after 900 ms, and other operations at once.
fn adds_slowly(command: &Command) -> Option<(Nanos, DriverEvent)> {
    let Command::Invoke { id, operation, .. } = command else { return silent(command) };
    let delay = Nanos::from_millis(if operation.function == Function::Add { 900 } else { 1 });
    Some((delay, DriverEvent::Completed { id: *id, outcome: Outcome::Ok(Value::Nil) }))
}

#[test]
fn a_set_is_read_after_its_last_acknowledged_add() {
    let set = tribunal_workloads::find("set").unwrap();
    for seed in (0..20).map(Seed) {
        let plan = Plan { seed, rate: 5, time_limit: Nanos::from_secs(3), ..plan("none") };
        let generator = (set.generator)(&GeneratorOptions::new(seed, plan.concurrency));
        let options = RunOptions { object: set.object, generator, ..options(plan) };
        let (_, entries, _) = drive(Run::new(options), adds_slowly, None);
        let (mut adding, mut unread) = (BTreeMap::new(), Vec::new());
        for entry in &entries {
            match entry {
                Entry::Invoke { process, operation, .. } => match operation.function {
                    Function::Add => _ = adding.insert(*process, &operation.key),
                    Function::Read => unread.retain(|key| *key != &operation.key),
                    _ => {}
                },
                Entry::Complete { process, .. } => unread.extend(adding.remove(process)),
                Entry::Fault(_) | Entry::Node(_) => {}
            }
        }
        assert!(unread.is_empty(), "{seed:?}: {unread:?}");
    }
}

#[test]
fn an_info_outcome_retires_the_client() {
    for (outcome, retires) in
        [(Outcome::Info(ErrorClass::NoLeader), true), (Outcome::Fail(ErrorClass::NoLeader), false)]
    {
        let (mut run, now, id) = first_operation();
        let mut commands = Vec::new();
        run.handle(now, DriverEvent::Completed { id, outcome }, &mut commands);
        assert_eq!(commands.contains(&Command::Abandon(id)), retires);
    }
}

#[test]
fn a_scripted_load_has_no_remedy_to_run_longer() {
    let failed = |script| {
        let run = Run::new(options(Plan { script, ..plan("partition") }));
        let gates = run.summary().gates.into_iter().filter(|gate| gate.shared);
        gates.map(|gate| (gate.passed, gate.remedy)).collect::<Vec<_>>()
    };
    let drawn = failed(None);
    assert!(drawn.iter().all(|(passed, remedy)| *passed == Some(false) && !remedy.is_empty()));
    assert!(drawn.len() == 2 && failed(Some(Script::default())).iter().all(|it| it.1.is_empty()));
}

#[test]
fn operations_of_a_leader_go_to_the_current_leader() {
    let mut plan = plan("none");
    let (process, node) = (ProcessId(4), NodeId(3));
    let operation = Operation::new(Function::Read, 0, Value::Nil);
    let at = Nanos::from_secs(1);
    let operations = vec![ScriptedOperation { at, process, node, operation }];
    plan.script = Some(Script { operations, weather: None });
    plan.time_limit = Nanos::from_secs(3);
    let asked = |leaders| {
        let run = Run::new(RunOptions { leaders, ..options(plan.clone()) });
        let note = Note::Role { role: Role::Leader, term: 1 };
        let leads = DriverEvent::Note { node: NodeId(1), note };
        let (_, entries, _) = drive(run, silent, Some((Nanos::from_millis(500), leads)));
        let asked = entries.iter().find_map(|entry| match entry {
            Entry::Invoke { node, .. } => Some(*node),
            _ => None,
        });
        asked.expect("the operation is invoked")
    };
    assert_eq!(asked(vec![(Nanos::from_millis(700), NodeId(3))]), NodeId(1));
    assert_eq!(
        asked(vec![(Nanos::from_millis(700), NodeId(2))]),
        NodeId(3),
        "n3 was not the leader"
    );
    assert_eq!(asked(Vec::new()), NodeId(3), "names denote the nodes themselves");
}
