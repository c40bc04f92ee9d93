//! `check` of files that are longer than `--window`.

use std::fmt::Write as _;

use serde_json::Value;

use crate::ended::Ended;
use crate::support::Tribunal;

/// Log of `rounds` writes, each with a read. `key` gives the key of a round, `read` the value that
/// it reads. Round n writes n.
fn log(rounds: u32, key: fn(u32) -> u32, read: fn(u32) -> u32) -> String {
    let mut log = String::new();
    for round in 1..=rounds {
        let (key, read) = (key(round), read(round));
        writeln!(log, "0 :invoke :write [{key} {round}]\n0 :ok :write [{key} {round}]").unwrap();
        writeln!(log, "1 :invoke :read [{key} nil]\n1 :ok :read [{key} {read}]").unwrap();
    }
    log
}

fn check(history: &str, flags: &str) -> Ended {
    let tribunal = Tribunal::new();
    let file = tribunal.file("history.log", history);
    let flags: Vec<&str> = flags.split(' ').collect();
    tribunal.call(&[&["check", file.to_str().unwrap()], &flags[..]].concat())
}

#[test]
fn a_valid_file_counts_its_dropped_operations() {
    let ended = check(&log(1_000, |it| it % 3, |it| it), "--window 100 --format json").exits(0);
    let result: Value = serde_json::from_str(&ended.stdout).unwrap();
    assert_eq!(result["operations"], 2_000);
    assert_eq!(result["findings"][0]["cost"]["operations"], 2_000);
    ended.prints("operations were legal and were dropped").prints("inferred from its functions");
    check(&log(1_000, |_| 0, |it| it), "--window 100").exits(0).prints("found in 2,000 operations");
}

#[test]
fn both_names_of_a_register_drop_operations() {
    for model in ["register", "cas-register"] {
        let flags = format!("--window 100 --model {model}");
        check(&log(1_000, |_| 0, |it| it), &flags).exits(0).prints("were dropped");
    }
}

#[test]
fn a_stale_read_is_found_wherever_it_is() {
    let at_the_end = log(1_000, |_| 0, |it| it - u32::from(it == 1_000));
    check(&at_the_end, "--window 100").exits(1).prints("stale read").prints("line 4,000");
    let of_a_dropped_value = log(1_000, |_| 0, |it| if it == 990 { 1 } else { it });
    check(&of_a_dropped_value, "--window 100").exits(1).prints("overwritten long before");
}

#[test]
fn the_reading_ends_after_a_violation() {
    let history = log(1_000, |_| 0, |it| it - u32::from(it == 300)) + "0 :ok :write [0 1]\n";
    check(&history, "--window 100 --format json").exits(1).prints("ended at a violation");
    check(&history, "--window 0").exits(65).prints("line 4001");
}

#[test]
fn a_guess_still_does_not_decide() {
    let history = "1 :invoke :read [0 nil]\n1 :ok :read [0 5000]\n".to_owned();
    let history = history + &log(1_000, |_| 0, |it| it);
    check(&history, "--window 100").exits(2).prints("--initial 5000");
    check(&history, "--window 100 --initial 5000").exits(0).prints("were dropped");
}

#[test]
fn a_value_that_only_the_answer_names_is_no_violation() {
    let round = |it| {
        format!("0 :invoke :write nil\n1 :invoke :read nil\n1 :ok :read {it}\n0 :ok :write {it}\n")
    };
    check(&(1..100).map(round).collect::<String>(), "--window 5").exits(0);
}

#[test]
fn finished_keys_are_dropped_and_must_not_return() {
    let flags = "--window 100 --keys-finish --model sequential-per-key";
    let history = log(1_000, |it| it / 5, |it| it);
    assert!(!check(&history, flags).exits(0).stderr.contains("dropped"));
    let flags = "--window 100 --keys-finish";
    check(&history, flags).exits(0).prints("note: 1,9");
    let history = history + "1 :invoke :read [0 nil]\n1 :ok :read [0 4]\n";
    check(&history, flags).exits(65).prints("key 0 is used again after --keys-finish");
    check(&history, "--window 100").exits(0);
}

#[test]
fn too_many_transactions_end_the_reading_early() {
    let write = |it| format!("0 :invoke :txn [[:w 1 {it}]]\n0 :ok :txn [[:w 1 {it}]]\n");
    let history = (1..10_000).map(write).collect::<String>() + "0 :ok :txn []\n";
    let flags = "--window 1000 --memory 1 --consistency-model serializable";
    check(&history, flags).exits(2).prints("already need more than --memory");
}

