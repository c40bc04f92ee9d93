//! Logs of all nodes: merged with faults and operations, and compared with those of other runs.
//!
//! The caller reads the files and gives each line to a [`KindCounter`] and a [`Merger`], whose
//! memory is bounded. `docs/logs.md` is the guide.

mod baseline;
mod change;
mod clues;
mod kind;
mod merged;
mod profile;
mod terminal;
pub(crate) mod view;

use serde::Serialize;

pub use crate::run::page::{Repetitions, render_run_html};
pub use clues::Clues;
pub use kind::Line;
pub use merged::{Filter, Merged, Merger};
pub use profile::{KindCounter, Profile};

/// Clues and merged lines of a run. This is the JSON of `tribunal logs`.
#[derive(Debug, Serialize)]
pub struct LogReport {
    /// Name of the run.
    pub run_id: String,
    /// Kinds of line that stand out.
    #[serde(flatten)]
    pub clues: Clues,
    /// Lines, faults and operations in order of time.
    #[serde(flatten)]
    pub merged: Merged,
}
