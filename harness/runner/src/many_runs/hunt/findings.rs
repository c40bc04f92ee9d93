//! Findings of a hunt: one for each failure, each with a regression test.
//!
//! An unconfirmed violation does not stop the search, and later hunts try it again.

use std::path::Path;
use std::time::Instant;

use tribunal_history::known::Signature;
use tribunal_history::{Digest, GateKind, Status};
use tribunal_reports::hunt::{FindingState, HuntFinding};

use super::RunningHunt;
use super::round::Source;
use super::state::{file_name, now};
use crate::failure::Failure;
use crate::many_runs::evidence::pooled_rate;
use crate::many_runs::regression::KeptRun;
use crate::many_runs::shrink::{needs, shrink_run, write_regression};
use crate::one_run::identity::Identity;
use crate::one_run::run::{FinishedRun, SimSummary, Violation};

/// Largest number of new findings of one hunt. Further violations are only counted.
const FINDINGS_MAX: usize = 20;
/// Number of runs with an unconfirmed violation after which only new kinds keep their run.
const UNCONFIRMED_KEPT_MAX: u64 = 20;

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
        violations: &[Violation],
    ) -> Result<(), Failure> {
        self.report.runs.invalid += 1;
        self.add_status(Status::Invalid);
        let findings = &mut self.report.findings;
        let is_shown = |seen: &Violation| findings.iter().any(|it| it.fails() && shows(it, seen));
        let unseen = violations.iter().position(|it| !is_shown(it));
        let first = violations.first();
        let known = findings
            .iter_mut()
            .find(|it| it.fails() && first.is_some_and(|seen| is_about(it, seen)));
        let new = if known.is_some() { unseen } else { first.map(|_| 0) };
        let Some(new) = new.filter(|_| self.unshrunk.len() < FINDINGS_MAX) else {
            known.into_iter().for_each(|finding| finding.hits += 1);
            self.discard(source);
            return Ok(());
        };
        self.add_finding(HuntFinding::default(), |hunt| hunt.keep(source, summary), violations, new)
    }

    /// Counts a run whose violations `doubt` keeps from being *invalid*. The search goes on, as
    /// another run may confirm them. They get a finding, so that later hunts try them again.
    ///
    /// # Errors
    /// If the run cannot be stored.
    pub(super) fn count_unconfirmed(
        &mut self,
        source: Source,
        summary: &SimSummary,
        violations: &[Violation],
        doubt: &str,
    ) -> Result<(), Failure> {
        self.report.runs.unknown += 1;
        self.report.runs.unconfirmed += 1;
        self.add_status(Status::Unknown);
        // The end of the budget is no interrupt of the hunt.
        if summary.status != Status::Interrupted {
            self.add_status(summary.status);
        }
        let findings = &mut self.report.findings;
        let is_first = |it: &HuntFinding| violations.first().is_some_and(|seen| is_about(it, seen));
        let is_unconfirmed = |it: &HuntFinding| it.state == FindingState::Unconfirmed;
        let has_room = findings.iter().filter(|it| is_unconfirmed(it)).count() < FINDINGS_MAX;
        match findings.iter_mut().find(|it| is_unconfirmed(it) && is_first(it)) {
            Some(known) => known.hits += 1,
            None if has_room && !violations.is_empty() => {
                let mut finding = HuntFinding::default();
                finding.state = FindingState::Unconfirmed;
                finding.remark = format!("its run is unknown by {doubt}");
                return self.add_finding(finding, |hunt| hunt.keep(source, summary), violations, 0);
            }
            None => {}
        }
        if self.report.runs.unconfirmed <= UNCONFIRMED_KEPT_MAX {
            let (_, line) = self.keep(source, summary)?;
            self.report.other_runs.push(line);
        } else {
            self.discard(source);
        }
        Ok(())
    }

    /// Counts the run in which the test of an earlier finding has met another failure.
    ///
    /// # Errors
    /// If its finding cannot be stored.
    pub(super) fn count_retest(&mut self, run: KeptRun) -> Result<(), Failure> {
        self.report.runs.made += 1;
        self.report.runs.invalid += 1;
        let violations = run.0.judged().new_violations(&self.context.known);
        // An earlier finding that is tested later may be about it.
        let earlier = self.state.open_findings();
        let is_earlier = |seen| earlier.iter().any(|it| it.fails() && is_about(it, seen));
        match violations.iter().position(|seen| !is_earlier(seen)) {
            Some(new) => self.add_finding(HuntFinding::default(), |_| Ok(run), &violations, new),
            None => {
                self.report.other_runs.push(run.1);
                Ok(())
            }
        }
    }

    /// Completes a finding for the violation at position `new`, and stores its run and its test.
    fn add_finding(
        &mut self,
        mut finding: HuntFinding,
        keep: impl FnOnce(&Self) -> Result<KeptRun, Failure>,
        violations: &[Violation],
        new: usize,
    ) -> Result<(), Failure> {
        let violation = &violations[new];
        finding.kind = violation.kind().to_string();
        finding.details = violation.details();
        for other in violations.iter().map(|it| it.kind().to_string()) {
            if other != finding.kind && !finding.also.contains(&other) {
                finding.also.push(other);
            }
        }
        let has_namesake = self.report.findings.iter().any(|it| it.kind == finding.kind);
        (finding.run, finding.seconds) = (self.report.runs.made, self.clock.seconds());
        let rate = pooled_rate(finding.run, (0, 0));
        (finding.hits, finding.rate, finding.last_failed) = (1, Some(rate), now());
        finding.hunt.clone_from(&self.report.id);
        self.night.found.push(finding.run);
        let result = if finding.fails() { "fails" } else { "has an unconfirmed violation" };
        self.context.say(format!("run {} {result}: {}", finding.run, finding.kind));
        let stored = keep(self).and_then(|(done, line)| {
            // A variation has the seed of its original, and must not replace a confirmed test.
            let suffix = if finding.fails() { "" } else { "-unconfirmed" };
            let mut stem = file_name(&finding.kind);
            // Two messages of assertions may have the same first words.
            if violation.kind().is_assertion() || has_namesake {
                let title = finding.kind.clone() + &finding.details;
                stem += &format!("-{:08x}", Digest::of(title.as_bytes()).0 as u32);
            }
            let name = format!("{stem}-{}{suffix}.json", line.seed);
            let path = self.state_folder.regression(name.as_ref());
            if finding.fails() {
                let position = self.report.findings.len();
                self.unshrunk.push((position, violation.clone(), line.run_id.clone()));
            }
            (finding.needs, finding.example) = (needs(&done), Some(line));
            (finding.signatures, finding.crash_places) = (signatures(&done), crash_places(&done));
            let repetition = done.trial.health_row(GateKind::RepeatsExactly);
            finding.repeats_exactly = repetition.and_then(|row| row.passed);
            finding.faults = done.trial.plan.schedule.faults.len();
            // The test is written now, in case the hunt is killed before it shrinks the run.
            finding.command = write_regression(self.context, &done, Some(violation), rate, &path)?;
            finding.regression = path.display().to_string();
            self.state.note(&finding);
            Ok(())
        });
        self.report.findings.push(finding);
        stored
    }

    /// Shrinks the new findings. Each gets an equal part of the time that is left.
    pub(super) fn shrink_findings(&mut self) {
        let unshrunk = std::mem::take(&mut self.unshrunk);
        // Time that the search and the live tries took beyond their budget is no longer there.
        let began = Instant::now().min(self.clock.began + self.planned.budget);
        let mut settings = self.planned.fixed.clone();
        settings.batch.jobs = self.planned.live_jobs;
        for (done, (position, violation, run_id)) in unshrunk.iter().enumerate() {
            let left = self.planned.shrink_budget.saturating_sub(began.elapsed());
            let finding = &mut self.report.findings[*position];
            if self.interrupts.is_interrupted() {
                return;
            } else if left.is_zero() {
                "not shrunk: --shrink-budget was over".clone_into(&mut finding.remark);
                continue;
            }
            let context = self.context;
            let budget = left / (unshrunk.len() - done) as u32;
            let shrunk = shrink_run(context, &settings, run_id, Some(violation), budget);
            let written = shrunk.and_then(|shrunk| {
                let fresh = (shrunk.failed, shrunk.tried);
                let (rate, path) =
                    (pooled_rate(finding.run, fresh), Path::new(&finding.regression));
                finding.command =
                    write_regression(context, &shrunk.run, Some(violation), rate, path)?;
                (finding.failed, finding.tried) = fresh;
                finding.rate = Some(rate);
                finding.signatures = signatures(&shrunk.run);
                finding.crash_places = crash_places(&shrunk.run);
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
}

fn signatures(run: &FinishedRun) -> Vec<Signature> {
    run.judged().forbidden().into_iter().map(|it| it.signature).collect()
}

fn crash_places(run: &FinishedRun) -> String {
    run.trial.health_row(GateKind::CrashPlaces).map(|it| it.figure.clone()).unwrap_or_default()
}

/// Whether the run of a finding has this violation. Earlier releases stored only its kind.
fn has(finding: &HuntFinding, seen: &Violation) -> bool {
    finding.signatures.is_empty()
        || finding.signatures.iter().any(|it| Identity::of(it).covers(&seen.signature))
}

/// Whether a finding is about this violation.
fn is_about(finding: &HuntFinding, seen: &Violation) -> bool {
    finding.kind == seen.kind().to_string() && has(finding, seen)
}

/// Whether a finding is about this violation, or reports it beside its own. Each message of an
/// assertion gets its own finding.
fn shows(finding: &HuntFinding, seen: &Violation) -> bool {
    let is_beside = finding.also.contains(&seen.kind().to_string()) && !seen.kind().is_assertion();
    is_about(finding, seen) || is_beside && has(finding, seen)
}
