//! Gossip: membership by SWIM, and replicated data types that converge by anti-entropy.
//!
//! Sources: Das, Gupta and Motivala, *SWIM* (2002); Shapiro et al., *Conflict-free Replicated Data
//! Types* (2011); van Renesse et al., *Efficient Reconciliation and Flow Control for Anti-Entropy
//! Protocols* (2008).
//!
//! A node answers every client from its own `replica`, after its own disk has the change. In each
//! period it pings one member (`swim`), and exchanges with it the updates that either lacks.
//!
//! The copies converge. But a wrong clock lets an earlier write win, and a node that loses its disk
//! or leaves loses the updates that it had not yet sent.
//!
//! ```text
//! run="tribunal run --system gossip --cluster sim --runs 200"
//! $run --nemesis partition,kill,pause,packet  # passes
//! $run --workload register --nemesis clock:jump --strict-claim  # fails
//! ```

mod bugs;
mod core;
mod crdt;
mod replica;
mod swim;
#[cfg(test)]
mod tests;

pub use core::{Gossip, Message, Record};

use serde::{Deserialize, Serialize};
use tribunal_history::{Claim, ClaimLevel, CoverageMark, FaultFamily, Nanos, Object, Promise};

use crate::failure_detector::SERVER_SUSPECTED;
use crate::{Config, CoreInfo, NodeCount, NodeOption};

/// A member that had not answered a ping answered one through another member.
const INDIRECT_ACK: CoverageMark = CoverageMark::new("indirect-ping-answered");
/// A member was declared dead.
const DECLARED_DEAD: CoverageMark = CoverageMark::new("member-declared-dead");
/// A member heard that it was suspected or dead, and raised its incarnation.
const REFUTED: CoverageMark = CoverageMark::new("suspicion-refuted");

/// Configuration of gossip.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct GossipConfig {
    /// Time between two pings of a node.
    pub period: Nanos,
    /// Number of periods in which a suspected member can refute the suspicion.
    pub suspicion_periods: u32,
}

impl GossipConfig {
    /// A crashed member is dead after about a second.
    pub const DEFAULT: GossipConfig =
        GossipConfig { period: Nanos::from_millis(150), suspicion_periods: 5 };
}

/// Entry of this protocol in the registry.
pub const INFO: CoreInfo = CoreInfo {
    name: "gossip",
    about: "SWIM membership, and counters, sets and registers that converge without a leader",
    nodes: NodeCount { min: 2, max: 9, default: 5 },
    objects: &[Object::PnCounter, Object::OrSet, Object::LwwRegister, Object::Members],
    bugs: bugs::BUGS,
    marks: &[
        SERVER_SUSPECTED,
        INDIRECT_ACK,
        DECLARED_DEAD,
        REFUTED,
        CoverageMark::Compacted,
        CoverageMark::DuplicateAnswered,
    ],
    options: &[
        NodeOption::new(
            "period-ms",
            "milliseconds between two pings and exchanges of a node",
            (3, 60_000),
            |config, millis| config.gossip.period = Nanos::from_millis(millis.into()),
        ),
        NodeOption::new(
            "suspicion-periods",
            "periods in which a suspected member can refute the suspicion",
            (0, 1_000),
            |config, periods| config.gossip.suspicion_periods = periods,
        ),
    ],
    claim,
};

/// The copies always converge. A wrong clock lets an earlier write win, and a node that loses its
/// disk or leaves for good takes the updates along that it had not passed on.
fn claim(_: &Config) -> Claim {
    use FaultFamily::{Clock, DiskLoss, Membership};
    let level = |without: &[FaultFamily], by_design: &[&str]| {
        let faults: Vec<_> =
            FaultFamily::ALL.iter().copied().filter(|it| !without.contains(it)).collect();
        let by_design: Vec<_> = by_design.iter().map(|name| (*name).to_owned()).collect();
        ClaimLevel { by_design, ..ClaimLevel::new(faults, Promise::Convergent) }
    };
    let mut after_losses =
        level(&[], &["lost write", "lost element", "lost removal", "wrong final count"]);
    // A disk that returns to an older state uses the numbers of its later updates again.
    after_losses.allows =
        ["copies differ in the end", "unasked exit", "progress"].map(Into::into).into();
    let rungs = vec![
        level(&[Clock, DiskLoss, Membership], &[]),
        level(&[DiskLoss, Membership], &["lost write"]),
        after_losses,
    ];
    Claim { rungs }
}
