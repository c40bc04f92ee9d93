//! Reason for which a run is made, and what follows from it.

use crate::observer::BatchPosition;

/// Reason for a run. One of many runs has its position among them.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Purpose {
    /// The user has asked for this run, and follows it.
    Single,
    Batch(BatchPosition),
    /// A hunt searches for failures.
    Search(BatchPosition),
    /// A regression test waits for its failure.
    Regression(BatchPosition),
    /// A replay counts how often a failure returns.
    Replay(BatchPosition),
    /// Someone asks only whether this plan has a certain failure, as shrinking does.
    Try(BatchPosition),
}

impl Purpose {
    /// `None` for the one run that announces itself.
    pub(crate) const fn position(self) -> Option<BatchPosition> {
        use Purpose::{Batch, Regression, Replay, Search, Single, Try};
        match self {
            Single => None,
            Batch(it) | Search(it) | Regression(it) | Replay(it) | Try(it) => Some(it),
        }
    }

    /// Whether a failed simulation gets the experiments that look for its cause. A batch with many
    /// failures would spend most of its time on them, and shrinking repeats them.
    pub(crate) const fn gets_experiments(self) -> bool {
        match self {
            Purpose::Single | Purpose::Regression(_) => true,
            Purpose::Batch(position) | Purpose::Replay(position) => position.failed == 0,
            Purpose::Search(_) | Purpose::Try(_) => false,
        }
    }

    /// Whether other runs can pass its shared gates, and it loses its folder if it passes.
    pub(crate) const fn shares_evidence(self) -> bool {
        matches!(self, Purpose::Batch(_) | Purpose::Search(_) | Purpose::Try(_))
    }

    /// Whether it follows up another run, which stays the store's `latest`. There are many such
    /// runs of one plan, so none is repeated after a stall.
    pub(crate) const fn is_follow_up(self) -> bool {
        matches!(self, Purpose::Replay(_) | Purpose::Try(_))
    }

    /// Whether the user has given its plan, and so means each hold in it. A regression test names
    /// the holds that matter, and the others have theirs from other runs.
    pub(crate) const fn has_written_plan(self) -> bool {
        matches!(self, Purpose::Single | Purpose::Batch(_))
    }

    /// Whether a violation in a virtual world gets a second run, which shows that it repeats.
    pub(crate) const fn gets_second_run(self) -> bool {
        !matches!(self, Purpose::Try(_))
    }
}
