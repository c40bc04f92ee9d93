//! Replication on the leader's side.

use tribunal_history::{CoverageMark, NodeId, Note};

use super::core::HEARTBEAT;
use super::progress::{Mode, Progress};
use super::role_state::RoleState;
use super::{AppendResult, Entry, Message, Payload, Raft, Record};
use crate::{Effects, EventContext, WriteId, WriteOp};

impl Raft {
    /// Appends an entry of the current term to the leader's log and sends it to the followers.
    /// Returns the index of the entry.
    pub(super) fn append_own(&mut self, payload: Payload, out: &mut Effects<Raft>) -> u64 {
        let entry = Entry { term: self.term, payload: payload.into() };
        let end = self.log.push(entry.clone());
        self.adopt_members(end.index, &entry);
        let write = out.write(vec![WriteOp::Record(Record::Entry { index: end.index, entry })]);
        self.durability.issued(write, end.index);
        out.note(Note::Appended { index: end.index, term: end.term, digest: end.digest });
        // `replicate` ignores nodes that are no followers. Indices avoid a copy of the list.
        for slot in 0..self.nodes.len() {
            self.replicate(self.nodes[slot], out);
        }
        end.index
    }

    /// Sends a follower the entries it lacks, within the limit on unanswered appends.
    pub(super) fn replicate(&mut self, to: NodeId, out: &mut Effects<Raft>) {
        loop {
            let RoleState::Leader(leadership) = &self.role_state else { return };
            let Some(progress) = leadership.peers.get(&to) else { return };
            let is_probing = matches!(progress.mode, Mode::Probe { .. });
            let has_more = progress.next <= self.log.last().index;
            if !progress.is_ready() || !(has_more || is_probing) {
                return;
            }
            if progress.next <= self.log.base().index {
                return self.begin_transfer(to, out);
            }
            self.send_append(to, progress.next, out);
        }
    }

    fn send_append(&mut self, to: NodeId, next: u64, out: &mut Effects<Raft>) {
        let previous = next - 1;
        let previous_term =
            self.log.term(previous).expect("invariant: the log goes back to its base");
        let entries = self.log.batch(next, self.config.batch_entries, self.config.batch_bytes);
        if let RoleState::Leader(leadership) = &mut self.role_state
            && let Some(progress) = leadership.peers.get_mut(&to)
        {
            progress.sent(entries.len() as u64);
        }
        let (term, commit) = (self.term, self.committed());
        let message = Message::Append { term, previous, previous_term, entries, commit };
        // Waits for no write. The term is durable, because this node's own vote was durable before
        // it led. The entries need not be durable: a leader may write them in parallel with its
        // followers (thesis §10.2.1), because it counts its own copy only once that is durable. If
        // the leader crashes before, it never leads this term again and so cannot replace the
        // entries in it.
        out.send_after(to, message, WriteId::NONE);
    }

    pub(super) fn on_append_reply(
        &mut self,
        at: EventContext,
        from: NodeId,
        term: u64,
        result: AppendResult,
        out: &mut Effects<Raft>,
    ) {
        // The planted bug `match.trust_stale_ack`: an answer of an earlier term counts.
        let term = if self.planted.stale_ack { term.max(self.term) } else { term };
        if !self.is_answer_to_leader(at, from, term, out) {
            return;
        }
        match result {
            AppendResult::Accepted { matched } => {
                if let RoleState::Leader(leadership) = &mut self.role_state
                    && let Some(progress) = leadership.peers.get_mut(&from)
                {
                    progress.accepted(matched.min(self.log.last().index));
                }
                // Answers beyond the majority cannot commit anything.
                if matched > self.committed() {
                    self.advance_commit(at, out);
                } else {
                    self.continue_handover(at, out);
                }
            }
            AppendResult::Rejected { previous, conflict_term, conflict_index } => {
                self.back_off(from, previous, (conflict_term, conflict_index), out);
            }
        }
        self.replicate(from, out);
    }

    /// Skips all entries of a conflicting term at once (the paper, end of §5.3).
    fn back_off(
        &mut self,
        from: NodeId,
        previous: u64,
        (conflict_term, conflict_index): (u64, u64),
        out: &mut Effects<Raft>,
    ) {
        // The planted bug `append.no_backoff`: the index is not lowered, so the same append is sent
        // again once it counts as lost.
        if self.planted.no_backoff {
            return;
        }
        let shared = match conflict_term {
            0 => None,
            term => self.log.last_of_term(term, previous),
        };
        let next = shared.map_or(conflict_index, |index| index + 1);
        if let RoleState::Leader(leadership) = &mut self.role_state
            && let Some(progress) = leadership.peers.get_mut(&from)
            && progress.is_new_rejection(previous)
        {
            progress.probe_from(next.clamp(1, previous.max(1)));
            out.note(Note::Mark(CoverageMark::LogBackedOff));
        }
    }

