//! Share of the operations that ended `ok`, and the errors of the others.

use std::collections::BTreeMap;

use tribunal_history::{Call, EventKind, FaultFamily, History, Nanos, Record, Trial};

use super::ranking;
use crate::faults::view::fault_views;
use crate::text::{counted, seconds, thousands};

/// Counts of the graded operations.
#[derive(Debug, Default)]
pub(super) struct Availability {
    /// Operations that ended `ok`, and all.
    pub(super) all: (u64, u64),
    /// The same for the operations that overlap a partition.
    pub(super) partitioned: (u64, u64),
    /// Start of the first operation that did not end `ok`.
    first: Option<Nanos>,
    /// Such operations by function, by node and by error.
    others: [BTreeMap<String, u64>; 3],
}

impl Availability {
    pub(super) fn new(trial: &Trial, record: &Record, calls: &[Call]) -> Availability {
        let (history, mut counts) = (&record.history, Availability::default());
        let mut cuts = fault_views(trial, record);
        cuts.retain(|fault| fault.family == FaultFamily::Partition);
        let errors = errors(history);
        for call in calls {
            let ok = u64::from(call.result().is_some());
            counts.all = (counts.all.0 + ok, counts.all.1 + 1);
            let is_partitioned = cuts.iter().any(|cut| {
                let first = cut.began.unwrap_or_default().max(call.invoked_at);
                cut.acts_at(first) && call.completed_at.is_none_or(|end| first <= end)
            });
            if is_partitioned {
                counts.partitioned = (counts.partitioned.0 + ok, counts.partitioned.1 + 1);
            }
            if ok == 0 {
                counts.first.get_or_insert(call.invoked_at);
                let names = [
                    history.function_name(call.function).to_owned(),
                    call.node.map_or("no node".to_owned(), |node| node.to_string()),
                    format!("“{}”", errors[call.invoked as usize]),
                ];
                for (table, name) in counts.others.iter_mut().zip(names) {
                    *table.entry(name).or_default() += 1;
                }
            }
        }
        counts
    }

    pub(super) fn explanation(&self) -> Vec<String> {
        let Some(first) = self.first else { return Vec::new() };
        let mut sentences = vec![format!(
            "{} did not end ok, {} during a partition; the first began at {}.",
            counted(self.all.1 - self.all.0, "operation", "operations"),
            thousands(self.partitioned.1 - self.partitioned.0),
            seconds(first),
        )];
        for (name, table) in ["operation", "node", "error"].iter().zip(&self.others) {
            let counts = table.iter().map(|(name, count)| (name.clone(), *count));
            sentences.push(format!("By {name}: {}.", ranking(counts.collect::<Vec<_>>())));
        }
        sentences
    }
}

/// Error of each operation, at the position of its invocation; in the node's words if it gave any.
fn errors(history: &History) -> Vec<&str> {
    let (mut errors, mut open) = (vec!["no answer"; history.len()], BTreeMap::new());
    for (position, event) in history.events().iter().enumerate() {
        if event.kind == EventKind::Invoke {
            open.insert(event.process, position);
        } else if let Some(invoked) = open.remove(&event.process) {
            let own = history.values().text(history.error_text(position as u32));
            errors[invoked] = own.or(history.error(event)).unwrap_or("failed");
        }
    }
    errors
}
