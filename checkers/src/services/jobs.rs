//! The checkers `word-count` and `dead-workers`, for jobs whose tasks may run more than once.
//!
//! `add` submits the job with its key; the argument is a list of texts. `read` returns
//! `[committed-tasks counts attempts]`: task n counts text n, and one more task ends the job. An
//! attempt is `[task node]`. `poll` is a read that is rejected while the job is unfinished.

use std::collections::BTreeMap;

use tribunal_history::anomalies::{COUNT_TOO_HIGH, COUNT_TOO_LOW, JOB_NEVER_ENDS};
use tribunal_history::properties::{DEAD_WORKERS, WORD_COUNT};
use tribunal_history::{Call, ErrorClass, Finding, Function, Nanos, NodeId, Record, ValueId};

use crate::accounting::key_calls::{KeyCalls, is_fail, is_ok};
use crate::accounting::key_result::{KeyResult, KeyViolation};
use crate::accounting::key_totals::{Account, check};
use crate::accounting::proof::Proof;
use crate::accounting::unknown_reason::UnknownReason;
use crate::nodes::outages::{Outages, timer_restarts};
use crate::{Budget, Checker};

/// Time after its submission and the last fault within which a job must end.
const FINISH_TIME: Nanos = Nanos::from_secs(20);

/// Checks that every read shows the counts of exactly its committed tasks, that it has all tasks
/// of the reads before it, and that every job ends. O(n log n + reads × words of a job).
#[derive(Clone, Copy, Debug)]
pub(crate) struct WordCount;

/// Checks that no read shows an attempt on a node that has been down for longer than `limit`. The
/// time begins again with each new leader. O(n log n + attempts × crashes).
#[derive(Clone, Copy, Debug)]
pub(crate) struct DeadWorkers {
    pub limit: Nanos,
}

/// [`WordCount`] with the time at which the last fault ended.
struct Counted(Nanos);

/// [`DeadWorkers`] with the facts of one record.
struct Held<'a> {
    limit: Nanos,
    outages: Outages<'a>,
    restarts: Vec<Nanos>,
}

/// Result of a read.
struct Progress<'a> {
    committed: Vec<i64>,
    counts: BTreeMap<&'a str, i64>,
    attempts: Vec<(i64, NodeId)>,
}

/// Progress that a call returned; `None` if it is no read that found its job.
fn progress<'a>(
    key_calls: KeyCalls<'a>,
    call: &Call,
) -> Result<Option<Progress<'a>>, UnknownReason> {
    let values = key_calls.values();
    let result = match call.function {
        Function::Read | Function::Poll => call.result().filter(|result| !result.is_nil()),
        Function::Add => None,
        _ => return Err(key_calls.unsupported(call, "job").into()),
    };
    let Some(result) = result else { return Ok(None) };
    let read = || {
        let &[committed, counts, attempts] = values.list(result)? else { return None };
        let count = |it: &ValueId| {
            values.pair(*it).and_then(|(word, count)| values.text(word).zip(key_calls.int(count)))
        };
        let attempt = |it: &ValueId| {
            let (task, node) = values.pair(*it)?;
            Some((key_calls.int(task)?, NodeId(key_calls.int(node)?.try_into().ok()?)))
        };
        Some(Progress {
            committed: values
                .list(committed)?
                .iter()
                .map(|it| key_calls.int(*it))
                .collect::<Option<Vec<_>>>()?,
            counts: values.list(counts)?.iter().map(count).collect::<Option<_>>()?,
            attempts: values.list(attempts)?.iter().map(attempt).collect::<Option<Vec<_>>>()?,
        })
    };
    Ok(Some(read().ok_or_else(|| key_calls.bad_result(call, "[committed-tasks counts attempts]"))?))
}

/// Violation by the call `culprit`, which its name and `text` describe.
fn violation(
    key_calls: KeyCalls<'_>,
    (culprit, other): (usize, Option<usize>),
    anomaly: &'static str,
    text: &str,
) -> KeyViolation {
    let proof = Proof::new(key_calls, culprit, other);
    let argument = vec![format!("{} {text}", proof.name(culprit))];
    proof.violation((anomaly, "the job".to_owned()), format!("has a read that {text}"), argument)
}

impl Checker for WordCount {
    fn name(&self) -> &'static str {
        Counted::NAME
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec!["lost task", JOB_NEVER_ENDS, COUNT_TOO_HIGH, COUNT_TOO_LOW]
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        let ends = record.faults.iter().filter_map(|fault| fault.healed.or(fault.begun));
        check(&Counted(ends.max().unwrap_or_default()), record, budget)
    }
}

impl Account for Counted {
    const NAME: &'static str = WORD_COUNT;
    const OBJECT: &'static str = "the job";

