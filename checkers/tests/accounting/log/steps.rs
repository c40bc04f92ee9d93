//! Aborts, commits within transactions, `assign` in a run, and sends in flight.

use tribunal_checkers::judge_of;
use tribunal_history::{Object, Promise};

use crate::accounting::script::{history, judge, lines};

/// Anomaly, or else the verdict, of the checker of runs.
fn result(script: &str) -> String {
    let checker = judge_of(Object::Log, Promise::NothingLost).unwrap();
    let found = judge(&*checker, history(&lines(script)));
    if found.anomaly.is_empty() { found.verdict.to_string() } else { found.anomaly }
}

const FIRST: &str = "0 invoke send@7 5\n0 ok send@7 [0 5]\n";

fn after_first(function: &str, steps: &str, outcome: &str, log: &str) -> String {
    result(&format!(
        "{FIRST}1 invoke {function} {steps}\n1 {outcome} {function} {steps}\n\
         2 invoke poll@7\n2 ok poll@7 [[0 5] {log}]"
    ))
}

#[test]
fn the_messages_of_an_abort_must_not_show() {
    let steps = "[[send 7 6] [wait 20] [abort]]";
    assert_eq!(after_first("txn", steps, "fail", ""), "valid");
    assert_eq!(after_first("txn", steps, "fail", "[1 6]"), "aborted read");
    assert_eq!(after_first("txn", steps, "ok", "[1 6]"), "unknown", "the client ignored it");
}

#[test]
fn sends_in_flight_keep_their_order_but_are_not_atomic() {
    let steps = "[[send 7 6] [send 7 8]]";
    assert_eq!(after_first("send-many", steps, "info", "[1 8]"), "valid");
    assert_eq!(after_first("txn", steps, "info", "[1 8]"), "lost write");
    assert_eq!(after_first("send-many", steps, "ok", "[1 8]"), "lost write");
    assert_eq!(
        after_first("send-many", steps, "info", "[1 8] [2 6]"),
        "internal nonmonotonic send"
    );
}

#[test]
fn the_commit_of_a_transaction_counts_unless_it_failed() {
    let listed = |outcome: &str| {
        let steps = "[[commit [[7 1]]]]";
        result(&format!(
            "{FIRST}0 invoke send@7 6\n0 ok send@7 [1 6]\n0 invoke poll@7\n0 ok poll@7 [[0 5] [1 6]]\n\
             1 invoke txn {steps}\n1 {outcome} txn {steps}\n\
             2 invoke committed [7]\n2 ok committed [[7 1]]"
        ))
    };
    assert_eq!(["ok", "info", "fail"].map(listed), ["valid", "valid", "committed offset ahead"]);
}

#[test]
fn only_a_member_of_the_group_may_poll_a_message_again() {
    let twice = |function: &str| {
        let poll = "1 invoke poll\n1 ok poll [[7 [[0 5]]]]\n";
        result(&format!("{FIRST}1 invoke {function} [7]\n1 ok {function} [7]\n{poll}{poll}"))
    };
    assert_eq!(["subscribe", "assign"].map(twice), ["valid", "nonmonotonic poll"]);
}

#[test]
fn an_abort_of_unknown_outcome_must_not_show_either() {
    let steps = "[[send 7 6] [abort]]";
    assert_eq!(after_first("txn", steps, "info", ""), "valid");
    assert_eq!(after_first("txn", steps, "info", "[1 6]"), "aborted read");
}

#[test]
fn an_offset_of_a_send_in_flight_is_an_acknowledgement() {
    let script = format!(
        "{FIRST}1 invoke send-many [[send 7 6] [send 7 8]]\n1 info send-many [[send 7 [1 6]]]\n\
         2 invoke poll@7\n2 ok poll@7 [[0 5] [2 8]]"
    );
    assert_eq!(result(&script), "lost write");
}

#[test]
fn the_group_must_get_the_messages_of_an_abort_again() {
    let after_abort = |polled: &str| {
        result(&format!(
            "{FIRST}0 invoke send@7 6\n0 ok send@7 [1 6]\n\
             1 invoke txn [[poll] [abort]]\n1 fail txn [[poll [[7 [[0 5]]]]]]\n\
             1 invoke poll\n1 ok poll [[7 {polled}]]\n2 invoke poll@7\n2 ok poll@7 [[0 5] [1 6]]"
        ))
    };
    assert_eq!(["[[0 5] [1 6]]", "[[1 6]]"].map(after_abort), ["valid", "group skip"]);
}

#[test]
fn listed_offsets_prove_the_messages_of_their_transaction() {
    let with_list = |listed: &str| {
        let steps = "[[send 7 [2 9]] [commit [[7 1]]]]";
        result(&format!(
            "{FIRST}0 invoke send@7 6\n0 ok send@7 [1 6]\n\
             1 invoke txn [[send 7 9] [commit [[7 1]]]]\n1 info txn {steps}\n\
             0 invoke send@7 8\n0 ok send@7 [3 8]\n\
             2 invoke committed [7]\n2 ok committed {listed}\n\
             2 invoke poll@7\n2 ok poll@7 [[0 5] [1 6] [3 8]]"
        ))
    };
    assert_eq!(["[]", "[[7 1]]"].map(with_list), ["valid", "lost write"]);
}

#[test]
fn the_result_names_a_part_that_never_succeeded() {
    let script = format!(
        "{FIRST}1 invoke assign [7]\n1 fail assign [7]\n2 invoke poll@7\n2 ok poll@7 [[0 5]]"
    );
    let checker = judge_of(Object::Log, Promise::NothingLost).unwrap();
    let details = judge(&*checker, history(&lines(&script))).details;
    assert!(details.contains(&"not judged: `assign`, which never succeeded".into()), "{details:?}");
}
