//! Random small histories on which every search alone, the race and the plain search must agree
//! with an oracle that tries every order.

use tribunal_history::Seed;

use super::small_models::{Counter, Queue, SmallModel, first_impossible, longest, random_history};
use crate::linearizability::engine::nearby::stretch;
use crate::linearizability::engine::race::Entrant;
use crate::linearizability::engine::{Aim, Answer, Engine, Stuck, just_in_time, search};
use crate::linearizability::operations::{Typed, spans};
use crate::oracle_report::report_counts;
use crate::{Budget, Cell, Interval, is_linearization};

/// Checks the answers of all searches on one history against the oracle; returns whether the
/// history has a legal order.
fn judge<T: SmallModel>(model: &T, operations: &[Interval<T>], context: &str) -> bool {
    let budget = Budget::DEFAULT;
    let context = || format!("{context}\n{operations:#?}");
    let blocking_end = first_impossible(model, operations);
    let most = blocking_end
        .map(|blocking_end| longest(model, operations, blocking_end, &model.init(), 0).unwrap());
    let check = |answer: &Answer, who: &str| match answer {
        Answer::Legal(order) => {
            assert_eq!(blocking_end, None, "{who}: {}", context());
            assert!(is_linearization(model, operations, order), "{who}: {order:?} {}", context());
        }
        Answer::Impossible(stuck) => {
            let end = stuck.blocked.map(|blocked| operations[blocked].end);
            assert_eq!(end, blocking_end, "{who}: {}", context());
            assert!(blocking_end.is_some(), "{who}: {}", context());
            let settled = stuck.order.iter().filter(|at| !operations[**at].is_pending()).count();
            assert_eq!(Some(settled as u32), most, "{who}: {stuck:?} {}", context());
            assert!(is_prefix(model, operations, stuck), "{who}: {stuck:?} {}", context());
        }
        Answer::Exhausted(..) => panic!("{who}: {}", context()),
    };
    let race = search(&Typed::new(model, operations), &budget);
    assert_eq!(race, search(&Typed::new(model, operations), &budget), "{}", context());
    check(&race.answer, "race");
    for entrant in Entrant::ALL {
        let alone = just_in_time(&Typed::new(model, operations), &budget, &[entrant], Aim::Order);
        check(&alone.answer, &format!("{entrant:?}"));
    }
    for engine in [Engine::WingGongLowe, Engine::PlainWingGongLowe] {
        check(
            &engine.search(&Typed::new(model, operations), &budget, Aim::Order).answer,
            &format!("{engine:?}"),
        );
    }
    let verdict =
        Engine::JustInTime.search(&Typed::new(model, operations), &budget, Aim::Verdict).answer;
    assert_eq!(matches!(verdict, Answer::Legal(_)), blocking_end.is_none(), "{}", context());
    // J8: no stretch lacks an order unless the history up to its end does.
    let completed = || operations.iter().filter(|operation| !operation.is_pending());
    let typed = Typed::new(model, operations);
    let spans = spans(&typed);
    let may_start = |it: &Interval<T>| !it.is_pending() && model.is_blind(&it.input);
    for (first, _) in spans.iter().zip(operations).filter(|(_, it)| may_start(it)) {
        let ends = completed().map(|operation| operation.end);
        for until in ends.filter(|end| blocking_end.is_none_or(|blocking| *end < blocking)) {
            let stretch = stretch(&typed, &spans, first, until).apply(operations);
            assert_eq!(first_impossible(model, &stretch), None, "{stretch:#?} of {}", context());
        }
    }
    blocking_end.is_none()
}

/// Whether the order in `stuck` is legal and contains every operation that ended before the blocked
/// operation did.
fn is_prefix<T: SmallModel>(model: &T, operations: &[Interval<T>], stuck: &Stuck) -> bool {
    let until = stuck.blocked.map_or(0, |blocked| operations[blocked].end);
    // Operations that end later may be left out, so their ends are removed. This loses no
    // constraint, because the order contains no operation that begins after the blocked one ended.
    let mut prefix = operations.to_vec();
    for operation in prefix.iter_mut().filter(|operation| operation.end >= until) {
        operation.end = crate::NEVER;
    }
    is_linearization(model, &prefix, &stuck.order)
        && stuck.order.iter().all(|at| operations[*at].begin <= until)
}

/// Judges `count` random histories. Both verdicts must be common.
fn compare<T: SmallModel>(name: &str, model: &T, count: u64) {
    let mut valid = 0;
    for number in 0..count {
        let mut random = Seed(11).child_at(name, number).random();
        let operations = random_history(model, &mut random);
        valid += u64::from(judge(model, &operations, &format!("history {number} of {name}")));
    }
    report_counts(&format!("search, {name}"), count, valid, count - valid);
    let share = valid * 100 / count;
    assert!(
        (30..=85).contains(&share),
        "{share} % of {name} are valid: the generator must produce both kinds"
    );
}

const HISTORIES: u64 = 5_000;

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_random_registers_agree_with_the_oracle() {
    compare("register", &Cell::register(), HISTORIES);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_random_maps_agree_with_the_oracle() {
    compare("map", &Cell::kv(), HISTORIES);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_random_queues_agree_with_the_oracle() {
    compare("queue", &Queue, HISTORIES);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_random_counters_agree_with_the_oracle() {
    compare("counter", &Counter, HISTORIES);
}

/// The long version, with a million histories of each model: `cargo test --release -p
/// tribunal-checkers --lib -- --ignored a_million`.
mod a_million {
    use super::*;

    const MANY_HISTORIES: u64 = 1_000_000;

    #[test]
    #[ignore = "takes minutes in release mode"]
    fn random_registers_agree_with_the_oracle() {
        compare("register", &Cell::register(), MANY_HISTORIES);
    }

    #[test]
    #[ignore = "takes minutes in release mode"]
    fn random_maps_agree_with_the_oracle() {
        compare("map", &Cell::kv(), MANY_HISTORIES);
    }

    #[test]
    #[ignore = "takes minutes in release mode"]
    fn random_queues_agree_with_the_oracle() {
        compare("queue", &Queue, MANY_HISTORIES);
    }

    #[test]
    #[ignore = "takes minutes in release mode"]
    fn random_counters_agree_with_the_oracle() {
        compare("counter", &Counter, MANY_HISTORIES);
    }
}
