//! Monitor that judges all operations of an object again whenever their number has grown by half.
//! For models without a `Stream`, and for objects whose stream gave up.

use std::collections::HashMap;

use foldhash::fast::FixedState;

use super::Step;
use crate::linearizability::decide::{Decided, Doubt, Found, decide_spaced};
use crate::linearizability::engine::Aim;
use crate::linearizability::interval::NEVER;
use crate::{Budget, Interval, Model};

/// Maximum number of states for one judgement.
const JUDGEMENT_STATES_MAX: u64 = 20_000;

/// Maximum number of operations stored for one object.
///
/// A judgement runs on the thread that drives the run, so faults and clients wait for it. It must
/// take well under 250 ms, because a longer gap in this thread counts as a pause fault. The slowest
/// object measured is a text that is only appended to, whose replay is quadratic. CPU time of one
/// judgement in a release build, for valid histories by eight clients: at most 84 ms for 10,000
/// operations and 272 ms for 20,000. Wall-clock time on a busy machine: 1.6 s for 50,000 and 39 s
/// for 200,000.
const OPERATIONS_MAX: usize = 10_000;

/// The operations of one object so far, and their number at the next judgement. All judgements
/// together cost about three times as much as the last one.
pub(super) struct Recheck<M: Model> {
    operations: Vec<Interval<M>>,
    /// Position in `operations` of each open call.
    open: HashMap<usize, usize, FixedState>,
    /// Number of ended operations at which the next judgement is due.
    due: usize,
    ended: usize,
}

impl<M: Model> Recheck<M> {
    pub(super) fn new() -> Recheck<M> {
        let open = HashMap::with_hasher(FixedState::with_seed(0x7265_6368));
        Recheck { operations: Vec::new(), open, due: 8, ended: 0 }
    }

    pub(super) const fn held(&self) -> usize {
        self.operations.len()
    }

    pub(super) fn begin(&mut self, call: usize, input: M::Input, moment: u64) {
        self.open.insert(call, self.operations.len());
        let (output, begin, end) = (None, moment, NEVER);
        self.operations.push(Interval { input, output, begin, end, call });
    }

    pub(super) fn info(&mut self, call: usize) {
        self.open.remove(&call);
    }

    /// Removes an operation that failed, because it had no effect. Takes O(operations after it)
    /// time, which is short because few later operations exist.
    pub(super) fn fail(&mut self, call: usize) {
        if let Some(at) = self.open.remove(&call) {
            self.operations.remove(at);
            close_gap(&mut self.open, at);
        }
    }

    /// Stores the answer of an operation without judging the object.
    pub(super) fn end(&mut self, call: usize, output: M::Output, moment: u64) {
        if let Some(at) = self.open.remove(&call) {
            self.operations[at].output = Some(output);
            self.operations[at].end = moment;
            self.ended += 1;
        }
    }

    /// Stores the answer of an operation, and judges the object if a judgement is due.
    pub(super) fn ok(&mut self, model: &M, call: usize, output: M::Output, moment: u64) -> Step {
        self.end(call, output, moment);
        if self.operations.len() > OPERATIONS_MAX {
            return Step::GiveUp(format!("more than {OPERATIONS_MAX} operations on one key"));
        }
        if self.ended < self.due {
            return Step::Fine;
        }
        self.due = self.ended + self.ended / 2;
        let budget = Budget { states: JUDGEMENT_STATES_MAX, ..Budget::DEFAULT };
        step(decide_spaced(model, &self.operations, &budget, Aim::Verdict, &mut Vec::new()))
    }
}

fn step(decided: Decided) -> Step {
    match decided.found {
        Found::Legal(_) => Step::Fine,
        Found::Impossible(_) => Step::Violation("no order of its operations is legal".into()),
        Found::Unknown(Doubt::Certificate(by)) => {
            Step::GiveUp(format!("the result of {by} does not hold when checked again; a defect"))
        }
        Found::Unknown(Doubt::Exhausted(..)) => {
            Step::GiveUp(format!("{JUDGEMENT_STATES_MAX} states were not enough"))
        }
    }
}

/// Corrects the positions of the open calls after the operation at `removed` is gone.
fn close_gap(open: &mut HashMap<usize, usize, FixedState>, removed: usize) {
    for place in open.values_mut().filter(|place| **place > removed) {
        *place -= 1;
    }
}
