use tribunal_checkers::{Checker, Linearizable};
use tribunal_history::{Function, Operation, Outcome, ProcessId, Value};

use super::*;

const KEYS: i64 = 100;
/// Enough for more than one part.
const WRITES: i64 = 270_000;
const LOAD: Nanos = Nanos::from_secs(1);

/// Writes on all keys in turn, and a read of one of the first values.
fn with_a_stale_read() -> Record {
    let mut history = History::new();
    let writes = (0..WRITES).map(|it| (Function::Write, Value::Int(it), it));
    for (function, argument, value) in writes.chain([(Function::Read, Value::Nil, KEYS)]) {
        let (time, process) = (Nanos(history.len() as u64), ProcessId(0));
        let operation = Operation::new(function, Value::Int(value % KEYS), argument);
        history.invoke(time, process, None, &operation).unwrap();
        history.complete(time + Nanos(1), process, &Outcome::Ok(Value::Int(value))).unwrap();
    }
    Record { history, ..Record::default() }
}

#[test]
fn reading_a_key_again_shows_a_stale_value() {
    let (store, mut record) = (tempfile::tempdir().unwrap(), with_a_stale_read());
    let folder = RunFolder::create(store.path(), "run").unwrap();
    folder.write_record(&record).unwrap();
    let (is_dropped, mut dropped) = (vec![true; 2 * (WRITES - KEYS) as usize], Dropped::new(LOAD));
    dropped.add(&record, &is_dropped);
    record.history = record.history.without(&is_dropped).0;
    record.history.set_dropped(dropped);
    let anomaly = |record: &Record| {
        Linearizable::register().check(record, &Budget::DEFAULT).remove(0).anomaly
    };
    assert_eq!(anomaly(&record), "value from nowhere");

    let error = folder.restore_doubted_keys(&mut record, LOAD, 1 << 20).unwrap_err();
    assert!(error.lacks_memory() && error.to_string().ends_with("more than 1 MiB"), "{error}");

    folder.restore_doubted_keys(&mut record, LOAD, 1 << 30).unwrap();
    assert_eq!(anomaly(&record), "stale read");
    let history = &record.history;
    assert_eq!(history.len() as i64, 2 * (WRITES / KEYS + KEYS));
    assert_eq!(history.operations() as i64, WRITES + 1);
    assert_eq!(i64::from(history.number_of(history.len() as u32 - 1)), 2 * WRITES + 1);
}
