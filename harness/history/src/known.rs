//! Identity of a violation across runs, and the result of comparing a run with the known findings.

mod signature;

pub use signature::{Damage, Persistence, Signature};

pub use crate::released::known::{
    Sighting, is_known, is_of_comparison, is_unsearched, is_worse_than_known, mark_known,
    mark_unsearched, mark_worse_than_known, set_status_apart, status_apart, unmark_known,
    unmarked_details,
};
