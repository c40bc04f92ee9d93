//! Deletes with unknown outcome. If its transaction committed, such a delete either removed a row,
//! and is a write, or found none, and is a read.

use std::collections::{BTreeMap, BTreeSet};

use crate::isolation::transactions::{Ending, Step};

/// Leaves at most one of the two steps of each delete. `deletes` has the positions of their reads,
/// which have the chosen values, or are `None` while the choice is open. O(steps × log steps).
pub(super) fn settle_deletes(steps: &mut [Option<Step>], deletes: &[usize]) {
    if deletes.is_empty() {
        return;
    }
    let all = || steps.iter().flatten();
    let crashed_writes = all().filter(|it| it.is_write && it.ending == Ending::Info);
    let writers: BTreeMap<_, _> = crashed_writes.map(|it| ((it.key, it.value), it.txn)).collect();
    // The reads of a crashed transaction count once a read that counts has seen one of its writes.
    let mut waiting: BTreeMap<u32, Vec<Step>> = BTreeMap::new();
    for read in deletes.iter().filter_map(|at| steps[*at]) {
        waiting.entry(read.txn).or_default().push(read);
    }
    let mut reads: Vec<Step> =
        all().filter(|it| !it.is_write && it.ending == Ending::Ok).copied().collect();
    let mut seen = BTreeSet::new();
    while let Some(Step { key, value, .. }) = reads.pop() {
        if let Some(writer) = writers.get(&(key, value)) {
            seen.insert(value);
            reads.extend(waiting.remove(writer).unwrap_or_default());
        }
    }
    for &at in deletes {
        steps[at + 1] = steps[at + 1].filter(|write| seen.contains(&write.value));
        let counts = |read: &Step| steps[at + 1].is_none() && !waiting.contains_key(&read.txn);
        steps[at] = steps[at].filter(counts).map(|read| Step { ending: Ending::Ok, ..read });
    }
}
