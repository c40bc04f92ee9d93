//! Summary of all runs of some stores, and the pages of `serve` as files.

mod file_cache;
mod liveness;
mod open_folder;
mod store_reader;
mod stored_files;

pub use file_cache::FILE_BYTES_MAX;
pub use open_folder::{Links, OpenFolder};
pub use store_reader::{StoreReader, is_campaign_result};
pub use stored_files::parse_trial;

use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};

use tribunal_engine::{PassedLine, RUN_LOG, RunLog, StoredItem, run_remains};
use tribunal_history::{Check, RunLine, Status};
use tribunal_reports::store_pages::{
    Catalog, Query, Site, render_batches, render_runs, render_trends,
};
use tribunal_reports::{Batch, BatchRun, Gap, batch_junit};

use crate::failure::Failure;
use crate::one_run::context::Context;
use crate::one_run::store::batch_folder;

/// Largest number of runs on a page; the oldest valid ones are omitted first.
const RUNS_MAX: usize = 20_000;
/// Largest number of unreadable stores that a message names.
const NAMED_MAX: usize = 8;

/// Writes a summary of all runs of the stores into `folder`, with lists of runs and batches and
/// with trends. Returns the summary.
///
/// # Errors
/// If the stores have no run, or a file cannot be written.
pub fn write_index(
    context: &Context,
    stores: &[PathBuf],
    folder: &Path,
    title: Option<String>,
) -> Result<Batch, Failure> {
    let title = title.unwrap_or_else(|| format!("runs of {}", describe(stores)));
    let unwritable = |error: std::io::Error| {
        let message = format!("cannot write into {}: {error}", folder.display());
        Failure::new(Status::Environment, message, "choose another folder with --output")
    };
    let mut batch = Batch { title, ..Batch::default() };
    let mut missing = Vec::new();
    for store in stores {
        let parts = with_logs(store);
        let mut reason =
            parts.is_empty().then(|| format!("there is no {RUN_LOG} in {}", store.display()));
        let before = (batch.runs.len(), batch.passed.runs);
        for part in parts {
            // Relative paths are computed between existing folders.
            std::fs::create_dir_all(folder).map_err(unwritable)?;
            reason = reason.or(add_store(&mut batch, &part, folder)?);
        }
        let is_empty = before == (batch.runs.len(), batch.passed.runs);
        missing
            .extend(reason.or_else(|| is_empty.then(|| format!("{} has no run", store.display()))));
    }
    omit_oldest(&mut batch);
    batch.gap = gap(&missing, stores.len());
    let has_runs = !batch.runs.is_empty() || batch.passed.runs > 0;
    let catalog = has_runs.then(|| catalog(&batch, stores, folder)).transpose()?;
    batch.gap = batch.gap.or_else(|| incomplete_batches(catalog.as_ref()?));
    let remarks = batch.gap.iter().map(|gap| &gap.words).chain(&batch.notes);
    remarks.for_each(|remark| context.say(format!("warning: {remark}")));
    let Some(catalog) = catalog else {
        let message = format!("no run is recorded in {}", describe(stores));
        return Err(Failure::new(Status::NothingRan, message, "see `tribunal run --runs`"));
    };
    let systems: Vec<&str> = catalog.runs.iter().map(|run| run.line.system.as_str()).collect();
    context.known.note(&mut batch, &systems);
    batch_folder::write(folder, &batch, &batch_junit(&batch)).map_err(unwritable)?;
    write_pages(folder, &catalog).map_err(unwritable)?;
    Ok(batch)
}

/// The store and the stores of its campaigns' combinations, as far as they have a log.
fn with_logs(store: &Path) -> Vec<PathBuf> {
    let entries = |path: &Path| -> Vec<PathBuf> {
        let names = OpenFolder::open(path, Links::Follow).map(|folder| folder.names());
        names.unwrap_or_default().into_iter().map(|name| path.join(name)).collect()
    };
    let combinations = entries(&store.join("campaigns")).into_iter().flat_map(|it| entries(&it));
    let all = std::iter::once(store.to_path_buf()).chain(combinations);
    all.filter(|store| RunLog::of(store).exists()).collect()
}

/// Contents of the stores for pages in `folder`, with the title and the gap of their summary.
fn catalog(summary: &Batch, stores: &[PathBuf], folder: &Path) -> Result<Catalog, Failure> {
    let mut places = Vec::new();
    for store in stores {
        let path = relative_path(folder, store)?;
        // Joining an empty name adds the slash, unless the path is empty.
        places.push(path.join("").to_string_lossy().into_owned());
    }
    let stores: Vec<(&Path, &str)> =
        stores.iter().zip(&places).map(|(path, place)| (path.as_path(), place.as_str())).collect();
    let mut catalog = StoreReader::new(Links::Follow).read(&summary.title, &stores);
    catalog.notes.splice(..0, summary.gap.iter().map(|gap| gap.words.clone()));
    Ok(catalog)
}

