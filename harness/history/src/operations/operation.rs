//! Operations of clients and their outcomes.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{Function, Value};

/// An operation that a client is to execute.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Operation {
    /// Function to execute.
    #[serde(rename = "f")]
    pub function: Function,
    /// Key of the operation; nil if the object has no keys.
    #[serde(default)]
    pub key: Value,
    /// Argument; nil for a read.
    #[serde(default)]
    pub value: Value,
}

impl Operation {
    /// Creates an operation on a key.
    pub fn new(function: Function, key: impl Into<Value>, value: Value) -> Operation {
        Operation { function, key: key.into(), value }
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.function, self.key)?;
        if self.value.is_nil() { Ok(()) } else { write!(f, " {}", self.value) }
    }
}

/// Outcome of an operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Outcome {
    /// The operation took effect and returned this value: the value read; `[seen, new]` for a cas;
    /// the written value for a write.
    Ok(Value),
    /// The operation certainly had no effect and never will.
    Fail(ErrorClass),
    /// The outcome is unknown: the operation may take effect at any later time or never.
    Info(ErrorClass),
}

/// Error of an `info` whose server said that it gave up: the operation has taken effect by then, or
/// never will. Only a check of strict linearizability relies on that.
pub const GIVEN_UP: &str = "given-up";

/// Reason for an outcome other than `ok`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ErrorClass {
    /// The deadline passed while a request was unanswered.
    Timeout,
    /// No connection could be made.
    ConnectionRefused,
    /// A connection was made, but the node did not send its hello.
    NoHello,
    /// The connection broke while a request was unanswered.
    ConnectionLost,
    /// The node is not the leader and does not know one.
    NoLeader,
    /// The node's session table does not contain the client's session.
    UnknownSession,
    /// The node had no capacity for the request.
    Overloaded,
    /// The node rejected the request as invalid, for example because of a wrong type or an
    /// oversized value.
    Rejected,
    /// The node sent an answer that the protocol does not allow here.
    Protocol,
    /// The run ended while the operation was outstanding.
    RunEnded,
}

impl ErrorClass {
    /// Name in history files and tables.
    pub const fn as_str(self) -> &'static str {
        match self {
            ErrorClass::Timeout => "timeout",
            ErrorClass::ConnectionRefused => "connection-refused",
            ErrorClass::NoHello => "no-hello",
            ErrorClass::ConnectionLost => "connection-lost",
            ErrorClass::NoLeader => "no-leader",
            ErrorClass::UnknownSession => "unknown-session",
            ErrorClass::Overloaded => "overloaded",
            ErrorClass::Rejected => "rejected",
            ErrorClass::Protocol => "protocol",
            ErrorClass::RunEnded => "run-ended",
        }
    }
}

impl fmt::Display for ErrorClass {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
