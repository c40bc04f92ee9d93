//! The checker `long-fork`: all reads see the writes in one order.

use std::collections::HashMap;

use foldhash::fast::FixedState;
use tribunal_history::anomalies::VALUE_FROM_NOWHERE;
use tribunal_history::properties::LONG_FORK;
use tribunal_history::{Finding, Record, ValueId};

use super::fork_text::ForkText;
use super::forks::{Forks, Snapshot};
use super::index::Index;
use super::key_calls::{KeyCalls, is_fail};
use super::key_result::{KeyResult, KeyViolation};
use super::key_totals::{Account, Failed, check, check_from};
use super::transaction::Transaction;
use super::unknown_reason::UnknownReason;
use super::versions::{Key, NONE, SeenVersion, Write};
use crate::start::{Begins, Start};
use crate::{Budget, Checker};

/// Checks that all reads of a group of keys see its writes in one order.
///
/// Operations (`txn`, `read` or `write`): one write `[["w" k v]]`, or reads `[["r" k v] …]` of a
/// whole group of keys. Nil is the first version of every key. If a key is written more than once,
/// each write must be acknowledged before the next is invoked, and all values must differ.
///
/// - *long fork*: two reads of a group each saw a newer version of some key than the other read.
/// - *backward read*: a process reads an older version of a key than it read before. Not checked
///   with [`LongFork::forks_only`], because some stores promise snapshots, but no order within a
///   session.
/// - *value from nowhere*: a read returns a value that no write can have stored before the read
///   ended. Such a read is not compared with others, except in a history without writes: there the
///   first value that reads return for a key counts as its second version.
///
/// The verdict is unknown if no read ended `ok`; or if there is no violation, but a key has
/// overlapping or equal writes, or groups overlap, so that some reads could not be compared.
///
/// O(n log n) in all micro-operations: along one order versions only grow, so reads are sorted by
/// the sum of their versions and each is compared with the next. Memory proportional to keys read.
/// Source: Jepsen's `tests/long_fork`.
#[derive(Clone, Copy, Debug, Default)]
pub struct LongFork {
    forks_only: bool,
}

impl LongFork {
    /// Checker that reports all three anomalies as violations.
    pub const fn new() -> LongFork {
        LongFork { forks_only: false }
    }

    /// Checker that counts backward reads, but does not report them as violations.
    pub const fn forks_only() -> LongFork {
        LongFork { forks_only: true }
    }
}

impl Checker for LongFork {
    fn name(&self) -> &'static str {
        LongFork::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        check(self, record, budget)
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec!["long fork", "backward read", VALUE_FROM_NOWHERE]
    }
}

impl Begins for LongFork {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        check_from(self, record, start, budget)
    }
}

impl Account for LongFork {
    const NAME: &'static str = LONG_FORK;
    const OBJECT: &'static str = "the store";
    const FAILED: Failed = Failed::Quoted(Transaction::is_write);

    fn claim(&self) -> &'static str {
        if self.forks_only {
            "all reads of a group of keys saw its writes in one order"
        } else {
            "all reads of a group of keys saw its writes in one order, and no process went back"
        }
    }

    fn not_judged(&self) -> Vec<&'static str> {
        let mut parts = vec!["stale reads and lost writes, and the order between groups of keys"];
        parts.extend(self.forks_only.then_some("backward reads"));
        parts
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let mut store = Store::new(key_calls)?;
        store.find_versions()?;
        Ok(store.key_result(!self.forks_only))
    }
}

/// All keys with their versions, and all reads.
struct Store<'a> {
    key_calls: KeyCalls<'a>,
    index: Index,
    keys: Vec<Key>,
    /// Each read with its keys and values, until [`Store::find_versions`] turns the values into
    /// versions.
    seen: Vec<(u32, Vec<(u32, ValueId)>)>,
    forks: Forks,
    /// Number of values from nowhere.
    nowhere: u64,
    /// First value from nowhere: index of the read, number of the key, and the value.
    first_nowhere: Option<(usize, usize, ValueId)>,
    writes: u64,
}

