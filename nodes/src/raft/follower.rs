//! Replication on the follower's side.

use tribunal_history::{CoverageMark, NodeId, Note};

use super::role_state::RoleState;
use super::{AppendResult, Entry, Message, Raft, Record};
use crate::{Effects, EventContext, WriteId, WriteOp};

impl Raft {
    /// Handles a message that only leaders send.
    pub(super) fn on_leader_message(
        &mut self,
        at: EventContext,
        from: NodeId,
        message: Message,
        out: &mut Effects<Raft>,
    ) {
        let (Message::Append { term, .. }
        | Message::Heartbeat { term, .. }
        | Message::Chunk { term, .. }) = &message
        else {
            return;
        };
        if !self.accept_leader(at, from, *term, out) {
            return;
        }
        match message {
            Message::Append { previous, previous_term, entries, commit, .. } => {
                self.on_append(from, (previous, previous_term), entries, commit, out);
            }
            Message::Heartbeat { commit, round, .. } => {
                self.on_heartbeat(from, commit, round, out);
            }
            Message::Chunk { index, offset, last, bytes, .. } => {
                self.on_chunk(from, index, (offset, last), &bytes, out);
            }
            _ => {}
        }
    }

    /// Whether `from` leads the current term or a later one. If so, the node follows `from`. If
    /// `from` leads an earlier term, the node sends its own term, so that the old leader steps
    /// down.
    fn accept_leader(
        &mut self,
        at: EventContext,
        from: NodeId,
        term: u64,
        out: &mut Effects<Raft>,
    ) -> bool {
        if term < self.term {
            out.send(from, Message::HeartbeatReply { term: self.term, round: 0 });
            return false;
        }
        if term > self.term || self.role_state.known_leader() != Some(from) {
            // A new leader sends its snapshot from the beginning, so the partly received one is
            // dropped.
            self.incoming = None;
            self.follow(at, term, Some(from), out);
        }
        self.renew_membership_request(at, true, out);
        self.last_contact = Some(at.monotonic);
        self.promise_no_vote(at);
        self.reset_election_timer(at, out);
        true
    }

    fn on_heartbeat(&mut self, from: NodeId, commit: u64, round: u64, out: &mut Effects<Raft>) {
        // Waits for no write. The reply only states that this node knows no later leader at this
        // moment. A later leader needs durable votes from a majority, and every majority that
        // confirms a round of heartbeats shares a node with it. That node keeps its newer term
        // through any crash and so does not confirm the round.
        let message = Message::HeartbeatReply { term: self.term, round };
        out.send_after(from, message, WriteId::NONE);
        self.commit_to(commit.min(self.log.last().index), out);
    }

    /// Handles AppendEntries (the paper, figure 2, receiver's steps 2 to 5).
    fn on_append(
        &mut self,
        from: NodeId,
        (previous, previous_term): (u64, u64),
        entries: Vec<Entry>,
        commit: u64,
        out: &mut Effects<Raft>,
    ) {
        let (term, base, last) = (self.term, self.log.base().index, self.log.last().index);
        let is_unknown = previous > last;
        let differs = previous >= base && self.log.term(previous) != Some(previous_term);
        // The planted bug `append.no_term_check`: any entry at this index is enough.
        if is_unknown || (differs && !self.planted.no_term_check) {
            let result = self.rejection(previous);
            return out.send(from, Message::AppendReply { term, result });
        }
        // Compacted entries are committed, so the leader's log contains the same entries.
        let matched = (previous + entries.len() as u64).max(base);
        self.append_entries(previous, entries, out);
        // The planted bug `append.always_truncates`: a late append removes newer entries.
        let kept = matched.max(self.committed());
        if self.planted.always_truncates && kept < self.log.last().index {
            let truncation = self.truncate(kept + 1, out);
            let write = out.write(vec![truncation]);
            self.durability.issued(write, kept);
        }
        let reply = Message::AppendReply { term, result: AppendResult::Accepted { matched } };
        // The planted bug `append.ack_before_durable`: the reply does not wait for the entries.
        match self.planted.early_answer {
            true => out.send_after(from, reply, WriteId::NONE),
            false => out.send(from, reply),
        }
        self.commit_to(commit.min(matched), out);
    }

    fn rejection(&self, previous: u64) -> AppendResult {
        let (conflict_term, conflict_index) = match self.log.term(previous) {
            None => (0, self.log.last().index + 1),
            Some(term) => (term, self.log.first_of_term_at(previous)),
        };
        AppendResult::Rejected { previous, conflict_term, conflict_index }
    }

    /// Appends the entries after `previous` that the log lacks. Truncates the log before a
    /// conflicting entry.
    ///
    /// # Panics
    /// If a committed entry conflicts. Otherwise the node would continue with a state that differs
    /// from other nodes.
    fn append_entries(&mut self, previous: u64, entries: Vec<Entry>, out: &mut Effects<Raft>) {
        let base = self.log.base().index;
        let mut ops = Vec::with_capacity(entries.len());
        for (index, entry) in (previous + 1..).zip(entries) {
            let known = self.log.term(index);
            if index <= base || known == Some(entry.term) {
                continue;
            }
            if known.is_some() {
                assert!(
                    index > self.committed(),
                    "entry {index} is committed with term {known:?} and a leader has term {}",
                    entry.term
                );
                ops.push(self.truncate(index, out));
            }
            let end = self.log.push(entry.clone());
            self.adopt_members(index, &entry);
            ops.push(WriteOp::Record(Record::Entry { index, entry }));
            out.note(Note::Appended { index, term: end.term, digest: end.digest });
        }
        if !ops.is_empty() {
            let write = out.write(ops);
            self.durability.issued(write, self.log.last().index);
        }
    }

    /// Removes the entries from index `from` on. Returns the operation that stores this.
    fn truncate(&mut self, from: u64, out: &mut Effects<Raft>) -> WriteOp<Record> {
        self.log.truncate(from);
        self.durability.truncated(from - 1);
        self.members.truncate(from);
        out.note(Note::Mark(CoverageMark::LogTruncated));
        WriteOp::Record(Record::Truncate { from })
    }

    pub(super) fn is_leader(&self) -> bool {
        matches!(self.role_state, RoleState::Leader(_))
    }
}
