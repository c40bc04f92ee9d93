//! Outputs that CI systems read.

pub(crate) mod annotations;
pub(crate) mod junit;
