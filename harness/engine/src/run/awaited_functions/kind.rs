//! Kinds of operations that must each work again, and the counts of their outcomes.

use tribunal_history::{Function, Nanos, NodeId, Object, Operation, Value};

use crate::run::threads::is_change;

/// Number of successes that must have failed to appear before a function counts as stuck.
const FAILURES_MIN: u64 = 10;

/// Operations that work or fail together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::run) struct Kind {
    function: Function,
    /// Tells the transactions that write from those that only read.
    is_change: bool,
    /// `None` unless it is a poll.
    poller: Option<Poller>,
    /// Step by which a transaction of a broker needs its consumer group.
    step: Option<&'static str>,
    /// `None` for the whole system.
    pub(in crate::run) part: Option<Part>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Poller {
    OfGroup,
    /// A consumer that has left its group.
    Assigned,
    OfPartition,
}

/// Part of a system that may refuse changes while the rest accepts them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::run) enum Part {
    Node(NodeId),
    Partition(i64),
    /// The first key that the load has changed.
    OldKey,
}

impl Kind {
    /// `is_assigned` says that its client has left the consumer group.
    pub(super) fn of(operation: &Operation, is_assigned: bool) -> Kind {
        let poller = match operation.key {
            Value::Nil if is_assigned => Poller::Assigned,
            Value::Nil => Poller::OfGroup,
            _ => Poller::OfPartition,
        };
        let steps = operation.value.as_array().filter(|_| operation.function == Function::Txn);
        let names = steps.unwrap_or_default().iter().filter_map(|it| it.as_array()?.first());
        let has = |name: &&str| names.clone().any(|it| it.as_text() == Some(name));
        Kind {
            function: operation.function,
            is_change: is_change(operation),
            poller: (operation.function == Function::Poll).then_some(poller),
            step: ["commit", "poll"].into_iter().find(has),
            part: None,
        }
    }

    pub(in crate::run) const fn node(self) -> Option<NodeId> {
        if let Some(Part::Node(node)) = self.part { Some(node) } else { None }
    }

    pub(super) const fn with_part(self, part: Option<Part>) -> Kind {
        Kind { part, ..self }
    }

    pub(in crate::run) const fn is_plain_write(self) -> bool {
        use Function::{Add, Append, Enqueue, Put, Send, Write};
        matches!(self.function, Write | Put | Append | Add | Enqueue | Send)
    }

    /// Whether it is a plain write or a writing transaction, which no earlier change can forbid.
    pub(super) fn can_be_repeated(self) -> bool {
        self.is_plain_write() || self.function == Function::Txn && self.is_change
    }

    /// Whether the load goes without it for long times, and still comes back to it.
    pub(super) fn is_rare(self) -> bool {
        self.poller == Some(Poller::Assigned)
    }

    /// Whether it changes data, and needs nothing else of the system.
    pub(super) fn only_changes(self, object: Object) -> bool {
        self.is_change && self.step.is_none() && !self.may_be_refused(object)
    }

    /// Whether a healthy system may refuse it every time, as a `cas` that expects an old value.
    pub(super) fn may_be_refused(self, object: Object) -> bool {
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
pub(in crate::run) struct Outcomes {
    successes: u64,
    /// Number of failures before the last success.
    earlier_failures: u64,
    /// Number of failures since then.
    pub(in crate::run) failures: u64,
    /// Whether the last of them was an empty answer.
    was_empty: bool,
    /// Invocation of the last success.
    pub(super) worked: Nanos,
    /// Invocations of the first and the last failure since then.
    pub(super) failed: Option<(Nanos, Nanos)>,
    /// Number of operations of all kinds that had ended with its last one.
    pub(super) last: u64,
    /// That number when these failures reached [`FAILURES_MIN`].
    failing_from: Option<u64>,
}

impl Outcomes {
    /// Outcomes with one success at time zero, for a node or an old key that has yet to accept a
    /// change which others have. The run counts failures only after a success.
    pub(super) fn of_presumed_success() -> Outcomes {
        Outcomes { successes: 1, ..Outcomes::default() }
    }

    pub(super) fn note_success(&mut self, invoked: Nanos, last: u64) {
        *self = Outcomes {
            successes: self.successes + 1,
            earlier_failures: self.earlier_failures + self.failures,
            worked: self.worked.max(invoked),
            last,
            ..Outcomes::default()
        };
    }

    pub(super) fn note_failure(&mut self, invoked: Nanos, last: u64, was_empty: bool) {
        let first = self.failed.map_or(invoked, |(first, _)| first);
        (self.failures, self.last) = (self.failures + 1, last);
        (self.failed, self.was_empty) = (Some((first, invoked)), was_empty);
        if self.failures == FAILURES_MIN {
            self.failing_from = Some(last);
        }
    }

    /// Whether it had failed [`FAILURES_MIN`] times before the operation with this number ended.
    pub(super) fn was_failing_at(&self, number: u64) -> bool {
        self.failing_from.is_some_and(|it| it < number)
    }

    pub(super) fn has_failed_since(&self, time: Nanos) -> bool {
        self.failed.is_some_and(|(_, last)| last >= time)
    }

    /// Whether chance cannot explain the failures, at the share of successes that the kind had.
    pub(in crate::run) const fn is_stuck(&self, kind: Kind) -> bool {
        let tries = self.successes + if kind.is_plain_write() { 0 } else { self.earlier_failures };
        self.failures * self.successes >= FAILURES_MIN * tries
    }

    /// Words for one operation that succeeds.
    pub(in crate::run) fn name(&self, kind: Kind) -> String {
        let function = match kind.function {
            Function::Txn if let Some(step) = kind.step => format!("txn with {step}"),
            Function::Txn if kind.is_change => "writing txn".to_owned(),
            function if self.was_empty => format!("{function} with messages"),
            function => function.to_string(),
        };
        match kind.part {
            Some(Part::Node(node)) => format!("{function} on {node}"),
            Some(Part::Partition(number)) => format!("{function} to partition {number}"),
            Some(Part::OldKey) => format!("{function} on an old key"),
            None if kind.poller == Some(Poller::Assigned) => format!("{function} after assign"),
            None => function,
        }
    }
}
