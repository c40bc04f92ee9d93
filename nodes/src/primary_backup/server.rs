//! Server: enters views, and keeps a copy while another server is primary.

use tribunal_history::{CoverageMark, Nanos, NodeId, Note, Role};

use super::core::RoleState;
use super::message::{Message, ServerState};
use super::take_over::TakeOver;
use super::{Form, PrimaryBackup, Promotion, Record, View};
use crate::raft::{Entry, Position};
use crate::snapshot_transfer::IncomingSnapshot;
use crate::{Effects, EventContext, WriteId, WriteOp};

/// State that a server has only while it does not lead.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Following {
    /// Time of the last message from the primary of the view; `None` if there was none.
    pub(super) last_contact: Option<Nanos>,
    /// Highest index up to which the log is known to equal the primary's; `None` before the first
    /// update in the view.
    matched: Option<u64>,
    /// Last index of the primary's log at the beginning of the view.
    start: u64,
    /// Whether this server asked for entries since the last heartbeat.
    has_asked: bool,
    /// Snapshot that is partly received.
    incoming: Option<IncomingSnapshot>,
    /// Search for the newest log, if this server is elected and does not lead yet.
    pub(super) take_over: Option<TakeOver>,
}

impl Following {
    /// State of an elected server that searches for the newest log.
    pub(super) fn taking_over() -> Following {
        Following { take_over: Some(TakeOver::default()), ..Following::default() }
    }

    fn is_ready(&self) -> bool {
        self.matched.is_some_and(|matched| matched >= self.start)
    }
}

impl<F: Form> PrimaryBackup<F> {
    /// Reports this server's state to the manager. Waits for all writes, because *ready* means that
    /// the copy is durable.
    pub(super) fn report(&self, out: &mut Effects<Self>) {
        if self.elector.is_some() {
            return;
        }
        let state = match &self.role {
            RoleState::Manager(_) => return,
            RoleState::Primary(_) => ServerState::Leads,
            RoleState::Backup(following) if following.is_ready() => ServerState::Ready,
            RoleState::Backup(_) => ServerState::Joining,
        };
        out.send(self.manager(), Message::Heartbeat { view: self.view.number, state });
    }

    /// Handles a view from the manager, or from the elected primary.
    pub(super) fn on_view(
        &mut self,
        at: EventContext,
        from: NodeId,
        view: View,
        out: &mut Effects<Self>,
    ) {
        if self.elector.is_none() {
            if from == self.manager() && self.me != from {
                self.store_view(view, out);
            }
        } else if from == view.primary {
            self.follow_in_election(at, &view, out);
            self.store_view(view, out);
        }
    }

    /// Writes a newer view; the server enters it when it is durable. Until then the server takes
    /// part in the old view, as if the message had arrived later.
    pub(super) fn store_view(&mut self, view: View, out: &mut Effects<Self>) {
        if view.number > self.newest_view() {
            let write = out.write(vec![WriteOp::Record(Record::View(view.clone()))]);
            self.next_view = Some((write, view));
        }
    }

    /// Number of the newest view that this server is in or about to enter.
    pub(super) fn newest_view(&self) -> u64 {
        self.next_view.as_ref().map_or(self.view.number, |(_, view)| view.number)
    }

    /// Enters a view that is durable.
    pub(super) fn enter(&mut self, at: EventContext, view: View, out: &mut Effects<Self>) {
        self.view = view;
        let leads = self.view.primary == self.me;
        let previous =
            match std::mem::replace(&mut self.role, RoleState::Backup(Following::default())) {
                // The manager changes only the backups, so the log and waiting requests stay.
                RoleState::Primary(leadership) if leads && self.elector.is_none() => {
                    Some(leadership)
                }
                RoleState::Primary(leadership) => {
                    leadership.abandon(out);
                    None
                }
                RoleState::Manager(_) | RoleState::Backup(_) => None,
            };
        if !leads {
            out.note(Note::Role { role: Role::Follower, term: self.view.number });
            self.ask_to_join(out);
        } else if F::PROMOTION == Promotion::HighestWithNewestLog && !self.planted.no_newest_log {
            self.take_over(out);
        } else {
            self.lead(at, previous, out);
        }
        self.report(out);
    }

    /// Server whose log this server copies: the primary of the view, or during a take-over the
    /// server with the newest log.
    fn source(&self) -> Option<NodeId> {
        match &self.role {
            RoleState::Backup(Following { take_over: Some(take_over), .. }) => take_over.source(),
            RoleState::Backup(_) if self.view.backups.contains(&self.me) => Some(self.view.primary),
            _ => None,
        }
    }

    /// Asks for everything after the entries that are applied or were copied in this view. A
    /// take-over has no acknowledgements, and so asks again after each part.
    pub(super) fn ask_to_join(&mut self, out: &mut Effects<Self>) {
        let (Some(source), last) = (self.source(), self.log.last()) else { return };
        let RoleState::Backup(following) = &mut self.role else { return };
        // If each lost update restarted the copy, a long uncommitted tail would never arrive.
        let copied = following.matched.unwrap_or(0).min(last.index);
        let known = self.log.position(copied.max(self.machine.applied()));
        let Some(applied) = known else { return };
        following.has_asked = true;
        let received = following.incoming.as_ref().map(IncomingSnapshot::received);
        let message = Message::Join { view: self.view.number, applied, received, last };
        // Waits for all writes, so that after a crash this server has at least these entries.
        out.send(source, message);
    }

