//! Flags that only a batch accepts. In a project file they are ignored where they have no effect,
//! so that one profile serves single runs and batches on every cluster.

use crate::failure::{Failure, usage};
use crate::one_run::plan::PreparedTest;
use crate::one_run::settings::Settings;

/// Refuses the flags of batches for a single run.
///
/// # Errors
/// If the user gave one.
pub(crate) fn refuse_flags(settings: &Settings) -> Result<(), Failure> {
    let flags = [
        ("jobs", settings.batch.jobs.is_some()),
        ("keep-going", settings.batch.keep_going),
        ("keep-all", settings.batch.keep_all),
        ("keep-failures", settings.batch.keep_failures.is_some()),
        ("shrink", settings.batch.shrink),
    ];
    match flags.into_iter().find(|(name, is_given)| *is_given && !settings.origins.has(name)) {
        Some((name, _)) => {
            Err(usage(format!("--{name} works only for a batch"), "add --runs N, or leave it out"))
        }
        None => Ok(()),
    }
}

/// Note that names the thresholds of a batch, since runs that meet them leave no report. Empty
/// without thresholds.
pub(crate) fn thresholds_note(first: &PreparedTest) -> Vec<String> {
    let names: Vec<String> = first.thresholds.iter().map(ToString::to_string).collect();
    let note = || format!("thresholds of each run: {}", names.join(", "));
    (!names.is_empty()).then(note).into_iter().collect()
}
