//! History of the clients' operations: events in order, and the same events paired into calls.

mod dropping;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use foldhash::fast::FixedState;

use crate::{
    ConsumerMark, Dropped, Event, EventKind, Function, Nanos, NodeId, Operation, Outcome,
    ProcessId, TestFile, TimeBase, Value, ValueId, Values,
};

/// Table with an entry for each process. No result may depend on its order.
pub(crate) type ByProcess<T> = HashMap<ProcessId, T, FixedState>;

/// A history: events in the order in which one recorder received them.
///
/// [`History::push`] keeps the history well-formed: a process has at most one outstanding
/// operation, every completion has an invocation, and a process never invokes again after an
/// `info`.
#[derive(Clone, Debug, Default)]
pub struct History {
    events: Vec<Event>,
    values: Values,
    clock: TimeBase,
    /// State of each process that has invoked an operation.
    processes: ByProcess<ProcessState>,
    /// Positions of the invocations that are marked as final.
    finals: BTreeSet<u32>,
    /// Marks of consumers, by the positions of their invocations.
    consumer_marks: BTreeMap<u32, ConsumerMark>,
    /// Remarks of clients, in the order of their completions.
    remarks: Vec<StoredRemark>,
    /// Operations that the history of a long run lacks.
    dropped: Option<Box<Dropped>>,
    /// Whether operations were left out or left unread.
    is_part: bool,
    /// See [`History::has_real_time`].
    pub(crate) lacks_real_time: bool,
    /// See [`crate::Record::test`]. It is here because a record can get no further field.
    pub(crate) test: TestFile,
}

#[derive(Clone, Copy, Debug)]
struct StoredRemark {
    completed: u32,
    error_text: ValueId,
    answered_by: Option<NodeId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ProcessState {
    Free,
    Outstanding(u32),
    Retired,
}

/// Reason why an event cannot be appended to a history.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HistoryError {
    /// The process already has an outstanding operation.
    #[error("process {0} invokes while its operation at event {1} is outstanding")]
    Overlap(ProcessId, u32),
    /// An earlier operation of the process ended with `info`, so the process must not invoke again.
    #[error("process {0} invokes after an info retired it")]
    Retired(ProcessId),
    /// The process has no outstanding operation to complete.
    #[error("process {0} completes an operation it never invoked")]
    NotInvoked(ProcessId),
    /// The completion does not match the outstanding operation.
    #[error("process {0} completes another operation than it invoked: {1}")]
    Mismatch(ProcessId, &'static str),
    /// A history is limited to 2³² − 2 events.
    #[error("a history holds at most 4294967294 events")]
    TooLong,
}

/// Outcome of a [`Call`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Completion {
    /// The operation took effect and returned this value.
    Ok(ValueId),
    /// The operation certainly had no effect.
    Fail,
    /// The effect is unknown: the call ended with `info`, or the history has no completion.
    Info,
}

/// One operation of a history: its invocation paired with its completion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Call {
    /// Position of the invocation in [`History::events`].
    pub invoked: u32,
    /// Position of the completion. `u32::MAX` if the outcome is [`Completion::Info`], because the
    /// operation may still take effect at any later time.
    pub completed: u32,
    /// Process that runs the operation.
    pub process: ProcessId,
    /// Node that the client talked to.
    pub node: Option<NodeId>,
    /// Function of the operation.
    pub function: Function,
    /// Key of the operation; nil if there is none.
    pub key: ValueId,
    /// Argument of the operation.
    pub argument: ValueId,
    /// Outcome of the operation.
    pub completion: Completion,
    /// Time of the invocation.
    pub invoked_at: Nanos,
    /// Time of the last event of the call. For an `info` this is the time at which the client gave
    /// up, if recorded.
    pub completed_at: Option<Nanos>,
}

impl Call {
    /// Creates the call of the invocation `event`, which is at `position` in [`History::events`].
    /// The outcome of the call is unknown until its completion is added. `event` must not be a
    /// completion.
    pub const fn begun(position: u32, event: &Event) -> Call {
        Call {
            invoked: position,
            completed: u32::MAX,
            process: event.process,
            node: event.node,
            function: event.function,
            key: event.key,
            argument: event.value,
            completion: Completion::Info,
            invoked_at: event.time,
            completed_at: None,
        }
    }

    /// Result of the operation if it ended `ok`.
    pub const fn result(&self) -> Option<ValueId> {
        match self.completion {
            Completion::Ok(value) => Some(value),
            Completion::Fail | Completion::Info => None,
        }
    }
}

impl History {
    /// Creates an empty history.
    pub fn new() -> History {
        History::default()
    }

    /// All events, in order.
    pub fn events(&self) -> &[Event] {
        &self.events
    }

