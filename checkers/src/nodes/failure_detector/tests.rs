use tribunal_history::{
    At, Fault, FaultFamily, FaultId, FaultKind, FaultRecord, Injection, Link, LinkFault, LinkHeal,
    NodeEvent, NodeState, PlannedFault, PlannedKind, Suspicion, Targets,
};

use super::*;

const MONITOR: u16 = 1;
const SERVER: u16 = 2;

fn state(millis: u64, node: u16, state: NodeState) -> NodeEvent {
    let (time, node) = (Nanos::from_millis(millis), NodeId(node));
    NodeEvent::State { time, node, state, asked: true, detail: String::new() }
}

/// Opinion of the monitor about the server.
fn opinion(millis: u64, is_suspected: bool) -> NodeEvent {
    let note = Suspicion { node: NodeId(SERVER), is_suspected }.note();
    NodeEvent::Note { time: Nanos::from_millis(millis), node: NodeId(MONITOR), note }
}

/// Record of a run that starts both nodes at 0 s and ends after 60 s.
fn record(events: impl IntoIterator<Item = NodeEvent>) -> Record {
    let started = [MONITOR, SERVER].map(|node| state(0, node, NodeState::Running));
    let ended = state(60_000, 3, NodeState::Down);
    let trusted = std::iter::once(opinion(0, false));
    let node_events = started.into_iter().chain(trusted).chain(events).chain([ended]);
    Record { node_events: node_events.collect(), ..Record::default() }
}

/// Fault from 10 s to 14 s.
fn fault(kind: FaultKind, links: Vec<Link>) -> FaultRecord {
    let planned = PlannedFault {
        id: FaultId(1),
        family: FaultFamily::Partition,
        kind: PlannedKind::Kill,
        targets: Targets::One,
        at: At::Time(Nanos::ZERO),
        lasts: None,
    };
    FaultRecord {
        begun: Some(Nanos::from_secs(10)),
        healed: Some(Nanos::from_secs(14)),
        injection: Some(Injection::Installed(String::new())),
        resolved: Some(Fault { id: FaultId(1), kind, links, nodes: Vec::new() }),
        ..FaultRecord::planned(planned)
    }
}

fn judge_with(checker: FailureDetector, record: &Record) -> Finding {
    checker.check(record, &Budget::DEFAULT).remove(0)
}

fn judge(record: &Record) -> Finding {
    judge_with(FailureDetector::new(Nanos::from_secs(2)), record)
}

/// Crash of the server from 20 s to 25 s. The monitor suspects it after `delay` ms, or never.
fn crash(delay: Option<u64>) -> Record {
    let mut events = vec![state(20_000, SERVER, NodeState::Down)];
    events.extend(delay.map(|delay| opinion(20_000 + delay, true)));
    events.push(state(25_000, SERVER, NodeState::Running));
    events.extend(delay.map(|_| opinion(25_100, false)));
    record(events)
}

#[test]
fn a_suspected_crash_is_valid_and_timed() {
    let found = judge(&crash(Some(520)));
    assert_eq!(found.verdict, Verdict::Valid);
    // 60 s minus 2 s after the start, 5 s of the crash, and 2 s after the crash.
    assert_eq!(
        found.summary,
        "1 of 1 crashes suspected, after 520 ms (median) and at most 520 ms; no wrong suspicion in \
         51.0 s"
    );
}

#[test]
fn a_long_crash_without_suspicion_is_a_violation() {
    let found = judge(&crash(None));
    assert_eq!((found.verdict, found.anomaly.as_str()), (Verdict::Invalid, "missed crash"));
    assert_eq!(found.summary, "n1 did not suspect n2, which was down for 5.00 s");
    assert_eq!(found.at, Some(Nanos::from_secs(22)));
    let patient = judge_with(FailureDetector::new(Nanos::from_secs(5)), &crash(None));
    assert_eq!(patient.verdict, Verdict::Valid, "the crash was too short: {patient:?}");
}

