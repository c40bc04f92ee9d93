//! View into the code of a run's programs.

use std::fs;
use std::path::PathBuf;

use tribunal_engine::RunFolder;
use tribunal_history::{Check, FaultFamily, FaultRecord, GateKind};
use tribunal_world::CrashPlace;

use crate::one_run::plan::CodeView;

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
