//! Learner: transfer and application of chosen values.

use tribunal_history::{CoverageMark, NodeId, Note};

use super::core::RoleState;
use super::{Ballot, CAUGHT_UP, Message, MultiPaxos, Record, SlotValue};
use crate::machine::{Input, Machine, decode, encode};
use crate::snapshot_transfer::{Chunk, IncomingSnapshot, Snapshot, chunk};
use crate::{Effects, EventContext, Response, WriteId, WriteOp};

impl MultiPaxos {
    /// Applies the values up to slot `chosen`, which the leader of `ballot` knows to be chosen. A
    /// leader proposes only one value for a slot in its ballot, so a vote in that ballot is for the
    /// chosen value. A vote from an older ballot may be for another value; the node then has to
    /// request the chosen one.
    pub(super) fn learn(&mut self, ballot: Ballot, chosen: u64, out: &mut Effects<MultiPaxos>) {
        let before = self.machine.applied();
        while self.machine.applied() < chosen
            && let Some(vote) = self.votes.get(&(self.machine.applied() + 1))
            && vote.ballot == ballot
        {
            self.apply_next(out);
        }
        if self.machine.applied() > before {
            out.note(Note::Committed { index: self.machine.applied() });
            self.compact_if_due(out);
        }
    }

    /// Applies the value of the next slot, which must be chosen. Returns the answer if the value is
    /// a command.
    pub(super) fn apply_next(&mut self, out: &mut Effects<MultiPaxos>) -> Option<Response> {
        let slot = self.machine.applied() + 1;
        let value = self.votes.get(&slot).map(|vote| vote.value.clone());
        let value = value.expect("invariant: a node applies only what it voted for");
        let (session, sequence) = value.as_ref().as_ref().map_or((0, 0), Input::origin);
        out.note(Note::Applied { index: slot, session, sequence });
        let Some(input) = &*value else {
            self.machine.skip(slot);
            return None;
        };
        let applied = self.machine.apply(slot, input);
        out.notes.extend(applied.mark.map(Note::Mark));
        Some(applied.response)
    }

    pub(super) fn on_heartbeat(
        &mut self,
        at: EventContext,
        from: NodeId,
        ballot: Ballot,
        (round, chosen): (u64, u64),
        out: &mut Effects<MultiPaxos>,
    ) {
        if !self.accept_leader(at, from, ballot, out) {
            return;
        }
        self.learn(ballot, chosen, out);
        // Waits for no write: the reply only states that this node has promised no higher ballot.
        out.send_after(from, Message::HeartbeatReply { ballot, round }, WriteId::NONE);
        let applied = self.machine.applied();
        let lacks = applied < chosen;
        // Each answer triggers the next request, so a heartbeat triggers a request only if no value
        // arrived since the previous heartbeat.
        if lacks && self.lagged_at.is_none_or(|before| before == applied) {
            self.ask_to_catch_up(from, ballot, out);
        }
        self.lagged_at = lacks.then_some(applied);
    }

    fn ask_to_catch_up(&self, leader: NodeId, ballot: Ballot, out: &mut Effects<MultiPaxos>) {
        let from = self.machine.applied() + 1;
        let received = self.incoming.as_ref().map(IncomingSnapshot::received);
        // Waits for no write: the request does not depend on this node's disk.
        out.send_after(leader, Message::CatchUp { ballot, from, received }, WriteId::NONE);
    }

    /// Sends a node the chosen values from slot `first` on, or the next chunk of a snapshot if
    /// those are compacted.
    pub(super) fn send_missing(
        &self,
        to: NodeId,
        first: u64,
        received: Option<(u64, u64)>,
        out: &mut Effects<MultiPaxos>,
    ) {
        let (ballot, applied) = (self.promised, self.machine.applied());
        if first > applied {
            return;
        }
        let message = if first > self.compacted {
            let values = self.votes.range(first..=applied).map(|(_slot, vote)| &vote.value);
            let count = self.batch_len(values.clone());
            Message::Chosen { ballot, first, values: values.take(count).cloned().collect() }
        } else {
            let Some(Snapshot { index: slot, bytes }) = &self.saved else { return };
            let offset = received.filter(|(of, _bytes)| of == slot).map_or(0, |(_of, bytes)| bytes);
            if offset == 0 {
                out.note(Note::Mark(CoverageMark::SnapshotSent));
            }
            let Chunk { offset, last, bytes } = chunk(bytes, offset, self.config.chunk_bytes);
            Message::Chunk { ballot, slot: *slot, offset, last, bytes }
        };
        // Waits for no write: chosen values are durable on a majority.
        out.send_after(to, message, WriteId::NONE);
    }

