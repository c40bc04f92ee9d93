//! Crashes, assertions and hangs around a long hold of n2 at 5 s.

use tribunal_history::anomalies::{FAILED_ASSERTION, PROGRESS};
use tribunal_history::properties::RECOVERY;
use tribunal_history::{
    Function, LogMatch, NodeEvent, NodeId, NodeState, Operation, Outcome, ProcessId, Value,
};

use super::super::standing::Standing;
use super::*;

fn down(second: u64, node: u16, asked: bool) -> NodeEvent {
    let (time, node) = (Nanos::from_secs(second), NodeId(node));
    NodeEvent::State { time, node, state: NodeState::Down, asked, detail: String::new() }
}

fn held() -> (Obligations, Circumstances) {
    let claim = Claim::one(vec![FaultFamily::Pause], Promise::Linearizable);
    let workload = tribunal_workloads::find("register").unwrap();
    let healed = Some(Nanos::from_secs(10));
    let mut circumstances = Circumstances { healed, ..Circumstances::default() };
    circumstances.disturbances.note_holds(&[(
        Some(NodeId(2)),
        Nanos::from_secs(5),
        Nanos::from_secs(2),
    )]);
    (Obligations::new(claim, workload, FaultProfile::default(), Nanos::ZERO), circumstances)
}

/// Node that is accused of these events, and of fatal lines by second and node.
fn accused(node_events: &[NodeEvent], lines: &[(u64, u16)]) -> Option<String> {
    let (obligations, mut circumstances) = held();
    let mut record = Record { node_events: node_events.to_vec(), ..Record::default() };
    for &(line, node) in lines {
        let (node, file) = (NodeId(node), "log".to_owned());
        circumstances.disturbances.line_times.insert((file.clone(), line), Nanos::from_secs(line));
        record.log_matches.push(LogMatch { node, file, line, text: "panic".into() });
    }
    let sorted = obligations.check_run(&record, &circumstances, &Budget::DEFAULT);
    let crash = sorted.findings.iter().find(|it| it.verdict == Verdict::Invalid);
    crash.filter(|_| sorted.has_proof).map(|it| it.subject.clone())
}

#[test]
fn an_excused_crash_hides_none_of_another_node() {
    assert_eq!(accused(&[down(6, 2, false)], &[(6, 2)]), None);
    assert_eq!(accused(&[down(6, 2, false), down(8, 3, false)], &[]).unwrap(), "n3");
    assert_eq!(accused(&[down(6, 2, false)], &[(1, 3)]).unwrap(), "n3");
    assert_eq!(accused(&[], &[(6, 2), (8, 3)]).unwrap(), "n3");
}

#[test]
fn a_hold_excuses_no_earlier_line_nor_one_after_a_kill() {
    assert_eq!(accused(&[], &[(1, 2), (6, 2)]).unwrap(), "n2");
    assert_eq!(accused(&[down(8, 2, true)], &[(9, 2)]).unwrap(), "n2");
}

fn is_proven(record: &Record, (checker, anomaly): (&str, &str), node: &str, second: u64) -> bool {
    let (obligations, circumstances) = held();
    let found = tribunal_checkers::own_finding(checker, Verdict::Invalid, anomaly, String::new());
    let found = Finding { subject: node.into(), at: Some(Nanos::from_secs(second)), ..found };
    obligations.observed(found, record, &circumstances).1 == Some(Standing::Proven)
}

#[test]
fn a_watchdog_may_report_by_an_assertion() {
    let proves = |(node, second)| {
        is_proven(&Record::default(), ("assertion", FAILED_ASSERTION), node, second)
    };
    assert_eq!([("n2", 6), ("n2", 4), ("n3", 6)].map(proves), [false, true, true]);
}

#[test]
fn a_hold_excuses_only_a_hang_of_its_own_process() {
    let proves = |serving: u16, node_events: &[NodeEvent]| {
        let mut record = Record { node_events: node_events.to_vec(), ..Record::default() };
        let read = Operation::new(Function::Read, 0, Value::Nil);
        for (second, node) in [(1, 2), (1, 3), (11, serving)] {
            let (time, process) = (Nanos::from_secs(second), ProcessId(0));
            record.history.invoke(time, process, Some(NodeId(node)), &read).unwrap();
            record.history.complete(time, process, &Outcome::Ok(Value::Nil)).unwrap();
        }
        is_proven(&record, (RECOVERY, PROGRESS), "", 40)
    };
    assert!(proves(2, &[]) && !proves(3, &[]));
    assert!(proves(3, &[down(8, 2, true)]));
}

#[test]
fn a_shorter_hold_excuses_only_a_crash_near_its_end() {
    let is_accused = |earlier: &[NodeEvent], (node, millis)| {
        let (obligations, mut circumstances) = held();
        let (began, lasted) = (Nanos::from_secs(1), Nanos::from_millis(900));
        circumstances.disturbances.note_holds(&[(Some(NodeId(1)), began, lasted)]);
        let (time, node, detail) = (Nanos::from_millis(millis), NodeId(node), String::new());
        let exit = NodeEvent::State { time, node, state: NodeState::Down, asked: false, detail };
        let record = Record { node_events: [earlier, &[exit]].concat(), ..Record::default() };
        obligations.check_run(&record, &circumstances, &Budget::DEFAULT).has_proof
    };
    assert_eq!([(1, 1_500), (1, 3_900)].map(|it| is_accused(&[], it)), [false; 2]);
    assert_eq!([(1, 1_499), (1, 3_901), (3, 1_900)].map(|it| is_accused(&[], it)), [true; 3]);
    assert!(is_accused(&[down(2, 1, true)], (1, 3_000)), "a later process saw no hold");
}
