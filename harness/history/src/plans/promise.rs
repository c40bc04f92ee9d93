//! Consistency promises of systems.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::Nanos;

/// A consistency promise. Files contain its text, such as `linearizable` or `ends-within 10s`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Promise {
    /// Every key behaves like one atomic copy.
    Linearizable,
    /// All operations have one total order that keeps the order of each process.
    Sequential,
    /// A read sees all writes on which the returned value causally depends.
    Causal,
    /// Transactions see each other whole or not at all.
    AllOrNothing,
    /// Every acknowledged change is present at the end, exactly once.
    ExactlyOnce,
    /// Every acknowledged change is present at the end, at least once.
    AtLeastOnce,
    /// At the end all nodes return the same values.
    Convergent,
    /// All nodes decide the same proposed value, and no decision changes.
    Agreement,
    /// At most one node leads at any time.
    OneAtATime,
    /// Each term, ballot or view has at most one leader.
    OnePerEpoch,
    /// No acknowledged change is lost. Reads may be stale.
    NothingLost,
    /// Every value read was written. Acknowledged changes may be lost.
    NothingInvented,
    /// Clients wait for no key longer than this number of seconds. Time in which a fault affects
    /// the node that they call, or leaves no majority of nodes connected, does not count.
    EndsWithin(u16),
    /// Isolation level: no transactions overwrite each other in a cycle.
    ReadUncommitted,
    /// Isolation level: transactions read only committed data.
    ReadCommitted,
    /// Isolation level: transactions see all writes of another one, or none.
    ReadAtomic,
    /// Isolation level: the dependencies between transactions have no cycle.
    RepeatableRead,
    /// Isolation level: each transaction reads one snapshot, and no update is lost.
    SnapshotIsolation,
    /// Isolation level: each transaction reads a current snapshot, and no update is lost.
    StrongSnapshotIsolation,
    /// Isolation level: transactions seem to run one after the other.
    Serializable,
    /// Isolation level: transactions seem to run one after the other, in each client's order.
    StrongSessionSerializable,
    /// Isolation level: transactions seem to run one after the other, in real time.
    StrictSerializable,
    /// No node that stays up keeps locks for long because it does not know a transaction's outcome.
    NonBlocking,
    /// No two clients hold a lock in conflicting modes while their leases last.
    Exclusive,
    /// Fencing tokens only grow, and no update under a lock is lost.
    Fenced,
    /// A dead instance of a service, or the task of a dead worker, is listed for at most this
    /// number of milliseconds.
    ListedWithin(u16),
}

/// Error for the name of a promise that does not exist.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "there is no promise '{0}'; known are {known}, strictly-linearizable in a folder, and \
     ends-within with a time limit, as 'ends-within 10s'",
    known = promise_names()
)]
pub struct UnknownPromise(String);

fn promise_names() -> String {
    Promise::NAMED.map(Promise::as_str).join(", ")
}

impl Promise {
    /// All promises without a time limit.
    #[doc(hidden)]
    pub const NAMED: [Promise; 24] = [
        Promise::Linearizable,
        Promise::Sequential,
        Promise::Causal,
        Promise::AllOrNothing,
        Promise::ExactlyOnce,
        Promise::AtLeastOnce,
        Promise::Convergent,
        Promise::Agreement,
        Promise::OneAtATime,
        Promise::OnePerEpoch,
        Promise::NothingLost,
        Promise::NothingInvented,
        Promise::ReadUncommitted,
        Promise::ReadCommitted,
        Promise::ReadAtomic,
        Promise::RepeatableRead,
        Promise::SnapshotIsolation,
        Promise::StrongSnapshotIsolation,
        Promise::Serializable,
        Promise::StrongSessionSerializable,
        Promise::StrictSerializable,
        Promise::NonBlocking,
        Promise::Exclusive,
        Promise::Fenced,
    ];

