//! Polls that say where a log now begins.

use tribunal_checkers::accounting::Log;
use tribunal_history::{Finding, Nanos, Record, Verdict};

use crate::accounting::script::{history, judge, lines};

const SENDS: &str = "0 invoke send@7 5\n0 ok send@7 [0 5]\n0 invoke send@7 6\n0 ok send@7 [1 6]\n\
                     0 invoke send@7 8\n0 ok send@7 [2 8]\n";

fn script(before: &str, last_poll: &str) -> String {
    format!("{SENDS}{before}1 invoke poll@7\n1 ok poll@7 {last_poll}")
}

fn found(before: &str, last_poll: &str) -> Finding {
    judge(&Log::new(), history(&lines(&script(before, last_poll))))
}

#[test]
fn messages_below_the_start_are_not_lost() {
    assert_eq!(found("", "[[2 8]]").anomaly, "lost write");
    let removed = found("", "[[2 nil] [2 8]]");
    assert_eq!(removed.verdict, Verdict::Valid, "{removed:?}");
    let remark = "not judged: 2 messages that retention removed before a poll";
    assert!(removed.details.iter().any(|it| it == remark), "{removed:?}");
}

#[test]
fn a_message_at_the_start_is_still_due() {
    assert_eq!(found("", "[[1 nil] [2 8]]").anomaly, "lost write");
    let shown = "2 invoke poll@7 1\n2 ok poll@7 [[1 6]]\n";
    assert_eq!(found(shown, "[[1 nil] [2 8]]").anomaly, "poll skip");
}

#[test]
fn consumers_may_jump_over_removed_messages() {
    let polls = "2 invoke poll\n2 ok poll [[7 [[0 5]]]]\n2 invoke poll\n2 ok poll [[7 [[2 8]]]]\n";
    let shown = "3 invoke poll@7 1\n3 ok poll@7 [[1 6]]\n";
    for (first, anomaly) in [("assign [7]", "poll skip"), ("subscribe [7]", "group skip")] {
        let before = format!("{shown}2 invoke {first}\n2 ok {first}\n{polls}");
        assert_eq!(found(&before, "[[2 nil] [2 8]]").verdict, Verdict::Valid, "{first}");
        assert_eq!(found(&before, "[[1 nil] [1 6] [2 8]]").anomaly, anomaly);
    }
}

#[test]
fn a_message_without_an_offset_may_have_been_removed() {
    let unplaced = "4 invoke send@7 9\n4 ok send@7 9\n";
    assert_eq!(found(unplaced, "[[0 5] [1 6] [2 8]]").verdict, Verdict::Unknown);
    assert_eq!(found(unplaced, "[[2 nil] [2 8]]").verdict, Verdict::Valid);
}

#[test]
fn a_run_does_not_wait_for_removed_messages() {
    let is_overdue = |last_poll| {
        let history = history(&lines(&script("", last_poll)));
        Log::overdue(&Record { history, ..Record::default() }, Nanos::from_millis(6)).is_some()
    };
    assert_eq!(["[]", "[[2 nil]]", "[[3 nil]]"].map(is_overdue), [true, true, false]);
}

#[test]
fn a_later_start_excuses_no_earlier_poll_of_the_partition() {
    let skipping = "2 invoke poll@7\n2 ok poll@7 [[0 5] [2 8]]\n";
    assert_eq!(found(skipping, "[[3 nil]]").anomaly, "lost write");
}
