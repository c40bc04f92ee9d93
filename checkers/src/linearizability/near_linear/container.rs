//! Near-linear algorithms for queues, stacks, priority queues and bags whose elements are unique.
//!
//! All of them first group the operations by element ([`lifetimes::Lifetimes`]): the put, the take
//! and the peeks between the two. Time is measured in [`slots`]. Proofs are in
//! `docs/design/queues.md`, `docs/design/stack.md` and `docs/design/priority-queue.md`.

pub(crate) mod cover;
pub(crate) mod coverage;
mod crashed_takes;
pub(crate) mod element_conflict;
mod emptiness;
pub(crate) mod fifo;
mod insertion;
pub(crate) mod lifetimes;
pub(crate) mod lifo;
pub(crate) mod matching;
mod refine;
pub(crate) mod slot_set;
pub(crate) mod slots;
pub(crate) mod trees;
