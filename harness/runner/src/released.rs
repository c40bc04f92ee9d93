//! Translation between our types and the released types, files and texts.

pub(crate) mod batch_file;
pub(crate) mod exit_text;
pub(crate) mod hunt_steps;
#[cfg(test)]
mod plan_tests;
pub(crate) mod regression_head;
pub(crate) mod schedule_file;
