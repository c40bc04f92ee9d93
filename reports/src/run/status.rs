//! Status of a run: one of the three verdicts, or a harness error.

use tribunal_history::known::status_apart;
use tribunal_history::{RunLine, Status, Trial};

/// Status that every report shows first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RunStatus {
    Valid,
    Invalid,
    Unknown,
    HarnessError,
}

impl From<Status> for RunStatus {
    fn from(status: Status) -> RunStatus {
        match status {
            Status::Invalid => RunStatus::Invalid,
            Status::Bug | Status::Harness | Status::History | Status::Environment => {
                RunStatus::HarnessError
            }
            // A missed threshold does not change the verdict.
            Status::Valid | Status::Threshold => RunStatus::Valid,
            _ => RunStatus::Unknown,
        }
    }
}

impl RunStatus {
    pub(crate) fn of(trial: &Trial) -> RunStatus {
        Status::of_trial(trial).into()
    }

    pub(crate) fn of_line(line: &RunLine) -> RunStatus {
        Status::of_line(line).into()
    }

    /// Status that fails a run although all its violations are known.
    pub(crate) fn beside_known(line: &RunLine) -> Option<RunStatus> {
        status_apart(line).map(RunStatus::from).filter(|it| *it != RunStatus::Valid)
    }

    /// Sort key: the worst status has the lowest number.
    pub(crate) fn severity(self) -> usize {
        let status = match self {
            RunStatus::Invalid => Status::Invalid,
            RunStatus::HarnessError => Status::Harness,
            RunStatus::Unknown => Status::Unknown,
            RunStatus::Valid => Status::Valid,
        };
        status.rank()
    }

    pub(crate) const fn mark(self) -> &'static str {
        match self {
            RunStatus::Valid => "✓",
            RunStatus::Invalid => "✗",
            RunStatus::Unknown => "?",
            RunStatus::HarnessError => "!",
        }
    }

    pub(crate) const fn word(self) -> &'static str {
        match self {
            RunStatus::Valid => "VALID",
            RunStatus::Invalid => "INVALID",
            RunStatus::Unknown => "UNKNOWN",
            RunStatus::HarnessError => "ERROR",
        }
    }

    /// CSS class that sets the colour.
    pub(crate) const fn class(self) -> &'static str {
        match self {
            RunStatus::Valid => "valid",
            RunStatus::Invalid => "invalid",
            RunStatus::Unknown => "unknown",
            RunStatus::HarnessError => "harness",
        }
    }
}
