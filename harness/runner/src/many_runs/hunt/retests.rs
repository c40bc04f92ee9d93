//! Tries the findings of earlier hunts again, and decides which are gone.
//!
//! The rate of a finding counts the runs of the hunt up to it, and the fresh runs that end
//! shrinking. If enough fresh runs fail, they alone give the rate, so shrinking saves many passes.
//! Passes add up over hunts, but not over shards, and a violation in any shard resets them.

use tribunal_history::Status;
use tribunal_history::known::Sighting;
use tribunal_reports::hunt::{FindingState, HuntFinding, Streak};
use tribunal_reports::known::ListedFinding;

use super::RunningHunt;
use super::state::now;
use crate::many_runs::evidence::{pooled_rate, repetitions};
use crate::many_runs::regression::{Retested, continue_regression};
use crate::one_run::clusters::VIRTUAL;
use crate::one_run::context::Context;
use crate::one_run::settings::Settings;

impl RunningHunt<'_> {
    /// Performs the regression tests of earlier findings, within their part of the budget.
    pub(super) fn retest_findings(&mut self, timed: &Context) {
        for mut finding in self.state.open_findings() {
            let path = self.state_folder.move_here(&mut finding);
            let is_repeated = |it: &HuntFinding| it.fails() && it.is_listed_as(&finding);
            // The user dismisses a finding by removing its file.
            if self.report.findings.iter().any(is_repeated) || !path.exists() {
                continue;
            }
            if self.has_become_known(&finding) {
                continue;
            }
            self.clock.show(format!("trying again: {}", finding.kind), 0.0);
            let status = self.retest(timed, &mut finding);
            finding.seconds = self.clock.seconds();
            self.add_status(status);
            self.state.note(&finding);
            self.report.findings.push(finding);
        }
        self.clock.show("first run".to_owned(), 0.0);
    }

    /// Gives a finding its result in this hunt, and returns the status that follows from it.
    fn retest(&mut self, timed: &Context, finding: &mut HuntFinding) -> Status {
        let first_rate = pooled_rate(finding.run, (finding.failed, finding.tried));
        let (failed, tried) = *finding.rate.get_or_insert(first_rate);
        finding.streak.needed = repetitions((failed, tried));
        (finding.run, finding.hits, finding.state) = (0, 0, FindingState::Undecided);
        let retested = match self.perform_test(timed, finding) {
            Ok(retested) => retested,
            Err(reason) => {
                finding.remark = reason;
                return Status::Unknown;
            }
        };
        if retested.status == Status::Invalid
            && retested.has_other_failure
            && let Some(run) = retested.failed
        {
            finding.remark = retested.sentence;
            let counted = self.count_retest(run);
            self.failures.extend(counted.err());
            return Status::Invalid;
        }
        let has_violation = retested.full_status().has_violation;
        let Retested { status, streak, sentence, failed: example, known, is_exact, .. } = retested;
        (finding.streak, finding.remark) = (streak, sentence);
        finding.example = example.map(|(_, line)| line);
        // Its test may have shown the finding itself, which is then not gone.
        let may_be_known = !known.is_empty();
        let seen = finding.example.iter().flat_map(Sighting::of_line);
        let seen = seen.map(|it| ListedFinding::of(it, &self.night.started));
        seen.chain(known).for_each(|it| it.add_to(&mut self.report.listed));
        if has_violation {
            let runs = streak.passed.saturating_add(1);
            // The exact run fails every night, however rare the failure is after a change.
            if !is_exact {
                finding.rate = Some((failed.saturating_add(1), tried.saturating_add(runs)));
            }
            (finding.streak, finding.last_failed) = (Streak::default(), now());
        }
        match status {
            Status::Valid if may_be_known => {
                (finding.state, finding.streak) = (FindingState::Known, Streak::default())
            }
            Status::Valid => finding.state = FindingState::Gone,
            Status::Invalid => finding.state = FindingState::Again,
            _ if has_violation => finding.state = FindingState::Unconfirmed,
            Status::Interrupted => finding.remark = self.why_cut(),
            _ => {}
        }
        if status == Status::Interrupted { Status::Unknown } else { status }
    }

    /// Result of a finding's regression test, or the reason why it has none.
    fn perform_test(&self, timed: &Context, finding: &HuntFinding) -> Result<Retested, String> {
        if self.deadline.has_passed() || self.interrupts.is_interrupted() {
            return Err(self.why_cut());
        }
        let Settings { system, maelstrom, sites, mut options, .. } = self.planned.fixed.clone();
        // Files of live runs lack private options. A shrunk simulation must stay as it is.
        options.retain(|_| !self.planned.abilities().repeats_exactly);
        // An exact run needs the keys that shrinking has left.
        options.retain(|it| self.planned.cluster != VIRTUAL || !it.starts_with("keys="));
        let plan = Some(finding.regression.clone());
        let mut settings =
            Settings { system, maelstrom, sites, options, plan, ..Settings::default() };
        settings.batch.jobs = self.planned.live_jobs;
        let retested = continue_regression(timed, &settings, Some(finding.streak));
        let retested = retested.map_err(|failure| failure.message)?;
        retested.ok_or_else(|| "its file is not a regression test".to_owned())
    }

    fn why_cut(&self) -> String {
        match self.interrupts.is_interrupted() {
            true => "the hunt was interrupted".to_owned(),
            false => "half of --budget did not suffice for the regression tests".to_owned(),
        }
    }
}