    /// All events, for corrections by a reader. The sequence of invocations and completions of each
    /// process must not change.
    pub(crate) fn events_mut(&mut self) -> &mut [Event] {
        &mut self.events
    }

    /// Gives every operation of the function `from` the function `to`. O(events).
    pub fn rename_function(&mut self, from: Function, to: Function) {
        for event in self.events.iter_mut().filter(|event| event.function == from) {
            event.function = to;
        }
    }

    /// The table of values to which the events refer.
    pub const fn values(&self) -> &Values {
        &self.values
    }

    /// The table of values, so that a parser can intern names of functions and errors.
    pub const fn values_mut(&mut self) -> &mut Values {
        &mut self.values
    }

    /// Returns a history without events, but with the same values and time base.
    pub(crate) fn emptied(&self) -> History {
        let (values, test) = (self.values.clone(), self.test.clone());
        let History { clock, is_part, lacks_real_time, .. } = *self;
        History { values, clock, is_part, lacks_real_time, test, ..History::default() }
    }

    /// Whether the events tell which operations ran at the same time. Those of a file without
    /// invocations do not.
    #[doc(hidden)]
    pub const fn has_real_time(&self) -> bool {
        !self.lacks_real_time
    }

    /// Unit of the events' times.
    pub const fn clock(&self) -> TimeBase {
        self.clock
    }

    /// Marks the times of the events as line numbers of a file.
    pub(crate) const fn use_lines_as_times(&mut self) {
        self.clock = TimeBase::Lines;
    }

    /// Replaces the times with the numbers of the events, from 1. O(events).
    pub(crate) fn use_event_numbers_as_times(&mut self) {
        self.clock = TimeBase::Events;
        for (event, number) in self.events.iter_mut().zip(1..) {
            event.time = Nanos(number);
        }
    }

    /// Number of events.
    pub fn len(&self) -> usize {
        self.events.len()
    }

    /// Returns true if there are no events.
    pub fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    /// Memory of the history in bytes.
    pub fn bytes(&self) -> usize {
        self.events.capacity() * size_of::<Event>()
            + self.remarks.capacity() * size_of::<StoredRemark>()
            + self.values.bytes()
    }

    /// Records the invocation of an operation and returns the event's position.
    ///
    /// # Errors
    /// If the process is retired or has an outstanding operation, or if the history is full.
    pub fn invoke(
        &mut self,
        time: Nanos,
        process: ProcessId,
        node: Option<NodeId>,
        operation: &Operation,
    ) -> Result<u32, HistoryError> {
        let key = self.values.intern(&operation.key);
        let value = self.values.intern(&operation.value);
        self.push(Event {
            time,
            process,
            node,
            kind: EventKind::Invoke,
            function: operation.function,
            key,
            value,
            error: ValueId::NIL,
        })
    }

    /// Records the outcome of a process's outstanding operation and returns the event's position.
    ///
    /// # Errors
    /// If the process has no outstanding operation, or if the history is full.
    pub fn complete(
        &mut self,
        time: Nanos,
        process: ProcessId,
        outcome: &Outcome,
    ) -> Result<u32, HistoryError> {
        let Some(ProcessState::Outstanding(invoked)) = self.processes.get(&process) else {
            return Err(HistoryError::NotInvoked(process));
        };
        let mut event = self.events[*invoked as usize];
        event.time = time;
        let (kind, error) = match outcome {
            Outcome::Ok(value) => {
                event.value = self.values.intern(value);
                (EventKind::Ok, None)
            }
            Outcome::Fail(class) => (EventKind::Fail, Some(*class)),
            Outcome::Info(class) => (EventKind::Info, Some(*class)),
        };
        event.kind = kind;
        if let Some(class) = error {
            event.error = self.values.intern_text(class.as_str());
        }
        self.push(event)
    }

    /// Adds an event whose values are already interned, as parsers do.
    ///
    /// # Errors
    /// If the event does not follow from the earlier events of its process, or if the history is
    /// full.
    pub fn push(&mut self, event: Event) -> Result<u32, HistoryError> {
        let position = u32::try_from(self.events.len()).map_err(|_| HistoryError::TooLong)?;
        if self.number_of(position) >= u32::MAX - 1 {
            return Err(HistoryError::TooLong);
        }
        let state = self.processes.entry(event.process).or_insert(ProcessState::Free);
        *state = match (event.kind, *state) {
            (EventKind::Invoke, ProcessState::Free) => ProcessState::Outstanding(position),
            (EventKind::Invoke, ProcessState::Outstanding(invoked)) => {
                return Err(HistoryError::Overlap(event.process, invoked));
            }
            (EventKind::Invoke, ProcessState::Retired) => {
                return Err(HistoryError::Retired(event.process));
            }
            (kind, ProcessState::Outstanding(invoked)) => {
                let invocation = &self.events[invoked as usize];
                if invocation.function != event.function {
                    return Err(HistoryError::Mismatch(event.process, "the function differs"));
                }
                if invocation.key != event.key {
                    return Err(HistoryError::Mismatch(event.process, "the key differs"));
                }
                if kind == EventKind::Info { ProcessState::Retired } else { ProcessState::Free }
            }
            (_, ProcessState::Free | ProcessState::Retired) => {
                return Err(HistoryError::NotInvoked(event.process));
            }
        };
        self.events.push(event);
        Ok(position)
    }

