//! Oracles for sets, queues and ids.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::{History, Value, Verdict};

use super::{Op, OracleResult, count, done, ops, subsets};

/// Whether some choice of the adds that took effect before `read` gives its result.
pub(super) fn is_state(ops: &[Op], read: &Op) -> bool {
    let shown: BTreeSet<Value> = read.items().into_iter().collect();
    let (before, open): (Vec<&Op>, Vec<&Op>) = ops
        .iter()
        .filter(|op| op.is("add") && !op.failed() && op.call.invoked < read.call.completed)
        .partition(|add| add.call.completed < read.call.invoked);
    subsets(&open).any(|applied| {
        let elements = before.iter().chain(&applied).map(|add| add.argument.clone());
        elements.collect::<BTreeSet<_>>() == shown
    })
}

/// Class of a read that shows no possible state.
fn set_anomaly(ops: &[Op], read: &Op) -> &'static str {
    let is_due = |op: &&Op| op.is("add") && done(op) && op.call.completed < read.call.invoked;
    let has_all = ops.iter().filter(is_due).all(|add| read.items().contains(&add.argument));
    if has_all { "unexpected element" } else { "lost element" }
}

/// Counts of elements, for one read.
fn set_figures(ops: &[Op], read: &Op) -> Vec<(&'static str, u64)> {
    let added = |counts: &dyn Fn(&Op) -> bool| -> BTreeSet<Value> {
        ops.iter().filter(|op| op.is("add") && counts(op)).map(|op| op.argument.clone()).collect()
    };
    let acknowledged = added(&|add| done(add) && add.call.completed < read.call.invoked);
    let possible = added(&|add| !add.failed() && add.call.invoked < read.call.completed);
    let shown: BTreeSet<Value> = read.items().into_iter().collect();
    let recovered = shown.intersection(&possible).filter(|one| !acknowledged.contains(one));
    vec![
        ("attempted", possible.len() as u64),
        ("acknowledged", acknowledged.len() as u64),
        ("lost", acknowledged.difference(&shown).count() as u64),
        ("unexpected", shown.difference(&possible).count() as u64),
        ("recovered", recovered.count() as u64),
    ]
}

pub(crate) fn set(history: &History) -> OracleResult {
    let ops = ops(history);
    let reads: Vec<&Op> = ops.iter().filter(|op| op.is("read") && done(op)).collect();
    let finals: Vec<&Op> = match history.has_final_marks() {
        true => {
            reads.iter().copied().filter(|it| history.is_marked_final(it.call.invoked)).collect()
        }
        false => reads.last().copied().into_iter().collect(),
    };
    if let Some(wrong) = finals.iter().find(|read| !is_state(&ops, read)) {
        return (Verdict::Invalid, set_anomaly(&ops, wrong), set_figures(&ops, wrong));
    }
    let is_kept = |add: &Op, last: &Op| {
        let mut at_the_end = reads.iter().filter(|read| read.call.completed > last.call.invoked);
        at_the_end.any(|read| read.items().contains(&add.argument))
    };
    let adds = || ops.iter().filter(|op| op.is("add") && done(op));
    match (finals.iter().find(|last| !adds().all(|add| is_kept(add, last))), finals.first()) {
        (Some(early), _) => (Verdict::Unknown, "", set_figures(&ops, early)),
        (None, Some(first)) => (Verdict::Valid, "", set_figures(&ops, first)),
        (None, None) => (Verdict::Unknown, "", Vec::new()),
    }
}

/// Whether there is a moment from which every read shows the element. Moments lie between events,
/// or after all. In a linearizable set it is the moment at which the element entered. In another
/// set, a read must confirm it; or no read shows the element, and it precedes each acknowledgement.
fn has_arrival(ops: &[Op], element: &Value, linearizable: bool) -> bool {
    let reads = ops.iter().filter(|op| op.is("read") && done(op));
    let (with, without): (Vec<&Op>, Vec<&Op>) = reads.partition(|it| it.items().contains(element));
    let adds = || ops.iter().filter(|op| op.is("add") && op.argument == *element && !op.failed());
    // Moment `at` lies just before the event `at`.
    (0..=2 * ops.len() as u32).any(|at| {
        let ends_later = |op: &Op| at <= op.call.completed;
        let is_confirmed = match linearizable || with.is_empty() {
            true => adds().all(ends_later) && with.iter().all(|read| ends_later(read)),
            false => with.iter().any(|read| ends_later(read)),
        };
        is_confirmed && without.iter().all(|read| read.call.invoked < at)
    })
}

