//! Builder of a counterexample: collects the operations and the lines of its argument.

use tribunal_history::{Call, TimeBase, Values, Witness, WitnessOperation, WitnessRole};

use super::trace::Trace;
use crate::linearizability::witness::shown_call::{SHOWN_MAX, entry, introduction};
use crate::{Cell, Notation};

/// Maximum number of lines in an argument.
const LINES_MAX: usize = 60;

/// Placeholder in a line for the name of the next operation. Labels cannot contain it, because
/// control characters of values are escaped.
const NAME: char = '\u{1}';

/// Argument under construction: its lines, with the operations that each mentions. Operations get
/// their names at the end, when all are known, because names follow the order of invocation.
pub(crate) struct ArgumentBuilder<'a> {
    calls: &'a [Call],
    values: &'a Values,
    clock: TimeBase,
    lines: Vec<(String, Vec<usize>)>,
    /// Operation that the finding is about.
    blamed: Option<usize>,
    /// Whether lines were left out.
    cut: bool,
}

impl<'a> ArgumentBuilder<'a> {
    /// Empty argument about operations of this trace.
    pub(crate) const fn of(trace: &Trace<'a>) -> ArgumentBuilder<'a> {
        ArgumentBuilder {
            calls: trace.calls,
            values: trace.values,
            clock: trace.clock,
            lines: Vec::new(),
            blamed: None,
            cut: false,
        }
    }

    /// Adds a line. Each `@` stands for the name of one of `calls`, in order.
    pub(crate) fn add_line(&mut self, template: &str, calls: &[usize]) {
        self.push_line(&template.replace('@', &NAME.to_string()), "", calls);
    }

    /// Adds a line as [`ArgumentBuilder::add_line`] does, and appends `rest` unchanged.
    pub(crate) fn add_line_with(&mut self, template: &str, rest: &str, calls: &[usize]) {
        self.push_line(&template.replace('@', &NAME.to_string()), rest, calls);
    }

    fn push_line(&mut self, start: &str, rest: &str, calls: &[usize]) {
        let line = (format!("{start}{rest}"), calls.to_vec());
        if self.lines.contains(&line) {
            return;
        }
        let fits = self.lines.len() < LINES_MAX;
        self.cut |= !fits;
        if fits {
            self.lines.push(line);
        }
    }

    /// Whether the argument has its maximum number of lines.
    pub(crate) const fn is_full(&self) -> bool {
        self.lines.len() >= LINES_MAX
    }

    /// Marks the operation that the finding is about.
    pub(crate) const fn blame(&mut self, call: usize) {
        self.blamed = Some(call);
    }

    /// Witness with `conclusion` as its last line.
    pub(crate) fn witness(
        mut self,
        conclusion: (&str, &[usize]),
        initial: &str,
        shrunk_from: usize,
    ) -> Witness {
        let line = (conclusion.0.replace('@', &NAME.to_string()), conclusion.1.to_vec());
        if self.cut {
            let more = "further steps of the argument are not shown;".to_owned();
            self.lines.push((more, Vec::new()));
        }
        self.lines.push(line);
        // The operations of the conclusion come first, so that truncation to [`SHOWN_MAX`] keeps
        // them.
        let mut named: Vec<usize> = Vec::new();
        let mentioned = self.lines.iter().rev().flat_map(|(_, calls)| calls.iter().copied());
        for call in self.blamed.into_iter().chain(mentioned) {
            if !named.contains(&call) {
                named.push(call);
            }
        }
        let conflict = named.len() as u64;
        named.truncate(SHOWN_MAX);
        named.sort_by_key(|call| self.calls[*call].invoked);
        let mut words = vec!["Let:".to_owned()];
        let names = |call: &usize| named.iter().position(|one| one == call);
        words.extend(named.iter().enumerate().map(|(place, call)| self.introduce(place, *call)));
        words.push("Then:".to_owned());
        words.extend(self.lines.iter().map(|(line, calls)| {
            let mut calls = calls.iter();
            let mut text = "  ".to_owned();
            for character in line.chars() {
                match character {
                    NAME => {
                        text += &calls.next().and_then(names).map_or_else(unnamed, Witness::name)
                    }
                    other => text.push(other),
                }
            }
            text
        }));
        Witness {
            operations: named.iter().map(|call| self.operation(*call)).collect(),
            core: conflict,
            clock: self.clock,
            order: Vec::new(),
            refused: Vec::new(),
            initial: initial.to_owned(),
            shrunk_from: shrunk_from as u64,
            words,
        }
    }

    fn label(&self, call: usize) -> String {
        Cell::kv().describe_op(&self.calls[call], self.values)
    }

    fn introduce(&self, place: usize, call: usize) -> String {
        let (name, label) = (Witness::name(place), self.label(call));
        introduction(&name, &label, "", &self.calls[call], self.clock)
    }

    fn operation(&self, call: usize) -> WitnessOperation {
        let is_blamed = self.blamed == Some(call);
        let role = if is_blamed { WitnessRole::Refused } else { WitnessRole::Waiting };
        entry(&self.calls[call], self.label(call), role)
    }
}

fn unnamed() -> String {
    "another operation".to_owned()
}
