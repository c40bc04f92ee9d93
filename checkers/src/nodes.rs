//! Checkers of the nodes themselves: crashes, leaders, suspicions and waits.

pub(crate) mod common_leader;
pub(crate) mod ends_within;
pub(crate) mod failure_detector;
pub(crate) mod no_crash;
pub(crate) mod one_at_a_time;
pub(crate) mod one_leader;
pub(crate) mod outages;
