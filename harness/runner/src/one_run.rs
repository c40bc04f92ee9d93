//! The lower floor: from settings to the verdict and the files of one run.
//!
//! A module imports only modules that come before it here. A test of the repository checks that.
//!
//! - inputs: system, workload, settings, identity, known, clusters, context, next_steps
//! - machine: environment, store
//! - run: plan, check, history_export, run, doctor

pub(crate) mod check;
pub(crate) mod clusters;
pub(crate) mod context;
pub(crate) mod doctor;
pub(crate) mod environment;
pub(crate) mod history_export;
pub(crate) mod identity;
pub(crate) mod known;
pub(crate) mod next_steps;
pub(crate) mod plan;
pub(crate) mod run;
pub(crate) mod settings;
pub(crate) mod store;
pub(crate) mod system;
pub(crate) mod workload;
