//! Tests of the checker `log`.

mod committed_offsets;
mod defects;
mod groups;
mod operation;
mod oracle;
mod overdue;
mod retention;
mod steps;
mod world;

use std::collections::BTreeMap;

use tribunal_checkers::accounting::Log;
use tribunal_checkers::{Budget, Checker, Settings, find_checker};
use tribunal_history::{
    ConsumerMark, EventKind, Finding, History, Random, Record, Seed, Value, Verdict,
};

use self::defects::{DEFECTS, plant};
use self::operation::{Asked, Notation, Op, PARTITIONS, Step, list};
use self::oracle::Rules;
use self::world::{Setup, push, simulate};
use crate::accounting::script::{Line, history, judge, judge_script, lines};
use crate::oracle_report::report_counts;

const NUMBERS: Notation = Notation { name: |partition| Value::Int(partition as i64), map: list };

fn history_of(ops: &[Op]) -> History {
    history(&lines_of(ops))
}

fn lines_of(ops: &[Op]) -> Vec<Line> {
    let line = |(process, kind, function, key, value): operation::Event| Line {
        process,
        kind,
        function: function.to_owned(),
        key,
        value,
    };
    NUMBERS.events(ops).into_iter().map(line).collect()
}

/// History with the marks that `rules` names.
fn marked(ops: &[Op], rules: Rules) -> History {
    let mut history = history_of(ops);
    let calls = history.calls();
    for (op, call) in ops.iter().zip(&calls) {
        if rules.rewinds && matches!(op.steps[0], Step::Assign(_)) {
            history.mark_consumer(call.invoked, ConsumerMark::Rewound);
        }
    }
    if let Some((op, partition)) = rules.rebalance {
        let names = history.values_mut().intern(&list([(NUMBERS.name)(partition)]));
        history.mark_consumer(calls[op].invoked, ConsumerMark::Rebalanced(names));
    }
    history
}

fn checker(rules: Rules) -> Box<dyn Checker> {
    let mut settings = Settings::default();
    settings.options.insert("subscribed".to_owned(), rules.subscribed.to_string());
    settings.options.insert("resume".to_owned(), rules.resume.to_string());
    find_checker("log").unwrap().make_with(&settings).unwrap()
}

/// Changes one thing in one operation, which may or may not break a rule.
fn change(random: &mut Random, ops: &mut [Op]) {
    let steps = || ops.iter().flat_map(|op| &op.steps);
    let sent = steps().filter_map(|step| match step {
        Step::Send { partition, value, offset } => {
            Some((*partition, (offset.unwrap_or(0), *value)))
        }
        _ => None,
    });
    let (partition, message) =
        random.pick(&sent.collect::<Vec<_>>()).copied().unwrap_or((0, (0, 7)));
    let op = &mut ops[random.below(ops.len() as u64) as usize];
    let (is_ok, at) = (op.outcome == EventKind::Ok, random.below(op.steps.len() as u64) as usize);
    let (number, kind) = (random.below(4) as i64, random.below(8));
    match (&mut op.steps[at], kind) {
        (Step::Send { .. }, 0) if is_ok => op.outcome = EventKind::Fail,
        (Step::Send { .. }, 1 | 2) => op.steps.reverse(),
        (Step::Send { offset, .. }, 3) => *offset = None,
        (Step::Send { offset, .. }, _) => *offset = Some(number),
        (Step::Poll { asked: Some(asked), .. }, 0) => asked.from = Some(number),
        (Step::Poll { asked: None, answer: Some(answer) }, 0..4) => {
            *answer = vec![(partition, vec![message])];
        }
        (Step::Poll { answer: Some(answer), .. }, _) => {
            let Some((_, messages)) = answer.iter_mut().find(|it| !it.1.is_empty()) else { return };
            let at = number as usize % messages.len();
            match kind {
                1 => messages[at].0 = random.below(4) as i64,
                2 => messages[at].1 = message.1,
                3 => messages.truncate(at),
                4 => messages.reverse(),
                5 => messages.push((messages[messages.len() - 1].0 + 1, message.1)),
                _ => drop(messages.remove(at)),
            }
        }
        _ => {}
    }
}

