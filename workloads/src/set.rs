//! Workload `set`: unique elements that are added to sets.

use std::borrow::Cow;

use tribunal_history::{Function, Value};

use crate::Mix;

/// Adds, membership tests for recent elements, and reads of whole sets. Nothing is removed: each
/// history is then decided in near-linear time, and each missing element was lost.
/// A user's mix may add a share of removals, which also name recent elements.
pub const SET: Mix = Mix {
    shares: Cow::Borrowed(&[(Function::Add, 10), (Function::Contains, 5), (Function::Read, 5)]),
    argument: |function, arguments| match function {
        Function::Add => arguments.unique(),
        Function::Contains | Function::Remove => arguments.recent(),
        _ => Value::Nil,
    },
    uses: Some(200),
    last: Function::Read,
    values: None,
};
