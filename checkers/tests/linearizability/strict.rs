//! Strict linearizability, compared with an oracle that tries every order.

use tribunal_checkers::{Budget, Checker, StrictlyLinearizable};
use tribunal_history::{
    Call, Completion, EventKind, Function, History, Object, Random, Record, Seed, Value, Verdict,
};
use tribunal_sampling::sample;

use crate::accounting::script::{history, lines};
use crate::rig::{Shape, brute_verdict, judge, random_history, sequential, show};

/// The history in which `is_given_up` chooses among the operations that ended `info`.
fn giving_up(plain: &History, is_given_up: &mut dyn FnMut() -> bool) -> History {
    let mut marked = History::new();
    *marked.values_mut() = plain.values().clone();
    for event in plain.events() {
        marked.push(*event).unwrap();
        if event.kind == EventKind::Info && is_given_up() {
            marked.mark_given_up();
        }
    }
    marked
}

/// Whether the calls that are left have a legal order after the moment `now`. Each has the last
/// moment at which it may take effect, and must do so if it ended `ok`.
fn has_order(history: &History, left: &[(Call, u32)], state: &Value, now: u32) -> bool {
    let must_happen = |(call, _): &(Call, u32)| call.result().is_some();
    if !left.iter().any(must_happen) {
        return true;
    }
    (0..left.len()).any(|place| {
        let mut rest = left.to_vec();
        let (call, end) = rest.remove(place);
        let now = now.max(call.invoked);
        let (next, truth) = sequential(state, call.function, &history.value(call.argument));
        let seen = |answer: Value| answer.as_pair().map(|(seen, _)| seen.clone()).unwrap_or(answer);
        let is_write = call.function == Function::Write;
        now < end
            && rest.iter().all(|it| now < it.1 || !must_happen(it))
            && call.result().is_none_or(|it| is_write || seen(history.value(it)) == seen(truth))
            && has_order(history, &rest, &next, now)
    })
}

fn is_strict(history: &History) -> bool {
    let end = |call: &Call| {
        let mut events = (0..).zip(history.events());
        let given_up =
            events.find(|(at, it)| it.process == call.process && history.is_given_up(*at));
        given_up.filter(|_| call.completion == Completion::Info).map_or(call.completed, |it| it.0)
    };
    let calls = history.calls().into_iter().filter(|call| call.completion != Completion::Fail);
    has_order(history, &calls.map(|call| (call, end(&call))).collect::<Vec<_>>(), &Value::Nil, 0)
}

fn drawn(random: &mut Random, number: u64) -> History {
    let (operations, unique) = (random.between(3, 9), number.is_multiple_of(2));
    let shape =
        Shape { operations, unique, clients: 2, info_every: 2, lie_every: 8, ..Shape::SMALL };
    giving_up(&random_history(random, shape), &mut || random.chance(4, 5))
}

#[test]
fn small_histories_agree_with_the_oracle() {
    let (count, mut late) = (sample(40_000), 0);
    for number in 0..count {
        let history = drawn(&mut Seed(1).child_at("strict", number).random(), number);
        let found = judge(&StrictlyLinearizable::register(), &history);
        let expected = if is_strict(&history) { Verdict::Valid } else { Verdict::Invalid };
        assert_eq!(found.verdict, expected, "history {number}\n{}", show(&history));
        let is_late = expected == Verdict::Invalid && brute_verdict(&history) == Verdict::Valid;
        assert_eq!(found.anomaly == "late write", is_late, "history {number}\n{}", show(&history));
        late += u64::from(is_late);
    }
    assert!(late * 100 >= count, "only {late} of {count} histories have a late write");
}

/// CASSANDRA-12126: a read misses the write that was given up, and a later read returns it.
const LATE_WRITE: &str = "0 invoke write@3 7\n0 info write@3 7\n\
                          1 invoke read@3\n1 ok read@3 nil\n2 invoke read@3\n2 ok read@3 7\n";

fn record(script: &str) -> Record {
    Record { history: giving_up(&history(&lines(script)), &mut || true), ..Record::default() }
}

#[test]
fn the_counterexample_refutes_both_fates_of_the_write() {
    let found = judge(&StrictlyLinearizable::register(), &record(LATE_WRITE).history);
    assert_eq!((&*found.anomaly, &*found.subject), ("late write", "key 3"));
    let witness = found.witness.unwrap();
    assert_eq!(Vec::from_iter(witness.operations.iter().map(|it| it.index)), [0, 2, 4]);
    let expected = [
        "  the server gave A up at 0.001 s;",
        "  if A had taken effect by then, no order explains B (stale read);",
        "  if A never took effect, no order explains C (value from nowhere): a contradiction",
    ];
    assert_eq!(witness.argument(), expected);
}

#[test]
fn a_stale_read_of_the_same_key_hides_no_late_write() {
    let stale = "5 invoke write@3 1\n5 ok write@3 1\n5 invoke write@3 nil\n5 ok write@3 nil\n\
                 5 invoke read@3\n5 ok read@3 1\n";
    let checker = StrictlyLinearizable::of_late_writes(Object::Register).unwrap();
    let found = checker.check(&record(&format!("{stale}{LATE_WRITE}")), &Budget::DEFAULT);
    assert_eq!(Vec::from_iter(found.iter().map(|it| &*it.anomaly)), ["late write"]);
}

#[test]
fn a_read_that_may_be_stale_shows_no_late_write() {
    let checker = StrictlyLinearizable::of_late_writes(Object::Register).unwrap();
    let found = checker.with_stale_reads(true).check(&record(LATE_WRITE), &Budget::DEFAULT);
    assert_eq!(found[0].verdict, Verdict::Valid);
    assert!(found[0].details[0].contains("reads may be stale"), "{found:?}");
}

#[test]
fn another_info_may_take_effect_at_any_time() {
    let found = judge(&StrictlyLinearizable::register(), &history(&lines(LATE_WRITE)));
    assert_eq!(found.verdict, Verdict::Valid);
    assert_eq!(found.details, ["not judged: late writes; no change was given up"]);
}

#[test]
fn sets_and_counters_have_late_writes_too() {
    let verdict = |object, [first, second]: [&str; 2]| {
        let script = format!(
            "0 invoke add 7\n0 info add 7\n1 invoke read\n1 ok read {first}\n\
             1 invoke read\n1 ok read {second}"
        );
        let checker = StrictlyLinearizable::of_late_writes(object).unwrap();
        checker.check(&record(&script), &Budget::DEFAULT).pop().map(|it| it.verdict)
    };
    for (object, [without, with]) in [(Object::Set, ["[]", "[7]"]), (Object::Counter, ["0", "7"])] {
        assert_eq!(verdict(object, [without, with]), Some(Verdict::Invalid));
        assert_eq!(verdict(object, [with, with]), Some(Verdict::Valid));
        assert_eq!(verdict(object, [without, without]), Some(Verdict::Valid));
        assert_eq!(verdict(object, [with, without]), None, "that is not even linearizable");
    }
}

#[test]
fn the_end_of_the_budget_gives_unknown() {
    let checker = StrictlyLinearizable::register();
    let found = checker.check(&record(LATE_WRITE), &Budget { states: 5, ..Budget::DEFAULT });
    assert_eq!(found[0].verdict, Verdict::Unknown, "{found:?}");
}
