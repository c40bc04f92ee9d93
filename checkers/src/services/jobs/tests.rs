use tribunal_history::{NodeEvent, NodeState};

use super::*;
use crate::timed_history::{TimedCall, anomalies, record};

const SUBMIT: TimedCall<'_> = (0, [0, 10], "add 1 ['a b a','b']", "null");
const READ: &str = "read 1 null";
const FIRST_TASK: &str = "[[0],[['a',2],['b',1]],[[1,2]]]";

fn assert_finds(calls: &[TimedCall<'_>], expected: &[&str]) {
    let findings = WordCount.check(&record(&[&[SUBMIT], calls].concat()), &Budget::DEFAULT);
    assert_eq!(anomalies(&findings), expected, "{findings:#?}");
}

#[test]
fn a_read_has_the_counts_of_its_committed_tasks() {
    for (result, expected) in [
        (FIRST_TASK, &[][..]),
        ("[[0,1,2],[['a',2],['b',2]],[]]", &[]),
        ("[[0],[['a',2],['b',2]],[]]", &["count too high"]),
        ("[[],[['c',1]],[]]", &["count too high"]),
        ("[[0,2],[['a',2],['b',1]],[]]", &["count too low"]),
        ("[1,2]", &["unknown"]),
    ] {
        assert_finds(&[(1, [20, 30], READ, result)], expected);
    }
}

#[test]
fn neither_a_job_nor_a_committed_task_disappears() {
    assert_finds(&[(1, [5, 30], READ, "null")], &[]);
    assert_finds(&[(1, [20, 30], READ, "null")], &["lost task"]);
    let then_none =
        |begins| [(1, [20, 30], READ, FIRST_TASK), (2, [begins, 50], READ, "[[],[],[]]")];
    assert_finds(&then_none(25), &[]);
    assert_finds(&then_none(40), &["lost task"]);
    let then_other = [(1, [20, 30], READ, FIRST_TASK), (2, [40, 50], READ, "[[1],[],[]]")];
    assert_finds(&then_other, &["lost task"]);
}

#[test]
fn a_job_ends_within_twenty_seconds() {
    assert_finds(&[(1, [20_010, 20_020], "poll 1 null", "fail rejected")], &[]);
    assert_finds(&[(1, [20_011, 20_020], "poll 1 null", "fail rejected")], &["job never ends"]);
}

#[test]
fn a_crashed_worker_loses_its_task_within_the_limit() {
    for (crashed, at, expected) in
        [(2, 1_100, &[][..]), (2, 1_101, &["task held by the dead"]), (3, 5_000, &[])]
    {
        let (time, node, state) = (Nanos::from_millis(100), NodeId(crashed), NodeState::Down);
        let node_events =
            vec![NodeEvent::State { time, node, state, asked: true, detail: String::new() }];
        let calls =
            [SUBMIT, (1, [at, at + 5], READ, FIRST_TASK), (1, [9_000, 9_001], READ, "info")];
        let checker = DeadWorkers { limit: Nanos::from_secs(1) };
        let findings = checker.check(&Record { node_events, ..record(&calls) }, &Budget::DEFAULT);
        assert_eq!(anomalies(&findings), expected);
    }
}
