//! Folder of a batch: a page, a JUnit file, a summary, and the log lines of its runs.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};

use serde::Serialize;
use tribunal_engine::BATCH_LOCK;
use tribunal_history::{Check, Nanos, RunLine, Status};
use tribunal_reports::store_pages::Subject;
use tribunal_reports::{Batch, batch_markdown, render_batch_html};

use crate::failure::Failure;

/// Format version of `batch.json`.
const VERSION: u32 = 1;

/// Content of `batch.json`, which `--format json` also prints.
#[derive(Debug, Serialize)]
pub(crate) struct Document<'a> {
    /// Version of this format.
    pub tribunal_batch: u32,
    /// Id of the batch.
    pub batch: &'a str,
    /// Title of the batch.
    pub title: &'a str,
    /// Settings of all runs, which the simulations that passed do not record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tested: Option<&'a Subject>,
    /// Number of runs requested.
    pub asked: u64,
    /// The exit code.
    pub exit: u8,
    /// Reason for missing runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub missing: Option<&'a str>,
    /// Notes for the reader.
    pub notes: &'a [String],
    /// Shared gates and thresholds of the batch as a whole.
    pub coverage: &'a [Check],
    /// Path of the page.
    #[serde(serialize_with = "crate::one_run::store::lossy_path")]
    pub page: PathBuf,
    /// Number of simulations that passed; `runs` does not contain them.
    pub passed: u64,
    /// Time of the batch in nanoseconds, unless the log has it with the passed simulations.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub took: Option<Nanos>,
    /// Summaries of the runs, as in `runs.jsonl`.
    pub runs: Vec<&'a RunLine>,
}

impl<'a> Document<'a> {
    /// Creates the document of a batch with `asked` requested runs.
    pub(crate) fn new(
        batch: &'a Batch,
        id: &'a str,
        (asked, status): (u64, Status),
        page: PathBuf,
    ) -> Document<'a> {
        Document {
            tribunal_batch: VERSION,
            batch: id,
            title: &batch.title,
            tested: None,
            asked,
            exit: status.code(),
            missing: batch.gap.as_ref().map(|gap| gap.words.as_str()),
            notes: &batch.notes,
            coverage: &batch.coverage,
            page,
            passed: batch.passed.runs,
            took: Some(batch.passed.took).filter(|it| batch.passed.runs == 0 && *it > Nanos::ZERO),
            runs: batch.runs.iter().map(|run| &run.line).collect(),
        }
    }
}

/// Makes and locks the folder of a new batch. Appends a number if `name` is taken. While the
/// returned file is open, `tribunal clean` does not remove the folder.
///
/// # Errors
/// If the folder cannot be made.
pub(crate) fn create(store: &Path, name: &str) -> Result<(String, PathBuf, Option<File>), Failure> {
    let batches = store.join("batches");
    let failed = |error: std::io::Error| {
        let message = format!("cannot make a folder in {}: {error}", batches.display());
        Failure::new(Status::Environment, message, "choose another folder with --store")
    };
    std::fs::create_dir_all(&batches).map_err(failed)?;
    for attempt in 1..=100 {
        let id = if attempt == 1 { name.to_owned() } else { format!("{name}-{attempt}") };
        match std::fs::create_dir(batches.join(&id)) {
            Ok(()) => {
                let folder = batches.join(&id);
                return Ok((id, folder.clone(), lock(&folder)));
            }
            Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => {}
            Err(error) => return Err(failed(error)),
        }
    }
    Err(failed(std::io::Error::other(format!("too many batches have the name {name}"))))
}

/// Locks the folder of a batch against `tribunal clean`. `None` if the lock file cannot be made or
/// locked, for example on a full disk; the batch then runs without a lock.
pub(crate) fn lock(folder: &Path) -> Option<File> {
    let file = File::create(folder.join(BATCH_LOCK)).ok()?;
    file.try_lock().ok()?;
    Some(file)
}

/// Writes the page, the JUnit file and the summary of many runs into a folder. Makes the folder if
/// necessary and replaces each file atomically.
///
/// # Errors
/// If a file cannot be written.
pub(crate) fn write(folder: &Path, batch: &Batch, junit: &str) -> std::io::Result<()> {
    std::fs::create_dir_all(folder)?;
    replace(folder, "index.html", render_batch_html(batch).as_bytes())?;
    replace(folder, "junit.xml", junit.as_bytes())?;
    replace(folder, "summary.md", batch_markdown(batch).as_bytes())
}

/// Replaces a file atomically.
///
/// # Errors
/// If the file cannot be written.
pub fn replace(folder: &Path, name: &str, content: &[u8]) -> std::io::Result<()> {
    // Another process may replace the same file at the same time.
    let temporary = folder.join(format!(".{name}.{}.new", std::process::id()));
    let written = File::create(&temporary)
        .and_then(|mut file| file.write_all(content))
        .and_then(|()| std::fs::rename(&temporary, folder.join(name)));
    if written.is_err() {
        // Remove the partial file: the disk may be full.
        let _ = std::fs::remove_file(&temporary);
    }
    written
}
