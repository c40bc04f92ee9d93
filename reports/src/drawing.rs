//! SVG, axes and plots.

pub(crate) mod growth;
pub(crate) mod plot;
pub(crate) mod stretched_axis;
pub(crate) mod svg;
pub(crate) mod time_axis;
