//! Tests of budgets, of many open operations, and of long histories.

use std::sync::atomic::{AtomicU64, Ordering};

use tribunal_history::{Seed, ValueId};
use tribunal_sampling::{sample, sample_of};

use super::small_models::{Queue, QueueInput};
use crate::generate::{Functions, Generator, Written};
use crate::linearizability::engine::race::{Entrant, Strategy};
use crate::linearizability::engine::{Aim, Answer, Engine, Exhausted, just_in_time, search};
use crate::linearizability::interval::NEVER;
use crate::linearizability::operations::Typed;
use crate::{Budget, Cell, CellInput, CellOutput, Datum, Interval, is_linearization};

/// Queue operations that are all open at once, so that the search takes thousands of states.
fn concurrent_queue(enqueues: usize, wanted: &[u8]) -> Vec<Interval<Queue>> {
    let enqueue = |number: usize| (QueueInput::Enqueue(number as u8), None);
    let dequeue = |value: &u8| (QueueInput::Dequeue, Some(Some(*value)));
    let all: Vec<_> = (0..enqueues).map(enqueue).chain(wanted.iter().map(dequeue)).collect();
    let count = all.len() as u64;
    all.into_iter()
        .enumerate()
        .map(|(call, (input, output))| {
            let begin = call as u64;
            Interval { input, output: Some(output), begin, end: count + begin, call }
        })
        .collect()
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_search_exceeds_its_budget_by_at_most_a_tenth() {
    let operations = concurrent_queue(7, &[6, 1, 3, 3]);
    let all = search(&Typed::new(&Queue, &operations), &Budget::DEFAULT);
    assert!(matches!(all.answer, Answer::Impossible(_)));
    assert!(all.states > 5_000 && all.bytes > 500_000, "{} {}", all.states, all.bytes);
    let mut decided = 0;
    for part in sample_of(1..40) {
        let states = all.states * part / 32;
        let outcome =
            search(&Typed::new(&Queue, &operations), &Budget { states, ..Budget::DEFAULT });
        assert!(outcome.states <= states + states / 10, "{} of {states}", outcome.states);
        match outcome.answer {
            Answer::Exhausted(what, _) => assert_eq!(what, Exhausted::States),
            answer => assert!(matches!(answer, Answer::Impossible(_)), "{answer:?}"),
        }
        let bytes = all.bytes * part / 32;
        let outcome =
            search(&Typed::new(&Queue, &operations), &Budget { bytes, ..Budget::DEFAULT });
        assert!(outcome.bytes <= bytes + bytes / 10, "{} of {bytes}", outcome.bytes);
        match outcome.answer {
            Answer::Exhausted(what, _) => assert_eq!(what, Exhausted::Bytes),
            // A budget of bytes may end the search for the longest order, but the verdict stays.
            answer => {
                assert!(matches!(answer, Answer::Impossible(_)), "{answer:?}");
                decided += u32::from(part < 32);
            }
        }
    }
    assert!(decided > sample(5), "smaller searches continue when memory runs out: {decided}");
}

/// As soon as a search has shown that no order passes an event, the verdict is *impossible*, even
/// if the budget ends before an order is found that reaches the event.
#[test]
fn a_verdict_stays_when_the_budget_ends_after_it() {
    let generator = Generator {
        operations: 40,
        clients: 4,
        functions: Functions::CasRegister,
        written: Written::Of(2),
        stale_read: true,
        ..Generator::DEFAULT
    };
    let model = generator.model();
    let mut certain = 0;
    for seed in 0..60 {
        let operations = generator.generate(Seed(seed)).remove(0);
        let whole = search(&Typed::new(&model, &operations), &Budget::DEFAULT);
        if !matches!(whole.answer, Answer::Impossible(_)) {
            continue;
        }
        for part in 1..32 {
            let states = whole.states * part / 32;
            let budget = Budget { states, ..Budget::DEFAULT };
            let outcome = search(&Typed::new(&model, &operations), &budget);
            certain += u32::from(matches!(outcome.answer, Answer::Impossible(_)));
        }
    }
    // The count is 263. It would be 217 if the search answered *exhausted* in all these cases.
    assert!(certain > 240, "{certain}");
}

#[test]
fn a_search_calls_stop_every_few_thousand_states() {
    let asked = AtomicU64::new(0);
    let stop = || asked.fetch_add(1, Ordering::Relaxed) > 0;
    let budget = Budget { stop: &stop, ..Budget::DEFAULT };
    let outcome = search(&Typed::new(&Queue, &concurrent_queue(7, &[6, 1, 3, 3])), &budget);
    assert!(matches!(outcome.answer, Answer::Exhausted(Exhausted::Stopped, _)));
    assert!(outcome.states < 10_000);
}

/// `count` writes, all open at once, then `count` reads, all open at once.
fn concurrent_reads(count: u32, seen: impl Fn(u32) -> u32) -> Vec<Interval<Cell>> {
    let datum = |number| Datum::Value(ValueId::small(number).unwrap());
    let (n, mut operations) = (u64::from(count), Vec::new());
    for number in 0..count {
        let begin = u64::from(number);
        let input = CellInput::Write(datum(number));
        let (output, call) = (Some(CellOutput::Done), number as usize);
        operations.push(Interval { input, output, begin, end: 2 * n + begin, call });
    }
    for number in 0..count {
        let begin = n + u64::from(number);
        let output = Some(CellOutput::Saw(datum(seen(number))));
        let call = operations.len();
        let end = 3 * n + u64::from(count - number);
        operations.push(Interval { input: CellInput::Read, output, begin, end, call });
    }
    operations
}

#[test]
fn hundreds_of_operations_may_be_open() {
    for count in [64, 65, 200] {
        let model = Cell::register();
        let operations = concurrent_reads(count, |number| count - 1 - number);
        let depth_first = Entrant::ALL.into_iter().filter(|one| one.strategy != Strategy::Breadth);
        let alone = depth_first.map(|entrant| vec![entrant]);
        for entrants in alone.chain([Entrant::ALL.to_vec()]) {
            let outcome = just_in_time(
                &Typed::new(&model, &operations),
                &Budget::DEFAULT,
                &entrants,
                Aim::Order,
            );
            let Answer::Legal(order) = outcome.answer else { panic!("{entrants:?} {count}") };
            assert!(is_linearization(&model, &operations, &order), "{entrants:?} {count}");
            assert!(outcome.states < 10_000, "{entrants:?} {count}: {}", outcome.states);
        }
        // The first read returns a value that no operation wrote.
        let operations = concurrent_reads(count, |number| count - number);
        let outcome = just_in_time(
            &Typed::new(&model, &operations),
            &Budget::DEFAULT,
            &Entrant::ALL,
            Aim::Order,
        );
        let Answer::Impossible(stuck) = outcome.answer else { panic!("{count}") };
        assert_eq!(stuck.blocked, Some(count as usize));
        assert!(outcome.states < 200_000, "{count}: {}", outcome.states);
    }
}

#[test]
fn every_search_decides_long_histories() {
    for functions in [Functions::CasRegister, Functions::AppendMap] {
        let generator = Generator {
            operations: 2_000,
            clients: 4,
            functions,
            written: Written::Of(5),
            crashed: 50,
            ..Generator::DEFAULT
        };
        let operations = generator.generate(Seed(3)).remove(0);
        let model = generator.model();
        for entrant in Entrant::ALL {
            let outcome = just_in_time(
                &Typed::new(&model, &operations),
                &Budget::DEFAULT,
                &[entrant],
                Aim::Order,
            );
            let Answer::Legal(order) = outcome.answer else { panic!("{entrant:?} {functions:?}") };
            assert!(is_linearization(&model, &operations, &order), "{entrant:?} {functions:?}");
        }
    }
}

#[test]
fn crashed_operations_alone_have_the_empty_order() {
    let model = Cell::register();
    let crashed = |call| {
        let input = CellInput::Write(Datum::NIL);
        Interval { input, output: None, begin: call as u64, end: NEVER, call }
    };
    for operations in [Vec::new(), vec![crashed(0), crashed(1)]] {
        let outcome = search(&Typed::new(&model, &operations), &Budget::DEFAULT);
        assert_eq!(outcome.answer, Answer::Legal(Vec::new()));
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_stretch_gives_the_same_verdict_with_fewer_states() {
    let (mut invalid, mut saved) = (0, 0);
    for seed in 0..120 {
        let generator = Generator {
            operations: 400,
            clients: 5,
            functions: [Functions::CasRegister, Functions::AppendMap][seed as usize % 2],
            written: Written::Of(5),
            crashed: [0, 0, 100][seed as usize % 3],
            stale_read: seed % 5 > 0,
            ..Generator::DEFAULT
        };
        let operations = generator.generate(Seed(seed)).remove(0);
        let [quick, plain, whole] = [Aim::Verdict, Aim::Stretch, Aim::Prefix].map(|aim| {
            Engine::JustInTime.search(
                &Typed::new(&generator.model(), &operations),
                &Budget::DEFAULT,
                aim,
            )
        });
        match (&quick.answer, &whole.answer) {
            (Answer::Legal(_), Answer::Legal(_)) => {}
            (Answer::Impossible(some), Answer::Impossible(first)) => {
                let [some, first] = [some, first].map(|it| operations[it.blocked.unwrap()].end);
                assert!(first <= some, "seed {seed}");
                invalid += 1;
                saved += u32::from(2 * quick.states < plain.states);
            }
            answers => panic!("seed {seed}: {answers:?}"),
        }
    }
    assert!(invalid >= 50 && saved >= 10, "{saved} of {invalid} need half of the states");
}
