//! Comparison of each checker with its oracle, on many small random histories with false answers.

use std::collections::BTreeMap;

use tribunal_checkers::Checker;
use tribunal_checkers::accounting::{
    AllOrNothing, Bank, ConvergedSet, CounterBounds, LongFork, PnCounter, Set, SetFull, TotalQueue,
    UniqueIds,
};
use tribunal_history::{EventKind, Finding, History, Seed, Value, Verdict};
use tribunal_sampling::sample;

use crate::accounting::oracle::{self, OracleResult};
use crate::accounting::script::{Dress, figure, judge};
use crate::accounting::world::{
    BankObject, CounterObject, IdObject, Object, QueueObject, RegistersObject, SetObject, Shape,
    StoreObject, run,
};
use crate::oracle_report::report_counts;

/// Checker with its oracle. The oracle gets the finding only to choose among several right classes.
type Compared<'a> = (&'a dyn Checker, &'a dyn Fn(&History, &Finding) -> OracleResult);

/// Judges `count` random histories with a checker and its oracle, which must agree. Returns the
/// number of findings by anomaly class, or by verdict if there is no violation.
fn compare(
    name: &str,
    count: u64,
    (checker, oracle): Compared<'_>,
    mut object: impl FnMut(u64) -> (Shape, Box<dyn Object>),
) -> BTreeMap<String, u64> {
    let mut met: BTreeMap<String, u64> = BTreeMap::new();
    for number in 0..count {
        let mut random = Seed(2).child_at(name, number).random();
        let (mut shape, mut object) = object(number);
        shape.operations = random.between(2, shape.operations);
        shape.finals = random.below(3) as u32;
        let lines = run(&mut random, shape, &mut *object);
        let made = Dress::ALL[number as usize % Dress::ALL.len()].history(&lines);
        let finding = judge(checker, made.clone());
        let has_happened =
            lines.iter().any(|it| matches!(it.kind, EventKind::Ok | EventKind::Info));
        let (verdict, anomaly, figures) =
            if has_happened { oracle(&made, &finding) } else { (Verdict::Unknown, "", Vec::new()) };
        let which = || format!("{name} {number}: {finding:#?}\n{lines:#?}");
        assert_eq!((finding.verdict, &*finding.anomaly), (verdict, anomaly), "{}", which());
        for (name, expected) in figures {
            assert_eq!(figure(&finding, name), expected, "{name} of {}", which());
        }
        let entry =
            if verdict == Verdict::Invalid { finding.anomaly.clone() } else { verdict.to_string() };
        *met.entry(entry).or_default() += 1;
    }
    let times = |verdict: Verdict| met.get(&verdict.to_string()).copied().unwrap_or(0);
    let (valid, unknown) = (times(Verdict::Valid), times(Verdict::Unknown));
    report_counts(checker.name(), count, valid, count - valid - unknown);
    met
}

/// Asserts that each of these classes occurred in at least 1 % of the histories.
fn assert_all_met(met: &BTreeMap<String, u64>, names: &[&str]) {
    let all: u64 = met.values().sum();
    for name in names {
        let count = met.get(*name).copied().unwrap_or(0);
        assert!(count * 100 >= all, "{name} was met {count} times: {met:?}");
    }
}

/// Number of histories for each checker in the default run.
const COUNT: u64 = 4_000;
/// Number of histories for each checker in the long version.
const MANY: u64 = 1_000_000;

fn compare_sets(count: u64) {
    let met = compare("set", count, (&Set, &|it, _| oracle::set(it)), |number| {
        (Shape::LIAR, Box::new(SetObject { repeats: number % 2 == 0, ..SetObject::default() }))
    });
    assert_all_met(&met, &["valid", "unknown", "lost element", "unexpected element"]);
    let met = compare(
        "converged",
        count,
        (&ConvergedSet, &|it, _| oracle::converged_set(it)),
        |number| {
            (Shape::LIAR, Box::new(SetObject { repeats: number % 2 == 0, ..SetObject::default() }))
        },
    );
    let anomalies = ["lost element", "unexpected element", "copies differ in the end"];
    assert_all_met(&met, &[&["valid", "unknown"][..], &anomalies].concat());
}

fn compare_full_sets(count: u64) {
    for linearizable in [false, true] {
        let checker = if linearizable { SetFull::linearizable() } else { SetFull::new() };
        let oracle = |history: &History, _: &Finding| oracle::set_full(history, linearizable);
        let met = compare("set-full", count, (&checker, &oracle), |number| {
            let shape = Shape { operations: 14, ..Shape::LIAR };
            (shape, Box::new(SetObject { repeats: number % 2 == 0, ..SetObject::default() }))
        });
        let all = ["valid", "unknown", "lost element", "unexpected element", "duplicate element"];
        assert_all_met(&met, &all);
        assert_eq!(linearizable, met.contains_key("stale read"), "{met:?}");
    }
}

