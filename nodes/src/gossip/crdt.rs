//! Replicated data types. Merging an update twice, or two in either order, gives the same state.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tribunal_history::{Nanos, Value};

use super::bugs::{FORGETS_REMOVALS, NO_TIEBREAK, SUM_MERGE};
use crate::Config;

/// Id of an update: its replica, and its number there.
pub(super) type Dot = (u64, u64);

/// Change of the object with one key.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum Update {
    /// Sum of all additions and subtractions that the update's replica has made to a counter. Its
    /// newest sum counts. Without subtractions this is a grow-only counter.
    Count(i64),
    /// Adds an element to a set. Without removals this is a grow-only set.
    Add(Value),
    /// Removes these additions of an element. One that the remover had not seen wins.
    Remove(Value, Vec<Dot>),
    /// Writes a register at this time of the wall clock. The latest write wins.
    Write(Nanos, Value),
}

/// Counters, sets and registers by their keys.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Objects {
    /// Number of the newest update of each replica, and its sum.
    counters: BTreeMap<Value, BTreeMap<u64, (u64, i64)>>,
    /// Additions of each element that are not removed.
    sets: BTreeMap<Value, BTreeMap<Value, BTreeSet<Dot>>>,
    /// Additions that are removed, also if they have not arrived yet.
    tombstones: BTreeSet<Dot>,
    registers: BTreeMap<Value, (Nanos, Dot, Value)>,
    sum_merge: bool,
    forgets_removals: bool,
    no_tiebreak: bool,
}

impl Objects {
    pub(super) fn new(config: &Config) -> Objects {
        Objects {
            counters: BTreeMap::new(),
            sets: BTreeMap::new(),
            tombstones: BTreeSet::new(),
            registers: BTreeMap::new(),
            sum_merge: config.bugs.has(SUM_MERGE.name),
            forgets_removals: config.bugs.has(FORGETS_REMOVALS.name),
            no_tiebreak: config.bugs.has(NO_TIEBREAK.name),
        }
    }

    /// Merges an update. Returns the updates that nobody needs any more, perhaps this one.
    pub(super) fn merge(&mut self, dot: Dot, key: &Value, update: &Update) -> Vec<Dot> {
        match update {
            Update::Count(sum) => self.merge_count(dot, key, *sum).into_iter().collect::<Vec<_>>(),
            Update::Add(_) if self.tombstones.contains(&dot) => vec![dot],
            Update::Add(element) => {
                let set = self.sets.entry(key.clone()).or_default();
                set.entry(element.clone()).or_default().insert(dot);
                Vec::new()
            }
            Update::Remove(element, additions) => {
                let set = self.sets.entry(key.clone()).or_default();
                let left = set.entry(element.clone()).or_default();
                left.retain(|addition| !additions.contains(addition));
                if left.is_empty() {
                    set.remove(element);
                }
                self.tombstones
                    .extend(additions.iter().copied().filter(|_| !self.forgets_removals));
                additions.clone()
            }
            Update::Write(time, value) => {
                self.merge_write(dot, key, (*time, value)).into_iter().collect::<Vec<_>>()
            }
        }
    }

    fn merge_count(&mut self, (replica, number): Dot, key: &Value, sum: i64) -> Option<Dot> {
        let known = self.counters.entry(key.clone()).or_default().entry(replica).or_default();
        if number == known.0 {
            known.1 = known.1.saturating_add(if self.sum_merge { sum } else { 0 });
            return None;
        }
        let older = number.min(known.0);
        *known = (number, sum).max(*known);
        Some((replica, older))
    }

    fn merge_write(
        &mut self,
        dot: Dot,
        key: &Value,
        (time, value): (Nanos, &Value),
    ) -> Option<Dot> {
        let time = if self.no_tiebreak { Nanos::from_secs(time.as_millis() / 1_000) } else { time };
        let known = self.registers.entry(key.clone()).or_insert((time, dot, value.clone()));
        let wins_tie =
            if self.no_tiebreak { dot.0 == known.1.0 && dot > known.1 } else { dot > known.1 };
        if time > known.0 || time == known.0 && wins_tie {
            return Some(std::mem::replace(known, (time, dot, value.clone())).1);
        }
        (dot != known.1).then_some(dot)
    }

    /// Sum of a replica's own changes of a counter.
    pub(super) fn own_sum(&self, key: &Value, replica: u64) -> i64 {
        self.counters.get(key).and_then(|sums| sums.get(&replica)).map_or(0, |(_, sum)| *sum)
    }

    pub(super) fn count(&self, key: &Value) -> Value {
        let sums = self.counters.get(key).into_iter().flat_map(BTreeMap::values);
        Value::Int(sums.fold(0, |all, (_, sum)| all.wrapping_add(*sum)))
    }

    pub(super) fn additions(&self, key: &Value, element: &Value) -> Vec<Dot> {
        self.sets.get(key).and_then(|set| set.get(element)).into_iter().flatten().copied().collect()
    }

    pub(super) fn elements(&self, key: &Value) -> Value {
        Value::List(self.sets.get(key).into_iter().flat_map(BTreeMap::keys).cloned().collect())
    }

    pub(super) fn register(&self, key: &Value) -> Value {
        self.registers.get(key).map(|(.., value)| value.clone()).unwrap_or_default()
    }
}
