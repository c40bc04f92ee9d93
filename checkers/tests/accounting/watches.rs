//! `watch` and `causal-reverse` against oracles that try every way in which the operations with
//! unknown outcome may have taken effect.

use std::collections::BTreeMap;

use tribunal_checkers::accounting::{CausalReverse, Watch};
use tribunal_checkers::{Budget, Checker};
use tribunal_history::{
    ErrorClass, Function, History, Nanos, Operation, Outcome, ProcessId, Random, Record, Seed,
    Value, Verdict,
};

use crate::accounting::script::judge_script;
use crate::oracle_report::report_counts;

#[derive(Clone, Debug)]
struct Op {
    operation: Operation,
    outcome: Outcome,
    /// Times of the invocation and the completion.
    span: (u64, u64),
}

impl Op {
    fn precedes(&self, other: &Op) -> bool {
        matches!(self.outcome, Outcome::Ok(_)) && self.span.1 < other.span.0
    }
}

fn verdict(checker: &dyn Checker, ops: &[Op]) -> Verdict {
    let events = ops.iter().zip(0..).flat_map(|(op, at)| [(op.span.0, at), (op.span.1, at)]);
    let mut history = History::new();
    for (time, at) in BTreeMap::from_iter(events) {
        let (op, process) = (&ops[at as usize], ProcessId(at));
        match time == op.span.0 {
            true => history.invoke(Nanos(time), process, None, &op.operation),
            false => history.complete(Nanos(time), process, &op.outcome),
        }
        .unwrap();
    }
    let found = checker.check(&Record { history, ..Record::default() }, &Budget::DEFAULT).remove(0);
    assert!(!found.is_defect() && found.misfit.is_none(), "{found:#?}\n{ops:#?}");
    assert!(found.anomaly.is_empty() || checker.anomalies().contains(&found.anomaly.as_str()));
    found.verdict
}

/// Span around the moment at which the operation with this number takes effect.
fn span(number: u64, random: &mut Random) -> (u64, u64) {
    let mut margin = || 200 * random.below(8) + 10 * (number + 1);
    (2_000 + 1_000 * number - margin(), 2_000 + 1_000 * number + margin() + 1)
}

fn list(items: impl IntoIterator<Item = Value>) -> Value {
    Value::List(items.into_iter().collect())
}

fn items(value: &Value) -> &[Value] {
    if let Value::List(items) = value { items } else { &[] }
}

/// Key and value of the change at each revision, from 1. `None` is a change of another client.
type Log = Vec<Option<(Value, Value)>>;

fn state(log: &[Option<(Value, Value)>]) -> BTreeMap<Value, (Value, i64)> {
    let changes = log.iter().zip(1..).filter_map(|(it, at)| it.clone().map(|(k, v)| (k, (v, at))));
    let mut state: BTreeMap<_, _> = changes.collect();
    state.retain(|_, (value, _)| !value.is_nil());
    state
}

fn is_within(bounds: &[Value], key: &Value) -> bool {
    bounds.is_empty() || (&bounds[0]..&bounds[1]).contains(&key)
}

/// Answer of the store, which has all events for a poll.
fn apply(log: &mut Log, Operation { function, key, value }: &Operation) -> Value {
    let revision = |log: &Log| Value::Int(log.len() as i64);
    match function {
        Function::Delete if !state(log).contains_key(key) => {
            Value::pair(Value::Int(0), revision(log))
        }
        Function::Put | Function::Delete => {
            log.push(Some((key.clone(), value.clone())));
            Value::pair(if value.is_nil() { Value::Int(1) } else { value.clone() }, revision(log))
        }
        Function::Read => {
            let rows = state(log).into_iter().filter(|(key, _)| is_within(items(value), key));
            Value::pair(revision(log), list(rows.map(|(k, (v, at))| list([k, v, Value::Int(at)]))))
        }
        _ => {
            let changes =
                log.iter().zip(1..).filter_map(|(it, at)| Some((it.clone()?, Value::Int(at))));
            let (from, bounds) = items(value).split_first().unwrap();
            let due = changes.filter(|((key, _), at)| at >= from && is_within(bounds, key));
            list(due.map(|((key, value), at)| list([at, key, value])))
        }
    }
}

