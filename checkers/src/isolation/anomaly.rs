//! Anomalies that a few steps show without a cycle of transactions.

use tribunal_history::ValueId;
use tribunal_history::anomalies::{
    DUPLICATE_ELEMENTS, FUTURE_READ, G1A, G1B, GARBAGE_READ, INTERNAL,
};

use super::inference::Fact;
use super::level::Base;

/// Anomaly with the numbers of the steps that show it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Anomaly {
    /// A read returned a value that nobody wrote to its key.
    GarbageRead { read: u32, value: ValueId },
    /// A predicate read returned a row twice, or one that does not satisfy its predicate.
    StrayRow { read: u32 },
    /// A list contains an element twice.
    DuplicateElements { read: u32, value: ValueId },
    /// The promises about the order of a key's writes contradict each other. The facts form a
    /// cycle, or one fact puts a write before the initial value.
    CyclicVersions { facts: Vec<Fact> },
    /// G1a: a read saw a write of a transaction that failed.
    AbortedRead { read: u32, write: u32 },
    /// A committed append follows one of a transaction that failed.
    DirtyUpdate { read: u32, aborted: u32, write: u32 },
    /// G1b: a read saw a write that the same transaction later wrote over.
    IntermediateRead { read: u32, write: u32, later: u32 },
    /// Neither of two lists of one key begins with the other.
    IncompatibleOrder { read: u32, longest: u32 },
    /// A list has an append, but not the earlier one of the same transaction before it.
    SkippedAppend { read: u32, earlier: u32, write: u32 },
    /// The system reported the same version for writes of two transactions to one key.
    SameVersion { first: u32, second: u32 },
    /// A read saw a later write of its own transaction.
    FutureRead { read: u32, write: u32 },
    /// A read disagrees with an earlier read or write of its own transaction.
    Internal { read: u32, earlier: u32 },
    /// PMP: a key appeared or vanished between two reads of one transaction.
    Phantom { read: u32, earlier: u32 },
    /// Two transactions read the same version, and both wrote the key.
    LostUpdate { source: u32, first: u32, second: u32 },
}

/// Names of the anomalies, the most severe first.
pub(super) const NAMES: [&str; 11] = [
    GARBAGE_READ,
    DUPLICATE_ELEMENTS,
    "cyclic-versions",
    G1A,
    "dirty-update",
    G1B,
    "incompatible-order",
    FUTURE_READ,
    INTERNAL,
    "lost-update",
    "PMP",
];

impl Anomaly {
    /// Position in [`NAMES`].
    const fn rank(&self) -> usize {
        match self {
            Anomaly::GarbageRead { .. } | Anomaly::StrayRow { .. } => 0,
            Anomaly::DuplicateElements { .. } => 1,
            Anomaly::CyclicVersions { .. } => 2,
            Anomaly::AbortedRead { .. } => 3,
            Anomaly::DirtyUpdate { .. } => 4,
            Anomaly::IntermediateRead { .. } => 5,
            Anomaly::IncompatibleOrder { .. }
            | Anomaly::SkippedAppend { .. }
            | Anomaly::SameVersion { .. } => 6,
            Anomaly::FutureRead { .. } => 7,
            Anomaly::Internal { .. } => 8,
            Anomaly::LostUpdate { .. } => 9,
            Anomaly::Phantom { .. } => 10,
        }
    }

    /// Name that Elle, or else Hermitage, gives the anomaly.
    pub(super) const fn name(&self) -> &'static str {
        NAMES[self.rank()]
    }

    pub(super) fn is_forbidden_by(&self, base: Base) -> bool {
        match self {
            Anomaly::GarbageRead { .. }
            | Anomaly::StrayRow { .. }
            | Anomaly::DuplicateElements { .. } => true,
            Anomaly::CyclicVersions { .. } => base.implies(Base::ReadUncommitted),
            Anomaly::Internal { .. } | Anomaly::Phantom { .. } => base.implies(Base::ReadAtomic),
            Anomaly::LostUpdate { .. } => base.forbids_lost_updates(),
            _ => base.implies(Base::ReadCommitted),
        }
    }
}

/// First anomaly of each name, and how many there are.
#[derive(Debug, Default)]
pub(super) struct Anomalies([Option<(Anomaly, u64)>; NAMES.len()]);

impl Anomalies {
    pub(super) fn add(&mut self, anomaly: Anomaly) {
        self.0[anomaly.rank()].get_or_insert((anomaly, 0)).1 += 1;
    }

    /// Adds anomalies that were found later.
    pub(super) fn extend(&mut self, later: Anomalies) {
        for (anomaly, count) in later.0.into_iter().flatten() {
            self.0[anomaly.rank()].get_or_insert((anomaly, 0)).1 += count;
        }
    }

    /// Anomalies that a level forbids, the most severe first, each with its count.
    pub(super) fn forbidden_by(&self, base: Base) -> impl Iterator<Item = &(Anomaly, u64)> {
        self.0.iter().flatten().filter(move |(anomaly, _)| anomaly.is_forbidden_by(base))
    }
}
