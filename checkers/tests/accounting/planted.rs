//! Correct runs with one planted defect, which the checker must find and classify.

use tribunal_checkers::Checker;
use tribunal_checkers::accounting::{
    Bank, CounterBounds, LongFork, PnCounter, Set, SetFull, TotalQueue, UniqueIds,
};
use tribunal_history::{EventKind, Seed, Value, Verdict};

use crate::accounting::script::{Line, history, judge, lines};
use crate::accounting::world::{
    BankObject, CounterObject, IdObject, Object, QueueObject, SetObject, Shape, StoreObject, run,
};

/// Function that plants a defect; returns false if the run has no place for it.
type Plant = fn(&mut Vec<Line>) -> bool;

/// Asserts that a checker accepts random correct runs, and finds `anomaly` after `plant`.
fn assert_found(
    (checker, anomaly): (&dyn Checker, &str),
    shape: Shape,
    object: impl Fn() -> Box<dyn Object>,
    plant: Plant,
) {
    let mut planted = 0;
    for number in 0..300 {
        let mut random = Seed(8).child_at(anomaly, number).random();
        let mut events = run(&mut random, shape, &mut *object());
        let before = judge(checker, history(&events));
        assert_ne!(before.verdict, Verdict::Invalid, "{number}: {before:#?}");
        if !plant(&mut events) {
            continue;
        }
        planted += 1;
        let finding = judge(checker, history(&events));
        assert_eq!(finding.anomaly, anomaly, "{number}: {finding:#?}\n{events:#?}");
    }
    assert!(planted >= 100, "{anomaly} was planted {planted} times");
}

/// List that the last operation returned.
fn last_answer(events: &mut [Line]) -> Vec<Value> {
    match &events.last().expect("a run has events").value {
        Value::List(items) => items.to_vec(),
        other => panic!("{other} is no list"),
    }
}

fn set_last_answer(events: &mut [Line], items: Vec<Value>) {
    events.last_mut().expect("a run has events").value = Value::List(items.into());
}

fn acknowledged(events: &[Line], function: &str) -> Vec<Value> {
    let ok = |line: &&Line| line.kind == EventKind::Ok && line.function == function;
    events.iter().filter(ok).map(|line| line.value.clone()).collect()
}

/// Removes from the last answer an element that an `ok` call of `function` added.
fn lose_acknowledged(events: &mut [Line], function: &str) -> bool {
    let (mut items, kept) = (last_answer(events), acknowledged(events, function));
    let Some(place) = items.iter().position(|item| kept.contains(item)) else { return false };
    items.remove(place);
    set_last_answer(events, items);
    true
}

/// Adds an element to the last answer.
fn add_to_last_answer(events: &mut [Line], item: Value) -> bool {
    let mut items = last_answer(events);
    items.push(item);
    set_last_answer(events, items);
    true
}

#[test]
fn defects_of_sets_are_classified() {
    let set = || -> Box<dyn Object> { Box::new(SetObject::default()) };
    for checker in [&Set as &dyn Checker, &SetFull::new(), &SetFull::linearizable()] {
        assert_found((checker, "lost element"), Shape::HONEST, set, |events| {
            lose_acknowledged(events, "add")
        });
        assert_found((checker, "unexpected element"), Shape::HONEST, set, |events| {
            add_to_last_answer(events, Value::Int(999))
        });
        assert_found((checker, "unexpected element"), Shape::HONEST, set, |events| {
            let failed = |line: &&Line| line.kind == EventKind::Fail && line.function == "add";
            let Some(line) = events.iter().find(failed) else { return false };
            let element = line.value.clone();
            add_to_last_answer(events, element)
        });
    }
    assert_found((&SetFull::new(), "duplicate element"), Shape::HONEST, set, |events| {
        let Some(first) = last_answer(events).first().cloned() else { return false };
        add_to_last_answer(events, first)
    });
    assert_found((&SetFull::linearizable(), "stale read"), Shape::HONEST, set, |events| {
        // Removes an element from a read that began after the element was acknowledged.
        let items = last_answer(events);
        let reading = |line: &Line| line.kind == EventKind::Ok && line.function == "read";
        let length = events.len() - 1;
        for place in (0..length).rev().filter(|place| reading(&events[*place])) {
            let begun = events[..place].iter().rposition(|line| {
                line.process == events[place].process && line.kind == EventKind::Invoke
            });
            let known = acknowledged(&events[..begun.unwrap()], "add");
            if let Value::List(seen) = &events[place].value
                && let Some(hidden) = seen.iter().position(|item| known.contains(item))
            {
                assert!(items.contains(&seen[hidden]));
                let mut seen = seen.to_vec();
                seen.remove(hidden);
                events[place].value = Value::List(seen.into());
                return true;
            }
        }
        false
    });
}

