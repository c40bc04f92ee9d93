//! Objects with an initial value, compared with an oracle that tries every order from this value.

mod before;
mod objects;
mod page;
mod plain;

use crate::oracle_report::report_counts;
use objects::{
    COUNTER, FETCH_ADD, LIST, LOG, MAP, QUEUE, REGISTER, SET, STACK, TRANSACTIONS, VERSIONED,
};
use plain::{Object, is_legal, list, random_history};
use tribunal_checkers::{Budget, Settings, find_checker};
use tribunal_history::{
    Event, EventKind, Finding, Function, History, Nanos, Operation, Outcome, ProcessId, Record,
    Seed, Value, ValueId, Verdict, Witness,
};
use tribunal_sampling::sample;

/// Number of histories for each object.
const COUNT: u64 = 4_000;

fn judged(model: &str, initial: Option<Value>, history: &History) -> Vec<Finding> {
    let settings = Settings { initial, ..Settings::default() };
    let checker = find_checker(model).unwrap().make_with(&settings).unwrap();
    checker.check(&record(history), &Budget::DEFAULT)
}

fn record(history: &History) -> Record {
    Record { history: history.clone(), ..Record::default() }
}

fn shown(history: &History) -> String {
    let show = |event: &Event| {
        let (key, value) = (history.value(event.key), history.value(event.value));
        format!("{} {} {} {key} {value}\n", event.process, event.kind, event.function)
    };
    history.events().iter().map(show).collect()
}

/// Whether the explanation introduces exactly the operations of the witness, and refers only to
/// events of the history.
fn is_readable(witness: &Witness, history: &History) -> bool {
    let text = witness.words.join("\n");
    let count = witness.operations.len();
    let own = |place: usize| text.contains(&format!("  {} = ", Witness::name(place)));
    (0..count).all(own)
        && !own(count)
        && !text.contains(&u32::MAX.to_string())
        && witness.operations.iter().all(|one| (one.index as usize) < history.len())
        && witness.order.iter().all(|step| usize::from(step.operation) < count)
        && witness.refused.iter().all(|(operation, _)| usize::from(*operation) < count)
}

fn compare(begun: &[Begun], count: u64) {
    for (object, start) in begun {
        compare_one(*object, start, count);
    }
}

fn compare_one(object: Object, start: &Value, count: u64) {
    let (mut valid, mut explained, mut found) = (0, 0, 0);
    for number in 0..count {
        let mut random = Seed(15).child_at(object.model, number).random();
        let history = random_history(&mut random, object, start);
        let expected = is_legal(object, &history, start);
        let findings = judged(object.model, Some(start.clone()), &history);
        let context = || format!("from {start}\n{}{findings:#?}", shown(&history));
        let verdict = if expected { Verdict::Valid } else { Verdict::Invalid };
        assert_eq!(findings[0].verdict, verdict, "{}", context());
        assert_eq!(findings[0].cost.operations as usize, history.calls().len(), "{}", context());
        if let Some(witness) = &findings[0].witness {
            assert!(is_readable(witness, &history), "{}", context());
            explained += u64::from(witness.words.iter().any(|line| line.contains("began with")));
        }
        valid += u64::from(expected);
        found += u64::from(finds_other_start(object, &history));
    }
    report_counts(&format!("{} from {start}", object.model), count, valid, count - valid);
    let share = valid * 100 / count;
    assert!((20..=90).contains(&share), "{share} % of {} are valid", object.model);
    assert!(
        explained * 10 > count - valid,
        "{explained} counterexamples of {} contain the initial value",
        object.model
    );
    // The checker proposes no other initial value for queues and stacks.
    let is_found = found * 50 > count || [QUEUE.model, STACK.model].contains(&object.model);
    assert!(is_found, "another start of {} was found for {found}", object.model);
}

/// Whether the checker finds the history invalid, and proposes an initial value with which the
/// history is legal. Asserts that the oracle agrees with the proposal.
fn finds_other_start(object: Object, history: &History) -> bool {
    if judged(object.model, None, history)[0].verdict != Verdict::Invalid {
        return false;
    }
    let named = find_checker(object.model).unwrap();
    let Some(start) = named.other_start(&record(history), &Budget::DEFAULT) else { return false };
    assert!(is_legal(object, history, &start), "{start} is no start of\n{}", shown(history));
    true
}

