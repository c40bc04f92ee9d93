//! Reads that miss a change which was acknowledged before they began.
//!
//! This is a measurement and no verdict. It covers registers with unique values, sets and counters
//! that only grow; other reads are not measured.

use std::collections::BTreeMap;

use crate::{Call, Completion, Function, Nanos, Value, ValueId, Values};

/// For each call, the time for which a read has missed an acknowledged change, which is zero for a
/// current read; `None` if the call is no measured read. O(n log n + reads of sets × elements).
pub fn staleness(calls: &[Call], values: &Values) -> Vec<Option<Nanos>> {
    let mut keys: BTreeMap<ValueId, (Vec<&Call>, Vec<usize>)> = BTreeMap::new();
    for (position, call) in
        calls.iter().enumerate().filter(|(_, it)| it.completion != Completion::Fail)
    {
        let (changes, reads) = keys.entry(call.key).or_default();
        match call.function {
            Function::Read | Function::Get => reads.push(position),
            Function::Contains => {}
            _ => changes.push(call),
        }
    }
    let mut ages = vec![None; calls.len()];
    for (changes, reads) in keys.into_values() {
        let Some(changes) = Changes::of(changes, values) else { continue };
        for position in reads {
            let Some(result) = calls[position].result() else { continue };
            let missed = changes.first_missed(result, values);
            ages[position] = missed.map(|at| calls[position].invoked_at.since(at));
        }
    }
    ages
}

/// Changes of one key.
enum Changes {
    /// For each value, the time at which a write ended that began after it was written.
    Writes(BTreeMap<ValueId, Nanos>),
    /// Acknowledged adds in order of their ends, and the sum up to each if all are amounts.
    Adds(Vec<(Nanos, ValueId)>, Option<Vec<i64>>),
}

impl Changes {
    fn of(calls: Vec<&Call>, values: &Values) -> Option<Changes> {
        let are_all =
            |wanted: &[Function]| calls.iter().all(|call| wanted.contains(&call.function));
        if calls.is_empty() {
            return None;
        }
        if are_all(&[Function::Write, Function::Put, Function::Cas]) {
            return replacements(&calls, values).map(Changes::Writes);
        }
        let amount = |id| match values.get(id) {
            Value::Int(amount @ 0..) => Some(amount),
            _ => None,
        };
        let acknowledged = calls.iter().filter(|call| call.result().is_some());
        let mut adds: Vec<_> =
            acknowledged.filter_map(|it| Some((it.completed_at?, it.argument))).collect();
        adds.sort();
        let mut sum = 0_i64;
        let running_sum = |(_, id): &(Nanos, ValueId)| {
            sum = sum.saturating_add(amount(*id).unwrap_or(0));
            sum
        };
        let only_grows = calls.iter().all(|call| amount(call.argument).is_some());
        let sums = only_grows.then(|| adds.iter().map(running_sum).collect::<Vec<_>>());
        // An add of a list submits a job, which reads do not return as an element.
        let are_plain = calls.iter().all(|call| values.list(call.argument).is_none());
        (are_plain && are_all(&[Function::Add])).then_some(Changes::Adds(adds, sums))
    }

    /// Time at which the oldest change was acknowledged that a result lacks; the maximum if it
    /// lacks none. `None` if that cannot be told.
    fn first_missed(&self, result: ValueId, values: &Values) -> Option<Nanos> {
        let missed = match (self, values.list(result)) {
            (Changes::Writes(replaced), _) => return replaced.get(&result).copied(),
            (Changes::Adds(adds, _), Some(elements)) => {
                // This runs for each read, so it has a sort of its own.
                let mut elements = elements.to_vec();
                elements.sort_unstable();
                adds.iter().find(|(_, element)| elements.binary_search(element).is_err())
            }
            (Changes::Adds(adds, sums), None) => {
                let Value::Int(count) = values.get(result) else { return None };
                adds.get(sums.as_ref()?.partition_point(|sum| *sum <= count))
            }
        };
        Some(missed.map_or(Nanos::MAX, |(at, _)| *at))
    }
}

