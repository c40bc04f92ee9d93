//! Commits that a list of the group's offsets must show.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::{Outcome, Value};

use crate::final_polls::messages;

/// Commits that may be in force. A broker may let a commit replace a higher one.
#[derive(Clone, Debug, Default)]
pub(super) struct Commits {
    /// Number of commits that have ended, which serves as a clock.
    ended: u64,
    /// For each thread, the time at which its last commit began.
    begun: BTreeMap<u32, u64>,
    /// For each partition, offset and end of the acknowledged commits that no other one follows.
    acknowledged: BTreeMap<i64, Vec<(i64, u64)>>,
    /// For each partition, the lowest commit of unknown outcome.
    unsure: BTreeMap<i64, i64>,
}

fn offsets(list: &Value) -> impl Iterator<Item = (i64, i64)> {
    messages(list).filter_map(|(partition, offset)| match offset {
        Value::Int(offset) => Some((partition, *offset)),
        _ => None,
    })
}

impl Commits {
    pub(super) fn begin(&mut self, thread: u32) {
        self.begun.insert(thread, self.ended);
    }

    pub(super) fn end(&mut self, thread: u32, committed: &Value, outcome: &Outcome) {
        self.ended += 1;
        let begun = self.begun.remove(&thread).unwrap_or(0);
        for (partition, offset) in offsets(committed) {
            match outcome {
                Outcome::Ok(_) => {
                    let commits = self.acknowledged.entry(partition).or_default();
                    commits.retain(|(_, end)| *end > begun);
                    commits.push((offset, self.ended));
                }
                Outcome::Info(_) => {
                    let lowest = self.unsure.entry(partition).or_insert(offset);
                    *lowest = offset.min(*lowest);
                }
                Outcome::Fail(_) => {}
            }
        }
    }

    /// Partitions in which the result of a `committed` lacks such a commit.
    pub(super) fn lacking(&self, listed: &Value) -> BTreeSet<i64> {
        let listed: BTreeMap<i64, i64> = offsets(listed).collect();
        let lacks = |(partition, commits): &(&i64, &Vec<(i64, u64)>)| {
            let possible =
                commits.iter().map(|(offset, _)| offset).chain(self.unsure.get(partition));
            listed.get(partition) < possible.min()
        };
        self.acknowledged.iter().filter(lacks).map(|(partition, _)| *partition).collect()
    }
}
