//! Oracles for counters and banks, which try every possible sum.

use std::collections::BTreeSet;

use tribunal_history::{History, Value, Verdict};

use super::{Op, OracleResult, count, done, number, ops, subsets};

/// All sums of `base` and any subset of `deltas`.
fn subset_sums(base: i64, deltas: &[i64]) -> BTreeSet<i64> {
    let mut sums = BTreeSet::from([base]);
    for delta in deltas {
        sums.extend(sums.clone().into_iter().map(|sum| sum + delta));
    }
    sums
}

pub(crate) fn counter(history: &History) -> OracleResult {
    let ops = ops(history);
    let mut bad = 0;
    for read in ops.iter().filter(|op| op.is("read") && done(op)) {
        let adds = || ops.iter().filter(|op| op.is("add") && !op.failed());
        let certain = |op: &&Op| done(op) && op.call.completed < read.call.invoked;
        let base = adds().filter(certain).map(|op| number(&op.argument)).sum();
        let open: Vec<i64> = adds()
            .filter(|op| !certain(op) && op.call.invoked < read.call.completed)
            .map(|op| number(&op.argument))
            .collect();
        let sums = subset_sums(base, &open);
        let seen = number(read.result.as_ref().unwrap());
        bad += count(seen < *sums.first().unwrap() || seen > *sums.last().unwrap());
    }
    let verdict = if bad > 0 { Verdict::Invalid } else { Verdict::Valid };
    let anomaly = if bad > 0 { "counter out of bounds" } else { "" };
    (verdict, anomaly, vec![("reads out of bounds", bad)])
}

/// Oracle for a bank with the total 10 and the accounts 0, 1 and 2.
pub(crate) fn bank(history: &History) -> OracleResult {
    let ops = ops(history);
    let names = ["unexpected account", "nil balance", "wrong total", "negative balance"];
    let mut reads: Vec<&Op> = ops.iter().filter(|op| op.is("read") && done(op)).collect();
    reads.sort_by_key(|read| read.call.completed);
    let mut errors = Vec::new();
    for read in &reads {
        let pairs = read.items();
        let pairs: Vec<(&Value, &Value)> =
            pairs.iter().map(|pair| pair.as_pair().unwrap()).collect();
        let wrong = [
            pairs.iter().any(|(account, _)| !(0..3).contains(&number(account))),
            pairs.iter().any(|(_, balance)| balance.is_nil()),
            pairs.iter().map(|(_, balance)| number(balance)).sum::<i64>() != 10,
            pairs.iter().any(|(_, balance)| number(balance) < 0),
        ];
        errors.extend(wrong.iter().position(|wrong| *wrong));
    }
    let figure = |class: usize| errors.iter().filter(|error| **error == class).count() as u64;
    let figures = vec![
        ("reads", reads.len() as u64),
        ("unexpected accounts", figure(0)),
        ("nil balances", figure(1)),
        ("wrong totals", figure(2)),
        ("negative balances", figure(3)),
    ];
    match errors.first() {
        Some(first) => (Verdict::Invalid, names[*first], figures),
        None if reads.is_empty() => (Verdict::Unknown, "", figures),
        None => (Verdict::Valid, "", figures),
    }
}

/// Oracle for a bank whose total and accounts are not given. It tries every set of accounts: any
/// bank of which a read may leave out the empty accounts, and whose balances only transfers change.
pub(crate) fn unknown_bank(history: &History) -> Verdict {
    let ops = ops(history);
    let mut reads: Vec<&Op> = ops.iter().filter(|op| op.is("read") && done(op)).collect();
    reads.sort_by_key(|read| read.call.completed);
    let pairs = |list: &Value| -> Vec<(Value, Value)> {
        let Value::List(items) = list else { panic!("{list}") };
        items.iter().map(|it| it.as_pair().unwrap()).map(|(a, b)| (a.clone(), b.clone())).collect()
    };
    let reads: Vec<_> = reads.iter().map(|read| pairs(read.result.as_ref().unwrap())).collect();
    let Some(first) = reads.first() else { return Verdict::Unknown };
    let transfers = || ops.iter().filter(|op| op.is("transfer") && !op.failed());
    let entries = transfers().flat_map(|transfer| pairs(&transfer.argument));
    let named = entries.filter(|(name, _)| *name != Value::text("amount")).map(|(_, it)| it);
    let certain: BTreeSet<Value> = named.chain(first.iter().map(|it| it.0.clone())).collect();
    let all: BTreeSet<Value> = reads.iter().flatten().map(|it| it.0.clone()).collect();
    let others: Vec<Value> = all.difference(&certain).cloned().collect();
    let total = |read: &[(Value, Value)]| read.iter().map(|it| number(&it.1)).sum::<i64>();
    let explains = |empty: &Vec<Value>| {
        let is_right = |(account, balance): &(Value, Value)| match balance {
            Value::Int(0) => certain.contains(account) || empty.contains(account),
            Value::Int(1..) => certain.contains(account),
            _ => false,
        };
        reads.iter().all(|read| total(read) == total(first) && read.iter().all(is_right))
    };
    let verdicts: BTreeSet<bool> = subsets(&others).map(|empty| explains(&empty)).collect();
    if !verdicts.contains(&true) {
        Verdict::Invalid
    } else if verdicts.contains(&false) || reads.len() == 1 && transfers().count() > 0 {
        Verdict::Unknown
    } else {
        Verdict::Valid
    }
}
