//! Transactions, their steps, and their states at a participant.

use std::fmt;

use serde::{Deserialize, Serialize};
use tribunal_history::{NodeId, Value};

/// Id of a transaction. The ids of one coordinator only grow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct TransactionId {
    pub(crate) coordinator: NodeId,
    pub(crate) incarnation: u64,
    pub(crate) number: u64,
}

impl fmt::Display for TransactionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "transaction {}.{}", self.coordinator, self.number)
    }
}

/// Attempt to end a transaction in three phases. The first coordinator has [`Epoch::FIRST`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Epoch {
    pub(super) round: u32,
    /// With this id, which its node uses once, no two attempts have the same epoch.
    pub(super) backup: Option<TransactionId>,
}

impl Epoch {
    pub(super) const FIRST: Epoch = Epoch { round: 0, backup: None };
}

/// Step of a transaction in one slot.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Step {
    Read(Value),
    Write(Value, Value),
    /// Appends an element to a list.
    Append(Value, Value),
    /// Adds to the balance of an account, which must not become negative.
    Add(Value, i64),
    /// Uses up a sequence number of a session, so that a repeated command commits only once.
    Sequence {
        session: u64,
        sequence: u64,
    },
}

/// State of a transaction at a participant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum Status {
    /// No record: it was aborted, will never be prepared, or was forgotten after all had committed.
    Absent,
    Prepared,
    PreCommitted(Epoch),
    PreAborted(Epoch),
    Committed,
}

/// State of a transaction at a participant, with the facts that a backup coordinator needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Standing {
    pub(super) status: Status,
    /// Highest epoch that the participant has answered. It ignores lower ones.
    pub(super) promised: Epoch,
    /// Whether the participant has restarted since it voted, and so may have missed messages.
    pub(super) was_down: bool,
}

impl Standing {
    pub(super) const fn of(status: Status) -> Standing {
        Standing { status, promised: Epoch::FIRST, was_down: false }
    }
}

/// Reason for the vote *no*.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Veto {
    /// Another transaction has a lock, or this one has ended already.
    Conflict,
    /// A transaction has a lock, and its outcome has been unknown for a long time.
    Blocked,
    /// A step does not fit its value, or overdraws an account.
    Rejected,
    UnknownSession,
    /// The session's last command had this sequence number, and is committed.
    Repeated,
    /// The session has committed a later command.
    StaleSequence,
}

impl Step {
    pub(super) const fn key(&self) -> Option<&Value> {
        match self {
            Step::Read(key) | Step::Write(key, _) | Step::Append(key, _) | Step::Add(key, _) => {
                Some(key)
            }
            Step::Sequence { .. } => None,
        }
    }
}
