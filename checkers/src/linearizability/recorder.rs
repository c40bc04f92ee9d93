//! Recorder for histories of Rust code, with one thread or several.

use std::fmt;
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::linearizability::interval::{NEVER, moment};
use crate::{Interval, Model};

/// Recorder of the operations that clients perform on an object, for [`crate::check`].
///
/// Threads share the recorder by reference. The order of the calls to [`Recorder::invoke`] and to
/// the methods of [`Pending`] is the order of the history. So invoke an operation before the
/// request is sent, and end it after the answer has arrived. Each of these calls locks the recorder
/// for a few nanoseconds. Each operation needs tens of bytes.
pub struct Recorder<M: Model> {
    log: Mutex<Log<M>>,
}

struct Log<M: Model> {
    operations: Vec<Interval<M>>,
    /// For each operation, whether it failed and thus certainly had no effect.
    failed: Vec<bool>,
    /// Number of events so far.
    events: u32,
}

/// Operation that was invoked and has not ended.
///
/// If this value is dropped, for example because its thread panics, the outcome of the operation
/// stays unknown: the operation may take effect at any later time, or never.
#[must_use = "an operation that is dropped at once may take effect at any later time, or never"]
pub struct Pending<'a, M: Model> {
    recorder: &'a Recorder<M>,
    call: usize,
}

impl<M: Model> Recorder<M> {
    /// Recorder with an empty history.
    pub const fn new() -> Recorder<M> {
        let log = Log { operations: Vec::new(), failed: Vec::new(), events: 0 };
        Recorder { log: Mutex::new(log) }
    }

    /// Records the invocation of an operation.
    pub fn invoke(&self, input: impl Into<M::Input>) -> Pending<'_, M> {
        let input = input.into();
        let mut log = self.lock();
        let call = log.operations.len();
        let begin = log.next_moment();
        log.operations.push(Interval { input, output: None, begin, end: NEVER, call });
        log.failed.push(false);
        Pending { recorder: self, call }
    }

    /// Records an operation that `act` performs. Its answer is the return value of `act`. If `act`
    /// panics, the outcome of the operation is unknown.
    pub fn record(&self, input: impl Into<M::Input>, act: impl FnOnce() -> M::Output) -> M::Output {
        let pending = self.invoke(input);
        let output = act();
        pending.ok(output.clone());
        output
    }

    /// Operations so far that did not fail, in the order of their invocations. O(n).
    pub fn operations(&self) -> Vec<Interval<M>> {
        let log = self.lock();
        let known = log.operations.iter().zip(&log.failed);
        known.filter(|(_, failed)| !**failed).map(|(operation, _)| operation.clone()).collect()
    }

    /// Number of operations invoked.
    pub fn len(&self) -> usize {
        self.lock().operations.len()
    }

    /// Whether no operation was invoked.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Locks the log. A poisoned lock is safe to use, because a panic cannot interrupt a change of
    /// the log.
    fn lock(&self) -> MutexGuard<'_, Log<M>> {
        self.log.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<M: Model> Log<M> {
    fn next_moment(&mut self) -> u64 {
        let position = self.events;
        self.events += 1;
        moment(position)
    }
}

impl<M: Model> Default for Recorder<M> {
    fn default() -> Self {
        Recorder::new()
    }
}

impl<M: Model> fmt::Debug for Recorder<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Recorder({} operations)", self.len())
    }
}

impl<M: Model> Pending<'_, M> {
    /// Ends the operation as successful, with its answer.
    pub fn ok(self, output: impl Into<M::Output>) {
        let output = output.into();
        let mut log = self.recorder.lock();
        let end = log.next_moment();
        let operation = &mut log.operations[self.call];
        operation.output = Some(output);
        operation.end = end;
    }

    /// Ends the operation as failed: it did not take effect and never will.
    pub fn fail(self) {
        self.recorder.lock().failed[self.call] = true;
    }

    /// Leaves the outcome unknown: the operation may take effect at any later time, or never.
    /// Dropping the value has the same effect.
    pub fn info(self) {}
}

impl<M: Model> fmt::Debug for Pending<'_, M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Pending({})", self.call)
    }
}
