//! Comparison of every reduction with a search through all orders.

use tribunal_history::{Completion, History, Random, Seed, Verdict};
use tribunal_sampling::sample;

use std::collections::BTreeSet;

use super::*;
use crate::linearizability::engine::search;
use crate::linearizability::interval::moment;
use crate::linearizability::operations::Typed;
use crate::models::cell::anomaly::{Anomaly, classify, first_from_nowhere};
use crate::models::cell::normal::normalise;
use crate::models::cell::reductions::{from_write, touched, unit, without_units};
use crate::rig::{Shape, brute_verdict, random_history, show};
use crate::{Cell, CellInput, Datum, Notation};

/// Whether the operations have a legal order; tries every order.
fn has_order(operations: &[Operation], state: &Datum, placed: u32) -> bool {
    let open = || (0..operations.len()).filter(|index| placed & 1 << index == 0);
    let Some(first_end) = open().map(|i| operations[i].end).filter(|end| *end != NEVER).min()
    else {
        return true;
    };
    open().filter(|index| operations[*index].begin <= first_end).any(|index| {
        let Operation { input, output, .. } = &operations[index];
        Cell::kv()
            .step(state, input, output.as_ref())
            .is_ok_and(|next| has_order(operations, &next, placed | 1 << index))
    })
}

fn is_possible(operations: &[Operation]) -> bool {
    has_order(operations, &Datum::NIL, 0)
}

fn intervals(history: &History) -> Vec<Operation> {
    let calls = history.calls();
    let happened =
        |(_, call): &(usize, &tribunal_history::Call)| call.completion != Completion::Fail;
    calls
        .iter()
        .enumerate()
        .filter(happened)
        .map(|(index, call)| {
            let (input, output) = Cell::kv().decode(call, history.values()).unwrap();
            let end = if output.is_some() { moment(call.completed) } else { NEVER };
            Interval { input, output, begin: moment(call.invoked), end, call: index }
        })
        .collect()
}

type Operation = Interval<Cell>;

const SHAPES: [Shape; 5] = [
    Shape::SMALL,
    Shape { unique: true, ..Shape::SMALL },
    Shape { unique: true, info_every: 2, ..Shape::SMALL },
    Shape { map: true, ..Shape::SMALL },
    Shape { map: true, unique: true, info_every: 3, ..Shape::SMALL },
];

/// Runs `test` on `count` random histories, which have each of [`SHAPES`] in turn.
fn each(name: &str, count: u64, mut test: impl FnMut(&mut Random, &History, Vec<Operation>)) {
    for number in 0..count {
        let mut random = Seed(3).child_at(name, number).random();
        let history = random_history(&mut random, SHAPES[number as usize % SHAPES.len()]);
        let operations = intervals(&history);
        test(&mut random, &history, operations);
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_the_normal_form_keeps_every_verdict() {
    let (mut dropped, mut bounded, mut possible) = (0, 0, 0);
    each("normal", sample(40_000), |_, history, operations| {
        let before = is_possible(&operations);
        let mut after = operations;
        let applied = normalise(&mut after);
        assert_eq!(is_possible(&after), before, "{}", show(history));
        dropped += applied.unobserved;
        bounded += applied.bounded;
        possible += u64::from(before);
    });
    assert!(
        dropped > sample(4_000) && bounded > sample(2_000),
        "dropped {dropped}, bounded {bounded}"
    );
    assert!((sample(15_000)..sample(35_000)).contains(&possible), "{possible} are possible");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_reductions_keep_a_possible_history_possible() {
    let mut reduced = 0;
    each("reductions", sample(30_000), |random, history, operations| {
        if !is_possible(&operations) || operations.is_empty() {
            return;
        }
        let appended = operations.iter().any(|o| matches!(o.input, CellInput::Append(_)));
        let calls: Vec<usize> =
            operations.iter().map(|o| o.call).filter(|_| random.chance(1, 2)).collect();
        let pure: Vec<usize> = operations
            .iter()
            .filter(|operation| operation.writes().is_none() && random.chance(1, 2))
            .map(|operation| operation.call)
            .collect();
        let values: BTreeSet<Datum> =
            operations.iter().flat_map(touched).filter(|_| random.chance(1, 3)).cloned().collect();
        let until = operations[random.below(operations.len() as u64) as usize].end;
        let spans = spans(&Typed::new(&Cell::kv(), &operations));
        let mut candidates = vec![
            cut(&spans, until).apply(&operations),
            weakened(&spans, &calls).apply(&operations),
            without(&spans, &pure).apply(&operations),
        ];
        let start = operations[random.below(operations.len() as u64) as usize].call;
        candidates.extend(from_write(&Cell::kv(), &operations, start));
        if !appended {
            let units: Vec<u64> = values.iter().map(unit).collect();
            candidates.push(without_units(&Cell::kv(), &operations, &units));
        }
        for candidate in candidates {
            reduced += operations.len() - candidate.len();
            assert!(is_possible(&candidate), "{}", show(history));
        }
    });
    assert!(reduced > sample(50_000), "{reduced} operations left out in all");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_shrunk_conflict_is_impossible_and_small() {
    let (mut conflicts, mut largest, mut total) = (0, 0, 0);
    each("cores", 20_000, |_, history, operations| {
        let mut normal = operations.clone();
        normalise(&mut normal);
        let Answer::Impossible(stuck) =
            search(&Typed::new(&Cell::kv(), &normal), &Budget::DEFAULT).answer
        else {
            return;
        };
        let until = normal[stuck.blocked.unwrap()].end;
        let conflict = shrink(&Cell::kv(), &operations, (until, 0), &Budget::DEFAULT);
        assert!(conflict.minimal);
        assert!(!is_possible(&conflict.operations), "{}", show(history));
        assert!(conflict.operations.len() <= operations.len());
        for operation in &conflict.operations {
            let original = operations.iter().find(|o| o.call == operation.call).unwrap();
            assert!(operation.is_pending() || operation.end == original.end, "no end is new");
        }
        conflicts += 1;
        total += conflict.operations.len();
        let mut values: Vec<&Datum> =
            operations.iter().filter_map(Interval::value_written).collect();
        let count = values.len();
        values.sort();
        values.dedup();
        let appended = operations.iter().any(|o| matches!(o.input, CellInput::Append(_)));
        if values.len() == count && !appended {
            largest = largest.max(conflict.operations.len());
        }
    });
    assert!(conflicts > 4_000, "{conflicts} conflicts");
    assert!(total <= conflicts * 3, "{total} operations in {conflicts} conflicts");
    assert!(largest <= 6, "{largest} operations in a conflict of unique values");
}

/// Anomaly classes are proofs. So none may apply to a history that has a legal order, even if the
/// whole history is given as the conflict.
#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_possible_history_has_no_anomaly_class() {
    let mut classes = std::collections::BTreeMap::new();
    each("classes", sample(80_000), |_, history, operations| {
        let possible = brute_verdict(history) == Verdict::Valid;
        let anomaly = classify(&operations, &operations);
        if possible {
            assert_eq!(anomaly, Anomaly::Other, "{}", show(history));
            assert_eq!(first_from_nowhere(&operations), None, "{}", show(history));
        } else {
            *classes.entry(anomaly.class()).or_insert(0) += 1;
        }
    });
    assert_eq!(classes.len(), 6, "{classes:?}");
    assert!(classes.values().all(|count| *count > sample(50)), "{classes:?}");
}
