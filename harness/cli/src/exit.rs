//! Exits of commands, and failures. See `docs/exit-codes.md`.

/// Result of a command, which gives its exit code.
pub(crate) use tribunal_history::Status as Exit;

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
