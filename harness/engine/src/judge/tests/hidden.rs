//! Violations behind excused ones: on other keys, of other classes, and before a disturbance.

use tribunal_history::{NodeEvent, NodeId, NodeState, Seed};

use super::claims::level;
use super::earlier::{obligations, record};
use super::*;
use crate::judge::standing::Doubt;

const STALE: &str = "write 0 1; write 0 2; read 0 1; read 0 2";

/// Judges calls without faults, whose final reads begin at `|`.
fn judged(workload: &str, level: ClaimLevel, calls: &str) -> Sorted {
    let mut record = record(calls);
    let final_reads = record.faults.remove(0).begun;
    let circumstances = Circumstances { final_reads, ..Circumstances::default() };
    obligations(workload, &Claim { rungs: vec![level] }, &record).check_run(
        &record,
        &circumstances,
        &Budget::DEFAULT,
    )
}

fn with_stale_reads(calls: &str) -> Sorted {
    judged("register", level("linearizable", &[], &["stale read"]), calls)
}

/// Anomalies of the findings that prevent a pass.
fn failures(sorted: &Sorted) -> Vec<&str> {
    let failed = sorted.findings.iter().filter(|it| it.verdict != Verdict::Valid);
    failed.map(|it| it.anomaly.as_str()).collect()
}

#[test]
fn an_allowed_stale_read_hides_no_other_class_on_any_key() {
    for (defect, anomaly) in [
        ("read K 77 |", "value from nowhere"),
        ("write K 5; cas K [5,6]; cas K [5,7] |", "lost update"),
        ("write K 5; write K 6; cas K [5,7] |", "lost write"),
        ("write K 5; read K 5 | read K null", "lost write"),
    ] {
        for key in ["0", "1"] {
            let calls = format!("{STALE}; {}", defect.replace('K', key));
            assert_eq!(failures(&with_stale_reads(&calls)), [anomaly], "{calls}");
        }
    }
}

#[test]
fn an_allowed_stale_read_hides_no_append_lost_between_others() {
    for (read, expected) in [("a,b,", None), ("a,c,", Some("lost write"))] {
        let calls = format!(
            r#"put 0 "a,"; append 0 "b,"; append 0 "c,"; get 0 "{read}"; put 0 "d," | get 0 "d,""#
        );
        let sorted = judged("kv-append", level("linearizable", &[], &["stale read"]), &calls);
        assert_eq!(failures(&sorted), Vec::from_iter(expected), "{read}");
    }
}

