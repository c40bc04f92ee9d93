//! Reduction of an impossible history to a small, readable counterexample.

pub(crate) mod evidence;
pub(crate) mod reductions;
pub(crate) mod shown_call;
pub(crate) mod shrink;
pub(crate) mod speaker;