    /// Name of the promise, without a time limit.
    pub const fn as_str(self) -> &'static str {
        match self {
            Promise::Linearizable => "linearizable",
            Promise::Sequential => "sequential",
            Promise::Causal => "causal",
            Promise::AllOrNothing => "all-or-nothing",
            Promise::ExactlyOnce => "exactly-once",
            Promise::AtLeastOnce => "at-least-once",
            Promise::Convergent => "convergent",
            Promise::Agreement => "agreement",
            Promise::OneAtATime => "one-at-a-time",
            Promise::OnePerEpoch => "one-per-epoch",
            Promise::NothingLost => "nothing-lost",
            Promise::NothingInvented => "nothing-invented",
            Promise::EndsWithin(_) => "ends-within",
            Promise::ReadUncommitted => "read-uncommitted",
            Promise::ReadCommitted => "read-committed",
            Promise::ReadAtomic => "read-atomic",
            Promise::RepeatableRead => "repeatable-read",
            Promise::SnapshotIsolation => "snapshot-isolation",
            Promise::StrongSnapshotIsolation => "strong-snapshot-isolation",
            Promise::Serializable => "serializable",
            Promise::StrongSessionSerializable => "strong-session-serializable",
            Promise::StrictSerializable => "strict-serializable",
            Promise::NonBlocking => "non-blocking",
            Promise::Exclusive => "exclusive",
            Promise::Fenced => "fenced",
            Promise::ListedWithin(_) => "listed-within",
        }
    }

    /// The guarantee in plain words, as the end of a sentence such as `the system promises only
    /// that …`.
    pub const fn meaning(self) -> &'static str {
        match self {
            Promise::Linearizable => "every key behaves like one copy",
            Promise::Sequential => "all operations have one order, which may differ from real time",
            Promise::Causal => "a read sees everything on which its value depends",
            Promise::AllOrNothing => "transactions see each other whole or not at all",
            Promise::ExactlyOnce => "every acknowledged change is there in the end, exactly once",
            Promise::AtLeastOnce => "every acknowledged change is there in the end, at least once",
            Promise::Convergent => "all nodes agree in the end",
            Promise::Agreement => "all nodes decide the same value",
            Promise::OneAtATime => "at most one node leads at any time",
            Promise::OnePerEpoch => "each term has at most one leader",
            Promise::NothingLost => "no acknowledged change is lost; reads may be stale",
            Promise::NothingInvented => {
                "every returned value was written; acknowledged changes may be lost"
            }
            Promise::EndsWithin(_) => "clients get answers within a time limit",
            Promise::ReadUncommitted => "no transactions overwrite each other in a cycle",
            Promise::ReadCommitted => "transactions read only committed data",
            Promise::ReadAtomic => "transactions see all writes of another one, or none",
            Promise::RepeatableRead => "the dependencies between transactions have no cycle",
            Promise::SnapshotIsolation => {
                "each transaction reads one snapshot, and no update is lost"
            }
            Promise::StrongSnapshotIsolation => {
                "each transaction reads a current snapshot, and no update is lost"
            }
            Promise::Serializable => "transactions seem to run one after the other",
            Promise::StrongSessionSerializable => {
                "transactions seem to run one after the other, in each client's order"
            }
            Promise::StrictSerializable => {
                "transactions seem to run one after the other, in real time"
            }
            Promise::NonBlocking => "no key stays locked because an outcome is unknown",
            Promise::Exclusive => "no two clients hold a lock while their leases last",
            Promise::Fenced => "fencing tokens only grow, and no update under a lock is lost",
            Promise::ListedWithin(_) => "the dead are listed no longer than a time limit",
        }
    }

    /// Time limit of [`Promise::EndsWithin`].
    pub fn limit(self) -> Option<Nanos> {
        match self {
            Promise::EndsWithin(seconds) => Some(Nanos::from_secs(seconds.into())),
            _ => None,
        }
    }

    /// Whether the promise is only about time, and so says nothing about the data. A claim that has
    /// it makes the promise of a later level as well.
    pub const fn is_about_time(self) -> bool {
        matches!(self, Promise::NonBlocking | Promise::Exclusive | Promise::ListedWithin(_))
    }

    /// Whether every history that keeps this promise also keeps `weaker`, so that the checker of
    /// `weaker` need not run. False for every pair that is not listed here.
    pub fn implies(self, weaker: Promise) -> bool {
        match (self, weaker) {
            (Promise::EndsWithin(limit), Promise::EndsWithin(longer))
            | (Promise::ListedWithin(limit), Promise::ListedWithin(longer)) => limit <= longer,
            _ => self == weaker || self.next_weaker().iter().any(|next| next.implies(weaker)),
        }
    }

    /// Promises that follow directly from this one. Only linearizability says both how operations
    /// are ordered and that copies agree in the end.
    const fn next_weaker(self) -> &'static [Promise] {
        use Promise::*;
        match self {
            Linearizable => &[
                Sequential,
                StrictSerializable,
                AllOrNothing,
                ExactlyOnce,
                Convergent,
                Agreement,
                NothingLost,
            ],
            Sequential => &[Causal],
            ExactlyOnce => &[AtLeastOnce],
            Agreement => &[NothingInvented],
            StrictSerializable => &[StrongSessionSerializable, StrongSnapshotIsolation],
            StrongSessionSerializable => &[Serializable, Causal],
            Serializable => &[SnapshotIsolation, RepeatableRead],
            StrongSnapshotIsolation => &[SnapshotIsolation],
            SnapshotIsolation => &[ReadAtomic],
            RepeatableRead | ReadAtomic => &[ReadCommitted],
            ReadCommitted => &[ReadUncommitted, NothingInvented],
            _ => &[],
        }
    }
}

