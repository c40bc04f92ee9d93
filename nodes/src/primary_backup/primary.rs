//! Primary: orders all changes and copies them to the backups.

use std::sync::Arc;

use tribunal_history::{Nanos, NodeId, Note, Operation, Role};

use super::core::RoleState;
use super::leadership::{Leadership, Peer, WaitingCommand, WaitingRead};
use super::{Copies, Form, Message, PrimaryBackup, READ_CONFIRMED};
use crate::machine::Input;
use crate::quorum::reached_by_majority;
use crate::raft::{Entry, Payload, Position};
use crate::relay::{Origin, respond};
use crate::{Effects, EventContext, WriteId};

impl<F: Form> PrimaryBackup<F> {
    /// Begins to lead the view. `previous` is the leadership of the previous view if this server
    /// also led that one and kept its log.
    pub(super) fn lead(
        &mut self,
        at: EventContext,
        previous: Option<Box<Leadership>>,
        out: &mut Effects<Self>,
    ) {
        out.note(Note::Role { role: Role::Leader, term: self.view.number });
        let (start, backups) = (self.log.last().index, &self.view.backups);
        let leadership = match previous {
            Some(previous) => previous.renewed(start, backups, at.monotonic),
            None => Leadership::new(start, backups, at.monotonic),
        };
        self.role = RoleState::Primary(Box::new(leadership));
        if F::COPIES == Copies::Majority {
            // Entries of earlier views can be committed only together with an entry of this view.
            self.append_payload(Payload::NoOp, out);
        }
        self.send_heartbeats(at, out);
    }

    /// Appends a command to the log and sends it to the backups.
    pub(super) fn append_command(&mut self, origin: Origin, input: Input, out: &mut Effects<Self>) {
        let RoleState::Primary(leadership) = &mut self.role else { return };
        let index = self.log.last().index + 1;
        leadership.commands.push_back(WaitingCommand { index, origin, response: None });
        self.append_payload(Payload::Input(input), out);
    }

    fn append_payload(&mut self, payload: Payload, out: &mut Effects<Self>) {
        let index = self.log.last().index + 1;
        let entry = Entry { term: self.view.number, payload: Arc::new(payload) };
        let op = self.push(index, entry, self.committed, out);
        let write = out.write(vec![op]);
        self.durability.issued(write, index);
        for backup in self.view.backups.clone() {
            if !self.receives_state(backup) {
                self.send_updates(backup, out);
            }
        }
    }

    fn receives_state(&self, backup: NodeId) -> bool {
        let RoleState::Primary(leadership) = &self.role else { return false };
        leadership.backups.get(&backup).is_some_and(|peer| peer.receives_state)
    }

    /// Sends a backup the entries that were not sent to it yet; nothing before the backup has
    /// joined.
    fn send_updates(&mut self, to: NodeId, out: &mut Effects<Self>) {
        let RoleState::Primary(leadership) = &mut self.role else { return };
        let start = leadership.start;
        let Some(peer) = leadership.backups.get_mut(&to) else { return };
        let Some(next) = peer.next else { return };
        // If the entries are compacted, the backup does not find this position in its log, and
        // joins again.
        let after = self.log.position(next - 1).unwrap_or(self.log.base());
        let (count, bytes) = (self.config.batch_entries, self.config.batch_bytes);
        let entries = self.log.batch(after.index + 1, count, bytes);
        peer.next = Some(after.index + 1 + entries.len() as u64);
        let (view, committed) = (self.view.number, self.committed);
        // Waits for this server's own copy. Otherwise the primary could restart without an entry
        // that a backup has.
        out.send(to, Message::Update { view, after, entries, committed, start });
    }

    /// Records the time of an answer of the backup `from`, and returns the backup's state; `None`
    /// if `from` is no backup of this view.
    fn peer(&mut self, at: EventContext, from: NodeId) -> Option<&mut Peer> {
        let RoleState::Primary(leadership) = &mut self.role else { return None };
        let peer = leadership.backups.get_mut(&from)?;
        peer.last_contact = at.monotonic;
        Some(peer)
    }

    /// Handles a backup that asks for everything after an entry.
    pub(super) fn on_join(
        &mut self,
        at: EventContext,
        from: NodeId,
        applied: Position,
        received: Option<(u64, u64)>,
        out: &mut Effects<Self>,
    ) {
        let is_known = self.log.position(applied.index) == Some(applied);
        let Some(peer) = self.peer(at, from) else { return };
        peer.receives_state = !is_known;
        if is_known {
            peer.next = Some(applied.index + 1);
            self.send_updates(from, out);
        } else {
            // `next` stays, so that heartbeats go on. The request may be a late copy from a backup
            // that has joined since, which ignores the snapshot and never asks again by itself.
            self.send_state(from, received, out);
        }
    }

    pub(super) fn on_ack(
        &mut self,
        at: EventContext,
        from: NodeId,
        index: u64,
        out: &mut Effects<Self>,
    ) {
        let last = self.log.last().index;
        let Some(peer) = self.peer(at, from) else { return };
        peer.matched = peer.matched.max(Some(index.min(last)));
        peer.receives_state = false;
        if peer.next.is_some_and(|next| next <= last) {
            self.send_updates(from, out);
        }
        self.commit(at, out);
    }

    pub(super) fn on_confirmed(
        &mut self,
        at: EventContext,
        from: NodeId,
        round: u64,
        out: &mut Effects<Self>,
    ) {
        let Some(peer) = self.peer(at, from) else { return };
        peer.round = peer.round.max(round);
        self.serve_reads(at, out);
    }

