//! A counterexample as lines of text: its operations and the argument.

use tribunal_history::{History, Trial, Witness};

use crate::faults::view::FaultView;
use crate::text::{clean, counted, with_clients};
use crate::violation::counterexample::OPERATIONS_MAX;
use crate::violation::decisive_pair::{DecisivePair, WitnessRow, witness_row};

/// Maximum number of lines in an argument.
const LINES_MAX: usize = 40;
/// Maximum length of a line in an argument, in characters.
const LINE_CHARS_MAX: usize = 240;

/// A counterexample for a terminal.
pub(crate) struct TextCounterexample {
    /// Operations, with the names that the argument uses.
    pub(crate) witness_rows: Vec<WitnessRow>,
    /// Lines that explain why the operations have no legal order.
    pub(crate) argument: Vec<String>,
    /// Text such as `shrunk from 4,961 operations to 6`.
    pub(crate) size: String,
}

impl TextCounterexample {
    pub(crate) fn new(
        run: (&Trial, &History),
        faults: &[FaultView<'_>],
        witness: &Witness,
        decisive_pair: Option<&DecisivePair>,
    ) -> TextCounterexample {
        let shown = 0..witness.operations.len().min(OPERATIONS_MAX);
        let lines = witness.argument();
        let mut argument: Vec<String> = lines
            .iter()
            .take(LINES_MAX)
            .map(|line| with_clients(&clean(line.trim_start(), LINE_CHARS_MAX)))
            .collect();
        if lines.len() > LINES_MAX {
            let rest = (lines.len() - LINES_MAX) as u64;
            argument
                .push(format!("({} of the argument not shown)", counted(rest, "line", "lines")));
        }
        if argument.is_empty() {
            argument.extend(decisive_pair.map(|decisive_pair| decisive_pair.explanation.clone()));
        }
        TextCounterexample {
            witness_rows: shown
                .filter_map(|index| witness_row(run, faults, witness, index))
                .collect(),
            argument,
            size: witness.size(),
        }
    }
}
