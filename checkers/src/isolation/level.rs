//! Isolation levels, and which of them imply which.

use std::fmt;

/// Isolation level, with the name that Elle gives it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IsolationLevel {
    name: &'static str,
    pub(super) base: Base,
    pub(super) order: Order,
}

/// Rules of a level about reads and writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Base {
    NothingInvented,
    ReadUncommitted,
    ReadCommitted,
    CursorStability,
    MonotonicAtomicView,
    ConsistentView,
    ReadAtomic,
    UpdateAtomic,
    Causal,
    ParallelSnapshot,
    Prefix,
    RepeatableRead,
    Snapshot,
    Serializable,
}

/// Order of transactions that a level respects besides reads and writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Order {
    None,
    /// The transactions of each process.
    Process,
    /// A transaction that ended comes before every one that begins later.
    Realtime,
}

const fn level(name: &'static str, base: Base, order: Order) -> IsolationLevel {
    IsolationLevel { name, base, order }
}

/// Other names of levels: Adya's, and further ones that Elle accepts.
const ALIASES: &[(&str, &str)] = &[
    ("pl-1", "read-uncommitted"),
    ("pl-2", "read-committed"),
    ("pl-cs", "cursor-stability"),
    ("pl-2+", "consistent-view"),
    ("pl-2.99", "repeatable-read"),
    ("pl-si", "snapshot-isolation"),
    ("pl-3", "serializable"),
    ("pl-ss", "strict-serializable"),
    ("strong-session-pl-1", "strong-session-read-uncommitted"),
    ("strong-session-pl-2", "strong-session-read-committed"),
    ("strong-session-pl-2+", "strong-session-consistent-view"),
    ("strong-pl-1", "strong-read-uncommitted"),
    ("strong-pl-2", "strong-read-committed"),
    ("conflict-serializable", "serializable"),
    ("strong-serializable", "strict-serializable"),
];

/// A name as the tables have it.
pub(super) fn normalized(name: &str) -> String {
    name.trim_start_matches(':').to_ascii_lowercase().replace([' ', '_'], "-")
}

impl IsolationLevel {
    /// Reads return only values that were written. Weaker than every level in [`Self::ALL`].
    pub const NOTHING_INVENTED: Self =
        level("nothing-invented", Base::NothingInvented, Order::None);
    /// No cycle of overwrites.
    pub const READ_UNCOMMITTED: Self =
        level("read-uncommitted", Base::ReadUncommitted, Order::None);
    /// Transactions read only final writes of committed transactions.
    pub const READ_COMMITTED: Self = level("read-committed", Base::ReadCommitted, Order::None);
    /// A transaction sees all writes of another one, or none.
    pub const READ_ATOMIC: Self = level("read-atomic", Base::ReadAtomic, Order::None);
    /// A transaction sees all writes that causally precede it, in one order for all.
    pub const CAUSAL: Self = level("causal", Base::Causal, Order::Process);
    /// No cycle of dependencies on single keys: Adya's PL-2.99.
    pub const REPEATABLE_READ: Self = level("repeatable-read", Base::RepeatableRead, Order::None);
    /// Each transaction reads one snapshot, and concurrent ones write different keys.
    pub const SNAPSHOT_ISOLATION: Self = level("snapshot-isolation", Base::Snapshot, Order::None);
    /// Snapshot isolation in which a snapshot has every transaction that ended before.
    pub const STRONG_SNAPSHOT_ISOLATION: Self =
        level("strong-snapshot-isolation", Base::Snapshot, Order::Realtime);
    /// The transactions seem to run one after the other.
    pub const SERIALIZABLE: Self = level("serializable", Base::Serializable, Order::None);
    /// Serializable in an order that agrees with real time.
    pub const STRICT_SERIALIZABLE: Self =
        level("strict-serializable", Base::Serializable, Order::Realtime);

