//! Reading in parts: a judge looks at the history so far, and names operations to drop.

use super::Parsed;

/// Judge of a history that is still being read.
pub trait PartJudge {
    /// Number of events after which the reader asks for the first time.
    fn first_length(&self) -> usize;

    /// Decides how the reading goes on. `part` has all events so far that were not dropped. Its
    /// lines are the positions of the events, and it has no faults and no warnings.
    fn judge(&mut self, part: Parsed) -> AfterPart;
}

/// Decision of a [`PartJudge`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum AfterPart {
    /// The reader drops operations, and asks again after further events.
    Continue {
        /// For each position, whether the operation that was invoked there is dropped. It may be
        /// shorter than the part.
        is_dropped: Vec<bool>,
        /// Number of further events.
        events: usize,
    },
    /// The reader ignores the rest of the file.
    Stop,
}
