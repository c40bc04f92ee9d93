//! Versions of the rows, and the reads that did not find a key.

use std::collections::HashMap;

use foldhash::fast::FixedState;
use tribunal_history::{Value, ValueId, Values};

use super::given::NO_PREDICATE;
use super::predicate::Predicate;
use crate::isolation::decide::{Meter, Obstacle};
use crate::isolation::groups::{Groups, NONE};
use crate::isolation::transactions::{Ending, Origin, Step};

/// Number of versions of a key up to which testing them all is faster than a look-up.
const FEW_VERSIONS: usize = 4;

/// Read that did not find a key, or a delete with unknown outcome that may not have found it. Such
/// a delete has two steps, a read and then a write, of which at most one happened.
pub(super) struct Absence {
    /// Position among the derived steps.
    pub step: u32,
    pub predicate: u32,
    /// Value that it saw, if there is only one candidate.
    pub certain: Option<ValueId>,
}

/// Last write to a key of a transaction that did not fail.
pub(super) struct Version {
    pub txn: u32,
    pub key: u32,
    pub value: ValueId,
    /// `None` for a delete.
    row: Option<Value>,
    /// Whether it is a delete that may have found no row, and then wrote nothing.
    pub is_unsure: bool,
}

/// Versions of all keys, and the predicates that test them.
pub(super) struct Rows {
    /// In the order of their transactions.
    pub versions: Vec<Version>,
    pub of_key: Groups,
    predicates: Vec<Predicate>,
}

fn row_of(write: Step, values: &Values) -> Option<Value> {
    (write.origin != Origin::Delete).then(|| values.get(write.value))
}

impl Rows {
    pub(super) fn of(
        steps: &[Step],
        keys: usize,
        predicates: Vec<Predicate>,
        values: &Values,
    ) -> Rows {
        let (mut versions, mut newest) = (Vec::<Version>::new(), vec![NONE; keys]);
        let mut is_unsure = false;
        for &step @ Step { txn, key, value, .. } in steps {
            if step.is_write && step.ending != Ending::Fail {
                let version = Version { txn, key, value, row: row_of(step, values), is_unsure };
                match versions.get_mut(newest[key as usize] as usize) {
                    Some(earlier) if earlier.txn == txn => *earlier = version,
                    _ => {
                        newest[key as usize] = versions.len() as u32;
                        versions.push(version);
                    }
                }
            }
            is_unsure = !step.is_write && step.ending == Ending::Info;
        }
        let pairs: Vec<(u32, u32)> = versions.iter().map(|it| it.key).zip(0..).collect();
        Rows { versions, of_key: Groups::of(keys, &pairs), predicates }
    }

    pub(super) fn version(&self, version: u32) -> &Version {
        &self.versions[version as usize]
    }

    /// Value of a version, and nil for the initial state.
    pub(super) fn value(&self, version: u32) -> ValueId {
        self.versions.get(version as usize).map_or(ValueId::NIL, |it| it.value)
    }

    /// Version of a key that a transaction wrote.
    pub(super) fn written_by(&self, txn: u32, key: u32) -> Option<u32> {
        let versions = self.of_key.get(key);
        versions.binary_search_by_key(&txn, |it| self.version(*it).txn).ok().map(|at| versions[at])
    }

    /// Whether a predicate finds no row in a version, or in the initial state.
    pub(super) fn hides(&self, version: u32, predicate: u32) -> bool {
        self.misses(self.versions.get(version as usize).and_then(|it| it.row.as_ref()), predicate)
    }

    fn misses(&self, row: Option<&Value>, predicate: u32) -> bool {
        row.is_none_or(|row| !self.predicates[predicate as usize].accepts(row))
    }

    /// Absences that say something: not every version explains them. `predicates` has that of each
    /// step. A read of nil becomes a plain one if nobody deletes its key.
    pub(super) fn absences(
        &self,
        steps: &mut [Step],
        predicates: &[u32],
        values: &Values,
        meter: &Meter<'_>,
    ) -> Result<Vec<Absence>, Obstacle> {
        // A delete that its transaction wrote over is no version, but explains its own reads.
        let mut is_deleted = vec![false; self.of_key.len()];
        for step in steps.iter().filter(|step| step.origin == Origin::Delete) {
            is_deleted[step.key as usize] = true;
        }
        let mut last_writes: Vec<Option<Step>> = vec![None; self.of_key.len()];
        let (mut absences, mut counts) = (Vec::new(), HashMap::<_, _, FixedState>::default());
        for (number, (step, &predicate)) in (0..).zip(steps.iter_mut().zip(predicates)) {
            let Step { txn, key, .. } = *step;
            if step.is_write {
                last_writes[key as usize] = Some(*step);
            }
            if step.origin != Origin::Absence {
                continue;
            }
            if predicate == NO_PREDICATE && !is_deleted[key as usize] {
                step.origin = Origin::Item;
                continue;
            }
            let (versions, mut work) = (self.of_key.get(key), 1);
            let mut count = || {
                work += versions.len() as u64;
                versions.iter().filter(|it| self.hides(**it, predicate)).count()
            };
            let hiding = match versions.len() {
                ..=FEW_VERSIONS => count(),
                _ => *counts.entry((key, predicate)).or_insert_with(count),
            };
            meter.pass(work)?;
            let own_hides =
                || self.written_by(txn, key).is_some_and(|it| self.hides(it, predicate));
            let certain = match last_writes[key as usize].filter(|write| write.txn == txn) {
                Some(own) if self.misses(row_of(own, values).as_ref(), predicate) => {
                    Some(own.value)
                }
                None if hiding == versions.len() => continue,
                _ if step.ending == Ending::Info => None,
                _ => (hiding == 0 || hiding == 1 && own_hides()).then_some(ValueId::NIL),
            };
            absences.push(Absence { step: number, predicate, certain });
        }
        Ok(absences)
    }
}
