//! Errors that prevent a test or a check from completing.

use std::fmt;
use std::path::Path;

use tribunal_history::Status;

/// Error that prevented a test from completing, with advice. A violation is no such error.
#[derive(Debug)]
#[non_exhaustive]
pub struct Failure {
    /// Kind of the problem: a wrong setting, a missing requirement, a damaged file, and so on.
    pub status: Status,
    /// Description of the problem and its cause. It names settings as flags, such as `--nodes`.
    pub message: String,
    /// Advice for the user; may be empty.
    pub help: String,
    /// Whether the problem is a nemesis that the system does not know.
    pub(crate) is_unknown_nemesis: bool,
}

impl Failure {
    #[doc(hidden)]
    pub fn new(status: Status, message: impl Into<String>, help: impl Into<String>) -> Failure {
        Failure { status, message: message.into(), help: help.into(), is_unknown_nemesis: false }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)?;
        if self.help.is_empty() { Ok(()) } else { write!(f, "\nhelp: {}", self.help) }
    }
}

impl std::error::Error for Failure {}

/// Failure for a wrong setting, with its message and advice.
pub fn usage(message: impl Into<String>, help: impl Into<String>) -> Failure {
    Failure::new(Status::Usage, message, help)
}

/// Adds the path and the line to an error.
pub fn at_line(path: &Path, line: usize, failure: Failure) -> Failure {
    Failure { message: format!("{}:{line}: {}", path.display(), failure.message), ..failure }
}
