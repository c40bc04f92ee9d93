//! Results of a batch: its page, its notes, its exit and its text on the terminal.

use tribunal_reports::{BatchRun, Gap, Style, batch_markdown, batch_table};

use super::folder::Document;
use super::{RunningBatch, Unsaved, folder};
use crate::args::Format;
use crate::exit::{Exit, Failure};
use crate::interrupts::InterruptCounter;
use crate::run::after_fail_on;
use crate::{ci, output};

impl RunningBatch<'_> {
    /// Writes the page with the runs so far. If the batch is killed, the page remains and does not
    /// count as a pass.
    pub(super) fn write_so_far(&mut self) {
        let (ran, asked) = (self.ran(), self.series.count);
        let words = format!("{ran} of {asked} runs so far; the batch is running or was killed");
        self.batch.gap = Some(Gap { words, is_failure: false });
        self.write();
    }

    fn write(&mut self) {
        let document = self.document(self.exit.unwrap_or(Exit::NothingRan));
        let json = serde_json::to_string_pretty(&document)
            .expect("invariant: what is stored is plain data");
        let written = folder::write(&self.folder, &self.batch)
            .and_then(|()| folder::replace(&self.folder, "batch.json", json.as_bytes()));
        match (written, &self.unsaved) {
            (Err(error), None | Some(Unsaved::Page(_))) => {
                self.unsaved = Some(Unsaved::Page(error.to_string()));
            }
            // The page could not be written earlier; this one contains all results.
            (Ok(()), Some(Unsaved::Page(_))) => self.unsaved = None,
            (Err(_) | Ok(()), _) => {}
        }
    }

    fn document(&self, exit: Exit) -> Document<'_> {
        let page = self.folder.join("index.html");
        let document = Document::new(&self.batch, &self.id, (self.series.count, exit), page);
        Document { tested: Some(&self.tested), ..document }
    }

    /// Writes the results, after all runs or a premature end. Returns the exit.
    pub(super) fn conclude(
        &mut self,
        fatal: Option<&Failure>,
        interrupt_counter: &InterruptCounter,
    ) -> Exit {
        let (ran, is_interrupted) = (self.ran(), interrupt_counter.is_interrupted());
        self.batch.gap = self.gap(fatal, is_interrupted);
        self.add_notes();
        let mut exits: Vec<Exit> = self.exit.into_iter().collect();
        exits.extend(fatal.map(|failure| failure.exit));
        // An interrupt after the last run has no effect.
        exits.extend((is_interrupted && ran < self.series.count).then_some(Exit::Interrupted));
        let exit = exits.into_iter().reduce(Exit::merge).unwrap_or(Exit::NothingRan);
        self.exit = Some(exit);
        self.write();
        if self.args.batch.shrink && fatal.is_none() {
            self.shrink_examples(interrupt_counter);
            self.write();
        }
        if self.unsaved.is_some() { exit.merge(Exit::Harness) } else { exit }
    }

    /// Prints the results of a concluded batch. Returns the exit.
    pub(super) fn report(&self, fatal: Option<&Failure>) -> Exit {
        let exit = self.exit.unwrap_or(Exit::NothingRan);
        let exit = if self.unsaved.is_some() { exit.merge(Exit::Harness) } else { exit };
        match self.cli.format {
            Format::Json => output::json(&self.document(exit)),
            Format::Text => self.print(),
        }
        if let Some(failure) = fatal {
            output::failure(failure);
        }
        if let Some(unsaved) = &self.unsaved {
            output::failure(&unsaved.failure());
        }
        ci::report_batch(&self.batch, &batch_markdown(&self.batch), &self.args.fail_on);
        if self.args.open {
            output::open(&self.folder.join("index.html"));
        }
        exit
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
            let exit = Exit::of_code(run.line.exit);
            exit != Exit::Valid && after_fail_on(exit, &self.args.fail_on) == Exit::Valid
        };
        let count = self.batch.runs.iter().filter(is_accepted).count();
        if count > 0 {
            let noun = if count == 1 { "run" } else { "runs" };
            let note = format!("--fail-on accepted {count} {noun} that did not pass");
            self.batch.notes.push(note);
        }
    }

    fn print(&self) {
        let style = Style { color: output::coloured() };
        output::line(batch_table(&self.batch, style).trim_end());
        output::line("");
        let page = self.folder.join("index.html");
        if page.is_file() {
            output::line(format!("  page     {}", output::file_url(&page)));
        }
        let worst = self.batch.runs.iter().filter(|run| run.line.exit != 0).min_by_key(|run| {
            let exit = Exit::of_code(run.line.exit);
            let rank = exit.rank();
            // An interrupted run says less about the system than a failed one.
            (exit == Exit::Interrupted, rank)
        });
        if let Some(worst) = worst {
            let report = worst.line.report.as_ref().map(|report| self.cli.store.join(report));
            if let Some(report) = report.filter(|report| report.is_file()) {
                output::line(format!("  report   {}", output::file_url(&report)));
            }
            output::line(format!("  repeat   {}", worst.line.repeat));
        }
        if let Some((_, step)) = &self.next {
            output::line(format!("  next     {step}"));
        }
    }
}
