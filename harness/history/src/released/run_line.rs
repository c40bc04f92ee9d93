//! Status that a stored line of the log has recorded.

use crate::{RunLine, Status};

impl Status {
    /// Status of a run of which only the summary is left. Its exit code can show failures that
    /// happened after the verdict: a full disk, a panic or an interrupt.
    pub fn of_line(line: &RunLine) -> Status {
        let afterwards = match Status::of_code(line.exit) {
            Status::Invalid | Status::Unknown => Status::Valid,
            other => other,
        };
        let status = Status::of(line.verdict, line.state).merge(afterwards);
        if line.missed_thresholds.is_empty() { status } else { status.merge(Status::Threshold) }
    }
}
