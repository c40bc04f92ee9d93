//! Common parts of the lock models: inputs, outputs, anomaly classes, and the proof that a conflict
//! made of whole holds is a conflict of the history.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::{Call, Function};

use super::text::{Class, last_end};
use crate::linearizability::certificate::is_plain_reduction;
use crate::{Interval, Model, Reductions, WhyNot};

/// Input of a lock operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum LockInput {
    /// This client acquires the lock.
    Acquire(u32),
    /// This client releases the lock. A reentrant lock is free after as many releases as acquires.
    Release(u32),
}

/// Output of a lock operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum LockOutput {
    /// The operation succeeded.
    Done,
    /// The operation was refused: an acquire because the lock was held, a release because the
    /// client did not hold it.
    Refused,
}

impl LockInput {
    /// Client that the operation belongs to.
    pub const fn holder(&self) -> u32 {
        match self {
            LockInput::Acquire(holder) | LockInput::Release(holder) => *holder,
        }
    }

    /// Whether the operation is an acquire.
    pub const fn is_acquire(&self) -> bool {
        matches!(self, LockInput::Acquire(_))
    }

    /// Input of a call, with its process as the client; `None` if the call is not a lock operation.
    pub(super) const fn of(call: &Call) -> Option<LockInput> {
        match call.function {
            Function::Acquire => Some(LockInput::Acquire(call.process.0)),
            Function::Release => Some(LockInput::Release(call.process.0)),
            _ => None,
        }
    }
}

/// Reasons why a lock operation is not legal.
impl WhyNot {
    /// Another client holds the lock.
    pub(super) const TAKEN: WhyNot = WhyNot("cannot take it");
    /// The client already holds the lock as often as it may.
    pub(super) const AT_LIMIT: WhyNot = WhyNot("cannot take it again");
    /// The client does not hold the lock.
    pub(super) const NOT_HOLDER: WhyNot = WhyNot("cannot give back what it does not hold");
    /// The operation was refused, although it was legal.
    pub(super) const REFUSED: WhyNot = WhyNot("was refused without reason");
    /// The token is not greater than all earlier ones.
    pub(super) const TOKEN_TOO_LOW: WhyNot = WhyNot("was given a token that is not greater");
}

/// A lock that only its holder can release.
pub(crate) trait Lock: Model<Input = LockInput> {
    /// Maximum number of times that the holder can hold the lock at once.
    fn limit(&self) -> u32;

    /// Whether the output is a refusal.
    fn is_refused(output: Option<&Self::Output>) -> bool;
}

/// Whether `all` has no legal order if `conflict` has none: the conflict *consists of holds*, or
/// [`is_plain_reduction`] is true. O(n log n).
///
/// A *hold* lasts from the acquire with which a client takes the free lock until the lock is free
/// again. A conflict consists of holds if it has no refused acquire, and if the following is true
/// for each of its clients. Consider the client's operations that began before the conflict's last
/// end and were not refused. They do not overlap, and none follows one of unknown end. The conflict
/// contains no operation of a hold, or its first acquire and the release that ends it, if there is
/// one. Between these two, the operations that are in the conflict must give the client at least
/// one hold, and never more holds than originally.
///
/// *Proof.* In every legal order the operations of a client keep their own order, so the lock is
/// free for the client at the same places. (If an acquire or a release is illegal in this order
/// already, there is no legal order, and the claim is true.) A legal order of `all` is a sequence
/// of holds, and of crashed acquires that no release ends. Leave out all operations that are not in
/// the conflict. What remains of a hold is a hold, so the rest is a sequence of holds too. A
/// refused release stays legal, because its client held nothing and still holds nothing. ∎
pub(super) fn is_reduction<L: Lock>(
    lock: &L,
    conflict: &[Interval<L>],
    all: &[Interval<L>],
) -> bool {
    consists_of_holds(lock, conflict, all) || is_plain_reduction(lock, conflict, all)
}