    /// Levels that are judged after every violation. No level implies a later one.
    pub const ALL: &[IsolationLevel] = &[
        Self::READ_UNCOMMITTED,
        Self::READ_COMMITTED,
        Self::READ_ATOMIC,
        Self::SNAPSHOT_ISOLATION,
        Self::REPEATABLE_READ,
        Self::SERIALIZABLE,
        level("strong-session-read-uncommitted", Base::ReadUncommitted, Order::Process),
        level("strong-session-read-committed", Base::ReadCommitted, Order::Process),
        Self::CAUSAL,
        level("strong-session-snapshot-isolation", Base::Snapshot, Order::Process),
        level("strong-session-serializable", Base::Serializable, Order::Process),
        level("strong-read-uncommitted", Base::ReadUncommitted, Order::Realtime),
        level("strong-read-committed", Base::ReadCommitted, Order::Realtime),
        Self::STRONG_SNAPSHOT_ISOLATION,
        Self::STRICT_SERIALIZABLE,
    ];

    /// Levels that are judged only on request.
    const ON_REQUEST: &[IsolationLevel] = &[
        level("causal-cerone", Base::Causal, Order::None),
        level("cursor-stability", Base::CursorStability, Order::None),
        level("monotonic-atomic-view", Base::MonotonicAtomicView, Order::None),
        level("consistent-view", Base::ConsistentView, Order::None),
        level("update-atomic", Base::UpdateAtomic, Order::None),
        level("parallel-snapshot-isolation", Base::ParallelSnapshot, Order::None),
        level("prefix", Base::Prefix, Order::None),
        level("strong-session-monotonic-atomic-view", Base::MonotonicAtomicView, Order::Process),
        level("strong-session-consistent-view", Base::ConsistentView, Order::Process),
        level("strong-session-read-atomic", Base::ReadAtomic, Order::Process),
    ];

    /// Level with this name or another one of its names, in any case and also as a Clojure keyword.
    pub fn named(name: &str) -> Option<IsolationLevel> {
        let name = normalized(name);
        let alias = ALIASES.iter().find(|(alias, _)| *alias == name);
        let name = alias.map_or(&name[..], |(_, name)| name);
        Self::with_names().find(|level| level.name == name)
    }

    /// Levels that users can ask for: [`Self::ALL`], then those that are judged only on request.
    pub fn with_names() -> impl Iterator<Item = IsolationLevel> {
        Self::ALL.iter().chain(Self::ON_REQUEST).copied()
    }

    /// Stronger level whose check is faster, so that it is worth trying first.
    pub(super) const fn shortcut(self) -> Option<IsolationLevel> {
        match (self.base, self.order) {
            // Without processes, the check takes quadratic time.
            (Base::Causal, Order::None) => Some(Self::CAUSAL),
            // Anti-dependencies force most orders of writes that these levels have to guess.
            (Base::ConsistentView | Base::UpdateAtomic | Base::ParallelSnapshot, order) => {
                Some(self.with(Base::Snapshot, order))
            }
            _ => None,
        }
    }

    /// Name of the level, such as `snapshot-isolation`.
    pub const fn name(self) -> &'static str {
        self.name
    }

    /// Level with these rules, for searches that users cannot ask for by name.
    pub(super) const fn with(self, base: Base, order: Order) -> IsolationLevel {
        level(self.name, base, order)
    }

    /// Whether the level orders transactions by real time, so that it needs their invocations.
    pub const fn needs_real_time(self) -> bool {
        matches!(self.order, Order::Realtime)
    }

    /// Whether the level keeps the order of each process's transactions. Real time includes it.
    pub const fn needs_process_order(self) -> bool {
        !matches!(self.order, Order::None)
    }

    /// Whether every history of this level also has the level `other`.
    pub fn implies(self, other: IsolationLevel) -> bool {
        self.order >= other.order && self.base.implies(other.base)
    }
}

impl fmt::Display for IsolationLevel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

