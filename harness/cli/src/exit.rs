//! Exits of commands, and failures. See `docs/exit-codes.md`.

/// Result of a command, which gives its exit code.
pub(crate) use tribunal_history::Status as Exit;
pub(crate) use tribunal_runner::Failure;
pub(crate) use tribunal_runner::unstable::usage;
