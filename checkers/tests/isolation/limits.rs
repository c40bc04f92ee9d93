//! Histories that do not fit the model, budgets, and extreme shapes.

use std::fmt::Write as _;

use tribunal_checkers::{Budget, Checker, IsolationLevel};
use tribunal_history::{Cause, Seed, Verdict};

use crate::isolation::store::{self, Mode, Shape};
use crate::isolation::{checker, finding, record};

const STRICT: IsolationLevel = IsolationLevel::STRICT_SERIALIZABLE;

#[test]
fn an_operation_that_does_not_fit_is_named() {
    let first = |step: &str| format!("0 :invoke :txn [[{step} 1 1]]\n0 :ok :txn [[{step} 1 1]]\n");
    for (has_lists, asked, answered, cause) in [
        (true, "[[append 1 1]]", "[[append 1 1]]", Cause::Argument),
        (false, "[[w 1 1]]", "[[w 1 1]]", Cause::Argument),
        (false, "[[w 2 nil]]", "[[w 2 nil]]", Cause::Argument),
        (false, "[[cas 1 2]]", "[[cas 1 2]]", Cause::Argument),
        (true, "[[w 1 2]]", "[[w 1 2]]", Cause::Argument),
        (true, "7", "7", Cause::Argument),
        (true, "[[r 1 nil]]", "[[r 1 5]]", Cause::Answer),
        (true, "[[r 1 nil]]", "[[r 2 [1]]]", Cause::Answer),
        (false, "[[r 1 nil] [w 1 2]]", "[[r 1 1]]", Cause::Answer),
        (false, "[[w 1 2]]", "[[w 1 3]]", Cause::Answer),
        (false, "[[w 1 2]]", "[[w 1 2] [commit soon]]", Cause::Answer),
    ] {
        let first = first(if has_lists { "append" } else { "w" });
        let record = record(&format!("{first}0 :invoke :txn {asked}\n0 :ok :txn {answered}\n"));
        let found = finding(checker(has_lists, STRICT), &record);
        let misfit = found.misfit.map(|misfit| (misfit.event, misfit.cause));
        assert_eq!((found.verdict, misfit), (Verdict::Unknown, Some((2, cause))), "{asked}");
    }
}

#[test]
fn a_value_of_a_failed_transaction_may_be_written_again() {
    let log = "0 :invoke :txn [[w 1 1]]\n0 :fail :txn [[w 1 1]]\n0 :invoke :txn [[w 1 1]]\n\
               0 :ok :txn [[w 1 1]]\n0 :invoke :txn [[r 1 nil]]\n0 :ok :txn [[r 1 1]]\n";
    assert_eq!(finding(checker(false, STRICT), &record(log)).verdict, Verdict::Valid);
}

#[test]
fn an_exhausted_budget_gives_unknown() {
    let shape =
        Shape { mode: Mode::Serial, has_lists: false, transactions: 2_000, clients: 10, keys: 3 };
    let record = store::record(&store::run(shape, &mut Seed(1).random()), false);
    for (budget, words) in [
        (Budget { states: 1, ..Budget::DEFAULT }, "states were not enough"),
        (Budget { bytes: 100_000, ..Budget::DEFAULT }, "100,000 bytes were not enough"),
        (Budget { stop: &|| true, ..Budget::DEFAULT }, "stopped"),
    ] {
        let found = checker(false, STRICT).check(&record, &budget).remove(0);
        assert_eq!(found.verdict, Verdict::Unknown);
        assert!(found.summary.contains(words) && found.cost.bytes <= budget.bytes, "{found:?}");
    }
}

#[test]
fn a_cycle_through_all_transactions_has_a_short_explanation() {
    let count = 50_000;
    let mut log = String::new();
    for key in 0..count {
        let (next, process) = ((key + 1) % count, key);
        writeln!(log, "{process} :invoke :txn [[r {key} nil] [append {next} 1]]").unwrap();
        writeln!(log, "{process} :ok :txn [[r {key} [1]] [append {next} 1]]").unwrap();
    }
    let record = record(&log);
    let found = finding(checker(true, IsolationLevel::READ_COMMITTED), &record);
    assert_eq!(found.at, record.history.events().last().map(|event| event.time));
    let witness = found.witness.unwrap();
    assert_eq!((&found.anomaly[..], witness.core), ("G1c", count));
    assert!(
        witness.operations.len() <= 40 && witness.words.len() < 80 && witness.cycle().is_empty()
    );
}

#[test]
fn many_readers_and_unread_appends_need_few_edges() {
    let mut log = String::new();
    for number in 0..40_000 {
        let step =
            if number < 20_000 { "[r 1 nil]".to_owned() } else { format!("[append 1 {number}]") };
        writeln!(log, "0 :invoke :txn [{step}]\n0 :ok :txn [{step}]").unwrap();
    }
    for level in [STRICT, IsolationLevel::STRONG_SNAPSHOT_ISOLATION] {
        let found = finding(checker(true, level), &record(&log));
        assert_eq!(found.verdict, Verdict::Valid);
        assert!(found.cost.states < 100_000, "{:?}", found.cost);
    }
}
