//! Released functions that convert their arguments and call the one implementation.

pub(crate) mod runs;
