//! Messages of Raft.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::Entry;
use crate::{RequestBody, Response};

/// Message between nodes. New variants may be added only at the end, because the wire format
/// contains their position.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Message {
    /// Asks whether the receiver would vote for the sender. Neither the question nor the answer is
    /// binding (thesis §9.6).
    PreVote {
        /// Term that the election would have.
        term: u64,
        /// Index of the sender's last entry.
        last_index: u64,
        /// Term of the sender's last entry.
        last_term: u64,
    },
    /// Answer to a pre-vote.
    PreVoteReply {
        /// Current term of the voter.
        term: u64,
        /// Term that the candidate asked for.
        asked: u64,
        /// Whether the voter would vote for the candidate.
        granted: bool,
    },
    /// RequestVote (the paper, figure 2).
    Vote {
        /// Term of the candidate.
        term: u64,
        /// Index of the candidate's last entry.
        last_index: u64,
        /// Term of the candidate's last entry.
        last_term: u64,
    },
    /// Answer to a request for a vote.
    VoteReply {
        /// Current term of the voter.
        term: u64,
        /// Whether the voter has voted for the candidate.
        granted: bool,
    },
    /// AppendEntries (the paper, figure 2), possibly without entries.
    Append {
        /// Term of the leader.
        term: u64,
        /// Index of the entry before the new ones.
        previous: u64,
        /// Term of that previous entry.
        previous_term: u64,
        /// New entries.
        entries: Vec<Entry>,
        /// Commit index of the leader.
        commit: u64,
    },
    /// Answer to an append.
    AppendReply {
        /// Current term of the follower.
        term: u64,
        /// Whether the follower accepted the append.
        result: AppendResult,
    },
    /// Shows that the leader is alive, and confirms reads.
    Heartbeat {
        /// Term of the leader.
        term: u64,
        /// Commit index of the leader, limited to the index up to which the follower's log is known
        /// to match. So the follower can commit up to it without a check of its log.
        commit: u64,
        /// Newest round of heartbeats that confirms reads.
        round: u64,
    },
    /// Answer to a heartbeat, and to any message from the leader of an earlier term.
    HeartbeatReply {
        /// Current term of the follower.
        term: u64,
        /// Round of the heartbeat; 0 in an answer to the leader of an earlier term.
        round: u64,
    },
    /// Part of a snapshot.
    Chunk {
        /// Term of the leader.
        term: u64,
        /// Last index that the snapshot covers.
        index: u64,
        /// Offset of the chunk in the snapshot.
        offset: u64,
        /// Whether the snapshot ends with this chunk.
        last: bool,
        /// Content of the chunk.
        bytes: Arc<[u8]>,
    },
    /// Answer to a chunk that did not complete the snapshot.
    ChunkReply {
        /// Current term of the follower.
        term: u64,
        /// Last index that the snapshot covers.
        index: u64,
        /// Number of bytes that the follower has received, from the beginning.
        received: u64,
    },
    /// A client's request, forwarded to the leader.
    Forward {
        /// Term that the sender believes the receiver leads.
        term: u64,
        /// Incarnation of the sender.
        incarnation: u64,
        /// Number of the request within the sender's incarnation.
        token: u64,
        /// Body of the request.
        body: Box<RequestBody>,
    },
    /// Answer to a forwarded request.
    Forwarded {
        /// Incarnation that forwarded the request.
        incarnation: u64,
        /// Number of the request within that incarnation.
        token: u64,
        /// Answer of the leader.
        response: Response,
    },
    /// Asks the leader to make the sender a member, or to remove it from the members.
    MembershipRequest {
        /// True to join, false to leave.
        joins: bool,
        /// Number that the answer repeats.
        token: u64,
    },
    /// Confirms that the receiver has joined or left.
    MembershipConfirmed {
        /// Number of the question.
        token: u64,
    },
    /// Hands the leadership over: the receiver is to start an election at once (thesis §3.10).
    TakeOver {
        /// Term of the leader that steps down.
        term: u64,
    },
    /// Request for a vote after [`Message::TakeOver`], which nodes with a working leader grant too.
    VoteAfterHandover {
        /// Term of the candidate.
        term: u64,
        /// Index of the candidate's last entry.
        last_index: u64,
        /// Term of the candidate's last entry.
        last_term: u64,
    },
}

/// Result of an append.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum AppendResult {
    /// The follower's log equals the leader's up to this index and is durable up to it.
    Accepted {
        /// Last index known to match.
        matched: u64,
    },
    /// The follower's log has no entry with the previous index and term (the paper, end of §5.3).
    Rejected {
        /// Previous index of the rejected append.
        previous: u64,
        /// Term of the follower's entry at that index; 0 if it has none.
        conflict_term: u64,
        /// First index of that term in the follower's log; or the first index that the log lacks.
        conflict_index: u64,
    },
}
