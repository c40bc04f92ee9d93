//! Overlapping faults that begin one after the other and end in a different order.

use tribunal_history::{FaultSpec, Nanos, Random, Targets};

/// Maximum number of nodes that one swizzle affects.
pub(crate) const MEMBERS_MAX: u64 = 5;

/// Returns the faults of one turn in the slot that starts at `begins`.
///
/// The same kind of fault affects two to five nodes with consecutive numbers. The faults
/// begin one after the other in a random order, and end in a different order. FoundationDB calls
/// this *swizzle-clogging* and found more rare bugs with it than with any other fault (Wilson,
/// *Testing Distributed Systems with Deterministic Simulation*, Strange Loop 2014).
///
/// All faults begin in the first quarter of the slot and end in the second.
pub(crate) fn swizzle(
    drawn: &FaultSpec,
    begins: Nanos,
    slot: Nanos,
    random: &mut Random,
) -> Vec<FaultSpec> {
    let first = random.below(1_000) as u32;
    let count = random.between(2, MEMBERS_MAX) as u32;
    let mut members: Vec<u32> = (first..first + count).collect();
    random.shuffle(&mut members);
    let one = |member: u32| {
        let start = random.between(slot.0 / 20, slot.0 / 4);
        let end = random.between(slot.0 / 4, slot.0 / 2);
        let drawn = FaultSpec { targets: Targets::Turn(member), ..drawn.clone() };
        drawn.timed(begins + Nanos(start), Some(Nanos(end - start)))
    };
    members.into_iter().map(one).collect()
}
