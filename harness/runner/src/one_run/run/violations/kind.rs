//! Names of violations, under which outputs count them.

use std::fmt;

use tribunal_history::anomalies::{FAILED_ASSERTION, PROGRESS};
use tribunal_history::{Finding, Trial};

/// Name of a violation: its checker and its anomaly. Different failures can have one name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FailureKind {
    /// Whether the system's claim allows the violation.
    pub(crate) is_expected: bool,
    pub(crate) checker: String,
    pub(crate) anomaly: String,
}

impl FailureKind {
    pub(crate) fn of(finding: &Finding) -> FailureKind {
        let checker = finding.checker.clone();
        FailureKind { is_expected: false, checker, anomaly: finding.anomaly.clone() }
    }

    /// Whether an assertion inside the system has failed.
    pub(crate) fn is_assertion(&self) -> bool {
        self.anomaly == FAILED_ASSERTION
    }

    /// Whether the failure concerns the recovery after the load, not the load itself.
    pub(crate) fn is_about_recovery(&self) -> bool {
        self.anomaly == PROGRESS
    }
}

impl fmt::Display for FailureKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let FailureKind { is_expected, checker, anomaly } = self;
        f.write_str(checker)?;
        if !anomaly.is_empty() {
            write!(f, ": {anomaly}")?;
        }
        if *is_expected { f.write_str(" (expected)") } else { Ok(()) }
    }
}

/// Kinds of violation that the system's claim forbids, in order of the findings.
pub(crate) fn failure_kinds(trial: &Trial) -> Vec<FailureKind> {
    trial.forbidden_violations().map(FailureKind::of).collect()
}

/// Kinds of violation that the system's claim allows.
pub(crate) fn expected_failure_kinds(trial: &Trial) -> Vec<FailureKind> {
    let expected = trial.expected.iter();
    expected.map(|it| FailureKind { is_expected: true, ..FailureKind::of(&it.finding) }).collect()
}
