//! Answers for workloads whose objects need nodes. They have the form that the generators read, so
//! that each generator takes all its steps. The simulator's tests judge the real answers.

use tribunal_history::{Function, Object, Operation, Outcome, Value};

/// Length of a lease in milliseconds.
const LEASE_MILLIS: i64 = 200;
/// Number of committed tasks with which every job is finished.
const TASKS_MAX: usize = 6;
/// One in this many reads of a job shows it finished.
const FINISHED_SHARE: u64 = 5;

/// Object that answers every operation with `ok`.
pub(crate) struct StandIn {
    object: Object,
    /// Elements, if the object is a set.
    elements: Vec<Value>,
    answered: u64,
}

impl StandIn {
    pub(crate) const fn new(object: Object) -> StandIn {
        StandIn { object, elements: Vec::new(), answered: 0 }
    }

    pub(crate) fn apply(&mut self, client: u64, operation: &Operation) -> Outcome {
        self.answered += 1;
        let list = |parts: &[Value]| Value::List(parts.to_vec().into());
        let number = Value::Int(self.answered as i64);
        let session = |state: &str, detail| {
            list(&[Value::text(state), Value::Int(client as i64), Value::Int(LEASE_MILLIS), detail])
        };
        Outcome::Ok(match (self.object, operation.function) {
            (Object::LeasedLock, Function::Acquire) => session("granted", number),
            (Object::LeasedLock, Function::Poll) => session("alive", list(&[])),
            (Object::LeasedLock, Function::Read | Function::Write) => number,
            (Object::Catalog, Function::Read | Function::Poll) => Value::pair(number, list(&[])),
            (Object::Jobs, Function::Read) if self.answered.is_multiple_of(FINISHED_SHARE) => {
                list(&[list(&vec![number; TASKS_MAX])])
            }
            (Object::OrSet, Function::Read) => list(&self.elements),
            (Object::OrSet, function) => {
                self.elements.retain(|element| *element != operation.value);
                self.elements.extend((function == Function::Add).then(|| operation.value.clone()));
                operation.value.clone()
            }
            _ => operation.value.clone(),
        })
    }
}
