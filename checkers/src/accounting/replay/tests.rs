//! Each replay accepts true evidence and refutes false evidence.

use tribunal_history::{Call, Value, Values};

use super::bank::Books;
use super::counter::{BoundedRead, Bounds, FinalSum};
use super::queue::Deliveries;
use super::set::{Contents, FinalContents};
use crate::accounting::money::Money;
use crate::timed_history::{TimedCall, record};

/// Calls and values of operations that do not overlap. Each is its text and its result.
fn sequence(operations: &[(&str, &str)]) -> (Vec<Call>, Values) {
    let timed = (0..).zip(operations).map(|(number, (operation, result))| {
        (number, [10 * u64::from(number), 10 * u64::from(number) + 5], *operation, *result)
    });
    let history = record(&timed.collect::<Vec<TimedCall<'_>>>()).history;
    (history.calls(), history.values().clone())
}

const READ: &str = "read 0 null";

#[test]
fn a_final_read_needs_sources_and_every_acknowledged_add() {
    let replays = |outcome, read, sources: &[u32], sightings: &[(u32, u32)]| {
        let (calls, values) = sequence(&[("add 0 1", "1"), ("add 0 2", outcome), (READ, read)]);
        let (sources, sightings) = (sources.to_vec(), sightings.to_vec());
        FinalContents { read: 2, sources, sightings }.replay(&calls, &values).is_ok()
    };
    assert!(replays("info", "[2,1]", &[1, 0], &[(2, 1)]));
    assert!(!replays("fail rejected", "[2,1]", &[1, 0], &[(2, 1)]));
    assert!(!replays("info", "[2,1]", &[0, 0], &[(2, 1)]));
    assert!(!replays("info", "[2]", &[1], &[(2, 0)]));
    assert!(!replays("2", "[1]", &[0], &[(2, 0)]));
}

#[test]
fn a_set_keeps_its_elements_through_all_reads() {
    let replays = |reads: [&str; 2], of_reads: &[u32], linearizable| {
        let add = ("add 0 1", "1");
        let (calls, values) = sequence(&[add, add, (READ, reads[0]), (READ, reads[1])]);
        let contents = Contents { of_adds: vec![0, 0], of_reads: of_reads.to_vec() };
        contents.replay(&calls, &values, linearizable).is_ok()
    };
    assert!(replays(["[1]", "[1]"], &[0, 0], true));
    assert!(replays(["[]", "[1]"], &[0], false));
    assert!(!replays(["[]", "[1]"], &[0], true));
    assert!(!replays(["[1]", "[]"], &[0], false));
    assert!(!replays(["[1]", "[1,1]"], &[0, 0, 0], false));
    assert!(!replays(["[1]", "[1,1]"], &[0, 0, 1], false));
}

#[test]
fn each_delivery_needs_an_earlier_enqueue() {
    let (put, take) = (("enqueue 0 1", "1"), ("dequeue 0 null", "1"));
    let (calls, values) = sequence(&[put, take, put, take]);
    let replays = |sources: [u32; 2], loses, duplicates| {
        Deliveries { sources: sources.to_vec(), loses, duplicates }.replay(&calls, &values).is_ok()
    };
    assert!(replays([0, 2], false, false) && replays([0, 0], true, true));
    assert!(!replays([2, 0], true, true));
    assert!(!replays([0, 0], true, false) && !replays([0, 0], false, true));
}

#[test]
fn a_counter_is_replayed_with_all_its_adds() {
    let counter = |read| sequence(&[("add 0 5", "5"), ("add 0 -2", "info"), (READ, read)]);
    let is_bounded = |read, acknowledged: &[u32], certain| {
        let (calls, values) = counter(read);
        let reads = vec![BoundedRead { read: 2, certain }];
        Bounds { acknowledged: acknowledged.to_vec(), reads }.replay(&calls, &values).is_ok()
    };
    assert!(is_bounded("3", &[0], 1) && is_bounded("5", &[0], 1));
    assert!(!is_bounded("2", &[0], 1) && !is_bounded("6", &[0], 1));
    assert!(!is_bounded("0", &[0], 0) && !is_bounded("0", &[], 0));
    let is_sum = |read, applied: &[u32]| {
        let (calls, values) = counter(read);
        FinalSum::new(&calls, &values).unwrap().replay(&calls[2], applied).is_ok()
    };
    assert!(is_sum("5", &[]) && is_sum("3", &[1]));
    assert!(!is_sum("3", &[]) && !is_sum("1", &[1, 1]) && !is_sum("10", &[0]));
}

#[test]
fn every_read_of_a_bank_must_fit_the_books() {
    let replays = |read| {
        let (calls, values) = sequence(&[(READ, "[[0,9],[1,1]]"), (READ, read)]);
        let mut accounts = [0, 1].map(|it| values.find(&Value::Int(it)).unwrap()).to_vec();
        accounts.sort_unstable();
        let books = Books { accounts, total: Money::whole(10), allows_debts: false };
        books.replay(&calls, &values).is_ok()
    };
    assert!(replays("[[1,10]]"));
    for wrong in ["[[1,9]]", "[[2,10]]", "[[1,5],[1,5]]", "[[0,11],[1,-1]]", "[[0,10],[1,null]]"] {
        assert!(!replays(wrong), "{wrong}");
    }
}
