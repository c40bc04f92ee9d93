//! Figures that are computed from a record.

pub(crate) mod dropped;
pub(crate) mod partitions;
pub(crate) mod run_figures;
pub(crate) mod run_line;
pub(crate) mod series;
pub(crate) mod statistics;
