//! Results that a [`Test`](crate::Test) returns.

use std::fmt;
use std::path::{Path, PathBuf};

use tribunal_history::{Record, RunLine, Status, Trial, View};
use tribunal_reports::{Style, batch_table, brief_terminal};

use crate::failure::Failure;
use crate::many_runs::batch::EndedBatch;
use crate::one_run::run::FinishedRun;
use crate::text::without_controls;

const PLAIN: Style = Style { color: false };

/// A judged run. It displays as the verdict, the counterexample and the path of the report.
#[must_use = "a violation fails no test before `assert_valid` is called"]
pub struct Run {
    done: FinishedRun,
    line: RunLine,
}

impl Run {
    pub(super) fn new(mut done: FinishedRun, line: RunLine) -> Result<Run, Failure> {
        let failure = done.failure.take();
        let run = Run { done, line };
        let Some(failure) = failure else { return Ok(run) };
        Err(Failure {
            help: format!("{} (run {})", failure.help, run.folder().display()),
            ..failure
        })
    }

    /// The verdict, or what else went wrong: an error of the harness, or a missed threshold.
    /// [Known findings](crate::Test::known_findings) do not count.
    pub fn status(&self) -> Status {
        self.done.result().status(View::APART)
    }

    /// Fails the calling test unless the run is valid.
    ///
    /// # Panics
    /// With the description of the run, also if its verdict is *unknown*.
    #[track_caller]
    pub fn assert_valid(&self) {
        assert!(self.status() == Status::Valid, "\n{self}");
    }

    /// Plan, gates, findings and verdict: the content of `run.json`.
    pub const fn trial(&self) -> &Trial {
        &self.done.trial
    }

    /// History, faults and events of the nodes.
    pub const fn record(&self) -> &Record {
        &self.done.record
    }

    /// Path of the HTML report.
    pub fn report(&self) -> &Path {
        &self.done.report
    }

    /// Folder of the run.
    pub fn folder(&self) -> &Path {
        self.done.report.parent().expect("invariant: a report is in the folder of its run")
    }
}

impl AsRef<Path> for Run {
    fn as_ref(&self) -> &Path {
        self.folder()
    }
}

impl fmt::Display for Run {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = brief_terminal(self.trial(), &self.done.told_record(), PLAIN);
        writeln!(f, "{}", without_controls(text.trim_end(), false))?;
        if let Some(failure) = &self.done.unverified {
            writeln!(f, "error: {failure}")?;
        }
        match &self.done.unsaved {
            Some(reason) => writeln!(f, "error: the run is over, but {reason}")?,
            None => writeln!(f, "  report   {}", self.report().display())?,
        }
        write!(f, "  repeat   {}", self.line.repeat)
    }
}

impl fmt::Debug for Run {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Many judged runs. They display as a table, with the seed of the worst one.
#[must_use = "a violation fails no test before `assert_valid` is called"]
pub struct Runs {
    ended: EndedBatch,
    store: PathBuf,
}

impl Runs {
    pub(super) fn new(mut ended: EndedBatch, store: &Path) -> Result<Runs, Failure> {
        // An error must not hide the violation of an earlier run.
        if ended.status != Status::Invalid && !ended.failures.is_empty() {
            return Err(ended.failures.remove(0));
        }
        Ok(Runs { ended, store: store.to_path_buf() })
    }

    /// The most severe status, of those that `fail-on` does not accept.
    pub const fn status(&self) -> Status {
        self.ended.status
    }

    /// Fails the calling test unless the status is *valid*.
    ///
    /// # Panics
    /// With the table of the runs that did not pass.
    #[track_caller]
    pub fn assert_valid(&self) {
        assert!(self.status() == Status::Valid, "\n{self}");
    }

    /// Folder of the first run that failed most severely; `None` if all passed.
    pub fn worst(&self) -> Option<PathBuf> {
        self.ended.worst().map(|line| self.store.join("runs").join(&line.run_id))
    }

    /// Path of the HTML page of all runs.
    pub fn page(&self) -> &Path {
        &self.ended.page
    }
}

impl fmt::Display for Runs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let table = batch_table(&self.ended.batch, PLAIN);
        writeln!(f, "{}\n", without_controls(table.trim_end(), false))?;
        for failure in &self.ended.failures {
            writeln!(f, "error: {failure}")?;
        }
        write!(f, "  page     {}", self.page().display())?;
        self.ended.worst().map_or(Ok(()), |worst| write!(f, "\n  repeat   {}", worst.repeat))
    }
}

impl fmt::Debug for Runs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
