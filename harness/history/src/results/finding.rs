//! Findings of checkers.

use serde::{Deserialize, Serialize};

use crate::anomalies::Anomaly;
use crate::properties::Property;
use crate::{Nanos, Verdict, Witness};

/// One result of a checker, with its reasons.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// Name of the checker, such as `linearizable`.
    pub checker: String,
    /// Verdict of the checker.
    pub verdict: Verdict,
    /// Anomaly class, such as `stale read`. Empty unless the verdict is invalid or the anomaly is
    /// [`Finding::DEFECT`].
    #[serde(default)]
    pub anomaly: String,
    /// Part of the history that was judged, such as `key 17`; empty for the whole history.
    #[serde(default)]
    pub subject: String,
    /// Summary in one sentence without a full stop.
    pub summary: String,
    /// Further lines: for example why a faster algorithm did not apply, or which limit was reached.
    #[serde(default)]
    pub details: Vec<String>,
    /// Time of the violation, which diagrams mark with a line.
    #[serde(default)]
    pub at: Option<Nanos>,
    /// The counterexample, if there is one.
    #[serde(default)]
    pub witness: Option<Witness>,
    /// An operation that the checker does not support. The verdict covers neither this operation
    /// nor the results that depend on it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub misfit: Option<UnsupportedOperation>,
    /// Cost of the check.
    #[serde(default)]
    pub cost: Cost,
}

impl Finding {
    /// Anomaly of an *unknown* verdict that a bug in the checker causes: the checker's result was
    /// wrong when it was verified. The program then exits with code 70.
    pub const DEFECT: &str = "defect of the checker";

    /// Anomaly of an *unknown* verdict whose cause is a user's model or checker that failed. It
    /// becomes an error of the harness.
    pub const BROKEN: &str = "broken model or checker";

    /// Start of a line in [`Finding::details`] that says what the checker did not judge. The
    /// summary of a result shows these lines, unless it is *invalid*.
    pub const NOT_JUDGED: &str = "not judged: ";

    /// Returns true if the finding reports a bug in the checker itself.
    pub fn is_defect(&self) -> bool {
        self.anomaly == Finding::DEFECT
    }

    /// Facts about the property that was judged.
    #[doc(hidden)]
    pub fn property(&self) -> &'static Property {
        Property::of(&self.checker)
    }

    /// Whether the violation can hide damage to the data.
    #[doc(hidden)]
    pub fn concerns_data(&self) -> bool {
        self.property().concerns_data && Anomaly::of(&self.anomaly).concerns_data
    }
}

/// Meaning of a line in [`Finding::details`] that reports treat specially.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DetailKind {
    /// Part of the history or of the promise that the checker did not judge.
    NotJudged,
    /// Operation whose repetition explains the violation.
    AppliedTwice,
}

/// An operation that a checker does not support.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnsupportedOperation {
    /// Position of the invocation in the history.
    pub event: u32,
    /// Part of the operation that is not supported.
    pub cause: Cause,
    /// Reason, such as `enqueue is not an operation of a register`.
    pub reason: String,
}

/// Part of an operation that a checker does not support.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Cause {
    /// The object does not have this function.
    Function,
    /// The argument has the wrong shape.
    Argument,
    /// The result has the wrong shape.
    Answer,
}

/// Cost of a check in units that do not depend on the machine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cost {
    /// Number of operations judged.
    pub operations: u64,
    /// Number of keys judged.
    pub keys: u64,
    /// Number of states explored.
    pub states: u64,
    /// Peak memory of the search in bytes.
    pub bytes: u64,
}
