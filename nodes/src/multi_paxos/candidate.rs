//! Phase 1 of multi-Paxos: the election of a leader.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::{CoverageMark, NodeId, Note};

use super::core::{ELECTION, HEARTBEAT, RoleState};
use super::leadership::Leadership;
use super::{Ballot, GAP_FILLED, Message, MultiPaxos, SlotValue, VOTE_TAKEN_OVER, Vote};
use crate::{Effects, EventContext, WriteId};

/// Promises and votes that a candidate has collected.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Candidacy {
    ballot: Ballot,
    /// First slot that this node has not applied.
    first: u64,
    /// Nodes that have promised the ballot. Includes this node only once its own promise is
    /// durable.
    promised_by: BTreeSet<NodeId>,
    /// Write that makes this node's own promise durable.
    own_promise: WriteId,
    /// For each node whose promise arrives in several messages: first slot that its next message
    /// must cover.
    next: BTreeMap<NodeId, u64>,
    /// For each slot, the vote with the highest ballot.
    votes: BTreeMap<u64, Vote>,
}

impl Candidacy {
    pub(super) fn own_promise_is_durable(&self, write: WriteId) -> bool {
        self.own_promise <= write
    }

    pub(super) fn count_writes_behind(&mut self, durable: WriteId) {
        self.own_promise = self.own_promise.behind(durable);
    }

    /// Adds votes; for each slot the vote of the highest ballot remains.
    fn merge(&mut self, votes: impl Iterator<Item = (u64, Vote)>) {
        for (slot, vote) in votes {
            if self.votes.get(&slot).is_none_or(|known| known.ballot < vote.ballot) {
                self.votes.insert(slot, vote);
            }
        }
    }
}

impl MultiPaxos {
    /// Starts a pre-vote after an election timeout: asks first whether the other nodes would
    /// promise a ballot.
    pub(super) fn on_election_timeout(&mut self, at: EventContext, out: &mut Effects<MultiPaxos>) {
        if matches!(self.role, RoleState::Leader(_)) {
            return;
        }
        self.change_role(RoleState::PreCandidate { granted: BTreeSet::from([self.me]) }, out);
        self.reset_election_timer(at, out);
        if self.config.majority() == 1 {
            return self.prepare(at, out);
        }
        let (ballot, from) = (self.promised.next(self.me), self.machine.applied() + 1);
        for to in self.others() {
            // Waits for no write: a pre-vote promises nothing.
            out.send_after(to, Message::PreVote { ballot, from }, WriteId::NONE);
        }
    }

    pub(super) fn on_pre_vote(
        &mut self,
        at: EventContext,
        from: NodeId,
        ballot: Ballot,
        first: u64,
        out: &mut Effects<MultiPaxos>,
    ) {
        let granted = ballot > self.promised && self.has_votes_from(first) && !self.has_leader(at);
        let message = Message::PreVoteReply { ballot, granted, promised: self.promised };
        // Waits for no write: the reply promises nothing.
        out.send_after(from, message, WriteId::NONE);
    }

    pub(super) fn on_pre_vote_reply(
        &mut self,
        at: EventContext,
        from: NodeId,
        (ballot, is_granted, promised): (Ballot, bool, Ballot),
        out: &mut Effects<MultiPaxos>,
    ) {
        if promised > self.promised {
            return self.follow(at, promised, out);
        }
        let asked = self.promised.next(self.me);
        let majority = self.config.majority();
        let RoleState::PreCandidate { granted } = &mut self.role else { return };
        if ballot != asked {
            return;
        }
        if !is_granted {
            return out.note(Note::Mark(CoverageMark::PreVoteRefused));
        }
        granted.insert(from);
        if granted.len() >= majority {
            self.prepare(at, out);
        }
    }

    /// Phase 1a: asks the other nodes to promise a new ballot.
    fn prepare(&mut self, at: EventContext, out: &mut Effects<MultiPaxos>) {
        let (ballot, first) = (self.promised.next(self.me), self.machine.applied() + 1);
        let own_promise = self.promise(ballot, out);
        let votes = self.votes.range(first..).map(|(slot, vote)| (*slot, vote.clone())).collect();
        let (promised_by, next) = (BTreeSet::new(), BTreeMap::new());
        let candidacy = Candidacy { ballot, first, promised_by, own_promise, next, votes };
        self.change_role(RoleState::Candidate(candidacy), out);
        self.reset_election_timer(at, out);
        for to in self.others() {
            // Sent only when this node's own promise is durable. Otherwise the node could use the
            // same ballot again after a crash.
            out.send(to, Message::Prepare { ballot, from: first });
        }
    }

