//! Counterexamples on the page: the drawing, the steps as a table, and the explanation.

use tribunal_history::known::is_known;
use tribunal_history::{Finding, History, Record, Trial, Witness, WitnessOperation, WitnessRole};

use crate::faults::view::FaultView;
use crate::text::{clean, thousands, with_clients};
use crate::timeline::data::value_text;
use crate::timeline::view as timeline_view;
use crate::violation::answer::Answer;
use crate::violation::cycle_drawing;
use crate::violation::decisive_pair::{outcome_word, span};
use crate::violation::swimlanes;

/// Maximum number of counterexamples that the page draws.
const DRAWN_MAX: usize = 4;
/// Maximum number of operations in all drawn counterexamples together.
const DRAWN_OPERATIONS_MAX: usize = 50;
/// Maximum number of operations in one counterexample.
pub(crate) const OPERATIONS_MAX: usize = 40;
/// Maximum number of lines in the explanation.
const WORDS_MAX: usize = 80;
/// Maximum length of a line in the explanation, in characters.
const WORD_CHARS_MAX: usize = 300;
/// Maximum length of a state or a reason, in characters.
const STATE_MAX: usize = 160;
/// Largest width of a drawing that is scaled down to the page, in pixels.
const FITTED_WIDTH_MAX: f64 = 1_700.0;

/// One operation in the table below the drawing.
pub(crate) struct StepRow {
    /// Number in the legal order; `✗` for a refused operation, `·` for one outside the order.
    pub(crate) step: String,
    pub(crate) class: &'static str,
    pub(crate) client: String,
    pub(crate) label: String,
    pub(crate) when: String,
    /// State before → after, or the reason why the operation is refused.
    pub(crate) state: String,
    /// Index of the operation's bar in the drawing.
    pub(crate) bar: String,
}

/// A counterexample, prepared for the page.
pub(crate) struct Counterexample {
    pub(crate) number: usize,
    pub(crate) heading: String,
    pub(crate) size: String,
    pub(crate) svg: String,
    /// Whether the drawing stays readable at the width of the page.
    pub(crate) fits: bool,
    /// Drawing of a cycle of transactions; empty for other counterexamples.
    pub(crate) cycle: String,
    pub(crate) initial: String,
    pub(crate) rows: Vec<StepRow>,
    /// Explanation without the operations, which the table has.
    pub(crate) argument: String,
    /// Whole explanation, for copying.
    pub(crate) words: String,
    /// View of the timeline with the other operations of that time.
    pub(crate) view: String,
}