fn consists_of_holds<L: Lock>(lock: &L, conflict: &[Interval<L>], all: &[Interval<L>]) -> bool {
    let refused = |operation: &Interval<L>| L::is_refused(operation.output.as_ref());
    if conflict.iter().any(|operation| operation.input.is_acquire() && refused(operation)) {
        return false;
    }
    let until = last_end(conflict);
    let clients: BTreeSet<u32> =
        conflict.iter().map(|operation| operation.input.holder()).collect();
    let mut kept: BTreeMap<usize, &Interval<L>> =
        conflict.iter().map(|operation| (operation.call, operation)).collect();
    if kept.len() != conflict.len() {
        return false;
    }
    let mut relevant_operations: Vec<&Interval<L>> = Vec::new();
    for original in all {
        let relevant = clients.contains(&original.input.holder()) && original.begin <= until;
        match kept.get(&original.call) {
            Some(form) if form.is_weaker_form_of(original) && relevant => {}
            Some(_) => return false,
            None => {}
        }
        // A refused operation changes nothing, so the conflict may lack it.
        if relevant && !refused(original) {
            relevant_operations.push(original);
        } else {
            kept.remove(&original.call);
        }
    }
    relevant_operations.sort_by_key(|operation| (operation.input.holder(), operation.begin));
    let mut seen = 0;
    for client in
        relevant_operations.chunk_by(|one, other| one.input.holder() == other.input.holder())
    {
        let ordered = client.windows(2).all(|pair| pair[0].precedes(pair[1]));
        let mut holds = Holds::default();
        for operation in client {
            let is_kept = kept.contains_key(&operation.call);
            seen += usize::from(is_kept);
            match holds.record(operation, is_kept, lock.limit()) {
                _ if !ordered => return false,
                Step::Fine => {}
                Step::Broken => return false,
                // Illegal in every order, whatever other clients do.
                Step::Illegal => return true,
            }
        }
    }
    seen == kept.len()
}

/// Number of times that one client holds the lock, by all its operations and by those in the
/// conflict.
#[derive(Default)]
struct Holds {
    times: u32,
    kept: u32,
}

/// Result of adding an operation to [`Holds`].
enum Step {
    /// The conflict still consists of holds.
    Fine,
    /// The conflict contains a part of a hold that is not a hold by itself.
    Broken,
    /// The client cannot have done this in any order.
    Illegal,
}

impl Holds {
    /// Counts the next operation of the client, which is part of the conflict if `is_kept`.
    fn record<L: Lock>(&mut self, operation: &Interval<L>, is_kept: bool, limit: u32) -> Step {
        let (times, kept) = (self.times, self.kept);
        match (operation.input.is_acquire(), operation.is_pending()) {
            (true, false) if times == limit => return Step::Illegal,
            (false, false) if times == 0 => return Step::Illegal,
            // A crashed acquire may be left out of every order, so it breaks no hold.
            (true, true) => return Step::Fine,
            (true, false) => {
                self.times += 1;
                self.kept += u32::from(is_kept);
            }
            (false, _) => {
                self.times = times.saturating_sub(1);
                if is_kept {
                    self.kept = kept.saturating_sub(1);
                }
            }
        }
        let broken = if times == 0 {
            false
        } else if kept == 0 {
            // The conflict lacks the first acquire of the hold, so it must lack the other
            // operations of the hold too.
            is_kept
        } else {
            (self.kept == 0) != (self.times == 0) || self.kept > self.times
        };
        if broken { Step::Broken } else { Step::Fine }
    }
}

/// Reductions that remove clients, each with all its holds.
pub(super) fn reductions<L: Lock>() -> Reductions<L> {
    Reductions { units: |_, operations| clients(operations), without, ..Reductions::default() }
}

/// Clients of these operations, in ascending order. They are the units that a reduction removes.
fn clients<L: Lock>(operations: &[Interval<L>]) -> Vec<u64> {
    let clients: BTreeSet<u64> =
        operations.iter().map(|operation| u64::from(operation.input.holder())).collect();
    clients.into_iter().collect()
}

/// Removes the clients in `units`, and every refused acquire.
///
/// *Monotone*: without a client's holds the lock is free more often. A refused acquire may depend
/// on one of these holds, so it is removed too. This is allowed, because it changes nothing.
fn without<L: Lock>(_: &L, operations: &[Interval<L>], units: &[u64]) -> Vec<Interval<L>> {
    operations
        .iter()
        .filter(|operation| {
            let gone = units.binary_search(&u64::from(operation.input.holder())).is_ok();
            let refused = L::is_refused(operation.output.as_ref());
            !(gone || operation.input.is_acquire() && refused)
        })
        .cloned()
        .collect()
}

/// Classifies a conflict by its operations.
pub(crate) fn classify<L: Lock>(conflict: &[Interval<L>]) -> Class {
    let clients: BTreeSet<u32> =
        conflict.iter().map(|operation| operation.input.holder()).collect();
    let refused = conflict.iter().any(|operation| L::is_refused(operation.output.as_ref()));
    let acquires = conflict.iter().filter(|operation| operation.input.is_acquire()).count();
    match (clients.len(), acquires) {
        _ if refused => Class { class: "refused for nothing", headline: "refused without reason" },
        (1, 0) => Class {
            class: "release without hold",
            headline: "was released by a client that did not hold it",
        },
        (1, _) if acquires == conflict.len() => {
            Class { class: "held too often", headline: "was acquired again by its holder" }
        }
        (2, _) => Class { class: "two holders", headline: "had two holders at once" },
        _ => Class::PLAIN,
    }
}