/// [`Changes::Writes`] for calls in order of invocation; `None` if a value is written twice.
fn replacements(calls: &[&Call], values: &Values) -> Option<BTreeMap<ValueId, Nanos>> {
    // Start, end if it was acknowledged, and value of each call that may have written.
    let mut writes = Vec::new();
    for call in calls {
        let value = match (call.function, values.pair(call.argument)) {
            (Function::Cas, Some((expected, new))) => {
                let seen = call.result().and_then(|result| values.pair(result));
                if seen.is_some_and(|(seen, _)| seen != expected) {
                    continue;
                }
                new
            }
            _ => call.argument,
        };
        writes.push((
            call.invoked_at,
            call.result().and(call.completed_at).unwrap_or(Nanos::MAX),
            value,
        ));
    }
    // Earliest end among the writes from each one on.
    let mut first_ends = vec![Nanos::MAX; writes.len() + 1];
    for (place, (_, end, _)) in writes.iter().enumerate().rev() {
        first_ends[place] = first_ends[place + 1].min(*end);
    }
    let mut replaced = BTreeMap::new();
    replaced.insert(ValueId::NIL, first_ends[0]);
    for (_, end, value) in &writes {
        let later = writes.partition_point(|(began, ..)| began <= end);
        if replaced.insert(*value, first_ends[later]).is_some() {
            return None;
        }
    }
    Some(replaced)
}

#[cfg(test)]
mod tests {
    use crate::{History, Operation, Outcome, ProcessId};

    use super::*;

    /// Staleness in seconds of a read at 10 s, after changes that end at 1 s, 3 s, 5 s, ….
    fn age(function: Function, arguments: &[i64], result: Value) -> Option<u64> {
        let (mut history, process) = (History::new(), ProcessId(0));
        let changes = (0..)
            .step_by(2)
            .zip(arguments)
            .map(|(at, it)| (at, function, Value::Int(*it), Value::Int(*it)));
        for (at, function, argument, result) in
            changes.chain([(10, Function::Read, Value::Nil, result)])
        {
            history
                .invoke(Nanos::from_secs(at), process, None, &Operation::new(function, 0, argument))
                .unwrap();
            history.complete(Nanos::from_secs(at + 1), process, &Outcome::Ok(result)).unwrap();
        }
        staleness(&history.calls(), history.values()).pop()?.map(|age| age.as_millis() / 1_000)
    }

    #[test]
    fn a_read_is_as_stale_as_the_oldest_change_that_it_misses() {
        let register = |value| age(Function::Write, &[1, 2, 3], value);
        assert_eq!([3.into(), 1.into(), Value::Nil].map(register), [Some(0), Some(7), Some(9)]);
        let counter = |count| age(Function::Add, &[1, 1, 1], Value::Int(count));
        assert_eq!([3, 2, 0].map(counter), [Some(0), Some(5), Some(9)]);
        assert_eq!(age(Function::Add, &[4, 5, 6], Value::pair(4.into(), 6.into())), Some(7));
    }

    #[test]
    fn reads_of_jobs_are_not_measured() {
        let (mut history, process) = (History::new(), ProcessId(0));
        for (at, function) in [(0, Function::Add), (2, Function::Read)] {
            let list = Value::pair(1.into(), 2.into());
            let operation = Operation::new(function, 0, list.clone());
            history.invoke(Nanos(at), process, None, &operation).unwrap();
            history.complete(Nanos(at + 1), process, &Outcome::Ok(list)).unwrap();
        }
        assert_eq!(staleness(&history.calls(), history.values()), [None, None]);
    }

    #[test]
    fn repeated_values_and_subtractions_are_not_measured() {
        assert_eq!(age(Function::Write, &[1, 2, 1], Value::Int(2)), None);
        assert_eq!(age(Function::Add, &[1, -1], Value::Int(1)), None);
        assert_eq!(age(Function::Enqueue, &[1], Value::Int(1)), None);
    }
}
