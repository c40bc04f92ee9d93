//! Dropping the past of a history changes no verdict, whichever events follow on other keys.

use tribunal_checkers::{Cut, IsolationLevel};
use tribunal_history::{Amendment, History, Record, Seed, ValueId, Verdict};

use crate::isolation::samples::sample;
use crate::isolation::store::{Mode, Shape, record, run};
use crate::isolation::{checker, finding};
use crate::oracle_report::report_counts;

fn prefix(whole: &History, length: usize) -> Record {
    let mut history = History::new();
    *history.values_mut() = whole.values().clone();
    for event in &whole.events()[..length] {
        history.push(*event).unwrap();
    }
    Record { history, ..Record::default() }
}

fn uses_any(history: &History, from: usize, keys: &[ValueId]) -> bool {
    let values = history.values();
    let mut steps = history.events()[from..].iter().flat_map(|it| values.list(it.value).unwrap());
    steps.any(|step| keys.contains(&values.list(*step).unwrap()[1]))
}

fn without_past(whole: &History, cut: &Cut) -> Record {
    let fate = |position: u32| match cut.is_dropped.get(position as usize) {
        Some(true) => Amendment::Drop,
        _ if cut.opened.contains(&position) => Amendment::Open,
        _ => Amendment::Keep,
    };
    Record { history: whole.amended(fate).0, ..Record::default() }
}

/// Compares the verdicts with and without the past, at every level that the prefix has. Counts the
/// histories without and with a violation.
fn compare(whole: &Record, (recent, length): (usize, usize), counts: &mut [u64; 2]) {
    let prefix = prefix(&whole.history, length);
    let cut = Cut::of(&prefix.history, recent as u32).expect("transactions on lists");
    if cut.keys.is_empty() || uses_any(&whole.history, length, &cut.keys) {
        return;
    }
    let rest = without_past(&whole.history, &cut);
    for level in IsolationLevel::with_names() {
        let is_invalid = |it| finding(checker(true, level), it).verdict == Verdict::Invalid;
        if !is_invalid(&prefix) {
            let expected = is_invalid(whole);
            assert_eq!(is_invalid(&rest), expected, "{level}, {recent} of {length}: {cut:?}");
            counts[usize::from(expected)] += 1;
        }
    }
}

fn compare_short_histories(count: u64) {
    let mut counts = [0; 2];
    for number in 0..count {
        let whole = record(&sample(true, number, 9), true);
        let mut random = Seed(number).child("cut").random();
        let length = random.between(1, whole.history.len() as u64) as usize;
        compare(
            &whole,
            (length - random.below(3).min(length as u64) as usize, length),
            &mut counts,
        );
    }
    assert!(counts[0] > count / 10 && counts[1] > count / 200, "{counts:?}");
    report_counts("list-append after a cut", counts[0] + counts[1], counts[0], counts[1]);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_short_histories_keep_their_verdicts() {
    compare_short_histories(tribunal_sampling::sample(10_000));
}

#[test]
#[ignore = "takes minutes; see scripts/measure/oracles"]
fn many_short_histories_keep_their_verdicts() {
    compare_short_histories(1_000_000);
}

#[test]
fn a_failed_attempt_stays_as_long_as_its_retry() {
    let script =
        "0 fail [append 1 1]\nthen\n0 ok [append 1 1] [append 2 1]\nthen\n0 ok [r 2 [1]]\n";
    let cut = Cut::of(&crate::isolation::record(&crate::isolation::golden::log(script)).history, 4)
        .unwrap();
    assert_eq!(cut.is_dropped, [false; 6]);
}

#[test]
fn most_of_a_long_history_is_past_unless_lists_disagree() {
    for (number, mode) in (0..).zip(Mode::ALL).filter(|(_, mode)| mode.promise().is_some()) {
        let shape = Shape { mode, has_lists: true, transactions: 1_000, clients: 5, keys: 3 };
        let whole = record(&run(shape, &mut Seed(number).random()), true);
        let cut = Cut::of(&prefix(&whole.history, 1_800).history, 1_600).unwrap();
        let dropped = cut.is_dropped.iter().filter(|it| **it).count();
        assert!(dropped > 400, "{mode:?}: {dropped}");
        let mut counts = [0; 2];
        compare(&whole, (1_600, 1_800), &mut counts);
        assert!(counts[0] > 0, "{mode:?}");
    }
}
