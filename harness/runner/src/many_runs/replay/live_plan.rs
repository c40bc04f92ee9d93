//! Plan for repeating a recorded run on a live cluster.

use tribunal_history::{
    FaultRecord, FaultSpec, Injection, Nanos, NodeEvent, NodeId, Note, Phase, Plan, RunPlan,
    Setting, Status, TestFile,
};
use tribunal_nemesis::LeaderTracker;

use crate::failure::Failure;
use crate::many_runs::replay::ReplaySettings;
use crate::one_run::clusters::CLUSTERS;
use crate::one_run::context::Context;
use crate::one_run::plan::{PreparedTest, prepare_from};
use crate::one_run::settings::Settings;
use crate::one_run::store::stored::StoredRun;

/// Returns the plan that repeats the run on this cluster, and descriptions of the options and
/// faults that the plan omits.
///
/// # Errors
/// If a file of the run is missing, or the cluster does not support the plan.
pub(super) fn plan_for_cluster(
    context: &Context,
    settings: &ReplaySettings,
    stored: &StoredRun,
    cluster: &str,
) -> Result<(PreparedTest, Vec<String>), Failure> {
    // Live runs of older versions have no bundle, but can still be repeated.
    let bundle = stored.bundle()?;
    let mut plan = stored.run_plan(bundle.as_ref())?;
    let mut left_out = Vec::new();
    cluster.clone_into(&mut plan.settings.cluster);
    left_out.extend(without_foreign_options(&mut plan.settings, cluster));
    left_out
        .extend(plan.timing.left_out().filter(|_| cluster != crate::one_run::clusters::VIRTUAL));
    if settings.keeps_targets == Some(true) {
        left_out.extend(use_recorded_faults(&mut plan, stored, context)?);
    }
    let names_leaders = plan.settings.script.is_some() && settings.keeps_targets != Some(true);
    let leaders = if names_leaders { leaders(stored, context)? } else { Vec::new() };
    let stop_on_violation = bundle.is_some_and(|bundle| bundle.stop_on_violation);
    let (system, maelstrom) = (settings.system.clone(), settings.maelstrom.clone());
    let sites = settings.sites.clone();
    let settings = Settings { sites, system, maelstrom, stop_on_violation, ..Settings::default() };
    let mut prepared = prepare_from(&settings, Some(plan), context)?;
    prepared.leaders = leaders;
    prepared.settings.push(Setting {
        name: "replayed from".into(),
        value: stored.folder.id(),
        origin: "replay".into(),
    });
    Ok((prepared, left_out))
}

/// Removes options that belong to other kinds of clusters.
fn without_foreign_options(plan: &mut Plan, cluster: &str) -> Option<String> {
    let others = CLUSTERS.iter().filter(|other| other.name != cluster);
    let foreign = |name: &str| others.clone().any(|other| other.options.contains(&name));
    let names: Vec<String> = plan.options.keys().filter(|name| foreign(name)).cloned().collect();
    let words: Vec<String> = names
        .iter()
        .filter_map(|name| Some(format!("{name}={}", plan.options.remove(name)?)))
        .collect();
    let reason = format!("not supported by cluster {cluster}");
    (!words.is_empty()).then(|| format!("options {}: {reason}", words.join(", ")))
}

/// Replaces the planned faults by the recorded ones, with their actual start times and targets.
fn use_recorded_faults(
    plan: &mut RunPlan,
    stored: &StoredRun,
    context: &Context,
) -> Result<Option<String>, Failure> {
    let (load, record) = (load_began(stored)?, stored.record(context)?);
    let planned = plan.faults.len();
    plan.faults = record
        .faults
        .iter()
        .filter_map(|fault| recorded_fault(fault, record.test(), load))
        .collect();
    let missing = planned.saturating_sub(plan.faults.len());
    let words = format!("{missing} of {planned} faults: they were not installed in the run");
    Ok((missing > 0).then_some(words))
}

/// Leaders of the replayed run, each with the start of its leadership since the load began. The
/// recorded plan names nodes by their numbers, so the replay must know which of them was leader.
fn leaders(stored: &StoredRun, context: &Context) -> Result<Vec<(Nanos, NodeId)>, Failure> {
    let (load, record) = (load_began(stored)?, stored.record(context)?);
    let mut tracker = LeaderTracker::new(stored.trial.plan.nodes);
    for event in &record.node_events {
        match event {
            NodeEvent::State { time, node, state, .. } => tracker.became(*time, *node, *state),
            NodeEvent::Note { time, node, note: Note::Role { role, term } } => {
                tracker.said(*time, *node, *role, *term);
            }
            NodeEvent::Note { .. } => {}
        }
    }
    let leaders = tracker.intervals().iter();
    Ok(leaders.map(|interval| (interval.from.since(load), interval.node)).collect::<Vec<_>>())
}

fn load_began(stored: &StoredRun) -> Result<Nanos, Failure> {
    let load = stored.trial.phases.iter().find(|span| span.phase == Phase::Load);
    load.map(|span| span.began).ok_or_else(|| {
        let message = format!("the load of run {} never began", stored.trial.run_id);
        Failure::new(Status::Usage, message, "repeat its plan with `tribunal run --plan`")
    })
}

/// The fault as it was installed, with explicit targets and its start time. `None` if it was not
/// installed.
fn recorded_fault(record: &FaultRecord, test: &TestFile, load: Nanos) -> Option<FaultSpec> {
    let fault = record.resolved.as_ref()?;
    matches!(record.injection, Some(Injection::Installed(_))).then_some(())?;
    let at = record.begun.or(record.installed)?.since(load);
    Some(test.spec(&record.planned).pinned(at, fault.targets()))
}

#[cfg(test)]
mod tests {
    use tribunal_history::{
        At, Fault, FaultFamily, FaultId, FaultKind, NodeId, PlannedFault, PlannedKind, Targets,
    };

    use super::*;

    fn fault(injection: Option<Injection>) -> FaultRecord {
        let planned = PlannedFault {
            id: FaultId(3),
            family: FaultFamily::Kill,
            kind: PlannedKind::Kill,
            targets: Targets::Leader,
            at: At::After { fault: FaultId(1), delay: Nanos(5) },
            lasts: Some(Nanos(7)),
        };
        let nodes = vec![NodeId(2)];
        let resolved = Fault { id: FaultId(3), kind: FaultKind::Kill, links: Vec::new(), nodes };
        FaultRecord {
            resolved: Some(resolved),
            begun: Some(Nanos(150)),
            installed: Some(Nanos(160)),
            injection,
            ..FaultRecord::planned(planned)
        }
    }

    #[test]
    fn an_installed_fault_has_a_time_and_explicit_targets() {
        let recorded_fault =
            |record: &FaultRecord| super::recorded_fault(record, &TestFile::default(), Nanos(100));
        let installed = recorded_fault(&fault(Some(Injection::Installed("x".into())))).unwrap();
        assert_eq!(installed.targets, Targets::Nodes(vec![NodeId(2)]));
        assert_eq!((installed.at, installed.lasts), (At::Time(Nanos(50)), Some(Nanos(7))));
        assert_eq!(recorded_fault(&fault(Some(Injection::Skipped("x".into())))), None);
        assert_eq!(recorded_fault(&fault(None)), None);
    }
}
