//! Sentences about a run besides its headline and its story.

use std::collections::BTreeSet;

use tribunal_history::properties::{COMMANDS, CONVERGES, FAILURE_DETECTOR, ISOLATION};
use tribunal_history::{
    DetailKind, ExpectedViolation, FaultFamily, Finding, GateKind, Record, RunState, Trial, Verdict,
};

use crate::released::limits_grade;
use crate::run::rows::{ROWS_MAX, SENTENCE_MAX, threshold};
use crate::run::status::RunStatus;
use crate::run::{assertions, wipes, world};
use crate::text::{capitalised, clean};

/// Largest number of remarks, and largest length of one.
const REMARKS_MAX: usize = 5;
const REMARK_CHARS_MAX: usize = 400;
/// Checkers whose summaries contain measurements or a level. Reports show these for a pass as well.
const MEASURING_CHECKERS: [&str; 4] = [FAILURE_DETECTOR, CONVERGES, COMMANDS, ISOLATION];

/// Sentences with full stops, in order.
#[derive(Default)]
pub(crate) struct Notes {
    /// Those that a reader of the verdict must know.
    pub(crate) first: Vec<String>,
    /// Those for `-v` and the rest of the page.
    pub(crate) details: Vec<String>,
}

impl Notes {
    /// `blamed` tells the way of a value that a grade has followed.
    pub(super) fn new(trial: &Trial, record: &Record, blamed: Option<&str>) -> Notes {
        let (status, mut notes) = (RunStatus::of(trial), Notes::default());
        let has_failed = matches!(status, RunStatus::Invalid | RunStatus::HarnessError);
        notes.add_explanation(blamed.filter(|_| status == RunStatus::Invalid).unwrap_or(""), "");
        notes.first.extend(crate::known::sentences(trial));
        let list = if status == RunStatus::Valid { &mut notes.first } else { &mut notes.details };
        list.extend(exercised(trial).filter(|_| !has_failed));
        notes.first.extend(assertions::sentences(trial).chain(measurements(trial)));
        // These limit what a pass means, and change nothing about a failure.
        let limits = if has_failed { &mut notes.details } else { &mut notes.first };
        limits.extend(remarks(trial));
        limits.extend(reach_of_cuts(trial, record).filter(|_| status == RunStatus::Valid));
        limits.extend(expected_violations(trial));
        limits.extend(not_judged(trial).filter(|_| status != RunStatus::Invalid));
        notes.first.extend(wipes::sentence(trial, record));
        notes.add_missed_thresholds(trial);
        notes.add_conditions(trial, status);
        world::add_sentences(trial, &mut notes);
        notes
    }

    /// Adds the lines of a grade's explanation, up to those that another one has added.
    fn add_explanation(&mut self, text: &str, indent: &str) {
        for line in text.lines().take(ROWS_MAX) {
            let line = format!("{indent}{}", clean(line, SENTENCE_MAX));
            if self.first.contains(&line) {
                return;
            }
            self.first.push(line);
        }
    }

    fn add_missed_thresholds(&mut self, trial: &Trial) {
        for check in trial.thresholds.iter().take(ROWS_MAX).filter(|it| it.passed == Some(false)) {
            let row = threshold(check);
            self.first.push(format!("The threshold {} was missed: {}.", row.name, row.figure));
            if limits_grade(check) {
                self.add_explanation(&check.remedy, "  ");
            }
        }
    }

    /// Adds the result of shrinking, an interruption, and an error beside a violation.
    fn add_conditions(&mut self, trial: &Trial, status: RunStatus) {
        if let Some(shrunk) = trial.shrink_summary() {
            for (start, text) in [
                ("Faults before and after shrinking:", shrunk.faults),
                ("The violation needs:", shrunk.needs),
                ("This plan fails", shrunk.rate),
            ] {
                let sentence = text.map(|it| format!("{start} {}.", clean(&it, 3 * SENTENCE_MAX)));
                self.first.extend(sentence);
            }
        }
        if trial.state == RunState::Interrupted {
            let judged = if trial.findings.is_empty() {
                "nothing was judged"
            } else {
                "the part recorded until then was judged"
            };
            self.first.push(format!("The run was interrupted; {judged}."));
        }
        if let (Some(error), RunStatus::Invalid) = (&trial.harness_error, status) {
            let error = clean(error, SENTENCE_MAX);
            self.first.push(format!("The run also had an error ({error}); the violation stands."));
        }
    }
}

fn sentence(text: &str, most: usize) -> String {
    capitalised(&clean(text, most)) + "."
}

fn exercised(trial: &Trial) -> Option<String> {
    let row = trial.health_row(GateKind::Exercised)?;
    Some(format!("Exercised: {}.", clean(&row.figure, SENTENCE_MAX)))
}

fn remarks(trial: &Trial) -> impl Iterator<Item = String> {
    let remarks = trial.health.iter().filter(|it| it.kind() == GateKind::Remark);
    remarks.take(REMARKS_MAX).map(|it| sentence(&it.figure, REMARK_CHARS_MAX))
}

/// Warns that a pass under cuts of minorities says little about syncs.
fn reach_of_cuts(trial: &Trial, record: &Record) -> Option<String> {
    let topology = record.test().topology(trial.plan.nodes);
    let installed = record.faults.iter().filter(|it| it.is_installed());
    let cuts = installed.filter(|it| it.planned.family == FaultFamily::Power);
    let cuts: Vec<_> = cuts.flat_map(|it| &it.resolved).collect();
    let is_wide = |nodes| topology.quorums().iter().any(|it| it.votes && it.has_quorum_in(nodes));
    let is_narrow = !cuts.is_empty() && !cuts.iter().any(|it| is_wide(&it.nodes));
    let may_be_wide = record.test().terms.minority_of.is_none();
    let text = "No power cut took a majority, so other copies can hide a missing sync; \
                --nemesis power:all tests that.";
    (is_narrow && may_be_wide && trial.plan.cluster != "sim").then(|| text.into())
}

fn measurements(trial: &Trial) -> impl Iterator<Item = String> {
    let is_measured = |finding: &&Finding| {
        finding.verdict == Verdict::Valid && MEASURING_CHECKERS.contains(&finding.checker.as_str())
    };
    trial.findings.iter().filter(is_measured).map(|it| sentence(&it.summary, SENTENCE_MAX))
}

fn not_judged(trial: &Trial) -> impl Iterator<Item = String> {
    let findings = trial.findings.iter().chain(trial.expected.iter().map(|it| &it.finding));
    let lines = findings.flat_map(|it| it.details.iter().map(move |line| (&it.checker, line)));
    let parts = lines.filter_map(|(by, line)| Some((by, DetailKind::NotJudged.text(line)?)));
    BTreeSet::from_iter(parts).into_iter().take(ROWS_MAX).map(|(checker, part)| {
        format!("Not judged by {}: {}.", clean(checker, 60), clean(part, SENTENCE_MAX))
    })
}

/// Violations that the system's claim allows under these faults.
fn expected_violations(trial: &Trial) -> impl Iterator<Item = String> {
    trial.expected.iter().take(ROWS_MAX).flat_map(|ExpectedViolation { finding, reason }| {
        let reason = format!("This is expected: {}.", clean(reason, SENTENCE_MAX));
        [sentence(&finding.summary, SENTENCE_MAX), reason]
    })
}
