//! Histories of a suite as files.

use std::fs::{DirBuilder, File};
use std::io;
use std::io::{BufWriter, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use tribunal_history::{Event, EventKind, Function, History, jsonl};

use super::row::Row;
use super::subject::Subject;
use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure};
use crate::output;

/// Number of names to try for a temporary folder.
const ATTEMPTS_MAX: u32 = 100;

/// Writes each history into `folder`, and prints the paths. Replaces files of the same names.
///
/// # Errors
/// If the folder or a file cannot be written.
pub(super) fn write_suite(cli: &Cli, all: &[Subject<'_>], folder: &Path) -> Result<Exit, Failure> {
    std::fs::create_dir_all(folder).map_err(|error| unwritable(folder, &error))?;
    let mut paths = Vec::new();
    for subject in all {
        let path = subject.file(folder)?.display().to_string();
        if cli.format == Format::Text {
            output::line(&path);
        }
        paths.push(path);
    }
    if cli.format != Format::Text {
        output::json(&paths);
    }
    Ok(Exit::Valid)
}

/// Name of a row's file. Rows with different histories of one seed have different names.
pub(super) fn name(row: &Row) -> String {
    let Row { operations, clients, keys, .. } = row;
    let mut name = format!("{}-{operations}-{clients}c-{keys}k", row.functions.name());
    name.extend(row.values.map(|count| format!("-{count}v")));
    if row.crashed > 0 {
        name += &format!("-{}crashed", f64::from(row.crashed) / 100.0);
    }
    name + if row.stale { "-stale.jsonl" } else { ".jsonl" }
}

/// Lets a command write the file, and returns it. A separate process generates the history,
/// because the memory of this process counts for the checkers that it forks.
///
/// # Errors
/// If the process cannot be started or fails.
pub(super) fn write(mut command: Command, path: PathBuf) -> Result<PathBuf, Failure> {
    let failed = |error: io::Error| unwritable(&path, &error);
    let status = command.arg("--write").arg(std::path::absolute(&path).map_err(failed)?).status();
    match status.map_err(failed)? {
        status if status.success() => Ok(path),
        status => Err(failed(io::Error::other(format!("its generator ended with {status}")))),
    }
}

/// Stores a history as JSON lines.
///
/// # Errors
/// If the file cannot be written.
pub(super) fn store(history: &History, path: &Path) -> Result<(), Failure> {
    let history = &with_failed_cas(history);
    let write = || {
        let mut file = BufWriter::new(File::create(path)?);
        file.write_all(jsonl::HEADER.as_bytes())?;
        let mut line = Vec::new();
        for position in 0..history.len() as u32 {
            line.clear();
            jsonl::write_event(history, position, &mut line);
            file.write_all(&line)?;
        }
        file.flush()
    };
    write().map_err(|error| unwritable(path, &error))
}

/// Copy of a history in which each refused cas ends with `fail`, as in Jepsen. Other checkers would
/// read Tribunal's `ok` with another seen value as a cas that took effect.
fn with_failed_cas(history: &History) -> History {
    let mut copy = History::new();
    copy.values_mut().clone_from(history.values());
    for &event in history.events() {
        let argument = copy.outstanding(event.process).map(|at| copy.events()[at as usize].value);
        let event = match argument {
            Some(value) if event.function == Function::Cas && value != event.value => {
                Event { kind: EventKind::Fail, value, ..event }
            }
            _ => event,
        };
        copy.push(event).expect("invariant: the events are those of a history");
    }
    copy
}

pub(super) fn unwritable(path: &Path, error: &io::Error) -> Failure {
    let message = format!("cannot write {}: {error}", path.display());
    Failure::new(Exit::Environment, message, "choose another folder with --write or TMPDIR")
}

/// New folder that is removed with its content when the value is dropped.
pub(super) struct TemporaryFolder(pub PathBuf);

impl TemporaryFolder {
    /// Creates a folder that only this user can enter.
    ///
    /// # Errors
    /// If the folder cannot be created.
    pub(super) fn new() -> Result<TemporaryFolder, Failure> {
        let mut attempt = 0;
        loop {
            attempt += 1;
            let name = format!("tribunal-bench-{}-{attempt}", std::process::id());
            let path = std::env::temp_dir().join(name);
            match DirBuilder::new().mode(0o700).create(&path) {
                Ok(()) => return Ok(TemporaryFolder(path)),
                Err(it) if it.kind() == io::ErrorKind::AlreadyExists && attempt < ATTEMPTS_MAX => {}
                Err(error) => return Err(unwritable(&path, &error)),
            }
        }
    }
}

impl Drop for TemporaryFolder {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}