/// Writes the list of runs, the list of batches and the trends.
fn write_pages(folder: &Path, catalog: &Catalog) -> std::io::Result<()> {
    let (query, site) = (Query::default(), Site::Files);
    batch_folder::replace(folder, "runs.html", render_runs(catalog, &query, site).as_bytes())?;
    batch_folder::replace(
        folder,
        "batches.html",
        render_batches(catalog, &query, site).as_bytes(),
    )?;
    batch_folder::replace(folder, "trends.html", render_trends(catalog, &query, site).as_bytes())
}

fn describe(stores: &[PathBuf]) -> String {
    match stores {
        [one] => one.display().to_string(),
        many => format!("{} stores", many.len()),
    }
}

/// Reason for missing runs: the stores that could not be read. `None` if all were read.
fn gap(missing: &[String], of: usize) -> Option<Gap> {
    let named = missing.iter().take(NAMED_MAX).cloned().collect::<Vec<_>>().join(", ");
    let more = missing.len().saturating_sub(NAMED_MAX);
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    let count = missing.len();
    let words = format!("{count} of {of} stores cannot be read: {named}{more}");
    (count > 0).then_some(Gap { words, is_failure: false })
}

/// Reason for missing runs: the batches that did not make all of theirs. `None` without such
/// batches.
fn incomplete_batches(catalog: &Catalog) -> Option<Gap> {
    let mut incomplete = catalog.batches.iter().filter(|batch| !batch.missing.is_empty());
    let last = incomplete.next_back()?;
    let more = match incomplete.count() {
        0 => String::new(),
        count => format!(", nor are {count} earlier ones"),
    };
    let words = format!("batch {} is not complete{more}: {}", last.id, last.missing);
    Some(Gap { words, is_failure: false })
}

/// Adds the runs of a store. Returns the reason if the store cannot be read; the page then shows a
/// gap.
fn add_store(batch: &mut Batch, store: &Path, folder: &Path) -> Result<Option<String>, Failure> {
    match RunLog::of(store).read() {
        Ok((lines, warnings)) => {
            batch.notes.extend(warnings);
            add_passed(batch, &RunLog::of(store).read_passed().unwrap_or_default(), &lines);
            batch.notes.extend(unlogged_runs(store, &lines));
            let relative_path = relative_path(folder, store)?;
            batch.runs.extend(lines.into_iter().map(|line| {
                // Link only to a report that exists in the store: the run's folder may have been
                // removed, and an untrusted log may contain any path.
                let path = line.report.as_deref().map(Path::new).filter(|path| is_within(path));
                let there = path.filter(|path| store.join(path).is_file());
                let report =
                    there.map(|path| relative_path.join(path).to_string_lossy().into_owned());
                BatchRun { report, line }
            }));
        }
        Err(error) => return Ok(Some(error.to_string())),
    }
    Ok(None)
}

/// Adds the simulations that passed, and the coverage that whole batches missed.
fn add_passed(batch: &mut Batch, passed: &[PassedLine], runs: &[RunLine]) {
    let sum = &mut batch.passed;
    for line in passed {
        sum.runs = sum.runs.saturating_add(line.runs);
        sum.operations = sum.operations.saturating_add(line.operations);
        sum.faults = sum.faults.saturating_add(line.faults);
        sum.took = sum.took + line.took;
        let of_batch = batch.passed_by_batch.entry(line.batch.clone()).or_default();
        *of_batch = of_batch.saturating_add(line.runs);
        let name = |row: &Check| format!("{} in batch {}", row.name, line.batch);
        let missed = line.missed.iter().map(|row| Check { name: name(row), ..row.clone() });
        batch.coverage.extend(missed);
    }
    // The time of a batch already includes all of its runs, so add only the time of other runs.
    let counted: BTreeSet<&str> = passed.iter().map(|line| line.batch.as_str()).collect();
    let is_counted = |run: &&RunLine| run.batch.as_deref().is_some_and(|it| counted.contains(it));
    let others = runs.iter().filter(|run| !is_counted(run));
    sum.took = others.fold(sum.took, |took, run| took + run.duration);
}

