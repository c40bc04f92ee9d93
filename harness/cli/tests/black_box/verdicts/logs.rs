//! Verdicts of logs.
