//! Gives every object of a checker the same initial value.
//!
//! Operations that ended before all others began come first in every order. So a history is legal
//! from an initial value exactly if it is legal after the operations that create that value.

use std::collections::BTreeSet;

use tribunal_history::{Finding, Function, History, Record, Value, Verdict};

use crate::start::{Begins, Start, Step};
use crate::{Budget, Checker};

/// Maximum revision at which a versioned register can begin, because the checker adds one write for
/// each revision.
pub(super) const REVISION_MAX: i64 = 1_000;

/// Function that returns the operations which give the objects of a history an initial value;
/// `None` if the objects cannot have this value.
pub(super) type Opening = fn(&Value, &History) -> Option<Vec<Step<Value>>>;

/// Checker whose objects begin with `value`.
pub(super) struct Begun {
    checker: Box<dyn Begins>,
    value: Value,
    opening: Opening,
}

impl Begun {
    /// Checker with this initial value; `None` if the objects cannot have it.
    pub(super) fn new(checker: Box<dyn Begins>, value: Value, opening: Opening) -> Option<Begun> {
        opening(&value, &History::new())?;
        Some(Begun { checker, value, opening })
    }
}

impl Checker for Begun {
    fn name(&self) -> &'static str {
        self.checker.name()
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        let steps = (self.opening)(&self.value, &record.history).unwrap_or_default();
        let (record, start) = Start::of(record, &self.value, &steps);
        let mut findings = self.checker.check_from(&record, &start, budget);
        findings.iter_mut().for_each(|finding| start.hide_steps(finding));
        findings
    }

    fn anomalies(&self) -> Vec<&'static str> {
        self.checker.anomalies()
    }

    fn verdict(&self, record: &Record, budget: &Budget<'_>) -> Verdict {
        let steps = (self.opening)(&self.value, &record.history).unwrap_or_default();
        let (record, start) = Start::of(record, &self.value, &steps);
        self.checker.verdict_from(&record, &start, budget)
    }
}

/// No operations: the checker itself handles the initial value.
pub(super) fn by_checker(_: &Value, _: &History) -> Option<Vec<Step<Value>>> {
    Some(Vec::new())
}

/// No operations: the only possible initial value is nil.
pub(super) fn only_nil(value: &Value, _: &History) -> Option<Vec<Step<Value>>> {
    value.is_nil().then(Vec::new)
}

/// One write of the value.
pub(super) fn written(value: &Value, _: &History) -> Option<Vec<Step<Value>>> {
    let step = (Function::Write, value.clone(), value.clone());
    Some(if value.is_nil() { Vec::new() } else { vec![step] })
}

/// For `[value revision]`, writes of the value, one for each revision up to `revision`.
pub(super) fn versions(value: &Value, _: &History) -> Option<Vec<Step<Value>>> {
    if value.is_nil() {
        return Some(Vec::new());
    }
    let (held, Value::Int(revision @ 1..=REVISION_MAX)) = value.as_pair()? else { return None };
    let made = |at| (Function::Write, held.clone(), Value::pair(held.clone(), Value::Int(at)));
    Some((1..=*revision).map(made).collect::<Vec<_>>())
}

/// Addition of the value to 0.
pub(super) fn added(value: &Value, _: &History) -> Option<Vec<Step<Value>>> {
    summed(value, Function::Add)
}

/// Fetch-and-add of the value to 0, which returned 0.
pub(super) fn fetched(value: &Value, _: &History) -> Option<Vec<Step<Value>>> {
    summed(value, Function::FetchAdd)
}

fn summed(value: &Value, function: Function) -> Option<Vec<Step<Value>>> {
    match value {
        Value::Nil | Value::Int(0) => Some(Vec::new()),
        Value::Int(_) => Some(vec![(function, value.clone(), Value::Int(0))]),
        _ => None,
    }
}

/// Addition of each element to a set.
pub(super) fn set(value: &Value, _: &History) -> Option<Vec<Step<Value>>> {
    each(value, |element, _| (Function::Add, element.clone(), element.clone()))
}

/// Appends of the elements to a list, in order.
pub(super) fn appended(value: &Value, _: &History) -> Option<Vec<Step<Value>>> {
    each(value, |element, _| (Function::Append, element.clone(), element.clone()))
}

/// Enqueues of the elements, in order.
pub(super) fn enqueued(value: &Value, _: &History) -> Option<Vec<Step<Value>>> {
    each(value, |element, _| (Function::Enqueue, element.clone(), element.clone()))
}

/// Enqueues of whole numbers, in order.
pub(super) fn numbers(value: &Value, history: &History) -> Option<Vec<Step<Value>>> {
    let steps = enqueued(value, history)?;
    steps.iter().all(|(_, element, _)| matches!(element, Value::Int(_))).then_some(steps)
}

/// Pushes of the elements on a stack, the lowest first.
pub(super) fn pushed(value: &Value, _: &History) -> Option<Vec<Step<Value>>> {
    each(value, |element, _| (Function::Push, element.clone(), element.clone()))
}

/// Generation of each element as an id.
pub(super) fn generated(value: &Value, _: &History) -> Option<Vec<Step<Value>>> {
    each(value, |id, _| (Function::Generate, Value::Nil, id.clone()))
}

/// Sends of the messages to a log, beginning at offset 0.
pub(super) fn sent(value: &Value, _: &History) -> Option<Vec<Step<Value>>> {
    each(value, |message, offset| (Function::Send, message.clone(), Value::Int(offset)))
}

fn each(value: &Value, step: fn(&Value, i64) -> Step<Value>) -> Option<Vec<Step<Value>>> {
    match value {
        Value::Nil => Some(Vec::new()),
        Value::List(elements) if elements.iter().all(|element| !element.is_nil()) => Some(
            (0..).zip(elements.iter()).map(|(place, one)| step(one, place)).collect::<Vec<_>>(),
        ),
        _ => None,
    }
}

/// Acquire and release of the lock with this token.
pub(super) fn token(value: &Value, _: &History) -> Option<Vec<Step<Value>>> {
    match value {
        Value::Nil => Some(Vec::new()),
        Value::Int(_) => Some(vec![
            (Function::Acquire, Value::Nil, value.clone()),
            (Function::Release, Value::Nil, Value::Nil),
        ]),
        _ => None,
    }
}

/// Transaction that writes the value to every register in the history.
pub(super) fn everywhere(value: &Value, history: &History) -> Option<Vec<Step<Value>>> {
    let values = history.values();
    let mut keys = BTreeSet::new();
    for event in history.events() {
        let steps = values.list(event.value).into_iter().flatten();
        keys.extend(steps.filter_map(|step| values.list(*step)?.get(1).copied()));
    }
    if keys.is_empty() || value.is_nil() {
        return Some(Vec::new());
    }
    let write = |key| [Value::text("w"), values.get(key), value.clone()];
    let steps: Vec<Value> = keys.into_iter().map(|key| Value::List(write(key).into())).collect();
    let steps = Value::List(steps.into());
    Some(vec![(Function::Txn, steps.clone(), steps)])
}
