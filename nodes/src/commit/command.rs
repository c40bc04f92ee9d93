//! Commands for shards, and their replies. Any command may be lost, late or repeated.

use std::fmt;

use serde::{Deserialize, Serialize};
use tribunal_history::Value;

use super::TransactionId;
use super::placement::{Ring, SlotId};
use super::slot::Slot;
use super::transaction::{Epoch, Standing, Status, Step, Veto};

/// Input of a shard's state machine.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Command {
    /// Locks keys, executes steps without showing their writes, and votes. The first participant is
    /// the transaction's home.
    Prepare {
        slot: SlotId,
        id: TransactionId,
        participants: Vec<SlotId>,
        steps: Vec<Step>,
    },
    Act {
        slot: SlotId,
        id: TransactionId,
        action: Action,
    },
    OpenSession {
        slot: SlotId,
        id: TransactionId,
    },
    ChangeRing {
        id: TransactionId,
        shard: u16,
        joins: bool,
    },
    /// Stops serving these slots, each of which `ring` places on another shard.
    Export {
        ring: Ring,
        slots: Vec<(SlotId, u16)>,
    },
    /// Begins to serve a slot.
    Import {
        slot: SlotId,
        content: Box<Slot>,
    },
    /// Removes the copy of a slot after its move with this number.
    Drop {
        slot: SlotId,
        moves: u64,
    },
    /// The shard's only node has restarted.
    Restarted,
    Ping,
}

/// Command about a transaction after its votes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Action {
    /// Asks the home for the outcome. The home aborts unless it has committed.
    Ask,
    /// Asks for the state, and for the promise to ignore lower epochs.
    TakeOver(Epoch),
    PreCommit(Epoch),
    PreAbort(Epoch),
    /// Commits. With `remember` the participant keeps the outcome until [`Action::Forget`].
    Commit {
        remember: bool,
    },
    Abort,
    Forget,
    /// Marks the transaction's locks as blocked.
    Overdue,
}

/// Answer of a shard.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Reply {
    /// The vote *yes* has the values of the reads.
    Vote {
        slot: SlotId,
        id: TransactionId,
        vote: Result<Vec<Value>, Veto>,
    },
    Acted {
        slot: SlotId,
        id: TransactionId,
        action: Action,
        standing: Standing,
    },
    Session {
        id: TransactionId,
        session: u64,
    },
    Ring {
        id: TransactionId,
        ring: Ring,
    },
    Imported {
        slot: SlotId,
        moves: u64,
    },
    /// The shard does not have the slot.
    NotHere,
    Pong,
}

/// Result of a command.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Applied {
    pub(super) reply: Option<Reply>,
    /// Transaction whose writes the command committed (true) or discarded.
    pub(super) ended: Option<(TransactionId, bool)>,
}

impl From<Reply> for Applied {
    fn from(reply: Reply) -> Applied {
        Applied { reply: Some(reply), ended: None }
    }
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Command::Prepare { id, .. } => write!(f, "prepare {id}"),
            Command::Act { id, action, .. } => write!(f, "{} {id}", action.verb()),
            Command::OpenSession { .. } => f.write_str("open a session"),
            Command::ChangeRing { shard, joins: true, .. } => write!(f, "add shard {}", shard + 1),
            Command::ChangeRing { shard, .. } => write!(f, "remove shard {}", shard + 1),
            Command::Export { ring, .. } => write!(f, "export slots for ring {}", ring.epoch),
            Command::Import { slot, .. } => write!(f, "import slot {slot}"),
            Command::Drop { slot, .. } => write!(f, "drop slot {slot}"),
            Command::Restarted => f.write_str("restart"),
            Command::Ping => f.write_str("ping"),
        }
    }
}

impl Action {
    const fn verb(self) -> &'static str {
        match self {
            Action::Ask => "ask about",
            Action::TakeOver(_) => "take over",
            Action::PreCommit(_) => "pre-commit",
            Action::PreAbort(_) => "pre-abort",
            Action::Commit { .. } => "commit",
            Action::Abort => "abort",
            Action::Forget => "forget",
            Action::Overdue => "still waiting for",
        }
    }
}

impl fmt::Display for Reply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reply::Vote { id, vote: Ok(_), .. } => write!(f, "yes to {id}"),
            Reply::Vote { id, vote: Err(_), .. } => write!(f, "no to {id}"),
            Reply::Acted { id, action, standing, .. } => match (standing.status, action) {
                (Status::Absent, Action::Commit { .. }) => write!(f, "done with {id}"),
                (Status::Absent, _) => write!(f, "no record of {id}"),
                (Status::Prepared, _) => write!(f, "prepared {id}"),
                (Status::PreCommitted(_), _) => write!(f, "pre-committed {id}"),
                (Status::PreAborted(_), _) => write!(f, "pre-aborted {id}"),
                (Status::Committed, _) => write!(f, "committed {id}"),
            },
            Reply::Session { session, .. } => write!(f, "session {session}"),
            Reply::Ring { ring, .. } => write!(f, "ring {}", ring.epoch),
            Reply::Imported { slot, .. } => write!(f, "imported slot {slot}"),
            Reply::NotHere => f.write_str("slot is not here"),
            Reply::Pong => f.write_str("pong"),
        }
    }
}
