//! Faults as reports describe them.

pub(crate) mod relevance;
pub(crate) mod sides;
pub(crate) mod table;
pub(crate) mod view;
