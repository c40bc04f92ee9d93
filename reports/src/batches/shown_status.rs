//! Status of a run or a batch: its status, or a missed threshold if the status is *valid*.

use tribunal_history::known::status_apart;
use tribunal_history::{RunLine, Status};

use crate::run::status::RunStatus;

/// Result that the reports of many runs show for a run, a combination or a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ShownStatus {
    /// The status says all that matters.
    Status(RunStatus),
    /// The status is *valid*, but a threshold was missed.
    Missed,
}

impl ShownStatus {
    /// Status of a run that passed.
    pub(crate) const PASSED: ShownStatus = ShownStatus::Status(RunStatus::Valid);

    pub(crate) fn new(run_status: RunStatus, is_missed: bool) -> ShownStatus {
        match run_status {
            RunStatus::Valid if is_missed => ShownStatus::Missed,
            _ => ShownStatus::Status(run_status),
        }
    }

    pub(crate) fn of_line(line: &RunLine) -> ShownStatus {
        ShownStatus::new(RunStatus::of_line(line), !line.missed_thresholds.is_empty())
    }

    /// Sort key: the worst status has the lowest number.
    pub(crate) fn severity(self) -> usize {
        match self {
            ShownStatus::Status(run_status) => run_status.severity(),
            ShownStatus::Missed => Status::Threshold.rank(),
        }
    }

    pub(crate) const fn mark(self) -> &'static str {
        match self {
            ShownStatus::Status(run_status) => run_status.mark(),
            ShownStatus::Missed => "△",
        }
    }

    pub(crate) const fn word(self) -> &'static str {
        match self {
            ShownStatus::Status(run_status) => run_status.word(),
            ShownStatus::Missed => "VALID, THRESHOLD MISSED",
        }
    }

    /// CSS class that sets the colour.
    pub(crate) const fn class(self) -> &'static str {
        match self {
            ShownStatus::Status(run_status) => run_status.class(),
            ShownStatus::Missed => RunStatus::Unknown.class(),
        }
    }

    /// Name by which the filter of a page selects this status.
    pub(crate) const fn key(self) -> &'static str {
        match self {
            ShownStatus::Status(run_status) => run_status.class(),
            ShownStatus::Missed => "missed",
        }
    }
}

/// Reason why a run did not pass, not yet cleaned; empty if it passed.
pub(crate) fn reason(line: &RunLine) -> String {
    match ShownStatus::of_line(line) {
        ShownStatus::PASSED => String::new(),
        ShownStatus::Missed => format!("missed {}", line.missed_thresholds.join("; ")),
        _ if status_apart(line).is_some() => format!("known: {}", line.sentence),
        ShownStatus::Status(_) => line.sentence.clone(),
    }
}
