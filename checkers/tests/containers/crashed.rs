//! Histories with crashed operations, including takes. The default budget must be enough for long
//! histories, and small ones must get the same verdict as from the oracle.

use std::time::{Duration, Instant};

use tribunal_checkers::{
    Budget, Container, Decision, Fifo, Lifo, Priority, Ruling, Unordered, decide,
};
use tribunal_history::{Random, Seed};

use crate::containers::histories::{Shape, random_history};
use crate::containers::object::{Answer, Plain};
use crate::containers::{Tested, intervals, show};
use crate::oracle_report::report_counts;

/// Shape of histories with 1,000 operations, of which 2 % crash.
const LONG: Shape = Shape {
    operations: 1_000,
    clients: 10,
    crash_every: 50,
    takes_crash: true,
    mutations: 0,
    ..Shape::SMALL
};

/// Shapes with many and with few clients; with crashed operations that take effect early, late and
/// almost never; with as many puts as takes, and with more; and with peeks.
const LONG_SHAPES: [Shape; 6] = [
    LONG,
    Shape { clients: 5, effect_every: 60, ..LONG },
    Shape { clients: 5, effect_every: 1_000, ..LONG },
    Shape { clients: 20, effect_every: 60, ..LONG },
    Shape { puts_of_ten: 6, effect_every: 60, ..LONG },
    Shape { peek_every: 10, effect_every: 60, ..LONG },
];

/// Makes a small change after which a long history may still be legal: exchanges the answers of two
/// operations that ended at similar times, removes a take, gives a take the answer *empty*, or ends
/// an operation early.
fn change_a_little(random: &mut Random, history: &mut Vec<Plain>) {
    let mut answered: Vec<usize> = (0..history.len())
        .filter(|index| matches!(history[*index].answer, Some(Answer::Got(Some(_)))))
        .collect();
    answered.sort_by_key(|index| history[*index].end);
    let place = random.below(answered.len() as u64 - 8) as usize;
    let one = answered[place];
    match random.below(6) {
        0..3 => {
            let other = answered[place + 1 + random.below(7) as usize];
            let answer = history[one].answer.clone();
            history[one].answer = std::mem::replace(&mut history[other].answer, answer);
        }
        3 => drop(history.remove(one)),
        4 => history[one].answer = Some(Answer::Got(None)),
        _ => {
            let operation = random.below(history.len() as u64) as usize;
            let Plain { begin, end, .. } = &mut history[operation];
            *end = if *end == u64::MAX { *end } else { *begin + 1 };
        }
    }
}

/// Verdicts on long histories.
#[derive(Default)]
struct Verdicts {
    legal: u64,
    impossible: u64,
    /// Numbers of the undecided histories.
    unknown: Vec<u64>,
    times: Vec<Duration>,
}

/// Judges `count` long histories, every second of which was changed.
fn judge_long<D: Tested>(name: &str, count: u64) -> Verdicts {
    let mut verdicts = Verdicts::default();
    for number in 0..count {
        let mut random = Seed(15).child_at(name, number).random();
        let shape = LONG_SHAPES[(number / 2) as usize % LONG_SHAPES.len()];
        let mut history = random_history(&mut random, D::RULE, shape);
        let changed = number % 2 == 1;
        if changed {
            (0..random.between(1, 3)).for_each(|_| change_a_little(&mut random, &mut history));
        }
        let operations = intervals::<D>(&history);
        let begun = Instant::now();
        match decide(&Container::<D>::new(), &operations, &Budget::DEFAULT).ruling {
            Ruling::Legal(_) => verdicts.legal += 1,
            Ruling::Impossible(_) => {
                assert!(changed, "{name} {number} is legal by construction");
                verdicts.impossible += 1;
            }
            Ruling::Unknown(_) => verdicts.unknown.push(number),
        }
        verdicts.times.push(begun.elapsed());
    }
    verdicts.times.sort_unstable();
    verdicts
}

