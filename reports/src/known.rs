//! Findings as new, known or no longer seen. The items serve the runner, and are no promise.

mod listed;
mod signature;
mod stored;

pub use crate::ci::junit::listing_junit;
pub use crate::violation::extent::ending::Ending;
pub(crate) use listed::{LISTED_MAX, sentences};
pub use listed::{ListedFinding, Novelty};
pub use signature::{Damage, Persistence, Signature};
pub use stored::{
    Sighting, is_known, is_unsearched, mark_known, mark_unsearched, mark_worse_than_known,
    set_status_apart, status_apart, unmark_known,
};
pub(crate) use stored::{is_of_comparison, unmarked_details};
