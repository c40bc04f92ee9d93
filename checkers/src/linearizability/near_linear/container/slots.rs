//! Divides a history into slots: the periods between a beginning and an end that directly follows
//! it.

use crate::linearizability::interval::NEVER;
use crate::{Interval, Model};

/// Last slot of an operation that never ends; greater than every slot.
pub(crate) const FOREVER: u32 = u32::MAX;

/// First and last slot of each operation.
///
/// A slot is the period between a beginning and an end that directly follows it. Two operations
/// overlap if and only if they share a slot, and operations that overlap pairwise all share one
/// (Helly's theorem for intervals). Real time allows every order of the operations in one slot. So
/// a history has a legal order if and only if each operation can be given one of its slots, and the
/// operations of each slot an order, such that the whole sequence is legal.
#[derive(Clone)]
pub(crate) struct Slots {
    /// First slot of each operation.
    pub first: Vec<u32>,
    /// Last slot of each operation; [`FOREVER`] if the operation never ends.
    pub last: Vec<u32>,
    /// Number of slots.
    pub count: u32,
}

impl Slots {
    /// Slots of `operations`, of which there may be at most 2³¹. Takes O(n log n) time; if
    /// beginnings ascend, only the ends are sorted.
    pub(crate) fn new<M: Model>(operations: &[Interval<M>]) -> Slots {
        let begins = sorted(operations.iter().map(|operation| operation.begin));
        let ends = sorted(operations.iter().map(|operation| operation.end));
        let mut slots = Slots {
            first: vec![0; operations.len()],
            last: vec![FOREVER; operations.len()],
            count: 0,
        };
        let (mut next, mut is_open) = (0, false);
        for (end, ending) in ends {
            // At one moment, beginnings come first: the operations overlap.
            while let Some((begin, beginning)) = begins.get(next)
                && *begin <= end
            {
                slots.first[*beginning as usize] = slots.count;
                is_open = true;
                next += 1;
            }
            if end == NEVER {
                break;
            }
            slots.count += u32::from(std::mem::take(&mut is_open));
            slots.last[ending as usize] = slots.count - 1;
        }
        slots.count += u32::from(is_open);
        slots
    }
}

/// The moments with their positions, ascending.
fn sorted(moments: impl Iterator<Item = u64>) -> Vec<(u64, u32)> {
    let mut sorted: Vec<(u64, u32)> = moments.zip(0..).collect();
    if !sorted.is_sorted() {
        sorted.sort_unstable();
    }
    sorted
}

/// Positions in ascending order of `keys`; equal keys in ascending order of positions.
pub(crate) fn order_by_key(keys: impl Iterator<Item = u32>) -> Vec<u32> {
    let mut packed: Vec<u64> =
        keys.zip(0_u64..).map(|(key, position)| u64::from(key) << 32 | position).collect();
    packed.sort_unstable();
    packed.into_iter().map(|packed| packed as u32).collect()
}
