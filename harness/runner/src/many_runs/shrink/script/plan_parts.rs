//! Parts of a recorded plan that shrinking tries: windows, spans of time, and keys.

use std::collections::BTreeSet;

use tribunal_history::{At, FaultSpec, Nanos, RunPlan, ScriptedOperation, Span};

use crate::one_run::plan::recorded::{LOAD_MIN, until};

/// Number of spans into which a run is divided for replacing random durations.
const SPANS: u64 = 32;
/// Time for electing a leader before the events of a window.
const ELECTION_TIME: Nanos = Nanos::from_millis(300);
/// Time for which the load continues after the end of a window.
const WINDOW_TAIL: Nanos = Nanos::from_millis(300);

/// Duration of the load of a recorded plan: until the last operation must have ended and the last
/// fault is healed.
pub(super) fn length(plan: &RunPlan) -> Nanos {
    let operations = plan.settings.script.iter().flat_map(|script| &script.operations);
    let operations = operations.map(|operation| operation.at + plan.settings.operation_timeout);
    let faults = plan.faults.iter().filter_map(FaultSpec::end);
    let last = operations.chain(faults).max().unwrap_or_default();
    last.max(LOAD_MIN) + LOAD_MIN
}

/// The operations and faults that start within `lasts` after `from`, moved to the start of the
/// load. Faults get the targets of the original schedule.
pub(super) fn window(plan: &RunPlan, original: &[FaultSpec], from: Nanos, lasts: Nanos) -> RunPlan {
    let mut part = plan.clone();
    let first = from.since(ELECTION_TIME);
    let is_in = |at: Nanos| at >= from && at.since(from) <= lasts;
    if let Some(script) = &mut part.settings.script {
        script.operations.retain(|operation| is_in(operation.at));
        script.operations.iter_mut().for_each(|it| it.at = it.at.since(first));
    }
    part.faults.retain_mut(|fault| {
        let At::Time(at) = fault.at else { return false };
        if let Some(original) = original.iter().find(|original| original.id == fault.id) {
            fault.targets = original.targets.clone();
        }
        fault.at = At::Time(at.since(first));
        is_in(at)
    });
    until(&part, from.since(first) + lasts + WINDOW_TAIL.min(plan.settings.operation_timeout))
}

/// Spans that divide a run of this duration.
pub(super) fn spans(lasts: Nanos) -> Vec<Span> {
    let step = lasts.0.div_ceil(SPANS).max(1);
    let span = |number: u64| Span { from: Nanos(number * step), to: Nanos((number + 1) * step) };
    (0..SPANS).map(span).collect()
}

/// Distinct keys of a plan's operations, in ascending order.
pub(super) fn distinct_keys<K: Ord>(
    plan: &RunPlan,
    key: impl Fn(&ScriptedOperation) -> K,
) -> Vec<K> {
    let operations = plan.settings.script.iter().flat_map(|script| &script.operations);
    let keys: BTreeSet<K> = operations.map(key).collect();
    keys.into_iter().collect()
}
