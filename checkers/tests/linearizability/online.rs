//! The online monitor for linearizability, compared with an oracle that tries every order of every
//! prefix of the history.

use tribunal_checkers::{Checker, Linearizable, Watching};
use tribunal_history::reading::{ReadOptions, read};
use tribunal_history::{History, Seed, Verdict};

use crate::rig::{Shape, brute_verdict, random_history, show};

/// First `count` events of a history.
fn prefix(history: &History, count: usize) -> History {
    let mut cut = History::new();
    *cut.values_mut() = history.values().clone();
    for event in &history.events()[..count] {
        cut.push(*event).unwrap();
    }
    cut
}

/// First event after which no order is legal, according to the oracle.
fn first_illegal_event(history: &History) -> Option<u32> {
    (brute_verdict(history) == Verdict::Invalid).then(|| {
        (0..history.len())
            .find(|event| brute_verdict(&prefix(history, event + 1)) == Verdict::Invalid)
            .unwrap() as u32
    })
}

/// Event at which the monitor raises its alarm while the history grows event by event, and the
/// monitor's last state.
fn alarm(checker: &Linearizable, history: &History) -> (Option<u32>, Watching) {
    let mut monitor = checker.monitor().unwrap();
    let mut grown = History::new();
    *grown.values_mut() = history.values().clone();
    for event in history.events() {
        grown.push(*event).unwrap();
        if let Some(alarm) = monitor.follow(&grown) {
            return (Some(alarm.event), monitor.state());
        }
    }
    (None, monitor.state())
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_an_alarm_comes_at_the_first_illegal_event() {
    let unique = Shape { unique: true, ..Shape::SMALL };
    let shapes = [
        unique,
        Shape { info_every: 2, ..unique },
        Shape { info_every: 0, ..unique },
        Shape { keys: 2, operations: 14, lie_every: 4, ..unique },
    ];
    let mut raised = 0;
    const HISTORY_COUNT: u64 = 30_000;
    for number in 0..HISTORY_COUNT {
        let mut random = Seed(11).child_at("stream", number).random();
        let mut shape = shapes[number as usize % shapes.len()];
        shape.operations = random.between(3, shape.operations);
        let history = random_history(&mut random, shape);
        let (alarm, watching) = alarm(&Linearizable::register(), &history);
        assert_eq!(alarm, first_illegal_event(&history), "history {number}\n{}", show(&history));
        assert_eq!(watching.given_up, 0);
        raised += u64::from(alarm.is_some());
    }
    assert!(
        (HISTORY_COUNT / 5..HISTORY_COUNT * 3 / 4).contains(&raised),
        "{raised} alarms in {HISTORY_COUNT}"
    );
}

/// If values repeat, or text is appended, the monitor judges each key again at intervals. Its
/// alarms may be late, but never false.
#[test]
fn an_alarm_is_never_false() {
    let shapes = [Shape::SMALL, Shape { map: true, ..Shape::SMALL }];
    let mut raised = 0;
    for number in 0..4_000 {
        let mut random = Seed(12).child_at("rechecks", number).random();
        let mut shape = shapes[number as usize % shapes.len()];
        shape.operations = random.between(8, 12);
        let history = random_history(&mut random, shape);
        let checker = if shape.map { Linearizable::kv() } else { Linearizable::register() };
        if let (Some(event), _) = alarm(&checker, &history) {
            let bad = prefix(&history, event as usize + 1);
            assert_eq!(brute_verdict(&bad), Verdict::Invalid, "{}", show(&history));
            raised += 1;
        }
    }
    assert!(raised > 300, "{raised} alarms");
}

#[test]
fn memory_of_the_monitor_does_not_grow_with_the_history() {
    let shape = Shape { clients: 32, operations: 0, lie_every: 0, info_every: 0, ..Shape::SMALL };
    let mut most = [0; 2];
    for (place, operations) in [3_000, 30_000].into_iter().enumerate() {
        let mut random = Seed(13).random();
        let history = random_history(&mut random, Shape { operations, unique: true, ..shape });
        let mut monitor = Linearizable::register().monitor().unwrap();
        let mut grown = History::new();
        *grown.values_mut() = history.values().clone();
        for event in history.events() {
            grown.push(*event).unwrap();
            assert_eq!(monitor.follow(&grown), None);
            most[place] = most[place].max(monitor.state().values);
        }
    }
    assert!(most[1] < 200 && most[1] < most[0] * 2, "values held: {most:?}");
}

#[test]
fn a_value_that_comes_back_after_a_cas_raises_no_alarm() {
    let log = "0 :invoke :write 1\n0 :ok :write 1\n0 :invoke :cas [1 2]\n0 :ok :cas [1 2]\n\
               0 :invoke :read nil\n0 :ok :read 2\n1 :invoke :read nil\n\
               0 :invoke :write 1\n0 :ok :write 1\n1 :ok :read 2\n\
               0 :invoke :read nil\n0 :ok :read 1\n";
    let history = read(log.as_bytes(), &ReadOptions::default()).unwrap().history;
    assert_eq!(brute_verdict(&history), Verdict::Valid);
    assert_eq!(alarm(&Linearizable::register(), &history).0, None);
}