/// Counterexamples of a run, violations first. Omitted parts are listed in `cuts`.
pub(crate) fn counterexamples(
    (trial, record): (&Trial, &Record),
    faults: &[FaultView<'_>],
    cuts: &mut Vec<String>,
) -> Vec<Counterexample> {
    let mut found: Vec<(&Finding, &Witness)> =
        trial.findings.iter().filter_map(|it| Some((it, it.witness.as_ref()?))).collect();
    found.sort_by_key(|(finding, _)| std::cmp::Reverse(finding.verdict));
    let expected = trial.expected.iter().map(|it| &it.finding);
    found.extend(expected.filter_map(|it| Some((it, it.witness.as_ref()?))));
    let mut operations = 0;
    let fits = |(_, witness): &&(&Finding, &Witness)| {
        operations += witness.operations.len().min(OPERATIONS_MAX);
        operations <= DRAWN_OPERATIONS_MAX
    };
    let drawn = found.iter().take(DRAWN_MAX).take_while(fits).count();
    let rest = found.len() - drawn;
    if rest > 0 {
        cuts.push(format!("{} more counterexamples", thousands(rest as u64)));
    }
    found
        .into_iter()
        .take(drawn)
        .enumerate()
        .map(|(position, (finding, witness))| {
            let bounded = bounded(witness, cuts);
            counterexample(position + 1, (finding, &bounded), &record.history, faults)
        })
        .collect()
}

/// Copy of the witness with bounded lists and texts, and without invalid indices.
fn bounded(witness: &Witness, cuts: &mut Vec<String>) -> Witness {
    let operations = witness.operations.iter().take(OPERATIONS_MAX);
    let operations: Vec<WitnessOperation> = operations
        .map(|it| WitnessOperation { label: clean(&it.label, STATE_MAX), ..it.clone() })
        .collect();
    let rest = witness.operations.len() - operations.len();
    if rest > 0 {
        cuts.push(format!("{} more operations of a counterexample", thousands(rest as u64)));
    }
    if witness.words.len() > WORDS_MAX {
        let rest = witness.words.len() - WORDS_MAX;
        cuts.push(format!("{} more lines of an explanation", thousands(rest as u64)));
    }
    let exists = |operation: u16| usize::from(operation) < operations.len();
    let mut order: Vec<_> = witness
        .order
        .iter()
        .filter(|it| exists(it.operation))
        .take(OPERATIONS_MAX)
        .cloned()
        .collect();
    order.iter_mut().for_each(|step| step.state = clean(&step.state, STATE_MAX));
    let refused = witness.refused.iter().filter(|it| exists(it.0)).take(OPERATIONS_MAX);
    Witness {
        order,
        refused: refused.map(|(at, reason)| (*at, clean(reason, STATE_MAX))).collect(),
        initial: clean(&witness.initial, STATE_MAX),
        core: witness.core.max(witness.operations.len() as u64),
        clock: witness.clock,
        shrunk_from: witness.shrunk_from,
        words: witness
            .words
            .iter()
            .take(WORDS_MAX)
            .map(|it| with_clients(&clean(it, WORD_CHARS_MAX)))
            .collect(),
        operations,
    }
}

fn counterexample(
    number: usize,
    (finding, witness): (&Finding, &Witness),
    history: &History,
    faults: &[FaultView<'_>],
) -> Counterexample {
    let subject = clean(&finding.subject, 60);
    let mut heading = if subject.is_empty() { clean(&finding.checker, 60) } else { subject };
    if is_known(finding) {
        heading += " (known finding)";
    }
    let (svg, width) = swimlanes::draw(number, &clean(&finding.summary, 240), witness, faults);
    Counterexample {
        number,
        size: witness.size(),
        svg,
        fits: width <= FITTED_WIDTH_MAX,
        argument: witness.argument().join("\n"),
        cycle: cycle_drawing::draw(number, &witness.cycle()),
        initial: witness.initial.clone(),
        rows: rows(witness, history),
        words: witness.words.join("\n"),
        heading,
        view: view(witness, history),
    }
}

/// View of the timeline with the time of a counterexample, and with its key if it has only one.
fn view(witness: &Witness, history: &History) -> String {
    let operations = || witness.operations.iter();
    let from = operations().map(|it| it.invoked).min().unwrap_or_default();
    let to = operations().map(|it| it.completed.unwrap_or(it.invoked)).max().unwrap_or_default();
    let interval = timeline_view::interval(witness.clock, (from, to), to);
    let mut keys = operations().filter_map(|it| Some(history.numbered(it.index)?.key));
    match keys.next().filter(|first| !first.is_nil() && keys.all(|key| key == *first)) {
        Some(key) => {
            format!(
                "{}&{interval}",
                timeline_view::filter("key", &value_text(history.values(), key))
            )
        }
        None => interval,
    }
}

/// Rows for the legal order, then for refused operations, then for all others. Some witnesses have
/// neither an order nor a refused operation.
fn rows(witness: &Witness, history: &History) -> Vec<StepRow> {
    let mut has_row = vec![false; witness.operations.len()];
    let mut rows = Vec::new();
    let mut before = &witness.initial;
    for (position, step) in witness.order.iter().enumerate() {
        let bar = usize::from(step.operation);
        let state = if *before == step.state {
            step.state.clone()
        } else {
            format!("{before} → {}", step.state)
        };
        rows.push(row((witness, history), bar, (position + 1).to_string(), state));
        (has_row[bar], before) = (true, &step.state);
    }
    for (bar, reason) in &witness.refused {
        let bar = usize::from(*bar);
        if !has_row[bar] {
            rows.push(row((witness, history), bar, "✗".into(), reason.clone()));
            has_row[bar] = true;
        }
    }
    let rest = match witness.order.is_empty() {
        true => "part of the contradiction",
        false => "the order ends before it",
    };
    for bar in (0..has_row.len()).filter(|bar| !has_row[*bar]) {
        rows.push(row((witness, history), bar, "·".into(), rest.into()));
    }
    rows
}

fn row(
    (witness, history): (&Witness, &History),
    bar: usize,
    step: String,
    state: String,
) -> StepRow {
    let operation = &witness.operations[bar];
    let Answer { via, error, .. } = Answer::of(operation, history);
    let via = if via.is_empty() { via } else { format!(" via {via}") };
    StepRow {
        class: match (step.as_str(), operation.role) {
            ("✗", _) => "refused",
            (_, WitnessRole::Waiting) => "waiting",
            (_, WitnessRole::Ordered | WitnessRole::Refused) => "ordered",
        },
        step,
        client: format!("client {}{via}", operation.process),
        label: format!("{}: {}{error}", Witness::name(bar), operation.label),
        when: format!("{} {}", outcome_word(operation.outcome), span(witness, operation)),
        state,
        bar: bar.to_string(),
    }
}
