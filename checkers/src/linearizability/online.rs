//! Judges a history while the run records it, so that a violation is reported at the event that
//! completes it.

pub(crate) mod blocks;
pub(crate) mod keys;
mod recheck;

use tribunal_history::{FaultRecord, History, NodeEvent, ValueId};

/// Follows a history as it grows, and reports when the history has no legal order any more.
///
/// An alarm is exact: the history up to its event has no legal order, and no later event can change
/// that. A missing alarm is not a verdict, because a monitor may stop watching a key (see
/// [`Watching::given_up`]). The checker judges the whole history after the run.
pub trait Monitor: Send {
    /// Name of the checker that created the monitor; its findings carry the same name.
    fn checker(&self) -> &'static str;

    /// Reads the events added since the last call. Returns the first alarm once, and none after it.
    fn follow(&mut self, history: &History) -> Option<Alarm>;

    /// Reads the new state of a fault.
    fn follow_fault(&mut self, _fault: &FaultRecord) {}

    /// Reads an event of a node.
    fn follow_node(&mut self, _event: &NodeEvent) {}

    /// Checkers whose violations the monitor cannot see, because they need the end of the run.
    fn left_to_the_end(&self) -> &[&'static str] {
        &[]
    }

    /// Memory that the monitor uses now, and the keys it has stopped watching.
    fn state(&self) -> Watching;
}

/// A violation found during the run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Alarm {
    /// Position of the event that completed the violation.
    pub event: u32,
    /// Key that is in violation; nil if the history has no keys.
    pub key: ValueId,
    /// Description of the violation, without a full stop.
    pub why: String,
}

/// State of a monitor.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Watching {
    /// Number of keys seen.
    pub keys: usize,
    /// Number of values stored for all keys. A stream stores only the values that an operation may
    /// still read legally.
    pub values: usize,
    /// Number of operations stored for the keys that are judged again at intervals.
    pub operations: usize,
    /// Number of keys that are no longer watched.
    pub given_up: usize,
    /// Reason why one of these keys is no longer watched; the first in alphabetical order.
    pub why: Option<String>,
}

/// Result of one operation in a [`Stream`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// The operations so far have a legal order.
    Fine,
    /// The operations have no legal order any more; contains the reason as text.
    Violation(String),
    /// The stream cannot judge this object; contains the reason as text.
    GiveUp(String),
}

/// Judges one object while its operations begin and end, and forgets the parts that no later
/// operation can contradict. Moments ascend; `call` identifies an operation.
pub trait Stream<M: crate::Model>: Send {
    /// An operation begins.
    fn begin(&mut self, call: usize, input: &M::Input, moment: u64) -> Step;

    /// The operation ended with this answer.
    fn ok(&mut self, call: usize, output: &M::Output, moment: u64) -> Step;

    /// The operation failed: it had no effect.
    fn fail(&mut self, call: usize) -> Step;

    /// The outcome of the operation stays unknown.
    fn info(&mut self, call: usize);

    /// Number of values stored.
    fn held(&self) -> usize;
}
