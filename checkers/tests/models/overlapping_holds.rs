//! Fenced locks whose clients have operations that overlap or touch, so that the search decides.

use tribunal_checkers::FencedOutput::{Done, Token};
use tribunal_checkers::LockInput::{Acquire, Release};
use tribunal_checkers::{
    Budget, FencedLock, FencedOutput, Interval, LockInput, NEVER, Verdict, check_operations,
};
use tribunal_history::Seed;

/// Input, output, beginning and end.
type Operation = (LockInput, Option<FencedOutput>, u64, u64);

#[track_caller]
fn assert_verdict(mut operations: Vec<Operation>, expected: Verdict) {
    operations.sort_by_key(|(_, _, begin, _)| *begin);
    let interval =
        |(call, (input, output, begin, end))| Interval { input, output, begin, end, call };
    let operations: Vec<_> = operations.into_iter().enumerate().map(interval).collect();
    let report = check_operations(&FencedLock, &operations, &Budget::DEFAULT);
    assert_eq!((report.verdict, report.decided_by), (expected, "search"), "{report}");
}

#[test]
fn a_crashed_acquire_may_get_a_lower_token_than_an_open_one() {
    let operations = vec![
        (Acquire(0), None, 0, NEVER),
        (Acquire(0), Some(Token(9)), 0, 10),
        (Release(0), Some(Done), 1, 2),
        (Acquire(1), Some(Token(5)), 3, 4),
        (Release(1), Some(Done), 5, 6),
    ];
    assert_verdict(operations, Verdict::Valid);
}

#[test]
fn two_holders_are_found_after_holds_that_touch() {
    const CLIENTS: usize = 5;
    for seed in 0..8 {
        let mut random = Seed(seed).random();
        let (mut operations, mut ends, mut now) = (Vec::new(), [0; CLIENTS], 0);
        for token in 0..30 {
            let client = random.below(CLIENTS as u64) as u32;
            let acquired = now + random.below(2);
            now = acquired + random.below(3);
            let begin = std::mem::replace(&mut ends[client as usize], now);
            operations.push((Acquire(client), Some(Token(token)), begin, acquired));
            operations.push((Release(client), Some(Done), acquired, now));
        }
        operations.push((Acquire(0), Some(Token(30)), ends[0], now + 1));
        assert_verdict(operations.clone(), Verdict::Valid);
        operations.push((Acquire(1), Some(Token(31)), now + 2, now + 3));
        assert_verdict(operations, Verdict::Invalid);
    }
}