/// Whether some read can have taken effect after all others, at a moment by which no element that
/// it lacks had been acknowledged or shown.
fn has_whole_ending(ops: &[Op]) -> bool {
    let reads = || ops.iter().filter(|op| op.is("read") && done(op));
    let shown = |op: &Op| if op.is("add") { vec![op.argument.clone()] } else { op.items() };
    let is_last_at = |last: &Op, at: u32| {
        let ended = ops.iter().filter(|op| done(op) && op.call.completed < at);
        reads().all(|read| read.call.invoked < at)
            && ended.flat_map(shown).all(|element| last.items().contains(&element))
    };
    reads().count() == 0
        || reads().any(|last| (0..=last.call.completed).any(|at| is_last_at(last, at)))
}

pub(crate) fn set_full(history: &History, linearizable: bool) -> OracleResult {
    let ops = ops(history);
    let reads: Vec<&Op> = ops.iter().filter(|op| op.is("read") && done(op)).collect();
    let mut elements: BTreeSet<Value> = reads.iter().flat_map(|read| read.items()).collect();
    elements.extend(ops.iter().filter(|op| op.is("add")).map(|op| op.argument.clone()));
    let mut figures: BTreeMap<&'static str, u64> = BTreeMap::new();
    for element in elements {
        let adds = || ops.iter().filter(|op| op.is("add") && op.argument == element);
        let shows = |read: &&&Op| read.items().contains(&element);
        let attempted = adds().any(|add| !add.failed());
        let unexpected = reads
            .iter()
            .filter(shows)
            .any(|read| !adds().any(|add| !add.failed() && add.call.invoked < read.call.completed));
        let duplicated =
            reads.iter().any(|read| read.items().iter().filter(|one| **one == element).count() > 1);
        let lost = !has_arrival(&ops, &element, false);
        let shown = reads.iter().any(|read| shows(&read));
        let judged = attempted && !unexpected;
        let stable = judged && shown && !lost;
        let mut enter = |name, is: bool| *figures.entry(name).or_default() += count(is);
        enter("attempted", attempted);
        enter("unexpected", unexpected);
        enter("duplicated", duplicated);
        enter("lost", judged && lost);
        enter("stable", stable);
        enter("stale", stable && !has_arrival(&ops, &element, true));
        enter("never read", judged && !shown && !lost);
    }
    let of = |name: &str| figures.get(name).copied().unwrap_or(0);
    let (verdict, anomaly) = if of("lost") > 0 {
        (Verdict::Invalid, "lost element")
    } else if of("unexpected") > 0 {
        (Verdict::Invalid, "unexpected element")
    } else if of("duplicated") > 0 {
        (Verdict::Invalid, "duplicate element")
    } else if of("stale") > 0 && linearizable {
        (Verdict::Invalid, "stale read")
    } else if !has_whole_ending(&ops) {
        (Verdict::Invalid, "lost element")
    } else if of("stable") == 0 {
        (Verdict::Unknown, "")
    } else {
        (Verdict::Valid, "")
    };
    (verdict, anomaly, figures.into_iter().collect())
}

/// Each delivered element, with the enqueues, as bits, that can explain it: those of its element
/// that did not fail, and began before the delivery ended.
fn deliveries(ops: &[Op]) -> Vec<(Value, Vec<u32>)> {
    let mut deliveries = Vec::new();
    for taker in ops {
        let taken = match &taker.result {
            Some(value) if taker.is("dequeue") && !value.is_nil() => vec![value.clone()],
            _ if taker.is("drain") => taker.items(),
            _ => Vec::new(),
        };
        for element in taken {
            let fits = |op: &Op| {
                let in_time = op.call.invoked < taker.call.completed;
                op.is("enqueue") && op.argument == element && !op.failed() && in_time
            };
            let bits = (0..ops.len()).filter(|at| fits(&ops[*at])).map(|at| 1 << at).collect();
            deliveries.push((element, bits));
        }
    }
    deliveries
}

