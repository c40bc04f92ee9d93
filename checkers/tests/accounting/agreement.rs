//! The checker `agreement` against the search for a linearization: if every value is proposed once,
//! a key is a register that only compare-and-sets from nil change.

use std::collections::BTreeMap;

use tribunal_checkers::accounting::{Agreement, Validity};
use tribunal_checkers::{Checker, Linearizable};
use tribunal_history::{EventKind, Random, Seed, Value, Verdict};
use tribunal_sampling::sample;

use crate::accounting::script::{Line, history, judge};

/// Random history of a key. Most answers show one decision, so that many histories are legal.
fn lines(random: &mut Random) -> Vec<Line> {
    let count = random.between(2, 9);
    let favourite = random.between(1, 3);
    let mut lines = Vec::new();
    // Processes and their running calls: the number of the call, and whether it is a read.
    let mut processes: Vec<(u32, Option<(u64, bool)>)> = (0..4).map(|id| (id, None)).collect();
    let (mut calls, mut ended) = (0, 0);
    while ended < count {
        let place = random.below(processes.len() as u64) as usize;
        let (process, running) = processes[place];
        let (kind, reads, value) = match running {
            None if calls == count => continue,
            None => {
                calls += 1;
                let reads = random.chance(1, 3);
                processes[place].1 = Some((calls, reads));
                let proposal = Value::pair(Value::Nil, Value::Int(calls as i64));
                (EventKind::Invoke, reads, if reads { Value::Nil } else { proposal })
            }
            Some((number, reads)) => {
                ended += 1;
                processes[place].1 = None;
                let kind = match random.below(8) {
                    0 => EventKind::Fail,
                    1 => EventKind::Info,
                    _ => EventKind::Ok,
                };
                if kind == EventKind::Info {
                    // The next call of this client belongs to a new process.
                    processes[place].0 = 4 + number as u32;
                }
                let lies = random.chance(1, 8);
                let decision = if lies { random.between(1, count) } else { favourite };
                let sees_nil = if reads { random.chance(1, 3) } else { random.chance(1, 12) };
                let is_own = !reads && decision == number;
                let seen =
                    if sees_nil || is_own { Value::Nil } else { Value::Int(decision as i64) };
                let answer = Value::pair(seen.clone(), Value::Int(number as i64));
                (kind, reads, if reads { seen } else { answer })
            }
        };
        let function = if reads { "read" } else { "cas" }.to_owned();
        lines.push(Line { process, kind, function, key: Value::Nil, value });
    }
    lines
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_agreement_is_linearizability_of_unique_proposals() {
    let mut met: BTreeMap<String, u64> = BTreeMap::new();
    for number in 0..sample(40_000) {
        let lines = lines(&mut Seed(18).child_at("agreement", number).random());
        let finding = judge(&Agreement, history(&lines));
        let register = judge(&Linearizable::register(), history(&lines));
        let which = || format!("{number}: {finding:#?}\n{register:#?}\n{lines:#?}");
        // Failed operations alone are like an empty history, which proves nothing.
        let count = |kind| lines.iter().filter(|line| line.kind == kind).count();
        let is_empty = count(EventKind::Invoke) == count(EventKind::Fail);
        let expected = if is_empty { Verdict::Unknown } else { register.verdict };
        assert_eq!(finding.verdict, expected, "{}", which());
        let validity = judge(&Validity, history(&lines));
        if finding.verdict == Verdict::Valid || finding.anomaly == "value from nowhere" {
            assert_eq!(validity.verdict, finding.verdict, "{}", which());
        }
        let name = match finding.verdict {
            Verdict::Invalid => finding.anomaly,
            verdict => verdict.to_string(),
        };
        *met.entry(name).or_default() += 1;
    }
    for name in ["valid", "two values decided", "value from nowhere", "lost write"] {
        assert!(met.get(name).is_some_and(|count| *count > sample(400)), "{name}: {met:?}");
    }
}

#[test]
fn many_proposals_need_little_memory() {
    let mut script = Vec::new();
    let line =
        |kind, value| Line { process: 0, kind, function: "cas".into(), key: Value::Int(1), value };
    for number in 1..=50_000 {
        let seen = if number == 1 { Value::Nil } else { Value::Int(1) };
        script.push(line(EventKind::Invoke, Value::pair(Value::Nil, Value::Int(number))));
        script.push(line(EventKind::Ok, Value::pair(seen, Value::Int(number))));
    }
    let finding = judge(&Agreement, history(&script));
    assert_eq!((finding.verdict, finding.cost.operations), (Verdict::Valid, 50_000));
    assert!(finding.cost.bytes < 20 << 20, "{}", finding.cost.bytes);
    assert_eq!(Agreement.name(), finding.checker);
}
