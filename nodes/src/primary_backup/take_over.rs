//! Take-over by an elected server: it copies the newest log of a majority before it leads.
//!
//! The newest log is the one whose last entry has the highest view, and among these the longest. It
//! contains every acknowledged change, for the same reason as the log of a leader in Raft: a
//! majority has the change, and every majority shares a server with it. Servers that report the end
//! of their log have entered the new view, so they accept no more entries of earlier ones.

use std::collections::BTreeMap;

use tribunal_history::{NodeId, Note, Role};

use super::core::RoleState;
use super::server::Following;
use super::{Form, Message, NEWEST_LOG_COPIED, PrimaryBackup};
use crate::raft::Position;
use crate::{Effects, EventContext};

/// Search for the newest log by an elected server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct TakeOver {
    /// Ends of the logs of the other servers in the view.
    ends: BTreeMap<NodeId, Position>,
    /// Server with the newest log; `None` until a majority is in the view.
    source: Option<NodeId>,
}

impl TakeOver {
    /// Server whose log this server copies.
    pub(super) fn source(&self) -> Option<NodeId> {
        self.source
    }
}

impl<F: Form> PrimaryBackup<F> {
    /// Starts the search for the newest log.
    pub(super) fn take_over(&mut self, out: &mut Effects<Self>) {
        out.note(Note::Role { role: Role::Candidate, term: self.view.number });
        self.role = RoleState::Backup(Following::taking_over());
        self.announce(out);
    }

    /// Records the end of another server's log. Once a majority is in the view, this server leads,
    /// or first copies the newest log.
    pub(super) fn on_log_end(
        &mut self,
        at: EventContext,
        from: NodeId,
        end: Position,
        out: &mut Effects<Self>,
    ) {
        let own = self.log.last();
        let RoleState::Backup(following) = &mut self.role else { return };
        let Some(take_over) = following.take_over.as_mut().filter(|it| it.source.is_none()) else {
            return;
        };
        take_over.ends.insert(from, end);
        if take_over.ends.len() + 1 < self.config.majority() {
            return;
        }
        let newest = take_over.ends.iter().max_by_key(|(_, end)| (end.term, end.index));
        match newest {
            Some((source, end)) if !end.is_covered_by(own.index, own.term) => {
                take_over.source = Some(*source);
                following.last_contact = Some(at.monotonic);
                out.note(Note::Mark(NEWEST_LOG_COPIED));
                self.ask_to_join(out);
            }
            _ => self.lead(at, None, out),
        }
    }

    /// Announces the view again, and asks again for the next part of the newest log. Restarts the
    /// search if the server with this log is silent.
    pub(super) fn continue_take_over(&mut self, at: EventContext, out: &mut Effects<Self>) {
        let RoleState::Backup(following) = &self.role else { return };
        let is_silent = |last| at.monotonic.since(last) >= self.config.election_min;
        if following.last_contact.is_some_and(is_silent) {
            return self.take_over(out);
        }
        self.announce(out);
        self.ask_to_join(out);
    }

    /// Sends the elected server of this view the next part of this server's log.
    pub(super) fn hand_over(
        &mut self,
        to: NodeId,
        applied: Position,
        received: Option<(u64, u64)>,
        out: &mut Effects<Self>,
    ) {
        if self.log.position(applied.index) != Some(applied) {
            return self.send_state(to, received, out);
        }
        let (count, bytes) = (self.config.batch_entries, self.config.batch_bytes);
        let message = Message::Update {
            view: self.view.number,
            after: applied,
            entries: self.log.batch(applied.index + 1, count, bytes),
            committed: self.committed,
            start: self.log.last().index,
        };
        out.send(to, message);
    }
}
