//! Multi-Paxos: a replicated log in which Paxos decides every slot and one node leads.
//!
//! The protocol follows Lamport, *Paxos Made Simple* (2001), §3, with the additions that an
//! implementation needs (Chandra, Griesemer and Redstone, *Paxos Made Live*, 2007, §5). A candidate
//! prepares its ballot once for all slots. After that, each command costs one round trip to a
//! majority, and slots may be accepted in any order.
//!
//! - Phase 1 (`candidate`): a candidate collects the votes of a majority, and proposes the newest
//!   vote of each slot again. A slot without votes before the last voted one, a *gap*, gets a
//!   no-op.
//! - Phase 2 (`leader`, `acceptor`): a value that a majority has accepted in one ballot is
//!   *chosen*.
//! - Each node applies the chosen values in the order of slots (`learner`). A node that lacks
//!   values requests them, or a snapshot, from the leader.
//! - Reads depend on no clock and use no slot (`read`).
//!
//! As in the project's Raft, a pre-vote prevents a node that was cut off from deposing a working
//! leader, and a leader steps down if no majority answers.
//!
//! Its claim is that of Raft, and the same faults break it.

mod acceptor;
mod ballot;
mod bugs;
mod candidate;
mod core;
mod explored;
mod leader;
mod leadership;
mod learner;
mod message;
mod message_text;
mod read;
mod record;
mod recover;
mod request;
#[cfg(test)]
mod tests;

pub use ballot::{Ballot, SlotValue, Vote};
pub use core::MultiPaxos;
pub use message::Message;
pub use record::Record;

use tribunal_history::CoverageMark;

use crate::machine::REPLICATED;
use crate::{CoreInfo, LEADER_OPTIONS, NodeCount, info};

/// A new leader proposed a value for which an earlier ballot had votes.
const VOTE_TAKEN_OVER: CoverageMark = CoverageMark::new("vote-taken-over");
/// A new leader filled a gap with a no-op.
const GAP_FILLED: CoverageMark = CoverageMark::new("gap-filled");
/// A node received chosen values that it had not accepted.
const CAUGHT_UP: CoverageMark = CoverageMark::new("caught-up");

/// Entry of this protocol in the registry.
pub const INFO: CoreInfo = CoreInfo {
    name: "multi-paxos",
    about: "multi-Paxos with a stable leader, catch-up, snapshots and reads without clocks",
    nodes: NodeCount { min: 1, max: 9, default: 5 },
    objects: REPLICATED,
    bugs: bugs::BUGS,
    marks: &[
        VOTE_TAKEN_OVER,
        GAP_FILLED,
        CAUGHT_UP,
        CoverageMark::ElectionWon,
        CoverageMark::ElectionLost,
        CoverageMark::PreVoteRefused,
        CoverageMark::QuorumLost,
        CoverageMark::SteppedDownUncommitted,
        CoverageMark::Compacted,
        CoverageMark::SnapshotSent,
        CoverageMark::SnapshotInstalled,
        CoverageMark::DuplicateAnswered,
        CoverageMark::SessionDropped,
        CoverageMark::Forwarded,
        CoverageMark::ReadConfirmed,
        CoverageMark::TornTailRepaired,
    ],
    options: LEADER_OPTIONS,
    claim: info::linearizable,
};
