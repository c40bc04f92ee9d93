//! State that a node has only while it leads.

use std::collections::VecDeque;

use tribunal_history::{Nanos, NodeId, Operation};

use super::handover::Handover;
use super::lease::Lease;
use super::progress::Progress;
use crate::VecMap;
use crate::relay::{Origin, SeenRequests};

/// Read that waits for a round of heartbeats.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct WaitingRead {
    /// Round of heartbeats that a majority must confirm. It starts after the read arrived.
    pub(super) round: u64,
    /// Client or node that sent the request and gets the answer.
    pub(super) origin: Origin,
    /// Read operation.
    pub(super) operation: Operation,
}

/// State that a node has only while it leads.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Leadership {
    /// Replication progress of each follower.
    pub(super) peers: VecMap<NodeId, Progress>,
    /// Index of the term's first entry.
    pub(super) first: u64,
    /// Sources of the commands that are not yet committed, by index of their entry. All entries are
    /// of this term.
    pub(super) commands: VecMap<u64, Origin>,
    /// Newest round of heartbeats that confirms reads.
    pub(super) round: u64,
    /// Waiting reads, in order of arrival.
    pub(super) reads: VecDeque<WaitingRead>,
    /// Lease, during which this node may read without asking the followers.
    pub(super) lease: Lease,
    /// Transfer of the leadership that is under way.
    pub(super) handover: Option<Handover>,
    /// Commit index at the heartbeat before the last one. A learner that has all these entries has
    /// caught up.
    pub(super) committed_before: u64,
    /// Commit index at the last heartbeat.
    pub(super) committed_at_heartbeat: u64,
    /// Requests that other nodes have forwarded.
    pub(super) seen_requests: SeenRequests,
}

impl Leadership {
    /// Creates the state at the beginning of a term whose first entry gets the index `first`.
    pub(super) fn new(peers: impl Iterator<Item = NodeId>, first: u64, now: Nanos) -> Leadership {
        Leadership {
            peers: peers.map(|peer| (peer, Progress::new(first, now))).collect(),
            first,
            commands: VecMap::default(),
            round: 0,
            reads: VecDeque::new(),
            lease: Lease::default(),
            handover: None,
            committed_before: first,
            committed_at_heartbeat: first,
            seen_requests: SeenRequests::default(),
        }
    }

    /// Starts to send the log to new members, from entry `next` on, and ends this for nodes that
    /// have left.
    pub(super) fn set_peers(&mut self, peers: &[NodeId], next: u64) {
        self.peers.retain(|peer| peers.contains(peer));
        for peer in peers {
            // A new member is a learner, so it does not matter that it has not answered yet.
            if !self.peers.contains_key(peer) {
                self.peers.insert(*peer, Progress::new(next, Nanos::ZERO));
            }
        }
    }
}
