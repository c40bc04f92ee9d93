//! Result of checking one history, for JSON and tables.

use serde::Serialize;
use tribunal_history::{Check, Finding, Nanos, Status, Verdict};
use tribunal_reports::{Checked, FileJudgement};

use super::guess::Guess;
use super::judge::Judged;
use super::targets::Target;
use crate::failure::Failure;

/// Result as `--format json` prints it.
#[derive(Serialize)]
pub struct Row {
    /// Name of the file or run.
    history: String,
    /// Model or workload that the history was checked against; null if it was not checked.
    model: Option<String>,
    /// Verdict; null if the history was refused.
    verdict: Option<Verdict>,
    /// Exit code for this history alone.
    exit: u8,
    /// Reason why the history was not checked.
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
    /// Number of operations.
    operations: u64,
    /// Time for reading and checking, in nanoseconds.
    time: Nanos,
    /// Failed gates with their figures: reasons why a history without a proven violation is not a
    /// pass.
    reasons: Vec<String>,
    /// Warnings that were printed.
    warnings: Vec<String>,
    /// Notes on entries that the reader completed or skipped.
    notes: Vec<String>,
    /// Assumptions that neither the file nor a flag stated, with their alternatives.
    guesses: Vec<Guess>,
    findings: Vec<Finding>,
}

impl Row {
    /// Row for a checked history, or for the failure that prevented the check.
    pub(super) fn of(
        target: &Target,
        outcome: &Result<Judged, Failure>,
        warnings: Vec<String>,
        time: Nanos,
    ) -> Row {
        let history = target.name();
        match outcome {
            Ok(Judged { subject, model, status }) => Row {
                history,
                model: model.clone(),
                verdict: Some(subject.trial.verdict),
                exit: status.code(),
                error: None,
                operations: subject.record.history.operations() + subject.dropped,
                time,
                reasons: reasons(&subject.trial.gates),
                warnings,
                notes: subject.notes.clone(),
                guesses: subject.guesses.clone(),
                findings: subject.trial.findings.clone(),
            },
            Err(failure) => Row {
                history,
                model: None,
                verdict: (failure.status == Status::Unknown).then_some(Verdict::Unknown),
                exit: failure.status.code(),
                error: Some(failure.message.clone()),
                operations: 0,
                time,
                reasons: Vec::new(),
                warnings,
                notes: Vec::new(),
                guesses: Vec::new(),
                findings: Vec::new(),
            },
        }
    }

    /// Row of the summary table.
    pub fn checked(&self) -> Checked {
        let judgement = match (self.verdict, Status::of_code(self.exit)) {
            (Some(verdict), _) => FileJudgement::Verdict(verdict),
            (None, Status::History) => FileJudgement::None("unreadable"),
            (None, _) => FileJudgement::None("not judged"),
        };
        // Most errors begin with the name of the history, which the table shows in another column.
        let error = self.error.as_ref().map(|error| {
            let rest = error.strip_prefix(&self.history).and_then(|rest| rest.strip_prefix(": "));
            rest.unwrap_or(error).to_owned()
        });
        Checked {
            name: self.history.clone(),
            model: self.model.clone().unwrap_or_default(),
            judgement,
            what: error.unwrap_or_else(|| self.worst_finding_text()),
            operations: self.operations,
            time: self.time,
        }
    }

    /// Most severe finding in a few words. Without a finding, the first reason why the history is
    /// not a pass; empty for a pass.
    fn worst_finding_text(&self) -> String {
        let severity = |found: &&Finding| (found.verdict, std::cmp::Reverse(found.subject.clone()));
        let is_not_valid = |found: &&Finding| found.verdict != Verdict::Valid;
        let Some(found) = self.findings.iter().filter(is_not_valid).max_by_key(severity) else {
            return self.reasons.first().cloned().unwrap_or_default();
        };
        match (found.anomaly.is_empty(), found.subject.is_empty()) {
            (true, _) => found.summary.clone(),
            (false, true) => found.anomaly.clone(),
            (false, false) => format!("{}: {}", found.subject, found.anomaly),
        }
    }
}

fn reasons(gates: &[Check]) -> Vec<String> {
    let failed = gates.iter().filter(|gate| gate.passed == Some(false));
    failed.map(|gate| format!("{}: {}", gate.name, gate.figure)).collect()
}
