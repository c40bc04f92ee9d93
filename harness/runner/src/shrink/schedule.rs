//! Shrinks the schedule and the load of a run whose operations the workload generates.
//!
//! Both searches begin with guesses around the violation, and then take the same steps. A live run
//! is slow and fails only with some probability, while a simulation is quick and certain.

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

pub(super) use live_search::shrink_live;
pub(super) use simulated_search::shrink_simulated;
