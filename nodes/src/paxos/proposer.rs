//! Proposer: phases 1 and 2 of a ballot (*Paxos Made Simple*, §2.2).

use std::collections::BTreeSet;

use tribunal_history::{Nanos, NodeId, Note, Value};

use super::message::Body;
use super::{BALLOT_REFUSED, Paxos, Proposal, VOTE_TAKEN_OVER, Vote};
use crate::multi_paxos::Ballot;
use crate::{Effects, EventContext};

/// Attempt of this node to decide a key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Attempt {
    /// Current ballot of this node.
    pub(super) ballot: Ballot,
    /// Proposal that started the attempt; used if no acceptor of the majority has voted.
    own: Proposal,
    phase: Phase,
    /// Number of ballots used so far.
    tries: u32,
    /// Highest ballot that a refusal named.
    refused_by: Ballot,
    /// Time at which the next ballot starts.
    pub(super) retries_at: Nanos,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Phase {
    /// The ballot was refused. The next one starts after a delay.
    Refused,
    /// Phase 1: collects promises.
    Prepare {
        /// Nodes that promised the ballot.
        promises: BTreeSet<NodeId>,
        /// Newest vote that these nodes reported.
        newest: Option<Vote>,
    },
    /// Phase 2: collects votes for a proposal.
    Accept {
        /// Proposal of the ballot.
        proposal: Proposal,
        /// Nodes that accepted the proposal.
        votes: BTreeSet<NodeId>,
    },
}

impl Paxos {
    /// Starts an attempt with this proposal, unless an attempt for the key is under way.
    pub(super) fn propose(
        &mut self,
        at: EventContext,
        key: &Value,
        own: Proposal,
        out: &mut Effects<Paxos>,
    ) {
        if !self.attempts.contains_key(key) {
            let attempt = Attempt {
                ballot: Ballot::default(),
                own,
                phase: Phase::Refused,
                tries: 0,
                refused_by: Ballot::default(),
                retries_at: at.monotonic,
            };
            self.attempts.insert(key.clone(), attempt);
            self.prepare(at, key, out);
        }
    }

    /// Phase 1a: asks all acceptors to promise the next ballot.
    fn prepare(&mut self, at: EventContext, key: &Value, out: &mut Effects<Paxos>) {
        // A restarted proposer must not use an earlier ballot again. Its own acceptor has durably
        // promised all of them, so the proposer starts above that promise.
        let promised = match self.planted.reuse_ballot {
            true => Ballot::default(),
            false => self.promised(key),
        };
        let me = self.me;
        let Some(tries) = self.attempts.get(key).map(|attempt| attempt.tries) else { return };
        let tries = tries.saturating_add(1);
        let answer_timeout = self.answer_timeout(tries);
        let retries_at =
            at.monotonic + answer_timeout + Nanos(at.entropy % answer_timeout.0.max(1));
        let Some(attempt) = self.attempts.get_mut(key) else { return };
        attempt.tries = tries;
        attempt.ballot = attempt.ballot.max(attempt.refused_by).max(promised).next(me);
        attempt.phase = Phase::Prepare { promises: BTreeSet::new(), newest: None };
        attempt.retries_at = retries_at;
        let ballot = attempt.ballot;
        self.wake(retries_at, out);
        // Ask this node's own acceptor first: its promise must be durable before another node hears
        // of the ballot.
        self.on_prepare(at, me, key.clone(), ballot, out);
        self.broadcast(key, &Body::Prepare { ballot }, out);
    }

    /// Counts a promise. Phase 2 starts when a majority has promised the ballot.
    pub(super) fn on_promise(
        &mut self,
        at: EventContext,
        from: NodeId,
        key: &Value,
        (ballot, vote): (Ballot, Option<Vote>),
        out: &mut Effects<Paxos>,
    ) {
        // The planted bug `paxos.small_quorum` needs one promise less.
        let needed = self.config.majority() - usize::from(self.planted.few_promises);
        let Some(attempt) = self.attempts.get_mut(key).filter(|it| it.ballot == ballot) else {
            return;
        };
        let Phase::Prepare { promises, newest } = &mut attempt.phase else { return };
        promises.insert(from);
        let of = |vote: &Option<Vote>| vote.as_ref().map(|vote| vote.ballot);
        let is_newer = match self.planted.any_accepted {
            true => newest.is_none(),
            false => of(&vote) > of(newest),
        };
        if is_newer && !self.planted.ignores_votes {
            *newest = vote;
        }
        if promises.len() < needed {
            return;
        }
        let proposal = match newest.take() {
            Some(vote) => {
                if vote.proposal != attempt.own {
                    out.note(Note::Mark(VOTE_TAKEN_OVER));
                }
                vote.proposal
            }
            None => attempt.own.clone(),
        };
        attempt.phase = Phase::Accept { proposal: proposal.clone(), votes: BTreeSet::new() };
        let vote = Vote { ballot, proposal };
        // Send to the other nodes first, so that the messages do not wait until this node's own
        // vote is durable.
        self.broadcast(key, &Body::Accept(vote.clone()), out);
        self.on_accept(at, self.me, key.clone(), vote, out);
    }

    /// Counts a vote. The proposal is decided when a majority has voted for it in one ballot.
    pub(super) fn on_accepted(
        &mut self,
        from: NodeId,
        key: &Value,
        ballot: Ballot,
        out: &mut Effects<Paxos>,
    ) {
        let majority = self.config.majority();
        let Some(attempt) = self.attempts.get_mut(key).filter(|it| it.ballot == ballot) else {
            return;
        };
        let Phase::Accept { proposal, votes } = &mut attempt.phase else { return };
        votes.insert(from);
        if votes.len() >= majority {
            let proposal = proposal.clone();
            self.decide(key, proposal, out);
        }
    }

    /// Ends a refused ballot. The next one starts after a random time, so that two proposers do not
    /// refuse each other without end.
    pub(super) fn on_refuse(
        &mut self,
        at: EventContext,
        key: &Value,
        (ballot, promised): (Ballot, Ballot),
        out: &mut Effects<Paxos>,
    ) {
        let Some(tries) = self.attempts.get(key).map(|attempt| attempt.tries) else { return };
        let retries_at = at.monotonic + Nanos(at.entropy % self.answer_timeout(tries).0.max(1));
        let Some(attempt) = self.attempts.get_mut(key).filter(|it| it.ballot == ballot) else {
            return;
        };
        attempt.refused_by = attempt.refused_by.max(promised);
        if attempt.phase != Phase::Refused {
            attempt.phase = Phase::Refused;
            attempt.retries_at = retries_at;
            out.note(Note::Mark(BALLOT_REFUSED));
            self.wake(retries_at, out);
        }
    }

    /// Starts the next ballot of each attempt that is due, and drops attempts without a waiting
    /// request.
    pub(super) fn retry_attempts(
        &mut self,
        at: EventContext,
        now: Nanos,
        out: &mut Effects<Paxos>,
    ) {
        let wanted: BTreeSet<&Value> = self.waiting.iter().map(|waiting| &waiting.key).collect();
        self.attempts.retain(|key, _| wanted.contains(&key));
        let is_due = |attempt: &Attempt| attempt.retries_at <= now;
        let due = self.attempts.iter().filter(|(_, attempt)| is_due(attempt));
        let due: Vec<Value> = due.map(|(key, _)| key.clone()).collect();
        for key in due {
            self.prepare(at, &key, out);
        }
    }
}
