//! `--fail-on`: the results that count as failures.

use tribunal_history::known::{is_unsearched, status_apart};
use tribunal_history::{RunLine, Status};

use crate::failure::Failure;
use crate::spelling;

/// Results that `--fail-on` can name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailOn {
    /// The run found a violation.
    Invalid,
    /// The run was inconclusive.
    Unknown,
    /// The harness failed.
    Harness,
}

impl FailOn {
    /// All of them.
    pub const ALL: [FailOn; 3] = [FailOn::Invalid, FailOn::Unknown, FailOn::Harness];

    /// Name in flags and files.
    pub const fn name(self) -> &'static str {
        match self {
            FailOn::Invalid => "invalid",
            FailOn::Unknown => "unknown",
            FailOn::Harness => "harness",
        }
    }

    /// Result with this name.
    ///
    /// # Errors
    /// If there is none.
    pub fn named(name: &str) -> Result<FailOn, Failure> {
        let found = FailOn::ALL.into_iter().find(|it| it.name() == name);
        found.ok_or_else(|| spelling::unknown("result", name, &FailOn::ALL.map(FailOn::name)))
    }

    /// Results with these names, separated by commas.
    ///
    /// # Errors
    /// If a name is unknown.
    pub fn list(names: &str) -> Result<Vec<FailOn>, Failure> {
        names.split(',').map(FailOn::named).collect()
    }
}

/// Result of a run or a command, with the facts that a more severe status hides.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FullStatus {
    /// Status before `--fail-on`.
    pub status: Status,
    /// Whether a threshold was missed.
    pub is_missed: bool,
    /// Whether there is a violation that the claim does not allow, confirmed or not.
    pub has_violation: bool,
    /// Status apart from the violations, if all are known. It then counts instead of `status`.
    pub known: Option<Status>,
    /// Whether known violations may hide new ones, because the search behind them was incomplete.
    pub is_unsearched: bool,
}

impl FullStatus {
    /// Result that hides nothing.
    pub const fn of(status: Status) -> FullStatus {
        FullStatus {
            status,
            is_missed: false,
            has_violation: false,
            known: None,
            is_unsearched: false,
        }
    }

    /// Result of the run with this log line.
    pub fn of_line(line: &RunLine) -> FullStatus {
        FullStatus {
            status: Status::of_code(line.exit),
            is_missed: !line.missed_thresholds.is_empty(),
            has_violation: line.has_violation(),
            known: status_apart(line),
            is_unsearched: is_unsearched(line),
        }
    }

    /// Whether `--fail-on` accepts a status that would fail otherwise. A list that names `invalid`
    /// accepts no run that has or may hide a new violation. Every list accepts known ones.
    pub(crate) fn is_accepted(self, fail_on: &[FailOn]) -> bool {
        if let Some(apart) = self.known {
            let rest = FullStatus { is_unsearched: self.is_unsearched, ..FullStatus::of(apart) };
            return apart == Status::Valid || rest.is_accepted(fail_on);
        }
        let named = |kind| fail_on.is_empty() || fail_on.contains(&kind);
        let kind = match self.status {
            Status::Invalid => FailOn::Invalid,
            Status::Unknown => FailOn::Unknown,
            Status::Harness => FailOn::Harness,
            _ => return false,
        };
        !(named(kind) || (self.has_violation || self.is_unsearched) && named(FailOn::Invalid))
    }

    /// Status after applying `--fail-on`. A missed threshold always counts.
    pub fn counted(self, fail_on: &[FailOn]) -> Status {
        let status = if self.is_accepted(fail_on) {
            Status::Valid
        } else {
            self.known.unwrap_or(self.status)
        };
        if self.is_missed { status.merge(Status::Threshold) } else { status }
    }
}

/// Whether a run has failed after `--fail-on` is applied.
pub fn counts(line: &RunLine, fail_on: &[FailOn]) -> bool {
    line.exit != Status::Valid.code() && !FullStatus::of_line(line).is_accepted(fail_on)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fail_on_accepts_the_results_that_it_does_not_name() {
        use FailOn::{Harness, Invalid};
        for (status, fail_on, ends) in [
            (Status::Unknown, &[Invalid, Harness][..], Status::Valid),
            (Status::Invalid, &[Invalid, Harness], Status::Invalid),
            (Status::Harness, &[Invalid, Harness], Status::Harness),
            (Status::Harness, &[Invalid], Status::Valid),
            (Status::Unknown, &[], Status::Unknown),
            (Status::Interrupted, &[Invalid], Status::Interrupted),
            (Status::Bug, &[Invalid], Status::Bug),
        ] {
            assert_eq!(
                FullStatus::of(status).counted(fail_on),
                ends,
                "{status:?} with {fail_on:?}"
            );
        }
    }

    #[test]
    fn an_unconfirmed_violation_counts_if_violations_do() {
        for (status, named, ends) in [
            (Status::Unknown, FailOn::Invalid, Status::Unknown),
            (Status::Harness, FailOn::Invalid, Status::Harness),
            (Status::Unknown, FailOn::Unknown, Status::Unknown),
            (Status::Unknown, FailOn::Harness, Status::Valid),
        ] {
            let violated = FullStatus { has_violation: true, ..FullStatus::of(status) };
            assert_eq!(violated.counted(&[named]), ends, "{status:?} with {named:?}");
        }
    }

    #[test]
    fn a_missed_threshold_counts_whatever_fail_on_says() {
        for (status, fail_on, ends) in [
            (Status::Threshold, &[FailOn::Invalid][..], Status::Threshold),
            (Status::Unknown, &[FailOn::Invalid], Status::Threshold),
            (Status::Invalid, &[FailOn::Harness], Status::Threshold),
            (Status::Unknown, &[], Status::Unknown),
            (Status::Invalid, &[FailOn::Invalid], Status::Invalid),
            (Status::Interrupted, &[FailOn::Invalid], Status::Interrupted),
        ] {
            let missed = FullStatus { is_missed: true, ..FullStatus::of(status) };
            assert_eq!(missed.counted(fail_on), ends, "{status:?} with {fail_on:?}");
        }
    }
}
