//! Numbers of the faults that remain.
//!
//! A fault's number seeds its random choices, so the renumbered plan must be tested too. If it
//! loses the failure, or no time is left for the test, the old numbers stay.

use std::collections::BTreeMap;

use tribunal_history::{At, FaultId, FaultSpec, Place, RunPlan};

use crate::one_run::plan::fix_faults;

/// The plan with its faults numbered from 1. A fault's number seeds its random choices, so this is
/// a new candidate, which may not fail.
pub(super) fn renumbered(plan: &RunPlan) -> RunPlan {
    let mut faults = in_order(plan);
    let numbers = numbers(&faults);
    let renumber = |id: &mut FaultId| *id = numbers.get(id).copied().unwrap_or(*id);
    for fault in &mut faults {
        renumber(&mut fault.id);
        if let At::After { fault: earlier, .. } = &mut fault.at {
            renumber(earlier);
        }
        if let Some(Place::SameAs(earlier) | Place::OtherThan(earlier)) = &mut fault.place {
            renumber(earlier);
        }
    }
    let mut next = RunPlan { faults, ..plan.clone() };
    if next != *plan && next.settings.script.is_none() {
        fix_faults(&mut next);
    }
    next
}

/// Numbers that the chosen faults of a plan have in the `result`, which is that plan with or
/// without new numbers.
pub(super) fn numbers_in(
    result: &RunPlan,
    plan: &RunPlan,
    is_chosen: impl Fn(FaultId) -> bool,
) -> Vec<FaultId> {
    let chosen = plan.faults.iter().filter(|it| is_chosen(it.id)).cloned();
    let ids = chosen.flat_map(FaultSpec::into_parts).map(|it| it.id);
    let numbers = if result == plan { BTreeMap::new() } else { numbers(&in_order(plan)) };
    ids.map(|id| numbers.get(&id).copied().unwrap_or(id)).collect()
}

fn in_order(plan: &RunPlan) -> Vec<FaultSpec> {
    let mut faults: Vec<_> = plan.faults.iter().cloned().flat_map(FaultSpec::into_parts).collect();
    // A fault must stay behind those to which it refers.
    if faults.iter().all(|it| matches!(it.at, At::Time(_)) && it.place.is_none()) {
        faults.sort_by_key(FaultSpec::start);
    }
    faults
}

fn numbers(faults: &[FaultSpec]) -> BTreeMap<FaultId, FaultId> {
    faults.iter().map(|it| it.id).zip((1..).map(FaultId)).collect()
}
