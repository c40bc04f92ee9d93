//! Logs, whose cells hold pairs of offset and message.

use super::super::datum::Datum;
use super::{Call, Cell, Keys, Object, State};

const PARTITION: &[&str] = &["send N", "send N", "send S", "poll", "poll O", "poll [O I]"];

pub(crate) const LINEARIZABLE_LOG: Object =
    Object::new("offsets", PARTITION, |state, call| partition(state, call, false))
        .closing(&["poll"]);
/// Partitions as keys, with unused offsets and short polls.
pub(crate) const PARTITIONS: Object = Object {
    keys: Keys::Field,
    apply: |state, call| partition(state, call, true),
    ..LINEARIZABLE_LOG
};
/// Transactions and consumers in the notation of Jepsen's Kafka workload.
pub(crate) const KAFKA: Object = Object {
    keys: Keys::None,
    closing: &["assign [x y z]", "poll [[poll]]"],
    ..Object::new(
        "kafka",
        &[
            "send [[send K N]]",
            "poll [[poll]]",
            "poll [[poll]]",
            "txn [[send K N] [send K N]]",
            "txn [[poll] [send K N]]",
            "txn [[send K N] [poll] [poll]]",
            "assign [x K]",
            "subscribe [x y z]",
        ],
        kafka,
    )
};

fn send(cell: &mut Cell, message: &Datum, skips: bool) -> Datum {
    cell.number += 1 + i64::from(skips);
    cell.items.push(Datum::pair(Datum::Int(cell.number - 1), message.clone()));
    cell.items[cell.items.len() - 1].clone()
}

fn offset(entry: &Datum) -> i64 {
    entry.list()[0].number().unwrap()
}

fn poll(cell: &Cell, first: i64, most: u64) -> Vec<Datum> {
    cell.items.iter().filter(|entry| offset(entry) >= first).take(most as usize).cloned().collect()
}

fn partition(state: &mut State, call: &mut Call<'_>, is_loose: bool) -> Option<Datum> {
    let (cell, argument) = (state.cell_mut(call.op.key, 0), &call.op.argument);
    if call.op.function == "send" {
        let entry = send(cell, argument, is_loose && call.may(4));
        return Some(if is_loose && call.may(2) { entry } else { Datum::Int(offset(&entry)) });
    }
    let (first, most) = match argument.list() {
        [first, most] => (first.number()?, most.number()? as u64),
        _ => (argument.number().unwrap_or(0), u64::MAX),
    };
    let most = if is_loose && call.may(3) { most.min(call.random.below(3)) } else { most };
    Some(Datum::Items(poll(cell, first, most)))
}

fn kafka(state: &mut State, call: &mut Call<'_>) -> Option<Datum> {
    let from_start = || (0..3).map(|partition| (partition, 0)).collect();
    let mut positions = state.positions.remove(&call.op.process).unwrap_or_else(from_start);
    // A transaction polls only messages that were committed before it.
    let committed = state.clone();
    let mut steps = call.op.argument.list().to_vec();
    for step in &mut steps {
        match step.list() {
            [name, partition, message] => {
                let entry = send(state.cell_mut(0, partition.number()?), message, call.may(4));
                *step = Datum::List(vec![name.clone(), partition.clone(), entry]);
            }
            [name] => {
                let mut polled = Vec::new();
                for (partition, next) in &mut positions {
                    let most = if call.may(2) { call.random.below(3) } else { u64::MAX };
                    let entries = poll(committed.cell(0, *partition), *next, most);
                    let Some(last) = entries.last() else { continue };
                    *next = offset(last) + 1;
                    polled.push((Datum::Key(*partition), Datum::List(entries)));
                }
                *step = Datum::pair(name.clone(), Datum::Map(polled));
            }
            _ => {}
        }
    }
    if matches!(call.op.function, "assign" | "subscribe") {
        let kept = |key| positions.get(&key).filter(|_| call.op.function == "assign").copied();
        let named = steps.iter().filter_map(Datum::number);
        positions = named.map(|partition| (partition, kept(partition).unwrap_or(0))).collect();
    }
    state.positions.insert(call.op.process, positions);
    Some(Datum::List(steps))
}
