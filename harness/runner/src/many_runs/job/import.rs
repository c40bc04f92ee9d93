//! Adds the store of a Job to the user's. Nothing that is there is replaced.

use std::error::Error;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use tribunal_cluster::LEDGER_FILE;
use tribunal_engine::{RunFolder, RunLog};
use tribunal_history::Status;

use super::archive;
use super::pod::{EXIT, OUTPUT, RESULT, STORE};
use crate::failure::Failure;
use crate::one_run::context::Context;

const OUTPUT_BYTES_MAX: u64 = 64 << 20;

/// Takes the fetched result out of `inbox`. Returns the run's status and standard output.
pub(super) fn result(context: &Context, inbox: &Path) -> Result<(Status, String), Failure> {
    let unusable = |error: &dyn std::fmt::Display| {
        let message = format!("cannot add the Job's runs to the store: {error}");
        Failure::new(Status::Harness, message, format!("what came is in {}", inbox.display()))
    };
    archive::unpack(&inbox.join(RESULT), inbox).map_err(|error| unusable(&error))?;
    let read = |name| text(&inbox.join(name)).map_err(|error| unusable(&error));
    let (exit, output) = (read(EXIT)?, read(OUTPUT)?);
    let (code, reason) = exit.split_once(' ').unwrap_or_default();
    let mut status = Status::of_code(code.parse().map_err(|_| unusable(&"no exit code came"))?);
    let mut report = |failure: Failure| {
        context.observer.failure(&failure);
        status = status.merge(failure.status);
    };
    if !reason.is_empty() {
        report(Failure::new(Status::Harness, format!("the Job ended early: {reason}"), ""));
    }
    match add(&inbox.join(STORE), &context.store) {
        Ok(()) => drop(fs::remove_dir_all(inbox)),
        Err(error) => report(unusable(&error)),
    }
    Ok((status, output))
}

/// Text of a file, which is empty if the run printed no result.
fn text(path: &Path) -> io::Result<String> {
    let mut text = String::new();
    if File::open(path)?.take(OUTPUT_BYTES_MAX).read_to_string(&mut text)? as u64
        == OUTPUT_BYTES_MAX
    {
        return Err(io::ErrorKind::FileTooLarge.into());
    }
    Ok(text)
}

fn add(from: &Path, store: &Path) -> Result<(), Box<dyn Error>> {
    for kind in ["runs", "batches"] {
        let entries = fs::read_dir(from.join(kind)).into_iter().flatten().flatten();
        let mut folders: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
        folders.sort();
        for folder in folders.iter().filter(|it| it.is_dir()) {
            let target = store.join(folder.strip_prefix(from)?);
            if target.symlink_metadata().is_ok() {
                return Err(format!("{} exists", target.display()).into());
            }
            // `clean` acts on a ledger, and this one is about another machine.
            if folder.join(LEDGER_FILE).exists() {
                fs::remove_file(folder.join(LEDGER_FILE))?;
            }
            fs::create_dir_all(store.join(kind))?;
            fs::rename(folder, &target)?;
            if let ("runs", Ok(run)) = (kind, RunFolder::find(store, &target.to_string_lossy())) {
                run.make_latest(store)?;
            }
        }
    }
    for line in RunLog::of(from).read()?.0 {
        RunLog::of(store).append(&line)?;
    }
    Ok(())
}
