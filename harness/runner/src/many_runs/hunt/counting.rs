//! Counts the runs of a hunt, and decides which of them keep a folder.

use std::collections::BTreeMap;

use tribunal_history::{RunLine, Status};
use tribunal_reports::run_words;

use super::RunningHunt;
use super::round::{Source, Tried};
use crate::failure::Failure;
use crate::many_runs::batch::tallies::Tallies;
use crate::many_runs::evidence::Topic;
use crate::one_run::plan::Purpose;
use crate::one_run::run::{FinishedRun, SimSummary, attempt, run_log};

/// Number of harness errors in a row that end the hunt.
const ERRORS_IN_A_ROW_MAX: u64 = 3;
/// Largest number of runs with a harness error that are kept or reported.
const KEPT_ERRORS_MAX: u64 = 5;

/// Totals that the report shows as gates and notes.
#[derive(Default)]
pub(super) struct Counts {
    pub(super) tallies: Tallies,
    /// Number of runs for each reason of *unknown*, and each violation that the claim allows.
    pub(super) remarks: BTreeMap<String, u64>,
    /// Run that is kept if the hunt lacks evidence, to show why.
    pub(super) example: Option<(Source, SimSummary)>,
    /// Gate of the first run whose faults missed the data. Other runs cannot make up for it.
    pub(super) missed_data: Option<tribunal_history::Check>,
    errors_in_a_row: u64,
}

