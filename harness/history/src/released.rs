//! Translation between our model and the released types and files.
//!
//! Released types cannot grow, so later facts travel in their names, texts and numbers. Only this
//! module knows these encodings.

pub(crate) mod commands;
pub(crate) mod cycle_edge;
pub(crate) mod exit_text;
pub(crate) mod fault;
pub(crate) mod known;
mod plan;
pub(crate) mod plan_file;
mod result;
mod run_line;
mod run_result;
