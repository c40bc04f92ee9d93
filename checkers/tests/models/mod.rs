//! Sets, counters, id generators, locks, semaphores and transactions, compared with an oracle that
//! tries every order: each algorithm by itself, the search alone, and the whole decision procedure.

mod locks;
mod numbers;
mod overlapping_holds;
mod semaphores;
mod sets;
mod transactions;

use crate::objects::{In, Object, Out, SMALL, Shape, check_hints, compare, random_history};
use crate::oracle_report::report_counts;
use locks::{Fenced, Locks};
use numbers::{Counters, Ids};
use semaphores::Semaphores;
use sets::Sets;
use transactions::Transactions;
use tribunal_checkers::{Applied, Budget, Model, Ruling, decide};
use tribunal_history::Seed;
use tribunal_sampling::sample;

/// Number of histories for each model in the default run.
const COUNT: u64 = 20_000;

/// Compares a model with the oracle. Also requires that 30 to 94 % of the histories are valid, and
/// that each algorithm decides at least the percentage given in `least`.
fn judge<O: Object>(name: &str, object: &O, count: u64, least: &[u64]) {
    let four = Shape { clients: 4, crash_every: 3, ..SMALL };
    let false_ones = Shape { lie_every: 1, clients: 2, operations: 9, crash_every: 20 };
    let counts = compare(name, object, &[SMALL, false_ones, four], count);
    let valid = counts.valid * 100 / count;
    report_counts(&format!("{name}, all together"), count, counts.valid, count - counts.valid);
    for (algorithm, decided, invalid) in &counts.decided {
        report_counts(&format!("{name}, {algorithm} alone"), count, decided - invalid, *invalid);
    }
    assert!((30..=94).contains(&valid), "{valid} % of {name} are valid");
    for ((algorithm, decided, invalid), least) in counts.decided.iter().zip(least) {
        assert!(decided * 100 / count >= *least, "{algorithm} decides {decided} of {name}");
        assert!(*least == 0 || *invalid * 80 > count, "{algorithm} refutes {invalid} of {name}");
    }
}

const ELEMENTS: Sets = Sets { elements: 2, unique: false, removes: true, reads: false };
const GROWING: Sets = Sets { elements: 5, unique: true, removes: false, reads: true };

fn compare_sets(count: u64) {
    judge("elements", &ELEMENTS, count, &[15, 0]);
    let one = Sets { elements: 6, unique: true, ..ELEMENTS };
    judge("unique elements", &one, count, &[60, 0]);
    judge("growing sets", &GROWING, count, &[0, 60]);
    judge("sets", &Sets { removes: true, elements: 3, ..GROWING }, count, &[0, 5]);
}

fn compare_counters(count: u64) {
    judge("units", &Counters(&[1]), count, &[95, 0]);
    judge("negative steps", &Counters(&[-3]), count, &[50, 0]);
    judge("any deltas", &Counters(&[1, 2, -1, 0]), count, &[0, 0]);
}

fn compare_locks(count: u64) {
    judge("mutex", &Locks { limit: 1, refused_every: 0 }, count, &[90]);
    judge("mutex that refuses", &Locks { limit: 1, refused_every: 2 }, count, &[10]);
    judge("reentrant mutex", &Locks { limit: 2, refused_every: 0 }, count, &[90]);
    judge("reentrant that refuses", &Locks { limit: 2, refused_every: 3 }, count, &[10]);
    judge("fenced lock", &Fenced { refused_every: 0 }, count, &[90]);
    judge("fenced that refuses", &Fenced { refused_every: 2 }, count, &[10]);
}

fn compare_semaphores(count: u64) {
    judge("one permit", &Semaphores { permits: 1, most: 1, refused_every: 0 }, count, &[80]);
    judge("two permits", &Semaphores { permits: 2, most: 1, refused_every: 0 }, count, &[80]);
    judge("several at once", &Semaphores { permits: 3, most: 2, refused_every: 0 }, count, &[60]);
    judge("that refuses", &Semaphores { permits: 2, most: 1, refused_every: 2 }, count, &[5]);
}

fn compare_ids(count: u64) {
    judge("ids", &Ids, count, &[100]);
}

