//! The replay refuses evidence that was changed in any one place.

use tribunal_history::{Function, History, Nanos, Operation, Outcome, ProcessId, Value};

use super::*;

/// Change of the evidence, and the rule that it breaks.
type Forgery = (fn(&mut Evidence), &'static str);

/// Replays `evidence` against two sends of 7, at the offsets 0 and 2, and these polls.
fn replayed(polls: &[(Value, &[i64])], evidence: &Evidence) -> Result<(), &'static str> {
    let entry = |offset: &i64| Value::pair(Value::Int(*offset), Value::Int(7));
    let sends = [0, 2].map(|offset| (Function::Send, Value::Int(7), entry(&offset)));
    let polls = polls.iter().map(|(from, offsets)| {
        (Function::Poll, from.clone(), Value::List(offsets.iter().map(entry).collect()))
    });
    let mut history = History::new();
    for (function, argument, result) in sends.into_iter().chain(polls) {
        let operation = Operation::new(function, 1, argument);
        history.invoke(Nanos::ZERO, ProcessId(0), None, &operation).unwrap();
        history.complete(Nanos::ZERO, ProcessId(0), &Outcome::Ok(result)).unwrap();
    }
    let (calls, first) = (history.calls(), tribunal_history::ValueId::NIL);
    let key_calls = KeyCalls { history: &history, calls: &calls, first, budget: &Budget::DEFAULT };
    replay(
        &Steps::read(key_calls, Rules { subscribed: false, is_of_run: false, resumes: false })
            .unwrap(),
        evidence,
    )
}

fn true_evidence() -> Evidence {
    Evidence { log: vec![(0, 0), (2, 1)], seen: vec![0, 1], order: vec![0, 1, 2] }
}

#[test]
fn forged_evidence_is_refused() {
    let polls = [(Value::Nil, &[0, 2][..])];
    assert_eq!(replayed(&polls, &true_evidence()), Ok(()));
    let forgeries: [Forgery; 9] = [
        (|it| it.order.swap(1, 2), "the order contradicts real time"),
        (|it| it.order.truncate(2), "the order lacks a call"),
        (|it| it.log.reverse(), "offsets do not ascend"),
        (|it| it.log[1].1 = 0, "a send is there twice"),
        (|it| it.log[1].1 = NONE, "a message has no send"),
        (|it| it.log[1].0 = 3, "a send reported another offset"),
        (|it| it.log.truncate(1), "the log contradicts the outcome of a send"),
        (|it| it.seen[1] = 0, "a poll differs"),
        (|it| it.seen.truncate(1), "a poll is left out"),
    ];
    for (forge, rule) in forgeries {
        let mut evidence = true_evidence();
        forge(&mut evidence);
        assert_eq!(replayed(&polls, &evidence), Err(rule));
    }
}

#[test]
fn no_evidence_explains_a_skip_or_a_missing_message() {
    let evidence = Evidence { order: vec![0, 1, 2, 3], ..true_evidence() };
    let polls = |from| [(Value::Nil, &[0][..]), (Value::Int(from), &[2])];
    assert_eq!(replayed(&polls(1), &evidence), Ok(()));
    for from in [0, 3] {
        assert_eq!(replayed(&polls(from), &evidence), Err("a poll does not go on where it must"));
    }
    let evidence = Evidence { seen: vec![0], ..true_evidence() };
    assert_eq!(replayed(&[(Value::Nil, &[0])], &evidence), Err("a message is never polled"));
}
