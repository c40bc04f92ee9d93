//! Every history of up to four operations on two values, compared with the oracle.

use tribunal_checkers::{Fifo, Lifo, Priority, Unordered};

use crate::containers::Tested;
use crate::containers::object::{Answer, Ask, Plain};
use crate::containers::single_algorithm::{Tally, check};

/// All kinds of operations, each with an answer; `None` for a crashed operation.
fn kinds() -> Vec<(Ask, Option<Answer>)> {
    let mut kinds = vec![(Ask::Take, None)];
    for value in [1, 2] {
        kinds.push((Ask::Put(value), Some(Answer::Done)));
        kinds.push((Ask::Take, Some(Answer::Got(Some(value)))));
        kinds.push((Ask::Peek, Some(Answer::Got(Some(value)))));
    }
    kinds.push((Ask::Put(1), None));
    kinds.push((Ask::Take, Some(Answer::Got(None))));
    kinds
}

/// All ways in which `count` operations that begin in order can overlap, as pairs of beginning and
/// end.
fn overlaps(count: usize) -> Vec<Vec<(u64, u64)>> {
    let mut found = Vec::new();
    let mut open = vec![(vec![(0, 0); count], 0_usize, 0_u64)];
    while let Some((windows, begun, time)) = open.pop() {
        if time == 2 * count as u64 {
            found.push(windows);
            continue;
        }
        if begun < count {
            let mut next = windows.clone();
            next[begun].0 = 2 * time + 1;
            open.push((next, begun + 1, time + 1));
        }
        for index in (0..begun).filter(|index| windows[*index].1 == 0) {
            let mut next = windows.clone();
            next[index].1 = 2 * time + 1;
            open.push((next, begun, time + 1));
        }
    }
    found
}

/// Judges histories of `count` operations, with all overlaps, and with every `stride`-th choice of
/// their kinds.
fn judge_all<D: Tested>(count: usize, stride: usize) -> Tally {
    let (kinds, mut tally) = (kinds(), Tally::default());
    for windows in overlaps(count) {
        for number in (0..kinds.len().pow(count as u32)).step_by(stride) {
            let operation = |(place, (begin, end)): (usize, &(u64, u64))| {
                let choice = number / kinds.len().pow(place as u32) % kinds.len();
                let (ask, answer) = kinds[choice].clone();
                let end = if answer.is_some() { *end } else { u64::MAX };
                Plain { ask, answer, begin: *begin, end }
            };
            let history: Vec<Plain> = windows.iter().enumerate().map(operation).collect();
            check::<D>(&history, &mut tally);
        }
    }
    tally
}

fn check_small_histories<D: Tested>(name: &str, stride: usize) {
    for count in 1..=3 {
        judge_all::<D>(count, 1);
    }
    let tally = judge_all::<D>(4, stride);
    tally.print(&format!("every {name} of four operations"));
    let (count, decided) = (105 * 9_u64.pow(4) / stride as u64, tally.legal + tally.impossible);
    assert!(decided > count / 3 && tally.legal > count / 30, "{tally:?}");
    assert!(tally.conflicts.keys().all(|operations| *operations <= 6), "{tally:?}");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_small_histories_agree_with_the_oracle() {
    // The stride is coprime to the number of kinds, so that every kind occurs in every place.
    const STRIDE: usize = 7;
    check_small_histories::<Fifo>("seventh queue", STRIDE);
    check_small_histories::<Lifo>("seventh stack", STRIDE);
    check_small_histories::<Priority>("seventh priority queue", STRIDE);
    check_small_histories::<Unordered>("seventh bag", STRIDE);
}

/// Long version, which leaves out no history.
#[test]
#[ignore = "every history of four operations; a minute in release mode"]
fn all_small_histories_agree_with_the_oracle() {
    check_small_histories::<Fifo>("queue", 1);
    check_small_histories::<Lifo>("stack", 1);
    check_small_histories::<Priority>("priority queue", 1);
    check_small_histories::<Unordered>("bag", 1);
}
