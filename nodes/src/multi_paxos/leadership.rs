//! State that a multi-Paxos node has only while it leads.

use std::collections::VecDeque;

use tribunal_history::{CoverageMark, Nanos, NodeId, Note, Operation};

use super::{Ballot, MultiPaxos};
use crate::VecMap;
use crate::durability::Durability;
use crate::quorum::reached_by_majority;
use crate::relay::{Origin, SeenRequests, respond};
use crate::{Effects, Refusal, Response};

/// Set of nodes, as a bit mask: node n has the bit n − 1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Voters(u64);

impl Voters {
    pub(super) fn insert(&mut self, node: NodeId) {
        self.0 |= 1 << node.slot();
    }

    pub(super) fn contains(self, node: NodeId) -> bool {
        self.0 & 1 << node.slot() != 0
    }

    pub(super) fn len(self) -> usize {
        self.0.count_ones() as usize
    }
}

/// Proposed value that is not chosen yet.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Proposal {
    /// Other nodes that have accepted the value.
    pub(super) accepted_by: Voters,
    /// Client or node that sent the request and gets the answer; `None` if no request needs one.
    pub(super) origin: Option<Origin>,
}

/// Read that waits for a round of heartbeats and for a slot.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct WaitingRead {
    /// Round of heartbeats that a majority must answer. It starts after the read arrived.
    pub(super) round: u64,
    /// Last slot with a proposal when the read arrived. The read is answered only after this slot
    /// is applied.
    pub(super) slot: u64,
    pub(super) origin: Origin,
    pub(super) operation: Operation,
}

/// State of another node, as known to the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Peer {
    /// Time of the peer's last answer.
    pub(super) last_contact: Nanos,
    /// Last round of heartbeats that the peer answered.
    pub(super) round: u64,
    /// Last slot that was sent again, if the peer lacks more values than that message held.
    pub(super) resent: Option<u64>,
}

/// State that a node has only while it leads.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Leadership {
    pub(super) ballot: Ballot,
    /// Proposals for the slots after the last applied one, in order.
    pub(super) proposals: VecDeque<Proposal>,
    /// Last slot with a proposal at the previous heartbeat.
    pub(super) proposed_before: u64,
    /// Durable part of this node's own votes.
    pub(super) durability: Durability,
    pub(super) peers: VecMap<NodeId, Peer>,
    /// Newest round of heartbeats.
    pub(super) round: u64,
    /// Waiting reads, in order of arrival.
    pub(super) reads: VecDeque<WaitingRead>,
    /// Requests that other nodes have forwarded.
    pub(super) seen_requests: SeenRequests,
}

impl Leadership {
    /// Creates the state at the beginning of a leadership, when every slot up to `applied` is
    /// chosen.
    pub(super) fn new(ballot: Ballot, applied: u64, peers: &[NodeId], now: Nanos) -> Leadership {
        Leadership {
            ballot,
            proposals: VecDeque::new(),
            proposed_before: applied,
            durability: Durability::recovered(applied),
            peers: peers
                .iter()
                .map(|peer| (*peer, Peer { last_contact: now, round: 0, resent: None }))
                .collect(),
            round: 0,
            reads: VecDeque::new(),
            seen_requests: SeenRequests::default(),
        }
    }

    /// Whether a majority, including this node, answered within the last `within` nanoseconds.
    pub(super) fn has_majority_contact(&self, now: Nanos, within: Nanos) -> bool {
        let recent_answers =
            self.peers.values().filter(|peer| now.since(peer.last_contact) < within).count();
        recent_answers + 1 > self.peers.len().div_ceil(2)
    }

    /// Newest round of heartbeats that a majority has answered.
    pub(super) fn confirmed_round(&self) -> u64 {
        reached_by_majority(self.peers.values().map(|peer| peer.round).chain([self.round]))
    }

    /// Answers all waiting requests when the node stops leading. Commands get *unknown*, because
    /// they may still be chosen; reads are refused.
    pub(super) fn abandon(self, out: &mut Effects<MultiPaxos>) {
        if !self.proposals.is_empty() {
            out.note(Note::Mark(CoverageMark::SteppedDownUncommitted));
        }
        for origin in self.proposals.into_iter().filter_map(|proposal| proposal.origin) {
            respond(origin, Response::Unknown, out);
        }
        for read in self.reads {
            respond(read.origin, Response::Refused(Refusal::NoLeader), out);
        }
    }
}
