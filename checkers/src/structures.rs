//! Data structures that several checkers share.

pub(crate) mod adjacent;
pub(crate) mod persistent;
pub(crate) mod precedence;