#[test]
fn a_monitor_that_stops_as_well_need_not_suspect() {
    for stop in [NodeState::Down, NodeState::Paused] {
        let events = [
            state(20_000, SERVER, NodeState::Down),
            state(21_000, MONITOR, stop),
            state(24_000, MONITOR, NodeState::Running),
            opinion(24_000, false),
            state(25_000, SERVER, NodeState::Running),
        ];
        let found = judge(&record(events));
        assert_eq!(found.verdict, Verdict::Valid, "{found:?}");
        assert!(found.summary.starts_with("no crash to judge"), "{}", found.summary);
    }
}

#[test]
fn suspicions_of_running_servers_are_counted() {
    let events = [40_000, 50_000].map(|at| [opinion(at, true), opinion(at + 100, false)]);
    let found = judge(&record(events.into_iter().flatten()));
    assert_eq!(found.verdict, Verdict::Valid);
    assert_eq!(found.summary, "no crash to judge; 2 wrong suspicions in 58.0 s, 124 an hour");
    assert_eq!(found.details.last().unwrap(), "n1 suspected n2 at 50.000 s, wrongly");
}

#[test]
fn suspicions_of_a_server_that_was_cut_off_are_right() {
    let links = |to| vec![Link::between(NodeId(SERVER), NodeId(to))];
    let cut = FaultKind::Link(LinkFault::Hold { at_heal: LinkHeal::Deliver });
    for (to, count) in [(MONITOR, 0), (3, 1)] {
        let events = [opinion(15_000, true), opinion(15_500, false)];
        let faults = vec![fault(cut, links(to))];
        let found = judge(&Record { faults, ..record(events) });
        let is_wrong = found.summary.contains("1 wrong suspicion ");
        assert_eq!(u64::from(is_wrong), count, "{}", found.summary);
    }
}

#[test]
fn an_accrual_detector_must_keep_its_promise_without_faults() {
    let suspicions = |begin: u64, count: u64| {
        let pair =
            move |at| [opinion(begin + at * 200, true), opinion(begin + at * 200 + 100, false)];
        (0..count).flat_map(pair)
    };
    let judge_phi = |phi, record: &Record| {
        let checker = FailureDetector::new(Nanos::from_secs(2));
        judge_with(checker.with_phi(phi, Nanos::from_millis(100)), record)
    };
    assert_eq!(judge_phi(8, &record(suspicions(30_000, 3))).verdict, Verdict::Valid);
    let found = judge_phi(8, &record(suspicions(30_000, 4)));
    assert_eq!((found.verdict, found.anomaly.as_str()), (Verdict::Invalid, "wrong suspicions"));
    assert_eq!(found.summary, "4 wrong suspicions in 58.0 s without a fault; φ = 8 predicts 0");
    assert_eq!(found.at, Some(Nanos::from_secs(30)));
    // For φ = 1, a wrong suspicion is predicted at one in ten of the 580 heartbeats.
    assert_eq!(judge_phi(1, &record(suspicions(30_000, 61))).verdict, Verdict::Valid);
    assert_eq!(judge_phi(1, &record(suspicions(30_000, 62))).verdict, Verdict::Invalid);
    // While any fault is in force, wrong suspicions do not count, even if it affects neither node.
    let faults = vec![fault(FaultKind::Pause, Vec::new())];
    let disturbed = Record { faults, ..record(suspicions(11_000, 9)) };
    assert_eq!(judge_phi(8, &disturbed).verdict, Verdict::Valid);
}

#[test]
fn without_opinions_or_time_the_verdict_is_unknown() {
    let silent = Record { node_events: vec![state(0, 1, NodeState::Running)], ..Record::default() };
    let short = Record { node_events: vec![opinion(0, false)], ..Record::default() };
    for (record, reason) in [(silent, "no node reported"), (short, "no server crashed")] {
        let found = judge(&record);
        assert_eq!(found.verdict, Verdict::Unknown);
        assert!(found.summary.contains(reason), "{}", found.summary);
    }
}
