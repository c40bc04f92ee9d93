//! `--fail-on`: the results that count as failures.

use tribunal_history::collect::CollectVec;
use tribunal_history::{RunLine, Status};

use crate::failure::Failure;
use crate::suggest;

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
        found.ok_or_else(|| suggest::unknown("result", name, &FailOn::ALL.map(FailOn::name)))
    }

    /// Results with these names, separated by commas.
    ///
    /// # Errors
    /// If a name is unknown.
    pub fn list(names: &str) -> Result<Vec<FailOn>, Failure> {
        names.split(',').map(FailOn::named).collect_ok()
    }
}

/// Status after applying `--fail-on`: a result that this flag does not name becomes
/// [`Status::Valid`].
pub(crate) fn after_fail_on(status: Status, fail_on: &[FailOn]) -> Status {
    let named = |kind| fail_on.is_empty() || fail_on.contains(&kind);
    match status {
        Status::Invalid if !named(FailOn::Invalid) => Status::Valid,
        Status::Unknown if !named(FailOn::Unknown) => Status::Valid,
        Status::Harness if !named(FailOn::Harness) => Status::Valid,
        other => other,
    }
}

/// Status of a run after applying `--fail-on`. `is_missed` tells whether the run missed a
/// threshold, which a more severe `status` hides, and which counts even if the flag accepts that
/// status.
pub fn counted_status(status: Status, is_missed: bool, fail_on: &[FailOn]) -> Status {
    after_fail_on(status, fail_on).merge(if is_missed { Status::Threshold } else { Status::Valid })
}

/// Whether a run has failed after `--fail-on` is applied.
pub fn counts(line: &RunLine, fail_on: &[FailOn]) -> bool {
    after_fail_on(Status::of_code(line.exit), fail_on) != Status::Valid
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
            assert_eq!(after_fail_on(status, fail_on), ends, "{status:?} with {fail_on:?}");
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
            assert_eq!(counted_status(status, true, fail_on), ends, "{status:?} with {fail_on:?}");
        }
    }
}
