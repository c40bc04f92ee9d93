//! Operations of clients, their values, and the history that records them.

pub(crate) mod amend;
pub(crate) mod consumer_mark;
pub(crate) mod dropped;
pub(crate) mod event;
pub(crate) mod function;
pub(crate) mod history;
pub(crate) mod object;
pub(crate) mod operation;
pub(crate) mod time_base;
pub(crate) mod value;
pub(crate) mod values;