    /// Position of the process's outstanding invocation, if there is one.
    pub fn outstanding(&self, process: ProcessId) -> Option<u32> {
        match self.processes.get(&process) {
            Some(ProcessState::Outstanding(position)) => Some(*position),
            Some(ProcessState::Free | ProcessState::Retired) | None => None,
        }
    }

    /// Returns true if the process is retired: it ended an operation with `info` and never invokes
    /// again.
    pub fn is_retired(&self, process: ProcessId) -> bool {
        self.processes.get(&process) == Some(&ProcessState::Retired)
    }

    /// Marks the operation that was invoked at position `invoked` as final: its client ran it after
    /// the system had time to recover, as Maelstrom's `:final? true` says.
    pub fn mark_final(&mut self, invoked: u32) {
        self.finals.insert(invoked);
    }

    /// Returns true if the operation that was invoked at position `invoked` is marked as final.
    pub fn is_marked_final(&self, invoked: u32) -> bool {
        self.finals.contains(&invoked)
    }

    /// Returns true if any operation is marked as final, whatever its outcome. Histories of
    /// Tribunal's own runs have no marks.
    pub fn has_final_marks(&self) -> bool {
        !self.finals.is_empty()
    }

    /// Position of the first operation on this key that is marked as final. O(marks).
    #[doc(hidden)]
    pub fn first_final_mark(&self, key: ValueId) -> Option<u32> {
        let is_of_key = |at: &u32| self.events.get(*at as usize).is_some_and(|it| it.key == key);
        self.finals.iter().copied().find(is_of_key)
    }

    /// Notes how the operation that was invoked at position `invoked` moved a log's consumer.
    pub fn mark_consumer(&mut self, invoked: u32, mark: ConsumerMark) {
        self.consumer_marks.insert(invoked, mark);
    }

    /// Mark of the operation that was invoked at position `invoked`.
    pub fn consumer_mark(&self, invoked: u32) -> Option<ConsumerMark> {
        self.consumer_marks.get(&invoked).copied()
    }

    /// Adds to the last event, a completion, the client's own text of the error (interned, or nil)
    /// and the node that answered. Both are for readers: no checker uses them.
    pub fn add_remark(&mut self, error_text: ValueId, answered_by: Option<NodeId>) {
        if (!error_text.is_nil() || answered_by.is_some()) && !self.is_empty() {
            let completed = self.len() as u32 - 1;
            self.remarks.pop_if(|last| last.completed == completed);
            self.remarks.push(StoredRemark { completed, error_text, answered_by });
        }
    }

    /// Marks the last event as [given up](crate::GIVEN_UP), if it is an `info`.
    pub fn mark_given_up(&mut self) {
        if let Some(last) = self.events.last_mut().filter(|it| it.kind == EventKind::Info) {
            last.error = self.values.intern_text(crate::GIVEN_UP);
        }
    }

    /// Whether the event at this position is an `info` that its server has
    /// [given up](crate::GIVEN_UP).
    pub fn is_given_up(&self, completed: u32) -> bool {
        self.events.get(completed as usize).is_some_and(|event| {
            event.kind == EventKind::Info && self.values.text(event.error) == Some(crate::GIVEN_UP)
        })
    }

    /// Gives the last event, a `fail` or `info`, the results that the client had by then.
    pub fn add_partial_result(&mut self, result: &Value) {
        let has_no_result = |it: &&mut Event| matches!(it.kind, EventKind::Fail | EventKind::Info);
        if let Some(last) = self.events.last_mut().filter(has_no_result) {
            last.value = self.values.intern(result);
        }
    }

    fn remark(&self, completed: u32) -> Option<&StoredRemark> {
        self.remarks.get(self.remarks.binary_search_by_key(&completed, |it| it.completed).ok()?)
    }

    /// The client's own text of the error at position `completed`, interned; nil if it gave none.
    pub fn error_text(&self, completed: u32) -> ValueId {
        self.remark(completed).map_or(ValueId::NIL, |it| it.error_text)
    }