    /// Asks again for missing entries if the last request or its answer was lost.
    pub(super) fn ask_if_stuck(&mut self, at: EventContext, out: &mut Effects<Self>) {
        let RoleState::Backup(following) = &mut self.role else { return };
        following.has_asked = false;
        if following.take_over.is_some() {
            self.continue_take_over(at, out);
        } else if following.matched.is_none() {
            self.ask_to_join(out);
        }
    }

    /// Whether `from` is the server whose log this server copies. If so, records the time of
    /// contact.
    fn is_followed(&mut self, at: EventContext, from: NodeId) -> bool {
        let source = self.source();
        match &mut self.role {
            RoleState::Backup(following) if source == Some(from) => {
                following.last_contact = Some(at.monotonic);
                true
            }
            _ => false,
        }
    }

    /// Appends entries from the server whose log this server copies.
    ///
    /// That server sends updates only after it has found this server's applied entries in its own
    /// log. So entries that conflict with its log are never applied, and can be removed.
    pub(super) fn on_update(
        &mut self,
        at: EventContext,
        from: NodeId,
        (after, entries): (Position, Vec<Entry>),
        (committed, start): (u64, u64),
        out: &mut Effects<Self>,
    ) {
        if !self.is_followed(at, from) {
            return;
        }
        let is_known = self.log.position(after.index) == Some(after);
        let RoleState::Backup(following) = &mut self.role else { return };
        if !is_known {
            // An update before this one was lost, or the logs differ.
            if !following.has_asked {
                self.ask_to_join(out);
            }
            return;
        }
        let was_ready = following.is_ready();
        let last = after.index + entries.len() as u64;
        let is_new = following.matched < Some(last);
        following.matched = following.matched.max(Some(last));
        following.start = start;
        following.has_asked = false;
        following.incoming = None;
        let (matched, is_ready) = (following.matched.unwrap_or(0), following.is_ready());
        self.append(after.index + 1, entries, committed, out);
        self.committed = self.committed.max(committed.min(matched));
        self.apply(self.committed, out);
        self.compact_if_due(out);
        if self.view.primary == self.me {
            return match is_ready {
                true => self.lead(at, None, out),
                // A repeated part gets no answer, so that only one sequence of parts is under way.
                false if is_new => self.ask_to_join(out),
                false => {}
            };
        }
        // Waits for all writes: the acknowledgement states that the entries are durable.
        out.send(from, Message::Ack { view: self.view.number, index: last });
        if is_ready && !was_ready {
            self.report(out);
        }
    }

    /// Adds the entries that the log does not contain yet, and removes conflicting ones.
    fn append(&mut self, first: u64, entries: Vec<Entry>, committed: u64, out: &mut Effects<Self>) {
        let mut ops = Vec::new();
        for (index, entry) in (first..).zip(entries) {
            if self.log.term(index) == Some(entry.term) {
                continue;
            }
            if index <= self.log.last().index {
                if index <= self.machine.applied() {
                    return;
                }
                self.log.truncate(index);
                self.durability.truncated(index - 1);
                out.note(Note::Mark(CoverageMark::LogTruncated));
            }
            ops.push(self.push(index, entry, committed, out));
        }
        if !ops.is_empty() {
            let write = out.write(ops);
            self.durability.issued(write, self.log.last().index);
        }
    }

    /// Appends an entry to the log in memory, and returns the operation that makes it durable.
    pub(super) fn push(
        &mut self,
        index: u64,
        entry: Entry,
        committed: u64,
        out: &mut Effects<Self>,
    ) -> WriteOp<Record> {
        let Position { term, digest, .. } = self.log.push(entry.clone());
        out.note(Note::Appended { index, term, digest });
        WriteOp::Record(Record::Entry { index, entry, committed })
    }

    pub(super) fn on_state(
        &mut self,
        at: EventContext,
        from: NodeId,
        index: u64,
        (offset, is_last, piece): (u64, bool, &[u8]),
        out: &mut Effects<Self>,
    ) {
        if !self.is_followed(at, from) {
            return;
        }
        // A late copy of an old snapshot must not remove acknowledged entries. Only a server whose
        // state may contain lost changes returns to an older state, and only before its first
        // update in the view.
        let applied = self.machine.applied();
        let can_go_back = self.loses_changes() || self.planted.no_newest_log;
        let RoleState::Backup(following) = &mut self.role else { return };
        if index <= applied && (following.matched.is_some() || !can_go_back) {
            return;
        }
        let before = following.incoming.as_ref().map(IncomingSnapshot::received);
        let whole = IncomingSnapshot::add(&mut following.incoming, index, (offset, is_last), piece);
        let is_new = match whole {
            Some(bytes) => self.install(index, bytes, out),
            None => following.incoming.as_ref().map(IncomingSnapshot::received) != before,
        };
        // A repeated chunk gets no answer, so that only one sequence of chunks is under way.
        if is_new {
            self.ask_to_join(out);
        }
    }

    /// Confirms that this server is still in the view. Waits for no write: the view was durable
    /// before the server entered it.
    pub(super) fn on_confirm(
        &mut self,
        at: EventContext,
        from: NodeId,
        round: u64,
        out: &mut Effects<Self>,
    ) {
        if self.is_followed(at, from) {
            let message = Message::Confirmed { view: self.view.number, round };
            out.send_after(from, message, WriteId::NONE);
        }
    }
}
