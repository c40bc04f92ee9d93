//! Messages and syncs of unmodified programs, as a virtual world sees them.

use serde::{Deserialize, Serialize};

use crate::{Messages, Nanos, NodeId};

/// The last sends and syncs in a span of a virtual run. Secrets are masked.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exchanges {
    /// One message for each send to another host. Its label is the beginning of its bytes.
    pub messages: Messages,
    /// Syncs, in the order of their beginnings.
    pub syncs: Vec<FileSync>,
}

/// Call with which a node makes data durable.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileSync {
    /// The node.
    pub node: NodeId,
    /// Time of the call.
    pub began: Nanos,
    /// Time of its return; `None` if the process or the span ended before.
    pub ended: Option<Nanos>,
    /// Call and file, such as `fdatasync member/wal/0.wal`.
    pub label: String,
    /// Name of the error that it returned, such as `EIO`.
    pub error: Option<String>,
}
