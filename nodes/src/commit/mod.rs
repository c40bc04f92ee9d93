//! Atomic commitment across shards: two-phase commit and three-phase commit.
//!
//! Sources: Gray (1978) and Mohan et al., *R\** (1986), for two phases with presumed abort; Skeen
//! (1981) for three phases; Keidar and Dolev (1998) for their termination by quorums.
//!
//! Keys are hashed to 64 *slots*, and consistent hashing places the slots on shards (`placement`).
//! A slot is the participant of a transaction, and the unit that moves between shards. A shard is a
//! state machine (`shard`, `slot`) on one node's disk or in a Raft group (`storage`).
//!
//! The node that a client asks coordinates (`request`, `coordinator`). It keeps nothing on disk but
//! its incarnation. The first participant is the transaction's *home*: a slot on the coordinator's
//! own shard, which has the client's session. In two-phase commit, the commit there is the
//! decision. Shards that wait too long for an outcome find it themselves (`termination`).
//!
//! A transaction that meets a locked key fails instead of waiting. A key is *blocked* when a
//! participant that stayed up has kept its lock for five timeouts without knowing the outcome.
//! Two-phase commit is always atomic while disks keep what was synced, but blocks when a node or a
//! link fails.
//!
//! ```text
//! run="tribunal run --system two-phase-commit --cluster sim --runs 200"
//! $run --nemesis partition,kill,power  # passes
//! $run --nemesis kill --strict-claim  # fails
//! ```
//!
//! In three-phase commit, the option `termination` selects who decides without the coordinator:
//!
//! | Value | Decision | Atomic under | Non-blocking under |
//! |---|---|---|---|
//! | `backup` | by the participants that answer in time | crashes | crashes |
//! | `timeouts` | by each participant alone | faults of clients | faults of clients |
//! | `quorum` | by a majority | all but the loss of disks | faults of clients |
//!
//! With `shards=raft`, `backup` promises no more than `timeouts`, because a group is silent during
//! an election. `--workload list-append --nemesis partition` shows *half commits*, in which one
//! participant commits a transaction that another aborts.

mod batches;
mod bugs;
mod command;
mod coordinator;
mod core;
mod explored;
mod info;
mod mover;
mod options;
mod placement;
mod request;
mod shard;
mod slot;
mod storage;
mod termination;
#[cfg(test)]
mod tests;
mod transaction;

pub use core::{Commit, Message, Record};
pub(crate) use info::{three_phase, two_phase};
pub use options::{CommitConfig, Termination};
pub use shard::Shard;
pub use transaction::TransactionId;

use tribunal_history::CoverageMark;

/// A coordinator has the vote *yes* of every participant.
const ALL_VOTES_IN: CoverageMark = CoverageMark::new("all-votes-in");
/// A coordinator learned that the first participant has committed.
const FIRST_COMMIT: CoverageMark = CoverageMark::new("first-commit-durable");
/// A shard waited too long for an outcome, and began to find it.
const IN_DOUBT: CoverageMark = CoverageMark::new("participant-in-doubt");
/// A shard that was in doubt found the outcome.
const DOUBT_RESOLVED: CoverageMark = CoverageMark::new("doubt-resolved");
/// A slot arrived on another shard.
const SLOT_MOVED: CoverageMark = CoverageMark::new("slot-moved");
/// A slot was sent to another shard with a prepared transaction.
const PREPARED_MOVED: CoverageMark = CoverageMark::new("prepared-transaction-moved");
