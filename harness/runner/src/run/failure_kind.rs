//! Kinds of failure of a run, and the rule for whether two runs have the same failure.

use std::fmt;

use tribunal_history::anomalies::{FAILED_ASSERTION, PROGRESS};
use tribunal_history::known::is_known;
use tribunal_history::properties::LINEARIZABLE;
use tribunal_history::{Finding, Nanos, Phase, Trial, Verdict};

/// Kind of failure: the checker that found it and its anomaly.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FailureKind {
    /// Whether the system's claim allows the violation.
    pub(crate) is_expected: bool,
    pub(crate) checker: String,
    pub(crate) anomaly: String,
}

/// Parts in which two failures must agree to count as the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Strictness {
    /// Property and anomaly. This suits runs that repeat exactly.
    Anomaly,
    /// The same, except for linearizability: in a live run, timing decides by which anomaly one bug
    /// first breaks it.
    AnomalyUnlessLinearizable,
    /// Only the property, because one checker has several names for the effects of one bug.
    Property,
}

impl FailureKind {
    /// Kind of failure of a finding.
    pub(crate) fn of(finding: &Finding) -> FailureKind {
        let Finding { checker, anomaly, .. } = finding.clone();
        FailureKind { is_expected: false, checker, anomaly }
    }

    /// Whether both may be the same failure, whether or not the claim allows them.
    pub(crate) fn is_same(&self, other: &FailureKind, strictness: Strictness) -> bool {
        let may_differ = match strictness {
            Strictness::Anomaly => false,
            Strictness::AnomalyUnlessLinearizable => self.checker == LINEARIZABLE,
            Strictness::Property => true,
        };
        self.checker == other.checker && (may_differ || self.anomaly == other.anomaly)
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

/// Kinds of failure of a run, in order of its findings.
pub(crate) fn failure_kinds(trial: &Trial) -> Vec<FailureKind> {
    let bad = trial.findings.iter().filter(|finding| finding.verdict == Verdict::Invalid);
    bad.map(FailureKind::of).collect()
}

/// Kinds of violation that the system's claim allows.
pub(crate) fn expected_failure_kinds(trial: &Trial) -> Vec<FailureKind> {
    let expected = trial.expected.iter();
    expected.map(|it| FailureKind { is_expected: true, ..FailureKind::of(&it.finding) }).collect()
}

/// Kinds of failure, each once, with its first time since the start of the load. They are in order
/// of time; those without a time come last, and those that the claim allows after all others.
/// Leaves out known findings, so that no hunt and no shrinking slips to one.
pub(crate) fn timed_failures(trial: &Trial) -> Vec<(FailureKind, Option<Nanos>)> {
    let load = trial.phases.iter().find(|span| span.phase == Phase::Load).map(|span| span.began);
    let kinds = failure_kinds(trial).into_iter().chain(expected_failure_kinds(trial));
    let new = trial.violations().zip(kinds).filter(|(it, _)| !is_known(it));
    let mut bad: Vec<_> = new.map(|(it, kind)| (it.at, kind)).collect();
    bad.sort_by_cached_key(|(at, kind)| (kind.is_expected, at.unwrap_or(Nanos::MAX)));
    let mut failures = Vec::new();
    for (at, kind) in bad {
        if !failures.iter().any(|(known, _)| *known == kind) {
            failures.push((kind, at.map(|at| at.since(load.unwrap_or_default()))));
        }
    }
    failures
}

#[cfg(test)]
mod tests {
    use tribunal_history::anomalies::{LOST_WRITE, STALE_READ};
    use tribunal_history::properties::CONVERGENCE;

    use super::*;

    #[test]
    fn each_strictness_ignores_only_its_own_differences() {
        use Strictness::{Anomaly, AnomalyUnlessLinearizable, Property};
        let kind = |checker: &str, anomaly: &str| FailureKind {
            is_expected: false,
            checker: checker.to_owned(),
            anomaly: anomaly.to_owned(),
        };
        for (one, other, expected) in [
            (kind(LINEARIZABLE, STALE_READ), kind(LINEARIZABLE, STALE_READ), [true, true, true]),
            (kind(LINEARIZABLE, STALE_READ), kind(LINEARIZABLE, LOST_WRITE), [false, true, true]),
            (kind(CONVERGENCE, STALE_READ), kind(CONVERGENCE, LOST_WRITE), [false, false, true]),
            (kind(LINEARIZABLE, LOST_WRITE), kind(CONVERGENCE, LOST_WRITE), [false, false, false]),
        ] {
            let levels = [Anomaly, AnomalyUnlessLinearizable, Property];
            assert_eq!(levels.map(|level| one.is_same(&other, level)), expected, "{one}; {other}");
        }
    }
}