impl fmt::Display for Promise {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Promise::EndsWithin(seconds) => write!(f, "{} {seconds}s", self.as_str()),
            Promise::ListedWithin(millis) => write!(f, "{} {millis}ms", self.as_str()),
            _ => f.write_str(self.as_str()),
        }
    }
}

impl FromStr for Promise {
    type Err = UnknownPromise;

    fn from_str(text: &str) -> Result<Promise, UnknownPromise> {
        let named = Promise::NAMED.iter().find(|promise| promise.as_str() == text).copied();
        let limited = || {
            let limit = text.strip_prefix("ends-within ")?.trim().strip_suffix('s')?;
            let seconds = limit.trim_end().parse().ok().filter(|seconds| *seconds > 0)?;
            Some(Promise::EndsWithin(seconds))
        };
        let listed = || {
            let limit = text.strip_prefix("listed-within ")?.trim().strip_suffix("ms")?;
            limit.trim_end().parse().ok().map(Promise::ListedWithin)
        };
        named.or_else(limited).or_else(listed).ok_or_else(|| UnknownPromise(text.to_owned()))
    }
}

impl Serialize for Promise {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Promise {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Promise, D::Error> {
        Cow::<str>::deserialize(deserializer)?.parse().map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_promise_is_read_from_its_own_text() {
        for promise in Promise::NAMED
            .into_iter()
            .chain([Promise::EndsWithin(10), Promise::ListedWithin(1_500)])
        {
            let text = serde_json::to_string(&promise).unwrap();
            assert_eq!(text, format!("\"{promise}\""));
            assert_eq!(serde_json::from_str::<Promise>(&text).unwrap(), promise);
        }
        assert_eq!(Promise::EndsWithin(10).to_string(), "ends-within 10s");
    }

    #[test]
    fn an_unknown_promise_is_refused_with_the_known_ones() {
        for text in ["Linearizable", "ends-within", "ends-within 0s", "ends-within 5", ""] {
            let error = text.parse::<Promise>().unwrap_err().to_string();
            assert!(error.starts_with(&format!("there is no promise '{text}'")), "{error}");
            assert!(error.contains("one-at-a-time, one-per-epoch"), "{error}");
        }
    }

    #[test]
    fn only_a_shorter_time_limit_implies_a_time_limit() {
        assert!(Promise::EndsWithin(5).implies(Promise::EndsWithin(10)));
        assert!(!Promise::EndsWithin(10).implies(Promise::EndsWithin(5)));
        assert!(!Promise::Linearizable.implies(Promise::EndsWithin(10)));
        assert!(!Promise::EndsWithin(5).implies(Promise::NothingInvented));
        assert!(Promise::Linearizable.implies(Promise::NothingInvented));
    }

    #[test]
    fn order_implies_neither_convergence_nor_durability() {
        for order in [Promise::Sequential, Promise::Causal, Promise::Serializable] {
            for end in [Promise::Convergent, Promise::NothingLost, Promise::AtLeastOnce] {
                assert!(!order.implies(end) && !end.implies(order), "{order} {end}");
            }
        }
    }
}
