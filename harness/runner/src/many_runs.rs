//! The upper floor: commands that choose runs, make them by `one_run`, and count their results.
//!
//! A module imports only modules that come before it here. A test of the repository checks that.
//!
//! - means: parallel, evidence
//! - commands: regression, shrink, batch, campaign, job, hunt, replay, archive

pub(crate) mod archive;
pub(crate) mod batch;
pub(crate) mod campaign;
pub(crate) mod evidence;
pub(crate) mod hunt;
pub(crate) mod job;
pub(crate) mod parallel;
pub(crate) mod regression;
pub(crate) mod replay;
pub(crate) mod shrink;
