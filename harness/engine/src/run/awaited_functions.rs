//! Wait after the last heal until every function works again.
//!
//! The recovery and the final reads use only one function, so a system that refuses another one
//! forever would pass them.

use std::collections::BTreeMap;

use tribunal_cluster::Command;
use tribunal_history::{ErrorClass, Function, Nanos, Object, Operation, Outcome};

use super::threads::is_change;
use super::{Outstanding, Run};

/// Number of successes that must have failed to appear before a function counts as stuck.
const FAILURES_MIN: u64 = 10;
/// Number of other operations after which the load is taken to have dropped a function.
const OTHERS_MAX: u64 = 100;
/// Longest wait for a system that answers nothing at all. The recovery then waits for it.
const SILENCE_MAX: Nanos = Nanos::from_secs(2);

/// Operations that work or fail together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Kind {
    function: Function,
    /// Tells the transactions that write from those that only read.
    is_change: bool,
    /// Tells the polls of a partition from those of a consumer group.
    has_key: bool,
    /// Step by which a transaction of a broker needs its consumer group.
    step: Option<&'static str>,
}

impl Kind {
    fn of(operation: &Operation) -> Kind {
        let has_key = operation.function == Function::Poll && !operation.key.is_nil();
        let steps = operation.value.as_array().filter(|_| operation.function == Function::Txn);
        let names = steps.unwrap_or_default().iter().filter_map(|it| it.as_array()?.first());
        let has = |name: &&str| names.clone().any(|it| it.as_text() == Some(name));
        let step = ["commit", "poll"].into_iter().find(has);
        Kind { function: operation.function, is_change: is_change(operation), has_key, step }
    }

    pub(super) const fn is_plain_write(self) -> bool {
        use Function::{Add, Append, Enqueue, Put, Send, Write};
        matches!(self.function, Write | Put | Append | Add | Enqueue | Send)
    }

    /// Whether a healthy system may refuse it every time, as a `cas` that expects an old value.
    fn may_be_refused(self, object: Object) -> bool {
        use Function::{Cas, Delete, Dequeue, Peek, Pop, Remove};
        match object {
            // The first proposal for each new key wins.
            Object::Consensus => false,
            Object::Catalog | Object::Jobs => !self.is_plain_write(),
            _ => matches!(self.function, Cas | Delete | Dequeue | Peek | Pop | Remove),
        }
    }
}

/// Successes and failures of one kind of operation, counted from its first success.
#[derive(Default)]
pub(super) struct Outcomes {
    successes: u64,
    /// Number of failures before the last success.
    earlier_failures: u64,
    /// Number of failures since then.
    pub(super) failures: u64,
    /// Whether the last of them was an empty answer.
    was_empty: bool,
    /// Invocation of the last success.
    worked: Nanos,
    /// Invocations of the first and the last failure since then.
    failed: Option<(Nanos, Nanos)>,
    /// Whether another kind succeeded after [`FAILURES_MIN`] of these failures.
    fails_alone: bool,
    /// Value of [`AwaitedFunctions::count`] at its last operation.
    last: u64,
}

impl Outcomes {
    /// Whether chance cannot explain the failures, at the share of successes that the kind had.
    pub(super) const fn is_stuck(&self, kind: Kind) -> bool {
        let tries = self.successes + if kind.is_plain_write() { 0 } else { self.earlier_failures };
        self.failures * self.successes >= FAILURES_MIN * tries
    }

    /// Words for one operation that succeeds.
    pub(super) fn name(&self, kind: Kind) -> String {
        match kind.function {
            Function::Txn if let Some(step) = kind.step => format!("txn with {step}"),
            Function::Txn if kind.is_change => "writing txn".to_owned(),
            function if self.was_empty => format!("{function} with messages"),
            function => function.to_string(),
        }
    }
}

/// State by which the run decides which functions it must still try after the last heal.
#[derive(Default)]
pub(super) struct AwaitedFunctions {
    kinds: BTreeMap<Kind, Outcomes>,
    /// Number of operations that have ended.
    count: u64,
    /// Latest invocation of an operation that ended `ok`.
    answered: Option<Nanos>,
    /// Beginning of the wait; `None` unless it has begun.
    pub(super) since: Option<Nanos>,
    /// Thread that sends a probe during the wait. The generator knows nothing of that operation.
    pub(super) probing: Option<u32>,
    /// Kinds that still failed when the wait had lasted for the whole recovery limit.
    given_up: Vec<Kind>,
}

impl AwaitedFunctions {
    /// Kinds for which the run has waited in vain.
    pub(super) fn in_vain(&self) -> impl Iterator<Item = (Kind, &Outcomes)> {
        let given_up = self.given_up.iter().map(|kind| (*kind, &self.kinds[kind]));
        given_up.filter(|(_, outcomes)| outcomes.failures > 0)
    }
}

