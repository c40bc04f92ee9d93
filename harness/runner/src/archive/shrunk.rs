//! Finds the result of shrinking a run.

use std::cmp::Reverse;

use tribunal_engine::{RunFolder, run_ids};

use super::plan::PLAN_FILE;
use super::require_failure;
use crate::run::timed_failures;
use crate::store::stored::StoredRun;

/// Number of times that a shrunk run may have been shrunk again.
const GENERATIONS_MAX: usize = 8;

/// The last descendant of a run in its store, or the run itself.
pub(super) fn smallest(mut run: StoredRun) -> StoredRun {
    for _ in 0..GENERATIONS_MAX {
        let Some(smaller) = shrunk_from(&run) else { break };
        run = smaller;
    }
    run
}

/// Prefers the run's first kind of failure, then few faults, then the newest result.
fn shrunk_from(run: &StoredRun) -> Option<StoredRun> {
    let path = run.folder.path().canonicalize().ok()?;
    let runs = path.parent().filter(|it| it.ends_with("runs"))?;
    let store = runs.parent()?;
    let first = timed_failures(&run.trial).first().map(|it| it.0.to_string());
    let ranked = |id: String| {
        let path = Some(runs.join(&id)).filter(|it| it.join(PLAN_FILE).is_file())?;
        let folder = RunFolder::find(store, path.to_str().unwrap_or(&id)).ok()?;
        let trial = folder.trial().ok()?;
        let summary = trial.shrink_summary().filter(|it| it.original == run.trial.run_id)?;
        let rank = (summary.target != first, trial.plan.schedule.faults.len(), Reverse(id));
        let found = StoredRun { folder, trial };
        require_failure(&found).is_ok().then_some((rank, found))
    };
    let found = run_ids(store).ok()?.into_iter().filter_map(ranked);
    found.min_by(|one, other| one.0.cmp(&other.0)).map(|(_, run)| run)
}