/// Failures of a key with these changes and then this read, in a run that allows these anomalies.
/// In `changes`, `a!` is a put and `b` an append.
fn failures_of_text(allows: &[&str], changes: &str, read: &str) -> Vec<String> {
    let change = |it: &str| {
        let function = if it.ends_with('!') { "put" } else { "append" };
        format!(r#"{function} 0 "{},"; "#, it.trim_end_matches('!'))
    };
    let changes: String = changes.split(' ').map(change).collect();
    let calls = format!(r#"{changes}get 0 "{read}"; put 0 "z," | get 0 "z,""#);
    let sorted = judged("kv-append", level("linearizable", &[], allows), &calls);
    failures(&sorted).into_iter().map(str::to_owned).collect()
}

#[test]
fn allowed_stale_reads_cover_exactly_the_older_texts() {
    let failures = |read| failures_of_text(&["stale read"], "a! b c d! e", read);
    for older in ["", "a,", "a,b,", "a,b,c,", "d,"] {
        assert_eq!(failures(older), [""; 0], "{older}");
    }
    assert_eq!(failures("a,c,"), ["not linearizable"]);
    assert_eq!(failures("a,b,c,d,"), ["value from nowhere"]);
    assert_eq!(failures("a,c,b,"), ["not linearizable"]);
}

#[test]
fn an_allowed_stale_read_hides_no_later_swap() {
    let calls = concat!(
        r#"put 0 "a,"; append 0 "b,"; append 0 "c,"; get 0 "a,"; append 0 "d,"; append 0 "e,"; "#,
        r#"get 0 "a,b,d,c,"; append 0 "f,"; put 0 "g,"; put 0 "z," | get 0 "z,""#
    );
    let sorted = judged("kv-append", level("linearizable", &[], &["stale read"]), calls);
    assert_eq!(failures(&sorted), ["not linearizable"]);
}

#[test]
fn an_allowed_duplicate_hides_no_other_defect_of_its_read() {
    let failures = |allows, read| failures_of_text(allows, "a! b c d", read);
    let (duplicates, both) = (&["duplicate append"][..], &["duplicate append", "stale read"][..]);
    assert_eq!(failures(duplicates, "a,b,b,c,b,d,"), [""; 0]);
    assert_eq!(failures(duplicates, "a,b,b,c,"), ["stale read"]);
    assert_eq!(failures(both, "a,b,b,c,"), [""; 0]);
    assert_eq!(failures(both, "a,b,b,d,"), ["lost write"]);
    assert_eq!(failures(duplicates, "a,b,b,d,").len(), 1);
}

#[test]
fn a_hidden_counterexample_has_positions_of_the_whole_history() {
    let sorted = with_stale_reads(&format!("{STALE}; write 1 5; read 1 77 |"));
    let witness = sorted.findings[0].witness.as_ref().unwrap();
    assert_eq!(witness.operations.last().unwrap().index, 10);
}

#[test]
fn other_objects_hide_no_class_behind_an_allowed_one() {
    let appends = r#"append 0 "a,"; get 0 null; get 0 "a,"; append 0 "b,"; get 0 "a,b,b," |"#;
    for (workload, promise, allowed, calls, hidden) in [
        ("kv-append", "linearizable", "stale read", appends, "duplicate append"),
        (
            "log",
            "nothing-lost",
            "duplicate",
            "send 0 0 | poll 0 [[0,0],[1,0],[2,7]]",
            "value from nowhere",
        ),
        (
            "register",
            "convergent",
            "lost write",
            "write 0 1; write 0 2 | read 0 2; read@2 0 1",
            "copies differ in the end",
        ),
        ("set", "at-least-once", "lost element", "add 0 1 | read 0 [7]", "unexpected element"),
        (
            "counter",
            "linearizable",
            "count too low",
            "add 0 1; read 0 0 | read 0 9",
            "count too high",
        ),
        (
            "queue",
            "exactly-once",
            "lost element",
            "enqueue 0 1; enqueue 0 2; peek 0 2; dequeue 0 2 | drain 0 [2]",
            "duplicate element",
        ),
    ] {
        let sorted = judged(workload, level(promise, &[], &[allowed]), calls);
        assert_eq!(failures(&sorted), [hidden], "{workload}: {sorted:?}");
        assert!(workload != "log" || sorted.findings[0].checker == "log");
        let sorted = judged(workload, level(promise, &[], &[allowed, hidden]), calls);
        assert_eq!(failures(&sorted), [""; 0], "{workload}");
    }
}

#[test]
fn a_search_that_reaches_its_limit_says_what_it_has_not_judged() {
    let record = record(&format!("add 0 1 | {}", "read 0 0;".repeat(100)));
    let claim = Claim { rungs: vec![level("linearizable", FaultFamily::ALL, &["count too low"])] };
    for (states, is_judged) in [(2_000, false), (Budget::DEFAULT.states, true)] {
        let sorted = obligations("counter", &claim, &record)
            .check(&record, &Budget { states, ..Budget::DEFAULT });
        let mut lines = sorted.expected[0].finding.details.iter();
        let line = lines.find(|line| line.starts_with(Finding::NOT_JUDGED));
        assert_eq!(line.map(|it| it.contains("count too high")), (!is_judged).then_some(true));
    }
}

#[test]
fn a_write_is_lost_only_if_no_node_shows_it_in_the_end() {
    let load = "write 0 1; write 0 2; read 0 2";
    let lost = format!("{load} | read 0 1; read@2 0 null");
    assert_eq!(failures(&with_stale_reads(&lost)), ["lost write"]);
    assert_eq!(
        failures(&judged("register", level("linearizable", &[], &[]), &lost)),
        ["lost write"]
    );
    for (reads, is_lasting) in [
        ("read 0 2; read@2 0 1", true),
        ("read 0 1; read@2 0 1; read 0 2; read@2 0 2", false),
        // Nobody has asked n2 for this key.
        ("read 0 1; read@2 1 null", false),
    ] {
        let sorted = with_stale_reads(&format!("{load} | {reads}"));
        assert_eq!(failures(&sorted), [""; 0], "{reads}");
        assert_eq!(
            sorted.expected[0].finding.summary.contains("is lasting: n2"),
            is_lasting,
            "{reads}"
        );
    }
}

#[test]
fn any_number_of_stale_reads_passes_and_hides_no_loss() {
    for seed in 0..100 {
        let mut random = Seed(seed).random();
        let (mut calls, mut versions) = ("write 0 1; write 1 1; write 2 1".to_owned(), [1; 3]);
        for _ in 0..60 {
            let key = random.below(3) as usize;
            let (now, is_write) = (versions[key], random.chance(1, 3));
            versions[key] += u64::from(is_write);
            calls += &match (is_write, random.chance(1, 2)) {
                (true, true) => format!("; write {key} {}", now + 1),
                (true, false) => format!("; cas {key} [{now},{}]", now + 1),
                (false, _) => format!("; read {key} {}", 1 + random.below(now)),
            };
        }
        let [one, two, three] = versions;
        let ending = |last: &str| format!("{calls} | read 0 {one}; read 1 {two}; read 2 {last}");
        assert_eq!(failures(&with_stale_reads(&ending(&three.to_string()))), [""; 0], "{seed}");
        assert_eq!(failures(&with_stale_reads(&ending("null"))), ["lost write"], "{seed}");
    }
}

/// Whether the calls prove a bug, although the cause of this doubt begins at `|`.
fn is_proven(doubt: Doubt, allows: &[&str], calls: &str) -> bool {
    let (mut record, mut circumstances) = (record(calls), Circumstances::default());
    let disturbances = &mut circumstances.disturbances;
    match doubt {
        Doubt::UncoveredFault => {}
        Doubt::HungClient => disturbances.hung_client = record.faults.remove(0).begun,
        Doubt::Gap => disturbances.clock_gap = record.faults.remove(0).begun,
        Doubt::Stall => {
            disturbances.note_delay(record.faults.remove(0).begun.unwrap(), Nanos::from_secs(1))
        }
    }
    let claim = Claim { rungs: vec![level("linearizable", &[], allows)] };
    let sorted = obligations("register", &claim, &record).check_run(
        &record,
        &circumstances,
        &Budget::DEFAULT,
    );
    assert_ne!(sorted.has_proof, sorted.has_doubt(doubt), "{calls}: {sorted:?}");
    sorted.has_proof
}

#[test]
fn a_disturbance_excuses_only_later_violations() {
    let update = "write 1 5; cas 1 [5,6]; cas 1 [5,7]";
    for doubt in [Doubt::UncoveredFault, Doubt::Gap, Doubt::Stall] {
        assert!(is_proven(doubt, &[], &format!("{update} | {STALE}")), "{doubt:?}");
        assert!(!is_proven(doubt, &[], &format!("write 2 9 | {update}; {STALE}")), "{doubt:?}");
        assert!(is_proven(doubt, &["stale read"], &format!("{STALE}; {update} |")), "{doubt:?}");
        assert!(!is_proven(doubt, &["stale read"], &format!("{STALE} | {update}")), "{doubt:?}");
    }
}

#[test]
fn stalls_and_wrong_clocks_excuse_no_invented_value() {
    let calls = format!("write 1 5 | {STALE}; read 1 77");
    assert!(is_proven(Doubt::Stall, &[], &calls) && is_proven(Doubt::Gap, &[], &calls));
    assert!(!is_proven(Doubt::UncoveredFault, &[], &calls));
    assert!(is_proven(Doubt::HungClient, &[], &format!("write 1 5 | {STALE}")));
}

#[test]
fn a_long_hold_excuses_no_loss_if_its_node_serves_in_the_end() {
    let is_proven = |final_reads: &str, exits: &[NodeEvent]| {
        let mut record = record(&format!("add 0 1; add@2 0 2 | {final_reads}"));
        record.node_events.extend_from_slice(exits);
        let final_reads = record.faults.remove(0).begun;
        let mut circumstances = Circumstances { final_reads, ..Circumstances::default() };
        let hold = (Some(NodeId(2)), Nanos::ZERO, Nanos::from_secs(2));
        circumstances.disturbances.note_holds(&[hold]);
        let claim = Claim { rungs: vec![level("nothing-lost", &[FaultFamily::Pause], &[])] };
        let obligations = obligations("set", &claim, &record);
        let sorted = obligations.check_run(&record, &circumstances, &Budget::DEFAULT);
        assert_ne!(sorted.has_proof, sorted.has_doubt(Doubt::Stall), "{sorted:?}");
        sorted.has_proof
    };
    let (both, state) = ("read 0 [1]; read@2 0 [1]", NodeState::Down);
    let (time, node, detail) = (Nanos::from_secs(1), NodeId(2), String::new());
    assert!(is_proven(both, &[]));
    assert!(!is_proven("read 0 [1]", &[]), "n2 may hang");
    assert!(!is_proven(both, &[NodeEvent::State { time, node, state, asked: false, detail }]));
}

#[test]
fn a_long_hold_excuses_no_exit_of_a_later_process() {
    let is_proven = |holds: &[u64], killed: u16| {
        let mut record = record("add 0 1 | read 0 [1]");
        let final_reads = record.faults.remove(0).begun;
        let down = |second, node, asked| NodeEvent::State {
            time: Nanos::from_secs(second),
            node: NodeId(node),
            state: NodeState::Down,
            asked,
            detail: String::new(),
        };
        record.node_events.extend([down(5, killed, true), down(9, 2, false)]);
        let mut circumstances = Circumstances { final_reads, ..Circumstances::default() };
        let hold = |second: &u64| (Some(NodeId(2)), Nanos::from_secs(*second), Nanos::from_secs(2));
        circumstances.disturbances.note_holds(&Vec::from_iter(holds.iter().map(hold)));
        let claim = Claim { rungs: vec![level("nothing-lost", &[FaultFamily::Pause], &[])] };
        let obligations = obligations("set", &claim, &record);
        let sorted = obligations.check_run(&record, &circumstances, &Budget::DEFAULT);
        assert_ne!(sorted.has_proof, sorted.has_doubt(Doubt::Stall), "{sorted:?}");
        sorted.has_proof
    };
    assert!(is_proven(&[1], 2));
    assert!(!is_proven(&[1], 1), "the held process of n2 was never killed");
    assert!(!is_proven(&[1, 6], 2), "the new process was held too");
    assert!(!is_proven(&[1; 1_000], 2), "a full list may lack a later hold");
}

#[test]
fn a_broker_that_invents_nothing_may_lose_and_repeat_messages() {
    for (messages, anomalies) in
        [("[0,0],[2,0]", &[][..]), ("[0,0],[2,7]", &["value from nowhere"])]
    {
        let calls = format!("send 0 0; send 0 1 | poll null [[0,[{messages}]]]");
        let sorted = judged("broker", level("nothing-invented", &[], &[]), &calls);
        assert_eq!(failures(&sorted), anomalies, "{sorted:?}");
    }
}

#[test]
fn a_stall_excuses_no_count_above_all_adds() {
    let claim = Claim { rungs: vec![level("linearizable", &[], &[])] };
    let mut circumstances = Circumstances::default();
    circumstances.disturbances.note_delay(Nanos::ZERO, Nanos::from_secs(1));
    for (count, is_proven) in [(0, false), (77, true)] {
        let record = Record { faults: Vec::new(), ..record(&format!("add 0 1 | read 0 {count}")) };
        let sorted = obligations("counter", &claim, &record).check_run(
            &record,
            &circumstances,
            &Budget::DEFAULT,
        );
        assert_eq!(sorted.has_proof, is_proven);
    }
}

#[test]
fn a_run_that_was_cut_short_calls_no_late_write_lost() {
    let claim = Claim { rungs: vec![level("linearizable", FaultFamily::ALL, &["stale read"])] };
    let record = record("write 0 1; write 0 2 | read 0 1; read 0 1");
    for is_cut_short in [false, true] {
        let circumstances = Circumstances { is_cut_short, ..Circumstances::default() };
        let sorted = obligations("register", &claim, &record).check_run(
            &record,
            &circumstances,
            &Budget::DEFAULT,
        );
        assert_eq!(sorted.has_proof, !is_cut_short);
    }
}
