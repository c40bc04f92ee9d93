//! Near-linear algorithms for queues, stacks, priority queues and bags whose elements are unique.
//!
//! Each algorithm has its proof in its module: `fifo` for queues, `lifo` for stacks, `coverage` for
//! priority queues and bags. `crashed_takes` extends them to takes of unknown outcome.
//!
//! # Terms of the proofs
//!
//! A *put* inserts an element, and a *take* removes it. The takes and peeks that returned x are the
//! *answers with x*. An *empty answer* is a take, peek or drain that found no element.
//!
//! Time is measured in [`slots`]. The *window* of an operation consists of the slots in which it
//! may take effect. [`lifetimes::Lifetimes`] groups the operations by element, and gives each
//! element x these slots:
//!
//! - `put_first(x)` and `put_last(x)` bound the window of its put. `put_last(x)` is at most
//!   `seen_by(x)`.
//! - `seen_by(x)` is the first end of an answer with x, or ∞ if there is none.
//! - `until(x)` is the last beginning of its put or of an answer with x, or ∞ if x is never taken.
//!
//! In every legal order, x is in the container in all slots t with `put_last(x) < t < until(x)`.
//! The element *covers* these slots.
//!
//! Four contradictions concern a single element: an answer with an element that was never put, an
//! answer that ended before the put began, two takes of one element, and a peek that began after
//! the take had ended. A history is *plain* if its elements are unique, no take crashed, and it has
//! none of these contradictions.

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
