//! Stores: recorded runs, their bundles, the log of all runs, and readers of whole stores.

pub(crate) mod batch_folder;
pub(crate) mod bundle;
pub(crate) mod compare;
pub(crate) mod index;
pub(crate) mod log_profiles;
pub(crate) mod node_data;
pub(crate) mod programs;
pub(crate) mod prune;
pub(crate) mod repetitions;
pub(crate) mod shards;
pub(crate) mod stored;

use std::path::Path;

use serde::Serializer;
use tribunal_engine::{RunFolder, StoreError, remove_run};
use tribunal_history::{Status, Trial};

use crate::failure::Failure;
use crate::one_run::context::Context;

/// Finds the folder of a run.
pub(crate) fn find_folder(store: &Path, name: &str) -> Result<RunFolder, Failure> {
    RunFolder::find(store, name).map_err(|error| match error {
        StoreError::NoRun { .. } if Path::new(name).is_dir() => {
            let message = format!("'{name}' is a folder, but not that of a run");
            let help = format!("give the files in it, as '{}/*'", name.trim_end_matches('/'));
            Failure::new(Status::Usage, message, &help)
        }
        StoreError::NoRun { .. } => {
            let message = format!("there is no file or run '{name}'");
            Failure::new(Status::Usage, message, "see `tribunal list runs`")
        }
        other => Failure::new(Status::Usage, other.to_string(), "see `tribunal list runs`"),
    })
}

/// Finds a run and reads its description.
///
/// # Errors
/// If the run does not exist, or its `run.json` is damaged.
pub fn find_run(store: &Path, name: &str) -> Result<(RunFolder, Trial), Failure> {
    let folder = find_folder(store, name)?;
    let trial =
        folder.trial().map_err(|error| Failure::new(Status::History, error.to_string(), ""))?;
    Ok((folder, trial))
}

/// Serializes a path as text, also if it is not UTF-8; serde itself would fail.
pub fn lossy_path<S: Serializer>(path: &Path, to: S) -> Result<S::Ok, S::Error> {
    to.collect_str(&path.display())
}

/// Removes a run's folder. Warns and returns false if that fails.
pub(crate) fn discard(context: &Context, run_id: &str) -> bool {
    match remove_run(&context.store, run_id) {
        Ok(()) => true,
        Err(error) => {
            context.say(format!("warning: the folder of {run_id} is kept: {error}"));
            false
        }
    }
}

/// Largest number of characters of the nemesis in a file name.
const NEMESIS_CHARS_MAX: usize = 100;

/// File name of the report, from workload, nemesis and seed, without characters that artifact
/// stores refuse.
pub fn report_name(trial: &Trial) -> String {
    let plan = &trial.plan;
    // File names are limited to 255 bytes, and a list of all nemeses is longer.
    let nemesis: String = plan.nemesis.chars().take(NEMESIS_CHARS_MAX).collect();
    let name = format!("report-{}-{nemesis}-{}.html", plan.workload, plan.seed);
    let plain = |c: char| if c.is_ascii_alphanumeric() || "-_.,".contains(c) { c } else { '-' };
    name.chars().map(plain).collect()
}
