//! Inputs of a run: its plan, the nodes of the system and what it claims.

pub(crate) mod broker_feature;
pub(crate) mod bugs;
pub(crate) mod claim;
pub(crate) mod hold;
pub(crate) mod plan;
pub(crate) mod promise;
pub(crate) mod run_plan;
pub(crate) mod script;
pub(crate) mod test_file;
pub(crate) mod topology;
pub(crate) mod user_mix;
pub(crate) mod world_timing;
