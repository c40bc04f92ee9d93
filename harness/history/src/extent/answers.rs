//! Counts wrong answers: stale reads, wrong totals, and ids and tokens that were given before.

use std::collections::{BTreeMap, BTreeSet};

use super::{Calls, Course, Extent, Symptom, ended, staleness};
use crate::{Call, Completion, Function, Nanos, Value, ValueId, Values};

/// Largest range of a predicate whose keys count as read one by one.
const RANGE_KEYS_MAX: usize = 64;

pub(super) fn stale(calls: &Calls<'_>) -> Option<Extent> {
    let values = calls.history.values();
    // A compare-and-set also reads.
    let as_read = |call: &Call| {
        let (seen, _) = values.pair(call.result().filter(|_| call.function == Function::Cas)?)?;
        Some(Call { function: Function::Read, completion: Completion::Ok(seen), ..*call })
    };
    let mut all = calls.all.clone();
    all.extend(calls.all.iter().filter_map(as_read));
    let ages = staleness(&all, values);
    let oldest = ages.iter().flatten().copied().max()?;
    for call in &mut all[calls.all.len()..] {
        call.function = Function::Cas;
    }
    let reads = all.into_iter().zip(ages).filter_map(|(it, age)| Some((it, age?)));
    of_reads(calls, Symptom::Stale(oldest), reads.collect())
}

/// Whether some key has final reads, and the last one of each node lacks an acknowledged change.
/// Unlike one late copy, that is damage under any promise.
pub(super) fn is_outdated_everywhere(calls: &Calls<'_>) -> bool {
    let values = calls.history.values();
    let steps: Vec<Call> = calls.all.iter().flat_map(|call| steps_of(call, values)).collect();
    let mut keys = BTreeMap::<_, BTreeMap<_, bool>>::new();
    for (step, age) in steps.iter().zip(staleness(&steps, values)) {
        if let Some(age) = age.filter(|_| calls.is_final(step)) {
            keys.entry(step.key).or_default().insert(step.node, age > Nanos::ZERO);
        }
    }
    keys.values().any(|nodes| nodes.values().all(|is_stale| *is_stale))
}

/// The reads and writes of a transaction as operations of their own; any other operation itself.
fn steps_of(call: &Call, values: &Values) -> Vec<Call> {
    if call.function != Function::Txn {
        return vec![*call];
    }
    let mut steps = Vec::new();
    let mut changed = BTreeSet::new();
    for step in values.list(call.result().unwrap_or(call.argument)).unwrap_or_default() {
        let Some(&[kind, key, value]) = values.list(*step) else { continue };
        if values.text(kind) == Some("rp") {
            let reads = range_reads(call, key, value, values).unwrap_or_default();
            steps.extend(reads.into_iter().filter(|it| !changed.contains(&it.key)));
            continue;
        }
        let function = match values.text(kind) {
            // A read of the transaction's own write says nothing about the stored state.
            Some("r") if changed.contains(&key) => continue,
            Some("r") => Function::Read,
            Some("w" | "insert") => Function::Write,
            _ => Function::Txn,
        };
        if function != Function::Read {
            changed.insert(key);
        }
        let completion = call.result().map_or(call.completion, |_| Completion::Ok(value));
        steps.push(Call { function, key, argument: value, completion, ..*call });
    }
    steps
}

/// One read for each key of a range, also for those without a row. `None` for other predicates,
/// whose result says nothing about the keys that it lacks.
fn range_reads(
    call: &Call,
    predicate: ValueId,
    rows: ValueId,
    values: &Values,
) -> Option<Vec<Call>> {
    call.result()?;
    let &[name, low, high] = values.list(predicate)? else { return None };
    let keys = low.to_small()?..high.to_small()?;
    if values.text(name) != Some("keys") || keys.len() > RANGE_KEYS_MAX {
        return None;
    }
    let rows = values.list(rows).unwrap_or_default().iter();
    let rows: BTreeMap<_, _> = rows.filter_map(|row| values.pair(*row)).collect();
    let read = |key| {
        let completion = Completion::Ok(rows.get(&key).copied().unwrap_or(ValueId::NIL));
        Call { function: Function::Read, key, completion, ..*call }
    };
    Some(keys.filter_map(ValueId::small).map(read).collect())
}

