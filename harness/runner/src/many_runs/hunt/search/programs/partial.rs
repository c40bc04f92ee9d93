//! Runs whose nodes and links fail only in part, which a failure detector may not notice.

use tribunal_history::{PlannedKind, Seed};
use tribunal_nemesis::draw_slowness;

use crate::many_runs::hunt::search::{Candidate, Search};

/// Number of runs before the first such run. Whole outages find most bugs sooner.
const WHOLE_RUNS: u64 = 32;
/// One in this number of the later new runs has partial faults.
const ONE_IN: u64 = 8;

/// In some runs, turns the pauses into slowdowns, and limits the faults of links to one port. The
/// families stay, so the run's level of the claim still covers them.
pub(in crate::many_runs::hunt::search) fn with_partial_faults(
    search: &Search,
    number: u64,
    mut candidate: Candidate,
) -> Candidate {
    let mut random = Seed(candidate.seed).child("partial faults").random();
    let is_free = search.given.nemesis.is_none() && !candidate.is_varied;
    if !is_free || number < WHOLE_RUNS || !random.chance(1, ONE_IN) {
        return candidate;
    }
    let ports = search.usual.system.fault_names(&search.usual.plan).ports;
    let port = random.pick(&ports).filter(|_| ports.len() > 1);
    let can_slow = search.usual.lack_for_slowness().is_none();
    for fault in candidate.steps.0.iter_mut().map(|step| &mut step.fault) {
        if fault.suits_port() {
            fault.port = port.cloned();
        } else if can_slow && fault.kind() == PlannedKind::Pause && fault.process.is_none() {
            fault.effect = draw_slowness(&mut random);
        }
    }
    candidate
}
