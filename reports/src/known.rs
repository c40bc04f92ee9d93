//! Findings as new, known or no longer seen. The items serve the runner, and are no promise.

mod listed;
mod signature;
mod stored;

pub use crate::ci::junit::listing_junit;
pub(crate) use listed::{LISTED_MAX, sentences};
pub use listed::{ListedFinding, Novelty};
pub use signature::{Persistence, Signature};
pub(crate) use stored::is_of_comparison;
pub use stored::{Sighting, is_known, mark_known, set_status_apart, status_apart, unmark_known};
