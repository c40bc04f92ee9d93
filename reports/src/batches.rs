//! Outputs for many runs or many checked histories.

pub(crate) mod batch;
pub(crate) mod cap_picture;
pub(crate) mod check_table;
pub(crate) mod combination_name;
pub(crate) mod figures;
pub(crate) mod groups;
pub(crate) mod markdown;
pub(crate) mod matrix;
pub(crate) mod page;
pub(crate) mod parts;
pub(crate) mod rate;
pub(crate) mod shown_status;
pub(crate) mod table;
