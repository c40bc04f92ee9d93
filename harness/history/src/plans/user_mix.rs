//! Workload that a system's folder defines.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{Function, Object};

/// Random mix of functions on one kind of object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UserMix {
    /// Object that the clients share.
    pub object: Object,
    /// Functions, each with its relative share.
    pub functions: BTreeMap<Function, u32>,
    /// Number of different values; `None` if each value is written once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub values: Option<u32>,
    /// Number of operations on a key before the next key is used; 0 if the run uses one key.
    #[serde(default = "default_operations")]
    pub operations: u32,
    /// Model for linearizability; `None` for the default model of the object.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub model: Option<String>,
}

impl UserMix {
    /// Default of [`UserMix::operations`].
    pub const OPERATIONS: u32 = 200;
}

const fn default_operations() -> u32 {
    UserMix::OPERATIONS
}
