//! The checker `total-queue`: the elements that were put into a queue come out.

mod flow;
mod violations;

use tribunal_history::anomalies::{LOST_ELEMENT, UNEXPECTED_ELEMENT};
use tribunal_history::properties::TOTAL_QUEUE;
use tribunal_history::{Finding, Function, Record, Verdict};

use self::flow::{Element, Flow, NONE};
use super::key_calls::KeyCalls;
use super::key_result::KeyResult;
use super::key_totals::{Account, Failed, check, check_from};
use super::replay::queue::Deliveries;
use super::unknown_reason::UnknownReason;
use crate::count::plural;
use crate::start::{Begins, Start};
use crate::{Budget, Checker};

/// Compares the elements that left a queue with those that entered it, as multisets: order does not
/// matter.
///
/// Operations: `enqueue` of an element; `dequeue`, which returns an element, or nil if the queue is
/// empty; `drain`, which takes all elements and returns their list. An `ok` drain, or a dequeue
/// that returned nil, *shows the queue empty*.
///
/// - *lost*: acknowledged before the last operation that showed the queue empty was invoked, but
///   without a delivery of its own that ended after the enqueue began. Each dequeue of unknown
///   outcome may explain one such element, and a drain of unknown outcome all.
/// - *unexpected*: delivered before any enqueue that did not fail was invoked.
/// - *duplicated*: delivered more often than put in so far. [`TotalQueue::at_least_once`] allows
///   it.
/// - *recovered*: delivered, although the enqueue was not acknowledged.
///
/// The verdict is unknown if an acknowledged element was not delivered, but may still be in the
/// queue or with an operation of unknown outcome; and if no operation ended `ok`. O(n log n);
/// memory proportional to operations and distinct elements. Source: Jepsen's `checker/total-queue`;
/// `docs/checkers/accounting.md` lists the differences.
#[derive(Clone, Copy, Debug)]
pub struct TotalQueue {
    loses: bool,
    duplicates: bool,
}

impl TotalQueue {
    /// Checker for queues that deliver each acknowledged element at least once.
    pub const fn at_least_once() -> TotalQueue {
        TotalQueue { loses: false, duplicates: true }
    }

    /// Checker for queues that deliver each element at most once, and may lose it.
    pub const fn at_most_once() -> TotalQueue {
        TotalQueue { loses: true, duplicates: false }
    }

    /// Checker for queues that deliver each acknowledged element exactly once.
    pub const fn exactly_once() -> TotalQueue {
        TotalQueue { loses: false, duplicates: false }
    }
}

impl Checker for TotalQueue {
    fn name(&self) -> &'static str {
        TotalQueue::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        check(self, record, budget)
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![LOST_ELEMENT, UNEXPECTED_ELEMENT, "duplicate element"]
    }
}

impl Begins for TotalQueue {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        check_from(self, record, start, budget)
    }
}

impl Account for TotalQueue {
    const NAME: &'static str = TOTAL_QUEUE;
    const OBJECT: &'static str = "the queue";
    const FAILED: Failed =
        Failed::Quoted(|call, _| call.function == Function::Enqueue && !call.argument.is_nil());

    fn claim(&self) -> &'static str {
        match (self.loses, self.duplicates) {
            (false, true) => "every acknowledged element was delivered at least once",
            (true, _) => "every element was delivered at most once",
            (false, false) => "every acknowledged element was delivered exactly once",
        }
    }

    fn not_judged(&self) -> Vec<&'static str> {
        let mut parts = vec!["the order of deliveries, and empty answers while elements waited"];
        parts.extend(self.loses.then_some("lost elements"));
        parts.extend(self.duplicates.then_some("repeated deliveries"));
        parts
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let mut flow = Flow::new(key_calls)?;
        flow.run()?;
        let result = self.key_result(&flow);
        if result.verdict == Verdict::Valid {
            let (sources, loses, duplicates) = (flow.sources, self.loses, self.duplicates);
            Deliveries { sources, loses, duplicates }
                .replay(key_calls.calls, key_calls.values())?;
        }
        Ok(result)
    }
}

impl TotalQueue {
    fn key_result(self, flow: &Flow<'_>) -> KeyResult {
        let figures = flow.figures();
        let missing = flow.sum(Element::missing);
        let undelivered = flow.sum(Element::undelivered);
        let crashed = flow.crashed_dequeues;
        let certain = flow.crashed_drains == 0 && missing > crashed;
        let first = |is: fn(&Element) -> bool| flow.elements.iter().position(is);
        let unexpected = first(|element| element.unexpected != NONE);
        let duplicated = first(|element| element.duplicated != NONE).filter(|_| !self.duplicates);
        let lost = first(|element| element.missing() > 0).filter(|_| certain && !self.loses);
        let result = if let Some(number) = lost {
            KeyResult::invalid(flow.lost_violation(number, missing - crashed), figures)
        } else if let Some(number) = unexpected {
            KeyResult::invalid(flow.unexpected_violation(number), figures)
        } else if let Some(number) = duplicated {
            KeyResult::invalid(flow.duplicated_violation(number), figures)
        } else if flow.is_idle() {
            KeyResult::unknown("no enqueue, dequeue or drain ended ok", figures)
        } else if missing > 0 && !self.loses {
            let missing = plural(missing, "acknowledged element");
            let reason = format!("{missing} may be with operations of unknown outcome");
            KeyResult::unknown(reason, figures)
        } else if undelivered > 0 && !self.loses {
            let waiting = plural(undelivered, "acknowledged element");
            let reason = format!("{waiting} may still be in the queue, which was not drained");
            KeyResult::unknown(reason, figures)
        } else {
            KeyResult::valid(figures)
        };
        let bytes = flow.index.bytes() + (flow.key_calls.calls.len() * 28) as u64;
        let at_least = match (certain, missing + undelivered) {
            (true, _) => "no",
            (false, 0) => "yes",
            _ => "not known",
        };
        let extra = flow.sum(|element| u64::from(element.extra));
        let at_most = if extra > 0 { "no" } else { "yes" };
        let mut lines =
            vec![format!("delivered at least once: {at_least}; delivered at most once: {at_most}")];
        lines.extend(flow.lines());
        result.with(lines, bytes)
    }
}
