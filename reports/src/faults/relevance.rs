//! Selects the faults that matter for a violation.
//!
//! If the simulator tried the run without its faults, these results decide. Otherwise a fault
//! matters if it was in force while the violation came about, for more than a moment. Those during
//! the operations of the counterexample come first, and bystanders and mild ones last.
//!
//! A *bystander* erases nothing, touches no node of the counterexample, and ended before an
//! operation that still fits the legal order. A *mild* fault is a slow disk, or a packet fault that
//! cannot stall a link.

use tribunal_history::anomalies::{LOST_ELEMENT, LOST_WRITE};
use tribunal_history::extent::culprit;
use tribunal_history::{
    DiskFault, EventKindName, FaultFamily, FaultKind, Finding, History, LinkFault, Nanos, NodeId,
    Removed, Trial, Witness,
};

use crate::faults::sides;
use crate::faults::view::FaultView;
use crate::released::unsynced::Unsynced;
use crate::violation::answer::Answer;
use crate::violation::counterexample::OPERATIONS_MAX;

/// A fault that began so shortly before the violation is not its cause, unless it acts at once.
const MOMENT: Nanos = Nanos::from_millis(10);
/// Time before a violation without operations in which faults count.
const LOOK_BACK: Nanos = Nanos::from_secs(1);

/// Reason for selecting the faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Evidence {
    /// Without each of them, the simulated violation goes away.
    Needed,
    /// The simulated violation stays without any fault.
    NoneNeeded,
    /// They were in force while the violation came about.
    Time,
}

/// Faults that matter for a violation, the most likely cause first.
pub(crate) struct RelevantFaults<'a, 'b> {
    pub(crate) faults: Vec<&'a FaultView<'b>>,
    pub(crate) evidence: Evidence,
    /// Number of the first faults that are suspects.
    suspected: usize,
}

impl<'a, 'b> RelevantFaults<'a, 'b> {
    /// Faults that a story may tell: a mild one only after an experiment, and a bystander also
    /// if there is no other.
    pub(crate) fn suspects(&self) -> impl Iterator<Item = &'a FaultView<'b>> {
        self.faults.iter().copied().take(self.suspected)
    }

    /// Faults that may be responsible for a violation at `at` whose first case was at `onset`, in
    /// order of time: the suspects, those around earlier cases, and all that erased state. Empty if
    /// experiments have decided.
    pub(crate) fn possible_causes<'c, 'd>(
        &self,
        trial: &Trial,
        all: &'c [FaultView<'d>],
        (onset, at): (Option<Nanos>, Nanos),
    ) -> Vec<&'c FaultView<'d>> {
        let is_possible = |fault: &&FaultView<'_>| {
            let id = fault.record.planned.id;
            let is_near = match self.faults.iter().position(|it| it.record.planned.id == id) {
                Some(rank) => rank < self.suspected,
                None => !is_mild(fault) && onset.is_some_and(|it| acts_within(fault, (it, at))),
            };
            self.evidence == Evidence::Time
                && trial.removals.iter().all(|it| it.removed != Removed::Fault(id))
                && acts_within(fault, (Nanos::ZERO, at))
                && (is_near || erases(fault))
        };
        let mut possible: Vec<_> = all.iter().filter(is_possible).collect();
        possible.sort_by_key(|it| it.began);
        possible
    }
}

/// Whether the fault only disturbs packets or slows a disk, which often lasts for a whole run.
pub(crate) fn is_mild(fault: &FaultView<'_>) -> bool {
    match fault.record.resolved.as_ref().map(|it| it.kind) {
        Some(FaultKind::Link(LinkFault::Packet(packets))) => !packets.may_stall(),
        Some(FaultKind::Disk(DiskFault::Slow { .. })) => true,
        _ => false,
    }
}

/// Whether the fault takes memory or files from a node, which shows only after the fault.
pub(crate) fn erases(fault: &FaultView<'_>) -> bool {
    matches!(fault.family, FaultFamily::Kill | FaultFamily::Power | FaultFamily::DiskLoss)
}