/// Last revision whose event is gone, if this is the result of such a poll.
fn compacted(result: &Value) -> Option<i64> {
    if let [Value::Text(_), Value::Int(oldest)] = items(result) { Some(oldest - 1) } else { None }
}

/// Whether the operations that are `left` can follow those that made `log`, one at a time.
fn is_linearizable(log: &Log, left: &[&Op], revisions_max: usize) -> bool {
    if left.iter().all(|op| !matches!(op.outcome, Outcome::Ok(_))) {
        return true;
    }
    let goes_on = |(next, op): (usize, &&Op)| {
        let mut log = log.clone();
        let answer = apply(&mut log, &op.operation);
        let fits = match &op.outcome {
            Outcome::Ok(result) if compacted(result).is_some() => {
                compacted(result) <= Some(log.len() as i64)
            }
            Outcome::Ok(events) if op.operation.function == Function::Poll => {
                items(&answer).starts_with(items(events))
            }
            Outcome::Ok(result) => *result == answer,
            Outcome::Info(_) => op.operation.key != Value::Nil,
            Outcome::Fail(_) => false,
        };
        fits && !left.iter().any(|other| other.precedes(op))
            && is_linearizable(&log, &[&left[..next], &left[next + 1..]].concat(), revisions_max)
    };
    left.iter().enumerate().any(goes_on)
        || log.len() < revisions_max
            && is_linearizable(&[&log[..], &[None]].concat(), left, revisions_max)
}

/// Operations of a store that sometimes forgets a change, hides one, or drops a row or an event.
fn watched_store(random: &mut Random) -> Vec<Op> {
    let mut log = Log::new();
    let op = |number: u64| {
        let key = random.below(2) as i64;
        let bounds = [Value::Int(0), Value::Int(key + 1)];
        // Only a history with an event can be valid, so each begins with a put and a poll.
        let kind = match number {
            0 => 0,
            1 => 7,
            _ => random.below(8),
        };
        let operation = match kind {
            0..3 => Operation::new(Function::Put, key, Value::Int(number as i64)),
            3 | 4 => Operation::new(Function::Delete, key, Value::Nil),
            5 => Operation::new(Function::Read, Value::Nil, list(bounds)),
            _ => {
                let from = Value::Int(random.between(1, number.min(3)) as i64);
                Operation::new(Function::Poll, Value::Nil, list([from].into_iter().chain(bounds)))
            }
        };
        match random.below(16) {
            0 => drop(log.pop()),
            1 => log.push(Some((Value::Int(key), Value::Nil))),
            2 => log.last_mut().into_iter().for_each(|last| *last = None),
            _ => {}
        }
        let mut result = apply(&mut log, &operation);
        if operation.function == Function::Poll && random.chance(1, 3) {
            let dropped = random.below(3) as usize;
            let events = items(&result).iter().enumerate().filter(|(at, _)| *at != dropped);
            result = list(events.map(|(_, event)| event.clone()));
        } else if let [Value::Int(from), _, _] = items(&operation.value)
            && random.chance(1, 6)
        {
            result = Value::pair(Value::text("compacted"), Value::Int(from + 1));
        }
        let outcome = match random.below(24) {
            0 => Outcome::Fail(ErrorClass::NoLeader),
            1..8 => Outcome::Info(ErrorClass::Timeout),
            _ => Outcome::Ok(result),
        };
        Op { operation, outcome, span: span(number, random) }
    };
    (0..8).map(op).collect()
}

/// Operations on a table whose reads lack some of the rows.
fn table(random: &mut Random) -> Vec<Op> {
    let mut rows = Vec::new();
    let op = |number: u64| {
        let (operation, result) = if random.chance(1, 2) {
            rows.push(Value::Int(random.below(8) as i64));
            (Operation::new(Function::Write, Value::Nil, rows[rows.len() - 1].clone()), Value::Nil)
        } else {
            let seen = rows.iter().filter(|_| random.chance(4, 5)).cloned();
            (Operation::new(Function::Read, Value::Nil, Value::Nil), list(seen))
        };
        let outcome = match random.below(16) {
            0 => Outcome::Fail(ErrorClass::NoLeader),
            1..4 => Outcome::Info(ErrorClass::Timeout),
            _ => Outcome::Ok(result),
        };
        Op { operation, outcome, span: span(number, random) }
    };
    (0..7).map(op).collect()
}

