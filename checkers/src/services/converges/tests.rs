use super::*;
use crate::timed_history::{TimedCall, anomalies, record_on};

const READ: &str = "read 0 null";

/// Finding for calls of which those of process p go to node p + 1.
fn assert_finds(object: Object, calls: &[TimedCall<'_>], expected: &[&str]) -> Finding {
    let record = record_on(|process| NodeId(process as u16 + 1), calls);
    let mut findings = Converges(object).check(&record, &Budget::DEFAULT);
    assert_eq!(anomalies(&findings), expected, "{findings:#?}");
    findings.remove(0)
}

/// These calls, and then final reads of both nodes with this result.
fn ending<'a>(calls: &[TimedCall<'a>], result: &'a str) -> Vec<TimedCall<'a>> {
    [calls, &[(0, [900, 910], READ, result), (1, [900, 920], READ, result)]].concat()
}

#[test]
fn copies_may_differ_only_until_they_have_settled() {
    let add = (0, [0, 10], "add 0 2", "2");
    let differing = |at| [add, (0, [at, at + 1], READ, "2"), (1, [at, at + 1], READ, "0")];
    assert_finds(Object::PnCounter, &differing(5_009), &["unknown"]);
    assert_finds(Object::PnCounter, &differing(5_010), &["copies differ in the end"]);
    let found = assert_finds(Object::PnCounter, &ending(&differing(100), "2"), &[]);
    assert_eq!(found.summary, "all 2 nodes agreed 910 ms after the last change or fault");
    assert_finds(Object::PnCounter, &ending(&[add], "4"), &["wrong final count"]);
    assert_finds(Object::PnCounter, &[add, (1, [20, 30], READ, "0")], &["unknown"]);
}

#[test]
fn equal_sums_may_lack_adds_until_they_have_settled() {
    let adds = [(0, [0, 10], "add 0 1", "1"), (1, [0, 10], "add 0 1", "1")];
    let read =
        |at| [&adds[..], &[(0, [at, at + 1], READ, "1"), (1, [at, at + 1], READ, "1")]].concat();
    assert_finds(Object::PnCounter, &read(5_009), &["unknown"]);
    assert_finds(Object::PnCounter, &read(5_010), &["wrong final count"]);
}

#[test]
fn a_register_ends_with_one_of_the_last_writes() {
    let writes =
        |begins, outcome| [(0, [0, 10], "write 0 1", "1"), (1, [begins, 30], "write 0 2", outcome)];
    assert_finds(Object::LwwRegister, &ending(&writes(5, "2"), "1"), &[]);
    assert_finds(Object::LwwRegister, &ending(&writes(20, "2"), "2"), &[]);
    assert_finds(Object::LwwRegister, &ending(&writes(20, "2"), "1"), &["lost write"]);
    assert_finds(Object::LwwRegister, &ending(&writes(20, "2"), "null"), &["lost write"]);
    assert_finds(
        Object::LwwRegister,
        &ending(&writes(20, "fail rejected"), "2"),
        &["value from nowhere"],
    );
}

#[test]
fn a_set_keeps_its_adds_and_the_removals_that_saw_them() {
    let add = (0, [0, 10], "add 0 7", "7");
    let removed_after = |seen| [add, (1, [20, 30], READ, seen), (1, [40, 50], "remove 0 7", "7")];
    assert_finds(Object::OrSet, &ending(&[add], "[]"), &["lost element"]);
    assert_finds(Object::OrSet, &ending(&[add], "[7,8]"), &["value from nowhere"]);
    assert_finds(Object::OrSet, &ending(&removed_after("[7]"), "[]"), &[]);
    assert_finds(Object::OrSet, &ending(&removed_after("[7]"), "[7]"), &["lost removal"]);
    assert_finds(Object::OrSet, &ending(&removed_after("[]"), "[7]"), &[]);
    let spread = assert_finds(Object::OrSet, &ending(&[add], "[7]"), &[]).summary;
    assert!(spread.ends_with("after 920 ms at the median, and after 920 ms at most"), "{spread}");
}

#[test]
fn the_argument_names_an_element_in_which_sets_differ() {
    let calls = [(0, [6_000, 6_001], READ, "[7]"), (1, [6_000, 6_001], READ, "[7,8,9]")];
    let found = assert_finds(Object::OrSet, &calls, &["copies differ in the end"]);
    let argument = found.witness.expect("a counterexample").argument().concat();
    assert!(argument.contains("and differ (only B has 8 and 1 more)"), "{argument}");
}