impl<'a> Store<'a> {
    fn new(key_calls: KeyCalls<'a>) -> Result<Store<'a>, UnknownReason> {
        let mut store = Store {
            key_calls,
            index: Index::new(key_calls.budget.bytes),
            keys: Vec::new(),
            seen: Vec::new(),
            forks: Forks::default(),
            nowhere: 0,
            first_nowhere: None,
            writes: 0,
        };
        let mut bytes = 0;
        for (position, call) in key_calls.calls.iter().enumerate() {
            match Transaction::read(key_calls, call)? {
                Transaction::Unread => {}
                Transaction::Write { key, value } => {
                    store.writes += u64::from(!is_fail(call));
                    let key = store.key(key)?;
                    let write = Write { value, call: position as u32, failed: is_fail(call) };
                    store.keys[key].writes.push(write);
                }
                Transaction::Read(seen) => {
                    let mut read = Vec::with_capacity(seen.len());
                    for (key, value) in seen {
                        read.push((store.key(key)? as u32, value));
                    }
                    // Counted twice, because each read is stored first with values and then with
                    // versions.
                    bytes += 2 * (size_of::<Snapshot>() + size_of_val(&read[..])) as u64;
                    store.seen.push((position as u32, read));
                }
            }
            if bytes > key_calls.budget.bytes {
                return Err(UnknownReason::Bytes(key_calls.budget.bytes));
            }
        }
        Ok(store)
    }

    fn key(&mut self, id: ValueId) -> Result<usize, UnknownReason> {
        let number = self.index.number(id)?;
        if number == self.keys.len() {
            self.keys.push(Key::default());
        }
        Ok(number)
    }

    /// Replaces the values in all reads by versions.
    fn find_versions(&mut self) -> Result<(), UnknownReason> {
        let mut versions = HashMap::with_hasher(FixedState::with_seed(0x666f_726b));
        for (number, key) in self.keys.iter_mut().enumerate() {
            key.sort_writes(self.key_calls);
            for (rank, write) in key.writes.iter().enumerate() {
                versions.entry((number as u32, write.value)).or_insert(rank as u32);
            }
        }
        let mut unrecorded = vec![None; self.keys.len()];
        for (position, read) in std::mem::take(&mut self.seen) {
            if (self.key_calls.budget.stop)() {
                return Err(UnknownReason::Stopped);
            }
            let call = &self.key_calls.calls[position as usize];
            let key_versions = Vec::with_capacity(read.len());
            let mut snapshot = Snapshot { read: position, key_versions, from_nowhere: false };
            for (key, value) in read {
                let place = versions.get(&(key, value)).copied();
                let known = &self.keys[key as usize];
                let version = match known.version(self.key_calls, value, place, call.completed) {
                    SeenVersion::Version(version) => version,
                    SeenVersion::Unordered => NONE,
                    SeenVersion::Nowhere => {
                        self.nowhere += 1;
                        self.first_nowhere.get_or_insert((position as usize, key as usize, value));
                        let known = unrecorded[key as usize].get_or_insert(value);
                        let is_known = self.writes == 0 && *known == value;
                        snapshot.from_nowhere |= !is_known;
                        if is_known { 1 } else { NONE }
                    }
                };
                snapshot.key_versions.push((key, version));
            }
            self.forks.enter(snapshot);
        }
        Ok(())
    }

    fn key_result(self, checks_backward: bool) -> KeyResult {
        let reads = self.forks.len() as u64;
        let (early, late) = self.forks.early_and_late(|key| self.keys[key].last());
        let (count, fork) = self.forks.find(self.key_calls);
        let (backwards, back) = self.forks.backwards(self.key_calls);
        let unordered = self.keys.iter().filter(|key| key.is_unordered()).count() as u64;
        let overlapping = self.forks.overlapping(self.keys.len());
        let figures = vec![
            ("reads", reads),
            ("writes", self.writes),
            ("reads of nothing", early),
            ("reads of everything", late),
            ("forks", count),
            ("backward reads", backwards),
            ("values from nowhere", self.nowhere),
            ("keys written out of turn", unordered),
            ("keys of several groups", overlapping),
        ];
        let text = ForkText { key_calls: self.key_calls, index: &self.index, keys: &self.keys };
        let violation: Option<KeyViolation> = if let Some(fork) = fork {
            Some(text.fork_violation(&fork, count))
        } else if let Some((read, key, value)) = self.first_nowhere {
            Some(text.nowhere_violation(read, key, value))
        } else {
            back.filter(|_| checks_backward).map(|back| text.backward_violation(&back, backwards))
        };
        let result = if let Some(violation) = violation {
            KeyResult::invalid(violation, figures)
        } else if reads == 0 {
            KeyResult::unknown("no read ended ok", figures)
        } else if unordered > 0 {
            let reason = "a key has writes that overlap, or two writes of the same value";
            KeyResult::unknown(reason, figures)
        } else if overlapping > 0 {
            KeyResult::unknown("the groups of keys that were read overlap", figures)
        } else {
            KeyResult::valid(figures)
        };
        let bytes = self.index.bytes() + self.forks.bytes();
        result.with(Vec::new(), bytes)
    }
}
