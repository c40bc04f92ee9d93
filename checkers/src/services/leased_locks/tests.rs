use super::*;
use crate::timed_history::{TimedCall, anomalies, record};

const EXCLUSIVE: &str = "acquire 1 'exclusive'";
const SHARED: &str = "acquire 1 'shared'";
/// Session 1 gets token 5. Its lease ends at 1,000 ms.
const FIRST: TimedCall<'_> = (0, [0, 100], EXCLUSIVE, "['granted',1,1000,5]");
const GRANTED: &str = "['granted',2,1000,9]";

fn assert_finds(checker: &dyn Checker, calls: &[TimedCall<'_>], expected: &[&str]) -> Finding {
    let mut findings = checker.check(&record(calls), &Budget::DEFAULT);
    assert_eq!(anomalies(&findings), expected, "{calls:?}");
    findings.remove(0)
}

#[test]
fn a_lease_counts_from_the_invocation_of_its_renewal() {
    assert_finds(&Exclusive, &[FIRST, (1, [990, 1_000], EXCLUSIVE, GRANTED)], &[]);
    assert_finds(&Exclusive, &[FIRST, (1, [990, 999], EXCLUSIVE, GRANTED)], &["two holders"]);
    let second = (1, [1_400, 1_499], EXCLUSIVE, GRANTED);
    let renewed = |result| [FIRST, (0, [500, 2_000], "poll null null", result), second];
    assert_finds(&Exclusive, &renewed("['safe',1,1000,[]]"), &["two holders"]);
    for result in ["'jeopardy'", "'expired'", "info", "['safe',3,1000,[]]"] {
        assert_finds(&Exclusive, &renewed(result), &[]);
    }
}

#[test]
fn a_hold_ends_when_its_release_begins() {
    let released =
        |at| [FIRST, (0, [at, 900], "release 1 null", "info"), (1, [200, 300], EXCLUSIVE, GRANTED)];
    assert_finds(&Exclusive, &released(299), &[]);
    assert_finds(&Exclusive, &released(301), &["two holders"]);
}

#[test]
fn only_shared_holds_and_other_locks_may_overlap() {
    let shared = (0, [0, 100], SHARED, FIRST.3);
    assert_finds(&Exclusive, &[shared, (1, [200, 300], SHARED, GRANTED)], &[]);
    assert_finds(&Exclusive, &[shared, (1, [200, 300], EXCLUSIVE, GRANTED)], &["two holders"]);
    assert_finds(&Exclusive, &[FIRST, (1, [200, 300], SHARED, GRANTED)], &["two holders"]);
    assert_finds(&Exclusive, &[FIRST, (1, [200, 300], "acquire 2 'exclusive'", GRANTED)], &[]);
}

#[test]
fn histories_without_grants_or_in_another_form_are_unknown() {
    for call in
        [(EXCLUSIVE, "['waiting',1,1000,null]"), (EXCLUSIVE, "[1]"), ("cas 1 [1,2]", "info")]
    {
        assert_finds(&Exclusive, &[(0, [0, 1], call.0, call.1)], &["unknown"]);
        assert_finds(&Fenced, &[(0, [0, 1], call.0, call.1)], &["unknown"]);
    }
}

#[test]
fn a_later_token_is_higher_unless_both_holds_are_shared() {
    let write = (2, [5, 6], "write 1 null", "1");
    let after = |first: &'static str, times, second| {
        [write, (0, [0, 100], first, FIRST.3), (1, times, SHARED, second)]
    };
    let (equal, lower) = ("['granted',2,1000,5]", "['granted',2,1000,4]");
    assert_finds(&Fenced, &after(SHARED, [200, 300], equal), &[]);
    assert_finds(&Fenced, &after(EXCLUSIVE, [200, 300], equal), &["token went back"]);
    assert_finds(&Fenced, &after(SHARED, [200, 300], lower), &["token went back"]);
    assert_finds(&Fenced, &after(EXCLUSIVE, [50, 300], lower), &[]);
}

#[test]
fn a_sleeping_holder_loses_an_update_unless_it_is_refused() {
    let run = |late_write| {
        [
            FIRST,
            (0, [110, 120], "read 1 null", "0"),
            (1, [1_200, 1_210], EXCLUSIVE, GRANTED),
            (1, [1_220, 1_230], "read 1 null", "0"),
            (1, [1_240, 1_250], "write 1 null", "1"),
            (0, [1_500, 1_510], "write 1 null", late_write),
        ]
    };
    let refused = assert_finds(&Fenced, &run("'stale token'"), &[]);
    assert!(refused.details[0].contains("refused for a stale token: 1"), "{refused:?}");
    let witness = assert_finds(&Fenced, &run("1"), &["lost update"]).witness.unwrap();
    let cause = "  the lease of A ended at 1.00 s, but the store accepted F with its old token 5;";
    assert_eq!((witness.operations.len(), &*witness.argument()[0]), (6, cause));
}

#[test]
fn the_counterexample_has_both_ends_of_the_overlap() {
    let calls =
        [FIRST, (1, [200, 300], EXCLUSIVE, GRANTED), (1, [420, 430], "release 1 null", "info")];
    let finding = assert_finds(&Exclusive, &calls, &["two holders"]);
    assert!(finding.summary.contains("for 120 ms"), "{}", finding.summary);
    let words = finding.witness.unwrap().words.join(" ");
    assert!(words.contains("at 0.300 s, and holds it until 0.420 s"), "{words}");
}
