//! Explicit plan of a run that has ended, from which shrinking and experiments remove parts.

use tribunal_engine::scripted;
use tribunal_history::{
    At, FaultAim, FaultRecord, Nanos, Phase, PhaseSpan, Plan, PlannedFault, Record, Schedule,
    Script,
};

use super::{Aims, PreparedTest};

/// Shortest load that a plan may have.
pub(crate) const LOAD_MIN: Nanos = Nanos::from_millis(10);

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
    let record_of =
        |fault: &PlannedFault| record.faults.iter().find(|it| it.planned.id == fault.id);
    let faults = plan.schedule.faults.iter().filter_map(record_of);
    let faults = faults.filter_map(|fault| resolved(fault, load, healed));
    Some(Plan {
        schedule: Schedule::new(faults.collect::<Vec<_>>()),
        script: Some(Script { operations, weather }),
        time_limit: ended.since(load).max(LOAD_MIN),
        ..plan.clone()
    })
}

/// The test for plans of [`record_plan`], which already have the times and targets that events
/// gave, and end where the run ended.
pub(crate) fn for_recorded_plans(prepared: &PreparedTest) -> PreparedTest {
    let mut prepared = PreparedTest { stop_on_violation: false, ..prepared.clone() };
    record_aims(&mut prepared.fitting.test.faults);
    prepared
}

/// Removes all that the actual times and targets of the faults replace.
pub(crate) fn record_aims(aims: &mut Aims) {
    aims.retain(|_, aim| {
        *aim = aim.recorded();
        *aim != *FaultAim::NONE
    });
}

/// Installed fault with its actual targets and times. Without an earlier heal, the fault lasts
/// until the end of the load. A departure has no end.
fn resolved(record: &FaultRecord, load: Nanos, healed: Nanos) -> Option<PlannedFault> {
    let fault = record.resolved.as_ref()?;
    let installed = record.installed?;
    let lasted = healed.since(installed);
    let lasts = record.planned.lasts.map_or(lasted, |lasts| lasts.min(lasted));
    Some(PlannedFault {
        targets: fault.targets(),
        at: At::Time(installed.since(load)),
        lasts: (!record.planned.is_departure()).then_some(lasts),
        ..record.planned.clone()
    })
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
