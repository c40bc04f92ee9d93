//! Outputs of a run: its record, findings, gates and verdict.

pub(crate) mod bundle;
pub(crate) mod finding;
pub(crate) mod gate;
pub(crate) mod partition_totals;
pub(crate) mod record;
pub(crate) mod removal;
pub(crate) mod run_line;
pub(crate) mod run_result;
pub(crate) mod status;
pub(crate) mod trial;
pub(crate) mod verdict;
pub(crate) mod witness;
