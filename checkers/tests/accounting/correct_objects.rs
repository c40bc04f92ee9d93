//! Histories of correct objects with crashed operations. No checker may find such a history
//! invalid.

use tribunal_checkers::Checker;
use tribunal_checkers::accounting::{
    AllOrNothing, Bank, ConvergedSet, CounterBounds, LongFork, NothingInvented, PnCounter, Set,
    SetFull, TotalQueue, UniqueIds,
};
use tribunal_history::{EventKind, Seed, Value, Verdict};

use crate::accounting::script::{history, judge};
use crate::accounting::world::{
    BankObject, CounterObject, IdObject, Object, QueueObject, RegistersObject, SetObject, Shape,
    StoreObject, run,
};

pub(crate) type Case = (&'static str, Box<dyn Checker>, fn(u64) -> Box<dyn Object>);

/// Each checker with its name, and the object for a random run with a number.
pub(crate) fn cases() -> Vec<Case> {
    let set = |number| -> Box<dyn Object> {
        Box::new(SetObject { repeats: number % 2 == 0, ..SetObject::default() })
    };
    let queue = |number| -> Box<dyn Object> {
        Box::new(QueueObject {
            repeats: number % 2 == 0,
            undrained: number % 3 == 0,
            ..QueueObject::default()
        })
    };
    let counter = |number| -> Box<dyn Object> {
        Box::new(CounterObject { negative: number % 2 == 0, ..CounterObject::default() })
    };
    let store = |number| -> Box<dyn Object> {
        Box::new(StoreObject { rewrites: number % 2 == 0, ..StoreObject::default() })
    };
    vec![
        ("set", Box::new(Set), set),
        ("converged set", Box::new(ConvergedSet), set),
        ("set-full", Box::new(SetFull::new()), set),
        ("linearizable set", Box::new(SetFull::linearizable()), set),
        ("queue", Box::new(TotalQueue::at_least_once()), queue),
        ("lossy queue", Box::new(TotalQueue::at_most_once()), queue),
        ("exact queue", Box::new(TotalQueue::exactly_once()), queue),
        ("ids", Box::new(UniqueIds), |_| Box::new(IdObject::default())),
        ("counter", Box::new(CounterBounds), counter),
        ("pn-counter", Box::new(PnCounter), counter),
        ("nothing invented in a set", Box::new(NothingInvented::values()), set),
        ("nothing invented in a queue", Box::new(NothingInvented::values()), queue),
        ("nothing invented in a counter", Box::new(NothingInvented::sums()), counter),
        ("bank", Box::new(Bank::new()), |number| {
            Box::new(BankObject { sparse: number % 2 == 0, ..BankObject::default() })
        }),
        ("given bank", Box::new(Bank::new().total(10).accounts((0..3).map(Value::Int))), |_| {
            Box::new(BankObject::default())
        }),
        ("fork", Box::new(LongFork::new()), store),
        ("transactions", Box::new(AllOrNothing), |_| Box::new(RegistersObject::default())),
    ]
}

fn assert_never_invalid(count: u64) {
    for (name, checker, object) in cases() {
        let mut valid = 0;
        for number in 0..count {
            let mut random = Seed(4).child_at(name, number).random();
            let operations = random.between(2, 60);
            let clients = random.between(1, 8) as u32;
            let shape = Shape { operations, clients, ..Shape::HONEST };
            let lines = run(&mut random, shape, &mut *object(number));
            let finding = judge(&*checker, history(&lines));
            assert_ne!(finding.verdict, Verdict::Invalid, "{name} {number}: {finding:#?}");
            let is_undecided = finding.verdict == Verdict::Unknown && name.starts_with("nothing");
            assert!(
                !is_undecided || lines.iter().all(|it| it.kind != EventKind::Ok),
                "{finding:#?}"
            );
            valid += u64::from(finding.verdict == Verdict::Valid);
        }
        assert!(valid * 5 >= count, "{name}: only {valid} of {count} are valid");
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_correct_object_is_never_invalid() {
    assert_never_invalid(800);
}

/// Long version with 100,000 histories for each checker, which takes less than a minute in release
/// mode.
#[test]
#[ignore = "a minute; cargo test --release -p tribunal-checkers correct_objects -- --ignored"]
fn a_correct_object_is_never_invalid_in_a_million_runs() {
    assert_never_invalid(100_000);
}