/// A small run with up to three changes, and perhaps without its last polls.
fn small_run(random: &mut Random, is_linearizable: bool) -> Vec<Op> {
    let (operations, repeats_values) = (random.between(1, 6) as u32, random.chance(1, 3));
    let mut ops = simulate(random, Setup { operations, repeats_values, is_linearizable });
    ops.truncate(ops.len() - random.below(5).saturating_sub(2) as usize);
    for _ in 0..random.below(4) {
        change(random, &mut ops);
    }
    ops
}

/// Sends to one partition, and polls that return any one message, or lose their answer.
fn jumping_run(random: &mut Random) -> Vec<Op> {
    let (mut ops, mut log) = (Vec::new(), Vec::new());
    for process in 0..9 {
        let (offset, kind) = (log.len() as i64, random.below(6));
        let Some(message) = random.pick(&log).copied().filter(|_| kind < 3) else {
            log.push((offset, 100 + offset));
            let send = Step::Send { partition: 0, value: 100 + offset, offset: Some(offset) };
            push(&mut ops, process, vec![send]);
            continue;
        };
        if random.chance(3, 4) {
            push(&mut ops, process, vec![Step::Subscribe]);
        }
        let answer = (kind > 0).then(|| vec![(0, vec![message])]);
        push(&mut ops, process, vec![Step::Poll { asked: None, answer }]);
        if kind == 0 && ops.iter().filter(|op| op.outcome == EventKind::Info).count() < 2 {
            ops.last_mut().unwrap().outcome = EventKind::Info;
        } else if kind == 0 {
            ops.last_mut().unwrap().outcome = EventKind::Fail;
        }
    }
    let asked = Some(Asked { partition: 0, from: Some(0), most: None });
    push(&mut ops, 9, vec![Step::Poll { asked, answer: Some(vec![(0, log)]) }]);
    ops
}