/// Whether each read shows the values of a set of writes that had begun, and that has all writes
/// which precede one of its members.
fn keeps_causes(ops: &[Op]) -> bool {
    let is_write = |op: &&Op| {
        op.operation.function == Function::Write && !matches!(op.outcome, Outcome::Fail(_))
    };
    let writes: Vec<&Op> = ops.iter().filter(is_write).collect();
    ops.iter().all(|read| {
        let Outcome::Ok(Value::List(seen)) = &read.outcome else { return true };
        (0..1_u32 << writes.len()).any(|set| {
            let part = |bit| {
                writes.iter().zip(0..).filter(move |(_, at)| set >> at & 1 == bit).map(|it| *it.0)
            };
            seen.iter().all(|value| part(1).any(|write| write.operation.value == *value))
                && part(1)
                    .all(|write| seen.contains(&write.operation.value) && !read.precedes(write))
                && part(0).all(|hidden| !part(1).any(|write| hidden.precedes(write)))
        })
    })
}

fn compare(
    checker: &dyn Checker,
    count: u64,
    sample: fn(&mut Random) -> Vec<Op>,
    oracle: fn(&[Op]) -> bool,
) {
    let (mut valid, mut invalid) = (0, 0);
    for number in 0..count {
        let ops = sample(&mut Seed(number).random());
        let (found, is_legal) = (verdict(checker, &ops), oracle(&ops));
        let wrong = if is_legal { Verdict::Invalid } else { Verdict::Valid };
        assert_ne!(found, wrong, "{number}: {ops:?}");
        // Only the choice of revisions for several unreported changes is a guess.
        let is_unknown = |op: &&Op| matches!(op.outcome, Outcome::Info(_));
        assert!(is_legal || found == Verdict::Invalid || ops.iter().filter(is_unknown).count() > 1);
        valid += u64::from(found == Verdict::Valid);
        invalid += u64::from(found == Verdict::Invalid);
    }
    report_counts(checker.name(), count, valid, invalid);
    assert!(valid > count / 4 && invalid > count / 10, "{valid} and {invalid}");
}

fn compare_both(count: u64) {
    compare(&Watch, count, watched_store, |ops| {
        let revision = |op: &Op| match (&op.outcome, op.operation.function) {
            (Outcome::Ok(result), _) if compacted(result).is_some() => {
                compacted(result).map(Value::Int)
            }
            (Outcome::Ok(result), Function::Poll) => {
                items(result).last().map(|it| items(it)[0].clone())
            }
            (Outcome::Ok(result), function) => {
                Some(items(result)[usize::from(function != Function::Read)].clone())
            }
            _ => None,
        };
        let highest =
            if let Some(Value::Int(it)) = ops.iter().filter_map(revision).max() { it } else { 0 };
        is_linearizable(&Log::new(), &ops.iter().collect::<Vec<_>>(), highest as usize)
    });
    compare(&CausalReverse, count, table, keeps_causes);
}

#[test]
fn watches_and_inserts_agree_with_their_oracles() {
    compare_both(2_000);
}

#[test]
#[ignore = "takes minutes; see scripts/measure/oracles"]
fn many_watches_and_inserts_agree_with_their_oracles() {
    compare_both(300_000);
}

#[test]
fn only_an_event_tests_a_watch() {
    let verdict = |result: &str| {
        let put = "0 invoke put@1 a\n0 ok put@1 [a 4]\n0 invoke read\n0 ok read [4 [[1 a 4]]]";
        judge_script(&Watch, &format!("{put}\n0 invoke poll 2\n0 ok poll {result}")).verdict
    };
    let expected = [Verdict::Unknown, Verdict::Unknown, Verdict::Valid];
    assert_eq!(["[]", "[compacted 4]", "[[4 1 a]]"].map(verdict), expected);
}

#[test]
fn an_unread_key_is_unknown_only_if_no_other_one_is_read() {
    let writes = "0 invoke write@1 a\n0 ok write@1 a\n0 invoke write@2 a\n0 ok write@2 a\n";
    assert_eq!(judge_script(&CausalReverse, writes).verdict, Verdict::Unknown);
    let found = judge_script(&CausalReverse, &format!("{writes}0 invoke read@1\n0 ok read@1 [a]"));
    assert_eq!(found.verdict, Verdict::Valid);
    assert!(found.details.contains(&"not judged: 1 untested key".to_owned()), "{found:#?}");
}
