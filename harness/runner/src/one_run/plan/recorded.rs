//! Explicit plan of a run that has ended, from which shrinking and experiments remove parts.

use tribunal_engine::scripted;
use tribunal_history::{FaultSpec, Nanos, Phase, PhaseSpan, Record, RunPlan, Script};

/// Shortest load that a plan may have.
pub(crate) const LOAD_MIN: Nanos = Nanos::from_millis(10);

/// Start time of a phase.
fn began(phases: &[PhaseSpan], phase: Phase) -> Option<Nanos> {
    phases.iter().find(|span| span.phase == phase).map(|span| span.began)
}

/// Plan that repeats a run explicitly. It contains all invoked operations, including those of
/// recovery and the final reads, and the actual targets, start times and heal times of all faults.
/// It ends when the run ended. `None` if the load never started.
pub(crate) fn record_plan(
    plan: &RunPlan,
    record: &Record,
    phases: &[PhaseSpan],
) -> Option<RunPlan> {
    let load = began(phases, Phase::Load)?;
    let healed = began(phases, Phase::Heal).unwrap_or(Nanos::MAX);
    let ended = phases.last()?.ended?;
    let operations = scripted(record, load);
    let weather = plan.settings.script.as_ref().and_then(|script| script.weather.clone());
    // Keep the order of the plan, because faults that end at the same time are healed in this
    // order.
    let faults = plan.faults.iter().filter_map(|fault| resolved(fault, record, load, healed));
    let mut plan = RunPlan { faults: faults.collect(), ..plan.clone() };
    plan.settings.script = Some(Script { operations, weather });
    plan.settings.time_limit = ended.since(load).max(LOAD_MIN);
    Some(plan)
}

/// Installed fault with its actual targets and times. Without an earlier heal, the fault lasts
/// until the end of the load. A departure has no end.
fn resolved(fault: &FaultSpec, run: &Record, load: Nanos, healed: Nanos) -> Option<FaultSpec> {
    let record = run.faults.iter().find(|it| it.planned.id == fault.id)?;
    let targets = record.resolved.as_ref()?.targets();
    let installed = record.installed?;
    let lasted = healed.since(installed);
    let lasts = record.planned.lasts.map_or(lasted, |lasts| lasts.min(lasted));
    let lasts = (!record.planned.is_departure()).then_some(lasts);
    Some(FaultSpec { lasts, ..fault.clone() }.pinned(installed.since(load), targets))
}

/// The plan without the operations and faults that start after `end`. Faults end with the load.
pub(crate) fn until(plan: &RunPlan, end: Nanos) -> RunPlan {
    let end = end.max(LOAD_MIN);
    let mut plan = plan.clone();
    plan.settings.time_limit = end;
    if let Some(script) = &mut plan.settings.script {
        script.operations.retain(|operation| operation.at <= end);
    }
    plan.faults.retain(|fault| fault.start().is_none_or(|at| at <= end));
    plan.faults.iter_mut().for_each(|fault| fault.heal_by(end));
    plan
}
