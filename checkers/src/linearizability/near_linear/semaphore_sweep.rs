//! Judges semaphores: can every operation take effect when it ends?
//!
//! The algorithm goes through the history and applies each operation as late as possible. This
//! greedy choice may miss a legal order if operations take several permits at once. So if it fails,
//! only a contradiction between the numbers of permits proves that there is no legal order. With
//! one permit at a time the search is rarely needed, but the sweep is not proved complete.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::Interval;
use crate::linearizability::algorithm::{Attempt, Obstacle};
use crate::linearizability::interval::NEVER;
use crate::models::semaphore::{Semaphore, SemaphoreInput, SemaphoreOutput};

/// Largest number of operations in a counterexample.
const CONFLICT_MAX: usize = 100;

/// Applies every operation at its end, or earlier if another one needs it. An acquire that ends and
/// finds too few free permits first applies open releases; a release that ends and finds too few
/// taken permits first applies open acquires. The operations that end first are applied first,
/// crashed ones last. Takes O(n log n) time.
///
/// If this succeeds, the order is legal. If it fails, the permits taken and released by certain
/// moments are compared; if they contradict each other, no order is legal. Otherwise the history is
/// undecided: with several permits at a time, finding an order is a packing problem.
pub(crate) fn attempt(
    semaphore: &Semaphore,
    operations: &[Interval<Semaphore>],
) -> Attempt<Semaphore> {
    let refused =
        |operation: &Interval<Semaphore>| operation.output == Some(SemaphoreOutput::Refused);
    match Sweep::new(semaphore, operations).run() {
        Ok(order) => match operations.iter().position(refused) {
            None => Attempt::Legal(order),
            Some(position) => Attempt::Inapplicable(Obstacle::new(
                "the operations have a legal order, but some were refused",
                Some(position),
            )),
        },
        Err(stuck) => match contradiction(semaphore, operations, stuck) {
            Some(conflict) => Attempt::Impossible(conflict),
            None => Attempt::Undecided,
        },
    }
}

struct Sweep<'a> {
    permits: u32,
    operations: &'a [Interval<Semaphore>],
    taken: u32,
    /// Acquires that have begun, the first end on top. Some of them may have been applied already.
    acquires: BinaryHeap<Reverse<(u64, u32)>>,
    /// Releases that have begun, the first end on top. Some of them may have been applied already.
    releases: BinaryHeap<Reverse<(u64, u32)>>,
    placed: Vec<bool>,
    order: Vec<usize>,
}

impl<'a> Sweep<'a> {
    fn new(semaphore: &Semaphore, operations: &'a [Interval<Semaphore>]) -> Self {
        Sweep {
            permits: semaphore.permits(),
            operations,
            taken: 0,
            acquires: BinaryHeap::new(),
            releases: BinaryHeap::new(),
            placed: vec![false; operations.len()],
            order: Vec::with_capacity(operations.len()),
        }
    }

    /// The legal order, or the operation that could not be applied.
    fn run(mut self) -> Result<Vec<usize>, usize> {
        for (_, is_end, position) in events(self.operations) {
            let operation = &self.operations[position as usize];
            if !is_end {
                let heap = match operation.input {
                    SemaphoreInput::Acquire(_) => &mut self.acquires,
                    SemaphoreInput::Release(_) => &mut self.releases,
                };
                heap.push(Reverse((operation.end, position)));
                continue;
            }
            let position = position as usize;
            while !self.placed[position] && !self.try_place(position) {
                // Open operations that can make `operation` possible.
                let heap = match operation.input {
                    SemaphoreInput::Acquire(_) => &mut self.releases,
                    SemaphoreInput::Release(_) => &mut self.acquires,
                };
                let Some(Reverse((_, other))) = heap.pop() else { return Err(position) };
                if !self.placed[other as usize] && !self.try_place(other as usize) {
                    return Err(position);
                }
            }
        }
        Ok(self.order)
    }

    fn try_place(&mut self, position: usize) -> bool {
        let next = match self.operations[position].input {
            SemaphoreInput::Acquire(count) => {
                self.taken.checked_add(count).filter(|taken| *taken <= self.permits)
            }
            SemaphoreInput::Release(count) => self.taken.checked_sub(count),
        };
        let Some(next) = next else { return false };
        self.taken = next;
        self.placed[position] = true;
        self.order.push(position);
        true
    }
}

/// Beginnings and ends of the operations that were not refused, in order. Each entry is the moment,
/// whether it is an end, and the position.
fn events(operations: &[Interval<Semaphore>]) -> Vec<(u64, bool, u32)> {
    let mut events = Vec::with_capacity(2 * operations.len());
    for (position, operation) in operations.iter().enumerate() {
        if operation.output == Some(SemaphoreOutput::Refused) {
            continue;
        }
        events.push((operation.begin, false, position as u32));
        if operation.end != NEVER {
            events.push((operation.end, true, position as u32));
        }
    }
    events.sort_unstable();
    events
}

/// Conflict of operations that cannot all have taken effect, given the operation `stuck` that could
/// not be applied: the last acquires that together take more permits than there are, or the release
/// of too many permits. [`Model::is_reduction`](crate::Model::is_reduction) decides whether the
/// whole history then has no legal order.
fn contradiction(
    semaphore: &Semaphore,
    operations: &[Interval<Semaphore>],
    stuck: usize,
) -> Option<Vec<Interval<Semaphore>>> {
    let until = operations[stuck].end;
    let mut conflict = match operations[stuck].input {
        SemaphoreInput::Release(_) => vec![operations[stuck].clone()],
        SemaphoreInput::Acquire(_) => {
            let mut ended: Vec<(&Interval<Semaphore>, u32)> = operations
                .iter()
                .filter(|operation| operation.end <= until)
                .filter(|operation| operation.output == Some(SemaphoreOutput::Done))
                .filter_map(|operation| match operation.input {
                    SemaphoreInput::Acquire(count) if count > 0 => Some((operation, count)),
                    _ => None,
                })
                .collect();
            ended.sort_by_key(|(operation, _)| Reverse(operation.end));
            let mut taken = 0_u64;
            let mut conflict = Vec::new();
            for (operation, count) in ended {
                if taken > u64::from(semaphore.permits()) || conflict.len() > CONFLICT_MAX {
                    break;
                }
                taken += u64::from(count);
                conflict.push(operation.clone());
            }
            conflict
        }
    };
    conflict.sort_by_key(|operation| operation.begin);
    let small = conflict.len() <= CONFLICT_MAX;
    (small && crate::Model::is_reduction(semaphore, &conflict, operations)).then_some(conflict)
}
