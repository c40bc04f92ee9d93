//! Witness of a violation: the operations that prove it, and the argument.

use std::collections::BTreeSet;

use tribunal_history::{
    Call, Completion, Function, ValueId, Witness, WitnessOperation, WitnessRole,
};

use super::key_calls::KeyCalls;
use super::key_result::KeyViolation;
use crate::excerpt::{excerpt, set_excerpt};
use crate::linearizability::witness::shown_call::{SHOWN_MAX, entry, introduction};

/// Selected calls of one key, named A, B, … in order of invocation.
pub(crate) struct Proof<'a> {
    key_calls: KeyCalls<'a>,
    /// Indices into `KeyCalls::calls`, ascending.
    shown: Vec<usize>,
    /// Number of calls in the proof, including those that are not shown.
    conflict: u64,
    culprit: usize,
    /// Element that the proof is about.
    element: Option<ValueId>,
}

impl<'a> Proof<'a> {
    /// Proof that `culprit` contradicts the calls in `others`. It shows the culprit and the first
    /// of the others, at most [`SHOWN_MAX`] calls.
    pub(crate) fn new(
        key_calls: KeyCalls<'a>,
        culprit: usize,
        others: impl IntoIterator<Item = usize>,
    ) -> Proof<'a> {
        Proof::showing(SHOWN_MAX, key_calls, culprit, others)
    }

    /// As [`Proof::new`], and shows at most `most` calls.
    pub(crate) fn showing(
        most: usize,
        key_calls: KeyCalls<'a>,
        culprit: usize,
        others: impl IntoIterator<Item = usize>,
    ) -> Proof<'a> {
        let mut all = BTreeSet::from_iter([culprit]);
        let mut shown = vec![culprit];
        for other in others.into_iter().filter(|other| *other < key_calls.calls.len()) {
            if all.insert(other) && shown.len() < most {
                shown.push(other);
            }
        }
        shown.sort_unstable();
        Proof { key_calls, shown, conflict: all.len() as u64, culprit, element: None }
    }

    /// Makes each list show this element, and each read without it say so.
    pub(crate) const fn about(mut self, element: ValueId) -> Proof<'a> {
        self.element = Some(element);
        self
    }

    /// Name of a shown call: `A`, `B`, … `Z`, `A1`, …
    pub(crate) fn name(&self, position: usize) -> String {
        let place = self.shown.iter().position(|at| *at == position).unwrap_or_default();
        Witness::name(place)
    }

    /// Violation with this proof, at the time at which the culprit ended. The last line of
    /// `argument` is the reason why the culprit is impossible.
    pub(crate) fn violation(
        self,
        (anomaly, subject): (&'static str, String),
        headline: String,
        argument: Vec<String>,
    ) -> KeyViolation {
        let at = self.key_calls.calls[self.culprit].completed_at;
        let reason = argument.last().cloned().unwrap_or_default();
        KeyViolation { anomaly, subject, headline, at, witness: self.witness(reason, argument) }
    }

    /// Builds the witness. Its text lists the calls after *Let*, and after *Then* the argument that
    /// ends in a contradiction. `reason` states briefly why the culprit is impossible.
    pub(crate) fn witness(self, reason: impl Into<String>, argument: Vec<String>) -> Witness {
        let mut words = vec!["Let:".to_owned()];
        words.extend(self.shown.iter().map(|position| self.definition(*position)));
        words.push("Then:".to_owned());
        let last = argument.len().saturating_sub(1);
        words.extend(argument.into_iter().enumerate().map(|(number, line)| {
            let end = if number == last { ": a contradiction" } else { ";" };
            format!("  {line}{end}")
        }));
        let operations: Vec<_> =
            self.shown.iter().map(|position| self.operation(*position)).collect();
        let place = self.shown.iter().position(|at| *at == self.culprit).unwrap_or_default();
        Witness {
            operations,
            core: self.conflict,
            clock: self.key_calls.history.clock(),
            order: Vec::new(),
            refused: vec![(place as u16, reason.into())],
            initial: String::new(),
            shrunk_from: self.key_calls.calls.len() as u64,
            words,
        }
    }

    fn label(&self, call: &Call) -> String {
        let Some(list) = self.list_with_element(call) else { return self.key_calls.label(call) };
        format!(
            "{} → {list}",
            self.key_calls.label(&Call { completion: Completion::Info, ..*call })
        )
    }

    fn list_with_element(&self, call: &Call) -> Option<String> {
        let (element, values) = (self.element?, self.key_calls.values());
        let list = values.list(call.result().filter(|result| *result != element)?)?;
        // A log's entries are pairs of offset and element.
        let is_entry = |id| values.pair(id).is_some_and(|(_, value)| value == element);
        match call.function {
            Function::Read => Some(set_excerpt(list, &[element], values)),
            _ => excerpt(list, &|at| list[at] == element || is_entry(list[at]), values),
        }
    }

    fn definition(&self, position: usize) -> String {
        let call = &self.key_calls.calls[position];
        let (name, label) = (self.name(position), self.label(call));
        introduction(&name, &label, "", call, self.key_calls.history.clock())
    }

    fn operation(&self, position: usize) -> WitnessOperation {
        let call = &self.key_calls.calls[position];
        let is_culprit = position == self.culprit;
        let role = if is_culprit { WitnessRole::Refused } else { WitnessRole::Waiting };
        entry(call, self.label(call), role)
    }
}
