//! Random histories of a store with weak isolation, judged by the checker and by other means.

use tribunal_checkers::{Inference, IsolationLevel};
use tribunal_history::{Seed, Verdict};

use crate::isolation::oracle::{LEVELS, Level, Oracle, Promises, Rule};
use crate::isolation::samples::sample;
use crate::isolation::store::{End, Mode, Shape, Txn, record, run};
use crate::isolation::{checker, finding, level};
use crate::oracle_report::report_counts;

/// Compares the verdicts on `count` histories of up to `most` transactions.
fn compare(has_lists: bool, (count, most): (u64, u64), levels: &[Level], promises: Promises) {
    let model = if has_lists { "list-append" } else { "rw-register" };
    let samples = (0..count).map(|number| sample(has_lists, number, most));
    compare_samples((model, has_lists), samples, levels, promises);
}

/// Compares the verdicts on these histories. `model` names them in the report.
pub(crate) fn compare_samples(
    (model, has_lists): (&str, bool),
    samples: impl Iterator<Item = Vec<Txn>>,
    levels: &[Level],
    promises: Promises,
) {
    let (mut count, mut counts) = (0, vec![[0; 2]; levels.len()]);
    let inference = Inference::named(promises.name()).unwrap();
    for (number, txns) in samples.enumerate() {
        count += 1;
        let record = record(&txns, has_lists);
        for (&(name, rule, order), counts) in levels.iter().zip(&mut counts) {
            let expected = match Oracle::new(&txns, has_lists, (rule, order), promises).accepts() {
                false => Verdict::Invalid,
                true if txns.iter().any(|txn| txn.end == End::Ok) => Verdict::Valid,
                true => Verdict::Unknown,
            };
            let found = finding(checker(has_lists, level(name)).inferring(inference), &record);
            assert_eq!(found.verdict, expected, "{name}, {number}: {}\n{txns:?}", found.summary);
            counts[0] += u64::from(expected == Verdict::Valid);
            counts[1] += u64::from(expected == Verdict::Invalid);
        }
    }
    for ((name, ..), [valid, invalid]) in levels.iter().zip(counts) {
        report_counts(&format!("{model}, {name}, {}", promises.name()), count, valid, invalid);
        assert!(valid > count / 4 && invalid > count / 50, "{name}: {valid} and {invalid}");
    }
}

fn compare_with_promises(count: u64) {
    for promises in [Promises::WritesFollowReads, Promises::Sequential, Promises::Linearizable] {
        compare(false, (count, 5), &LEVELS[1..], promises);
    }
}

/// Longer histories make the search take assumptions back.
fn compare_longer(count: u64) {
    let is_searched = |(_, rule, _): &Level| *rule >= Rule::UpdateAtomic;
    let levels: Vec<Level> = LEVELS.into_iter().filter(is_searched).collect();
    compare(false, (count, 9), &levels, Promises::None);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_lists_agree_with_the_oracle() {
    compare(true, (tribunal_sampling::sample(2_000), 6), &LEVELS, Promises::None);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_registers_agree_with_the_oracle() {
    compare(false, (tribunal_sampling::sample(2_000), 6), &LEVELS, Promises::None);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_longer_histories_of_registers_agree_with_the_oracle() {
    compare_longer(200);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_promises_about_keys_agree_with_the_oracle() {
    compare_with_promises(300);
}

#[test]
#[ignore = "takes minutes; see scripts/measure/oracles"]
fn many_transactions_on_lists_agree_with_the_oracle() {
    compare(true, (260_000, 6), &LEVELS, Promises::None);
}

#[test]
#[ignore = "takes minutes; see scripts/measure/oracles"]
fn many_transactions_on_registers_agree_with_the_oracle() {
    compare(false, (260_000, 6), &LEVELS, Promises::None);
}

#[test]
#[ignore = "takes minutes; see scripts/measure/oracles"]
fn many_promises_about_keys_agree_with_the_oracle() {
    compare_with_promises(20_000);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_long_histories_have_the_level_of_their_store_only() {
    for (number, mode) in (0..).zip(Mode::ALL) {
        for has_lists in [true, false] {
            let shape = Shape {
                mode,
                has_lists,
                transactions: tribunal_sampling::sample(3_000),
                clients: 10,
                keys: 5,
            };
            let record = record(&run(shape, &mut Seed(number).random()), has_lists);
            let promise = mode.promise().map(level);
            for asked in IsolationLevel::with_names() {
                let found = finding(checker(has_lists, asked), &record);
                let context = format!("{shape:?} at {asked}: {}", found.summary);
                assert_ne!(found.verdict, Verdict::Unknown, "{context}");
                if promise.is_some_and(|promise| promise.implies(asked)) {
                    assert_eq!(found.verdict, Verdict::Valid, "{context}");
                } else if asked == IsolationLevel::STRICT_SERIALIZABLE {
                    assert_eq!(found.verdict, Verdict::Invalid, "{context}");
                }
            }
        }
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_true_promises_about_keys_refute_nothing() {
    let inference = Inference::named("wfr-keys,sequential-keys,linearizable-keys").unwrap();
    for number in 0..200 {
        let shape =
            Shape { mode: Mode::Serial, has_lists: false, transactions: 60, clients: 5, keys: 3 };
        let record = record(&run(shape, &mut Seed(number).random()), false);
        for asked in IsolationLevel::with_names() {
            let found = finding(checker(false, asked).inferring(inference), &record);
            assert_eq!(found.verdict, Verdict::Valid, "{number} at {asked}: {found:#?}");
        }
    }
}

#[test]
fn cycles_from_promises_about_keys_are_verified() {
    let inference = Inference::named("sequential-keys,linearizable-keys").unwrap();
    let mut refuted = 0;
    for number in 0..800 {
        let mode = Mode::ALL[number as usize % Mode::ALL.len()];
        let shape = Shape { mode, has_lists: false, transactions: 12, clients: 4, keys: 2 };
        let record = record(&run(shape, &mut Seed(number).random()), false);
        let plain = checker(false, IsolationLevel::SNAPSHOT_ISOLATION);
        let [without, with] = [plain, plain.inferring(inference)].map(|it| finding(it, &record));
        assert!(!with.is_defect() && with.verdict >= without.verdict, "{number}: {with:#?}");
        refuted += usize::from(with.verdict != without.verdict);
    }
    assert!(refuted > 20, "{refuted}");
}
