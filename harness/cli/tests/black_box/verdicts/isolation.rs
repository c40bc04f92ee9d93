//! Verdicts of transactions.

use crate::support::{Ended, Tribunal};

/// Checks a history whose lines are process, type, function and value. A type other than `invoke`
/// that has no invocation before it gets one with the same value.
fn check(lines: &[&str], flags: &str) -> Ended {
    let (mut text, mut invoked) = (String::new(), Vec::new());
    for line in lines {
        let parts: Vec<&str> = line.splitn(4, ' ').collect();
        let [process, kind, function, value] = parts[..] else { panic!("{line}") };
        let event = |kind: &str| {
            format!("{{:process {process}, :type :{kind}, :f :{function}, :value {value}}}\n")
        };
        if !invoked.contains(&process) {
            text += &event("invoke");
            invoked.push(process);
        }
        if kind != "invoke" {
            text += &event(kind);
            invoked.retain(|other| *other != process);
        }
    }
    let tribunal = Tribunal::new();
    let file = tribunal.file("history.edn", &text);
    let command = ["check", file.to_str().expect("UTF-8")];
    tribunal.call(&command.into_iter().chain(flags.split(' ')).collect::<Vec<_>>())
}

#[test]
fn an_early_element_of_a_list_counts_as_seen() {
    let history = [
        "0 ok txn [[:append 7 1] [:append 8 1]]",
        "0 ok txn [[:append 7 2]]",
        "0 ok txn [[:append 7 3]]",
        "1 ok txn [[:r 8 []] [:r 7 [1 2 3]]]",
    ];
    check(&history, "--consistency-model read-committed").exits(0);
    for level in ["read-atomic", "causal"] {
        check(&history, &format!("--consistency-model {level}")).exits(1).prints("read skew");
    }
}

#[test]
fn a_read_against_its_own_transaction_closes_a_cycle() {
    let lists =
        ["0 ok txn [[:append 7 1] [:r 7 [1 2 3]]]", "1 ok txn [[:append 7 2] [:append 7 3]]"];
    let registers = ["0 ok txn [[:w 7 1] [:w 8 1] [:r 7 2]]", "1 ok txn [[:r 8 1] [:w 7 2]]"];
    for history in [lists, registers] {
        check(&history, "--consistency-model read-committed").exits(1).prints("G1c");
    }
}

#[test]
fn promises_about_keys_cover_a_crashed_transaction() {
    let history =
        ["0 ok txn [[:w 7 1]]", "0 info txn [[:w 8 5] [:w 7 2]]", "1 ok txn [[:r 8 5] [:r 7 1]]"];
    check(&history, "--consistency-model serializable").exits(0);
    for promise in ["sequential-keys", "linearizable-keys"] {
        check(&history, &format!("--consistency-model serializable --infer {promise}")).exits(1);
    }
}

#[test]
fn a_dirty_read_does_not_prove_a_commit() {
    let history = [
        "0 ok txn [[:append 7 1] [:append 8 1]]",
        "1 info txn [[:append 7 2] [:append 8 2]]",
        "2 ok txn [[:r 7 [1 2]] [:r 8 [2 1]]]",
    ];
    check(&history, "--consistency-model read-uncommitted").exits(0);
    check(&history, "--consistency-model read-committed").exits(1).prints("G0");
}

#[test]
fn every_anomaly_of_two_transactions_is_reported() {
    let history = [
        "0 ok txn [[:r 7 []] [:append 7 1] [:append 8 1] [:r 9 [1]]]",
        "1 ok txn [[:r 7 []] [:append 7 2] [:append 9 1] [:r 8 [1]]]",
        "2 ok txn [[:append 6 1] [:r 6 []]]",
    ];
    let checked = check(&history, "--consistency-model snapshot-isolation").exits(1);
    checked.prints("G1c, a cycle").prints("(lost-update)").prints("(internal)");
}

#[test]
fn a_valid_result_says_what_the_level_leaves_open() {
    let history = ["0 ok txn [[:append 7 1]]", "1 ok txn [[:r 7 [1]]]"];
    let checked = check(&history, "--consistency-model snapshot-isolation --format json").exits(0);
    checked.prints("not judged: write skew");
}

#[test]
fn independent_transactions_are_judged_apart() {
    let flags = "--model list-append --keyed";
    let mut history = vec![
        "0 ok txn [1 [[:append 7 1]]]",
        "0 ok txn [2 [[:r 7 []] [:append 7 1]]]",
        "1 ok txn [1 [[:r 7 [1]]]]",
    ];
    check(&history, flags).exits(0);
    history.push("1 ok txn [2 [[:r 7 []]]]");
    check(&history, flags).exits(1).prints("stale read").prints("independent key 2");
}

#[test]
fn transactions_may_be_named_read_and_write() {
    let mut history = vec!["0 ok write [[:w 7 1] [:w 8 1]]", "1 ok read [[:r 7 1] [:r 8 1]]"];
    check(&history, "--model rw-register").exits(0);
    history.push("1 ok read [[:r 7 1] [:r 8 nil]]");
    check(&history, "--model rw-register").exits(1).prints("read skew");
}
