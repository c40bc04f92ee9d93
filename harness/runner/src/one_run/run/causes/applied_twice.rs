//! Tests whether a violation goes away if one operation took effect more than once.

use tribunal_checkers::Checker;
use tribunal_engine::{KeyEvents, counterexample_key};
use tribunal_history::anomalies::COUNT_TOO_HIGH;
use tribunal_history::{
    Call, Completion, DetailKind, Event, EventKind, Finding, Function, History, ProcessId, Record,
    Trial, Verdict, Witness,
};

use super::{BUDGET, checker_of};
use crate::one_run::plan::PreparedTest;

/// Largest number of events of a key that is examined.
const EVENTS_MAX: usize = 20_000;
/// Number of operations before the violation among which the slowest are tried.
const RECENT_MAX: usize = 200;
/// Number of operations that are tried.
const CANDIDATES_MAX: usize = 8;
/// Number of copies with unknown outcome, because a client may resend a request several times.
const OPEN_COPIES: u32 = 12;

/// Adds a line to each violation that a repeated operation explains.
pub(crate) fn note_applied_twice(trial: &mut Trial, record: &Record, prepared: &PreparedTest) {
    // The experiments assume Tribunal's functions, and each would start the user's program.
    if !prepared.test().own.is_empty() {
        return;
    }
    for position in 0..trial.findings.len() {
        let finding = &trial.findings[position];
        // A copy of unknown outcome explains every late write.
        if finding.verdict == Verdict::Invalid
            && finding.anomaly != tribunal_history::anomalies::LATE_WRITE
            && let Some(checker) = checker_of(finding, prepared)
            && let Some(line) = explanation(finding, &record.history, &*checker)
        {
            trial.findings[position].details.insert(0, line);
        }
    }
}

fn explanation(finding: &Finding, history: &History, checker: &dyn Checker) -> Option<String> {
    let key = counterexample_key(finding, history)?;
    let of_key = KeyEvents::new(&key, history);
    let events = Some(of_key.events()).filter(|events| events.len() <= EVENTS_MAX)?;
    let judge = |events: &[Event]| {
        of_key.record_with(events).map(|record| checker.verdict(&record, &BUDGET))
    };
    // Only the first violation of the key is examined, because each later one may need a copy of
    // another operation.
    let lengths: Vec<usize> = (1..=events.len()).collect();
    let first = lengths.partition_point(|end| judge(&events[..*end]) != Some(Verdict::Invalid));
    let events = &events[..*lengths.get(first)?];
    let calls = of_key.record_with(events)?.history.calls();
    let is_count = finding.anomaly == COUNT_TOO_HIGH;
    let repeated = candidates(calls)
        .find(|call| judge(&with_copies(events, call, is_count)) == Some(Verdict::Valid))?;
    let is_it = |it: &tribunal_history::WitnessOperation| {
        (it.process, it.invoked) == (repeated.process, repeated.invoked_at)
    };
    let name = match finding.witness.as_ref()?.operations.iter().position(is_it) {
        Some(position) => Witness::name(position),
        // A copy of any add explains a count, so this one need not be the repeated one.
        None if is_count => "one of the adds".to_owned(),
        None => format!(
            "the {} of client {} at {}",
            history.function_name(repeated.function),
            repeated.process,
            history.clock().instant(repeated.invoked_at)
        ),
    };
    Some(DetailKind::AppliedTwice.line(format!(
        "the first violation of key {key} goes away if {name} took effect more than once"
    )))
}

/// Changes that may have been repeated, the slowest first: a client that resends has waited.
/// Operations that take something are left out: a copy of one would explain every loss.
fn candidates(calls: Vec<Call>) -> impl Iterator<Item = Call> {
    use Function::{Add, Append, Cas, Enqueue, Put, Send, Write};
    let changes = |call: &Call| {
        matches!(call.function, Add | Append | Cas | Enqueue | Put | Send | Write)
            && call.completion != Completion::Fail
    };
    let last = calls.last().map(|call| call.invoked_at).unwrap_or_default();
    let mut recent: Vec<Call> = calls.into_iter().rev().filter(changes).take(RECENT_MAX).collect();
    recent.sort_by_cached_key(|it| {
        std::cmp::Reverse(it.completed_at.unwrap_or(last).since(it.invoked_at))
    });
    recent.into_iter().take(CANDIDATES_MAX)
}

/// The events, with copies of one call by new processes.
///
/// A copy begins and ends with its original, because a write that may take effect at any later time
/// would explain every stale read. Copies stay open only where this cannot happen: for a cas, whose
/// copy has another result, and for a count that is too high.
fn with_copies(events: &[Event], call: &Call, is_count: bool) -> Vec<Event> {
    let stays_open = call.function == Function::Cas || is_count;
    let unused = events.iter().map(|event| event.process.0).max().unwrap_or(0).saturating_add(1);
    let copies = unused..unused.saturating_add(if is_count { OPEN_COPIES } else { 1 });
    let mut all = Vec::with_capacity(events.len() + 2 * copies.len());
    for (position, event) in (0..).zip(events) {
        let ends = position == call.completed && event.kind == EventKind::Ok && !stays_open;
        if position == call.invoked || ends {
            all.extend(copies.clone().map(|id| Event { process: ProcessId(id), ..*event }));
        }
        all.push(*event);
    }
    all
}

#[cfg(test)]
mod tests {
    use tribunal_checkers::{Budget, Linearizable};
    use tribunal_history::{Nanos, Operation, Outcome, Value};

    use super::*;

    /// Explanation of a register history. A step is a process and `w N` or `r` to invoke, `ok` or
    /// `ok N` to complete.
    fn explained(steps: &[(u32, &str)]) -> Option<String> {
        let mut history = History::new();
        for (time, (process, step)) in (1..).zip(steps) {
            let (time, process) = (Nanos::from_millis(time), ProcessId(*process));
            let (verb, number) = step.split_once(' ').unwrap_or((step, ""));
            let value = number.parse().map_or(Value::Nil, Value::Int);
            let function = if verb == "w" { Function::Write } else { Function::Read };
            let operation = Operation { function, key: Value::Int(1), value: value.clone() };
            match verb {
                "ok" => history.complete(time, process, &Outcome::Ok(value)),
                _ => history.invoke(time, process, None, &operation),
            }
            .unwrap();
        }
        let (checker, record) = (Linearizable::register(), Record { history, ..Record::default() });
        let finding = Checker::check(&checker, &record, &Budget::DEFAULT).remove(0);
        assert_eq!(finding.verdict, Verdict::Invalid);
        explanation(&finding, &record.history, &checker)
    }

    const OVERWRITTEN: [(u32, &str); 4] = [(2, "w 2"), (2, "ok 2"), (3, "r"), (3, "ok 1")];

    #[test]
    fn a_value_that_returns_during_its_write_is_a_repetition() {
        let before = [(1, "w 1"), (3, "r"), (3, "ok 1")];
        let line = explained(&[&before[..], &OVERWRITTEN, &[(1, "ok 1")]].concat()).unwrap();
        assert!(line.ends_with("goes away if A took effect more than once"), "{line}");
    }

    #[test]
    fn a_stale_read_is_no_repetition() {
        assert_eq!(explained(&[&[(1, "w 1"), (1, "ok 1")][..], &OVERWRITTEN].concat()), None);
    }
}
