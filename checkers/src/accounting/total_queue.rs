//! The checker `total-queue`: the elements that were put into a queue come out.

use tribunal_history::{Completion, Finding, Function, Record, ValueId, Verdict};

use super::index::Index;
use super::key_calls::{KeyCalls, is_fail, is_ok};
use super::key_result::{Figures, KeyResult, KeyViolation};
use super::key_totals::{Account, Failed, check, check_from};
use super::listed::{listed, times};
use super::proof::Proof;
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
        vec!["lost element", "unexpected element", "duplicate element"]
    }
}

impl Begins for TotalQueue {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        check_from(self, record, start, budget)
    }
}

impl Account for TotalQueue {
    const NAME: &'static str = "total-queue";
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

const NONE: u32 = u32::MAX;

/// Need of an enqueue for a delivery. A delivery goes to the most urgent enqueue that waits, which
/// leaves the fewest elements missing.
#[derive(Clone, Copy)]
enum Urgency {
    /// Acknowledged before the invocation of the last operation that showed the queue empty.
    Due,
    /// Acknowledged later.
    Acknowledged,
    /// Of unknown outcome.
    Uncertain,
}

/// State of one element. Calls are indices into `KeyCalls::calls`.
#[derive(Clone, Copy)]
struct Element {
    /// Number of enqueues invoked so far that did not fail.
    attempts: u32,
    /// Number of enqueues that ended `ok`.
    acknowledged: u32,
    delivered: u32,
    /// For each [`Urgency`], the number of enqueues so far without a delivery.
    waiting: [u32; 3],
    /// For each [`Urgency`], the last of these enqueues; [`Flow::below`] has the others.
    top: [u32; 3],
    /// First enqueue that did not fail.
    attempt: u32,
    /// First enqueue that failed.
    failed: u32,
    /// First delivery.
    delivery: u32,
    /// First delivery that ended before any enqueue was invoked, not counting enqueues that failed.
    unexpected: u32,
    /// First delivery that exceeded the number of enqueues in `attempts`.
    duplicated: u32,
    /// Number of deliveries that exceeded the number of enqueues.
    extra: u32,
}

const UNSEEN: Element = Element {
    attempts: 0,
    acknowledged: 0,
    delivered: 0,
    waiting: [0; 3],
    top: [NONE; 3],
    attempt: NONE,
    failed: NONE,
    delivery: NONE,
    unexpected: NONE,
    duplicated: NONE,
    extra: 0,
};

impl Element {
    /// Number of due enqueues without a delivery.
    const fn missing(&self) -> u64 {
        self.waiting[Urgency::Due as usize] as u64
    }

    /// Number of acknowledged enqueues without a delivery.
    const fn undelivered(&self) -> u64 {
        self.missing() + self.waiting[Urgency::Acknowledged as usize] as u64
    }

    /// Number of enqueues of unknown outcome with a delivery.
    const fn recovered(&self) -> u64 {
        (self.attempts - self.acknowledged - self.waiting[Urgency::Uncertain as usize]) as u64
    }
}

/// Enqueues and deliveries of all elements.
struct Flow<'a> {
    key_calls: KeyCalls<'a>,
    index: Index,
    elements: Vec<Element>,
    /// Last invoked call that showed the queue empty.
    emptied: Option<usize>,
    crashed_dequeues: u64,
    crashed_drains: u64,
    /// For each enqueue that waits, the previous one of the same element and [`Urgency`].
    below: Vec<u32>,
    /// For each call, the position of its first delivery in `sources`.
    offsets: Vec<usize>,
    /// For each delivery, the enqueue that explains it.
    sources: Vec<u32>,
}

