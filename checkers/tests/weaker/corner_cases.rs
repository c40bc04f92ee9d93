//! Histories that random tests rarely make.

use std::fmt::Write as _;

use tribunal_checkers::{
    BoundedStaleness, Budget, Checker, Convergence, Pram, Regular, SessionGuarantees,
};
use tribunal_history::reading::{ReadOptions, read};
use tribunal_history::{Finding, Record, Verdict};

/// First finding about operations that follow each other. Each is its process, its outcome, its
/// function, its key and its value; operations are separated by commas.
fn judge(checker: &dyn Checker, operations: &str, budget: &Budget<'_>) -> Finding {
    let mut text = String::new();
    for operation in operations.split(", ") {
        let words: Vec<&str> = operation.split(' ').collect();
        let [process, outcome, function, key, value] = words[..] else { panic!("{operation}") };
        let argument = if function == "read" { "null" } else { value };
        for (kind, value) in [("invoke", argument), (outcome, value)] {
            let fields = format!(r#""type":"{kind}","f":"{function}","key":{key},"value":{value}"#);
            writeln!(text, r#"{{"process":{process},{fields}}}"#).unwrap();
        }
    }
    let history = read(text.as_bytes(), &ReadOptions::default()).unwrap().history;
    checker.check(&Record { history, ..Record::default() }, budget).remove(0)
}

fn verdict(checker: &dyn Checker, operations: &str) -> Verdict {
    judge(checker, operations, &Budget::DEFAULT).verdict
}

#[test]
fn a_crashed_cas_needs_its_expected_value() {
    let history = |expected| {
        format!("0 ok write 1 1, 1 info cas 1 [{expected},8], 2 ok read 1 8, 3 ok read 1 8")
    };
    for checker in [&Regular as &dyn Checker, &Convergence::at_once()] {
        assert_eq!(verdict(checker, &history(1)), Verdict::Valid);
        assert_eq!(verdict(checker, &history(7)), Verdict::Invalid);
    }
}

#[test]
fn a_later_write_does_not_explain_final_reads() {
    let history = "0 ok write 1 1, 1 ok read 1 5, 2 ok read 1 5, 3 info write 1 5";
    assert_eq!(verdict(&Convergence::at_once(), history), Verdict::Invalid);
}

#[test]
fn a_stale_key_does_not_hide_an_unmeasured_one() {
    let history = "0 ok write 1 1, 0 ok write 1 2, 1 ok read 1 1, 0 ok write 2 1, 0 ok write 2 1, \
                   0 ok cas 2 [1,2], 0 ok cas 2 [1,3], 0 ok cas 2 [1,4]";
    assert_eq!(verdict(&BoundedStaleness::measured(), history), Verdict::Unknown);
}

#[test]
fn an_ambiguous_read_does_not_hide_a_violation_of_pram() {
    let history = "0 ok write 1 1, 0 ok write 1 2, 0 ok read 1 2, 1 info write 1 1, 0 ok read 1 1, \
                   2 ok write 2 5, 2 ok read 2 null";
    assert_eq!(verdict(&Pram, history), Verdict::Invalid);
}

#[test]
fn reads_of_many_old_own_writes_need_little_memory() {
    let all = |function| (1..=5_000).map(move |value| format!("0 ok {function} 1 {value}"));
    let history = all("write").chain(all("read")).collect::<Vec<_>>().join(", ");
    let found = judge(&SessionGuarantees, &history, &Budget { bytes: 8 << 20, ..Budget::DEFAULT });
    assert_eq!(found.verdict, Verdict::Invalid, "{}", found.summary);
}
