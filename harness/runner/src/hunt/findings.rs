//! Findings of a hunt: one for each kind of failure, each with a regression test.

use std::path::Path;
use std::time::Instant;

use tribunal_history::Status;
use tribunal_history::collect::CollectVec;
use tribunal_reports::hunt::{FindingState, HuntFinding};

use super::RunningHunt;
use super::round::Source;
use super::state::file_name;
use crate::context::Context;
use crate::failure::Failure;
use crate::regression::{run_regression, write_regression};
use crate::run::{FailureKind, SimSummary};
use crate::settings::Settings;
use crate::shrink::{needs, shrink_run};

/// Largest number of new findings of one hunt. Further violations are only counted.
const FINDINGS_MAX: usize = 20;

impl RunningHunt<'_> {
    /// Counts a run with these violations. One bug often breaks several promises, so the run
    /// belongs to the finding of its first violation, unless it has one that no finding shows.
    ///
    /// # Errors
    /// If a new finding cannot be stored.
    pub(super) fn count_violation(
        &mut self,
        source: Source,
        summary: &SimSummary,
        kinds: &[FailureKind],
    ) -> Result<(), Failure> {
        self.report.runs.invalid += 1;
        self.add_status(Status::Invalid);
        let mut names: Vec<String> = kinds.iter().map(ToString::to_string).collect_vec();
        let findings = &mut self.report.findings;
        let unseen = names.iter().position(|name| !findings.iter().any(|it| it.shows(name)));
        let known = findings.iter_mut().find(|it| it.fails() && names.first() == Some(&it.kind));
        let new = if known.is_some() { unseen } else { (!kinds.is_empty()).then_some(0) };
        let Some(new) = new.filter(|_| self.unshrunk.len() < FINDINGS_MAX) else {
            known.into_iter().for_each(|finding| finding.hits += 1);
            self.discard(source);
            return Ok(());
        };
        let mut finding = HuntFinding::default();
        (finding.kind, finding.also) = (names.remove(new), names);
        (finding.run, finding.seconds) = (self.report.runs.made, self.clock.seconds());
        finding.hits = 1;
        finding.hunt.clone_from(&self.report.id);
        self.night.found.push(finding.run);
        self.context.say(format!("run {} fails: {}", finding.run, finding.kind));
        let stored = self.keep(source, summary).and_then(|(done, line)| {
            let name = format!("{}-{}.json", file_name(&finding.kind), summary.seed);
            let path = self.state_folder.regression(name.as_ref());
            self.unshrunk.push((
                self.report.findings.len(),
                kinds[new].clone(),
                line.run_id.clone(),
            ));
            (finding.needs, finding.example) = (needs(&done), Some(line));
            finding.faults = done.trial.plan.schedule.faults.len();
            // The test is written now, in case the hunt is killed before it shrinks the run.
            finding.command = write_regression(self.context, &done, (1, 1), &path)?;
            finding.regression = path.display().to_string();
            self.state.note(&finding);
            Ok(())
        });
        self.report.findings.push(finding);
        stored
    }

    /// Shrinks the new findings. Each gets an equal part of the time that is left.
    pub(super) fn shrink_findings(&mut self) {
        let (began, unshrunk) = (Instant::now(), std::mem::take(&mut self.unshrunk));
        for (done, (position, kind, run_id)) in unshrunk.iter().enumerate() {
            let left = self.planned.shrink_budget.saturating_sub(began.elapsed());
            if left.is_zero() || self.interrupts.is_interrupted() {
                return;
            }
            let (context, budget) = (self.context, left / (unshrunk.len() - done) as u32);
            let finding = &mut self.report.findings[*position];
            let shrunk = shrink_run(context, &self.planned.fixed, run_id, Some(kind), budget);
            let written = shrunk.and_then(|shrunk| {
                let (rate, path) = ((shrunk.failed, shrunk.tried), Path::new(&finding.regression));
                finding.command = write_regression(context, &shrunk.run, rate, path)?;
                (finding.failed, finding.tried) = rate;
                (finding.faults, finding.shrunk_faults) = (shrunk.faults.0, Some(shrunk.faults.1));
                (finding.needs, finding.example) = (shrunk.needs, Some(shrunk.line));
                Ok(())
            });
            match written {
                Ok(()) => self.state.note(finding),
                Err(failure) => finding.remark = format!("not shrunk: {}", failure.message),
            }
        }
    }

    /// Performs the regression tests of earlier findings, within half of the budget.
    pub(super) fn retest_findings(&mut self, timed: &Context) {
        self.clock.interrupt_after(self.planned.budget / 2);
        for mut finding in self.state.open_findings() {
            let path = self.state_folder.move_here(&mut finding);
            let is_repeated = |it: &HuntFinding| it.fails() && it.kind == finding.kind;
            // The user dismisses a finding by removing its file.
            if self.report.findings.iter().any(is_repeated) || !path.exists() {
                continue;
            }
            self.clock.show(format!("trying again: {}", finding.kind), 0.0);
            (finding.run, finding.hits) = (0, 0);
            let status = self.retest(timed, &mut finding).unwrap_or_else(|reason| {
                finding.remark = reason;
                Status::Unknown
            });
            finding.state = match status {
                Status::Valid => FindingState::Gone,
                Status::Invalid => FindingState::Again,
                _ => FindingState::Undecided,
            };
            finding.seconds = self.clock.seconds();
            self.add_status(status);
            self.state.note(&finding);
            self.report.findings.push(finding);
        }
        self.clock.show("first run".to_owned(), 0.0);
    }

    /// Status of a finding's regression test, or the reason why it has none.
    fn retest(&self, timed: &Context, finding: &mut HuntFinding) -> Result<Status, String> {
        let cut = || match self.interrupts.is_interrupted() {
            true => "the hunt was interrupted".to_owned(),
            false => "half of --budget did not suffice for the regression tests".to_owned(),
        };
        if self.clock.is_late() || self.interrupts.is_interrupted() {
            return Err(cut());
        }
        let Settings { system, maelstrom, sites, mut options, .. } = self.planned.fixed.clone();
        // Files of live runs lack private options. A shrunk simulation must stay as it is.
        options.retain(|_| !self.planned.is_simulated());
        let plan = Some(finding.regression.clone());
        let settings = Settings { system, maelstrom, sites, options, plan, ..Settings::default() };
        let retested = run_regression(timed, &settings).map_err(|failure| failure.message)?;
        let retested = retested.ok_or("its file is not a regression test")?;
        if retested.status == Status::Interrupted {
            return Err(cut());
        }
        (finding.remark, finding.example) = (retested.sentence, retested.failed.map(|it| it.1));
        Ok(retested.status)
    }
}
