//! Each anomaly of a history has a finding, so that one which a claim allows hides no other.

use tribunal_checkers::{Inference, IsolationLevel};
use tribunal_history::Verdict;

use crate::isolation::golden::log;
use crate::isolation::{checker, findings, level, record};

/// Anomalies of lists, each with the steps of up to four transactions on the keys `x` and `y`. A
/// fifth transaction fails.
const PATTERNS: [(&str, [&str; 5]); 12] = [
    ("garbage-read", ["[r x [9]]", "", "", "", ""]),
    ("G1a", ["[r x [1]]", "", "", "", "[append x 1]"]),
    ("G1b", ["[append x 1] [append x 2]", "[r x [1]]", "", "", ""]),
    ("incompatible-order", ["[append x 1]", "[append x 2]", "[r x [1]]", "[r x [2]]", ""]),
    ("future-read", ["[r x [1]] [append x 1]", "", "", "", ""]),
    ("internal", ["[append x 1] [r x []]", "", "", "", ""]),
    ("lost-update", ["[r x []] [append x 1]", "[r x []] [append x 2]", "[r x [1 2]]", "", ""]),
    (
        "G0",
        [
            "[append x 1] [append y 1]",
            "[append x 2] [append y 2]",
            "[r x [1 2]]",
            "[r y [2 1]]",
            "",
        ],
    ),
    ("G1c", ["[append x 1] [r y [1]]", "[append y 1] [r x [1]]", "", "", ""]),
    ("G-single", ["[append x 1] [append y 1]", "[r x [1]] [r y []]", "", "", ""]),
    (
        "G-nonadjacent",
        ["[append x 1]", "[append y 1]", "[r x [1]] [r y []]", "[r x []] [r y [1]]", ""],
    ),
    ("G2-item", ["[r x []] [append y 1]", "[r y []] [append x 1]", "", "", ""]),
];

fn names(has_lists: bool, level: IsolationLevel, promises: &str, script: &str) -> Vec<String> {
    let checker = checker(has_lists, level).inferring(Inference::named(promises).unwrap());
    let found = findings(checker, &record(&log(script)));
    assert!(found.iter().all(|it| it.verdict == Verdict::Invalid && it.witness.is_some()));
    found.into_iter().map(|finding| finding.anomaly).collect()
}

/// Anomalies of transactions that have the steps of all these patterns, each on its own keys.
fn of_patterns(patterns: &[[&str; 5]]) -> Vec<String> {
    let line = |txn: usize| {
        let steps = |(number, pattern): (usize, &[&str; 5])| {
            pattern[txn]
                .replace(" x ", &format!(" 1{number} "))
                .replace(" y ", &format!(" 2{number} "))
        };
        let steps: Vec<String> = patterns.iter().enumerate().map(steps).collect();
        format!("{txn} {} [r 0 []] {}\n", if txn == 4 { "fail" } else { "ok" }, steps.join(" "))
    };
    names(
        true,
        IsolationLevel::SERIALIZABLE,
        "initial-state",
        &(0..5).map(line).collect::<String>(),
    )
}

#[test]
fn one_anomaly_has_one_finding() {
    for (name, pattern) in PATTERNS {
        assert_eq!(of_patterns(&[pattern]), [name]);
    }
}

#[test]
fn two_anomalies_of_the_same_transactions_are_both_found() {
    for (one, first) in PATTERNS {
        for (other, second) in PATTERNS {
            let found = of_patterns(&[first, second]);
            let has = |name: &str| found.iter().any(|it| it == name);
            assert!(has(one) && has(other), "{one} and {other}: {found:?}");
        }
    }
}

#[test]
fn levels_that_hold_for_one_independent_key_say_so() {
    let log = "0 :invoke :txn [7 [[r 1 nil]]]\n0 :ok :txn [7 [[r 1 [1]]]]\n\
               0 :invoke :txn [7 [[append 1 1]]]\n0 :fail :txn [7 [[append 1 1]]]\n";
    let found = findings(checker(true, IsolationLevel::READ_COMMITTED), &record(log));
    let line =
        "strongest levels that hold: strong-read-uncommitted, for this independent key alone";
    assert!(found[0].details.iter().any(|it| it == line), "{:?}", found[0].details);
}

#[test]
fn a_cycle_that_needs_real_time_is_found_beside_others() {
    let script = "0 ok [append 1 1]\n1 ok [append 2 1]\nthen\n0 ok [r 1 []]\n2 ok [r 2 []]\n";
    let found = names(true, IsolationLevel::STRICT_SERIALIZABLE, "initial-state", script);
    assert_eq!(found[..2], ["G-single-process", "G-single-realtime"]);
}

#[test]
fn a_cycle_of_overwrites_hides_no_fractured_read() {
    let script = "0 ok [append 1 1] [append 2 1]\n1 ok [append 1 2] [append 2 2] [append 3 2]\n\
                  2 ok [r 1 [1 2]] [r 2 [2 1]] [r 3 []]\n";
    assert_eq!(names(true, level("read-atomic"), "initial-state", script), ["G0", "G-single"]);
}

#[test]
fn a_lost_update_hides_no_stale_read_of_its_register() {
    let script = "0 ok [r 1 nil] [w 1 1]\n1 ok [r 1 nil] [w 1 2]\nthen\n\
                  0 ok [w 1 3]\nthen\n0 ok [w 1 4]\nthen\n2 ok [r 1 3]\n";
    let found = names(false, IsolationLevel::STRICT_SERIALIZABLE, "initial-state", script);
    assert_eq!(found, ["lost-update", "G-single-realtime"]);
}

#[test]
fn versions_without_an_order_hide_no_cycle_on_other_keys() {
    let script = "0 ok [w 1 1] [w 2 1] [r 3 1]\n1 ok [w 3 1] [r 2 1]\nthen\n0 ok [r 1 nil]\n";
    let found = names(false, IsolationLevel::READ_COMMITTED, "linearizable-keys", script);
    assert_eq!(found, ["cyclic-versions", "G1c"]);
}