/// Transactions that each append to one list and read the one before. A list gets five elements.
/// Round `stale` misses the last one.
fn lists(rounds: u32, stale: u32) -> String {
    let round = |round: u32| {
        let (key, element) = (round / 5 + 1, round % 5);
        let seen = match (key, round == stale) {
            (1, _) => "[]",
            (_, true) => "[0 1 2 3]",
            (_, false) => "[0 1 2 3 4]",
        };
        let steps = |seen| format!("[[:append {key} {element}] [:r {} {seen}]]", key - 1);
        format!("0 :invoke :txn {}\n0 :ok :txn {}\n", steps("nil"), steps(seen))
    };
    (0..rounds).map(round).collect()
}

#[test]
fn transactions_on_finished_lists_are_dropped() {
    let flags = "--window 500 --keys-finish --memory 1 --consistency-model serializable";
    check(&lists(10_000, u32::MAX), flags).exits(0).prints("were dropped").prints("10,000");
    check(&lists(10_000, 9_991), flags).exits(1).prints("G-single");
    let again = lists(10_000, u32::MAX) + "0 :invoke :txn [[:r 1 nil]]\n0 :ok :txn [[:r 1 []]]\n";
    check(&again, flags).exits(65).prints("key 1 is used again after --keys-finish");
}

#[test]
fn independent_transactions_are_dropped_with_their_keys() {
    let round = |it: u32| {
        let (key, before) =
            (it / 5, if it.is_multiple_of(5) { "nil".into() } else { (it - 1).to_string() });
        let value = |read: &str| format!("[{key} [[:r :x {read}] [:w :x {it}]]]");
        format!("0 :invoke :txn {}\n0 :ok :txn {}\n", value("nil"), value(&before))
    };
    let flags = "--window 100 --keys-finish --keyed --consistency-model serializable";
    check(&(0..1_000).map(round).collect::<String>(), flags).exits(0).prints("were dropped");
}

#[test]
fn only_a_lasting_anomaly_ends_the_reading() {
    let flags = "--window 100 --keys-finish --consistency-model serializable";
    check(&lists(500, 11), flags).exits(1).prints("G-single");
    let read = "1 :invoke :txn [[:r :x nil]]\n1 :ok :txn [[:r :x [1]]]\n".to_owned();
    let append = "2 :invoke :txn [[:append :x 1]]\n2 :ok :txn [[:append :x 1]]\n";
    check(&(read + &lists(500, u32::MAX) + append), &format!("{flags} --initial nil")).exits(0);
}

#[test]
fn no_level_is_said_to_hold_without_the_end_of_the_file() {
    let (history, level) = (lists(500, 11), "--consistency-model serializable");
    let whole = check(&history, level);
    whole.exits(1).prints("levels that hold: read-atomic, strong-read-committed");
    let early = check(&history, &format!("{level} --window 100 --keys-finish"));
    early.exits(1).prints("levels that hold: not known");
    let cut = check(&(history + "0 :invoke :txn [[:r"), level);
    cut.exits(1).prints("levels that hold: not known");
}

/// Forty operations in which `N` is their number.
fn repeated(function: &str, argument: &str, (end, result): (&str, &str)) -> String {
    let lines = format!("0 :invoke :{function} {argument}\n0 :{end} :{function} {result}\n");
    (1..=40).map(|number| lines.replace('N', &number.to_string())).collect()
}

#[test]
fn parts_have_the_verdict_of_the_whole_file() {
    let write = |value, end| repeated("write", value, (end, value));
    let read = |end| repeated("read", "[0 nil]", end);
    let append = |steps, end| repeated("txn", steps, (end, steps));
    for (history, flags, code) in [
        (write("[0 N]", "fail") + &read(("ok", "[0 nil]")), "--keyed", 2),
        (read(("fail", "nil")) + &write("[0 N]", "ok"), "--keyed", 2),
        (read(("ok", "[0 nil]")) + &write("[0 N]", "ok") + &read(("fail", "nil")), "", 0),
        (read(("ok", "[0 nil]")) + &write("[0 N]", "ok"), "", 0),
        (write("[0 N]", "ok") + &read(("ok", "[0 40]")), "", 0),
        (write("N", "ok") + &write("[N 1]", "ok"), "", 0),
        (write("aN", "ok") + &repeated("append", "bN", ("ok", "bN")), "", 0),
        (
            append("[[:append N 1]]", "ok") + &append("[[:append 10N 1]]", "fail"),
            "--keys-finish",
            0,
        ),
    ] {
        for window in [0, 7, 16] {
            check(&history, format!("--window {window} {flags}").trim_end()).exits(code);
        }
    }
}
