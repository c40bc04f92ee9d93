//! Bully election: the running node with the highest id leads. There is no log.
//!
//! The protocol follows Garcia-Molina, *Elections in a Distributed Computing System* (1982). It
//! assumes that every running node answers within a known time, so a node that does not answer in
//! time counts as down. Then the highest running node becomes the only leader:
//!
//! 1. A node that starts, or that misses the leader, asks the nodes with higher ids. If one
//!    answers, the node waits (`election`).
//! 2. Otherwise it chooses an [`Epoch`], halts the nodes with lower ids, and then leads (`claim`).
//! 3. The leader sends heartbeats to all nodes (`leader`).
//!
//! There are three forms of the protocol, each an entry in the registry:
//!
//! | System | Step 2 | Two leaders at once |
//! |---|---|---|
//! | `bully` | as above, as in the paper | after a late message, such as in a partition |
//! | `bully-textbook` | halts no node | also after a restart |
//! | `bully-majority` | needs a majority, as long as it leads | only if clocks err or processes pause |
//!
//! Every node answers clients from its own state: the leader that it follows, and the epoch.
//!
//! A simulated network with `loss-ppm` has no bound on delays, so the first two forms may have two
//! leaders on it. These values of `--nemesis` show the limits of each form; give `--strict-claim`
//! to see it fail:
//!
//! | System | Passes | Fails |
//! |---|---|---|
//! | `bully` | `kill,power` | `partition` |
//! | `bully-textbook` | `client-cut` | `kill:leader` |
//! | `bully-majority` | `partition,kill` | `pause:leader` |

mod bugs;
mod claim;
mod core;
mod election;
mod epoch;
mod explored;
mod follower;
mod form;
mod leader;
pub mod majority;
mod message;
mod options;
mod record;
#[cfg(test)]
mod tests;
pub mod textbook;

pub use core::Elector;
pub use epoch::Epoch;
pub use form::{Form, Original};
pub use message::Message;
pub(crate) use message::describe;
pub use record::Record;

use tribunal_history::{Claim, CoverageMark, FaultFamily, Object, Promise};

use crate::{Config, CoreInfo, NodeCount};

/// A node stopped leading, or claiming the leadership, because a node with a higher id halted it or
/// leads.
pub(crate) const HALTED: CoverageMark = CoverageMark::new("halted-by-higher-node");
/// A node that led, or claimed the leadership, learned of a higher epoch and chose a new one.
pub(crate) const OUTDATED: CoverageMark = CoverageMark::new("epoch-outdated");

/// Node of `bully`, the original form of the election.
pub type Bully = Elector<Original>;

/// Entry of this protocol in the registry.
pub const INFO: CoreInfo = CoreInfo {
    name: "bully",
    about: "bully election as published in 1982: the highest node halts those below, then leads",
    nodes: NodeCount { min: 1, max: 9, default: 5 },
    objects: &[Object::Leader],
    bugs: bugs::ORIGINAL,
    marks: MARKS,
    options: options::OPTIONS,
    claim,
};

/// Coverage marks that every form can reach.
const MARKS: &[CoverageMark] = &[
    HALTED,
    OUTDATED,
    CoverageMark::ElectionWon,
    CoverageMark::ElectionLost,
    CoverageMark::Compacted,
    CoverageMark::TornTailRepaired,
];

/// Class of the anomaly that violates [`Promise::OneAtATime`].
const TWO_LEADERS: &str = "two leaders";

/// Faults under which every running node still answers in time.
const FAULTS_WITHOUT_DELAYS: &[FaultFamily] =
    &[FaultFamily::Client, FaultFamily::Kill, FaultFamily::Power, FaultFamily::Membership];

/// One leader at a time while nodes only crash and restart.
fn claim(_: &Config) -> Claim {
    let mut claim = Claim::one(FAULTS_WITHOUT_DELAYS.to_vec(), Promise::OneAtATime);
    claim.rungs.extend(weak_levels());
    claim
}

/// Claim levels that all forms share: faults may cause two leaders, but never in one epoch, and not
/// for long after the heal. Only a disk that loses an epoch breaks these promises.
fn weak_levels() -> Vec<tribunal_history::ClaimLevel> {
    let all = FaultFamily::ALL.iter().copied();
    let faults: Vec<_> = all.filter(|family| *family != FaultFamily::DiskLoss).collect();
    let level = |promise| tribunal_history::ClaimLevel {
        allows: vec![TWO_LEADERS.to_owned()],
        ..tribunal_history::ClaimLevel::new(faults.clone(), promise)
    };
    vec![level(Promise::OnePerEpoch), level(Promise::Convergent)]
}