    pub(super) fn on_promise(
        &mut self,
        at: EventContext,
        from: NodeId,
        ballot: Ballot,
        (first, votes, next): (u64, Vec<(u64, Vote)>, Option<u64>),
        out: &mut Effects<MultiPaxos>,
    ) {
        let ignores_slots = self.planted.merge_offset;
        let RoleState::Candidate(candidacy) = &mut self.role else { return };
        let expected = candidacy.next.get(&from).copied().unwrap_or(candidacy.first);
        if candidacy.ballot != ballot || first != expected {
            return;
        }
        if ignores_slots {
            // The planted bug `paxos.merge_offset`: ignores the slots of the votes, so gaps between
            // them disappear.
            candidacy.merge((first..).zip(votes.into_iter().map(|(_slot, vote)| vote)));
        } else {
            candidacy.merge(votes.into_iter());
        }
        match next {
            Some(next) => {
                if candidacy.next.is_empty() {
                    out.set_timer(HEARTBEAT, at.monotonic + self.config.heartbeat);
                }
                candidacy.next.insert(from, next);
                out.send(from, Message::Prepare { ballot, from: next });
                // A promise in many parts may take longer than the timeout, at every attempt.
                self.reset_election_timer(at, out);
            }
            None => self.count_promise(at, from, out),
        }
    }

    /// Asks every node again while promises arrive in parts. Otherwise a node that has sent all its
    /// parts, or whose part was lost, times out and deposes the candidate.
    pub(super) fn repeat_prepare(&self, at: EventContext, out: &mut Effects<MultiPaxos>) {
        let RoleState::Candidate(candidacy) = &self.role else { return };
        for to in self.others() {
            let from = candidacy.next.get(&to).copied().unwrap_or(candidacy.first);
            out.send(to, Message::Prepare { ballot: candidacy.ballot, from });
        }
        out.set_timer(HEARTBEAT, at.monotonic + self.config.heartbeat);
    }

    pub(super) fn count_promise(
        &mut self,
        at: EventContext,
        from: NodeId,
        out: &mut Effects<MultiPaxos>,
    ) {
        let majority = self.config.majority();
        let RoleState::Candidate(candidacy) = &mut self.role else { return };
        candidacy.promised_by.insert(from);
        if candidacy.promised_by.len() >= majority {
            let (ballot, first) = (candidacy.ballot, candidacy.first);
            let votes = std::mem::take(&mut candidacy.votes);
            self.lead(at, ballot, (first, votes), out);
        }
    }

    /// Becomes the leader. Proposes again, for each slot, the value with the newest vote, and fills
    /// slots without a vote with no-ops.
    fn lead(
        &mut self,
        at: EventContext,
        ballot: Ballot,
        (first, mut votes): (u64, BTreeMap<u64, Vote>),
        out: &mut Effects<MultiPaxos>,
    ) {
        let leadership = Leadership::new(ballot, first - 1, &self.others(), at.monotonic);
        self.change_role(RoleState::Leader(Box::new(leadership)), out);
        out.note(Note::Mark(CoverageMark::ElectionWon));
        out.clear_timer(ELECTION);
        out.set_timer(HEARTBEAT, at.monotonic + self.config.heartbeat);
        let last = votes.last_key_value().map_or(first - 1, |(slot, _vote)| *slot);
        if self.planted.noop_fill {
            votes.retain(|slot, _vote| self.votes.contains_key(slot));
        }
        let found = votes.len() as u64;
        if found > 0 {
            out.note(Note::Mark(VOTE_TAKEN_OVER));
        }
        if found < last + 1 - first {
            out.note(Note::Mark(GAP_FILLED));
        }
        let value = |slot| votes.remove(&slot).map_or_else(SlotValue::default, |vote| vote.value);
        let values: Vec<SlotValue> = (first..=last).map(value).collect();
        // Heartbeats first, so that followers know their leader before its first command.
        self.send_heartbeats(out);
        self.propose(values, None, out);
    }
}
