//! Result of a run or a command, and the one ranking of results.

use crate::{RunResult, RunState, Trial, Verdict, View};

/// Result of a run or a command. Exit codes, pages, batches and campaigns all map from it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Status {
    /// All properties held, and the run was conclusive.
    Valid,
    /// A property was violated.
    Invalid,
    /// No violation was found, but the run was inconclusive or a checker reached its limits.
    Unknown,
    /// The harness failed during setup, recording, healing or teardown.
    Harness,
    /// There was nothing to run.
    NothingRan,
    /// A run missed a threshold.
    Threshold,
    /// A flag or a name is invalid.
    Usage,
    /// A history is unreadable.
    History,
    /// The machine does not meet a requirement.
    Environment,
    /// Tribunal has a bug.
    Bug,
    /// The user interrupted the command.
    Interrupted,
}

impl Status {
    /// All statuses, the most severe first. If several apply, the first wins.
    pub const PRECEDENCE: &[Status] = &[
        Status::Invalid,
        Status::Bug,
        Status::Harness,
        Status::History,
        Status::Environment,
        Status::Interrupted,
        Status::Unknown,
        Status::Threshold,
        Status::NothingRan,
        Status::Usage,
        Status::Valid,
    ];

    /// Exit code of the process.
    pub const fn code(self) -> u8 {
        match self {
            Status::Valid => 0,
            Status::Invalid => 1,
            Status::Unknown => 2,
            Status::Harness => 3,
            Status::NothingRan => 4,
            Status::Threshold => 5,
            Status::Usage => 64,
            Status::History => 65,
            Status::Environment => 69,
            Status::Bug => 70,
            Status::Interrupted => 130,
        }
    }

    /// Status with this exit code; [`Status::Bug`] for an unknown code.
    pub fn of_code(code: u8) -> Status {
        let known = Status::PRECEDENCE.iter().find(|status| status.code() == code);
        known.copied().unwrap_or(Status::Bug)
    }

    /// The more severe of both.
    #[must_use]
    pub fn merge(self, other: Status) -> Status {
        if other.rank() < self.rank() { other } else { self }
    }

    /// Place in [`Status::PRECEDENCE`]: the most severe status has the lowest.
    pub fn rank(self) -> usize {
        Status::PRECEDENCE.iter().take_while(|known| **known != self).count()
    }

    /// Status of a run, from its verdict, findings, thresholds and state.
    pub fn of_trial(trial: &Trial) -> Status {
        RunResult::of(trial).status(View::ALONE)
    }

    pub(crate) fn of(verdict: Verdict, state: RunState) -> Status {
        let of_verdict = match verdict {
            Verdict::Valid => Status::Valid,
            Verdict::Unknown => Status::Unknown,
            Verdict::Invalid => Status::Invalid,
        };
        of_verdict.merge(match state {
            RunState::HarnessError => Status::Harness,
            RunState::Interrupted => Status::Interrupted,
            RunState::Running => Status::Unknown,
            RunState::Finished => Status::Valid,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merging_returns_the_more_severe_status() {
        for (rank, severe) in Status::PRECEDENCE.iter().enumerate() {
            for mild in &Status::PRECEDENCE[rank..] {
                assert_eq!(severe.merge(*mild), *severe);
                assert_eq!(mild.merge(*severe), *severe);
            }
        }
    }

    #[test]
    fn each_status_is_restored_from_its_code() {
        for status in Status::PRECEDENCE {
            assert_eq!(Status::of_code(status.code()), *status);
        }
        assert_eq!(Status::of_code(99), Status::Bug);
    }
}
