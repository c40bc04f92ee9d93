//! Checkers of services: catalogs, replicated data types, jobs, leases and atomic commits.

pub(crate) mod catalog;
pub(crate) mod converges;
pub(crate) mod jobs;
pub(crate) mod leased_locks;
pub(crate) mod non_blocking;
