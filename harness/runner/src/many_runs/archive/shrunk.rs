//! Finds the result of shrinking a run.

use std::cmp::Reverse;

use tribunal_engine::{RunFolder, run_ids};

use super::plan::PLAN_FILE;
use super::require_failure;
use crate::one_run::known::KnownFindings;
use crate::one_run::run::{JudgedRun, Violation};
use crate::one_run::store::stored::StoredRun;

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

/// Prefers the run's first failure, then few faults, then the newest result.
fn shrunk_from(run: &StoredRun) -> Option<StoredRun> {
    let path = run.folder.path().canonicalize().ok()?;
    let runs = path.parent().filter(|it| it.ends_with("runs"))?;
    let store = runs.parent()?;
    let known = KnownFindings::default();
    let first = judged(run, |it| it.failures(&known).into_iter().next());
    let has_first = |other: &StoredRun| -> Option<Violation> {
        judged(other, |it| it.repetition_of(first.as_ref()?, &known))
    };
    let ranked = |id: String| {
        let path = Some(runs.join(&id)).filter(|it| it.join(PLAN_FILE).is_file())?;
        let folder = RunFolder::find(store, path.to_str().unwrap_or(&id)).ok()?;
        let trial = folder.trial().ok()?;
        trial.shrink_summary().filter(|it| it.original == run.trial.run_id)?;
        let found = StoredRun { folder, trial };
        let faults = found.trial.plan.schedule.faults.len();
        let rank = (has_first(&found).is_none(), faults, Reverse(id));
        require_failure(&found).is_ok().then_some((rank, found))
    };
    let found = run_ids(store).ok()?.into_iter().filter_map(ranked);
    found.min_by(|one, other| one.0.cmp(&other.0)).map(|(_, run)| run)
}

/// Asks about the violations of a stored run. `None` if its record is unreadable.
fn judged<T>(run: &StoredRun, ask: impl FnOnce(JudgedRun<'_>) -> Option<T>) -> Option<T> {
    let (record, _) = run.folder.shown_record(&run.trial).ok()?;
    ask(JudgedRun { trial: &run.trial, record: &record, folder: Some(&run.folder) })
}
