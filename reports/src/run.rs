//! Outputs for one run.

pub(crate) mod assertions;
pub(crate) mod bug_report;
pub(crate) mod logs;
pub(crate) mod markdown;
pub(crate) mod page;
pub(crate) mod rows;
pub(crate) mod status;
pub(crate) mod summary;
pub(crate) mod terminal;
mod wipes;
mod world;
