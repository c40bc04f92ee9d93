//! A run on a time axis: the strips, and the data of the interactive view.

pub(crate) mod data;
pub(crate) mod node_lanes;
pub(crate) mod strip_data;
pub(crate) mod strip_faults;
pub(crate) mod strip_plots;
pub(crate) mod strip_table;
pub(crate) mod strips;
pub(crate) mod view;