impl RunningHunt<'_> {
    /// Counts the next run, and lets the search learn from it.
    ///
    /// # Errors
    /// If the hunt cannot go on.
    pub(super) fn count(&mut self, tried: Result<Tried, Failure>) -> Result<(), Failure> {
        let Tried { candidate, summary, mut inspection, source } = match tried {
            Ok(tried) => tried,
            Err(failure) => {
                self.report.runs.made += 1;
                return self.count_error(failure);
            }
        };
        if summary.status == Status::Interrupted && !summary.has_violation {
            // The number of cut simulations would depend on `--jobs`.
            self.report.runs.interrupted += u64::from(matches!(source, Source::Live(_)));
            self.discard(source);
            return Ok(());
        }
        self.add_to_totals(&summary);
        self.report.assertions.absorb(inspection.assertions);
        let is_first = self.list_findings(&summary);
        self.counts.missed_data = self.counts.missed_data.take().or(inspection.missed_data);
        let reach = inspection.reach.as_ref().filter(|_| self.planned.is_virtual());
        let label = reach.map(|it| format!(", {}", candidate.label(it))).unwrap_or_default();
        if let Some(view) = &inspection.code_view {
            let has_passed = summary.status == Status::Valid;
            self.search.learn_code((&candidate, view), has_passed, inspection.reach.as_mut());
        }
        let new = inspection.reach.map_or(0, |reach| self.search.learn(candidate, reach));
        // With a point only for each round, a short hunt would seem to rise steadily.
        let before = self.night.curve.last().map_or(0, |point| point.1);
        self.night.advance(self.report.runs.made, before + new as u64);
        if let Source::Live(done) = &source {
            let mut line = self.line(done);
            if summary.status == Status::Valid && !summary.is_known {
                (line.verdict, line.exit) = (tribunal_history::Verdict::Valid, 0);
            }
            let (number, words) = (self.report.runs.made, run_words(&line));
            let workload = line.workload;
            self.context.say(format!("[{number:>3}]  {new:>4} new   {workload}{label}   {words}"));
        }
        let doubt = inspection.doubt.unwrap_or_else(|| "too few results".into());
        match summary.status {
            Status::Invalid => self.count_violation(source, &summary, &inspection.violations)?,
            _ if summary.has_violation => {
                self.count_unconfirmed(source, &summary, &inspection.violations, &doubt)?;
            }
            Status::Valid if summary.is_known => self.count_known(source, &summary, is_first)?,
            Status::Valid => {
                self.report.runs.valid += 1;
                self.hold_or_discard(source, summary);
            }
            Status::Unknown => {
                self.report.runs.unknown += 1;
                *self.counts.remarks.entry(format!("unknown by {doubt}")).or_default() += 1;
                self.hold_or_discard(source, summary);
            }
            _ => return self.count_broken(source, &summary),
        }
        self.counts.errors_in_a_row = 0;
        Ok(())
    }

    /// Makes a run the example if it explains more than the present one: best a system that did not
    /// recover, then a topic without a verdict, or else an *unknown*.
    fn hold_or_discard(&mut self, source: Source, summary: SimSummary) {
        let evidence = &self.counts.tallies.evidence;
        let worth = |run: &SimSummary| {
            let has_open_topic = Topic::all_of(run).any(|it| !evidence.has_judged(&it));
            (run.is_stuck, has_open_topic, run.status == Status::Unknown)
        };
        let held = self.counts.example.as_ref().map(|(_, run)| worth(run));
        if worth(&summary) <= held.unwrap_or_default() {
            self.discard(source);
        } else if let Some((replaced, _)) = self.counts.example.replace((source, summary)) {
            self.discard(replaced);
        }
    }

    fn add_to_totals(&mut self, summary: &SimSummary) {
        self.report.runs.made += 1;
        self.report.operations += summary.operations;
        self.report.faults += summary.faults;
        self.counts.tallies.add(summary);
        for kind in &summary.expected {
            *self.counts.remarks.entry(kind.to_string()).or_default() += 1;
        }
    }

    /// Counts a run in which the harness failed.
    fn count_broken(&mut self, source: Source, summary: &SimSummary) -> Result<(), Failure> {
        let help = "see the reports of the runs that were kept";
        let failure = if self.report.runs.harness < KEPT_ERRORS_MAX {
            let (done, line) = self.keep(source, summary)?;
            let failure = Failure::new(summary.status, &line.sentence, help);
            self.report.other_runs.push(line);
            done.failure.unwrap_or(failure)
        } else {
            let message = match &source {
                Source::Live(done) => self.line(done).sentence,
                Source::Simulated(_) => "the simulation ended without a verdict".to_owned(),
            };
            self.discard(source);
            Failure::new(summary.status, message, help)
        };
        self.count_error(failure)
    }

    fn count_error(&mut self, failure: Failure) -> Result<(), Failure> {
        self.report.runs.harness += 1;
        self.counts.errors_in_a_row += 1;
        let (number, message) = (self.report.runs.made, &failure.message);
        // A machine that cannot start the first run will not start the second.
        if number == 1 && failure.status == Status::Environment {
            return Err(failure);
        }
        self.add_status(failure.status.merge(Status::Harness));
        if self.counts.errors_in_a_row >= ERRORS_IN_A_ROW_MAX {
            let message = format!("{ERRORS_IN_A_ROW_MAX} runs in a row broke, the last: {message}");
            return Err(Failure { message, ..failure });
        }
        if self.report.runs.harness <= KEPT_ERRORS_MAX {
            self.report.notes.push(format!("run {number} broke: {message}"));
        }
        Ok(())
    }

    /// Gives a run its folder, and its line in the store's log.
    ///
    /// # Errors
    /// If a simulation cannot be stored, or differs when it is repeated.
    pub(super) fn keep(
        &self,
        source: Source,
        summary: &SimSummary,
    ) -> Result<(FinishedRun, RunLine), Failure> {
        let done = match source {
            Source::Live(done) => *done,
            Source::Simulated(mut prepared) => {
                // The end of the budget must not cut the repetition.
                prepared.context = self.context.clone();
                prepared.purpose = Purpose::Search(self.position(0));
                let done = attempt(*prepared, &self.planned.fixed)?;
                if let Some(message) = summary.contradiction(&done) {
                    return Err(self.context.not_repeated(message));
                }
                done
            }
        };
        let line = self.line(&done);
        run_log::append(self.context, &line);
        Ok((done, line))
    }

    pub(super) fn discard(&self, source: Source) {
        if let Source::Live(done) = source {
            done.discard(self.context);
        }
    }

    pub(super) fn line(&self, done: &FinishedRun) -> RunLine {
        let (context, id) = (self.context, &done.trial.run_id);
        let line = run_log::line(context, &self.planned.fixed, done, Some(&self.report.id), true);
        // No flags give the faults of such a run.
        let repeat = match done.trial.commands.first() {
            Some((_, command)) if context.own.is_empty() => command.clone(),
            _ => format!("test.run_plan({id:?})"),
        };
        RunLine { repeat, ..line }
    }
}
