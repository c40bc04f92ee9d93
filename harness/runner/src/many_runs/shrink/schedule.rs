//! Shrinks the schedule and the load of a run whose operations the workload generates.
//!
//! All searches try guesses around the violation, and take the same steps. A live run is slow and
//! fails only with some probability, a simulation is quick and certain, and a run in a virtual
//! world is slow and certain.

mod edits;
mod evidence;
mod first_candidates;
mod live_search;
mod simulated_search;
mod steps;
mod suspects;
#[cfg(test)]
mod tests;
mod tries;
mod world_search;
mod world_steps;

pub(super) use live_search::shrink_live;
pub(super) use simulated_search::shrink_simulated;
pub(super) use world_search::{Around, shrink_in_worlds};