/// Returns the number of findings of each anomaly or other verdict.
fn compare_with_oracle(count: u64) -> BTreeMap<String, u64> {
    let mut met: BTreeMap<String, u64> = BTreeMap::new();
    let all = count + count / 8;
    for number in 0..all {
        let mut random = Seed(2).child_at("log", number).random();
        let ops =
            if number < count { small_run(&mut random, false) } else { jumping_run(&mut random) };
        let (subscribed, resume) = (random.chance(1, 5), random.chance(1, 5));
        let [op, partition] = [ops.len(), PARTITIONS].map(|it| random.below(it as u64) as usize);
        let is_moved = random.chance(1, 3) && !matches!(ops[op].steps[0], Step::Assign(_));
        let rebalance = is_moved.then_some((op, partition));
        let rules = Rules { subscribed, resume, rewinds: random.chance(1, 2), rebalance };
        let finding = judge(&*checker(rules), marked(&ops, rules));
        let which = || format!("{number}, {rules:?}: {finding:#?}\n{:#?}", NUMBERS.events(&ops));
        assert_eq!(finding.verdict, oracle::verdict(&ops, rules), "{}", which());
        assert!(!finding.is_defect(), "{}", which());
        let is_invalid = finding.verdict == Verdict::Invalid;
        *met.entry(if is_invalid { finding.anomaly } else { finding.verdict.to_string() })
            .or_default() += 1;
    }
    report_counts("log", all, met["valid"], all - met["valid"] - met["unknown"]);
    for number in 0..count / 4 {
        *met.entry(committed_offsets::compare_with_oracle(number)).or_default() += 1;
    }
    met
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_logs_agree_with_the_oracle() {
    let met = compare_with_oracle(8_000);
    // Planted defects cover the cycles, which need more luck.
    for name in Log::new().anomalies().into_iter().filter(|name| !name.starts_with("G1c")) {
        assert!(met.contains_key(name), "{name}: {met:?}");
    }
}

#[test]
#[ignore = "minutes in release mode"]
fn a_million_logs_agree_with_the_oracle() {
    let met = compare_with_oracle(1_000_000);
    assert!(Log::new().anomalies().iter().all(|name| met.contains_key(*name)), "{met:?}");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_log_in_either_notation_is_judged_alike() {
    for number in 0..4_000 {
        let mut ops = small_run(&mut Seed(2).child_at("notation", number).random(), false);
        let [ours, theirs] = [0, 1 + 2 * (number % 4)].map(|form| {
            ops.iter_mut().for_each(|op| op.form = form);
            let finding = judge(&Log::new(), history_of(&ops));
            (finding.verdict, finding.anomaly, finding.details)
        });
        assert_eq!(ours, theirs, "{number}: {:#?}", NUMBERS.events(&ops));
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_correct_log_is_valid() {
    for number in 0..1_000 {
        let mut random = Seed(4).child_at("log", number).random();
        // Long runs repeat values only as those of a workload do.
        let (repeats_values, is_linearizable) = (number % 2 == 0, number % 3 == 0);
        let most = if repeats_values && !is_linearizable { 10 } else { 80 };
        let operations = random.between(1, most) as u32;
        let ops = simulate(&mut random, Setup { operations, repeats_values, is_linearizable });
        let has_message = ops.iter().flat_map(|op| &op.steps).any(|step| {
            let Step::Poll { answer: Some(answer), .. } = step else { return false };
            answer.iter().any(|batch| !batch.1.is_empty())
        });
        for (log, subscribed) in [(Log::new(), false), (Log::subscribed(), true)] {
            let is_silent =
                oracle::has_silent_group(&ops, Rules { subscribed, ..Rules::default() });
            let finding = judge(&log, history_of(&ops));
            let expected =
                if has_message && !is_silent { Verdict::Valid } else { Verdict::Unknown };
            assert_eq!(finding.verdict, expected, "{number}: {finding:#?}");
        }
    }
}

#[test]
fn planted_defects_are_classified() {
    for (at, defect) in DEFECTS.into_iter().enumerate() {
        let mut planted = 0;
        for number in 0..40 {
            let mut random = Seed(8).child_at(defect.0, number).random();
            let mut ops = simulate(&mut random, Setup { operations: 12, ..Setup::default() });
            if plant(&mut ops, defect) {
                let finding = judge(&Log::new(), history_of(&ops));
                assert_ne!(finding.verdict, Verdict::Valid, "defect {at}: {finding:#?}");
                assert_eq!(finding.anomaly, defect.0, "defect {at}: {finding:#?}");
                planted += 1;
            }
        }
        assert!(planted >= 10, "defect {at} was planted {planted} times");
    }
    let listed: Vec<_> = (0..40).filter_map(committed_offsets::anomaly_of_planted_offset).collect();
    assert!(
        listed.len() >= 10 && listed.iter().all(|it| it == committed_offsets::AHEAD),
        "{listed:?}"
    );
    let is_planted = |name: &&str| *name == listed[0] || DEFECTS.iter().any(|it| it.0 == *name);
    assert!(Log::new().anomalies().iter().all(is_planted));
}

#[test]
fn a_linearizable_log_is_never_invalid() {
    let stronger = (find_checker("log-linearizable").unwrap().make)();
    let mut linearizable = 0;
    for number in 0..3_000 {
        let ops = small_run(&mut Seed(5).child_at("log", number).random(), true);
        let record = Record { history: history_of(&ops), ..Record::default() };
        let is_known = |op: &Op| {
            op.outcome != EventKind::Ok || !matches!(op.steps[0], Step::Send { offset: None, .. })
        };
        if ops.iter().all(is_known) && stronger.verdict(&record, &Budget::DEFAULT) == Verdict::Valid
        {
            linearizable += 1;
            let finding = judge(&Log::new(), record.history);
            assert_ne!(finding.verdict, Verdict::Invalid, "{number}: {finding:#?}");
        }
    }
    assert!((1_000..2_900).contains(&linearizable), "{linearizable}");
}

#[test]
fn failures_and_lost_answers_make_no_violation() {
    for number in 0..1_500 {
        let mut random = Seed(6).child_at("log", number).random();
        let mut ops = small_run(&mut random, false);
        let verdict = judge(&Log::new(), history_of(&ops)).verdict;
        let partition = random.below(PARTITIONS as u64) as usize;
        let asked = Some(Asked { partition, from: Some(0), most: None });
        for step in
            [Step::Send { partition, value: 101, offset: None }, Step::Poll { asked, answer: None }]
        {
            push(&mut ops, 2_000, vec![step]);
            ops.last_mut().unwrap().outcome = EventKind::Fail;
        }
        assert_eq!(judge(&Log::new(), history_of(&ops)).verdict, verdict, "{number}");
        // A process ends with an `info`, so its later operations go to a new one.
        let at = random.below(ops.len() as u64) as usize;
        let process = ops[at].process;
        ops[at + 1..]
            .iter_mut()
            .filter(|op| op.process == process)
            .for_each(|op| op.process = 3_000);
        let is_subscribed = ops.iter().any(|op| matches!(op.steps[0], Step::Subscribe));
        if verdict == Verdict::Valid && ops[at].outcome == EventKind::Ok {
            ops[at].outcome = EventKind::Info;
            for step in &mut ops[at].steps {
                match step {
                    Step::Send { offset, .. } => *offset = None,
                    Step::Poll { asked: None, answer } => *answer = None,
                    _ => {}
                }
            }
            let is_write = ops[at].steps.iter().any(|step| matches!(step, Step::Send { .. }));
            let log = if is_subscribed { Log::subscribed() } else { Log::new() };
            let finding = judge(&log, history_of(&ops));
            assert!(!is_write || finding.verdict != Verdict::Invalid, "{number}: {finding:#?}");
        }
    }
}

#[test]
fn polls_that_may_resume_need_the_option() {
    let script = "0 invoke txn [[send 3 a] [send 3 b]]
        0 ok txn [[send 3 [0 a]] [send 3 [1 b]]]
        1 invoke poll@3
        1 ok poll@3 [[0 a]]
        1 invoke poll@3
        1 ok poll@3 [[1 b]]";
    let finding = judge_script(&Log::new(), script);
    assert_eq!(finding.verdict, Verdict::Unknown);
    assert!(finding.summary.contains("--option resume=true"), "{}", finding.summary);
    for (resume, verdict) in [(true, Verdict::Valid), (false, Verdict::Invalid)] {
        let log = checker(Rules { resume, ..Rules::default() });
        assert_eq!(judge_script(&*log, script).verdict, verdict);
    }
}

#[test]
fn a_search_beyond_the_budget_is_unknown() {
    // Each of the 12! ways to match the sends fails, because the last process sent 1 before 2.
    let mut script: String = (0..11)
        .map(|process| format!("{process} invoke send@0 1\n{process} ok send@0 1\n"))
        .collect();
    let polled: String = (1..=12).map(|offset| format!("[{offset} 1]")).collect();
    script += "20 invoke txn [[send 0 1] [send 0 2]]\n20 info txn\n";
    script += &format!("21 invoke poll@0\n21 ok poll@0 [[0 2] {polled}]");
    let record = Record { history: history(&lines(&script)), ..Record::default() };
    let finding = Log::new().check(&record, &Budget { states: 1_000, ..Budget::DEFAULT }).remove(0);
    assert_eq!(finding.verdict, Verdict::Unknown);
    assert!(finding.summary.contains("the budget ended"), "{}", finding.summary);
    assert!(finding.details.iter().any(|line| line.starts_with(Finding::NOT_JUDGED)));
}

#[test]
fn the_offset_minus_one_is_unknown_unless_polls_show_it() {
    let verdict = |polled| {
        let script = format!(
            "0 invoke send@7 5\n0 ok send@7 [-1 5]\n0 invoke poll@7\n0 ok poll@7 [[{polled} 5]]"
        );
        judge_script(&Log::new(), &script).verdict
    };
    assert_eq!([3, -1, -2].map(verdict), [Verdict::Valid, Verdict::Valid, Verdict::Invalid]);
}

#[test]
fn a_replaced_message_is_called_lost() {
    let poll = |value| format!("1 invoke poll@7\n1 ok poll@7 [[0 {value}]]\n");
    let sends = "0 invoke send@7 5\n0 ok send@7 [0 5]\n2 invoke send@7 6\n2 ok send@7 [0 6]\n";
    for (polled, lost, kept) in [([5, 6], 5, 6), ([6, 5], 6, 5)] {
        let found = judge_script(&Log::new(), &[sends, &polled.map(poll).concat()].concat());
        assert_eq!(found.anomaly, "inconsistent offsets");
        let is_lost = |value| found.summary.contains(&format!("{value} is a lost write"));
        assert!(is_lost(lost) && !is_lost(kept), "{}", found.summary);
    }
}