/// Sets of enqueues, as bits, that the deliveries can have used. Each delivery uses one; one that
/// no other uses, unless the queue `duplicates`.
fn assignments<'a>(choices: impl Iterator<Item = &'a Vec<u32>>, duplicates: bool) -> BTreeSet<u32> {
    let mut used = BTreeSet::from([0_u32]);
    for bits in choices {
        let choices = used.iter().flat_map(|set| bits.iter().map(move |bit| (*set, *bit)));
        let free = choices.filter(|(set, bit)| duplicates || set & bit == 0);
        used = free.map(|(set, bit)| set | bit).collect();
    }
    used
}

pub(crate) fn queue(history: &History, loses: bool, duplicates: bool) -> OracleResult {
    let ops = ops(history);
    let shows_empty =
        |op: &&Op| op.is("drain") && done(op) || op.is("dequeue") && op.result == Some(Value::Nil);
    let is_due =
        |put: &Op| ops.iter().filter(shows_empty).any(|it| put.call.completed < it.call.invoked);
    let undelivered = |used: u32| {
        let left = ops.iter().enumerate().filter(move |(at, _)| used >> at & 1 == 0);
        left.map(|(_, op)| op).filter(|op| op.is("enqueue") && done(op))
    };
    let missing = |used: u32| undelivered(used).filter(|it| is_due(it)).count();
    // A crashed dequeue may have taken one element, and a crashed drain all.
    let room = |op: &Op| usize::from(op.is("dequeue")) + ops.len() * usize::from(op.is("drain"));
    let room: usize = ops.iter().filter(|op| op.crashed()).map(room).sum();
    let may_be_kept = |used: &u32| loses || missing(*used) <= room;
    let deliveries = deliveries(&ops);
    let choices = || deliveries.iter().map(|(_, bits)| bits);

    // Figures and the class are those of the best explanation of the deliveries that have one.
    let expected = || choices().filter(|bits| !bits.is_empty());
    let partial = assignments(expected(), true);
    let least = |of: &dyn Fn(u32) -> usize| partial.iter().map(|used| of(*used)).min().unwrap();
    let unexpected: BTreeSet<&Value> =
        deliveries.iter().filter(|(_, bits)| bits.is_empty()).map(|(one, _)| one).collect();
    let extra = least(&|used| expected().count() - used.count_ones() as usize);
    let figures = vec![
        ("missing", least(&missing) as u64),
        ("still inside", (least(&|used| undelivered(used).count()) - least(&missing)) as u64),
        ("unexpected", unexpected.len() as u64),
        ("duplicated", extra as u64),
        ("delivered", deliveries.len() as u64),
    ];

    let allowed = assignments(choices(), duplicates);
    if !allowed.iter().any(may_be_kept) {
        let anomaly = match (partial.iter().any(may_be_kept), unexpected.is_empty()) {
            (false, _) => "lost element",
            (true, false) => "unexpected element",
            (true, true) => "duplicate element",
        };
        return (Verdict::Invalid, anomaly, figures);
    }
    let is_proven = loses || allowed.iter().any(|used| undelivered(*used).count() == 0);
    (if is_proven && ops.iter().any(done) { Verdict::Valid } else { Verdict::Unknown }, "", figures)
}

pub(crate) fn ids(history: &History) -> OracleResult {
    let given: Vec<Value> = ops(history).into_iter().filter_map(|op| op.result).collect();
    let repeated: BTreeSet<&Value> =
        given.iter().filter(|id| given.iter().filter(|other| other == id).count() > 1).collect();
    let figures = vec![("given more than once", repeated.len() as u64)];
    match (repeated.len(), given.len()) {
        (0, 0) => (Verdict::Unknown, "", figures),
        (0, _) => (Verdict::Valid, "", figures),
        _ => (Verdict::Invalid, "duplicate id", figures),
    }
}
