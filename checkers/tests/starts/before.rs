//! Objects with an initial value, compared with histories that begin with the operations that
//! produce this value. The verdicts must be the same.

use tribunal_history::{
    Event, EventKind, Function, History, Nanos, Operation, Outcome, ProcessId, Seed, Value,
    ValueId, Verdict,
};

use crate::starts::objects::{COUNTER, QUEUE, SET, TRANSACTIONS, number};
use crate::starts::plain::{Object, items, list, random_history};
use crate::starts::{judged, numbers, shown};

const HISTORY_COUNT: u64 = 2_000;

/// History that begins with these operations of a separate client.
fn after(operations: &[(Function, Value, Value)], history: &History) -> History {
    let mut all = History::new();
    for (function, argument, answer) in operations {
        let operation = Operation::new(*function, Value::Nil, argument.clone());
        all.invoke(Nanos(0), ProcessId(1_000), None, &operation).unwrap();
        all.complete(Nanos(0), ProcessId(1_000), &Outcome::Ok(answer.clone())).unwrap();
    }
    for event in history.events() {
        let value = all.values_mut().intern(&history.value(event.value));
        all.push(Event { value, error: ValueId::NIL, ..*event }).unwrap();
    }
    all
}

fn compare(model: &str, object: Object, start: &Value, steps: &[(Function, Value, Value)]) {
    let mut invalid = 0;
    for number in 0..HISTORY_COUNT {
        let mut random = Seed(17).child_at(model, number).random();
        let history = random_history(&mut random, object, start);
        let begun = judged(model, Some(start.clone()), &history).remove(0);
        let whole = judged(model, None, &after(steps, &history)).remove(0);
        assert_eq!(
            (begun.verdict, &begun.anomaly),
            (whole.verdict, &whole.anomaly),
            "{model} from {start}\n{}{begun:#?}{whole:#?}",
            shown(&history)
        );
        invalid += u64::from(begun.verdict == Verdict::Invalid);
    }
    println!("{model}: {invalid} of {HISTORY_COUNT} are invalid");
    assert!(
        (HISTORY_COUNT / 50..HISTORY_COUNT).contains(&invalid),
        "{invalid} of {model} are invalid"
    );
}

/// For each element, an operation with this function. The element is both the argument and the
/// answer, as in `add 1` → 1.
fn for_elements(function: Function, elements: &Value) -> Vec<(Function, Value, Value)> {
    items(elements).into_iter().map(|one| (function, one.clone(), one)).collect()
}

#[test]
fn sets_may_begin_with_elements() {
    let growing = Object {
        ask: |random, number| match random.below(2) {
            0 => (Function::Read, Value::Nil),
            _ => (Function::Add, Value::Int(number)),
        },
        ..SET
    };
    let start = numbers(&[1, 2]);
    for model in ["set", "set-full", "set-full-linearizable"] {
        compare(model, growing, &start, &for_elements(Function::Add, &start));
    }
}

#[test]
fn counters_may_begin_with_a_sum() {
    let start = Value::Int(5);
    for model in ["counter", "pn-counter"] {
        compare(model, COUNTER, &start, &for_elements(Function::Add, &list(vec![start.clone()])));
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_queues_may_begin_with_elements() {
    let drained = Object {
        step: |state, function, argument| match function {
            Function::Drain => (list(Vec::new()), state.clone()),
            _ => (QUEUE.step)(state, function, argument),
        },
        ask: |random, number| match random.below(5) {
            0 => (Function::Drain, Value::Nil),
            1 | 2 => (Function::Dequeue, Value::Nil),
            _ => (Function::Enqueue, Value::Int(number)),
        },
        ..QUEUE
    };
    let start = numbers(&[8, 7]);
    for model in ["total-queue", "queue-linearizable", "unordered-queue", "priority-queue"] {
        compare(model, drained, &start, &for_elements(Function::Enqueue, &start));
    }
}

#[test]
fn generators_may_begin_with_used_ids() {
    let ids = Object {
        step: |state, _, _| {
            let mut given = items(state);
            let next = Value::Int(given.len() as i64);
            given.push(next.clone());
            (list(given), next)
        },
        ask: |_, _| (Function::Generate, Value::Nil),
        ..SET
    };
    let start = numbers(&[0, 1]);
    let given = |id: Value| (Function::Generate, Value::Nil, id);
    let steps: Vec<_> = items(&start).into_iter().map(given).collect();
    compare("unique-ids", ids, &start, &steps);
    compare("id-generator", ids, &start, &steps);
}

#[test]
fn fenced_locks_may_begin_after_a_token() {
    let lock = Object {
        step: |state, _, _| {
            let token = Value::Int(number(state) + 1);
            (token.clone(), token)
        },
        ask: |_, _| (Function::Acquire, Value::Nil),
        ..SET
    };
    // No client releases the lock, so a legal history has at most one acquire that ended.
    let start = Value::Int(3);
    let steps = [
        (Function::Acquire, Value::Nil, start.clone()),
        (Function::Release, Value::Nil, Value::Nil),
    ];
    compare("fenced-lock", lock, &start, &steps);
}

/// Copy of the history in which `first` and nil are exchanged, except in the arguments of reads.
fn exchanged(history: &History, first: &Value) -> History {
    let mut other = History::new();
    for event in history.events() {
        let steps = items(&history.value(event.value)).into_iter().map(|step| {
            let mut step = items(&step);
            let is_asked = event.kind != EventKind::Ok && step[0] == Value::text("r");
            match &step[2] {
                _ if is_asked => {}
                Value::Nil => step[2] = first.clone(),
                value if value == first => step[2] = Value::Nil,
                _ => {}
            }
            list(step)
        });
        let value = other.values_mut().intern(&list(steps.collect()));
        other.push(Event { value, error: ValueId::NIL, ..*event }).unwrap();
    }
    other
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_forks_do_not_depend_on_the_initial_value() {
    let forks = Object {
        ask: |random, number| {
            let step = |name, key, value| list(vec![Value::text(name), Value::Int(key), value]);
            let steps = match random.below(2) {
                0 => (0..2).map(|key| step("r", key, Value::Nil)).collect(),
                _ => vec![step("w", random.below(2) as i64, Value::Int(number))],
            };
            (Function::Txn, list(steps))
        },
        ..TRANSACTIONS
    };
    let mut invalid = 0;
    for number in 0..10 * HISTORY_COUNT {
        let mut random = Seed(18).child_at("forks", number).random();
        let history = random_history(&mut random, forks, &Value::Nil);
        let usual = judged("long-fork", None, &history).remove(0);
        let first = Value::Int(0);
        let begun = judged("long-fork", Some(first.clone()), &exchanged(&history, &first));
        let (verdict, anomaly) = (begun[0].verdict, &begun[0].anomaly);
        assert_eq!((usual.verdict, &usual.anomaly), (verdict, anomaly), "{}", shown(&history));
        invalid += u64::from(verdict == Verdict::Invalid);
    }
    assert!(invalid > HISTORY_COUNT / 50, "{invalid} are invalid");
}
