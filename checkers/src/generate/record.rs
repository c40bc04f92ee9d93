//! Conversion of generated operations into a recorded history.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use tribunal_history::{
    Function, History, HistoryError, Nanos, Operation, Outcome, ProcessId, Seed, Value, Values,
};

use super::{Functions, Generator};
use crate::{Cell, CellInput, CellOutput, Datum, Interval};

/// Time between two events.
const STEP: Nanos = Nanos::from_micros(10);

impl Generator {
    /// Returns the operations of [`Generator::generate`] as a history with one event every ten
    /// microseconds. A crashed operation has no completion, and its process invokes no further
    /// operation. O(n log n).
    ///
    /// # Errors
    /// If there are more events than a history can contain.
    ///
    /// # Panics
    /// If there are no clients or no keys.
    pub fn record(&self, seed: Seed) -> Result<History, HistoryError> {
        let keys = self.generate(seed);
        let mut events: Vec<(u64, bool, usize, usize)> = Vec::new();
        for (key, operations) in keys.iter().enumerate() {
            for (index, operation) in operations.iter().enumerate() {
                events.push((operation.begin, false, key, index));
                if !operation.is_pending() {
                    events.push((operation.end, true, key, index));
                }
            }
        }
        events.sort_unstable();
        let mut processes = Processes::default();
        let mut process_of: Vec<Vec<ProcessId>> =
            keys.iter().map(|operations| vec![ProcessId(0); operations.len()]).collect();
        let mut history = History::new();
        for (position, (_, ends, key, index)) in events.into_iter().enumerate() {
            let (time, operation) = (Nanos(position as u64 * STEP.0), &keys[key][index]);
            if ends {
                let process = process_of[key][index];
                let answer = self.answer(operation);
                history.complete(time, process, &Outcome::Ok(answer))?;
                processes.free.insert(process);
            } else {
                let process = processes.take();
                process_of[key][index] = process;
                history.invoke(time, process, None, &self.invoked(key, operation))?;
            }
        }
        Ok(history)
    }

    fn invoked(&self, key: usize, operation: &Interval<Cell>) -> Operation {
        let map = self.functions == Functions::AppendMap;
        let (function, value) = match &operation.input {
            CellInput::Read if map => (Function::Get, Value::Nil),
            CellInput::Read => (Function::Read, Value::Nil),
            CellInput::Write(value) if map => (Function::Put, to_value(value)),
            CellInput::Write(value) => (Function::Write, to_value(value)),
            CellInput::Cas(old, new) => (Function::Cas, Value::pair(to_value(old), to_value(new))),
            CellInput::Append(tail) => (Function::Append, Value::Text(tail.clone())),
        };
        Operation::new(function, key as i64, value)
    }

    fn answer(&self, operation: &Interval<Cell>) -> Value {
        match (&operation.input, &operation.output) {
            (CellInput::Cas(_, new), Some(CellOutput::Saw(seen))) => {
                Value::pair(to_value(seen), to_value(new))
            }
            (_, Some(CellOutput::Saw(seen))) => to_value(seen),
            (CellInput::Write(value), _) => to_value(value),
            (CellInput::Append(tail), _) => Value::Text(tail.clone()),
            (CellInput::Read | CellInput::Cas(..), _) => Value::Nil,
        }
    }
}

/// Converts a generated value. An empty value table is enough, because the id of a small integer
/// contains the integer.
fn to_value(value: &Datum) -> Value {
    static EMPTY: LazyLock<Values> = LazyLock::new(Values::new);
    match value {
        Datum::Value(id) => EMPTY.get(*id),
        Datum::Text(text) => Value::Text(text.clone()),
    }
}

/// Processes without an operation in progress, and the number of the next new process.
#[derive(Default)]
struct Processes {
    free: BTreeSet<ProcessId>,
    next: u32,
}

impl Processes {
    /// Returns a process for the next operation, a new one if no process is free.
    fn take(&mut self) -> ProcessId {
        self.free.pop_first().unwrap_or_else(|| {
            self.next += 1;
            ProcessId(self.next - 1)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Checker, Linearizable};
    use tribunal_history::{Record, Verdict};

    #[test]
    fn recorded_operations_get_the_expected_verdict() {
        for functions in [Functions::Register, Functions::CasRegister, Functions::AppendMap] {
            for stale_read in [false, true] {
                let keys = 3;
                let generator = Generator {
                    operations: 600,
                    keys,
                    functions,
                    stale_read,
                    ..Generator::DEFAULT
                };
                let history = generator.record(Seed(5)).unwrap();
                let record = Record { history, ..Record::default() };
                let checker = Linearizable::new(generator.model());
                let finding = checker.check(&record, &crate::Budget::DEFAULT).remove(0);
                let expected = if stale_read { Verdict::Invalid } else { Verdict::Valid };
                assert_eq!(finding.verdict, expected, "{generator:?}: {finding:?}");
                assert_eq!(finding.cost.operations, 600);
            }
        }
    }
}