/// Selects the faults for a violation at the time `at` that shows on `nodes`.
pub(crate) fn relevant_faults<'a, 'b>(
    (trial, history): (&Trial, &History),
    (finding, at): (&Finding, Option<Nanos>),
    nodes: &[NodeId],
    faults: &'a [FaultView<'b>],
) -> RelevantFaults<'a, 'b> {
    let stays_without = |removed| {
        trial.removals.iter().find(|it| it.removed == removed).map(|it| it.violation_stays)
    };
    if stays_without(Removed::AllFaults) == Some(true) {
        return RelevantFaults { faults: Vec::new(), evidence: Evidence::NoneNeeded, suspected: 0 };
    }
    let stays = |fault: &FaultView<'_>| stays_without(Removed::Fault(fault.record.planned.id));
    let interval = at.map(|at| {
        (hidden_beginning(finding, history).unwrap_or(at).min(beginning(finding, at)), at)
    });
    // An operation that failed and still had an effect went wrong long before a read shows it.
    let failed = finding.witness.iter().flat_map(|it| &it.operations);
    let failed = failed.filter(|it| it.outcome == EventKindName::Fail).map(|it| it.invoked).min();
    let precedes_failure = |fault: &FaultView<'_>| {
        failed.is_some_and(|at| acts_within(fault, (at.since(LOOK_BACK), at)))
    };
    let is_timely = |fault: &FaultView<'_>| {
        interval.is_some_and(|it| acts_within(fault, it)) || precedes_failure(fault)
    };
    let mut chosen: Vec<_> = faults.iter().filter(|it| stays(it) == Some(false)).collect();
    let evidence = if chosen.is_empty() { Evidence::Time } else { Evidence::Needed };
    if chosen.is_empty() {
        chosen =
            faults.iter().filter(|it| stays(it).is_none() && is_timely(it)).collect::<Vec<_>>();
    }
    let touches = |fault: &FaultView<'_>, nodes: &[NodeId]| {
        let stance = |node| {
            sides::stance(fault.record.resolved.as_ref()?, node, trial.plan.nodes, &fault.quorums)
        };
        nodes.iter().any(|node| stance(*node).is_some())
    };
    let is_met = |fault: &FaultView<'_>| {
        !operations_during(fault, finding).is_empty() || precedes_failure(fault)
    };
    let operations = finding.witness.iter().flat_map(|it| &it.operations).take(OPERATIONS_MAX);
    let involved: Vec<NodeId> =
        operations.flat_map(|it| [it.node, Answer::of(it, history).node]).flatten().collect();
    let still_right = finding.witness.as_ref().and_then(last_right_answer);
    let is_bystander = |fault: &FaultView<'_>| {
        evidence == Evidence::Time
            && !erases(fault)
            && !touches(fault, &involved)
            && fault.ended.is_some_and(|ended| Some(ended) < still_right)
    };
    // A change is lost because of what happened to its node, however late a read shows that.
    let is_loss = [LOST_WRITE, LOST_ELEMENT].contains(&finding.anomaly.as_str());
    let change = finding.witness.as_ref().and_then(|it| it.operations.first()).filter(|_| is_loss);
    let meets_change = |fault: &FaultView<'_>| {
        change.is_some_and(|it| fault.acts_during(it) && touches(fault, it.node.as_slice()))
    };
    chosen.sort_by_cached_key(|it| {
        let class = (is_timely(it), !is_mild(it), !is_bystander(it));
        // A power cut that discarded nothing has still ended a process.
        let may_discard = Unsynced::of(it.record) != Unsynced::Nothing;
        std::cmp::Reverse((
            class,
            may_discard,
            meets_change(it),
            is_met(it),
            touches(it, nodes),
            it.began,
        ))
    });
    let is_suspect = |it: &FaultView<'_>| {
        evidence == Evidence::Needed
            || (!is_mild(it) && is_bystander(it) == is_bystander(chosen[0]))
    };
    let suspected = chosen.iter().take_while(|it| is_suspect(it)).count();
    RelevantFaults { faults: chosen, evidence, suspected }
}

/// Beginning of the last operation that fits the legal order and ended before the wrong one began.
fn last_right_answer(witness: &Witness) -> Option<Nanos> {
    let wrong = witness.operations[culprit(witness)?].invoked;
    let legal =
        witness.order.iter().filter_map(|it| witness.operations.get(usize::from(it.operation)));
    legal.filter(|it| it.completed.is_some_and(|end| end < wrong)).map(|it| it.invoked).max()
}

/// Time from which a violation came about: the first invocation of its counterexample.
pub(crate) fn beginning(finding: &Finding, at: Nanos) -> Nanos {
    let operations = finding.witness.iter().flat_map(|witness| &witness.operations);
    operations.map(|it| it.invoked).min().unwrap_or(at.since(LOOK_BACK)).min(at)
}

/// Time of the first operation on the key of a counterexample that does not show all of its
/// operations. A wrong sum, for example, depends on every add.
fn hidden_beginning(finding: &Finding, history: &History) -> Option<Nanos> {
    let witness = finding.witness.as_ref().filter(|it| it.core > it.operations.len() as u64)?;
    let key = history.numbered(witness.operations.first()?.index)?.key;
    history.events().iter().find(|event| event.key == key).map(|event| event.time)
}

/// Names of the counterexample's operations during which a fault was in force.
pub(crate) fn operations_during(fault: &FaultView<'_>, finding: &Finding) -> Vec<String> {
    let operations = finding.witness.iter().flat_map(|it| &it.operations).take(OPERATIONS_MAX);
    operations
        .enumerate()
        .filter(|it| fault.acts_during(it.1))
        .map(|it| Witness::name(it.0))
        .collect()
}

fn acts_within(fault: &FaultView<'_>, (from, to): (Nanos, Nanos)) -> bool {
    let Some(began) = fault.began.filter(|began| fault.acts_at(*began)) else { return false };
    let is_old_enough = began + if fault.acts_at_once { Nanos::ZERO } else { MOMENT } <= to;
    (fault.record.effective != Some(false) || fault.record.has_acted())
        && is_old_enough
        && fault.ended.is_none_or(|ended| ended >= from)
}
