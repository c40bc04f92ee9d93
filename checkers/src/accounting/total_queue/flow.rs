//! Assigns each delivery of a queue to the enqueue that needs it most.

use tribunal_history::{Completion, Function, ValueId};

use crate::accounting::index::Index;
use crate::accounting::key_calls::{KeyCalls, is_fail, is_ok};
use crate::accounting::key_result::Figures;
use crate::accounting::listed::listed;
use crate::accounting::unknown_reason::UnknownReason;

pub(super) const NONE: u32 = u32::MAX;

/// Need of an enqueue for a delivery. A delivery goes to the most urgent enqueue that waits, which
/// leaves the fewest elements missing.
#[derive(Clone, Copy)]
pub(super) enum Urgency {
    /// Acknowledged before the invocation of the last operation that showed the queue empty.
    Due,
    /// Acknowledged later.
    Acknowledged,
    /// Of unknown outcome.
    Uncertain,
}

/// State of one element. Calls are indices into `KeyCalls::calls`.
#[derive(Clone, Copy)]
pub(super) struct Element {
    /// Number of enqueues invoked so far that did not fail.
    pub(super) attempts: u32,
    /// Number of enqueues that ended `ok`.
    acknowledged: u32,
    pub(super) delivered: u32,
    /// For each [`Urgency`], the number of enqueues so far without a delivery.
    waiting: [u32; 3],
    /// For each [`Urgency`], the last of these enqueues; [`Flow::below`] has the others.
    pub(super) top: [u32; 3],
    /// First enqueue that did not fail.
    pub(super) attempt: u32,
    /// First enqueue that failed.
    pub(super) failed: u32,
    /// First delivery.
    pub(super) delivery: u32,
    /// First delivery that ended before any enqueue was invoked, not counting enqueues that failed.
    pub(super) unexpected: u32,
    /// First delivery that exceeded the number of enqueues in `attempts`.
    pub(super) duplicated: u32,
    /// Number of deliveries that exceeded the number of enqueues.
    pub(super) extra: u32,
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
    pub(super) const fn missing(&self) -> u64 {
        self.waiting[Urgency::Due as usize] as u64
    }

    /// Number of acknowledged enqueues without a delivery.
    pub(super) const fn undelivered(&self) -> u64 {
        self.missing() + self.waiting[Urgency::Acknowledged as usize] as u64
    }

    /// Number of enqueues of unknown outcome with a delivery.
    const fn recovered(&self) -> u64 {
        (self.attempts - self.acknowledged - self.waiting[Urgency::Uncertain as usize]) as u64
    }
}

/// Enqueues and deliveries of all elements.
pub(super) struct Flow<'a> {
    pub(super) key_calls: KeyCalls<'a>,
    pub(super) index: Index,
    pub(super) elements: Vec<Element>,
    /// Last invoked call that showed the queue empty.
    pub(super) emptied: Option<usize>,
    pub(super) crashed_dequeues: u64,
    pub(super) crashed_drains: u64,
    /// For each enqueue that waits, the previous one of the same element and [`Urgency`].
    below: Vec<u32>,
    /// For each call, the position of its first delivery in `sources`.
    offsets: Vec<usize>,
    /// For each delivery, the enqueue that explains it.
    pub(super) sources: Vec<u32>,
}

impl<'a> Flow<'a> {
    /// Checks the form of all calls, counts those of unknown outcome, and finds the last one that
    /// showed the queue empty.
    pub(super) fn new(key_calls: KeyCalls<'a>) -> Result<Flow<'a>, UnknownReason> {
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
                // A peek delivers nothing.
                Function::Enqueue | Function::Peek => {}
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
    pub(super) fn run(&mut self) -> Result<(), UnknownReason> {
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
    pub(super) fn is_idle(&self) -> bool {
        !self.key_calls.calls.iter().any(is_ok)
    }

    pub(super) fn sum(&self, of: impl Fn(&Element) -> u64) -> u64 {
        self.elements.iter().map(of).sum()
    }

    pub(super) fn figures(&self) -> Figures {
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

    pub(super) fn lines(&self) -> Vec<String> {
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
