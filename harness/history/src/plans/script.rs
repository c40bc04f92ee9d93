//! Recorded operations of clients, so that a run can be repeated without its workload generator.

use serde::{Deserialize, Serialize};

use crate::{Nanos, NodeId, Operation, ProcessId};

/// Operations as they were invoked, and the periods in which random delays are simulated.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Script {
    /// The operations, in order of time.
    pub operations: Vec<ScriptedOperation>,
    /// Periods in which the seed determines the duration of messages, syncs and starts in a
    /// simulation. Outside of these periods, durations have their usual value. `None` if the seed
    /// applies to the whole run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub weather: Option<Vec<Span>>,
}

/// A period of time since the start of the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Span {
    /// Start of the period, included.
    pub from: Nanos,
    /// End of the period, not included.
    pub to: Nanos,
}

impl Span {
    /// Returns true if `time` is in the period.
    pub fn contains(&self, time: Nanos) -> bool {
        self.from <= time && time < self.to
    }
}

/// An operation with its original time, process and node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ScriptedOperation {
    /// Time of the invocation since the start of the load.
    pub at: Nanos,
    /// Process that invokes the operation. After an `info` a process invokes no further operations.
    pub process: ProcessId,
    /// Node that receives the request.
    pub node: NodeId,
    /// The operation.
    pub operation: Operation,
}
