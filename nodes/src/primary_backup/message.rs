//! Messages of primary-backup replication.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::View;
use crate::raft::{Entry, Position};
use crate::{Relayed, bully};

/// State of a server in its view, as reported to the manager.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ServerState {
    /// The server is the primary of the view.
    Leads,
    /// The server has everything that the primary had at the beginning of the view, durably.
    Ready,
    /// The server does not know that it has the primary's state. A primary reports this after its
    /// restart, and then needs a new view.
    Joining,
}

/// Message between nodes. New variants may be added only at the end, because the wire format
/// contains their position.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Message {
    /// Server to manager: the server is alive.
    Heartbeat {
        /// Number of the view that the server is in.
        view: u64,
        /// State of the server in that view.
        state: ServerState,
    },
    /// Manager, or elected primary, to server: the newest view.
    View(View),
    /// Primary to backup: the next entries of the log.
    Update {
        /// Number of the primary's view.
        view: u64,
        /// Position that the entries follow.
        after: Position,
        /// Entries to append; none if the message only carries the indices.
        entries: Vec<Entry>,
        /// Last index that the sender knows to be committed.
        committed: u64,
        /// Last index of the primary's log at the beginning of the view. A backup with this entry
        /// is ready.
        start: u64,
    },
    /// Backup to primary: all entries up to an index are durable.
    Ack {
        /// Number of the view that the sender is in.
        view: u64,
        /// Last index up to which the backup's log is durable.
        index: u64,
    },
    /// Backup to primary: asks for everything after the entries that the backup is sure of. An
    /// elected server also sends it to the server whose log it copies before it leads.
    Join {
        /// Number of the view that the sender is in.
        view: u64,
        /// Last entry that the backup has applied, or has copied in this view.
        applied: Position,
        /// Progress of a snapshot transfer: the last index that the snapshot covers, and the number
        /// of bytes received.
        received: Option<(u64, u64)>,
        /// End of the sender's log.
        last: Position,
    },
    /// Primary to backup: part of a snapshot, because the log does not contain the entries.
    State {
        /// Number of the view that the sender is in.
        view: u64,
        /// Last index that the snapshot covers.
        index: u64,
        /// Offset of the chunk in the snapshot.
        offset: u64,
        /// Whether the snapshot ends with this chunk.
        last: bool,
        /// Content of the chunk.
        bytes: Arc<[u8]>,
    },
    /// Primary to backup: asks whether the backup is still in the view.
    Confirm {
        /// Number of the view that the sender is in.
        view: u64,
        /// Number of the question.
        round: u64,
    },
    /// Backup to primary: the backup was in the view when it received the question.
    Confirmed {
        /// Number of the view that the sender is in.
        view: u64,
        /// Number of the question.
        round: u64,
    },
    /// A forwarded client request, or the answer to one.
    Relayed(Relayed),
    /// Message of the election, if servers elect the primary.
    Election(bully::Message),
}

/// Label of a message for diagrams, and its view.
pub(super) fn describe(message: &Message) -> (String, Option<u64>) {
    let (text, view) = match message {
        Message::Heartbeat { view, state } => {
            (format!("heartbeat, {state:?}").to_lowercase(), view)
        }
        Message::View(view) => {
            (format!("view {}: {} leads", view.number, view.primary), &view.number)
        }
        Message::Update { view, after, entries, .. } => {
            let first = after.index + 1;
            let text = match entries.len() as u64 {
                0 => format!("update after {}", after.index),
                1 => format!("update {first}"),
                count => format!("update {first}–{}", after.index + count),
            };
            (text, view)
        }
        Message::Ack { view, index } => (format!("has {index}"), view),
        Message::Join { view, applied, .. } => (format!("lacks {}", applied.index + 1), view),
        Message::State { view, index, offset, .. } => {
            (format!("state {index} from byte {offset}"), view)
        }
        Message::Confirm { view, round } => (format!("still in view? #{round}"), view),
        Message::Confirmed { view, round } => (format!("still in view #{round}"), view),
        Message::Relayed(Relayed::Ask { epoch, token, .. }) => (format!("forward #{token}"), epoch),
        Message::Election(message) => return bully::describe(message),
        Message::Relayed(Relayed::Answer { token, .. }) => {
            return (format!("forwarded #{token}"), None);
        }
    };
    (text, Some(*view))
}
