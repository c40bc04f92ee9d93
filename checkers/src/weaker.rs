//! Checkers for consistency models weaker than linearizability, on histories of reads and writes of
//! keys.
//!
//! A [`trace::Trace`] contains the reads and writes of a history, sorted by session, and
//! [`read_sources::ReadSources`] adds the write from which each read got its value. For most
//! models, the result is a [`relation::Relation`] that must have no cycle. The definitions are in
//! `docs/checkers/weaker-models.md`.
//!
//! A write of unknown outcome that nobody saw is left out, and so is a read with several possible
//! writers. That only removes constraints, so a violation without them is real.

mod argument_builder;
mod blocks;
mod causal;
mod clocks;
mod convergence;
mod guarantees;
mod interleave;
pub(crate) mod ladder;
mod meter;
mod per_key;
mod phrase;
mod pram;
mod proof;
mod read_sources;
mod reduce;
mod regular;
mod relation;
mod saturate;
mod sequential;
mod session;
mod staleness;
mod trace;
mod verdict;
mod writes;
mod zones;

pub use causal::CausalConsistency;
pub use convergence::Convergence;
pub(crate) use convergence::last_heal;
pub use per_key::PerKeySequential;
pub use pram::Pram;
pub use regular::Regular;
pub use sequential::SequentialConsistency;
pub use session::SessionGuarantees;
pub use staleness::BoundedStaleness;
