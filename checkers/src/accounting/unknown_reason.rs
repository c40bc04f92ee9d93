//! Reasons why a key cannot be judged.

use tribunal_history::UnsupportedOperation;

use super::replay::Refuted;
use crate::Malformed;
use crate::count::plural;

/// Reason for an unknown verdict.
#[derive(Debug)]
pub(crate) enum UnknownReason {
    /// An operation has a form that the checker does not support.
    Malformed(Malformed),
    /// The tables would not fit into this many bytes.
    Bytes(u64),
    /// The caller asked to stop.
    Stopped,
    /// The checker found no violation, but its evidence does not agree with the history.
    Defect(&'static str),
}

impl UnknownReason {
    /// Operation that the checker does not support; `None` for other reasons.
    pub(crate) fn misfit(&self) -> Option<UnsupportedOperation> {
        match self {
            UnknownReason::Malformed(malformed) => Some(malformed.misfit()),
            UnknownReason::Bytes(_) | UnknownReason::Stopped | UnknownReason::Defect(_) => None,
        }
    }
}

impl From<Malformed> for UnknownReason {
    fn from(malformed: Malformed) -> UnknownReason {
        UnknownReason::Malformed(malformed)
    }
}

impl From<Refuted> for UnknownReason {
    fn from(refuted: Refuted) -> UnknownReason {
        UnknownReason::Defect(refuted.0)
    }
}

impl std::fmt::Display for UnknownReason {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            UnknownReason::Malformed(malformed) => malformed.fmt(f),
            UnknownReason::Bytes(bytes) => {
                write!(f, "{} were not enough", plural(*bytes, "byte"))
            }
            UnknownReason::Stopped => f.write_str("the check was stopped"),
            UnknownReason::Defect(what) => {
                write!(f, "no violation was found, but in the replay of the evidence {what}")
            }
        }
    }
}
