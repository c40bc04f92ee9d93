//! Near-linear algorithms that decide whether the operations on one object have a legal order.
//!
//! Each algorithm handles one model, and only histories that meet its condition, such as unique
//! values. It returns a legal order, or a *conflict*: a few operations that have no legal order by
//! themselves. Where no algorithm applies, the search in [`super::engine`] decides.
//!
//! Start with the two lemmas on which most algorithms rest. Both are independent of the model:
//!
//! - [`forced_order`]: the answers determine the order of the operations (revisions, offsets, sums,
//!   lists). The lemma checks this order against real time.
//! - [`blocks`]: certain operations must be adjacent in every legal order (a write and its reads,
//!   the operations of a lock hold). The lemma checks whether the blocks have an order.
//!
//! [`numbered`] judges logs and versioned registers, whose answers number the changes. [`gaps`]
//! assigns crashed writes to versions that no completed write created. [`container`] contains the
//! algorithms for queues, stacks and bags.

pub(crate) mod blocks;
pub(crate) mod container;
pub(crate) mod counter_bounds;
pub(crate) mod forced_order;
pub(crate) mod gaps;
pub(crate) mod grow_only_set;
pub(crate) mod list;
pub(crate) mod lock_holds;
pub(crate) mod numbered;
mod offsets;
pub(crate) mod register;
mod revisions;
pub(crate) mod semaphore_sweep;
pub(crate) mod set_elements;
pub(crate) mod sums;
pub(crate) mod text;
pub(crate) mod unique_ids;
pub(crate) mod unit_counter;

#[cfg(test)]
pub(crate) mod oracle;
