//! Phase 2 of multi-Paxos: proposals of the leader.

use tribunal_history::{CoverageMark, NodeId, Note};

use super::core::{HEARTBEAT, RoleState};
use super::leadership::Proposal;
use super::{Ballot, Message, MultiPaxos, SlotValue};
use crate::relay::{Origin, respond};
use crate::{Effects, EventContext, WriteId};

impl MultiPaxos {
    /// Phase 2a: proposes values for the next slots. `origin` gets the answer to the last value.
    pub(super) fn propose(
        &mut self,
        values: Vec<SlotValue>,
        origin: Option<Origin>,
        out: &mut Effects<MultiPaxos>,
    ) {
        let RoleState::Leader(leadership) = &mut self.role else { return };
        if values.is_empty() {
            return;
        }
        let (ballot, applied) = (leadership.ballot, self.machine.applied());
        let first = applied + leadership.proposals.len() as u64 + 1;
        let proposal = Proposal { accepted_by: Default::default(), origin: None };
        leadership.proposals.extend(values.iter().map(|_value| proposal.clone()));
        if let Some(last) = leadership.proposals.back_mut() {
            last.origin = origin;
        }
        let last = applied + leadership.proposals.len() as u64;
        let values: Vec<(u64, SlotValue)> = (first..).zip(values).collect();
        let write = self.vote(ballot, values.clone(), out);
        if let RoleState::Leader(leadership) = &mut self.role {
            leadership.durability.issued(write, last);
        }
        for to in self.others() {
            self.send_values(to, &values, out);
        }
    }

    /// Sends values to an acceptor, split into as many messages as necessary.
    fn send_values(
        &self,
        to: NodeId,
        mut values: &[(u64, SlotValue)],
        out: &mut Effects<MultiPaxos>,
    ) {
        let (ballot, chosen) = (self.promised, self.machine.applied());
        while !values.is_empty() {
            let (batch, rest) =
                values.split_at(self.batch_len(values.iter().map(|(_slot, value)| value)));
            let message = Message::Accept { ballot, values: batch.to_vec(), chosen };
            // Waits for no write. The ballot is durable, and this node counts its own vote only
            // once the vote is durable. After a crash the node never leads this ballot again.
            out.send_after(to, message, WriteId::NONE);
            values = rest;
        }
    }

    /// Handles an answer to the leader of `ballot`. Ignores the answer if this node does not lead
    /// that ballot.
    pub(super) fn on_answer_to_leader(
        &mut self,
        at: EventContext,
        from: NodeId,
        ballot: Ballot,
        answer: Message,
        out: &mut Effects<MultiPaxos>,
    ) {
        let applied = self.machine.applied();
        let RoleState::Leader(leadership) = &mut self.role else { return };
        let Some(peer) = leadership.peers.get_mut(&from) else { return };
        if leadership.ballot != ballot {
            return;
        }
        peer.last_contact = at.monotonic;
        match answer {
            Message::Accepted { slots, .. } => {
                let lacks_more = peer.resent.is_some_and(|slot| slots.contains(&slot));
                for slot in slots.into_iter().filter(|slot| *slot > applied) {
                    let place = (slot - applied - 1) as usize;
                    if let Some(proposal) = leadership.proposals.get_mut(place) {
                        proposal.accepted_by.insert(from);
                    }
                }
                self.choose(out);
                if lacks_more {
                    self.resend(from, out);
                }
            }
            Message::HeartbeatReply { round, .. } => {
                peer.round = peer.round.max(round);
                self.serve_reads(out);
            }
            Message::CatchUp { from: slot, received, .. } => {
                self.send_missing(from, slot, received, out);
            }
            _ => {}
        }
    }

    /// Applies the next slots in order, up to the first one whose value no majority has accepted.
    pub(super) fn choose(&mut self, out: &mut Effects<MultiPaxos>) {
        let (majority, before) = (self.config.majority(), self.machine.applied());
        loop {
            let slot = self.machine.applied() + 1;
            let RoleState::Leader(leadership) = &mut self.role else { return };
            let Some(proposal) = leadership.proposals.front() else { break };
            let own = usize::from(leadership.durability.index() >= slot);
            if proposal.accepted_by.len() + own < majority {
                break;
            }
            let origin = leadership.proposals.pop_front().and_then(|proposal| proposal.origin);
            let response = self.apply_next(out);
            if let Some((origin, response)) = origin.zip(response) {
                respond(origin, response, out);
            }
        }
        if self.machine.applied() > before {
            out.note(Note::Committed { index: self.machine.applied() });
            self.compact_if_due(out);
            self.serve_reads(out);
        }
    }

    /// Sends heartbeats and the unaccepted values, or steps down if no majority answers.
    pub(super) fn on_heartbeat_due(&mut self, at: EventContext, out: &mut Effects<MultiPaxos>) {
        let RoleState::Leader(leadership) = &mut self.role else {
            return self.repeat_prepare(at, out);
        };
        let has_majority = leadership.has_majority_contact(at.monotonic, self.config.election_min);
        // With the planted bug `read.local_leader` the node keeps leading without a majority.
        if !has_majority && !self.planted.local_leader {
            out.note(Note::Mark(CoverageMark::QuorumLost));
            return self.follow(at, self.promised, out);
        }
        if !leadership.reads.is_empty() {
            leadership.round += 1;
        }
        self.send_heartbeats(out);
        for to in self.others() {
            self.resend(to, out);
        }
        if let RoleState::Leader(leadership) = &mut self.role {
            leadership.proposed_before = self.machine.applied() + leadership.proposals.len() as u64;
        }
        out.set_timer(HEARTBEAT, at.monotonic + self.config.heartbeat);
    }

    pub(super) fn send_heartbeats(&self, out: &mut Effects<MultiPaxos>) {
        let RoleState::Leader(leadership) = &self.role else { return };
        let (ballot, round) = (leadership.ballot, leadership.round);
        for (to, _peer) in leadership.peers.iter() {
            let message = Message::Heartbeat { ballot, round, chosen: self.machine.applied() };
            // Waits for no write: the ballot is durable, and chosen values are durable on a
            // majority.
            out.send_after(*to, message, WriteId::NONE);
        }
    }

    /// Repeats, in one message, the values that `to` has not accepted although they were proposed
    /// before the previous heartbeat. The answer to that message brings the next one.
    fn resend(&mut self, to: NodeId, out: &mut Effects<MultiPaxos>) {
        let RoleState::Leader(leadership) = &self.role else { return };
        let slots = self.machine.applied() + 1..=leadership.proposed_before;
        let missing: Vec<(u64, SlotValue)> = slots
            .zip(&leadership.proposals)
            .filter(|(_slot, proposal)| !proposal.accepted_by.contains(to))
            .take(self.config.batch_entries.max(1) as usize + 1)
            .filter_map(|(slot, _)| Some((slot, self.votes.get(&slot)?.value.clone())))
            .collect();
        let count = self.batch_len(missing.iter().map(|(_slot, value)| value));
        self.send_values(to, &missing[..count], out);
        if let RoleState::Leader(leadership) = &mut self.role
            && let Some(peer) = leadership.peers.get_mut(&to)
        {
            peer.resent = (count < missing.len()).then(|| missing[count - 1].0);
        }
    }
}
