//! Records a failing run as an explicit plan from which parts can be removed.

use std::collections::BTreeSet;

use tribunal_engine::scripted;
use tribunal_history::{
    At, FaultRecord, Nanos, Phase, PhaseSpan, Plan, PlannedFault, Record, Schedule, Script,
    ScriptedOperation, Span,
};

/// Number of spans into which a run is divided for replacing random durations.
const SPANS: u64 = 32;
/// Time for electing a leader before the events of a window.
const ELECTION_TIME: Nanos = Nanos::from_millis(300);
/// Time for which the load continues after the end of a window.
const WINDOW_TAIL: Nanos = Nanos::from_millis(300);
/// Shortest load that a plan may have.
const LOAD_MIN: Nanos = Nanos::from_millis(10);

/// Start time of a phase.
fn began(phases: &[PhaseSpan], phase: Phase) -> Option<Nanos> {
    phases.iter().find(|span| span.phase == phase).map(|span| span.began)
}

/// Plan that repeats a run explicitly. It contains all invoked operations, including those of
/// recovery and the final reads, and the actual targets, start times and heal times of all faults.
/// It ends when the run ended. `None` if the load never started.
pub(crate) fn record_plan(plan: &Plan, record: &Record, phases: &[PhaseSpan]) -> Option<Plan> {
    let load = began(phases, Phase::Load)?;
    let healed = began(phases, Phase::Heal).unwrap_or(Nanos::MAX);
    let ended = phases.last()?.ended?;
    let operations = scripted(record, load);
    let weather = plan.script.as_ref().and_then(|script| script.weather.clone());
    // Keep the order of the plan, because faults that end at the same time are healed in this
    // order.
    let record_of = |fault: &PlannedFault| record.faults.iter().find(|it| it.planned == *fault);
    let faults = plan.schedule.faults.iter().filter_map(record_of);
    let faults = faults.filter_map(|fault| resolved(fault, load, healed));
    Some(Plan {
        schedule: Schedule::new(faults.collect()),
        script: Some(Script { operations, weather }),
        time_limit: ended.since(load).max(LOAD_MIN),
        ..plan.clone()
    })
}

/// Installed fault with its actual targets and times. Without an earlier heal, the fault lasts
/// until the end of the load.
fn resolved(record: &FaultRecord, load: Nanos, healed: Nanos) -> Option<PlannedFault> {
    let fault = record.resolved.as_ref()?;
    let installed = record.installed?;
    let lasted = healed.since(installed);
    let lasts = record.planned.lasts.map_or(lasted, |lasts| lasts.min(lasted));
    Some(PlannedFault {
        targets: fault.targets(),
        at: At::Time(installed.since(load)),
        lasts: Some(lasts),
        ..record.planned.clone()
    })
}

/// Duration of the load of a recorded plan: until the last operation must have ended and the last
/// fault is healed.
pub(super) fn length(plan: &Plan) -> Nanos {
    let operations = plan.script.iter().flat_map(|script| &script.operations);
    let operations = operations.map(|operation| operation.at + plan.operation_timeout);
    let faults = plan.schedule.faults.iter().map(|fault| match fault.at {
        At::Time(at) => at + fault.lasts.unwrap_or_default(),
        At::After { .. } | At::Mark { .. } => Nanos::ZERO,
    });
    let last = operations.chain(faults).max().unwrap_or_default();
    last.max(LOAD_MIN) + LOAD_MIN
}

/// The plan without the operations and faults that start after `end`. Faults end with the load.
pub(crate) fn until(plan: &Plan, end: Nanos) -> Plan {
    let end = end.max(LOAD_MIN);
    let mut plan = Plan { time_limit: end, ..plan.clone() };
    if let Some(script) = &mut plan.script {
        script.operations.retain(|operation| operation.at <= end);
    }
    plan.schedule.faults.retain_mut(|fault| {
        let At::Time(at) = fault.at else { return true };
        fault.lasts = fault.lasts.map(|lasts| lasts.min(end.since(at)));
        at <= end
    });
    plan
}

/// The operations and faults that start within `lasts` after `from`, moved to the start of the
/// load. Faults get the targets of the original schedule.
pub(super) fn window(plan: &Plan, original: &Schedule, from: Nanos, lasts: Nanos) -> Plan {
    let mut part = plan.clone();
    let first = from.since(ELECTION_TIME);
    let is_in = |at: Nanos| at >= from && at.since(from) <= lasts;
    if let Some(script) = &mut part.script {
        script.operations.retain(|operation| is_in(operation.at));
        script.operations.iter_mut().for_each(|it| it.at = it.at.since(first));
    }
    part.schedule.faults.retain_mut(|fault| {
        let At::Time(at) = fault.at else { return false };
        if let Some(original) = original.faults.iter().find(|original| original.id == fault.id) {
            fault.targets = original.targets.clone();
        }
        fault.at = At::Time(at.since(first));
        is_in(at)
    });
    until(&part, from.since(first) + lasts + WINDOW_TAIL.min(plan.operation_timeout))
}

/// Spans that divide a run of this duration.
pub(super) fn spans(lasts: Nanos) -> Vec<Span> {
    let step = lasts.0.div_ceil(SPANS).max(1);
    let span = |number: u64| Span { from: Nanos(number * step), to: Nanos((number + 1) * step) };
    (0..SPANS).map(span).collect()
}

/// Distinct keys of a plan's operations, in ascending order.
pub(super) fn distinct_keys<K: Ord>(plan: &Plan, key: impl Fn(&ScriptedOperation) -> K) -> Vec<K> {
    let operations = plan.script.iter().flat_map(|script| &script.operations);
    let keys: BTreeSet<K> = operations.map(key).collect();
    keys.into_iter().collect()
}
