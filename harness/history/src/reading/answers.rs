//! Answers of writes that differ from their arguments: acknowledgements, or the values written.

use std::collections::HashSet;

use foldhash::fast::FixedState;

use super::steps::are_steps;
use crate::operations::history::ByProcess;
use crate::{Completion, EventKind, Function, History, Value, ValueId, Values};

/// Set of values. No result may depend on its order.
type ValueSet = HashSet<ValueId, FixedState>;

/// Answers that only acknowledge a write, in any case.
const ACKNOWLEDGEMENTS: [&str; 9] =
    ["ok", "+ok", "true", "done", "success", "stored", "written", "ack", "acknowledged"];

/// Number of different answers from which it is no accident that reads return none of them.
const UNREAD_MIN: usize = 8;

/// Part of an operation that contains the value which it wrote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Written {
    /// The argument. The answer is an acknowledgement: `"OK"`, a number of rows, a revision.
    Argument,
    /// The answer, as in Knossos: the client reports the complete value, or has chosen it.
    Answer,
}

/// The writes of a history that were answered with another value than their argument.
#[derive(Clone, Debug)]
pub struct Answers {
    differing: Vec<Answer>,
    /// Number of writes whose answer repeats the argument.
    repeated: usize,
    /// Whether all writes got the same answer.
    is_constant: bool,
}

/// An operation with its answer.
#[derive(Clone, Copy, Debug)]
struct Answer {
    invoked: u32,
    argument: ValueId,
    value: ValueId,
}

impl Answers {
    /// Finds the answers of `write` and `put`; `None` if each is nil or repeats its argument. With
    /// `has_revisions`, so does a pair of the argument and a number. O(events).
    pub fn of(history: &History, has_revisions: bool) -> Option<Answers> {
        let values = history.values();
        let mut answers = Answers { differing: Vec::new(), repeated: 0, is_constant: true };
        let mut first = None;
        let is_write = |function| matches!(function, Function::Write | Function::Put);
        for answer in answers_of(history, is_write) {
            answers.is_constant &= *first.get_or_insert(answer.value) == answer.value;
            let is_revision = |(written, revision)| {
                written == answer.argument && matches!(values.get(revision), Value::Int(_))
            };
            if answer.value == answer.argument
                || (has_revisions && values.pair(answer.value).is_some_and(is_revision))
            {
                answers.repeated += 1;
            } else if !are_steps(answer.argument, values) {
                answers.differing.push(answer);
            }
        }
        let is_no_word = |answer: &Answer| !is_acknowledgement(answer.value, values);
        if answers.differing.iter().any(is_no_word) {
            answers.differing.retain(is_no_word);
        }
        (!answers.differing.is_empty()).then_some(answers)
    }

    /// Returns the likelier meaning of the answers, and true if the history leaves no doubt about
    /// it. O(events and the lengths of the answers).
    pub fn meaning(&self, history: &History) -> (Written, bool) {
        let (values, differing) = (history.values(), &self.differing);
        if is_acknowledgement(differing[0].value, values) {
            return (Written::Argument, true);
        }
        let reads = ReadEvidence::of(history, differing);
        let extends = |it: &Answer| it.argument.is_nil() || contains(it.value, it.argument, values);
        let has_arguments = differing.iter().any(|it| !it.argument.is_nil());
        if differing.iter().all(extends)
            && reads.only_arguments == 0
            && (reads.only_answers > 0 || !has_arguments)
        {
            return (Written::Answer, true);
        }
        let are_several = differing.iter().any(|it| it.argument != differing[0].argument);
        let kind = |id| std::mem::discriminant(&values.get(id));
        let is_other_kind = differing.iter().all(|it| kind(it.value) != kind(it.argument));
        // A few revisions or row counts equal their arguments by accident.
        let differ_as_a_rule = are_several && self.repeated < differing.len();
        let may_acknowledge =
            is_other_kind || differ_as_a_rule || (self.is_constant && self.repeated > 0);
        let favour_arguments = reads.only_arguments > 0 || reads.unread_answers >= UNREAD_MIN;
        let is_plain = reads.only_answers == 0
            && ((self.is_constant && are_several) || (may_acknowledge && favour_arguments));
        let is_likely = may_acknowledge && reads.only_arguments > reads.only_answers;
        (if is_plain || is_likely { Written::Argument } else { Written::Answer }, is_plain)
    }

