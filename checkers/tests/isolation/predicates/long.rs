//! Histories with predicates that are too long for the oracle. Their tables give the verdicts.

use tribunal_checkers::{Budget, Checker};
use tribunal_history::{Seed, Verdict};

use super::{End, Isolation, Statement, Txn, has_cases, judged, log, run, swap_times};
use crate::isolation::{checker, level, record};

const COUNT: usize = 2_000;

fn assert_valid_at_linear_cost(txns: &[Txn], name: &str) {
    let found = judged(txns, name).remove(0);
    assert_eq!(found.verdict, Verdict::Valid, "{name}: {found:#?}");
    assert!(found.cost.states < 100 * txns.len() as u64, "{name}: {:?}", found.cost);
}

/// Transactions at the middle of a long history, on keys of their own.
fn planted(steps: &[&str]) -> String {
    let log = log(&run(Isolation::Serial, (COUNT, 50), &mut Seed(3).random()));
    let mut lines: Vec<String> = log.lines().map(|line| format!("{line}\n")).collect();
    let events =
        |(process, it)| format!("{process} :invoke :txn [{it}]\n{process} :ok :txn [{it}]\n");
    lines.splice(COUNT..COUNT, (COUNT..).zip(steps).map(events));
    lines.concat()
}

#[test]
fn the_search_is_linear_even_if_keys_stay() {
    for lasting in [50, COUNT] {
        let table = |isolation| run(isolation, (COUNT, lasting), &mut Seed(1).random());
        for name in ["causal", "snapshot-isolation", "strong-snapshot-isolation"] {
            assert_valid_at_linear_cost(&table(Isolation::Snapshots), name);
        }
        assert_valid_at_linear_cost(&table(Isolation::Serial), "strict-serializable");
    }
}

#[test]
fn old_snapshots_violate_only_real_time() {
    let random = &mut Seed(2).random();
    let mut txns = run(Isolation::Snapshots, (COUNT, 50), random);
    for txn in &mut txns {
        if txn.statements.iter().all(|it| matches!(it, Statement::Select(..))) {
            let lag = random.below(300) as usize;
            (txn.invoked, txn.completed) = (txn.invoked + lag, txn.completed + lag);
        }
    }
    assert_valid_at_linear_cost(&txns, "snapshot-isolation");
    assert_eq!(judged(&txns, "strong-snapshot-isolation")[0].verdict, Verdict::Invalid);
}

#[test]
fn an_unknown_outcome_may_commit_long_after_its_call() {
    let mut txns = run(Isolation::Snapshots, (COUNT, 50), &mut Seed(4).random());
    for txn in txns.iter_mut().filter(|txn| txn.end == End::Info) {
        txn.invoked = txn.invoked.saturating_sub(200);
        txn.completed = txn.invoked + 1;
    }
    assert_valid_at_linear_cost(&txns, "strong-snapshot-isolation");
}

#[test]
fn misleading_times_refute_no_correct_table() {
    let tables =
        [(Isolation::Snapshots, "snapshot-isolation"), (Isolation::Serial, "serializable")];
    for seed in 0..100 {
        for (isolation, name) in tables {
            let random = &mut Seed(seed).random();
            let mut txns = run(isolation, (40, 40), random);
            swap_times(&mut txns, random);
            assert_eq!(judged(&txns, name)[0].verdict, Verdict::Valid, "{seed}, {name}");
        }
    }
}

#[test]
fn a_planted_phantom_has_a_short_witness() {
    // The reader misses row 901, although it is after the insert and before the delete.
    let history = record(&planted(&[
        "[insert 901 1] [insert 902 2]",
        "[rp [keys 900 910] [[902 2]]]",
        "[delete 901 1] [insert 903 3]",
    ]));
    for name in ["read-atomic", "causal", "snapshot-isolation", "strict-serializable"] {
        let found = crate::isolation::finding(checker(false, level(name)), &history);
        assert_eq!(found.verdict, Verdict::Invalid, "{name}: {found:#?}");
        assert!(found.anomaly == "G-single" && has_cases(&found), "{name}: {found:#?}");
        assert_eq!(found.witness.unwrap().operations.len(), 2, "{name}");
    }
}

#[test]
fn a_long_fork_has_no_schedule_but_is_causal() {
    let history = record(&planted(&[
        "[insert 901 1]",
        "[insert 902 2]",
        "[rp [keys 900 910] [[901 1]]]",
        "[rp [keys 900 910] [[902 2]]]",
        "[delete 901 1] [delete 902 2]",
    ]));
    for (name, verdict) in [("prefix", Verdict::Invalid), ("causal", Verdict::Valid)] {
        assert_eq!(
            crate::isolation::finding(checker(false, level(name)), &history).verdict,
            verdict,
            "{name}"
        );
    }
}

#[test]
fn crashed_deletes_do_not_hide_a_row_that_returns() {
    let rest = "0 ok [insert 0 1]\nthen\n0 ok [rp true []]\nthen\n0 ok [rp true [[0 1]]]\n";
    // With a second write, the search for a schedule gives up, and must leave time for the cases.
    for (has_more, states) in [(false, 100_000), (true, 2_000_000)] {
        let crashed = |it| match has_more {
            true => format!("{it} info [delete 0 nil] [delete {it} nil]\n"),
            false => format!("{it} info [delete 0 nil]\n"),
        };
        let script = (1..=20).map(crashed).collect::<String>() + rest;
        let history = record(&crate::isolation::golden::log(&script));
        for name in ["strict-serializable", "causal"] {
            let found = crate::isolation::finding(checker(false, level(name)), &history);
            assert_eq!(found.verdict, Verdict::Invalid, "{name}: {found:#?}");
            assert!(found.cost.states < states, "{name}: {:?}", found.cost);
        }
    }
}

#[test]
fn too_few_states_leave_the_level_open() {
    let history = record(&planted(&[]));
    let budget = Budget { states: 1, ..Budget::DEFAULT };
    let found = checker(false, level("serializable")).check(&history, &budget).remove(0);
    assert!(found.verdict == Verdict::Unknown && !found.is_defect(), "{found:#?}");
}
