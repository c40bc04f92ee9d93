use tribunal_history::{Random, ValueId};

use super::*;
use crate::Attempt;
use crate::linearizability::near_linear::numbered::attempt;
use crate::linearizability::near_linear::oracle::{
    Counts, Shape, Store, compare, compare_many, every_history, parts_keep_an_order,
};
use crate::models::chain::Chain;

fn value(number: u64) -> ValueId {
    ValueId::small(number as u32).unwrap()
}

/// A log whose messages are unique, or a log with only `values` different messages.
struct Logs {
    values: Option<u64>,
}

impl Store for Logs {
    type Model = Log;

    fn model(&self) -> &Log {
        &Log
    }

    fn random_input(&self, random: &mut Random, state: &Chain<Entry>, number: u64) -> LogInput {
        if random.chance(1, 2) {
            return LogInput::Send(value(
                self.values.map_or(number, |values| random.below(values)),
            ));
        }
        let most = random.chance(1, 2).then(|| random.below(4));
        LogInput::Poll { from: random.below(state.len() as u64 + 2), most }
    }

    fn answer(&self, _: &mut Random, state: &Chain<Entry>, input: &LogInput) -> LogOutput {
        let LogInput::Poll { from, most } = *input else {
            return LogOutput::At(state.len() as u64);
        };
        let mut entries: Vec<Entry> = state.back_from(state.len()).copied().collect();
        entries.reverse();
        let most = most.unwrap_or(u64::MAX) as usize;
        LogOutput::Entries(entries.into_iter().skip(from as usize).take(most).collect())
    }

    /// Sometimes changes an answer: a message is missing, replaced or added, or an offset is wrong.
    fn corrupt_answers(&self, random: &mut Random, history: &mut [Operation]) {
        let count = history.len() as u64;
        let operation = &mut history[random.below(count) as usize];
        match &mut operation.output {
            Some(LogOutput::At(offset)) if random.chance(1, 4) => {
                *offset = (*offset + random.below(3)).saturating_sub(1);
            }
            Some(LogOutput::Entries(entries)) => {
                let mut changed = entries.to_vec();
                match random.below(10) {
                    0 => drop(changed.pop()),
                    1 => changed.push((changed.len() as u64, value(random.below(count)))),
                    2 if !changed.is_empty() => changed[0].1 = value(random.below(count)),
                    3 if random.chance(1, 4) && !changed.is_empty() => drop(changed.remove(0)),
                    _ => {}
                }
                *entries = changed.into();
            }
            _ => {}
        }
    }
}

fn compare_random(name: &str, count: u64, (shape, values): (Shape, Option<u64>)) {
    let counts = compare_many(name, &Logs { values }, attempt, (count, shape));
    assert!(counts.assert_useful(91) <= 8, "{counts:?}");
}

const SMALL: Shape = Shape { operations: 9, clients: 4, crash_every: 4, lie_every: 10 };

const WIDE: Shape = Shape { operations: 11, clients: 6, crash_every: 12, lie_every: 8 };

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_random_logs_agree_with_the_oracle() {
    compare_random("logs", 8_000, (SMALL, None));
    compare_random("wide logs", 8_000, (WIDE, None));
    compare_random("logs of few values", 4_000, (SMALL, Some(3)));
}

/// Run this test when the algorithm changes.
#[test]
#[ignore = "minutes in release mode"]
fn a_million_random_logs_agree_with_the_oracle() {
    compare_random("many logs", 400_000, (SMALL, None));
    compare_random("many wide logs", 400_000, (WIDE, None));
    compare_random("many logs of few values", 200_000, (SMALL, Some(3)));
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_every_log_of_three_operations_is_judged_correctly() {
    let mut kinds = Vec::new();
    for number in [1, 2] {
        let send = LogInput::Send(value(number));
        kinds.push((send, None));
        kinds.extend((0..3).map(|offset| (send, Some(LogOutput::At(offset)))));
    }
    let (a, b) = ((0, value(1)), (1, value(2)));
    let shown: [(u64, Option<u64>, &[Entry]); 11] = [
        (0, None, &[]),
        (0, None, &[a]),
        (0, None, &[(0, value(2))]),
        (0, None, &[a, b]),
        (0, Some(1), &[a]),
        (0, Some(1), &[]),
        (0, Some(2), &[a]),
        (1, None, &[]),
        (1, None, &[b]),
        (1, None, &[(1, value(1))]),
        (0, None, &[b]),
    ];
    for (from, most, entries) in shown {
        let entries = LogOutput::Entries(entries.into());
        kinds.push((LogInput::Poll { from, most }, Some(entries)));
    }
    let mut counts = Counts::default();
    every_history(&kinds, 3, &mut |history| compare(&Log, attempt, history, &mut counts));
    assert_eq!(counts.histories, 15 * 19 * 19 * 19);
    assert!(counts.applied * 100 > counts.histories * 85, "{counts:?}");
    assert!(counts.impossible < counts.applied * 98 / 100, "{counts:?}");
    assert!(counts.largest <= 4, "{counts:?}");
}

/// Two crashed sends have the same message; only the earlier one can have the first offset.
#[test]
fn a_crashed_send_gets_an_offset_assigned_after_it_began() {
    let send = |number: u64, at: Option<u64>, call: usize, begin: u64| Interval {
        input: LogInput::Send(value(number)),
        output: at.map(LogOutput::At),
        begin,
        end: at.map_or(crate::NEVER, |_| begin + 2),
        call,
    };
    let entries = [(0, value(1)), (1, value(2)), (2, value(1)), (3, value(3))];
    let mut operations = vec![
        send(1, None, 0, 1),
        send(2, Some(1), 1, 5),
        send(1, None, 2, 21),
        send(3, Some(3), 3, 31),
    ];
    operations.push(Interval {
        input: LogInput::Poll { from: 0, most: None },
        output: Some(LogOutput::Entries(entries.into())),
        begin: 41,
        end: 43,
        call: 4,
    });
    match attempt(&Log, &operations) {
        Attempt::Legal(order) => assert_eq!(order, [0, 1, 2, 3, 4]),
        Attempt::Inapplicable(obstacle) => panic!("{obstacle:?}"),
        _ => panic!("the history has a legal order"),
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_an_accepted_reduction_of_a_log_keeps_a_legal_order() {
    let part = |random: &mut Random, history: &[Operation]| {
        let Ok(offsets) = Changes::of(&Log, history) else { return Vec::new() };
        let some: Vec<usize> = (0..history.len()).filter(|_| random.chance(1, 3)).collect();
        let kept: Vec<u64> = (0..4).filter(|_| random.chance(1, 3)).collect();
        if random.chance(1, 4) {
            return some.first().map(|first| history[*first].clone()).into_iter().collect();
        }
        let mut conflict = offsets.forms(&some, &kept).0;
        conflict.retain(|_| !random.chance(1, 12));
        for operation in &mut conflict {
            if random.chance(1, 20) {
                operation.weaken();
            }
        }
        conflict
    };
    parts_keep_an_order("log parts", &Logs { values: None }, WIDE, &part);
    let crashed = Shape { crash_every: 2, ..WIDE };
    parts_keep_an_order("log parts of few values", &Logs { values: Some(2) }, crashed, &part);
}
