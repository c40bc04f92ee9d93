//! A counterexample as lines of text: its operations and the argument.

use tribunal_history::{EventKindName, History, Trial, Witness};

use crate::faults::view::FaultView;
use crate::released::without_remark;
use crate::text::{clean, counted, with_clients};
use crate::violation::counterexample::OPERATIONS_MAX;
use crate::violation::decisive_pair::{DecisivePair, WitnessRow, witness_row};

/// Maximum number of lines in an argument.
const LINES_MAX: usize = 40;
/// Maximum length of a line in an argument, in characters.
const LINE_CHARS_MAX: usize = 240;

/// Maximum numbers of operations, and of lines of the argument, at the beginning of a result.
const BRIEF_ROWS_MAX: usize = 6;
const BRIEF_LINES_MAX: usize = 7;

/// A counterexample for a terminal.
pub(crate) struct TextCounterexample {
    /// Operations, with the names that the argument uses.
    pub(crate) witness_rows: Vec<WitnessRow>,
    /// Lines that explain why the operations have no legal order.
    pub(crate) argument: Vec<String>,
    /// Text such as `shrunk from 4,961 operations to 6`.
    pub(crate) size: String,
    pub(crate) brief: BriefCounterexample,
}

/// The part of a counterexample that a result begins with.
pub(crate) struct BriefCounterexample {
    pub(crate) rows: Vec<BriefRow>,
    pub(crate) argument: Vec<String>,
}

/// An operation of a [`BriefCounterexample`].
pub(crate) struct BriefRow {
    /// Letter, time, and then node and client if they matter. All rows have as many.
    pub(crate) start: Vec<String>,
    /// The operation, with its outcome unless that is `ok`.
    pub(crate) text: String,
    /// Whether no order explains this operation.
    pub(crate) is_wrong: bool,
}

impl BriefCounterexample {
    fn new(witness: &Witness, rows: &[WitnessRow], argument: &[String]) -> BriefCounterexample {
        let wrong = witness.refused.first().map(|it| usize::from(it.0));
        let from = wrong.unwrap_or(rows.len()).saturating_sub(BRIEF_ROWS_MAX - 1);
        let from = from.min(rows.len().saturating_sub(BRIEF_ROWS_MAX));
        let row = |(position, row): (usize, &WitnessRow)| {
            let client = (!argument.is_empty()).then(|| row.client.clone());
            let via = rows.iter().any(|it| !it.via.is_empty()).then(|| row.via.clone());
            let outcome = match witness.operations[position].outcome {
                EventKindName::Ok => "",
                EventKindName::Fail => "  failed",
                EventKindName::Info => "  outcome unknown",
            };
            BriefRow {
                start: [row.letter.clone(), row.when.clone()]
                    .into_iter()
                    .chain(via)
                    .chain(client)
                    .collect(),
                text: format!("{}{outcome}{}", without_remark(&row.label).0, row.error),
                is_wrong: Some(position) == wrong,
            }
        };
        let shown: Vec<_> =
            rows.iter().enumerate().skip(from).take(BRIEF_ROWS_MAX).map(row).collect();
        let skipped = argument.len().saturating_sub(BRIEF_LINES_MAX);
        let is_cut = skipped > 0 || shown.len() < rows.len();
        let note =
            is_cut.then(|| "(this is a part of the counterexample; the report has all)".into());
        let argument = argument[skipped..].iter().cloned().chain(note).collect();
        BriefCounterexample { rows: shown, argument }
    }
}

impl TextCounterexample {
    pub(crate) fn new(
        run: (&Trial, &History),
        faults: &[FaultView<'_>],
        witness: &Witness,
        decisive_pair: Option<&DecisivePair>,
        is_argument_told: bool,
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
        let witness_rows: Vec<_> =
            shown.filter_map(|index| witness_row(run, faults, witness, index)).collect();
        let untold = if is_argument_told { &[] } else { &argument[..] };
        let brief = BriefCounterexample::new(witness, &witness_rows, untold);
        TextCounterexample { witness_rows, argument, size: witness.size(), brief }
    }
}
