//! Levels of claims under which acknowledged changes may be lost.

use tribunal_history::{Claim, ClaimLevel, FaultFamily, Promise};

use crate::Invariant;

/// Anomalies that lost changes can cause, named as in findings and grouped by kind of object.
const LOSSES: &[&str] = &[
    // Any object. Some conflicts have no name of their own.
    "stale read",
    "not linearizable",
    // Registers and maps.
    "lost write",
    "lost update",
    // Two primaries executed a cas on different states. One refused it, the other wrote its value.
    "linearizable: value from nowhere",
    // Queues: a lost dequeue returns its element again.
    "taken twice",
    "empty while not",
    "out of order",
    // Sets.
    "lost element",
    // Counters.
    "count too low",
    // Logs: the next primary uses the offsets of lost messages again.
    "two values",
    "reordered",
    "missing offset",
    // Transactions: later ones build on an earlier state.
    "incompatible-order",
    "lost-update",
    "G0",
    "G1c",
    "G-single",
    "G-nonadjacent",
    "G2-item",
];

/// Invariants that are violated if a node forgets its vote or its log.
const FORGOTTEN_ENTRIES: [Invariant; 6] = [
    Invariant::ElectionSafety,
    Invariant::LogMatching,
    Invariant::LeaderCompleteness,
    Invariant::StateMachineSafety,
    Invariant::NonDisruption,
    Invariant::LeaseSafety,
];

/// Findings about nodes whose logs disagree or lack entries. A node stops rather than replace a
/// committed entry, and waits for entries that no node has any more.
pub(crate) const STOPPED_NODES: [&str; 2] = ["unasked exit", "progress"];

/// Level of a claim under which changes may be lost, but none is invented.
pub(crate) fn nothing_invented(faults: Vec<FaultFamily>) -> ClaimLevel {
    ClaimLevel {
        allows: LOSSES.iter().map(|anomaly| (*anomaly).to_owned()).collect(),
        ..ClaimLevel::new(faults, Promise::NothingInvented)
    }
}

/// Claim of a replicated log that is linearizable under `faults` while disks keep what was synced.
/// A node whose disk loses data may forget its vote or a part of its log. Two leaders can then
/// commit different entries at one index.
pub(crate) fn linearizable_while_disks_keep_data(faults: Vec<FaultFamily>) -> Claim {
    let weaker = after_data_loss(&faults);
    let mut claim = Claim::one(faults, Promise::Linearizable);
    claim.rungs.push(weaker);
    claim
}

/// Level of a claim for `faults` together with disks that lose synced data.
pub(crate) fn after_data_loss(faults: &[FaultFamily]) -> ClaimLevel {
    let mut level =
        nothing_invented(faults.iter().copied().chain([FaultFamily::DiskLoss]).collect::<Vec<_>>());
    level.allows.extend(FORGOTTEN_ENTRIES.map(|invariant| invariant.as_str().to_owned()));
    // The name of *election safety* when a checker sees it in the reported roles.
    level.allows.push("two leaders in one term".to_owned());
    level.allows.extend(STOPPED_NODES.map(str::to_owned));
    level
}
