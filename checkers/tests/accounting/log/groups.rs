//! Messages that a consumer group skips, and commits that it forgets.

use tribunal_checkers::accounting::Log;
use tribunal_history::{Seed, Verdict};

use crate::accounting::script::judge_script;

/// Verdict on operations such as `send 0, poll 0`, each of a member of its own, and a last poll of
/// the whole partition. A message has the value of its offset.
fn verdict(operations: &str) -> Verdict {
    let (mut script, mut log) = (String::new(), String::new());
    for (process, operation) in (1..).zip(operations.split(", ")) {
        let (name, at) = operation.split_once(' ').unwrap_or((operation, ""));
        let (asked, answer) = match name {
            "send" => {
                log += &format!("[{at} {at}]");
                (format!("send@7 {at}"), format!("ok send@7 [{at} {at}]"))
            }
            "poll" => ("poll".into(), format!("ok poll [[7 [[{at} {at}]]]]")),
            "empty" => ("poll".into(), "ok poll []".into()),
            "commit" => (format!("commit [[7 {at}]]"), format!("ok commit [[7 {at}]]")),
            end => ("poll".into(), format!("{end} poll")),
        };
        script += &format!("{process} invoke {asked}\n{process} {answer}\n");
    }
    script += &format!("0 invoke poll@7\n0 ok poll@7 [{log}]");
    judge_script(&Log::subscribed(), &script).verdict
}

#[test]
fn a_group_passes_only_messages_that_it_may_have_got() {
    for (operations, expected) in [
        ("poll 0, poll 1, poll 0", Verdict::Valid),
        ("poll 0", Verdict::Valid),
        ("poll 1", Verdict::Invalid),
        ("poll 1, poll 0", Verdict::Valid),
        ("commit 0, poll 1", Verdict::Valid),
        ("poll 1, commit 1", Verdict::Invalid),
        ("info, poll 1", Verdict::Valid),
        ("fail, poll 1", Verdict::Invalid),
        ("poll 1, info", Verdict::Invalid),
        ("info, poll 1, send 2, send 3, poll 3", Verdict::Invalid),
        ("info, info, poll 1, send 2, send 3, poll 3", Verdict::Valid),
        ("info, send 2, send 3, poll 1, poll 3", Verdict::Valid),
        ("empty, empty", Verdict::Unknown),
    ] {
        assert_eq!(verdict(&format!("send 0, send 1, {operations}")), expected, "{operations}");
    }
}

/// Commit, or with the end `list` the `committed`. The offset 0 stands for none.
#[derive(Clone, Copy)]
struct Call {
    end: &'static str,
    offset: u64,
    events: (usize, usize),
}

/// Whether the calls have an order in which the list shows at least the last commit before it.
fn has_order(left: &[Call], stored: u64) -> bool {
    left.iter().enumerate().any(|(at, call)| {
        let waits = |it: &Call| matches!(it.end, "ok" | "list") && it.events.1 < call.events.0;
        match call.end {
            _ if left.iter().any(waits) => false,
            "list" => call.offset >= stored,
            "fail" => false,
            _ => has_order(&[&left[..at], &left[at + 1..]].concat(), call.offset),
        }
    })
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_the_last_list_of_commits_agrees_with_the_oracle() {
    let mut unknown = 0;
    for seed in 0..2_000 {
        let (mut random, mut events) = (Seed(seed).random(), [0, 0, 1, 1, 2, 2, 3, 3]);
        random.shuffle(&mut events);
        let calls = [0, 1, 2, 3].map(|process| {
            let mut own = (0..events.len()).filter(|at| events[*at] == process);
            let end = ["ok", "ok", "ok", "fail", "info"][random.below(5) as usize];
            let (end, lowest) = if process == 0 { ("list", 0) } else { (end, 1) };
            let offset = random.between(lowest, 3);
            Call { end, offset, events: (own.next().unwrap(), own.next().unwrap()) }
        });
        let mut script =
            "9 invoke send@7 a\n9 ok send@7 [5 a]\n9 invoke poll\n9 ok poll [[7 [[5 a]]]]\n"
                .to_owned();
        for (at, process) in events.into_iter().enumerate() {
            let Call { end, offset, events } = calls[process];
            let offsets = if offset == 0 { "[]".to_owned() } else { format!("[[7 {offset}]]") };
            script += &match (end, at == events.0) {
                ("list", true) => "0 invoke committed [7]\n".to_owned(),
                ("list", false) => format!("0 ok committed {offsets}\n"),
                (_, true) => format!("{process} invoke commit {offsets}\n"),
                (_, false) => format!("{process} {end} commit {offsets}\n"),
            };
        }
        let expected = if has_order(&calls, 0) { Verdict::Valid } else { Verdict::Unknown };
        assert_eq!(judge_script(&Log::subscribed(), &script).verdict, expected, "{script}");
        unknown += u32::from(expected == Verdict::Unknown);
        script += "0 invoke committed [7]\n0 ok committed [[7 3]]";
        assert_eq!(judge_script(&Log::subscribed(), &script).verdict, Verdict::Valid, "{script}");
    }
    assert!(unknown > 100, "{unknown}");
}
