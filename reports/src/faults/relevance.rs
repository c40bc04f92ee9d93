//! Selects the faults that matter for a violation.
//!
//! If the simulator tried the run without its faults, these results decide. Otherwise a fault
//! matters if it was in force while the violation came about, for more than a moment. Those during
//! the operations of the counterexample come first, and mild ones last.

use tribunal_history::{
    DiskFault, FaultFamily, FaultKind, Finding, History, LinkFault, Nanos, NodeId, Removed, Trial,
    Witness,
};

use crate::faults::sides;
use crate::faults::view::FaultView;
use crate::released::unsynced::Unsynced;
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
}

impl<'a, 'b> RelevantFaults<'a, 'b> {
    /// Faults that a headline may name: a mild one only after an experiment.
    pub(crate) fn suspects(&self) -> impl Iterator<Item = &'a FaultView<'b>> {
        self.faults.iter().copied().filter(|it| self.evidence == Evidence::Needed || !is_mild(it))
    }
}

/// Whether the fault only disturbs packets or slows a disk, which often lasts for a whole run, or
/// is a power cut that discarded nothing.
pub(crate) fn is_mild(fault: &FaultView<'_>) -> bool {
    match fault.record.resolved.as_ref().map(|it| it.kind) {
        Some(FaultKind::Link(LinkFault::Packet(packets))) => !packets.may_stall(),
        Some(FaultKind::Disk(DiskFault::Slow { .. })) => true,
        _ => Unsynced::of(fault.record) == Unsynced::Nothing,
    }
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
        return RelevantFaults { faults: Vec::new(), evidence: Evidence::NoneNeeded };
    }
    let stays = |fault: &FaultView<'_>| stays_without(Removed::Fault(fault.record.planned.id));
    let interval = at.map(|at| {
        (hidden_beginning(finding, history).unwrap_or(at).min(beginning(finding, at)), at)
    });
    let is_timely = |fault: &FaultView<'_>| interval.is_some_and(|it| acts_within(fault, it));
    let mut chosen: Vec<_> = faults.iter().filter(|it| stays(it) == Some(false)).collect();
    let evidence = if chosen.is_empty() { Evidence::Time } else { Evidence::Needed };
    if chosen.is_empty() {
        chosen =
            faults.iter().filter(|it| stays(it).is_none() && is_timely(it)).collect::<Vec<_>>();
    }
    let touches = |fault: &FaultView<'_>| {
        let stance = |node| {
            sides::stance(fault.record.resolved.as_ref()?, node, trial.plan.nodes, &fault.quorums)
        };
        nodes.iter().any(|node| stance(*node).is_some())
    };
    let is_met = |fault: &FaultView<'_>| !operations_during(fault, finding).is_empty();
    chosen.sort_by_cached_key(|it| {
        std::cmp::Reverse((is_timely(it), !is_mild(it), is_met(it), touches(it), it.began))
    });
    RelevantFaults { faults: chosen, evidence }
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
    let acts_at_once = matches!(fault.family, FaultFamily::Clock | FaultFamily::Disk);
    let is_old_enough = began + if acts_at_once { Nanos::ZERO } else { MOMENT } <= to;
    fault.record.effective != Some(false)
        && is_old_enough
        && fault.ended.is_none_or(|ended| ended >= from)
}
