//! Translation between the model of faults and plans and the released types and files.

pub(crate) mod hunt_steps;
#[cfg(test)]
mod plan_tests;
pub(crate) mod schedule_file;
