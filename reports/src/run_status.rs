//! Status of a run: one of the three verdicts, or a harness error.

use tribunal_history::{RunLine, RunState, Trial, Verdict};

/// Status that every report shows first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RunStatus {
    Valid,
    Invalid,
    Unknown,
    HarnessError,
}

impl RunStatus {
    /// Status of a trial. A violation takes precedence over a harness error, and both take
    /// precedence over all others.
    pub(crate) fn of(trial: &Trial) -> RunStatus {
        let broken = trial.state == RunState::HarnessError || trial.harness_error.is_some();
        match trial.verdict {
            Verdict::Invalid => RunStatus::Invalid,
            _ if broken => RunStatus::HarnessError,
            _ if trial.state != RunState::Finished => RunStatus::Unknown,
            Verdict::Unknown => RunStatus::Unknown,
            Verdict::Valid => RunStatus::Valid,
        }
    }

    /// Status of a run of which only the summary is left. Its exit code can show failures that
    /// happened after the verdict: a full disk, a panic or an interrupt.
    pub(crate) fn of_line(line: &RunLine) -> RunStatus {
        match (line.verdict, line.state, line.exit) {
            (Verdict::Invalid, _, _) => RunStatus::Invalid,
            (_, RunState::HarnessError, _) | (_, _, 3 | 69 | 70) => RunStatus::HarnessError,
            (_, RunState::Running, _) | (Verdict::Unknown, _, _) => RunStatus::Unknown,
            (_, RunState::Interrupted, _) | (_, _, 130) => RunStatus::Unknown,
            (Verdict::Valid, RunState::Finished, _) => RunStatus::Valid,
        }
    }

    /// Sort key: the worst status has the lowest number.
    pub(crate) const fn severity(self) -> u8 {
        match self {
            RunStatus::Invalid => 0,
            RunStatus::HarnessError => 1,
            RunStatus::Unknown => 2,
            RunStatus::Valid => 3,
        }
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
            RunStatus::HarnessError => "HARNESS ERROR",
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