pub(super) fn wrong_totals(calls: &Calls<'_>) -> Option<Extent> {
    let values = calls.history.values();
    let balance = |account: &ValueId| match values.get(values.pair(*account)?.1) {
        Value::Int(balance) => Some(i128::from(balance)),
        _ => None,
    };
    let total = |it: &Call| values.list(it.result()?)?.iter().map(balance).sum::<Option<i128>>();
    let mut first = BTreeMap::new();
    let reads = calls.all.iter().filter(|call| call.function.is_read()).filter_map(|call| {
        let total = total(call)?;
        let is_right = *first.entry(call.key).or_insert(total) == total;
        Some((*call, if is_right { Nanos::ZERO } else { Nanos::MAX }))
    });
    of_reads(calls, Symptom::WrongTotal, reads.collect())
}

/// Extent of the reads whose age is not zero.
fn of_reads(calls: &Calls<'_>, symptom: Symptom, mut reads: Vec<(Call, Nanos)>) -> Option<Extent> {
    reads.sort_by_key(|(call, _)| call.invoked);
    let mut first_changes = BTreeMap::new();
    for call in calls.all.iter().filter(|it| !it.function.is_read()) {
        first_changes.entry(call.key).or_insert(call.invoked);
    }
    // For each node and key with a wrong read, whether the last read was a wrong final one.
    let mut stays = BTreeMap::new();
    // Nodes that have not been right since their last wrong read, with that read.
    let mut behind = BTreeMap::new();
    for (call, age) in &reads {
        if *age > Nanos::ZERO {
            stays.insert((call.node, call.key), calls.is_final(call));
            behind.insert(call.node, call.invoked);
            continue;
        }
        // A node that stays behind is still right about keys that have not changed.
        let is_mended = stays.remove(&(call.node, call.key)).is_some();
        let is_new = first_changes.get(&call.key) > behind.get(&call.node);
        let is_filled = call.result().is_some_and(|it| it.to_small().is_some_and(|it| it > 0));
        if is_mended || (is_new && is_filled) {
            behind.remove(&call.node);
        }
    }
    let course = match (stays.values().any(|it| *it), behind.is_empty()) {
        (true, _) => Course::Lasting,
        (false, true) => Course::Passing,
        (false, false) => Course::NotKnown,
    };
    Extent::of(
        symptom,
        reads.iter().filter(|it| it.1 > Nanos::ZERO).map(|it| it.0).collect(),
        course,
    )
}

pub(super) fn reused_ids(calls: &Calls<'_>) -> Option<Extent> {
    let mut given = BTreeSet::new();
    let requests = calls.all.iter().filter(|call| call.function == Function::Generate);
    let reused = requests.filter(|it| it.result().is_some_and(|id| !given.insert((it.key, id))));
    Extent::of(Symptom::ReusedId, reused.copied().collect(), Course::NotKnown)
}

pub(super) fn old_tokens(calls: &Calls<'_>) -> Option<Extent> {
    let token = |call: &Call| match calls.history.value(call.result()?) {
        Value::Int(token) if call.function == Function::Acquire => Some((*call, token)),
        _ => None,
    };
    let grants: Vec<(Call, i64)> = calls.all.iter().filter_map(token).collect();
    let mut by_end = grants.clone();
    by_end.sort_by_key(|(call, _)| ended(call));
    let mut by_end = by_end.into_iter().peekable();
    let (mut highest, mut cases) = (BTreeMap::new(), Vec::new());
    for (call, token) in grants {
        while let Some((earlier, token)) = by_end.next_if(|it| ended(&it.0) < call.invoked_at) {
            let known = highest.entry(earlier.key).or_insert((token, earlier.process));
            *known = (*known).max((token, earlier.process));
        }
        // The holder of a reentrant lock gets its own token again.
        if highest.get(&call.key).is_some_and(|it| token <= it.0 && *it != (token, call.process)) {
            cases.push(call);
        }
    }
    Extent::of(Symptom::OldToken, cases, Course::NotKnown)
}
