//! Relations between the verdicts on two levels, and on two similar histories.

use tribunal_checkers::{Checker, IsolationLevel};
use tribunal_history::Verdict;

use crate::isolation::samples::sample;
use crate::isolation::store::{End, Txn, record};
use crate::isolation::{checker, findings};

/// Verdict and anomalies at every level.
fn results(txns: &[Txn], has_lists: bool) -> Vec<(Verdict, Vec<String>)> {
    let record = record(txns, has_lists);
    let result = |level: IsolationLevel| {
        let checker = checker(has_lists, level);
        let found = findings(checker, &record);
        let invalid = found.iter().filter(|finding| finding.verdict == Verdict::Invalid);
        let mut names: Vec<String> = invalid.map(|finding| finding.anomaly.clone()).collect();
        assert!(names.iter().all(|name| checker.anomalies().contains(&name.as_str())));
        names.sort_unstable();
        (found[0].verdict, names)
    };
    IsolationLevel::with_names().map(result).collect()
}

/// The history with a failed copy of one transaction, in a new process and at the same time.
fn with_failure(txns: &[Txn], copied: usize) -> Vec<Txn> {
    let later =
        |txn: &Txn| Txn { invoked: 2 * txn.invoked, completed: 2 * txn.completed, ..txn.clone() };
    let mut txns: Vec<Txn> = txns.iter().map(later).collect();
    let Txn { invoked, completed, steps, .. } = txns[copied].clone();
    let (invoked, completed) = (invoked + 1, completed + 1);
    txns.push(Txn { process: 1_000, invoked, completed, steps, end: End::Fail });
    txns
}

/// The history in which a transaction has an unknown outcome. Its process goes on as a new one.
fn with_unknown(txns: &[Txn], changed: usize) -> Vec<Txn> {
    let mut txns = txns.to_vec();
    let process = txns[changed].process;
    txns[changed].end = End::Info;
    for txn in txns[changed + 1..].iter_mut().filter(|txn| txn.process == process) {
        txn.process = 1_000;
    }
    txns
}

fn check_relations(count: u64) {
    let (mut valid, mut invalid) = (0, 0);
    for number in 0..count {
        let has_lists = number / 8 % 2 == 0;
        let txns = sample(has_lists, number, 12);
        let chosen = (number / 16) as usize % txns.len();
        let before = results(&txns, has_lists);
        let verdicts = || IsolationLevel::with_names().zip(before.iter().map(|it| it.0));
        for (stronger, _) in verdicts().filter(|(_, verdict)| *verdict == Verdict::Valid) {
            let mut weaker = verdicts().filter(|(level, _)| stronger.implies(*level));
            assert!(weaker.all(|(_, it)| it == Verdict::Valid), "{stronger}: {txns:?}");
        }
        assert_eq!(results(&with_failure(&txns, chosen), has_lists), before, "{chosen}: {txns:?}");
        let after = results(&with_unknown(&txns, chosen), has_lists);
        for ((level, before), (after, _)) in verdicts().zip(after) {
            let is_worse = before == Verdict::Valid && after == Verdict::Invalid;
            assert!(!is_worse, "{level}, {chosen}: {txns:?}");
            valid += u64::from(before == Verdict::Valid);
            invalid += u64::from(before == Verdict::Invalid);
        }
    }
    assert!(valid > 2 * count && invalid > 2 * count, "{valid} and {invalid}");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_weaker_levels_failures_and_timeouts_refute_nothing() {
    check_relations(300);
}

#[test]
#[ignore = "takes minutes; see scripts/measure/oracles"]
fn many_weaker_levels_failures_and_timeouts_refute_nothing() {
    check_relations(20_000);
}