#[test]
fn one_of_the_last_reads_of_a_set_has_all_elements() {
    for (other, anomaly) in [("[2]", "lost element"), ("[1 2]", "")] {
        let script = format!(
            "0 invoke add 1\n0 ok add 1\n0 invoke add 2\n0 ok add 2\n\
             1 invoke read\n2 invoke read\n2 ok read [1]\n1 ok read {other}"
        );
        let finding = judge(&SetFull::new(), history(&lines(&script)));
        assert_eq!(
            (&*finding.anomaly, finding.verdict == Verdict::Valid),
            (anomaly, anomaly.is_empty())
        );
    }
}

#[test]
fn defects_of_queues_are_classified() {
    let queue = || -> Box<dyn Object> { Box::new(QueueObject::default()) };
    let shape = Shape { info_every: 0, ..Shape::HONEST };
    for checker in [TotalQueue::at_least_once(), TotalQueue::exactly_once()] {
        assert_found((&checker, "lost element"), shape, queue, |events| {
            lose_acknowledged(events, "enqueue")
        });
        assert_found((&checker, "unexpected element"), Shape::HONEST, queue, |events| {
            add_to_last_answer(events, Value::Int(999))
        });
    }
    for checker in [TotalQueue::at_most_once(), TotalQueue::exactly_once()] {
        assert_found((&checker, "duplicate element"), shape, queue, |events| {
            let delivered = acknowledged(events, "dequeue");
            let Some(item) = delivered.into_iter().find(|item| !item.is_nil()) else {
                return false;
            };
            add_to_last_answer(events, item)
        });
    }
}

/// Adds `by` to the number that the last operation returned.
fn shift_last_answer(events: &mut [Line], by: i64) -> bool {
    let line = events.last_mut().expect("a run has events");
    let number = if let Value::Int(number) = line.value { number } else { 0 };
    line.value = Value::Int(number + by);
    true
}

#[test]
fn defects_of_counters_and_ids_are_classified() {
    let counter = || -> Box<dyn Object> {
        Box::new(CounterObject { negative: true, ..CounterObject::default() })
    };
    for (anomaly, checker) in [
        ("counter out of bounds", &CounterBounds as &dyn Checker),
        ("wrong final count", &PnCounter),
    ] {
        assert_found((checker, anomaly), Shape::HONEST, counter, |events| {
            shift_last_answer(events, 500)
        });
        assert_found((checker, anomaly), Shape::HONEST, counter, |events| {
            shift_last_answer(events, -500)
        });
    }
    let quiet = Shape { info_every: 0, ..Shape::HONEST };
    assert_found((&PnCounter, "wrong final count"), quiet, counter, |events| {
        shift_last_answer(events, 1)
    });
    assert_found((&CounterBounds, "counter out of bounds"), quiet, counter, |events| {
        shift_last_answer(events, -1)
    });
    let ids = || -> Box<dyn Object> { Box::new(IdObject::default()) };
    assert_found((&UniqueIds, "duplicate id"), Shape::HONEST, ids, |events| {
        let given = acknowledged(events, "generate");
        let [first, .., _] = &given[..] else { return false };
        let ok = |line: &Line| line.kind == EventKind::Ok;
        let place = events.iter().rposition(ok).unwrap();
        events[place].value = first.clone();
        true
    });
}

