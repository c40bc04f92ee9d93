//! View into the code of a run's programs, and the check that its probes decide no verdict.

use std::fs;
use std::path::PathBuf;

use tribunal_engine::RunFolder;
use tribunal_history::{Check, Digest, FaultFamily, FaultRecord, GateKind, Status, View};
use tribunal_world::CrashPlace;

use super::WorldFile;
use crate::failure::Failure;
use crate::one_run::plan::{CodeView, PreparedTest};
use crate::one_run::run::FinishedRun;

/// File in the run's folder, while its world runs.
const FILE: &str = "code-view.json";
/// Number of crashes whose places a result names: the last ones.
const PLACES_MAX: usize = 3;

/// Writes the request for a world, and returns its path. Without it, the run has no view.
pub(super) fn ask(view: &CodeView, folder: &RunFolder) -> Option<PathBuf> {
    let path = folder.path().join(FILE);
    fs::write(&path, serde_json::to_vec(&view.probes).ok()?).ok().map(|()| path)
}

pub(super) fn take_answer(view: &CodeView, folder: &RunFolder) {
    let path = folder.path().join(FILE);
    if let Some(sights) = fs::read(&path).ok().and_then(|it| serde_json::from_slice(&it).ok()) {
        view.sights.get_or_init(|| sights);
    }
    let _ = fs::remove_file(path);
}

/// Whether the probes could be the reason for the result of this run.
fn may_explain(view: &CodeView, run: &FinishedRun) -> bool {
    let repetition = run.trial.health_row(GateKind::RepeatsExactly);
    let has_failed = match run.result().status(View::APART_IN_BATCH) {
        Status::Interrupted => false,
        // A second run has no probes.
        _ if repetition.is_some_and(|it| it.passed == Some(true)) => false,
        Status::Valid => repetition.is_some(),
        Status::Unknown => repetition.is_some() || !view.is_trusted,
        _ => true,
    };
    has_failed && view.sights.get().is_none_or(|it| it.has_probes)
}

/// Performs a test. If it fails only with its probes, as a program does that checks its own code,
/// returns a run without them.
///
/// # Errors
/// Those of `perform`.
pub(in crate::one_run::run) fn unless_probes_disturb(
    test: PreparedTest,
    perform: &dyn Fn(PreparedTest) -> Result<FinishedRun, Failure>,
) -> Result<FinishedRun, Failure> {
    let Some(view) = test.code_view.clone().filter(|it| it.probes.is_some()) else {
        return perform(test);
    };
    let plain = PreparedTest { code_view: None, ..test.clone() };
    // A run that the end of the budget has cut differs from every other.
    let interrupts = plain.context.count_interrupts()?;
    let probed = perform(test)?;
    let differing = || {
        (!interrupts.is_interrupted()).then_some(())?;
        let run = may_explain(&view, &probed).then(|| perform(plain.clone()).ok())??;
        if calls(&run).is_none() || calls(&run) == calls(&probed) {
            run.discard(&plain.context);
            return None;
        }
        Some(run)
    };
    let Some(first) = differing() else { return Ok(probed) };
    // A system that never repeats would otherwise lose a real failure here.
    let second = differing();
    let is_cause = second.as_ref().is_some_and(|it| calls(it) == calls(&first));
    if is_cause {
        view.note_disturbance();
    }
    let (kept, other) = if is_cause { (first, probed) } else { (probed, first) };
    second.iter().chain([&other]).for_each(|it| it.discard(&plain.context));
    Ok(kept)
}

/// `None` if the run's world did not reach its end.
fn calls(run: &FinishedRun) -> Option<(u64, Digest)> {
    WorldFile::in_folder(&run.folder).map(|it| it.calls_and_trace())
}

/// Row that names the functions in which the last kills and power cuts met their nodes.
pub(super) fn crash_places(places: &[CrashPlace], faults: &[FaultRecord]) -> Option<Check> {
    let describe = |place: &CrashPlace| {
        let CrashPlace { node, time, call, has_effect, functions } = place;
        let fault = faults.iter().rfind(|it| {
            matches!(it.planned.family, FaultFamily::Kill | FaultFamily::Power)
                && it.resolved.as_ref().is_some_and(|it| it.nodes.contains(node))
                && it.begun.is_some_and(|begun| begun <= *time)
                && it.healed.or(it.installed).is_some_and(|end| *time <= end)
        })?;
        let (family, id) = (fault.planned.family, fault.planned.id);
        let moment = if *has_effect { "after" } else { "before" };
        let functions = functions.join(", called from ");
        Some(format!("{family} #{id} met {node} {moment} {call} in {functions}"))
    };
    let texts: Vec<String> = places.iter().filter_map(describe).collect();
    let named = &texts[texts.len().saturating_sub(PLACES_MAX)..];
    (!named.is_empty()).then(|| GateKind::CrashPlaces.row(named.join("; ")))
}