    fn claim(&self) -> &'static str {
        "every word is counted once, and no task is lost"
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let (calls, values) = (key_calls.calls, key_calls.values());
        let submitted =
            calls.iter().position(|call| call.function == Function::Add && !is_fail(call));
        let parts = submitted.and_then(|add| values.list(calls[add].argument)).unwrap_or_default();
        // Number of committed tasks after the call that showed the most; -1 before the submission.
        let mut most: (i64, Option<usize>) = (-1, None);
        let (mut known_before, mut backups) = (vec![most; calls.len()], 0);
        // Each committed task, with the first call that showed it.
        let mut shown = BTreeMap::new();
        for point in key_calls.points() {
            let (position, call) = (point.call as usize, &calls[point.call as usize]);
            if point.event == call.invoked {
                known_before[position] = most;
                continue;
            }
            let progress = progress(key_calls, call)?;
            let tasks = progress.as_ref().map_or(-1, |it| it.committed.len() as i64);
            let (known, shown_by) = known_before[position];
            let lacked = progress.as_ref().and_then(|progress| {
                let is_due = |first: usize| calls[first].completed < call.invoked;
                shown
                    .iter()
                    .find(|(task, first)| is_due(**first) && !progress.committed.contains(*task))
            });
            let lacked = lacked.map(|(_, first)| *first);
            let wrong = match &progress {
                _ if call.function == Function::Add => None,
                _ if is_ok(call) && (tasks < known || lacked.is_some()) => Some((
                    if tasks < known { shown_by } else { lacked },
                    "lost task",
                    "lacks a job or a task that an earlier call had".to_owned(),
                )),
                Some(progress) => {
                    wrong_count(key_calls, parts, progress).map(|(name, it)| (submitted, name, it))
                }
                None => self
                    .overdue(key_calls, call, submitted)
                    .map(|it| (submitted, JOB_NEVER_ENDS, it)),
            };
            if let Some((other, anomaly, text)) = wrong {
                return Ok(KeyResult::invalid(
                    violation(key_calls, (position, other), anomaly, &text),
                    Vec::new(),
                ));
            }
            let tasks = if call.function == Function::Add && is_ok(call) { 0 } else { tasks };
            most = if tasks > most.0 { (tasks, Some(position)) } else { most };
            for task in progress.iter().flat_map(|it| &it.committed) {
                shown.entry(*task).or_insert(position);
            }
            let attempts = progress.map(|it| it.attempts).unwrap_or_default();
            backups |= u64::from(
                attempts
                    .iter()
                    .enumerate()
                    .any(|(at, it)| attempts[..at].iter().any(|other| other.0 == it.0)),
            );
        }
        let is_finished = submitted.is_some() && most.0 > parts.len() as i64;
        Ok(KeyResult::valid(vec![
            ("jobs finished", is_finished.into()),
            ("seen with a backup task", backups),
        ]))
    }
}

impl Counted {
    /// Text about a poll that was rejected although its job has had enough time.
    fn overdue(
        &self,
        key_calls: KeyCalls<'_>,
        call: &Call,
        submitted: Option<usize>,
    ) -> Option<String> {
        let error =
            key_calls.values().text(key_calls.history.events().get(call.completed as usize)?.error);
        let add = Some(&key_calls.calls[submitted?]).filter(|add| is_ok(add))?;
        let waited = call.invoked_at.since(add.completed_at?.max(self.0));
        let is_rejected =
            call.function == Function::Poll && error == Some(ErrorClass::Rejected.as_str());
        (is_rejected && waited > FINISH_TIME)
            .then(|| format!("finds the job unfinished after {waited} without a fault"))
    }
}

/// Anomaly and text of the first word whose count is not that of the committed parts.
fn wrong_count(
    key_calls: KeyCalls<'_>,
    parts: &[ValueId],
    progress: &Progress<'_>,
) -> Option<(&'static str, String)> {
    let mut right: BTreeMap<&str, i64> = progress.counts.keys().map(|word| (*word, 0)).collect();
    let is_finished = progress.committed.contains(&(parts.len() as i64));
    for (_, part) in
        (0..).zip(parts).filter(|(task, _)| is_finished || progress.committed.contains(task))
    {
        let words = key_calls.values().text(*part).unwrap_or_default().split_whitespace();
        words.for_each(|word| *right.entry(word).or_default() += 1);
    }
    let found = |word| progress.counts.get(&word).copied().unwrap_or(0);
    let (word, count) = right.into_iter().find(|(word, count)| found(*word) != *count)?;
    let anomaly = if found(word) > count { COUNT_TOO_HIGH } else { COUNT_TOO_LOW };
    Some((
        anomaly,
        format!("counts {} for {word:?}, but its committed tasks have {count}", found(word)),
    ))
}

impl Checker for DeadWorkers {
    fn name(&self) -> &'static str {
        Held::NAME
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec!["task held by the dead"]
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        let held = Held {
            limit: self.limit,
            outages: Outages::of(record),
            restarts: timer_restarts(record),
        };
        check(&held, record, budget)
    }
}

impl Account for Held<'_> {
    const NAME: &'static str = DEAD_WORKERS;
    const OBJECT: &'static str = "the job";

    fn claim(&self) -> &'static str {
        "no dead worker holds a task longer than the limit"
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        for (position, call) in key_calls.calls.iter().enumerate() {
            let Some(progress) = progress(key_calls, call)? else { continue };
            let restart = self.restarts.iter().rfind(|at| Some(**at) <= call.completed_at);
            for (task, node) in progress.attempts {
                let mut crashes = self.outages.crashes(node).iter();
                let down = crashes
                    .find(|it| it.from <= call.invoked_at && call.completed_at < Some(it.until));
                let Some(died) = down.map(|it| it.from) else { continue };
                if call.invoked_at.since(restart.map_or(died, |at| died.max(*at))) > self.limit {
                    let (dead, limit) = (call.invoked_at.since(died), self.limit);
                    let text = format!(
                        "shows task {task} on {node}, {dead} after its crash; the limit is {limit}"
                    );
                    return Ok(KeyResult::invalid(
                        violation(key_calls, (position, None), "task held by the dead", &text),
                        Vec::new(),
                    ));
                }
            }
        }
        Ok(KeyResult::valid(Vec::new()))
    }
}

#[cfg(test)]
mod tests;