    /// Makes the answers the arguments of their writes.
    ///
    /// # Panics
    /// If `history` is shorter than the one in which the answers were found.
    pub fn replace_arguments(&self, history: &mut History) {
        replace_arguments(&self.differing, history);
    }
}

fn replace_arguments(answers: &[Answer], history: &mut History) {
    for answer in answers {
        history.events_mut()[answer.invoked as usize].value = answer.value;
    }
}

/// Gives each `append`, `add`, `enqueue` and `push` that was invoked without an element the one
/// that its answer names. O(events).
pub fn fill_in_elements(history: &mut History) {
    let adds = |function| {
        matches!(function, Function::Append | Function::Add | Function::Enqueue | Function::Push)
    };
    let is_chosen =
        |it: &Answer| it.argument.is_nil() && !is_acknowledgement(it.value, history.values());
    let chosen: Vec<Answer> = answers_of(history, adds).filter(is_chosen).collect();
    replace_arguments(&chosen, history);
}

/// Operations of some functions that ended `ok` with another answer than nil.
fn answers_of(history: &History, is_wanted: fn(Function) -> bool) -> impl Iterator<Item = Answer> {
    let mut invocations: ByProcess<(u32, ValueId)> = ByProcess::default();
    let events = (0..).zip(history.events()).filter(move |(_, event)| is_wanted(event.function));
    events.filter_map(move |(position, event)| {
        if event.kind == EventKind::Invoke {
            invocations.insert(event.process, (position, event.value));
        }
        if event.kind != EventKind::Ok || event.value.is_nil() {
            return None;
        }
        let (invoked, argument) = *invocations.get(&event.process)?;
        Some(Answer { invoked, argument, value: event.value })
    })
}

fn is_acknowledgement(id: ValueId, values: &Values) -> bool {
    let text = values.text(id);
    text.is_some_and(|text| ACKNOWLEDGEMENTS.iter().any(|word| word.eq_ignore_ascii_case(text)))
}

/// Returns true if `part` is a member of the list, or a value of the map, that `whole` is.
fn contains(whole: ValueId, part: ValueId, values: &Values) -> bool {
    let is_part = |it: &ValueId| *it == part || values.pair(*it).is_some_and(|it| it.1 == part);
    values.list(whole).is_some_and(|members| members.iter().any(is_part))
}

/// Values that reads returned, by the meaning of the answers that explains them.
struct ReadEvidence {
    /// Number of values read that were written only if the arguments were.
    only_arguments: usize,
    /// Number of values read that were written only if the answers were.
    only_answers: usize,
    /// Number of values that were written only if the answers were, and that no read returned. 0 if
    /// no read returned a value.
    unread_answers: usize,
}

impl ReadEvidence {
    fn of(history: &History, differing: &[Answer]) -> ReadEvidence {
        let values = history.values();
        let mut is_replaced = vec![false; history.len()];
        differing.iter().for_each(|answer| is_replaced[answer.invoked as usize] = true);
        let mut asked: ValueSet = differing.iter().map(|answer| answer.argument).collect();
        let mut answered: ValueSet = differing.iter().map(|answer| answer.value).collect();
        let mut read = ValueSet::default();
        for call in history.calls() {
            let written = match call.function {
                _ if call.completion == Completion::Fail => None,
                Function::Write | Function::Put if !is_replaced[call.invoked as usize] => {
                    Some(call.argument)
                }
                Function::Cas => {
                    read.extend(call.result().and_then(|it| values.pair(it)).map(|(seen, _)| seen));
                    values.pair(call.argument).map(|(_, new)| new)
                }
                Function::Read | Function::Get => {
                    read.extend(call.result());
                    None
                }
                _ => None,
            };
            asked.extend(written);
            answered.extend(written);
        }
        read.remove(&ValueId::NIL);
        let only_answers = answered.difference(&asked).filter(|it| read.contains(it)).count();
        let unread = answered.difference(&asked).count() - only_answers;
        ReadEvidence {
            only_arguments: asked.difference(&answered).filter(|it| read.contains(it)).count(),
            only_answers,
            unread_answers: if read.is_empty() { 0 } else { unread },
        }
    }
}
