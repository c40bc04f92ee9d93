//! Removes old runs and batches of a store.

use std::path::Path;
use std::time::SystemTime;

use serde::Serialize;
use tribunal_engine::{
    StoreError, StoredItem, batch_remains, bytes_in, remove, remove_run, run_remains,
};
use tribunal_history::{Nanos, RunState, Trial};

use crate::one_run::environment;
use crate::one_run::store::log_profiles;

/// Result of removing old runs.
#[derive(Debug, Default, Serialize)]
pub struct Pruned {
    /// Remains of killed runs that were removed.
    pub removed: Vec<String>,
    /// Remains of killed runs that could not be removed.
    pub left: Vec<String>,
    /// Runs and batches that were removed, with their sizes.
    pub runs: Vec<RemovedItem>,
    /// Old runs and batches that could not be removed.
    pub stay: Vec<FailedRemoval>,
    /// Number of profiles of logs that were removed.
    pub log_profiles: u64,
    /// Number of bytes freed.
    pub freed: u64,
    /// Whether this was a dry run, which removes nothing.
    pub dry_run: bool,
}

/// Run or batch that was removed.
#[derive(Debug, Serialize)]
pub struct RemovedItem {
    /// Name of its folder.
    pub name: String,
    /// Size of the removed folder.
    pub bytes: u64,
}

/// Run or batch that could not be removed, with the reason.
#[derive(Debug, Serialize)]
pub struct FailedRemoval {
    /// Name of its folder.
    pub name: String,
    /// Reason why it stays.
    pub reason: String,
}

/// Removes the runs and batches that are older than `age`, and enters them in `pruned`.
///
/// # Errors
/// If the store cannot be listed.
pub fn prune(store: &Path, age: Nanos, pruned: &mut Pruned) -> Result<(), StoreError> {
    let now = environment::now();
    let runs = run_remains(store)?;
    for run in runs.iter().filter(|run| !run.is_live && is_old(run, now, age)) {
        if !pruned.left.is_empty() && is_unfinished(run) {
            let reason = "its processes or containers could not be removed".to_owned();
            pruned.stay.push(FailedRemoval { name: run.name.clone(), reason });
            continue;
        }
        discard(run, pruned, || match run.name.starts_with('.') {
            true => remove(run),
            false => remove_run(store, &run.name),
        });
    }
    let batches = batch_remains(store)?;
    for batch in batches.iter().filter(|batch| !batch.is_live && is_old(batch, now, age)) {
        discard(batch, pruned, || remove(batch));
    }
    prune_log_profiles(store, now, age, pruned);
    Ok(())
}

fn prune_log_profiles(store: &Path, now: SystemTime, age: Nanos, pruned: &mut Pruned) {
    for path in log_profiles::files(store) {
        // A run that ends now may remove the file first.
        let Ok(metadata) = path.metadata() else { continue };
        let (name, written) = (path.display().to_string(), metadata.modified().ok());
        let file = StoredItem { name, path, written, is_live: false };
        if !is_old(&file, now, age) {
            continue;
        }
        match if pruned.dry_run { Ok(()) } else { std::fs::remove_file(&file.path) } {
            Ok(()) => {
                pruned.log_profiles += 1;
                pruned.freed = pruned.freed.saturating_add(metadata.len());
            }
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
            Err(error) => {
                pruned.stay.push(FailedRemoval { name: file.name, reason: error.to_string() });
            }
        }
    }
}

fn discard(it: &StoredItem, pruned: &mut Pruned, remove: impl FnOnce() -> Result<(), StoreError>) {
    let bytes = bytes_in(&it.path);
    let gone = if pruned.dry_run { Ok(()) } else { remove() };
    match gone {
        Ok(()) => {
            pruned.runs.push(RemovedItem { name: it.name.clone(), bytes });
            pruned.freed = pruned.freed.saturating_add(bytes);
        }
        Err(error) => {
            pruned.stay.push(FailedRemoval { name: it.name.clone(), reason: error.to_string() });
        }
    }
}

/// Whether the last change to a run or batch is older than `age`. Times in the future are not old.
fn is_old(it: &StoredItem, now: SystemTime, age: Nanos) -> bool {
    let since = it.written.and_then(|written| now.duration_since(written).ok());
    since.is_some_and(|since| since > age.to_duration())
}

/// Whether a run was killed before its end. Also true if its `run.json` is unreadable.
fn is_unfinished(run: &StoredItem) -> bool {
    let text = std::fs::read(run.path.join("run.json")).unwrap_or_default();
    let trial = serde_json::from_slice::<Trial>(&text);
    trial.map_or(true, |trial| trial.state == RunState::Running)
}