fn compare_queues(count: u64) {
    let cases = [
        (TotalQueue::at_least_once(), false, true),
        (TotalQueue::at_most_once(), true, false),
        (TotalQueue::exactly_once(), false, false),
    ];
    for (checker, loses, duplicates) in cases {
        let oracle = |history: &History, _: &Finding| oracle::queue(history, loses, duplicates);
        let met = compare("queue", count, (&checker, &oracle), |number| {
            let object = QueueObject {
                repeats: number % 2 == 0,
                undrained: number % 3 == 0,
                ..QueueObject::default()
            };
            (Shape { operations: 14, ..Shape::LIAR }, Box::new(object))
        });
        assert_all_met(&met, &["valid", "unexpected element"]);
        assert_eq!(!loses, met.contains_key("lost element"), "{met:?}");
        assert_eq!(!duplicates, met.contains_key("duplicate element"), "{met:?}");
    }
}

fn compare_ids(count: u64) {
    let met = compare("ids", count, (&UniqueIds, &|it, _| oracle::ids(it)), |_| {
        (Shape::LIAR, Box::new(IdObject::default()))
    });
    assert_all_met(&met, &["valid", "duplicate id"]);
    assert!(met.contains_key("unknown"));
}

fn compare_counters(count: u64) {
    let met = compare("counter", count, (&CounterBounds, &|it, _| oracle::counter(it)), |number| {
        (Shape::LIAR, Box::new(CounterObject { negative: number % 2 == 0, ..Default::default() }))
    });
    assert_all_met(&met, &["valid", "counter out of bounds"]);
    let met =
        compare("pn-counter", count, (&PnCounter, &|it, _| oracle::pn_counter(it)), |number| {
            (
                Shape::LIAR,
                Box::new(CounterObject { negative: number % 2 == 0, ..Default::default() }),
            )
        });
    assert_all_met(&met, &["valid", "unknown", "wrong final count"]);
}

fn compare_banks(count: u64) {
    let bank = Bank::new().total(10).accounts((0..3).map(Value::Int));
    let met = compare("bank", count, (&bank, &|it, _| oracle::bank(it)), |number| {
        let object = BankObject { negative: number % 7 == 0, ..BankObject::default() };
        (Shape { lie_every: 12, ..Shape::LIAR }, Box::new(object))
    });
    let errors = ["unexpected account", "nil balance", "wrong total", "negative balance"];
    assert_all_met(&met, &errors);
    assert_all_met(&met, &["valid", "unknown"]);
    let oracle = |history: &History, finding: &Finding| {
        let class = errors.into_iter().find(|class| *class == finding.anomaly);
        (oracle::unknown_bank(history), class.unwrap_or_default(), Vec::new())
    };
    let met = compare("unknown bank", count, (&Bank::new(), &oracle), |number| {
        let object = BankObject { sparse: number % 2 == 0, ..BankObject::default() };
        (Shape { lie_every: 6, ..Shape::LIAR }, Box::new(object))
    });
    assert_all_met(&met, &["valid", "unknown", "wrong total", "negative balance"]);
    assert!(met.contains_key("unexpected account"), "{met:?}");
}

fn compare_forks(count: u64) {
    for sessions in [true, false] {
        let checker = if sessions { LongFork::new() } else { LongFork::forks_only() };
        let oracle = |history: &History, _: &Finding| oracle::long_fork(history, sessions);
        let met = compare("fork", count, (&checker, &oracle), |number| {
            let shape = Shape { operations: 16, lie_every: 6, info_every: 12, ..Shape::LIAR };
            (shape, Box::new(StoreObject { rewrites: number % 2 == 0, ..StoreObject::default() }))
        });
        assert_all_met(&met, &["valid", "unknown", "long fork", "value from nowhere"]);
        assert_eq!(sessions, met.contains_key("backward read"), "{met:?}");
    }
}

fn compare_transactions(count: u64) {
    let compared: Compared<'_> = (&AllOrNothing, &|it, _| oracle::all_or_nothing(it));
    let met = compare("transactions", count, compared, |_| {
        let shape = Shape { operations: 5, lie_every: 4, info_every: 8, ..Shape::LIAR };
        (shape, Box::new(RegistersObject::default()))
    });
    assert_all_met(&met, &["valid", "unknown", "half a transaction", "value from nowhere"]);
    assert!(met.contains_key("aborted read") && met.contains_key("circular reads"), "{met:?}");
}

#[test]
fn sets_agree_with_the_oracle() {
    compare_sets(sample(COUNT));
}

#[test]
fn full_sets_agree_with_the_oracle() {
    compare_full_sets(sample(COUNT));
}

#[test]
fn queues_agree_with_the_oracle() {
    compare_queues(sample(COUNT));
}

#[test]
fn ids_agree_with_the_oracle() {
    compare_ids(sample(COUNT));
}

#[test]
fn counters_agree_with_the_oracle() {
    compare_counters(sample(COUNT));
}

#[test]
fn banks_agree_with_the_oracle() {
    compare_banks(sample(COUNT));
}

#[test]
fn forks_agree_with_the_oracle() {
    compare_forks(sample(COUNT));
}

#[test]
fn transactions_agree_with_the_oracle() {
    compare_transactions(sample(COUNT));
}

#[test]
#[ignore = "minutes in release mode"]
fn a_million_histories_of_each_object_agree_with_the_oracle() {
    compare_sets(MANY);
    compare_full_sets(MANY);
    compare_queues(MANY);
    compare_ids(MANY);
    compare_counters(MANY);
    compare_banks(MANY);
    compare_forks(MANY);
    compare_transactions(MANY);
}
