//! Corrections that need the whole history of another tool: keys inside values, and writes that
//! wrote another value than their argument.

use std::collections::{BTreeMap, BTreeSet};

use crate::history::ByProcess;
use crate::{Call, Completion, EventKind, Function, History, Value, ValueId, Values};

/// Whether the values of a history contain the keys of its operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum KeyStyle {
    /// Values contain no keys.
    None,
    /// Values are pairs of key and value, as Jepsen's `independent` writes them.
    Split,
    /// Values may be pairs of key and value: no event proves it, or other events contradict the
    /// proof.
    Ambiguous,
}

/// Returns true for functions without an argument except the key. For them `[1 nil]` proves that
/// the value contains a key.
const fn has_no_argument(function: Function) -> bool {
    matches!(
        function,
        Function::Read
            | Function::Get
            | Function::Dequeue
            | Function::Drain
            | Function::Generate
            | Function::Peek
            | Function::Pop
            | Function::Poll
            | Function::Acquire
            | Function::Release
    )
}

/// Determines whether the values of a history are pairs of key and value. Proof is a transaction
/// `[1 [[…]]]`, or an invocation `[1 nil]` of a function that has no argument except the key.
/// O(events).
fn key_style(history: &History) -> KeyStyle {
    let values = history.values();
    let mut keys: ByProcess<ValueId> = ByProcess::default();
    let (mut is_proven, mut is_possible) = (false, true);
    for event in history.events() {
        if !event.key.is_nil() {
            return KeyStyle::None;
        }
        let pair = values.pair(event.value);
        let pair = pair.filter(|(key, _)| !key.is_nil() && values.list(*key).is_none());
        match (event.kind, pair) {
            (EventKind::Invoke, Some((key, value))) => {
                keys.insert(event.process, key);
                is_proven |= match event.function {
                    Function::Txn => values.list(value).is_some(),
                    function => has_no_argument(function) && value.is_nil(),
                };
                // The argument of a cas is a pair even without a key.
                is_possible &= event.function != Function::Cas || values.pair(value).is_some();
            }
            (EventKind::Invoke, None) => is_possible = false,
            (EventKind::Ok, Some((key, _))) => {
                is_possible &= keys.get(&event.process) == Some(&key);
            }
            (EventKind::Ok, None) => is_possible &= event.value.is_nil(),
            (EventKind::Fail | EventKind::Info, _) => {}
        }
        if !is_possible {
            return if is_proven { KeyStyle::Ambiguous } else { KeyStyle::None };
        }
    }
    match is_proven {
        true => KeyStyle::Split,
        false if keys.is_empty() => KeyStyle::None,
        false => KeyStyle::Ambiguous,
    }
}

/// Splits the values of a history into keys and values, if [`key_style`] proves that they contain
/// both. O(events).
pub(super) fn split_keys(history: &mut History) -> KeyStyle {
    let found = key_style(history);
    if found != KeyStyle::Split {
        return found;
    }
    let pairs: Vec<_> =
        history.events().iter().map(|event| history.values().pair(event.value)).collect();
    let mut keys: ByProcess<ValueId> = ByProcess::default();
    for (event, pair) in history.events_mut().iter_mut().zip(pairs) {
        let known = keys.get(&event.process).copied();
        let (key, value) = match (event.kind, pair, known) {
            (EventKind::Invoke, Some(pair), _) => pair,
            (_, Some((key, value)), Some(known)) if key == known => (key, value),
            (_, _, known) => (known.unwrap_or(ValueId::NIL), ValueId::NIL),
        };
        keys.insert(event.process, key);
        (event.key, event.value) = (key, value);
    }
    found
}

/// Corrects the arguments of writes that returned another value: the returned value is the written
/// one, as in Knossos. Keeps the arguments if the returned values are only acknowledgements.
/// O(events · log events).
pub(super) fn correct_arguments(history: &mut History) {
    let calls = history.calls();
    let answers: Vec<Answer> =
        calls.iter().filter_map(|call| Answer::of(call, history.values())).collect();
    let is_new = |answer: &&Answer| answer.value != answer.argument;
    let has_arguments = answers.iter().any(|answer| !answer.argument.is_nil());
    let are_acknowledgements =
        has_arguments && are_acknowledgements(&answers, &calls, history.values());
    let corrections: Vec<Answer> = answers
        .iter()
        .filter(is_new)
        .filter(|answer| answer.argument.is_nil() || !are_acknowledgements)
        .copied()
        .collect();
    for answer in corrections {
        history.events_mut()[answer.invoked as usize].value = answer.value;
    }
}

/// A write with its returned value.
#[derive(Clone, Copy)]
struct Answer {
    invoked: u32,
    argument: ValueId,
    value: ValueId,
}

impl Answer {
    /// Returns the answer of a call if the answer may be the written value. A pair of the argument
    /// and its revision does not count, because the model for revisions judges such pairs.
    fn of(call: &Call, values: &Values) -> Option<Answer> {
        let Completion::Ok(value) = call.completion else { return None };
        let argument = call.argument;
        let may_differ = match call.function {
            Function::Write | Function::Put => true,
            Function::Append | Function::Add | Function::Enqueue | Function::Push => {
                argument.is_nil()
            }
            _ => false,
        };
        let is_revision = values.pair(value).is_some_and(|(written, revision)| {
            written == argument && matches!(values.get(revision), Value::Int(_))
        });
        let is_answer = may_differ && !value.is_nil() && !is_revision;
        is_answer.then_some(Answer { invoked: call.invoked, argument, value })
    }
}

/// Returns true if the returned values of writes are acknowledgements, such as "OK", a number of
/// rows or a revision. Two conditions must hold. The arguments explain more of the values read than
/// the returned values do. And the returned values all differ in type from the arguments, are all
/// equal, or all differ from their arguments.
fn are_acknowledgements(answers: &[Answer], calls: &[Call], values: &Values) -> bool {
    let new: Vec<&Answer> = answers.iter().filter(|it| it.value != it.argument).collect();
    let arguments: BTreeSet<ValueId> = answers.iter().map(|it| it.argument).collect();
    let is_constant = answers.iter().all(|answer| answer.value == answers[0].value);
    let kind = |id| std::mem::discriminant(&values.get(id));
    let is_other_kind = new.iter().all(|it| kind(it.value) != kind(it.argument));
    let may_be_text = arguments.len() > 1 && (is_constant || new.len() == answers.len());
    if !is_other_kind && !may_be_text {
        return false;
    }
    let replaced: BTreeMap<u32, ValueId> = new.iter().map(|it| (it.invoked, it.value)).collect();
    let (mut asked, mut answered, mut read) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    for call in calls {
        let result = call.result().filter(|value| !value.is_nil());
        match call.function {
            Function::Read | Function::Get => read.extend(result),
            Function::Cas => {
                read.extend(result.and_then(|it| values.pair(it)).map(|(seen, _)| seen));
                let written = values.pair(call.argument).map(|(_, new)| new);
                asked.extend(written);
                answered.extend(written);
            }
            _ => {
                asked.insert(call.argument);
                answered.insert(replaced.get(&call.invoked).copied().unwrap_or(call.argument));
            }
        }
    }
    read.difference(&asked).count() < read.difference(&answered).count()
}
