//! Alarms on prefixes, and prefixes that only look wrong.

use std::sync::mpsc::{Sender, channel};
use std::time::Duration;

use tribunal_history::Function::{Add, Dequeue, Enqueue, Read, Write};
use tribunal_history::{
    Function, History, NodeEvent, NodeId, Note, Operation, Outcome, ProcessId, Role, Value,
};

use super::*;

fn obligations(workload: &str, promise: &str, allows: &[&str]) -> Obligations {
    let mut claim = Claim::one(Vec::new(), promise.parse().unwrap());
    claim.rungs[0].allows = allows.iter().map(|it| (*it).to_owned()).collect();
    let workload = tribunal_workloads::find(workload).unwrap();
    Obligations::new(claim, workload, FaultProfile::default(), Nanos::from_millis(200))
}

/// History of one process, whose n-th call is at n seconds.
fn history(calls: &[(Function, Value)]) -> History {
    let mut history = History::new();
    for (second, (function, value)) in (1..).zip(calls) {
        let (time, process) = (Nanos::from_secs(second), ProcessId(0));
        let argument = if matches!(function, Read | Dequeue) { Value::Nil } else { value.clone() };
        let operation = Operation::new(*function, 0, argument);
        history.invoke(time, process, Some(NodeId(1)), &operation).unwrap();
        history.complete(time, process, &Outcome::Ok(value.clone())).unwrap();
    }
    history
}

/// Whether calls that would be a violation at the end of a run raise an alarm before it.
fn alarms(obligations: Obligations, is_unique: bool, calls: &[(Function, Value)]) -> bool {
    let record = Record { history: history(calls), ..Record::default() };
    let at_end = obligations.check(&record, &Budget::DEFAULT);
    assert!(at_end.all().any(|it| it.verdict == Verdict::Invalid), "{at_end:?}");
    obligations.into_prefix_monitor(is_unique, false).follow(&record.history).is_some()
}

const ONE: Value = Value::Int(1);

#[test]
fn a_violation_that_later_events_can_explain_is_no_alarm() {
    let unread = [(Add, ONE), (Read, Value::List([].into()))];
    for (workload, promise, calls) in [
        ("set", "at-least-once", &unread),
        ("set", "nothing-lost", &unread),
        ("counter", "convergent", &[(Add, ONE), (Read, Value::Int(0))]),
        ("register", "convergent", &[(Write, ONE), (Read, Value::Nil)]),
        ("register", "sequential", &[(Write, ONE), (Read, Value::Int(2))]),
        ("queue", "exactly-once", &[(Enqueue, ONE), (Dequeue, Value::Nil)]),
    ] {
        assert!(!alarms(obligations(workload, promise, &[]), true, calls), "{workload} {promise}");
    }
    let back = [(Write, ONE), (Write, Value::Int(2)), (Read, ONE)];
    for is_unique in [true, false] {
        assert_eq!(alarms(obligations("register", "sequential", &[]), is_unique, &back), is_unique);
    }
}

#[test]
fn an_anomaly_that_the_claim_allows_or_can_hide_is_no_alarm() {
    let twice = [(Enqueue, ONE), (Dequeue, ONE), (Dequeue, ONE)];
    let allowing = |allows| obligations("queue", "exactly-once", allows);
    assert!(alarms(allowing(&[]), true, &twice));
    assert!(!alarms(allowing(&["duplicate element"]), true, &twice));
    assert!(!alarms(allowing(&["lost element"]), true, &twice));
    assert!(alarms(allowing(&["duplicate element"]).planted(true), true, &twice));
}

#[test]
fn two_leaders_are_an_alarm_only_after_late_reports() {
    let mut monitor =
        obligations("election", "one-at-a-time", &[]).into_prefix_monitor(true, false);
    for (node, millis) in [(1, 0), (2, 900)] {
        let note = Note::Role { role: Role::Leader, term: node.into() };
        let (time, node) = (Nanos::from_millis(millis), NodeId(node));
        monitor.follow_node(&NodeEvent::Note { time, node, note });
    }
    assert_eq!(monitor.follow(&history(&[(Read, ONE)])), None);
    assert!(monitor.follow(&history(&[(Read, ONE), (Read, ONE)])).is_some());
    assert_eq!(monitor.checker(), "one-at-a-time");
}

/// Checker that works until it is stopped, and reports its beginning and its end.
struct Endless(Sender<()>);

impl Checker for Endless {
    fn name(&self) -> &'static str {
        "no-crash"
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec!["unasked exit"]
    }

    fn check(&self, _record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        assert_eq!(std::thread::current().name(), Some("judge"));
        self.0.send(()).unwrap();
        while !(budget.stop)() {
            std::thread::yield_now();
        }
        self.0.send(()).unwrap();
        Vec::new()
    }
}

#[test]
fn a_live_judgement_blocks_nobody_and_ends_with_the_run() {
    let (steps, reported) = channel();
    let endless: Box<dyn Checker> = Box::new(Endless(steps));
    let all = obligations("register", "linearizable", &[]).with_checkers([endless]);
    let mut monitor = all.into_prefix_monitor(true, true);
    assert_eq!(monitor.follow(&history(&[(Write, ONE)])), None);
    reported.recv_timeout(Duration::from_secs(30)).unwrap();
    assert_eq!(monitor.follow(&history(&[(Write, ONE), (Read, ONE)])), None);
    drop(monitor);
    reported.recv_timeout(Duration::from_secs(30)).unwrap();
}
