//! Operations that a long run has dropped from memory, as the figures of reports count them.

use tribunal_history::{Call, Dropped, History, Nanos};

/// Number of dropped operations.
pub(crate) fn operations(history: &History) -> u64 {
    history.dropped().map_or(0, Dropped::operations)
}

/// See [`Dropped::calls`].
pub(crate) fn calls(history: &History) -> impl Iterator<Item = (Call, u64)> {
    history.dropped().into_iter().flat_map(Dropped::calls)
}

/// The dropped calls, then the `kept` ones, each with the number of operations that it stands for.
pub(crate) fn with_kept<'a>(
    history: &'a History,
    kept: &'a [Call],
) -> impl Iterator<Item = (Call, u64)> + 'a {
    calls(history).chain(kept.iter().map(|call| (*call, 1)))
}

/// As [`with_kept`], for the `ok` operations with their latencies.
pub(crate) fn latencies<'a>(
    history: &'a History,
    kept: &'a [Call],
) -> impl Iterator<Item = (Call, Nanos, u64)> + 'a {
    let ok = kept.iter().filter(|call| call.result().is_some());
    let of_kept = ok.filter_map(|call| Some((*call, call.completed_at?.since(call.invoked_at), 1)));
    history.dropped().into_iter().flat_map(Dropped::latencies).chain(of_kept)
}

#[cfg(test)]
pub(crate) mod tests {
    use tribunal_history::{
        ErrorClass, FaultRecord, Function, NodeId, Operation, Outcome, ProcessId, Record, Seed,
        Value,
    };

    use super::*;
    use crate::figures::series::Series;
    use crate::figures::statistics::Statistics;

    /// Less than a minute of one client, which fails more often and more slowly during a fault.
    pub(crate) fn record() -> Record {
        let (mut record, mut random, mut now) = (Record::default(), Seed(1).random(), Nanos::ZERO);
        let (begun, healed) = (Nanos::from_millis(10_050), Nanos::from_millis(20_030));
        let planned = r#"{"id":1,"family":"kill","kind":"kill","targets":"one","at":{"time":0}}"#;
        let planned = FaultRecord::planned(serde_json::from_str(planned).unwrap());
        record.faults.push(FaultRecord { begun: Some(begun), healed: Some(healed), ..planned });
        for number in 0..5_000 {
            let function = [Function::Read, Function::Write][random.below(2) as usize];
            let (operation, node) = (Operation::new(function, 0, Value::Int(number)), NodeId(1));
            record.history.invoke(now, ProcessId(0), Some(node), &operation).unwrap();
            let harm = if (begun..healed).contains(&now) { 5 } else { 1 };
            now = now + Nanos(random.between(1_000, harm * 10_000_000));
            let outcome = match number < 3 || random.chance(harm, 10) {
                true => Outcome::Fail(ErrorClass::Rejected),
                false => Outcome::Ok(Value::Int(number)),
            };
            record.history.complete(now, ProcessId(0), &outcome).unwrap();
        }
        record
    }

    /// Drops all but the last operations, in two parts.
    pub(crate) fn drop_most(record: &mut Record) {
        let mut dropped = Dropped::new(Nanos::from_secs(60));
        for _ in 0..2 {
            dropped.add(record, &[true; 4_600]);
            record.history = record.history.without(&[true; 4_600]).0;
            record.history.set_dropped(dropped.clone());
        }
        assert_eq!((record.history.len(), record.history.operations()), (800, 5_000));
    }

    #[test]
    fn tables_and_plots_count_dropped_operations() {
        let counts = |history: &History| {
            let Statistics { functions, errors, .. } = Statistics::new(history);
            let series = Series::new(history, Nanos::from_secs(100));
            (
                functions.into_iter().map(|it| (it.name, it.ok, it.fail)).collect::<Vec<_>>(),
                errors.into_iter().map(|it| (it.text, it.count, it.first)).collect::<Vec<_>>(),
                series.buckets.iter().map(|it| (it.ok, it.fail)).collect::<Vec<_>>(),
                series.heat.iter().map(|rows| rows.iter().sum()).collect::<Vec<u32>>(),
                series.busy,
            )
        };
        let mut record = record();
        let whole = counts(&record.history);
        drop_most(&mut record);
        assert_eq!(counts(&record.history), whole);
    }
}
