//! Status of a run or batch in a list: a verdict, or the reason why there is none.

use crate::run::status::RunStatus;

/// Status of a run, a batch or a campaign. The order is that of precedence: a batch has the least
/// status of its parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Status {
    /// A process still works on it.
    Running,
    /// A property was violated.
    Invalid,
    /// The harness or the machine failed.
    HarnessError,
    /// Its process ended without recording a result.
    Killed,
    /// No violation was found, but the test was inconclusive.
    Unknown,
    /// All properties held, and all gates passed.
    Valid,
}

impl From<tribunal_history::Status> for Status {
    fn from(status: tribunal_history::Status) -> Status {
        Status::of(status.into())
    }
}

impl Status {
    /// All statuses, in the order in which lists name them.
    pub const ALL: [Status; 6] = [
        Status::Valid,
        Status::Invalid,
        Status::Unknown,
        Status::HarnessError,
        Status::Running,
        Status::Killed,
    ];

    /// Name in flags, addresses and JSON.
    pub const fn name(self) -> &'static str {
        match self {
            Status::Valid => "valid",
            Status::Invalid => "invalid",
            Status::Unknown => "unknown",
            Status::HarnessError => "harness-error",
            Status::Running => "running",
            Status::Killed => "killed",
        }
    }

    /// Status with this [name](Status::name).
    pub fn named(name: &str) -> Option<Status> {
        Status::ALL.into_iter().find(|status| status.name() == name)
    }

    /// Word for readers, such as `HARNESS ERROR`.
    pub const fn word(self) -> &'static str {
        self.look().1
    }

    pub(super) const fn mark(self) -> &'static str {
        self.look().0
    }

    /// CSS class that sets the colour.
    pub(super) const fn class(self) -> &'static str {
        self.look().2
    }

    const fn look(self) -> (&'static str, &'static str, &'static str) {
        let status = match self {
            Status::Running => return ("▸", "RUNNING", "running"),
            Status::Killed => return ("■", "KILLED", "killed"),
            Status::Valid => RunStatus::Valid,
            Status::Invalid => RunStatus::Invalid,
            Status::Unknown => RunStatus::Unknown,
            Status::HarnessError => RunStatus::HarnessError,
        };
        (status.mark(), status.word(), status.class())
    }

    pub(super) const fn of(status: RunStatus) -> Status {
        match status {
            RunStatus::Valid => Status::Valid,
            RunStatus::Invalid => Status::Invalid,
            RunStatus::Unknown => Status::Unknown,
            RunStatus::HarnessError => Status::HarnessError,
        }
    }
}
