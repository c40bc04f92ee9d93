//! Messages of a simulated run, for diagrams of the events before a violation.

use serde::{Deserialize, Serialize};

use crate::{Nanos, NodeId};

/// The last messages before a chosen time, in the order of sending.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Messages {
    /// The chosen time. Later messages are not included.
    pub until: Nanos,
    /// Number of earlier messages that are left out.
    pub left_out: u64,
    /// The messages.
    pub messages: Vec<Message>,
}

/// One message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// The sending node; `None` for a client.
    pub from: Option<NodeId>,
    /// The receiving node; `None` for a client.
    pub to: Option<NodeId>,
    /// Time of sending. For a replayed message, time of the replay.
    pub sent: Nanos,
    /// Time at which the message arrived or was stopped. `None` if that happened after
    /// [`Messages::until`], or if the message was lost when it was sent.
    pub ended: Option<Nanos>,
    /// Short description, such as `append 12–14`.
    pub label: String,
    /// Term that the message carries, if any.
    pub term: Option<u64>,
    /// Result of the transmission.
    pub fate: MessageFate,
}

/// Result of a message's transmission.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MessageFate {
    /// The message arrived.
    Came,
    /// The message was still in flight at [`Messages::until`].
    UnderWay,
    /// The message was lost.
    Lost,
    /// A cut link held the message until the end of the record.
    Held,
    /// The message was lost with its connection, or arrived on a connection that was reset.
    Cut,
    /// Bits of the message flipped; the receiver detected the damage by the checksum.
    Damaged,
    /// A copy of an earlier message arrived.
    Repeated,
}

impl MessageFate {
    /// Description in reports.
    pub const fn as_str(self) -> &'static str {
        match self {
            MessageFate::Came => "arrived",
            MessageFate::UnderWay => "under way",
            MessageFate::Lost => "lost",
            MessageFate::Held => "held",
            MessageFate::Cut => "connection lost",
            MessageFate::Damaged => "damaged",
            MessageFate::Repeated => "arrived again",
        }
    }

    /// Returns true if the receiver processed the message.
    pub const fn came(self) -> bool {
        matches!(self, MessageFate::Came | MessageFate::Repeated)
    }
}
