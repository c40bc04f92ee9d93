//! Reading in parts: a judge looks at the history so far, and names operations to drop.

use super::{Notes, Parsed};
use crate::History;

/// Judge of a history that is still being read.
pub trait PartJudge {
    /// Number of events after which the reader asks for the first time.
    fn first_length(&self) -> usize;

    /// Whether only the checker of isolation levels gets the history. It does not compare the ids
    /// of steps or of whole transactions, so the reader need not give equal ones equal ids, and is
    /// much faster.
    fn judges_isolation(&self) -> bool {
        false
    }

    /// Decides how the reading goes on.
    fn judge(&mut self, part: Part<'_>) -> AfterPart;
}

/// All events so far that were not dropped.
#[derive(Clone, Copy, Debug)]
pub struct Part<'a> {
    pub(super) history: &'a History,
    pub(super) notes: &'a Notes,
    pub(super) is_ours: bool,
}

impl<'a> Part<'a> {
    /// The events.
    pub const fn history(self) -> &'a History {
        self.history
    }

    /// Copy whose lines are the positions of the events. It has no faults and no warnings.
    pub fn to_parsed(self) -> Parsed {
        Parsed {
            history: self.history.clone(),
            warnings: Vec::new(),
            notes: self.notes.clone(),
            lines: (0..self.history.len() as u32).collect(),
            is_cut: false,
            faults: Vec::new(),
            is_ours: self.is_ours,
        }
    }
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
        /// Positions of the invocations of ended operations that stay with an unknown outcome, each
        /// in a new process; in order. Ignored unless an operation is dropped.
        opened: Vec<u32>,
        /// Number of further events.
        events: usize,
    },
    /// The reader ignores the rest of the file.
    Stop,
}
