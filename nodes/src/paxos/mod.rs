//! Single-decree Paxos: one decision for each key, without a leader.
//!
//! The protocol is the one of Lamport, *Paxos Made Simple* (2001), §2. Every key is an instance of
//! its own. The node that a client asks is the proposer; every node is an acceptor.
//!
//! - Phase 1 (`proposer`): the proposer collects promises of a majority for a new ballot, and takes
//!   over the value of the newest vote that it hears of.
//! - Phase 2 (`proposer`, `acceptor`): a proposal that a majority has accepted in one ballot is
//!   *decided*.
//! - A node that knows a decision answers every message about the key with it (`learner`). Nodes
//!   send decisions only when asked, so a key that one client uses costs no further messages.
//! - A read asks a majority for their votes (`reader`). If none of them has voted, the key had no
//!   decision when the read arrived. If votes exist without a decision, the reader becomes a
//!   proposer and completes the decision.
//!
//! Proposers whose ballots collide wait for a random time that grows with each attempt, so one of
//! them eventually finishes alone.
//!
//! An acceptor that loses its disk forgets its vote, and can let a second value win.
//!
//! ```text
//! run="tribunal run --system paxos --cluster sim --runs 200"
//! $run --nemesis partition,kill,packet  # passes
//! $run --nemesis partition,wipe --overlap --strict-claim  # fails
//! ```

mod acceptor;
mod bugs;
mod core;
mod explored;
mod instance;
mod learner;
mod message;
mod proposer;
mod reader;
mod record;
mod recover;
mod request;
#[cfg(test)]
mod tests;

pub use core::Paxos;
pub use instance::{Proposal, Vote};
pub use message::Message;
pub use record::Record;

use tribunal_history::{Claim, ClaimLevel, CoverageMark, FaultFamily, Object, Promise};

use crate::lost_changes::STOPPED_NODES;
use crate::{Config, CoreInfo, NodeCount, NodeOption, info};

/// A proposer proposed the value of an earlier vote instead of its own.
const VOTE_TAKEN_OVER: CoverageMark = CoverageMark::new("vote-taken-over");
/// An acceptor refused a ballot because it had promised a higher one.
const BALLOT_REFUSED: CoverageMark = CoverageMark::new("ballot-refused");
/// A node learned a decision from another node.
const DECISION_LEARNED: CoverageMark = CoverageMark::new("decision-learned");
/// A read found votes without a decision, and completed the decision.
const READ_COMPLETED: CoverageMark = CoverageMark::new("read-completed-decision");

/// Anomalies that occur if acceptors forget their votes: in histories, and in the simulator's check
/// of the nodes.
const FORGOTTEN_VOTES: [&str; 3] = ["two values decided", "lost write", "state machine safety"];

/// Entry of this protocol in the registry.
pub const INFO: CoreInfo = CoreInfo {
    name: "paxos",
    about: "single-decree Paxos without a leader: one decision for each key",
    nodes: NodeCount { min: 1, max: 9, default: 5 },
    objects: &[Object::Consensus],
    bugs: bugs::BUGS,
    marks: &[
        VOTE_TAKEN_OVER,
        BALLOT_REFUSED,
        DECISION_LEARNED,
        READ_COMPLETED,
        CoverageMark::Compacted,
        CoverageMark::DuplicateAnswered,
        CoverageMark::TornTailRepaired,
    ],
    options: &[NodeOption::new(
        "heartbeat-ms",
        "milliseconds that a proposer first waits for answers; doubles with each attempt",
        (1, 60_000),
        |config, millis| config.heartbeat = tribunal_history::Nanos::from_millis(millis.into()),
    )],
    claim,
};

/// Longest time that a client waits for a decision, in seconds. Proposers that disturb each other
/// repeat phase 1 after a random time, so one of them soon finishes.
const DECISION_TIME_MAX: u16 = 10;

/// Agreement under every fault except disks that lose synced data. An acceptor that forgets its
/// vote may let a second value be decided, but a decision is always a value that a client proposed.
fn claim(config: &Config) -> Claim {
    let faults = info::linearizable(config).rungs.swap_remove(0).faults;
    let mut claim = Claim::one(faults.clone(), Promise::Agreement);
    claim.rungs.push(ClaimLevel {
        allows: FORGOTTEN_VOTES.iter().chain(&STOPPED_NODES).map(|it| (*it).to_owned()).collect(),
        ..ClaimLevel::new(FaultFamily::ALL.to_vec(), Promise::NothingInvented)
    });
    claim.rungs.push(ClaimLevel::new(faults, Promise::EndsWithin(DECISION_TIME_MAX)));
    claim
}
