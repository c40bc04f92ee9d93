//! Figures of a run for tables of many runs. Each is a column in the terminal, in Markdown and on
//! the page.

use tribunal_history::RunLine;

use crate::batches::batch::{length, operations};
use crate::text::thousands;

/// A column: its title, and the function that returns its text for a run.
pub(crate) struct Figure {
    pub(crate) title: &'static str,
    pub(crate) of: fn(&RunLine) -> String,
}

/// All columns, in order.
pub(crate) const FIGURES: [Figure; 3] = [
    Figure { title: "Operations", of: |line| thousands(operations(line)) },
    Figure {
        title: "Faults",
        of: |line| format!("{} / {}", line.faults_installed, line.faults_planned),
    },
    Figure { title: "Time", of: |line| length(line.duration) },
];

pub(crate) fn figures(line: &RunLine) -> impl Iterator<Item = String> + '_ {
    FIGURES.iter().map(|figure| (figure.of)(line))
}
