//! Judges counters whose additions are all equal.
//!
//! The algorithm goes through the history and applies each addition as late as possible. If a read
//! returned more than the additions applied so far, the open additions that end first are applied
//! early. Each read must then find exactly the number that it returned.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};

use foldhash::fast::FixedState;

use super::counter_bounds::{too_high, too_low};
use crate::Interval;
use crate::linearizability::algorithm::{Attempt, Obstacle};
use crate::linearizability::interval::NEVER;
use crate::models::counter::{Counter, CounterInput, CounterOutput};

/// Marks a missing operation.
const NONE: u32 = u32::MAX;

/// Judges a counter whose additions are all equal, apart from additions of 0. Takes O(n log n)
/// time.
///
/// The algorithm goes through the events in order; N is the number of additions that have taken
/// effect. An addition takes effect when it ends, or earlier if a read that ends needs it. Of the
/// additions that have begun, the ones that end first are used first, and crashed ones last. A read
/// of c takes effect when N is c.
///
/// *Exact.* A read of c has a place if and only if at most c additions are placed at its beginning,
/// and at least c at its end. Let L be any placement of the additions that keeps these lower
/// bounds. The sweep keeps this invariant at every moment t: for each D ≥ t, it has applied no more
/// additions that end after D than L has placed by t.
///
/// An addition that is applied at its own end does not affect the invariant. At the end of a read
/// of c, let x be the last addition applied. If D is at or after the end of x, this step applied no
/// addition that ends after D. For a smaller D, all m additions that have begun and end by D are
/// applied, so c − m applied ones end later. L has placed at least c additions, of which at most m
/// end by D. So the invariant holds.
///
/// The additions that end by t are placed in both. With D = t, the invariant shows that N is the
/// lowest number that any legal order can have reached. So no order is legal if a read returned
/// less than N at its beginning, or more than the number of additions that began before its end.
/// Otherwise the sweep gives a legal order. ∎ The rule is *earliest due date first* (Jackson 1955).
pub(crate) fn attempt(_: &Counter, operations: &[Interval<Counter>]) -> Attempt<Counter> {
    match step_of(operations) {
        Err(obstacle) => Attempt::Inapplicable(obstacle),
        Ok(step) => match Sweep::new(operations, step).run() {
            Outcome::Legal(order) => Attempt::Legal(order),
            Outcome::TooLow(reader) => too_low(operations, reader, step.signum()),
            Outcome::TooHigh(reader) => too_high(operations, reader, step.signum()),
        },
    }
}

/// Amount of every addition other than 0; 1 if there is none.
fn step_of(operations: &[Interval<Counter>]) -> Result<i64, Obstacle> {
    let mut step = None;
    for (position, operation) in operations.iter().enumerate() {
        let why = match (&operation.input, &operation.output) {
            (CounterInput::Add(0), _) => continue,
            (CounterInput::Add(more), _) if *step.get_or_insert(*more) == *more => continue,
            (CounterInput::Add(_), _) => "the amounts added differ",
            (CounterInput::Read, None | Some(CounterOutput::Value(_))) => continue,
            (CounterInput::Read | CounterInput::Reach(_), _) => {
                "a read does not return a plain number"
            }
        };
        return Err(Obstacle::new(why, Some(position)));
    }
    let step = step.unwrap_or(1);
    let is_no_multiple = |operation: &Interval<Counter>| match operation.output {
        Some(CounterOutput::Value(seen)) => i128::from(seen) % i128::from(step) != 0,
        _ => false,
    };
    match operations.iter().position(is_no_multiple) {
        Some(position) => {
            Err(Obstacle::new("a value read is not a multiple of the amount added", Some(position)))
        }
        None => Ok(step),
    }
}

enum Outcome {
    Legal(Vec<usize>),
    /// The read at this position returned less than the number of additions that must have taken
    /// effect when it began.
    TooLow(usize),
    /// The read at this position returned more than the number of additions that began before its
    /// end.
    TooHigh(usize),
}

struct Sweep<'a> {
    operations: &'a [Interval<Counter>],
    step: i64,
    /// Number of additions that have taken effect.
    count: i128,
    /// Additions that have begun, the first end on top. Some of them may have taken effect already.
    open: BinaryHeap<Reverse<(u64, u32)>>,
    placed: Vec<bool>,
    /// For each count, the open read that began last and that returned this count. `before` links
    /// each such read to the previous one.
    waiting: HashMap<i128, u32, FixedState>,
    before: Vec<u32>,
    order: Vec<usize>,
}

impl<'a> Sweep<'a> {
    fn new(operations: &'a [Interval<Counter>], step: i64) -> Self {
        Sweep {
            operations,
            step,
            count: 0,
            open: BinaryHeap::new(),
            placed: vec![false; operations.len()],
            waiting: HashMap::with_hasher(FixedState::with_seed(0x7761_6974)),
            before: vec![NONE; operations.len()],
            order: Vec::with_capacity(operations.len()),
        }
    }

    fn run(mut self) -> Outcome {
        for (_, is_end, position) in events(self.operations) {
            let index = position as usize;
            match (&self.operations[index].input, is_end) {
                (CounterInput::Add(0), false) => self.order.push(index),
                (CounterInput::Add(0), true) => {}
                (CounterInput::Add(_), false) => {
                    self.open.push(Reverse((self.operations[index].end, position)));
                }
                (CounterInput::Add(_), true) => {
                    if !self.placed[index] {
                        self.add(index);
                    }
                }
                (_, false) => {
                    let seen = self.seen(index);
                    if seen < self.count {
                        return Outcome::TooLow(index);
                    }
                    if seen == self.count {
                        self.placed[index] = true;
                        self.order.push(index);
                    } else {
                        let last = self.waiting.insert(seen, position);
                        self.before[index] = last.unwrap_or(NONE);
                    }
                }
                (_, true) => {
                    while !self.placed[index] {
                        match self.open.pop() {
                            None => return Outcome::TooHigh(index),
                            Some(Reverse((_, add))) if self.placed[add as usize] => {}
                            Some(Reverse((_, add))) => self.add(add as usize),
                        }
                    }
                }
            }
        }
        Outcome::Legal(self.order)
    }

    /// Number of additions that a completed read saw.
    fn seen(&self, index: usize) -> i128 {
        match self.operations[index].output {
            Some(CounterOutput::Value(seen)) => i128::from(seen) / i128::from(self.step),
            _ => self.count,
        }
    }

    /// Applies an addition, and the reads that waited for it.
    fn add(&mut self, index: usize) {
        self.placed[index] = true;
        self.order.push(index);
        self.count += 1;
        let mut reader = self.waiting.remove(&self.count).unwrap_or(NONE);
        while reader != NONE {
            self.placed[reader as usize] = true;
            self.order.push(reader as usize);
            reader = self.before[reader as usize];
        }
    }
}

/// Beginnings and ends in order, without crashed reads, which change nothing. Each entry is the
/// moment, whether it is an end, and the position. At one moment, beginnings come first.
fn events(operations: &[Interval<Counter>]) -> Vec<(u64, bool, u32)> {
    let mut events = Vec::with_capacity(2 * operations.len());
    for (position, operation) in operations.iter().enumerate() {
        let is_add = matches!(operation.input, CounterInput::Add(_));
        if is_add || !operation.is_pending() {
            events.push((operation.begin, false, position as u32));
        }
        if operation.end != NEVER {
            events.push((operation.end, true, position as u32));
        }
    }
    events.sort_unstable();
    events
}