    /// Whether an answer belongs to the term that this node leads. If so, records that its sender
    /// is alive. Steps down if the answer contains a higher term.
    pub(super) fn is_answer_to_leader(
        &mut self,
        at: EventContext,
        from: NodeId,
        term: u64,
        out: &mut Effects<Raft>,
    ) -> bool {
        if term > self.term {
            self.follow(at, term, None, out);
            return false;
        }
        let RoleState::Leader(leadership) = &mut self.role_state else { return false };
        let Some(progress) = leadership.peers.get_mut(&from) else { return false };
        if term < self.term {
            return false;
        }
        progress.last_contact = at.monotonic;
        true
    }

    /// Sends heartbeats, or steps down if no majority answers.
    pub(super) fn on_heartbeat_due(&mut self, at: EventContext, out: &mut Effects<Raft>) {
        // The planted bug `read.local_leader`: the node keeps leading without a majority. A correct
        // lease ends before a majority counts as lost.
        let leads_alone = self.planted.local_leader || self.has_lease(at);
        let is_recent = |peer: &Progress| {
            u64::from(at.monotonic.since(peer.last_contact) < self.config.election_min)
        };
        let has_majority = self.reached_by_supporters(1, is_recent) == 1;
        let RoleState::Leader(leadership) = &mut self.role_state else { return };
        if !has_majority && !leads_alone {
            // A leader without a majority cannot serve its clients, so it steps down and they can
            // ask another node (thesis §6.2).
            out.note(Note::Mark(CoverageMark::QuorumLost));
            return self.follow(at, self.term, None, out);
        }
        if !leadership.reads.is_empty() || self.config.has_leases {
            leadership.round += 1;
        }
        self.send_heartbeats(at, out);
        out.set_timer(HEARTBEAT, at.monotonic + self.config.heartbeat);
        for to in self.others() {
            self.resend(at, to, out);
        }
        self.note_commit_index();
        self.change_members(at, out);
        self.continue_handover(at, out);
    }

    fn note_commit_index(&mut self) {
        let committed = self.committed();
        if let RoleState::Leader(leadership) = &mut self.role_state {
            leadership.committed_before = leadership.committed_at_heartbeat;
            leadership.committed_at_heartbeat = committed;
        }
    }

    pub(super) fn send_heartbeats(&mut self, at: EventContext, out: &mut Effects<Raft>) {
        self.ask_for_lease(at);
        let RoleState::Leader(leadership) = &self.role_state else { return };
        for (to, progress) in leadership.peers.iter() {
            // Beyond `matched`, the follower may have other entries. The planted bug
            // `commit.unmatched_tail` lets it commit them.
            let known = if self.planted.unmatched_tail { u64::MAX } else { progress.matched };
            let commit = known.min(self.committed());
            let message = Message::Heartbeat { term: self.term, commit, round: leadership.round };
            // Waits for no write: the term is durable, and committed entries are durable on a
            // majority.
            out.send_after(*to, message, WriteId::NONE);
        }
    }

    /// Sends entries or a chunk again if a follower that is alive has not answered them.
    fn resend(&mut self, at: EventContext, to: NodeId, out: &mut Effects<Raft>) {
        let RoleState::Leader(leadership) = &mut self.role_state else { return };
        let Some(progress) = leadership.peers.get_mut(&to) else { return };
        let is_alive = at.monotonic.since(progress.last_contact) < self.config.election_min;
        let lacks = progress.matched < self.log.last().index;
        if !lacks || !progress.tick() || !is_alive {
            return;
        }
        if let Mode::Transfer(_) = progress.mode {
            return self.send_chunk(to, out);
        }
        // The planted bug `append.no_backoff` repeats the append at the same index.
        let next = if self.planted.no_backoff { progress.next } else { progress.matched + 1 };
        progress.probe_from(next);
        self.replicate(to, out);
    }

    pub(super) fn on_heartbeat_reply(
        &mut self,
        at: EventContext,
        from: NodeId,
        term: u64,
        round: u64,
        out: &mut Effects<Raft>,
    ) {
        if !self.is_answer_to_leader(at, from, term, out) {
            return;
        }
        if let RoleState::Leader(leadership) = &mut self.role_state
            && let Some(progress) = leadership.peers.get_mut(&from)
        {
            progress.round = progress.round.max(round);
        }
        self.extend_lease(at);
        self.serve_reads(at, out);
    }
}
