//! Commands that a run stores for its reader. Only their labels tell them apart.

use crate::Trial;

/// Purpose of a stored command that a result can suggest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommandKind {
    /// Performs the plan of a simulation again.
    RunPlan,
    /// Shrinks the run.
    Shrink,
    /// Checks its history again.
    Check,
    /// Merges the logs of its nodes.
    Logs,
    /// Searches for other failures of its system.
    Hunt,
    /// Examines the other machines on which it ran.
    Doctor,
}

impl CommandKind {
    /// Label in [`Trial::commands`].
    pub const fn label(self) -> &'static str {
        match self {
            CommandKind::RunPlan => "repeat its plan",
            CommandKind::Shrink => "shrink it, if it failed",
            CommandKind::Check => "check it again",
            CommandKind::Logs => "read the logs of its nodes",
            CommandKind::Hunt => "search with other faults",
            CommandKind::Doctor => "examine its machines",
        }
    }
}

#[doc(hidden)]
impl Trial {
    /// Stored command of this kind; `None` if it does not suit the run, or the run is too old.
    pub fn command(&self, kind: CommandKind) -> Option<&str> {
        self.commands.iter().find(|it| it.0 == kind.label()).map(|it| it.1.as_str())
    }
}
