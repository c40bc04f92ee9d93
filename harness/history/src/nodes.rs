//! Things that nodes report or are seen to do.

pub(crate) mod exchanges;
pub(crate) mod leadership;
pub(crate) mod message;
pub(crate) mod note;
pub(crate) mod observation;
pub(crate) mod roles;
pub(crate) mod suspicion;