fn numbers(numbers: &[i64]) -> Value {
    list(numbers.iter().copied().map(Value::Int).collect())
}

/// Object with its initial value.
type Begun = (Object, Value);

fn registers_and_maps() -> Vec<Begun> {
    let two = |object| Object { keys: 2, ..object };
    let registers = [REGISTER, two(REGISTER)];
    let maps = [MAP, two(MAP)];
    let registers = registers.map(|it| [(it, Value::Int(0)), (it, Value::text("new"))]);
    let maps = maps.map(|it| [(it, Value::text("a")), (it, Value::text("xy"))]);
    registers.into_iter().chain(maps).flatten().collect()
}

fn containers() -> Vec<Begun> {
    vec![
        (LIST, numbers(&[7, 8])),
        (SET, numbers(&[1, 2])),
        (LOG, numbers(&[7])),
        (QUEUE, numbers(&[7, 8])),
        (STACK, numbers(&[7, 8])),
    ]
}

fn counters() -> Vec<Begun> {
    vec![(COUNTER, Value::Int(5)), (COUNTER, Value::Int(-1)), (FETCH_ADD, Value::Int(3))]
}

fn versions_and_transactions() -> Vec<Begun> {
    let version = |revision| Value::pair(Value::Int(7), Value::Int(revision));
    vec![(VERSIONED, version(1)), (VERSIONED, version(3)), (TRANSACTIONS, Value::Int(7))]
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_registers_and_maps_begin_with_any_value() {
    compare(&registers_and_maps(), sample(COUNT));
}

#[test]
fn lists_sets_queues_and_stacks_begin_with_elements() {
    compare(&containers(), sample(COUNT));
}

#[test]
fn counters_begin_with_any_number() {
    compare(&counters(), sample(COUNT));
}

#[test]
fn versioned_registers_and_transactions_begin_with_values() {
    compare(&versions_and_transactions(), sample(COUNT));
}

#[test]
#[ignore = "minutes in release mode"]
fn many_objects_may_begin_with_any_value() {
    for begun in [registers_and_maps(), containers(), counters(), versions_and_transactions()] {
        compare(&begun, 200_000);
    }
}

/// History that contains both histories, each with its own key.
fn joined(histories: [&History; 2]) -> History {
    let mut joined = History::new();
    for (place, history) in (0..).zip(histories) {
        for event in history.events() {
            let value = joined.values_mut().intern(&history.value(event.value));
            let key = joined.values_mut().intern(&Value::Int(place));
            let process = ProcessId(event.process.0 + 1_000 * place as u32);
            let event = Event { process, key, value, error: ValueId::NIL, ..*event };
            joined.push(event).unwrap();
        }
    }
    joined
}

#[test]
fn keys_that_began_with_different_values_are_found() {
    let mut found = 0;
    for number in 0..COUNT {
        let (object, starts) = match number % 3 {
            0 => (REGISTER, [Value::Int(0), Value::text("new")]),
            1 => (SET, [numbers(&[1]), numbers(&[2, 3])]),
            _ => (COUNTER, [Value::Int(5), Value::Int(7)]),
        };
        let named = find_checker(object.model).unwrap();
        let mut random = Seed(19).child_at("own", number).random();
        let parts =
            [&starts[0], &starts[1]].map(|start| random_history(&mut random, object, start));
        let history = joined([&parts[0], &parts[1]]);
        let Some(own) = named.own_starts(&record(&history), &Budget::DEFAULT) else { continue };
        for (place, part) in (0..).zip(&parts) {
            let start = own.iter().find(|(key, _)| *key == Value::Int(place));
            let start = start.map(|(_, start)| start.clone()).unwrap_or_default();
            assert!(is_legal(object, part, &start), "{place} from {start}\n{}", shown(&history));
        }
        let usual = judged(object.model, None, &history)[0].verdict;
        assert_eq!(usual, Verdict::Invalid, "{own:?}\n{}", shown(&history));
        found += u64::from(named.other_start(&record(&history), &Budget::DEFAULT).is_none());
    }
    assert!(found > COUNT / 20, "{found} histories have no common start");
}

/// Copy of the history in which `first` and nil are exchanged, except in the arguments of reads.
fn exchanged(history: &History, first: &Value) -> History {
    let swap = |value: &Value| match value {
        Value::Nil => first.clone(),
        value if value == first => Value::Nil,
        value => value.clone(),
    };
    let mut other = History::new();
    for event in history.events() {
        let value = history.value(event.value);
        let is_read = event.function == Function::Read;
        let value = match value.as_pair() {
            _ if is_read && event.kind != EventKind::Ok => value,
            Some((one, two)) => Value::pair(swap(one), swap(two)),
            None => swap(&value),
        };
        let value = other.values_mut().intern(&value);
        let key = other.values_mut().intern(&history.value(event.key));
        other.push(Event { value, key, error: ValueId::NIL, ..*event }).unwrap();
    }
    other
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_weaker_models_do_not_depend_on_the_initial_value() {
    const MODELS: [&str; 10] = [
        "sequential",
        "sequential-per-key",
        "causal",
        "causal-convergence",
        "pram",
        "session",
        "regular",
        "staleness",
        "convergence",
        "register",
    ];
    let mut invalid = [0; MODELS.len()];
    for number in 0..COUNT {
        let mut random = Seed(16).child_at("weaker", number).random();
        let object = Object { keys: 1 + number as i64 % 2, ..REGISTER };
        let history = random_history(&mut random, object, &Value::Nil);
        let first = if number % 3 == 0 { Value::text("first") } else { Value::Int(0) };
        let other = exchanged(&history, &first);
        for (model, invalid) in MODELS.iter().zip(&mut invalid) {
            let usual = judged(model, None, &history);
            let begun = judged(model, Some(first.clone()), &other);
            // For registers, only the verdicts are compared: if there are several contradictions,
            // the ids of the values decide which one is shown.
            let name = |it: &Finding| (*model != "register").then(|| it.anomaly.clone());
            let verdicts = |findings: &[Finding]| -> Vec<_> {
                findings.iter().map(|it| (it.verdict, name(it))).collect()
            };
            let text = shown(&other);
            assert_eq!(verdicts(&usual), verdicts(&begun), "{model} {first}\n{text}{begun:#?}");
            *invalid += u64::from(usual[0].verdict == Verdict::Invalid);
        }
    }
    assert!(invalid.iter().all(|count| *count > COUNT / 50), "{invalid:?}");
}

/// History of one client that performs these operations in order.
fn by_one_client(operations: &[(Function, Value, Value)]) -> History {
    let mut history = History::new();
    for (at, (function, argument, answer)) in (1_u64..).zip(operations) {
        let operation = Operation::new(*function, Value::Int(1), argument.clone());
        let time = |half: u64| Nanos(at * 1_000_000_000 + half * 500_000_000);
        history.invoke(time(0), ProcessId(0), None, &operation).unwrap();
        history.complete(time(1), ProcessId(0), &Outcome::Ok(answer.clone())).unwrap();
    }
    history
}

#[test]
fn a_counterexample_contains_the_initial_value() {
    use Function::{Read, Write};
    let history = by_one_client(&[
        (Read, Value::Nil, Value::Int(0)),
        (Write, Value::Int(5), Value::Int(5)),
        (Read, Value::Nil, Value::Int(0)),
    ]);
    let finding = judged("register", Some(Value::Int(0)), &history).remove(0);
    assert_eq!(finding.summary, "key 1 is not linearizable: it showed an older state");
    assert!(finding.details.contains(&"every object began with 0".to_owned()), "{finding:#?}");
    let witness = finding.witness.as_ref().unwrap();
    let words = [
        "Let:",
        "  the start = it began with 0",
        "  A = write 1 ← 5, ok, process 0, from 2.000 s to 2.500 s",
        "  B = read 1 → 0, ok, process 0, from 3.000 s to 3.500 s",
        "Then:",
        "  only the start writes 0, and it ended before A began;",
        "  A ended 500 ms before B began, so when B began the value was 5 or newer;",
        "  yet B saw 0: a contradiction",
    ];
    assert_eq!(witness.words, words);
    let places: Vec<u32> = witness.operations.iter().map(|operation| operation.index).collect();
    assert_eq!((places, &*witness.initial), (vec![2, 4], "0"));
}
