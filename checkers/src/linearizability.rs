//! Linearizability: the fast algorithms, the search, and the evidence for each verdict. Start with
//! `linearizable`. The objects are in `crate::models`.
//!
//! An operation is *crashed* if its outcome is unknown: it may take effect at any time after it
//! began, or never. A *conflict* is a small set of operations without a legal order. Each key goes
//! through these steps:
//!
//! 1. `near_linear`: the first algorithm of the model whose condition holds decides. Otherwise the
//!    model divides the operations into independent parts, if it can, and each part is decided
//!    alone.
//! 2. `normal`: the normal form settles most crashed operations. Its rules N1 to N5 are in
//!    `models/cell/normal.rs`.
//! 3. `engine`: a search decides within the budget. If the budget ends, the key is unknown.
//! 4. `witness`: the operations of a bad key are shrunk to a conflict.
//! 5. `certificate`: separate code replays the legal order, or tries every order of the conflict.
//!    The conflict of an algorithm must also stand for the whole key. `Model::is_reduction` checks
//!    this without knowing the algorithm. The conflict of a search needs no such check, because
//!    only monotone reductions made it.
//!
//! # Sources
//!
//! - Clarke, Grumberg, Jha, Lu, Veith: *Counterexample-guided abstraction refinement*, CAV 2000.
//! - Gibbons, Korach: *Testing shared memories*, SIAM J. Comput. 26(4), 1997.
//! - Henzinger, Sezgin, Vafeiadis: *Aspect-oriented linearizability proofs*, CONCUR 2013.
//! - Herlihy, Wing: *Linearizability: a correctness condition for concurrent objects*, TOPLAS
//!   12(3), 1990.
//! - Horn, Kroening: *Faster linearizability checking via P-compositionality*, FORTE 2015.
//! - Jackson: *Scheduling a production line to minimize maximum tardiness*, UCLA, 1955.
//! - Lee, Mathur: *Efficient decrease-and-conquer linearizability monitoring*, OOPSLA 2025.
//! - Lowe: *Testing for linearizability*, CPE 29(4), 2017.
//! - Wing, Gong: *Testing and verifying concurrent objects*, JPDC 17, 1993.
//! - Zeller, Hildebrandt: *Simplifying and isolating failure-inducing input*, TSE 28(2), 2002.

pub(crate) mod algorithm;
pub(crate) mod certificate;
pub(crate) mod decide;
pub(crate) mod engine;
pub(crate) mod interval;
pub(crate) mod linearizable;
pub(crate) mod model;
pub(crate) mod near_linear;
pub(crate) mod normal;
pub(crate) mod notation;
pub(crate) mod online;
pub(crate) mod operations;
pub(crate) mod recorder;
pub(crate) mod report;
pub(crate) mod strict;
pub(crate) mod superseded;
pub(crate) mod witness;
