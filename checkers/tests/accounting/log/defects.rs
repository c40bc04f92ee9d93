//! Defects to plant in a run of a correct log whose values do not repeat.

use tribunal_history::EventKind;

use super::operation::{Asked, Op, Step};
use super::world::{LAST_READER, push};

/// Anomaly that must be reported, or "" for *unknown*, and the function that plants it in
/// partition 0. It gets the last three messages there, which one process sent with known offsets.
type Defect = (&'static str, fn(&mut Vec<Op>, [(i64, i64); 3]));

const CLIENT: u32 = LAST_READER + 1;

pub(crate) const DEFECTS: [Defect; 23] = [
    ("lost write", |ops, [a, _, c]| poll(ops, Some(a.0), &[a, c])),
    ("lost write", |ops, [a, b, c]| poll(ops, Some(a.0 - 1), &[b, c])),
    ("lost write", |ops, [_, b, c]| consume(ops, &[&[b, c]])),
    ("", |ops, [a, b, _]| poll(ops, Some(a.0), &[a, b])),
    ("", |ops, [_, b, c]| poll(ops, Some(b.0), &[b, c])),
    ("", |ops, [a, b, c]| {
        push(ops, CLIENT + 1, vec![send((c.0 + 1, 1), false), send((c.0 + 2, 2), false)]);
        end_with(ops, EventKind::Info);
        poll(ops, Some(a.0), &[a, b, c, (c.0 + 1, 1)]);
    }),
    ("inconsistent offsets", |ops, all| whole_and(ops, all, &[(all[0].0, 1)])),
    ("duplicate", |ops, all| {
        whole_and(ops, all, &[all[0], all[1], all[2], (all[2].0 + 1, all[0].1)])
    }),
    ("duplicate", |ops, [a, b, c]| poll(ops, Some(a.0), &[b, c, (c.0 + 1, a.1)])),
    ("value from nowhere", |ops, [a, b, c]| poll(ops, Some(a.0), &[a, b, c, (c.0 + 1, 1)])),
    ("aborted read", |ops, [a, b, c]| {
        push(ops, CLIENT, vec![send((0, 1), false)]);
        end_with(ops, EventKind::Fail);
        poll(ops, Some(a.0), &[a, b, c, (c.0 + 1, 1)]);
    }),
    ("precommitted read", |ops, [a, b, c]| {
        push(ops, CLIENT, vec![send((c.0 + 1, 1), true), batch(&[a, b, c, (c.0 + 1, 1)])]);
    }),
    ("G1c", |ops, all| {
        whole_and(ops, all, &[]);
        let (one, other) = ((all[2].0 + 1, 1), (all[2].0 + 2, 2));
        push(ops, CLIENT + 1, vec![send(one, true), batch(&[other])]);
        push(ops, CLIENT + 2, vec![send(other, true), batch(&[one])]);
        let at = ops.len() - 2;
        ops[at].ended += 10;
    }),
    ("G1c-realtime", |ops, all| {
        whole_and(ops, all, &[]);
        let (one, other) = ((all[2].0 + 1, 1), (all[2].0 + 2, 2));
        push(ops, CLIENT + 1, vec![batch(&[other]), send(one, true)]);
        push(ops, CLIENT + 2, vec![batch(&[one])]);
        push(ops, CLIENT + 3, vec![send(other, true)]);
        let at = ops.len() - 3;
        ops[at].ended += 10;
    }),
    ("internal nonmonotonic poll", |ops, all| whole_and(ops, all, &[all[0], all[0]])),
    ("internal poll skip", |ops, all| whole_and(ops, all, &[all[0], all[2]])),
    ("poll skip", |ops, all| whole_and(ops, all, &all[1..])),
    ("nonmonotonic poll", |ops, all| {
        whole_and(ops, all, &[]);
        poll(ops, Some(all[1].0), &all);
    }),
    ("nonmonotonic poll", |ops, [a, b, c]| consume(ops, &[&[a, b], &[b, c]])),
    ("poll skip", |ops, [a, b, c]| {
        poll(ops, Some(a.0), &[a, b, c]);
        consume(ops, &[&[a], &[c]]);
    }),
    ("group skip", |ops, [a, b, c]| {
        poll(ops, Some(a.0), &[a, b, c]);
        push(ops, CLIENT, vec![Step::Subscribe]);
        consume(ops, &[&[a], &[c]]);
    }),
    ("internal nonmonotonic send", |ops, [a, b, c]| {
        push(ops, CLIENT + 1, vec![send((0, 1), false), send((0, 2), false)]);
        end_with(ops, EventKind::Info);
        poll(ops, Some(a.0), &[a, b, c, (c.0 + 1, 2), (c.0 + 2, 1)]);
    }),
    ("nonmonotonic send", |ops, [a, b, c]| {
        push(ops, CLIENT, vec![send((c.0 + 2, 1), true)]);
        push(ops, CLIENT, vec![send((c.0 + 1, 2), false)]);
        poll(ops, Some(a.0), &[a, b, c, (c.0 + 1, 2), (c.0 + 2, 1)]);
    }),
];

/// Plants a defect. Returns false if the run has no place for it.
pub(crate) fn plant(ops: &mut Vec<Op>, (anomaly, plant): Defect) -> bool {
    // A poll of unknown outcome may have taken the messages that a consumer misses.
    let is_blind = |step: &Step| matches!(step, Step::Poll { asked: None, answer: None });
    if matches!(anomaly, "lost write" | "group skip")
        && ops.iter().flat_map(|op| &op.steps).any(is_blind)
    {
        return false;
    }
    let last = [(1_000, 11), (1_001, 12), (1_003, 13)];
    for message in last {
        push(ops, CLIENT, vec![send(message, true)]);
    }
    plant(ops, last);
    true
}

fn send((offset, value): (i64, i64), is_reported: bool) -> Step {
    Step::Send { partition: 0, value, offset: is_reported.then_some(offset) }
}

fn batch(messages: &[(i64, i64)]) -> Step {
    Step::Poll { asked: None, answer: Some(vec![(0, messages.to_vec())]) }
}

fn poll(ops: &mut Vec<Op>, from: Option<i64>, messages: &[(i64, i64)]) {
    let asked = Some(Asked { partition: 0, from, most: None });
    push(ops, CLIENT, vec![Step::Poll { asked, answer: Some(vec![(0, messages.to_vec())]) }]);
}

/// Polls all three messages, and then `messages` from the offset of the first.
fn whole_and(ops: &mut Vec<Op>, all: [(i64, i64); 3], messages: &[(i64, i64)]) {
    poll(ops, Some(all[0].0), &all);
    poll(ops, Some(all[0].0), messages);
}

fn consume(ops: &mut Vec<Op>, batches: &[&[(i64, i64)]]) {
    for messages in batches {
        push(ops, CLIENT, vec![batch(messages)]);
    }
}

fn end_with(ops: &mut [Op], outcome: EventKind) {
    ops[ops.len() - 1].outcome = outcome;
}
