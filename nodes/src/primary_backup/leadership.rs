//! State that a server has only while it is primary.

use std::collections::{BTreeMap, VecDeque};

use tribunal_history::{CoverageMark, Nanos, NodeId, Note, Operation};

use crate::relay::{Origin, Relays, SeenRequests, respond};
use crate::{Effects, Refusal, Response};

/// State of a backup, as known to the primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Peer {
    /// Highest acknowledged index in this view; `None` until the backup has joined.
    pub(super) matched: Option<u64>,
    /// Index of the next entry to send; `None` until the backup has joined.
    pub(super) next: Option<u64>,
    /// Value of `matched` at the previous heartbeat.
    pub(super) matched_before: Option<u64>,
    /// Number of the last [`Message::Confirm`](super::Message) that the backup answered.
    pub(super) round: u64,
    /// Time of the backup's last answer.
    pub(super) last_contact: Nanos,
    /// Whether the backup receives a snapshot.
    pub(super) receives_state: bool,
}

/// Command that the primary has not answered yet.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct WaitingCommand {
    pub(super) index: u64,
    pub(super) origin: Origin,
    /// Answer for the client; `None` until the command is applied.
    pub(super) response: Option<Response>,
}

/// Read that waits until the required backups confirm the view.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct WaitingRead {
    /// Number of the [`Message::Confirm`](super::Message) that the required backups must answer.
    /// The primary sends it after the read arrived.
    pub(super) round: u64,
    pub(super) origin: Origin,
    pub(super) operation: Operation,
}

/// State that a server has only while it is primary.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Leadership {
    /// Last index of the log at the beginning of the view.
    pub(super) start: u64,
    pub(super) backups: BTreeMap<NodeId, Peer>,
    /// Commands without an answer. Their indices are consecutive.
    pub(super) commands: VecDeque<WaitingCommand>,
    /// Waiting reads, in order of arrival.
    pub(super) reads: VecDeque<WaitingRead>,
    /// Number of the newest [`Message::Confirm`](super::Message) to the backups.
    pub(super) round: u64,
    /// Requests that other nodes have forwarded in this view.
    pub(super) seen_requests: SeenRequests,
}

impl Leadership {
    /// Creates the state at the beginning of a view. `start` is the last index of the log.
    pub(super) fn new(start: u64, backups: &[NodeId], now: Nanos) -> Leadership {
        let peer = Peer {
            matched: None,
            next: None,
            matched_before: None,
            round: 0,
            last_contact: now,
            receives_state: false,
        };
        Leadership {
            start,
            backups: backups.iter().map(|backup| (*backup, peer)).collect(),
            commands: VecDeque::new(),
            reads: VecDeque::new(),
            round: 0,
            seen_requests: SeenRequests::default(),
        }
    }

    /// State in the next view with the same primary. Waiting requests stay, because the log stays.
    pub(super) fn renewed(self, start: u64, backups: &[NodeId], now: Nanos) -> Leadership {
        let Leadership { commands, reads, round, .. } = self;
        Leadership { commands, reads, round, ..Leadership::new(start, backups, now) }
    }

    /// Number of waiting requests.
    pub(super) fn len(&self) -> usize {
        self.commands.len() + self.reads.len()
    }

    /// Answers all waiting requests when another server has become primary. Commands get *unknown*,
    /// because the new primary may have them; reads are refused.
    pub(super) fn abandon<C: Relays>(self, out: &mut Effects<C>) {
        if !self.commands.is_empty() {
            out.note(Note::Mark(CoverageMark::SteppedDownUncommitted));
        }
        for command in self.commands {
            respond(command.origin, Response::Unknown, out);
        }
        for read in self.reads {
            respond(read.origin, Response::Refused(Refusal::NoLeader), out);
        }
    }
}
