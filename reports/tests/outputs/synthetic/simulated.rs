//! A run as the simulator creates it: a violated invariant, and the messages before the violation.

use tribunal_history::{
    Cost, Finding, Message, MessageFate, Messages, Nanos, NodeId, Random, Record, Seed, Trial,
    Verdict,
};

/// Time of the violation.
const VIOLATED: Nanos = Nanos(3_377_214_000);

/// A violated invariant with the messages before it.
pub(crate) fn invariant() -> (Trial, Record) {
    let (mut trial, mut record) = super::valid(6, 60);
    trial.plan.cluster = "sim".into();
    trial.verdict = Verdict::Invalid;
    let words = "n2 applied write 17 ← 4207 at 211, n4 applied write 3 ← 4198 there";
    trial.findings.push(Finding {
        checker: "invariants".into(),
        verdict: Verdict::Invalid,
        anomaly: "state machine safety".into(),
        subject: "n4".into(),
        summary: format!("state machine safety is violated at {VIOLATED}: {words}"),
        details: vec!["seen on n4 after event 18122 of the simulation".into()],
        at: Some(VIOLATED),
        misfit: None,
        witness: None,
        cost: Cost::default(),
    });
    record.messages = Some(messages(300));
    (trial, record)
}

/// `count` messages between clients and five nodes. The last one is just before the violation.
fn messages(count: u64) -> Messages {
    let mut random = Seed(3).random();
    let step = Nanos::from_micros(700);
    let began = Nanos(VIOLATED.0 - step.times(count).0);
    let messages =
        (0..count).map(|number| message(&mut random, number, began + step.times(number)));
    Messages { until: VIOLATED, left_out: 1_204, messages: messages.collect() }
}

fn message(random: &mut Random, number: u64, sent: Nanos) -> Message {
    let leader = NodeId(2);
    let follower = NodeId([1, 3, 4, 5][random.below(4) as usize]);
    let (from, to, label) = match number % 5 {
        0 => (None, Some(leader), format!("write {} ← {number}", number % 20)),
        1 | 2 => (Some(leader), Some(follower), format!("append {number}–{}", number + 2)),
        3 => (Some(follower), Some(leader), format!("appended {number}")),
        _ => (Some(leader), None, "ok".to_owned()),
    };
    let fate = match random.below(12) {
        0 => MessageFate::Lost,
        1 => MessageFate::Held,
        2 => MessageFate::Repeated,
        _ => MessageFate::Came,
    };
    let ended = sent + Nanos::from_micros(200 + random.below(800));
    let fate = if ended > VIOLATED { MessageFate::UnderWay } else { fate };
    Message { from, to, sent, ended: fate.came().then_some(ended), label, term: Some(3), fate }
}