    /// Handles chosen values from the leader. Stores them as votes in the leader's ballot, which is
    /// safe: no other value can be proposed for their slots in that ballot.
    pub(super) fn on_chosen(
        &mut self,
        at: EventContext,
        from: NodeId,
        ballot: Ballot,
        (first, values): (u64, Vec<SlotValue>),
        out: &mut Effects<MultiPaxos>,
    ) {
        let applied = self.machine.applied();
        if !self.accept_leader(at, from, ballot, out) || first > applied + 1 || values.is_empty() {
            return;
        }
        let last = first + (values.len() as u64 - 1);
        self.vote(ballot, (first..).zip(values).collect::<Vec<_>>(), out);
        self.learn(ballot, last, out);
        if self.machine.applied() > applied {
            out.note(Note::Mark(CAUGHT_UP));
            self.ask_to_catch_up(from, ballot, out);
        }
    }

    /// Adds a chunk to the incoming snapshot, and installs the snapshot once it is complete.
    pub(super) fn on_chunk(
        &mut self,
        at: EventContext,
        (from, ballot): (NodeId, Ballot),
        slot: u64,
        (offset, is_last, piece): (u64, bool, &[u8]),
        out: &mut Effects<MultiPaxos>,
    ) {
        if !self.accept_leader(at, from, ballot, out) || slot <= self.machine.applied() {
            return;
        }
        let before = self.incoming.as_ref().map(IncomingSnapshot::received);
        let whole = IncomingSnapshot::add(&mut self.incoming, slot, (offset, is_last), piece);
        if let Some(bytes) = whole {
            self.install(slot, bytes, out);
        }
        // A repeated chunk gets no answer, so that only one sequence of chunks is under way.
        if self.incoming.as_ref().map(IncomingSnapshot::received) != before {
            self.ask_to_catch_up(from, ballot, out);
        }
    }

    /// Replaces the state by a received snapshot. An unreadable snapshot is dropped; a later
    /// heartbeat requests it again.
    fn install(&mut self, slot: u64, bytes: Vec<u8>, out: &mut Effects<MultiPaxos>) {
        let machine = decode::<Machine>(&bytes).and_then(|it| it.completed(&self.config));
        let Some(machine) = machine.ok().filter(|machine| machine.applied() == slot) else {
            return;
        };
        self.machine = machine;
        out.note(Note::Mark(CoverageMark::SnapshotInstalled));
        out.note(Note::Committed { index: slot });
        self.checkpoint(Snapshot { index: slot, bytes: bytes.into() }, slot, out);
    }

    /// Replaces old votes by a snapshot once enough slots are applied. The last `compact_entries /
    /// 4` applied votes remain for nodes that are slightly behind.
    pub(super) fn compact_if_due(&mut self, out: &mut Effects<MultiPaxos>) {
        let index = self.machine.applied();
        let since = index - self.saved.as_ref().map_or(0, |saved| saved.index);
        if since < self.config.compact_entries.max(1) {
            return;
        }
        let bytes = if self.planted.no_sessions_in_snapshot {
            encode(&self.machine.clone().without_sessions(&self.config))
        } else {
            encode(&self.machine)
        };
        let kept = self.config.compact_entries / 4;
        self.checkpoint(Snapshot { index, bytes: bytes.into() }, index.saturating_sub(kept), out);
        out.note(Note::Mark(CoverageMark::Compacted));
    }

    /// Replaces the whole content of the disk by a snapshot. The promise and the votes above
    /// `compacted` are written again, because an acceptor must not lose them.
    fn checkpoint(&mut self, snapshot: Snapshot, compacted: u64, out: &mut Effects<MultiPaxos>) {
        self.compacted = self.compacted.max(compacted);
        self.votes.retain(|slot, _| *slot > self.compacted);
        // The planted bug `snapshot.drops_votes`: votes after the snapshot stay only in memory.
        let last_kept = if self.planted.drops_votes { snapshot.index } else { u64::MAX };
        let votes = self.votes.iter().filter(|(slot, _vote)| **slot <= last_kept);
        let votes = votes.map(|(slot, vote)| Record::Vote { slot: *slot, vote: vote.clone() });
        let tail: Vec<_> = std::iter::once(Record::Promise(self.promised)).chain(votes).collect();
        let write = out.write(vec![WriteOp::Checkpoint { snapshot: snapshot.bytes.clone(), tail }]);
        if let RoleState::Leader(leadership) = &mut self.role {
            let last = snapshot.index + leadership.proposals.len() as u64;
            leadership.durability.issued(write, last);
        }
        self.saved = Some(snapshot);
    }
}