impl<'a> Flow<'a> {
    /// Checks the form of all calls, counts those of unknown outcome, and finds the last one that
    /// showed the queue empty.
    fn new(key_calls: KeyCalls<'a>) -> Result<Flow<'a>, UnknownReason> {
        let index = Index::new(key_calls.budget.bytes);
        let mut flow = Flow {
            key_calls,
            index,
            elements: Vec::new(),
            emptied: None,
            crashed_dequeues: 0,
            crashed_drains: 0,
            below: vec![NONE; key_calls.calls.len()],
            offsets: Vec::with_capacity(key_calls.calls.len()),
            sources: Vec::new(),
        };
        let mut deliveries = 0;
        for (position, call) in key_calls.calls.iter().enumerate() {
            flow.offsets.push(deliveries);
            let crashed = u64::from(call.completion == Completion::Info);
            match call.function {
                Function::Enqueue if call.argument.is_nil() => {
                    return Err(key_calls.bad_argument(call, "an element").into());
                }
                Function::Enqueue => {}
                Function::Dequeue => {
                    flow.crashed_dequeues += crashed;
                    match call.result() {
                        Some(result) if result.is_nil() => flow.emptied = Some(position),
                        Some(_) => deliveries += 1,
                        None => {}
                    }
                }
                Function::Drain => {
                    flow.crashed_drains += crashed;
                    if is_ok(call) {
                        deliveries += key_calls.elements(call)?.len();
                        flow.emptied = Some(position);
                    }
                }
                _ => return Err(key_calls.unsupported(call, "queue").into()),
            }
        }
        if (deliveries * size_of::<u32>()) as u64 > key_calls.budget.bytes {
            return Err(UnknownReason::Bytes(key_calls.budget.bytes));
        }
        flow.sources = vec![NONE; deliveries];
        Ok(flow)
    }

    fn number(&mut self, id: ValueId) -> Result<usize, UnknownReason> {
        let number = self.index.number(id)?;
        if number == self.elements.len() {
            self.elements.push(UNSEEN);
        }
        Ok(number)
    }

    /// Replays enqueues and deliveries in order of events.
    fn run(&mut self) -> Result<(), UnknownReason> {
        let key_calls = self.key_calls;
        for point in key_calls.points() {
            let position = point.call as usize;
            let call = &key_calls.calls[position];
            let begins = call.invoked == point.event;
            match call.function {
                Function::Enqueue if begins => self.put(position)?,
                Function::Dequeue if !begins => {
                    if let Some(id) = call.result().filter(|id| !id.is_nil()) {
                        self.deliver(id, position, 0)?;
                    }
                }
                Function::Drain if !begins && is_ok(call) => {
                    let elements = key_calls.elements(call)?;
                    for (place, id) in elements.iter().enumerate() {
                        self.deliver(*id, position, place)?;
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn put(&mut self, position: usize) -> Result<(), UnknownReason> {
        let calls = self.key_calls.calls;
        let call = &calls[position];
        let urgency = match self.emptied {
            _ if !is_ok(call) => Urgency::Uncertain,
            Some(empty) if call.completed < calls[empty].invoked => Urgency::Due,
            _ => Urgency::Acknowledged,
        } as usize;
        let number = self.number(call.argument)?;
        let element = &mut self.elements[number];
        if is_fail(call) {
            element.failed = element.failed.min(position as u32);
            return Ok(());
        }
        element.attempts += 1;
        element.acknowledged += u32::from(is_ok(call));
        element.attempt = element.attempt.min(position as u32);
        element.waiting[urgency] += 1;
        self.below[position] = std::mem::replace(&mut element.top[urgency], position as u32);
        Ok(())
    }

    /// Records the delivery at `place` in the result of the call at `position`.
    fn deliver(&mut self, id: ValueId, position: usize, place: usize) -> Result<(), UnknownReason> {
        let number = self.number(id)?;
        let (element, taker) = (&mut self.elements[number], position as u32);
        element.delivered = element.delivered.saturating_add(1);
        element.delivery = element.delivery.min(taker);
        let mut source = element.attempt;
        if let Some(urgency) = element.waiting.iter().position(|count| *count > 0) {
            source = element.top[urgency];
            element.top[urgency] = self.below[source as usize];
            element.waiting[urgency] -= 1;
        } else if element.attempts == 0 {
            element.unexpected = element.unexpected.min(taker);
        } else {
            element.extra = element.extra.saturating_add(1);
            element.duplicated = element.duplicated.min(taker);
        }
        self.sources[self.offsets[position] + place] = source;
        Ok(())
    }

    /// Whether no operation ended `ok`.
    fn is_idle(&self) -> bool {
        !self.key_calls.calls.iter().any(is_ok)
    }

    fn sum(&self, of: impl Fn(&Element) -> u64) -> u64 {
        self.elements.iter().map(of).sum()
    }

    fn figures(&self) -> Figures {
        vec![
            ("attempted", self.sum(|element| u64::from(element.attempts))),
            ("acknowledged", self.sum(|element| u64::from(element.acknowledged))),
            ("delivered", self.sum(|element| u64::from(element.delivered))),
            ("missing", self.sum(Element::missing)),
            ("still inside", self.sum(|one| one.undelivered() - one.missing())),
            ("unexpected", self.sum(|element| u64::from(element.unexpected != NONE))),
            ("duplicated", self.sum(|element| u64::from(element.extra))),
            ("recovered", self.sum(Element::recovered)),
            ("dequeues of unknown outcome", self.crashed_dequeues + self.crashed_drains),
        ]
    }

    fn lines(&self) -> Vec<String> {
        let of = |what: &str, count: fn(&Element) -> u64| {
            let which = self.elements.iter().enumerate().filter(|(_, one)| count(one) > 0);
            let names = which.map(|(number, _)| self.key_calls.show(self.index.id(number)));
            listed(what, names, self.elements.iter().filter(|one| count(one) > 0).count() as u64)
        };
        [
            of("not delivered", Element::missing),
            of("unexpected", |element| u64::from(element.unexpected != NONE)),
            of("duplicated", |element| u64::from(element.extra)),
            of("recovered", Element::recovered),
        ]
        .into_iter()
        .flatten()
        .collect()
    }
}

impl Flow<'_> {
    fn violation(
        &self,
        (number, at): (usize, usize),
        anomaly: &'static str,
        headline: String,
        (proof, reason, argument): (Proof<'_>, String, Vec<String>),
    ) -> KeyViolation {
        KeyViolation {
            anomaly,
            subject: format!("element {}", self.key_calls.show(self.index.id(number))),
            headline,
            at: self.key_calls.calls[at].completed_at,
            witness: proof.witness(reason, argument),
        }
    }

    fn lost_violation(&self, number: usize, certain: u64) -> KeyViolation {
        let element = &self.elements[number];
        let name = self.key_calls.show(self.index.id(number));
        let put = element.top[Urgency::Due as usize] as usize;
        let empty = self.emptied.unwrap_or_default();
        let delivery = (element.delivery != NONE).then_some(element.delivery as usize);
        let proof = Proof::new(self.key_calls, empty, std::iter::once(put).chain(delivery));
        let (a, z) = (proof.name(put), proof.name(empty));
        let mut argument = vec![
            format!("{a} had put {name} in and was acknowledged before {z} began"),
            format!("{z} left the queue empty"),
            match element.delivered {
                0 => format!("{name} was never delivered"),
                count => format!(
                    "{name} was delivered {}, but before {a} began or for another enqueue",
                    times(u64::from(count))
                ),
            },
        ];
        argument.push(match self.crashed_dequeues {
            0 => "no dequeue has an unknown outcome, so no other operation can have taken it"
                .to_owned(),
            more => format!(
                "the {} of unknown outcome cannot hold all that is missing, at least {} is lost",
                plural(more, "dequeue"),
                plural(certain, "element")
            ),
        });
        let headline = format!(
            "lost {}: {name} was acknowledged, the queue was emptied, and no operation returned it",
            plural(certain, "element")
        );
        let proof =
            (proof, format!("it left the queue empty, and no operation returned {name}"), argument);
        self.violation((number, empty), "lost element", headline, proof)
    }

    fn unexpected_violation(&self, number: usize) -> KeyViolation {
        let element = &self.elements[number];
        let name = self.key_calls.show(self.index.id(number));
        let taker = element.unexpected as usize;
        let put = [element.attempt, element.failed].into_iter().find(|put| *put != NONE);
        let put = put.map(|put| put as usize);
        let proof = Proof::new(self.key_calls, taker, put);
        let z = proof.name(taker);
        let mut argument = vec![format!("{z} delivered {name}")];
        if let Some(put) = put {
            let failed = is_fail(&self.key_calls.calls[put]);
            let why =
                if failed { "failed".to_owned() } else { format!("began after {z} had ended") };
            argument.push(format!("{} puts {name} in, but {why}", proof.name(put)));
        }
        argument.push(format!("no operation can have put {name} in before {z} ended"));
        let headline = format!(
            "delivered {}: no operation had put {name} in",
            plural(self.sum(|one| u64::from(one.unexpected != NONE)), "unexpected element")
        );
        let proof = (proof, format!("no operation had put {name} in"), argument);
        self.violation((number, taker), "unexpected element", headline, proof)
    }

    fn duplicated_violation(&self, number: usize) -> KeyViolation {
        let element = &self.elements[number];
        let name = self.key_calls.show(self.index.id(number));
        let taker = element.duplicated as usize;
        let others = [element.attempt as usize, element.delivery as usize];
        let proof = Proof::new(self.key_calls, taker, others);
        let z = proof.name(taker);
        let most = times(u64::from(element.attempts));
        let argument = vec![
            format!("{name} was put in at most {most}"),
            format!("with {z}, it was delivered more often than it had been put in"),
        ];
        let headline = format!(
            "delivered {} too many: {name} came out more often than it was put in",
            plural(self.sum(|one| u64::from(one.extra)), "element")
        );
        let proof = (proof, format!("{name} had been delivered before"), argument);
        self.violation((number, taker), "duplicate element", headline, proof)
    }
}
