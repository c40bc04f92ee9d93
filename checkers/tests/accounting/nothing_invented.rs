//! The checker `nothing-invented`: values may be lost, but no operation may return a value that was
//! never written.

use tribunal_checkers::accounting::NothingInvented;
use tribunal_history::Verdict;

use crate::accounting::script::{history, judge, lines};

fn assert_anomaly(checker: NothingInvented, script: &str, anomaly: &str) {
    let finding = judge(&checker, history(&lines(script)));
    let verdict = if anomaly.is_empty() { Verdict::Valid } else { Verdict::Invalid };
    assert_eq!((finding.verdict, finding.anomaly.as_str()), (verdict, anomaly), "{script}");
}

const VALUES: NothingInvented = NothingInvented::values();
const NOWHERE: &str = "value from nowhere";

#[test]
fn a_lost_write_is_allowed_and_an_unwritten_value_is_not() {
    let lost = "0 invoke write 1\n0 ok write 1\n0 invoke write 2\n0 ok write 2\n\
                1 invoke read nil\n1 ok read 1\n1 invoke read nil\n1 ok read nil";
    assert_anomaly(VALUES, lost, "");
    assert_anomaly(VALUES, &format!("{lost}\n1 invoke read nil\n1 ok read 3"), NOWHERE);
    let failed = "0 invoke write 1\n0 fail write 1\n1 invoke read nil\n1 ok read 1";
    assert_anomaly(VALUES, failed, NOWHERE);
    let early = "1 invoke read nil\n1 ok read 1\n0 invoke write 1\n0 ok write 1";
    assert_anomaly(VALUES, early, NOWHERE);
    let cas = "0 invoke cas [nil 4]\n1 invoke read nil\n1 ok read 4";
    assert_anomaly(VALUES, cas, "");
}

#[test]
fn a_text_consists_of_appended_texts() {
    let appends =
        "0 invoke put ab\n0 ok put ab\n0 invoke append c\n0 ok append c\n1 invoke get nil";
    assert_anomaly(VALUES, &format!("{appends}\n1 ok get abc"), "");
    assert_anomaly(VALUES, &format!("{appends}\n1 ok get cab"), "");
    assert_anomaly(VALUES, &format!("{appends}\n1 ok get abca"), NOWHERE);
}

#[test]
fn lists_and_messages_are_checked_by_element() {
    let set = "0 invoke add 1\n0 ok add 1\n1 invoke read nil";
    assert_anomaly(VALUES, &format!("{set}\n1 ok read [1]"), "");
    assert_anomaly(VALUES, &format!("{set}\n1 ok read [1 2]"), NOWHERE);
    let register = "0 invoke write [1 2]\n0 ok write [1 2]\n1 invoke read nil";
    assert_anomaly(VALUES, &format!("{register}\n1 ok read [1 2]"), "");
    assert_anomaly(VALUES, &format!("{register}\n1 ok read [2 1]"), NOWHERE);
    let log = "0 invoke send 7\n0 ok send [0 7]\n1 invoke poll 0";
    assert_anomaly(VALUES, &format!("{log}\n1 ok poll [[0 7]]"), "");
    assert_anomaly(VALUES, &format!("{log}\n1 ok poll [[0 8]]"), NOWHERE);
}

#[test]
fn a_counter_may_be_too_low_but_not_too_high() {
    let adds = "0 invoke add 1\n0 ok add 1\n0 invoke add 1\n0 info add 1\n1 invoke read nil";
    for (sum, anomaly) in [(0, ""), (2, ""), (3, NOWHERE), (-1, NOWHERE)] {
        assert_anomaly(NothingInvented::sums(), &format!("{adds}\n1 ok read {sum}"), anomaly);
    }
}

#[test]
fn a_counter_returns_only_whole_numbers() {
    let adds = "0 invoke add 3\n0 ok add 3\n0 invoke add -2\n0 ok add -2\n1 invoke read nil";
    for (sum, anomaly) in
        [("-2", ""), ("3.0", ""), ("0.5", NOWHERE), ("x", NOWHERE), ("[]", NOWHERE)]
    {
        assert_anomaly(NothingInvented::sums(), &format!("{adds}\n1 ok read {sum}"), anomaly);
    }
}

#[test]
fn a_set_has_no_nil_and_a_register_no_parts() {
    let set = "0 invoke add [1 2]\n0 ok add [1 2]\n1 invoke read nil";
    for (read, anomaly) in [("[[1 2]]", ""), ("[1 2]", NOWHERE), ("[nil]", NOWHERE)] {
        assert_anomaly(VALUES, &format!("{set}\n1 ok read {read}"), anomaly);
    }
    assert_anomaly(VALUES, "0 invoke write 1\n0 ok write 1\n1 invoke read\n1 ok read [1]", NOWHERE);
}

#[test]
fn only_a_successful_cas_writes() {
    let refused = "0 invoke write 1\n0 ok write 1\n0 invoke cas [2 3]\n0 ok cas";
    assert_anomaly(VALUES, &format!("{refused} [1 3]"), "");
    assert_anomaly(VALUES, &format!("{refused} [2 3]\n1 invoke read\n1 ok read 3"), "");
    assert_anomaly(VALUES, &format!("{refused} [1 3]\n1 invoke read\n1 ok read 3"), NOWHERE);
}
