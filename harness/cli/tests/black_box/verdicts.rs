//! Verdicts rest on evidence, and no guess decides one.

mod accounting;
mod claims;
mod every_model;
mod isolation;
mod logs;
mod reading;
mod record;
mod restarts;
