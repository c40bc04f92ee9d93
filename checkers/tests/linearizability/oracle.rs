//! The checker for linearizability, compared with an oracle that tries every order, on many small
//! random histories of registers and maps.

use tribunal_checkers::Linearizable;
use tribunal_history::{Seed, Verdict};
use tribunal_sampling::sample;

use crate::oracle_report::report_counts;
use crate::rig::{Shape, brute_verdict, judge, random_history, show};

/// Compares the checker with the oracle on `count` random histories.
fn compare(name: &str, count: u64, shapes: &[Shape], checker: &Linearizable) {
    let mut valid = 0;
    for number in 0..count {
        let mut random = Seed(1).child_at(name, number).random();
        let mut shape = shapes[number as usize % shapes.len()];
        shape.operations = random.between(3, shape.operations);
        let history = random_history(&mut random, shape);
        let (expected, finding) = (brute_verdict(&history), judge(checker, &history));
        assert_eq!(finding.verdict, expected, "history {number} of {name}\n{}", show(&history));
        valid += u64::from(expected == Verdict::Valid);
    }
    report_counts(&format!("{name}, from the history to the finding"), count, valid, count - valid);
    let share = valid * 100 / count;
    assert!(
        (30..=85).contains(&share),
        "{share} % of {name} are valid: the generator does not test enough"
    );
}

fn registers_with_repeated_values_agree_with_the_oracle(count: u64) {
    compare("registers with repeated values", count, &[Shape::SMALL], &Linearizable::register());
}

fn registers_with_unique_values_agree_with_the_oracle(count: u64) {
    let shape = Shape { unique: true, ..Shape::SMALL };
    let crashed = Shape { info_every: 2, ..shape };
    let name = "registers with unique values";
    compare(name, count, &[shape, crashed], &Linearizable::register());
}

fn maps_agree_with_the_oracle(count: u64) {
    let shape = Shape { map: true, ..Shape::SMALL };
    let unique = Shape { unique: true, ..shape };
    compare("keys of maps", count, &[shape, unique], &Linearizable::kv());
}

mod default_run {
    const HISTORY_COUNT: u64 = 60_000;

    #[test]
    #[ignore = "slow; .ci/slow-tests runs it"]
    fn slow_test_registers_with_repeated_values_agree_with_the_oracle() {
        super::registers_with_repeated_values_agree_with_the_oracle(super::sample(HISTORY_COUNT));
    }

    #[test]
    fn registers_with_unique_values_agree_with_the_oracle() {
        super::registers_with_unique_values_agree_with_the_oracle(super::sample(HISTORY_COUNT));
    }

    #[test]
    #[ignore = "slow; .ci/slow-tests runs it"]
    fn slow_test_maps_agree_with_the_oracle() {
        super::maps_agree_with_the_oracle(super::sample(HISTORY_COUNT));
    }
}

/// Comparisons with the oracle on a million histories each, which `scripts/measure/oracles` runs.
mod a_million {
    const HISTORY_COUNT: u64 = 1_000_000;

    #[test]
    #[ignore = "a minute in release mode"]
    fn registers_with_repeated_values_agree_with_the_oracle() {
        super::registers_with_repeated_values_agree_with_the_oracle(HISTORY_COUNT);
    }

    #[test]
    #[ignore = "a minute in release mode"]
    fn registers_with_unique_values_agree_with_the_oracle() {
        super::registers_with_unique_values_agree_with_the_oracle(HISTORY_COUNT);
    }

    #[test]
    #[ignore = "a minute in release mode"]
    fn maps_agree_with_the_oracle() {
        super::maps_agree_with_the_oracle(HISTORY_COUNT);
    }
}