impl Run {
    /// Counts the outcome of an operation.
    pub(super) fn note_function(&mut self, done: &Outstanding, outcome: &Outcome) {
        if !self.has_foreign_nodes() || self.generator.is_on_single_key(&done.operation) {
            return;
        }
        let kind = Kind::of(&done.operation);
        let is_empty =
            |result| self.generator.is_empty_answer(done.thread, &done.operation, result);
        let (has_worked, was_empty) = match outcome {
            Outcome::Ok(result) => (!is_empty(result), is_empty(result)),
            Outcome::Fail(ErrorClass::Rejected) => (kind.may_be_refused(self.object), false),
            Outcome::Fail(_) | Outcome::Info(_) => (false, false),
        };
        // A lock whose holder has crashed may block all others forever.
        let is_awaited =
            kind != Kind::of(&self.probe) && (kind.is_plain_write() || !self.may_hold_locks());
        let functions = &mut self.phases.functions;
        functions.count += 1;
        if let Outcome::Ok(_) = outcome {
            functions.answered = functions.answered.max(Some(done.invoked));
            let failing = functions.kinds.values_mut().filter(|it| it.failures >= FAILURES_MIN);
            failing.for_each(|it| it.fails_alone = true);
        }
        if has_worked && is_awaited {
            let outcomes = functions.kinds.entry(kind).or_default();
            *outcomes = Outcomes {
                successes: outcomes.successes + 1,
                earlier_failures: outcomes.earlier_failures + outcomes.failures,
                worked: outcomes.worked.max(done.invoked),
                last: functions.count,
                ..Outcomes::default()
            };
        } else if let Some(outcomes) = functions.kinds.get_mut(&kind) {
            (outcomes.failures, outcomes.last) = (outcomes.failures + 1, functions.count);
            let first = outcomes.failed.map_or(done.invoked, |(first, _)| first);
            (outcomes.failed, outcomes.was_empty) = (Some((first, done.invoked)), was_empty);
        }
    }

    /// Continues the load until each function has succeeded since the last heal, for the recovery
    /// limit at most. Returns whether the run still waits.
    pub(super) fn await_functions(&mut self, now: Nanos, out: &mut Vec<Command>) -> bool {
        let heals = self.faults.entries().iter().filter_map(|entry| entry.record.healed);
        let healed = heals.max().unwrap_or_default();
        let has_failed = |it: &Outcomes| it.failed.is_some_and(|(_, last)| last >= healed);
        // With one key, the first write after the heal could hide that the copies differ.
        let may_begin = !self.last_answers.are_compared();
        let functions = &self.phases.functions;
        let is_awaited = |(kind, outcomes): &(&Kind, &Outcomes)| {
            let is_drawn = functions.count - outcomes.last < OTHERS_MAX
                || self.threads.in_progress().any(|it| Kind::of(it) == **kind);
            let is_untested = outcomes.worked < healed && (may_begin || has_failed(outcomes));
            (is_untested || outcomes.is_stuck(**kind)) && is_drawn
        };
        let awaited: Vec<_> = functions.kinds.iter().filter(is_awaited).collect();
        if awaited.is_empty() || self.have_all_ended() || self.interrupted || self.enough {
            self.phases.functions.since = None;
            return false;
        }
        let has_service = awaited.iter().any(|(_, outcomes)| {
            let failing = outcomes.failed.map_or(healed, |(first, _)| first.max(healed));
            outcomes.fails_alone || functions.answered > Some(failing)
        });
        let failing = awaited.iter().filter(|it| has_failed(it.1)).map(|it| *it.0).collect();
        let limit = self.plan.recovery_limit;
        let time = if has_service { limit } else { limit.min(SILENCE_MAX) };
        let since = *self.phases.functions.since.get_or_insert(now);
        self.phases.deadline = since + time;
        let waits = now < self.phases.deadline;
        if waits {
            if !has_service && now >= since + Nanos(time.0 / 2) {
                self.probe_once(now, out);
            }
            self.invoke_due(now, out);
        } else if has_service {
            self.phases.functions.given_up = failing;
        }
        waits
    }

    /// Tries whether anything works, because the load may consist of the stuck function alone.
    fn probe_once(&mut self, now: Nanos, out: &mut Vec<Command>) {
        if self.phases.functions.probing.is_none()
            && self.generator.can_probe()
            && let Some(&thread) = self.threads.due(now).first()
        {
            self.phases.functions.probing = Some(thread);
            self.threads.invoke(now, thread, self.probe.clone(), out);
        }
    }
}
