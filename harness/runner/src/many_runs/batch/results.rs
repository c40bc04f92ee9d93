//! Results of a batch: its page, its notes and its status.

use std::path::PathBuf;

use tribunal_history::known::status_apart;
use tribunal_history::{RunLine, Status};
use tribunal_reports::known::listing_junit;
use tribunal_reports::store_pages::Subject;
use tribunal_reports::{Batch, BatchRun, Gap};

use super::{RunningBatch, Unsaved};
use crate::failure::Failure;
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::settings::{FullStatus, counts};
use crate::one_run::store::batch_folder;
use crate::one_run::store::batch_folder::Document;
use crate::released::batch_file::UNFINISHED;

/// Result of a batch.
pub struct EndedBatch {
    /// Runs and totals, for the reports.
    pub batch: Batch,
    /// Status after applying `--fail-on`.
    pub status: Status,
    /// Whether the batch is finished: all runs are done, or a failed run ended it.
    pub is_complete: bool,
    /// Suggested next command.
    pub next: Option<String>,
    /// Errors that ended the batch or prevented the saving of its results.
    pub failures: Vec<Failure>,
    /// Path of the page.
    pub page: PathBuf,
    id: String,
    asked: u64,
    tested: Subject,
}

impl EndedBatch {
    /// Content of `batch.json`.
    pub fn document(&self) -> impl serde::Serialize {
        let document =
            Document::new(&self.batch, &self.id, (self.asked, self.status), self.page.clone());
        Document { tested: Some(&self.tested), ..document }
    }

    /// The first of the runs that failed most severely.
    pub fn worst(&self) -> Option<&RunLine> {
        let lines = self.batch.runs.iter().map(|run| &run.line);
        lines.filter(|line| line.exit != 0).min_by_key(|line| {
            let apart = status_apart(line);
            let status = apart.unwrap_or(Status::of_code(line.exit));
            // An interrupted run says less about the system than a failed one.
            (apart.is_some() || !line.has_violation(), status == Status::Interrupted, status.rank())
        })
    }
}

impl RunningBatch<'_> {
    /// Writes the page with the runs so far. If the batch is killed, the page remains and does not
    /// count as a pass.
    pub(super) fn write_so_far(&mut self) {
        let (ran, asked) = (self.ran(), self.series.count);
        let words = format!("{ran} of {asked} runs so far; the batch is {UNFINISHED}");
        self.batch.gap = Some(Gap { words, is_failure: false });
        self.write();
    }

    fn write(&mut self) {
        let mut status = self.status.unwrap_or(Status::NothingRan);
        if self.unsaved == Some(Unsaved::Lines) {
            status = status.merge(Status::Harness);
        }
        let lines =
            self.batch.runs.iter().map(|run| &run.line).filter(|it| it.shrunk_from.is_none());
        let listed = self.context.known.list(lines, &[&self.tested.system]);
        let junit =
            listing_junit(&self.batch, status, &|run| counts(run, &self.settings.fail_on), &listed);
        let document = self.document(status);
        let json = serde_json::to_string_pretty(&document)
            .expect("invariant: what is stored is plain data");
        let written = batch_folder::write(&self.folder, &self.batch, &junit)
            .and_then(|()| batch_folder::replace(&self.folder, "batch.json", json.as_bytes()));
        match (written, &self.unsaved) {
            (Err(error), None | Some(Unsaved::Page(_))) => {
                self.unsaved = Some(Unsaved::Page(error.to_string()));
            }
            // The page could not be written earlier; this one contains all results.
            (Ok(()), Some(Unsaved::Page(_))) => self.unsaved = None,
            (Err(_) | Ok(()), _) => {}
        }
    }

    fn document(&self, status: Status) -> Document<'_> {
        let page = self.folder.join("index.html");
        let document = Document::new(&self.batch, &self.id, (self.series.count, status), page);
        Document { tested: Some(&self.tested), ..document }
    }

    /// Writes the results, after all runs or a premature end.
    pub(super) fn conclude(
        mut self,
        fatal: Option<Failure>,
        interrupt_counter: &InterruptCounter,
    ) -> EndedBatch {
        let (ran, is_interrupted) = (self.ran(), interrupt_counter.is_interrupted());
        self.batch.gap = self.gap(fatal.as_ref(), is_interrupted);
        self.add_notes();
        self.context.known.note(&mut self.batch, &[&self.tested.system]);
        let mut statuses: Vec<Status> = self.status.into_iter().collect();
        statuses.extend(fatal.as_ref().map(|failure| failure.status));
        // An interrupt after the last run has no effect.
        statuses.extend((is_interrupted && ran < self.series.count).then_some(Status::Interrupted));
        let status = statuses.into_iter().reduce(Status::merge).unwrap_or(Status::NothingRan);
        self.status = Some(status);
        self.write();
        if self.settings.batch.shrink && fatal.is_none() {
            self.shrink_examples(interrupt_counter);
            self.write();
        }
        EndedBatch {
            batch: Batch { partitions: self.tallies.partitions, ..self.batch },
            status: if self.unsaved.is_some() { status.merge(Status::Harness) } else { status },
            is_complete: fatal.is_none() && self.is_over,
            next: self.next.map(|(_, step)| step),
            failures: fatal
                .into_iter()
                .chain(self.unsaved.as_ref().map(Unsaved::failure))
                .collect(),
            page: self.folder.join("index.html"),
            id: self.id,
            asked: self.series.count,
            tested: self.tested,
        }
    }

    /// Reason for missing runs, if the batch was interrupted or ended by an error.
    fn gap(&self, fatal: Option<&Failure>, is_interrupted: bool) -> Option<Gap> {
        let (ran, asked) = (self.ran(), self.series.count);
        let why = match (fatal, is_interrupted) {
            (Some(failure), _) => failure.message.as_str(),
            (None, true) => "the batch was interrupted",
            (None, false) => return None,
        };
        let words = format!("{ran} of {asked} runs were made: {why}");
        (ran < asked).then_some(Gap { words, is_failure: fatal.is_some() })
    }

    fn add_notes(&mut self) {
        let (ran, asked) = (self.ran(), self.series.count);
        if ran < asked && self.batch.gap.is_none() {
            let why = "the last one failed, and --keep-going was not given";
            self.batch.notes.push(format!("{ran} of {asked} runs were made: {why}"));
        }
        if self.lost > 0 {
            let note = format!("{} earlier runs are no longer in the store's log", self.lost);
            self.batch.notes.push(note);
        }
        if self.kept_folders.removed > 0 {
            self.batch.notes.push(format!(
                "the folders of {} failed runs were removed, the least severe first; see --keep-failures",
                self.kept_folders.removed
            ));
        }
        let is_accepted = |run: &&BatchRun| {
            status_apart(&run.line) != Some(Status::Valid)
                && FullStatus::of_line(&run.line).is_accepted(&self.settings.fail_on)
        };
        let count = self.batch.runs.iter().filter(is_accepted).count();
        if count > 0 {
            let noun = if count == 1 { "run" } else { "runs" };
            let note = format!("--fail-on accepted {count} {noun} that did not pass");
            self.batch.notes.push(note);
        }
    }
}
