//! Extent of a violation over the whole run and all keys.
//!
//! Checkers stop at a counterexample. This module counts the operations that show the same symptom.
//! Reports tell the result, and it decides whether a known finding covers the violation.

mod answers;
mod elements;
mod ending;
mod outages;
mod stale_reads;
mod texts;

pub use ending::Ending;
pub use stale_reads::staleness;
pub use texts::{read_out_of_order, read_with_gap, without_repeated_appends};

use std::collections::BTreeSet;

use crate::anomalies::{Anomaly, LOST_WRITE, Sign};
use crate::{Call, Finding, History, Nanos, NodeId, Phase, Record, Trial, Witness};

/// Largest number of events in a history whose symptoms are counted.
const EVENTS_MAX: usize = 400_000;
/// Largest number of elements in all its results together.
const ELEMENTS_MAX: usize = 20_000_000;

/// Whether a violation ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Course {
    /// Each affected node was seen to work correctly afterwards.
    Passing,
    /// The symptom was still there at the end of the run.
    Lasting,
    /// The record shows neither.
    NotKnown,
}

/// Kind of the things that an [`Extent`] counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Symptom {
    /// Answers that lack a change which was acknowledged up to this long before they began.
    Stale(Nanos),
    /// Acknowledged elements that the last reads lack.
    Lost,
    /// Elements that were put in once and came out more often.
    Duplicated,
    /// Ids that had been given before.
    ReusedId,
    /// Grants of a lock whose token is not above an earlier one.
    OldToken,
    /// Reads of a bank with another total than the first read.
    WrongTotal,
    /// This number of exits that the harness did not cause.
    Exits(u64),
    /// Operations of nodes that did not serve after the last heal.
    Unserved,
    /// Only the counterexample is known.
    NotCounted,
}

/// Reach of a violation.
#[derive(Clone, Debug)]
pub struct Extent {
    /// Number of operations with the symptom; `None` if it cannot be counted in operations.
    pub operations: Option<u64>,
    /// Nodes that answered them, or on which the violation showed, in order.
    pub nodes: Vec<NodeId>,
    /// Time of the first case.
    pub from: Option<Nanos>,
    /// Time of the last case.
    pub until: Option<Nanos>,
    /// Whether the violation ended.
    pub course: Course,
    /// Kind of the counted things.
    pub symptom: Symptom,
    /// The counted operations, each with the node that answered it.
    pub cases: Vec<Call>,
}

/// Operations of a run, each with the node that answered it.
struct Calls<'a> {
    all: Vec<Call>,
    history: &'a History,
    final_reads: Option<Nanos>,
}

/// Measures a violation of this run. O(n log n) in the operations and the elements of results.
pub fn extent(trial: &Trial, record: &Record, violation: &Finding) -> Extent {
    let anomaly = Anomaly::of(&violation.anomaly);
    let counted = match anomaly.sign {
        Sign::Exit => outages::exits(record),
        Sign::Unserved => Calls::of(trial, &record.history)
            .and_then(|calls| outages::unserved(trial, &calls, &trial.named_nodes(violation))),
        _ => of_data(trial, &record.history, violation),
    };
    counted.unwrap_or_else(|| {
        let last = violation.witness.as_ref().and_then(|it| it.operations.get(culprit(it)?));
        let mut nodes = BTreeSet::from_iter(trial.named_nodes(violation));
        nodes.extend(last.and_then(|it| it.answering_node(&record.history)));
        Extent {
            operations: None,
            nodes: nodes.into_iter().collect(),
            from: violation.at,
            until: violation.at,
            course: match anomaly.is_about_the_end {
                true => Course::Lasting,
                false => Course::NotKnown,
            },
            symptom: Symptom::NotCounted,
            cases: Vec::new(),
        }
    })
}

