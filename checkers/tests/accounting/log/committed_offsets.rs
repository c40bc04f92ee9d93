//! Committed offsets, and polls of several partitions from offsets.

use tribunal_checkers::accounting::Log;
use tribunal_history::{EventKind, Finding, Seed, Verdict};

use super::lines_of;
use super::operation::Step;
use super::world::{Setup, simulate};
use crate::accounting::script::{history, judge, judge_script, lines};

pub(super) const AHEAD: &str = "committed offset ahead";

/// Judges these lines after three messages at the offsets 10, 20 and 30.
fn after_three_messages(script: &str) -> Finding {
    let sends = [1, 2, 3].map(|it| format!("0 invoke send@7 {it}\n0 ok send@7 [{it}0 {it}]\n"));
    let poll = "0 invoke poll@7\n0 ok poll@7 [[10 1] [20 2] [30 3]]\n";
    judge_script(&Log::subscribed(), &[&sends.concat(), poll, script].concat())
}

/// Judges random commits and lists by the checker and by rule 6 of the definition. Returns the
/// anomaly, or the verdict if there is none.
pub(super) fn compare_with_oracle(number: u64) -> String {
    let mut random = Seed(2).child_at("commits", number).random();
    let calls = [1, 2, 3, 4].map(|process| {
        let function = ["commit", "committed"][random.below(2) as usize];
        let end = ["ok", "ok", "fail", "info"][random.below(4) as usize];
        (process, function, end, 7 + random.below(5) / 4, 5 * random.below(8))
    });
    let mut events: Vec<_> = calls.iter().chain(&calls).collect();
    random.shuffle(&mut events);
    let (mut script, mut begun, mut is_legal) = (String::new(), Vec::new(), true);
    for (at, call) in events.iter().enumerate() {
        let &(process, function, end, partition, offset) = *call;
        let kind = if events[..at].contains(call) { end } else { "invoke" };
        let mut value = format!("[[{partition} {offset}]]");
        match (function, kind) {
            ("commit", _) => begun.extend((partition == 7 && end != "fail").then_some(offset)),
            (_, "ok") => {
                let mut below =
                    [10, 20, 30].into_iter().filter(|it| partition == 7 && *it < offset);
                is_legal &= below.all(|message| begun.iter().any(|commit| *commit >= message));
            }
            _ => value = format!("[{partition}]"),
        }
        script += &format!("{process} {kind} {function} {value}\n");
    }
    let found = after_three_messages(&script);
    let expected = if is_legal { Verdict::Valid } else { Verdict::Invalid };
    assert_eq!(found.verdict, expected, "{script}{found:#?}");
    if is_legal { found.verdict.to_string() } else { found.anomaly }
}

/// Anomaly of a correct log without commits that lists the offset after a message, if it has one.
pub(super) fn anomaly_of_planted_offset(number: u64) -> Option<String> {
    let mut random = Seed(8).child_at(AHEAD, number).random();
    let ops = simulate(&mut random, Setup { operations: 12, ..Setup::default() });
    let mut steps = ops.iter().filter(|op| op.outcome == EventKind::Ok).flat_map(|op| &op.steps);
    let (partition, next) = steps.find_map(|step| match step {
        Step::Send { partition, offset: Some(offset), .. } => Some((partition, offset + 1)),
        _ => None,
    })?;
    let mut all = lines_of(&ops);
    all.extend(lines(&format!(
        "999 invoke committed [{partition}]\n999 ok committed [[{partition} {next}]]"
    )));
    Some(judge(&Log::new(), history(&all)).anomaly)
}

#[test]
fn a_listed_offset_skips_no_uncommitted_message() {
    for listed in [0, 10, 11, 20, 21, 30, 31] {
        let (ask, answer) = ("2 invoke committed [7]", format!("2 ok committed [[7 {listed}]]"));
        let commit = |end| format!("1 invoke commit [[7 20]]\n1 {end} commit [[7 20]]");
        for (lines, highest_allowed) in [
            ([&commit("ok"), ask, &answer], 30),
            ([&commit("info"), ask, &answer], 30),
            ([ask, &commit("ok"), &answer], 30),
            ([&commit("fail"), ask, &answer], 10),
            ([ask, &answer, &commit("ok")], 10),
            ([&commit("ok").replace('7', "8"), ask, &answer], 10),
        ] {
            let found = after_three_messages(&lines.join("\n"));
            let expected = match listed <= highest_allowed {
                true => (Verdict::Valid, ""),
                false => (Verdict::Invalid, AHEAD),
            };
            assert_eq!((found.verdict, found.anomaly.as_str()), expected, "{lines:?}");
        }
    }
}

#[test]
fn a_poll_of_several_partitions_begins_at_its_offsets() {
    let anomaly = |from| {
        let poll = format!("1 invoke poll [[8 0] [7 {from}]]\n1 ok poll [[7 [[20 2]]]]");
        after_three_messages(&poll).anomaly
    };
    assert_eq!([10, 11, 20, 21].map(anomaly), ["poll skip", "", "", "nonmonotonic poll"]);
}
