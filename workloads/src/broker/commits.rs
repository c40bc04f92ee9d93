//! Commits that the final list of a group's offsets must show.

use std::collections::BTreeMap;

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

    /// Whether the result of a `committed` shows such a commit in each partition that has one.
    pub(super) fn are_in(&self, listed: &Value) -> bool {
        let listed: BTreeMap<i64, i64> = offsets(listed).collect();
        self.acknowledged.iter().all(|(partition, commits)| {
            let possible =
                commits.iter().map(|(offset, _)| offset).chain(self.unsure.get(partition));
            listed.get(partition) >= possible.min()
        })
    }
}