fn compare_transactions(count: u64) {
    judge("transactions on two keys", &Transactions { keys: 2 }, count, &[]);
    judge("transactions on five keys", &Transactions { keys: 5 }, count, &[]);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_sets_agree_with_brute_force() {
    compare_sets(sample(COUNT));
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_counters_agree_with_brute_force() {
    compare_counters(sample(COUNT));
}

#[test]
fn ids_agree_with_brute_force() {
    compare_ids(sample(COUNT));
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_locks_agree_with_brute_force() {
    compare_locks(sample(COUNT));
}

#[test]
fn semaphores_agree_with_brute_force() {
    compare_semaphores(sample(COUNT));
}

#[test]
fn transactions_agree_with_brute_force() {
    compare_transactions(sample(COUNT));
}

/// Comparisons with the oracle on a million histories each, which `scripts/measure/oracles` runs.
mod a_million {
    use super::*;

    const MANY: u64 = 1_000_000;

    #[test]
    #[ignore = "minutes in release mode"]
    fn sets_agree_with_brute_force() {
        compare_sets(MANY);
    }

    #[test]
    #[ignore = "minutes in release mode"]
    fn counters_agree_with_brute_force() {
        compare_counters(MANY);
    }

    #[test]
    #[ignore = "minutes in release mode"]
    fn ids_agree_with_brute_force() {
        compare_ids(MANY);
    }

    #[test]
    #[ignore = "minutes in release mode"]
    fn locks_agree_with_brute_force() {
        compare_locks(MANY);
    }

    #[test]
    #[ignore = "minutes in release mode"]
    fn semaphores_agree_with_brute_force() {
        compare_semaphores(MANY);
    }

    #[test]
    #[ignore = "minutes in release mode"]
    fn transactions_agree_with_brute_force() {
        compare_transactions(MANY);
    }
}

/// Judges random histories as a whole and part by part. The decision on the whole history must have
/// the sums of the parts' states and of their [`Applied`] counts, and the maximum of their memory.
fn parts_add_up<O: Object>(name: &str, object: &O) -> Applied {
    let (model, mut sum) = (object.model(), Applied::default());
    for number in 0..2_000 {
        let mut random = Seed(9).child_at(name, number).random();
        let shape = Shape { operations: 12, clients: 4, lie_every: 4, ..SMALL };
        let operations = random_history(object, &mut random, shape);
        let parts = model.parts(&operations);
        let whole = decide(&model, &operations, &Budget::DEFAULT);
        if parts.len() < 2
            || whole.decided_by != "search"
            || !matches!(whole.ruling, Ruling::Legal(_))
        {
            continue;
        }
        let (mut applied, mut states, mut bytes) = (Applied::default(), 0, 0);
        for part in parts {
            let part: Vec<_> = part.iter().map(|at| operations[*at].clone()).collect();
            let part = decide(&model, &part, &Budget::DEFAULT);
            states += part.cost.states;
            bytes = part.cost.bytes.max(bytes);
            add(&mut applied, &part.applied);
            applied.why_kept = applied.why_kept.or(part.applied.why_kept);
        }
        add(&mut sum, &applied);
        assert_eq!((whole.applied, whole.cost.states, whole.cost.bytes), (applied, states, bytes));
    }
    sum
}

fn add(sum: &mut Applied, more: &Applied) {
    sum.pure += more.pure;
    sum.unobserved += more.unobserved;
    sum.bounded += more.bounded;
    sum.kept += more.kept;
}

#[test]
fn costs_of_parts_add_up() {
    let sets = parts_add_up("parts of sets", &ELEMENTS);
    let transactions = parts_add_up("parts of transactions", &Transactions { keys: 5 });
    for applied in [&sets, &transactions] {
        assert!(applied.pure > 50 && applied.kept > 50, "{applied:?}");
    }
    assert!(sets.unobserved + transactions.unobserved > 100, "{sets:?} {transactions:?}");
}

/// Distinct inputs and outputs of 60 random operations on the object.
fn inputs_and_outputs<O: Object>(object: &O) -> (Vec<In<O>>, Vec<Out<O>>) {
    let mut random = Seed(3).child("words").random();
    let (mut inputs, mut outputs) = (Vec::new(), Vec::new());
    let mut state = object.init();
    for number in 0..60 {
        let input = object.ask(&mut random, number as u32 % 3, number % 6);
        if let Some(output) = object.answer(&mut random, &state, &input) {
            state = object.admits(&state, &input, Some(&output)).unwrap_or(state);
            if !outputs.contains(&output) {
                outputs.push(output);
            }
        }
        if !inputs.contains(&input) {
            inputs.push(input);
        }
    }
    (inputs, outputs)
}

#[test]
fn hints_agree_with_steps() {
    fn check<O: Object>(object: &O) {
        let (inputs, outputs) = inputs_and_outputs(object);
        check_hints(&object.model(), &inputs, &outputs, 200);
    }
    check(&Sets { elements: 3, removes: true, ..GROWING });
    check(&Counters(&[1, 2, -1, 0]));
    check(&Ids);
    check(&Locks { limit: 1, refused_every: 1 });
    check(&Locks { limit: 3, refused_every: 1 });
    check(&Fenced { refused_every: 1 });
    check(&Semaphores { permits: 3, most: 2, refused_every: 1 });
    check(&Transactions { keys: 2 });
}
