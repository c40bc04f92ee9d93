//! Reads a [`RunResult`] from the released types.

use super::known::{Sighting, is_known};
use crate::results::run_result::{Acceptance, Gate, GateResult, RunResult, Trouble, Violation};
use crate::{Check, ExpectedViolation, Finding, Phase, RunState, Trial, Verdict};

impl<'a> RunResult<'a> {
    /// Result of the run that a trial describes.
    pub fn of(trial: &'a Trial) -> RunResult<'a> {
        RunResult {
            recorded: trial.verdict,
            state: trial.state,
            has_load: trial.phases.iter().any(|span| span.phase == Phase::Load),
            is_planted: !trial.plan.bugs.is_empty(),
            has_new_sighting: Sighting::of_trial(trial).any(|it| it.note.is_none()),
            misses_threshold: trial.thresholds.iter().any(Check::has_failed),
            trouble: Trouble { has_error: trial.harness_error.is_some(), ..Trouble::default() },
            ..RunResult::of_findings(&trial.findings, &trial.expected, &trial.gates)
        }
    }

    /// Result of a finished run that has no verdict yet, and of which nothing else is known.
    pub fn of_findings(
        findings: &'a [Finding],
        expected: &'a [ExpectedViolation],
        gates: &[Check],
    ) -> RunResult<'a> {
        let mut violations = Vec::new();
        let mut other_findings = Vec::new();
        for finding in findings {
            if finding.verdict == Verdict::Invalid {
                let acceptance =
                    if is_known(finding) { Acceptance::Known } else { Acceptance::New };
                violations.push(Violation { finding, acceptance });
            } else {
                other_findings.push(finding);
            }
        }
        for ExpectedViolation { finding, .. } in expected {
            violations.push(Violation { finding, acceptance: Acceptance::Allowed });
        }
        RunResult {
            violations,
            other_findings,
            gates: gates.iter().map(gate).collect(),
            recorded: Verdict::Unknown,
            state: RunState::Finished,
            has_load: true,
            is_planted: false,
            has_new_sighting: false,
            misses_threshold: false,
            trouble: Trouble::default(),
        }
    }
}

fn gate(check: &Check) -> Gate {
    let result = match check.passed {
        Some(true) => GateResult::Passed,
        Some(false) => GateResult::Failed,
        None => GateResult::Waived,
    };
    Gate { kind: check.kind(), result, is_shared: check.shared }
}

impl GateResult {
    /// Form for [`Check::passed`].
    pub const fn passed(self) -> Option<bool> {
        match self {
            GateResult::Passed => Some(true),
            GateResult::Failed => Some(false),
            GateResult::Waived => None,
        }
    }
}
