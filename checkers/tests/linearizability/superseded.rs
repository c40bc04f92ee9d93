//! Dropping superseded operations changes no verdict, whichever events follow.

use tribunal_checkers::{Budget, Verdict, find_checker, superseded};
use tribunal_history::{
    Amendment, ErrorClass, Function, History, Nanos, Operation, Outcome, ProcessId, Random, Record,
    Seed, Value, ValueId,
};

/// Invocation, or else completion.
type Entry = (ProcessId, Result<Operation, Outcome>);

/// Events of a register whose operations take effect between them. Some results are old values,
/// some operations fail or crash, and a few values are written twice.
fn entries(random: &mut Random) -> Vec<Entry> {
    let (mut entries, mut states, mut written) = (Vec::new(), vec![Value::Nil], 0);
    let mut clients: Vec<_> = (0..4).map(|it| (ProcessId(it), None::<Operation>, None)).collect();
    for _ in 0..90 {
        let (process, invoked, outcome) = &mut clients[random.below(4) as usize];
        let recent = |random: &mut Random, chance: u64| {
            let age = if random.below(chance) == 0 { 1 + random.below(3) as usize } else { 0 };
            states[(states.len() - 1).saturating_sub(age)].clone()
        };
        if let Some(outcome) = outcome.take() {
            let is_lost = random.below(10) == 0 || matches!(outcome, Outcome::Info(_));
            let outcome = if is_lost { Outcome::Info(ErrorClass::Timeout) } else { outcome };
            entries.push((*process, Err(outcome)));
            process.0 += if is_lost { 4 } else { 0 };
        } else if let Some(Operation { function, value, .. }) = invoked.take() {
            let found = recent(random, 12);
            *outcome = Some(match (function, value.as_pair()) {
                _ if random.below(20) == 0 => Outcome::Fail(ErrorClass::NoLeader),
                _ if random.below(20) == 0 => Outcome::Info(ErrorClass::Timeout),
                (Function::Read, _) => Outcome::Ok(found),
                (_, Some((expected, new))) => {
                    states.extend((found == *expected).then(|| new.clone()));
                    Outcome::Ok(Value::pair(found, new.clone()))
                }
                _ => {
                    states.push(value.clone());
                    Outcome::Ok(value)
                }
            });
        } else {
            written += 1;
            let new = if random.below(60) == 0 { random.below(written) } else { written };
            let new = Value::Int(new as i64);
            let (function, value) = match random.below(4) {
                0 => (Function::Write, new),
                1 => (Function::Cas, Value::pair(recent(random, 4), new)),
                _ => (Function::Read, Value::Nil),
            };
            let operation = invoked.insert(Operation::new(function, Value::Nil, value));
            entries.push((*process, Ok(operation.clone())));
        }
    }
    entries
}

fn extend(history: &mut History, entries: &[Entry]) {
    for (process, entry) in entries {
        match entry {
            Ok(operation) => history.invoke(Nanos::ZERO, *process, None, operation),
            Err(outcome) => history.complete(Nanos::ZERO, *process, outcome),
        }
        .unwrap();
    }
}

fn is_illegal(history: &History) -> bool {
    let record = Record { history: history.clone(), ..Record::default() };
    let found = (find_checker("register").unwrap().make)().check(&record, &Budget::DEFAULT);
    found[0].verdict == Verdict::Invalid
}

fn compare(count: u64) {
    let (mut illegal_after_drops, mut dropped) = (0, 0);
    for number in 0..count {
        let random = &mut Seed(number).random();
        let entries = entries(random);
        let (mut whole, mut rest) = (History::new(), History::new());
        for part in entries.chunks(1 + random.below(8) as usize) {
            extend(&mut whole, part);
            extend(&mut rest, part);
            let expected = is_illegal(&whole);
            assert_eq!(is_illegal(&rest), expected, "{number}: {entries:#?}");
            if expected {
                illegal_after_drops += u64::from(rest.len() < whole.len());
                break;
            }
            let recent = (rest.len() as u32).saturating_sub(random.below(3) as u32);
            let is_dropped = superseded(&rest, ValueId::NIL, recent);
            let fate =
                |at: u32| [Amendment::Keep, Amendment::Drop][usize::from(is_dropped[at as usize])];
            rest = rest.amended(fate).0;
        }
        dropped += (whole.len() - rest.len()) as u64;
    }
    assert!(illegal_after_drops > count / 10, "{illegal_after_drops}");
    assert!(dropped > 10 * count, "{dropped}");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_dropping_superseded_operations_changes_no_verdict() {
    compare(1_500);
}

#[test]
#[ignore = "takes minutes; see scripts/measure/oracles"]
fn many_drops_of_superseded_operations_change_no_verdict() {
    compare(300_000);
}