/// Changes the last read: sets the balance of `account`, and removes all later accounts.
fn change_balance(events: &mut [Line], account: usize, balance: Value) -> bool {
    let reading = |line: &Line| line.kind == EventKind::Ok && line.function == "read";
    let places: Vec<usize> = (0..events.len()).filter(|at| reading(&events[*at])).collect();
    let [_, .., place] = places[..] else { return false };
    let Value::List(items) = &events[place].value else { return false };
    let mut items = items.to_vec();
    items.truncate(account);
    items.push(Value::pair(Value::Int(account as i64), balance));
    events[place].value = Value::List(items.into());
    true
}

#[test]
fn defects_of_banks_are_classified() {
    let bank = || -> Box<dyn Object> { Box::new(BankObject::default()) };
    let given = Bank::new().accounts((0..3).map(Value::Int));
    assert_found((&given, "unexpected account"), Shape::HONEST, bank, |events| {
        change_balance(events, 3, Value::Int(0))
    });
    let cases: [(&str, Plant); 3] = [
        ("unexpected account", |events| change_balance(events, 3, Value::Int(1))),
        ("nil balance", |events| change_balance(events, 2, Value::Nil)),
        ("wrong total", |events| change_balance(events, 2, Value::Int(11))),
    ];
    for (anomaly, plant) in cases {
        assert_found((&Bank::new(), anomaly), Shape::HONEST, bank, plant);
    }
    let overdrawn = || -> Box<dyn Object> {
        Box::new(BankObject { balances: [4, 6, 0], ..BankObject::default() })
    };
    assert_found((&Bank::new(), "negative balance"), Shape::HONEST, overdrawn, |events| {
        let script = "90009 invoke read\n90009 ok read [[0 11] [1 -1] [2 0]]";
        events.extend(lines(script));
        true
    });
}

#[test]
fn defects_of_stores_are_classified() {
    let store = || -> Box<dyn Object> { Box::new(StoreObject::default()) };
    let calm = Shape { info_every: 0, ..Shape::HONEST };
    let assert_found = |anomaly: &str, plant: Plant| {
        assert_found((&LongFork::new(), anomaly), calm, store, plant);
    };
    assert_found("long fork", |events| {
        events.extend(lines(
            "90091 invoke txn [[w 20 1]]
             90092 invoke txn [[w 21 1]]
             90091 ok txn [[w 20 1]]
             90092 ok txn [[w 21 1]]
             90093 invoke txn [[r 20 nil] [r 21 nil]]
             90094 invoke txn [[r 20 nil] [r 21 nil]]
             90093 ok txn [[r 20 1] [r 21 nil]]
             90094 ok txn [[r 21 1] [r 20 nil]]",
        ));
        true
    });
    assert_found("backward read", |events| {
        events.extend(lines(
            "90091 invoke txn [[w 20 1]]
             90091 ok txn [[w 20 1]]
             90091 invoke txn [[w 20 2]]
             90091 ok txn [[w 20 2]]
             90093 invoke txn [[r 20 nil] [r 21 nil]]
             90093 ok txn [[r 20 2] [r 21 nil]]
             90093 invoke txn [[r 20 nil] [r 21 nil]]
             90093 ok txn [[r 20 1] [r 21 nil]]",
        ));
        true
    });
    assert_found("value from nowhere", |events| {
        events.extend(lines(
            "90091 invoke txn [[w 20 1]]
             90091 fail txn [[w 20 1]]
             90093 invoke txn [[r 20 nil] [r 21 nil]]
             90093 ok txn [[r 20 1] [r 21 nil]]",
        ));
        true
    });
}