    /// Node that gave the answer at position `completed`, if the client named one.
    pub fn answered_by(&self, completed: u32) -> Option<NodeId> {
        self.remark(completed)?.answered_by
    }

    /// Renumbers all processes from `from` upwards so that they start at `to`. A reader assigns
    /// high numbers until it knows which numbers the file leaves free. O(events).
    ///
    /// # Panics
    /// If a process has a number from `to` to `from` - 1.
    pub(crate) fn renumber(&mut self, from: ProcessId, to: ProcessId) {
        assert!(
            to <= from && !self.processes.keys().any(|process| (to..from).contains(process)),
            "process numbers overlap"
        );
        let moved = |process: ProcessId| ProcessId(process.0 - from.0 + to.0);
        let high: Vec<_> = self.processes.extract_if(|process, _| *process >= from).collect();
        if high.is_empty() {
            return;
        }
        for event in self.events.iter_mut().filter(|event| event.process >= from) {
            event.process = moved(event.process);
        }
        for (process, state) in high {
            self.processes.insert(moved(process), state);
        }
    }

    /// Pairs the events into calls, in order of invocation. O(events).
    pub fn calls(&self) -> Vec<Call> {
        let mut calls: Vec<Call> = Vec::with_capacity(self.events.len() / 2 + 1);
        let mut outstanding: ByProcess<usize> = ByProcess::default();
        for (position, event) in self.events.iter().enumerate() {
            if event.kind == EventKind::Invoke {
                outstanding.insert(event.process, calls.len());
                calls.push(Call::begun(position as u32, event));
                continue;
            }
            // The entry stays until the next invocation replaces it, which is cheaper than removal.
            let index = *outstanding
                .get(&event.process)
                .expect("invariant: push refuses completions without invocation");
            let call = &mut calls[index];
            call.completed_at = Some(event.time);
            call.completion = match event.kind {
                EventKind::Ok => Completion::Ok(event.value),
                EventKind::Fail => Completion::Fail,
                EventKind::Info | EventKind::Invoke => Completion::Info,
            };
            if call.completion != Completion::Info {
                call.completed = position as u32;
            }
        }
        calls
    }

    /// Text of the event's error, if it has one.
    pub fn error(&self, event: &Event) -> Option<&str> {
        self.values.text(event.error)
    }

    /// Name of a function, including functions of other tools.
    pub fn function_name(&self, function: Function) -> &str {
        function.name_in(&self.values)
    }

    /// Whether the operations are on none of Tribunal's objects. Their values are then any JSON
    /// (see [`Value::from_json`]), and names of functions mean nothing.
    pub const fn has_own_object(&self) -> bool {
        self.test.own.object
    }

    /// Returns the value with this id, which must come from this history.
    ///
    /// # Panics
    /// If the id comes from another history and does not exist in this one.
    pub fn value(&self, id: ValueId) -> Value {
        self.values.get(id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ErrorClass;

    fn write(key: i64, value: i64) -> Operation {
        Operation::new(Function::Write, key, Value::Int(value))
    }

    #[test]
    fn calls_pair_invocations_with_completions() {
        let mut history = History::new();
        let (a, b) = (ProcessId(0), ProcessId(1));
        history.invoke(Nanos(1), a, Some(NodeId(1)), &write(5, 1)).unwrap();
        history.invoke(Nanos(2), b, None, &write(5, 2)).unwrap();
        history.complete(Nanos(3), b, &Outcome::Info(ErrorClass::Timeout)).unwrap();
        history.complete(Nanos(4), a, &Outcome::Ok(Value::Int(1))).unwrap();
        let calls = history.calls();
        assert_eq!(calls.len(), 2);
        assert_eq!((calls[0].invoked, calls[0].completed), (0, 3));
        assert_eq!(calls[1].completed, u32::MAX);
        assert_eq!(calls[1].completed_at, Some(Nanos(3)));
        assert_eq!(history.error(&history.events()[2]), Some("timeout"));
    }

    #[test]
    fn events_out_of_sequence_are_refused() {
        let mut history = History::new();
        let process = ProcessId(3);
        let ok = Outcome::Ok(Value::Nil);
        assert_eq!(
            history.complete(Nanos(0), process, &ok),
            Err(HistoryError::NotInvoked(process))
        );
        history.invoke(Nanos(0), process, None, &write(1, 1)).unwrap();
        assert_eq!(
            history.invoke(Nanos(1), process, None, &write(1, 2)),
            Err(HistoryError::Overlap(process, 0))
        );
        history.complete(Nanos(2), process, &Outcome::Info(ErrorClass::Timeout)).unwrap();
        assert_eq!(
            history.invoke(Nanos(3), process, None, &write(1, 2)),
            Err(HistoryError::Retired(process))
        );
        assert_eq!(history.len(), 2);
    }
}