/// Note on the number of finished runs that have a folder but no line in the log.
fn unlogged_runs(store: &Path, lines: &[RunLine]) -> Option<String> {
    let logged: BTreeSet<&str> = lines.iter().map(|line| line.run_id.as_str()).collect();
    let runs = run_remains(store).unwrap_or_default();
    let is_unlogged = |run: &&StoredItem| {
        // A name that begins with a dot belongs to a run that is being removed, whose line may
        // already be gone.
        !run.is_live && !run.name.starts_with('.') && !logged.contains(run.name.as_str())
    };
    let count = runs.iter().filter(is_unlogged).count();
    let runs = if count == 1 { "run has" } else { "runs have" };
    let note =
        || format!("{}: {count} {runs} a folder but no log line, probably killed", store.display());
    (count > 0).then(note)
}

/// Whether the path is relative and never leaves its base folder.
pub(crate) fn is_within(path: &Path) -> bool {
    path.components().all(|part| matches!(part, Component::Normal(_)))
}

/// Relative path from one folder to another, which stays valid if both folders are moved together.
/// Makes the first folder if necessary.
///
/// # Errors
/// If the folder cannot be made, or the working folder is unknown.
pub(crate) fn relative_path(from: &Path, to: &Path) -> Result<PathBuf, Failure> {
    let absolute = |path: &Path| {
        let path = std::path::absolute(path)?;
        // Links can be resolved only in a path that exists.
        Ok(path.canonicalize().unwrap_or(path))
    };
    let failed = |error: std::io::Error| {
        let message = format!("cannot determine the path to {}: {error}", to.display());
        Failure::new(Status::Environment, message, "give --output")
    };
    std::fs::create_dir_all(from).map_err(failed)?;
    let (from, to) = (absolute(from).map_err(failed)?, absolute(to).map_err(failed)?);
    let (from, to): (Vec<_>, Vec<_>) =
        (from.components().collect::<Vec<_>>(), to.components().collect::<Vec<_>>());
    let shared = from.iter().zip(&to).take_while(|(a, b)| a == b).count();
    let mut relative_path: PathBuf = from[shared..].iter().map(|_| Component::ParentDir).collect();
    relative_path.extend(&to[shared..]);
    Ok(relative_path)
}

/// Sorts the runs by their start, and omits those beyond [`RUNS_MAX`]. Runs with the mildest status
/// go first, so that the verdict stays.
fn omit_oldest(batch: &mut Batch) {
    let rest = batch.runs.len().saturating_sub(RUNS_MAX);
    if rest > 0 {
        let mildness = |run: &BatchRun| Status::of_code(run.line.exit).rank();
        batch.runs.sort_by(|a, b| {
            mildness(b).cmp(&mildness(a)).then(a.line.started.cmp(&b.line.started))
        });
        batch.runs.drain(..rest);
        batch.notes.push(format!("{rest} runs are omitted, the oldest valid ones first"));
    }
    batch.runs.sort_by(|a, b| a.line.started.cmp(&b.line.started));
}

#[cfg(test)]
mod tests {
    use tribunal_engine::RunFolder;

    use super::*;

    #[test]
    fn a_run_without_a_log_line_is_noted() {
        let store = tempfile::tempdir().unwrap();
        assert_eq!(unlogged_runs(store.path(), &[]), None);
        for id in ["a", "b"] {
            let folder = RunFolder::create(store.path(), id).unwrap();
            folder.replace("run.json", b"{}").unwrap();
        }
        let ledger = std::fs::File::create(store.path().join("runs/b/ledger.jsonl")).unwrap();
        ledger.lock().unwrap();
        let note = unlogged_runs(store.path(), &[]).unwrap();
        assert!(note.ends_with("1 run has a folder but no log line, probably killed"), "{note}");
        // Unlock explicitly, because a process started by another test may have inherited the open
        // file, and with it the lock.
        ledger.unlock().unwrap();
        let note = unlogged_runs(store.path(), &[]).unwrap();
        assert!(note.ends_with("2 runs have a folder but no log line, probably killed"), "{note}");
    }

    #[test]
    fn relative_paths_lead_from_folder_to_folder() {
        let root = tempfile::tempdir().unwrap();
        let at = |name: &str| root.path().join(name);
        std::fs::create_dir_all(at("stores/one")).unwrap();
        assert_eq!(
            relative_path(&at("index"), &at("stores/one")).unwrap(),
            Path::new("../stores/one")
        );
        assert_eq!(
            relative_path(&at("stores/one/index"), &at("stores/one")).unwrap(),
            Path::new("..")
        );
        assert_eq!(relative_path(&at("stores"), &at("stores/one")).unwrap(), Path::new("one"));
    }

    #[test]
    fn paths_that_leave_the_store_are_rejected() {
        assert!(is_within(Path::new("runs/a/report.html")));
        assert!(!is_within(Path::new("../../etc/passwd")));
        assert!(!is_within(Path::new("/etc/passwd")));
    }
}