/// The first symptom that an operation of the counterexample has. Others may be another bug's.
fn of_data(trial: &Trial, history: &History, violation: &Finding) -> Option<Extent> {
    let witness = violation.witness.as_ref().filter(|_| !history.has_own_object())?;
    let calls = Calls::of(trial, history)?;
    let sign = Anomaly::of(&violation.anomaly).sign;
    let measures: &[fn(&Calls<'_>) -> Option<Extent>] = match sign {
        // A read can also be stale against another read, which the measure does not see.
        Sign::StaleAnswer => match answers::stale(&calls) {
            None => &[elements::lost],
            stale => return stale,
        },
        Sign::WrongTotal => &[answers::wrong_totals],
        Sign::ReusedId => &[answers::reused_ids],
        Sign::OldToken => &[answers::old_tokens],
        Sign::Duplicate => return elements::duplicated(&calls),
        _ if violation.property().forbids_staleness => &[elements::lost, answers::stale],
        _ => &[elements::lost],
    };
    let mut extents = measures.iter().filter_map(|measure| measure(&calls));
    let mut extent = extents.find(|extent| extent.case_in(witness).is_some())?;
    // No delay explains a write that the engine found on no node.
    if violation.anomaly == LOST_WRITE && extent.cases.iter().any(|it| calls.is_final(it)) {
        extent.course = Course::Lasting;
    }
    Some(extent)
}

/// Position of the operation that fits no order, or else of the one that ended last.
pub fn culprit(witness: &Witness) -> Option<usize> {
    let refused = witness.refused.first().map(|(position, _)| usize::from(*position));
    let all = 0..witness.operations.len();
    let refused = refused.filter(|it| all.contains(it));
    refused.or_else(|| all.max_by_key(|it| witness.operations[*it].completed))
}

fn ended(call: &Call) -> Nanos {
    call.completed_at.unwrap_or(call.invoked_at)
}

impl Extent {
    /// `None` without cases.
    fn of(symptom: Symptom, mut cases: Vec<Call>, course: Course) -> Option<Extent> {
        cases.sort_by_key(|call| call.invoked);
        cases.dedup();
        let nodes: BTreeSet<NodeId> = cases.iter().filter_map(|call| call.node).collect();
        Some(Extent {
            operations: Some(cases.len() as u64),
            nodes: nodes.into_iter().collect(),
            from: Some(cases.iter().map(ended).min()?),
            until: cases.iter().map(ended).max(),
            course,
            symptom,
            cases,
        })
    }

    /// A counted operation of the counterexample, with its position there; the culprit if possible.
    pub fn case_in(&self, witness: &Witness) -> Option<(usize, &Call)> {
        culprit(witness).into_iter().chain(0..witness.operations.len()).find_map(|position| {
            let shown = &witness.operations[position];
            let is_it = |it: &&Call| (it.process, it.invoked_at) == (shown.process, shown.invoked);
            Some((position, self.cases.iter().find(is_it)?))
        })
    }
}

impl<'a> Calls<'a> {
    /// `None` if the history is too large.
    fn of(trial: &Trial, history: &'a History) -> Option<Calls<'a>> {
        let lists = history.events().iter().filter_map(|it| history.values().list(it.value));
        if history.len() > EVENTS_MAX || lists.map(<[_]>::len).sum::<usize>() > ELEMENTS_MAX {
            return None;
        }
        Some(Calls::of_any_size(trial, history))
    }

    fn of_any_size(trial: &Trial, history: &'a History) -> Calls<'a> {
        let mut all = history.calls();
        for call in all.iter_mut().filter(|call| call.result().is_some()) {
            call.node = history.answered_by(call.completed).or(call.node);
        }
        let began = |phase| Some(trial.phases.iter().find(|span| span.phase == phase)?.began);
        // A workload without keys makes its last reads during the recovery.
        let final_reads = match (began(Phase::FinalReads), all.last()) {
            (Some(at), Some(last)) if last.invoked_at < at => began(Phase::Recovery),
            (at, _) => at,
        };
        Calls { all, history, final_reads }
    }

    fn is_final(&self, call: &Call) -> bool {
        self.history.is_marked_final(call.invoked)
            || self.final_reads.is_some_and(|began| began <= call.invoked_at)
    }
}