impl Base {
    /// One bit for these rules and for all that they imply.
    const fn implied(self) -> u16 {
        let weaker = match self {
            Base::NothingInvented => 0,
            Base::ReadUncommitted => Base::NothingInvented.implied(),
            Base::ReadCommitted => Base::ReadUncommitted.implied(),
            Base::CursorStability | Base::MonotonicAtomicView => Base::ReadCommitted.implied(),
            Base::ConsistentView => Base::CursorStability.and(Base::MonotonicAtomicView),
            Base::ReadAtomic => Base::MonotonicAtomicView.implied(),
            Base::UpdateAtomic => Base::ReadAtomic.and(Base::CursorStability),
            Base::Causal => Base::ReadAtomic.implied(),
            Base::ParallelSnapshot => {
                Base::Causal.and(Base::UpdateAtomic) | Base::ConsistentView.implied()
            }
            Base::Prefix => Base::Causal.implied(),
            Base::RepeatableRead => Base::ConsistentView.implied(),
            Base::Snapshot => Base::ParallelSnapshot.and(Base::Prefix),
            Base::Serializable => Base::Snapshot.and(Base::RepeatableRead),
        };
        weaker | 1 << self as u16
    }

    const fn and(self, other: Base) -> u16 {
        self.implied() | other.implied()
    }

    #[inline]
    pub(super) const fn implies(self, other: Base) -> bool {
        // Replays ask for each transaction, so the answers come from a table.
        const IMPLIED: [u16; 14] = [
            Base::NothingInvented.implied(),
            Base::ReadUncommitted.implied(),
            Base::ReadCommitted.implied(),
            Base::CursorStability.implied(),
            Base::MonotonicAtomicView.implied(),
            Base::ConsistentView.implied(),
            Base::ReadAtomic.implied(),
            Base::UpdateAtomic.implied(),
            Base::Causal.implied(),
            Base::ParallelSnapshot.implied(),
            Base::Prefix.implied(),
            Base::RepeatableRead.implied(),
            Base::Snapshot.implied(),
            Base::Serializable.implied(),
        ];
        IMPLIED[self as usize] >> other as u16 & 1 == 1
    }

    /// Whether anti-dependencies are edges of the level's graph.
    pub(super) const fn has_rw_edges(self) -> bool {
        matches!(self, Base::Prefix | Base::RepeatableRead | Base::Snapshot | Base::Serializable)
    }

    /// Whether a transaction reads at its begin, and others may commit before it does.
    pub(super) const fn has_snapshots(self) -> bool {
        matches!(self, Base::Prefix | Base::Snapshot)
    }

    /// Whether the reads alone decide which transactions each one must see.
    pub(super) const fn has_visibility(self) -> bool {
        matches!(self, Base::MonotonicAtomicView | Base::ReadAtomic | Base::Causal)
    }

    /// Whether the write of a transaction directly follows the version that it read.
    pub(super) const fn forbids_lost_updates(self) -> bool {
        self.implies(Base::CursorStability)
    }

    /// Whether a transaction must see the writers that it overwrites, but not all earlier commits.
    pub(super) const fn follows_writes(self) -> bool {
        self.forbids_lost_updates() && !self.has_rw_edges()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_level_implies_a_later_one() {
        for (place, level) in IsolationLevel::ALL.iter().enumerate() {
            assert!(IsolationLevel::STRICT_SERIALIZABLE.implies(*level));
            assert!(IsolationLevel::ALL[place + 1..].iter().all(|later| !level.implies(*later)));
        }
    }

    #[test]
    fn implication_is_a_partial_order() {
        let levels = IsolationLevel::with_names;
        for (one, other) in levels().flat_map(|one| levels().map(move |other| (one, other))) {
            assert_eq!(one.implies(other) && other.implies(one), one == other);
            let is_passed_on = |third| !other.implies(third) || one.implies(third);
            assert!(!one.implies(other) || levels().all(is_passed_on), "{one}, {other}");
        }
        assert!(levels().all(|level| level.shortcut().is_none_or(|it| it.implies(level))));
    }

    #[test]
    fn names_are_read_as_people_write_them() {
        for name in ["read-committed", ":read-committed", "READ COMMITTED", "PL-2"] {
            assert_eq!(IsolationLevel::named(name), Some(IsolationLevel::READ_COMMITTED));
        }
        assert!(ALIASES.iter().all(|(alias, _)| IsolationLevel::named(alias).is_some()));
        assert_eq!(IsolationLevel::named("linearizable"), None);
    }
}
