//! One event of a history in compact form.

use std::fmt;

use crate::{Function, Nanos, NodeId, ProcessId, ValueId};

/// Kind of an event: the start of an operation, or one of three outcomes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum EventKind {
    /// The operation begins.
    Invoke,
    /// The operation took effect.
    Ok,
    /// The operation certainly did not take effect.
    Fail,
    /// The outcome is unknown: the operation may take effect at any later time or never.
    Info,
}

impl EventKind {
    /// Name in history files.
    pub const fn as_str(self) -> &'static str {
        match self {
            EventKind::Invoke => "invoke",
            EventKind::Ok => "ok",
            EventKind::Fail => "fail",
            EventKind::Info => "info",
        }
    }
}

impl fmt::Display for EventKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// One event of a history. Positions define the order of events; times are not used for it.
///
/// An event has 40 bytes. Text is stored in the history's [`crate::Values`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Event {
    /// Time of the event. It does not define the order of events.
    pub time: Nanos,
    /// Client process that runs the operation.
    pub process: ProcessId,
    /// Node that the client talks to; `None` if the history does not name one.
    pub node: Option<NodeId>,
    /// Start of the operation or kind of its outcome.
    pub kind: EventKind,
    /// Function of the operation.
    pub function: Function,
    /// Key of the operation; nil if there is none.
    pub key: ValueId,
    /// Argument at the invocation, result at `ok`.
    pub value: ValueId,
    /// Error of a `fail` or `info` as interned text; otherwise nil.
    pub error: ValueId,
}
