//! Archive of a failed run for the maintainers of its system.
//!
//! A masked copy of the run is written first, and the page and the text are rendered from that
//! copy. The stored page cannot be masked, because it holds compressed data.

mod credentials;
mod forms;
mod known;
mod logs;
mod mask;
mod plan;
mod review;
mod run_copy;
mod selection;
mod shrunk;
mod source;
mod staging;
mod text;

use std::path::PathBuf;

use serde::Serialize;
use tribunal_history::Status;
use tribunal_reports::{BugReport, summary_markdown};

use crate::failure::{Failure, usage};
use crate::one_run::context::Context;
use crate::one_run::next_steps::rust_call;
use crate::one_run::run::{report_page, told_record};
use crate::one_run::store::bundle::change_since_run;
use crate::one_run::store::find_run;
use crate::one_run::store::programs::{PROGRAMS_FILE, UsedPrograms};
use crate::one_run::store::stored::StoredRun;
use mask::Mask;
use selection::Selection;
use source::Source;
use staging::Staging;

/// Settings of an archive.
#[derive(Debug, Default)]
pub struct ArchiveSettings {
    /// New file, whose name ends in `.tar.gz` or `.tgz`.
    pub file: PathBuf,
    /// Folder of the system, instead of the recorded one.
    pub system: Option<String>,
    /// Program that speaks Maelstrom's protocol, instead of the recorded one.
    pub maelstrom: Option<String>,
    /// Files that are packed as they are.
    pub include: Vec<PathBuf>,
    /// Files and folders of the system that are left out.
    pub exclude: Vec<PathBuf>,
    /// Versions that the user states, each as `NAME=VERSION`.
    pub versions: Vec<String>,
    /// File of known findings, which need not exist.
    pub known: Option<PathBuf>,
}

/// Archive that was written.
#[derive(Debug, Serialize)]
pub struct Archived {
    /// Path of the file.
    pub archive: String,
    /// Size of the file.
    pub bytes: u64,
    /// Name of the one folder that it unpacks to.
    pub folder: String,
    /// Paths of the files in that folder.
    pub files: Vec<String>,
    /// Id of the run that it holds.
    pub run: String,
    /// Whether that run is the result of shrinking.
    pub shrunk: bool,
    /// Command that repeats the failure in the unpacked folder.
    pub command: String,
    /// Things that the reader must supply.
    pub supply: Vec<String>,
    /// Files and values that the archive lacks.
    pub left_out: Vec<String>,
    /// Lines of the system and the logs that speak of a secret, and in which none was masked.
    pub unmasked: Vec<String>,
}

/// Writes the archive of the run with this name or folder, or of its shrunk run if there is one.
///
/// # Errors
/// If the run has no violation or was changed, if its system is missing, if the content exceeds a
/// limit, or if the file exists or cannot be written.
pub fn archive(
    context: &Context,
    settings: &ArchiveSettings,
    name: &str,
) -> Result<Archived, Failure> {
    let (folder, trial) = find_run(&context.store, name)?;
    let named = StoredRun { folder, trial };
    require_failure(&named)?;
    let mut staging = Staging::beside(&settings.file)?;
    let run = shrunk::smallest(named);
    let recorded: Option<UsedPrograms> = run.folder.read_json(PROGRAMS_FILE).ok();
    let directory = recorded.as_ref().map_or("", |it| &it.directory);
    let source = Source::find(&run.trial, settings, directory.as_ref())?;
    let selection = Selection::of(&source, &run.trial.plan, settings)?;
    let mask = Mask::new(&run, &source, &selection, directory);

    let command = plan::command(&run.trial, &source.flag(&selection, &mask), &mask);
    let mut report = BugReport { command, ..BugReport::default() };
    text::add_programs(context, &mut report, &run, &source, recorded, &settings.versions)?;
    text::add_requirements(&mut report, &run.trial, &source, &mask);
    known::write(settings.known.as_deref(), &run.trial, &mask, &mut staging, &mut report)?;
    report.supply.extend(review::absolute_paths(&selection));
    selection.copy(&mut staging, &mask, &mut report)?;
    let digest = source.digest_of_copy(&selection, &staging, &mut report);
    let copy = run_copy::write(&run, &mut staging, &mask, &mut report)?;
    let (record, _) = copy.folder.shown_record(&copy.trial).map_err(run_copy::unreadable)?;
    let head = plan::write(context, &run, &record, digest, &mask, &mut staging)?;
    text::add_plan(&mut report, &copy.trial, &head);
    text::finish(&mut report, &mask);
    staging.write("report.html", report_page(&copy.folder, &copy.trial, &record).as_bytes())?;
    let record = told_record(Some(&copy.folder), &copy.trial, &record);
    staging.write("run/summary.md", summary_markdown(&copy.trial, &record).as_bytes())?;
    staging.write("README.md", report.markdown(&copy.trial, &record).as_bytes())?;
    Ok(Archived {
        archive: settings.file.display().to_string(),
        bytes: staging.pack()?,
        folder: staging.name.clone(),
        files: staging.files(),
        shrunk: run.trial.shrink_summary().is_some(),
        run: run.trial.run_id,
        command: report.command,
        supply: report.supply,
        left_out: report.left_out,
        unmasked: review::unmasked(&staging),
    })
}

/// Checks that the run shows a failure which the program can repeat.
fn require_failure(StoredRun { folder, trial }: &StoredRun) -> Result<(), Failure> {
    let id = &trial.run_id;
    if trial.violations().next().is_none() {
        let message = format!("{id} found no violation, so there is nothing to report");
        return Err(usage(message, "name a run of `tribunal list runs --verdict invalid`"));
    }
    if trial.commands.iter().any(|(_, command)| *command == rust_call(&trial.plan, id)) {
        let message = format!("{id} has parts written in Rust, which no archive can repeat");
        return Err(usage(message, "send the test's code with its regression file"));
    }
    let changed = |it| Failure::new(Status::History, it, "restore the file that the run wrote");
    change_since_run(folder).map(changed).map_or(Ok(()), Err)
}
