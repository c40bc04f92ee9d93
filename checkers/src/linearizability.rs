//! Linearizability: the fast algorithms, the search, and the evidence for each verdict. Start with
//! `linearizable`. The objects are in `crate::models`.

pub(crate) mod algorithm;
pub(crate) mod certificate;
pub(crate) mod decide;
pub(crate) mod engine;
pub(crate) mod interval;
pub(crate) mod linearizable;
pub(crate) mod model;
pub(crate) mod near_linear;
pub(crate) mod normal;
pub(crate) mod notation;
pub(crate) mod online;
pub(crate) mod operations;
pub(crate) mod recorder;
pub(crate) mod report;
pub(crate) mod strict;
pub(crate) mod superseded;
pub(crate) mod witness;
