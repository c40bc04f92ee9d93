//! Results of [`Looking`](crate::Looking). All times are those of the history.

use serde::{Deserialize, Serialize};
use tribunal_history::{Exchanges, Nanos, NodeId};

/// File in the run's folder that gets the [`Sights`], which are too large for the channel.
pub const SIGHTS_FILE: &str = "sights.json";

/// Everything that the supervisor has watched.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Sights {
    /// Time of the stop, or of the world's end.
    pub time: Nanos,
    /// Messages and syncs.
    pub exchanges: Exchanges,
    /// Those of the messages that reached a client.
    pub replies: Vec<Reply>,
    /// Number of captured packets.
    pub packets: u64,
    /// Number of later packets for which the capture had no room.
    pub packets_left_out: u64,
    /// The last system calls.
    pub calls: Vec<ListedCall>,
    /// Number of earlier ones.
    pub calls_left_out: u64,
    /// `None` if the world ran to its end.
    pub standstill: Option<Standstill>,
}

/// Send of a node to a client.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Reply {
    /// Sender.
    pub node: NodeId,
    /// Number of the call in the trace.
    pub call: u64,
    /// Beginning of the bytes.
    pub label: String,
    /// Time at which the controller read it, or heard from the client that had read it last.
    pub reported: Option<Nanos>,
}

/// System call, or the delivery of a signal.
#[derive(Debug, Serialize, Deserialize)]
pub struct ListedCall {
    /// Time of its return, or of its beginning if it did not return.
    pub time: Nanos,
    /// Time from its beginning to its return, if both are in the span.
    pub took: Option<Nanos>,
    /// Number in the trace. Calls that go straight to the kernel have none.
    pub number: Option<u64>,
    /// Id of the thread in the world.
    pub thread: i32,
    /// Name of the call; `signal` for a delivery.
    pub name: String,
    /// Arguments as text.
    pub arguments: Vec<String>,
    /// Result as text; `None` if it did not return.
    pub result: Option<String>,
}

/// State of a world that has stopped.
#[derive(Debug, Serialize, Deserialize)]
pub struct Standstill {
    /// Id that the supervisor has outside the world.
    pub supervisor: u32,
    /// Whether the expected trace was long enough to check every call so far.
    pub is_compared: bool,
    /// Thread in whose call the world stands, and the name of the call.
    pub caller: Option<(i32, String)>,
    /// Whether that call has taken a shortcut, so that its thread stands at a later one.
    pub has_run_on: bool,
    /// Processes of nodes and clients.
    pub processes: Vec<StoppedProcess>,
    /// Errors in copying the data of nodes.
    pub copy_errors: Vec<(NodeId, String)>,
}

/// Process in a world that has stopped.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StoppedProcess {
    /// Id in the world.
    pub pid: i32,
    /// `None` for a client.
    pub node: Option<NodeId>,
    /// Ids of its threads, the oldest first.
    pub threads: Vec<i32>,
    /// Beginning of its command line.
    pub command: String,
    /// Whether a fault pauses it.
    pub is_paused: bool,
    /// Whether a debugger can attach to it.
    pub is_attachable: bool,
}