    /// Commits every entry that this server and the required backups have durably. Answers the
    /// commands.
    pub(super) fn commit(&mut self, at: EventContext, out: &mut Effects<Self>) {
        let RoleState::Primary(leadership) = &self.role else { return };
        let own = self.durability.index();
        let index = self
            .reached_by_required(leadership, own, at.monotonic, |peer| peer.matched.unwrap_or(0));
        // Although a majority has an entry of an earlier view, the next primary may replace it,
        // unless the majority also has an entry of this view (Raft, §5.4.2).
        let can_be_replaced =
            F::COPIES == Copies::Majority && self.log.term(index) != Some(self.view.number);
        if index > self.committed && !can_be_replaced {
            self.committed = index;
            out.note(Note::Committed { index });
        }
        // With the planted bug `pb.shows_unreplicated` the state contains entries that the backups
        // may lack.
        self.apply(if self.planted.shows_unreplicated { own } else { self.committed }, out);
        let RoleState::Primary(leadership) = &mut self.role else { return };
        while let Some(command) = leadership.commands.front_mut()
            && command.index <= self.committed
            && let Some(response) = command.response.take()
        {
            respond(command.origin, response, out);
            leadership.commands.pop_front();
        }
        self.compact_if_due(out);
        self.serve_reads(at, out);
    }

    /// Highest number that this server, whose own number is `own`, and the required backups have
    /// reached. `number` returns the number of a backup.
    fn reached_by_required(
        &self,
        leadership: &Leadership,
        own: u64,
        now: Nanos,
        number: impl Fn(&Peer) -> u64,
    ) -> u64 {
        let backups = leadership.backups.values();
        match F::COPIES {
            Copies::Primary => own,
            Copies::Majority => reached_by_majority(backups.map(number).chain([own])),
            // The primary never drops a silent backup by itself, because the manager might promote
            // it.
            Copies::All => {
                // The planted bug `pb.alone_if_silent`: the primary does not wait for silent
                // backups.
                let limit = self.planted.alone_if_silent.then_some(self.config.election_min);
                let is_required =
                    |peer: &&Peer| limit.is_none_or(|limit| now.since(peer.last_contact) < limit);
                backups.filter(is_required).map(number).fold(own, u64::min)
            }
        }
    }

    /// Accepts a read at the primary.
    ///
    /// The state contains only changes that the required backups have. The primary answers once
    /// these backups have confirmed that they are still in its view; then no other primary had
    /// acknowledged a change when the read arrived. An asynchronous primary answers without asking
    /// its backups.
    pub(super) fn read(
        &mut self,
        at: EventContext,
        origin: Origin,
        operation: Operation,
        out: &mut Effects<Self>,
    ) {
        let RoleState::Primary(leadership) = &mut self.role else { return };
        let round = match F::COPIES {
            Copies::Primary => 0,
            Copies::Majority | Copies::All => leadership.round + 1,
        };
        leadership.reads.push_back(WaitingRead { round, origin, operation });
        self.serve_reads(at, out);
    }

    /// Answers the reads whose conditions are met. Asks the backups again if a read needs it and
    /// they have answered the previous question.
    fn serve_reads(&mut self, at: EventContext, out: &mut Effects<Self>) {
        let RoleState::Primary(leadership) = &self.role else { return };
        let newest = leadership.round;
        let confirmed =
            self.reached_by_required(leadership, newest, at.monotonic, |peer| peer.round);
        // Entries of earlier views may be committed although this server does not know it yet.
        // Reads wait until these entries are applied.
        let is_current = self.machine.applied() >= leadership.start;
        let RoleState::Primary(leadership) = &mut self.role else { return };
        while let Some(read) = leadership.reads.front()
            && read.round <= confirmed
            && is_current
        {
            respond(read.origin, self.machine.read(&read.operation), out);
            if F::COPIES != Copies::Primary {
                out.note(Note::Mark(READ_CONFIRMED));
            }
            leadership.reads.pop_front();
        }
        let waits = leadership.reads.back().is_some_and(|read| read.round > newest);
        if waits && confirmed >= newest {
            leadership.round += 1;
            self.ask_backups(out);
        }
    }

    fn ask_backups(&self, out: &mut Effects<Self>) {
        let RoleState::Primary(leadership) = &self.role else { return };
        for backup in leadership.backups.keys() {
            let message = Message::Confirm { view: self.view.number, round: leadership.round };
            // The message waits for no write, because the view was durable before the server
            // entered it.
            out.send_after(*backup, message, WriteId::NONE);
        }
    }

    /// Shows the backups that the primary is alive, and sends again what they have not acknowledged
    /// since the previous heartbeat.
    pub(super) fn send_heartbeats(&mut self, at: EventContext, out: &mut Effects<Self>) {
        self.announce(out);
        self.ask_backups(out);
        let RoleState::Primary(leadership) = &mut self.role else { return };
        for peer in leadership.backups.values_mut() {
            if let (Some(next), Some(matched)) = (&mut peer.next, peer.matched)
                && peer.matched_before == Some(matched)
            {
                *next = (*next).min(matched + 1);
            }
            peer.matched_before = peer.matched;
        }
        for backup in self.view.backups.clone() {
            self.send_updates(backup, out);
        }
        self.commit(at, out);
    }
}