/// Judges long histories, and asserts that at least 95 % are decided.
fn assert_long_decided<D: Tested>(name: &str, count: u64) {
    let Verdicts { legal, impossible, unknown, times } = judge_long::<D>(name, count);
    let (median, worst) = (times[times.len() / 2], times[times.len() - 1]);
    eprintln!(
        "{name}: {legal} legal, {impossible} impossible, {} unknown {unknown:?}; median {median:?}, \
         worst {worst:?}",
        unknown.len()
    );
    assert!(unknown.len() as u64 * 20 <= count, "{} of {count} {name} unknown", unknown.len());
    assert!(impossible >= count / 10, "{impossible} of {count} {name} are impossible");
}

#[test]
fn long_histories_with_crashed_takes_are_decided() {
    assert_long_decided::<Fifo>("queues", 60);
    assert_long_decided::<Lifo>("stacks", 60);
    assert_long_decided::<Priority>("priority queues", 20);
    assert_long_decided::<Unordered>("bags", 20);
}

/// Run this test with `cargo test --release -p tribunal-checkers --test all -- --ignored
/// --nocapture crashed::speed`.
#[test]
#[ignore = "a thousand histories of a thousand operations of each object; for measuring"]
fn speed() {
    assert_long_decided::<Fifo>("queues", 1_000);
    assert_long_decided::<Lifo>("stacks", 1_000);
    assert_long_decided::<Priority>("priority queues", 1_000);
    assert_long_decided::<Unordered>("bags", 1_000);
}

const CRASHED: Shape =
    Shape { crash_every: 3, takes_crash: true, effect_every: 12, mutations: 3, ..Shape::SMALL };

/// Shapes of small histories in which every third operation crashes: with peeks, without answers
/// *empty*, with more puts than takes, and with repeated values.
const CRASHED_SHAPES: [Shape; 5] = [
    CRASHED,
    Shape { peek_every: 4, ..CRASHED },
    Shape { empties: false, crash_every: 4, ..CRASHED },
    Shape { puts_of_ten: 7, clients: 3, ..CRASHED },
    Shape { unique: false, peek_every: 6, ..CRASHED },
];

/// Asserts that the verdicts on small histories agree with the oracle.
fn compare<D: Tested>(name: &str, count: u64) {
    let (mut legal, mut searched) = (0, 0);
    for number in 0..count {
        let mut random = Seed(16).child_at(name, number).random();
        let shape = CRASHED_SHAPES[number as usize % CRASHED_SHAPES.len()];
        let operations = random.between(4, shape.operations);
        let history = random_history(&mut random, D::RULE, Shape { operations, ..shape });
        let Decision { ruling, decided_by, .. } =
            decide(&Container::<D>::new(), &intervals::<D>(&history), &Budget::DEFAULT);
        let is_legal = match ruling {
            Ruling::Legal(_) => true,
            Ruling::Impossible(_) => false,
            Ruling::Unknown(doubt) => panic!("{doubt:?}:\n{}", show(&history)),
        };
        assert_eq!(is_legal, D::RULE.allows(&history), "{}", show(&history));
        legal += u64::from(is_legal);
        searched += u64::from(decided_by == "search" && shape.unique);
    }
    report_counts(&format!("{name}, every third operation crashed"), count, legal, count - legal);
    assert!((count - legal) * 20 > count, "{legal} of {count} {name} are legal");
    assert!(searched * 200 <= count, "{searched} of {count} {name} of unique values were searched");
}

fn compare_all(count: u64) {
    compare::<Fifo>("queues", count);
    compare::<Lifo>("stacks", count);
    compare::<Priority>("priority queues", count);
    compare::<Unordered>("bags", count);
}

#[test]
fn small_histories_with_crashed_takes_agree_with_the_oracle() {
    compare_all(2_000);
}

/// Long version of the previous test, which `scripts/measure/oracles` runs.
#[test]
#[ignore = "minutes in release mode"]
fn many_histories_with_crashed_takes_agree_with_the_oracle() {
    compare_all(100_000);
}
