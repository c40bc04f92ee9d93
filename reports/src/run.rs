//! Outputs for one run.

pub(crate) mod assertions;
pub(crate) mod bug_report;
mod facts;
pub(crate) mod gate_words;
mod headline;
pub(crate) mod logs;
pub(crate) mod markdown;
pub(crate) mod next_step;
mod notes;
pub(crate) mod page;
pub(crate) mod rows;
pub(crate) mod status;
pub(crate) mod summary;
pub(crate) mod terminal;
mod wipes;
mod world;
