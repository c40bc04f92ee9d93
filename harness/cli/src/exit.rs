//! Exit codes and their order of precedence. See `docs/exit-codes.md`.

use tribunal_history::{Finding, RunState, Trial, Verdict};

/// Result of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Exit {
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

impl Exit {
    /// All exits, the most severe first. If several apply, the first wins.
    pub(crate) const PRECEDENCE: [Exit; 11] = [
        Exit::Invalid,
        Exit::Bug,
        Exit::Harness,
        Exit::History,
        Exit::Environment,
        Exit::Interrupted,
        Exit::Unknown,
        Exit::Threshold,
        Exit::NothingRan,
        Exit::Usage,
        Exit::Valid,
    ];

    /// Exit code of the process.
    pub(crate) const fn code(self) -> u8 {
        match self {
            Exit::Valid => 0,
            Exit::Invalid => 1,
            Exit::Unknown => 2,
            Exit::Harness => 3,
            Exit::NothingRan => 4,
            Exit::Threshold => 5,
            Exit::Usage => 64,
            Exit::History => 65,
            Exit::Environment => 69,
            Exit::Bug => 70,
            Exit::Interrupted => 130,
        }
    }

    /// Exit with this code; [`Exit::Bug`] for an unknown code.
    pub(crate) fn of_code(code: u8) -> Exit {
        let known = Exit::PRECEDENCE.into_iter().find(|exit| exit.code() == code);
        known.unwrap_or(Exit::Bug)
    }

    /// The more severe of both exits.
    pub(crate) fn merge(self, other: Exit) -> Exit {
        if other.rank() < self.rank() { other } else { self }
    }

    /// Place in [`Exit::PRECEDENCE`]: the most severe exit has the lowest.
    pub(crate) fn rank(self) -> Option<usize> {
        Exit::PRECEDENCE.iter().position(|known| *known == self)
    }

    /// Exit for a run, from its verdict, findings, thresholds and state.
    pub(crate) fn of_trial(trial: &Trial) -> Exit {
        let verdict = match trial.verdict {
            Verdict::Valid => Exit::Valid,
            Verdict::Unknown => Exit::Unknown,
            Verdict::Invalid => Exit::Invalid,
        };
        let defect = trial.findings.iter().any(Finding::is_defect);
        let verdict = if defect { verdict.merge(Exit::Bug) } else { verdict };
        let is_missed = crate::threshold::is_missed(trial);
        let verdict = if is_missed { verdict.merge(Exit::Threshold) } else { verdict };
        match trial.state {
            RunState::HarnessError => verdict.merge(Exit::Harness),
            RunState::Interrupted => verdict.merge(Exit::Interrupted),
            RunState::Running | RunState::Finished => verdict,
        }
    }
}

/// Error that prevented a command from completing, with advice.
#[derive(Debug)]
pub(crate) struct Failure {
    /// Exit of the process.
    pub exit: Exit,
    /// Description of the problem and its cause.
    pub message: String,
    /// Advice for the user.
    pub help: String,
}

impl Failure {
    /// Failure with this exit, message and advice.
    pub(crate) fn new(exit: Exit, message: impl Into<String>, help: impl Into<String>) -> Failure {
        Failure { exit, message: message.into(), help: help.into() }
    }
}

/// Failure for a wrong flag or setting, with its message and advice.
pub(crate) fn usage(message: impl Into<String>, help: impl Into<String>) -> Failure {
    Failure::new(Exit::Usage, message, help)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merging_exits_returns_the_more_severe_one() {
        for (rank, severe) in Exit::PRECEDENCE.iter().enumerate() {
            for mild in &Exit::PRECEDENCE[rank..] {
                assert_eq!(severe.merge(*mild), *severe);
                assert_eq!(mild.merge(*severe), *severe);
            }
        }
    }

    #[test]
    fn exits_are_restored_from_their_codes() {
        for exit in Exit::PRECEDENCE {
            assert_eq!(Exit::of_code(exit.code()), exit);
        }
        assert_eq!(Exit::of_code(99), Exit::Bug);
    }

    #[test]
    fn codes_are_distinct() {
        let codes: std::collections::BTreeSet<_> =
            Exit::PRECEDENCE.iter().map(|exit| exit.code()).collect();
        assert_eq!(codes.len(), Exit::PRECEDENCE.len());
    }
}
