//! Data that a node of a printed program keeps for each key.

use std::collections::BTreeMap;

use tribunal_history::Value;

/// Maximum number of keys. A full node refuses requests for further keys, and ignores messages
/// about them.
const KEYS_MAX: usize = 1_000_000;

/// Data of a node, by key.
pub(super) type Keys<T> = BTreeMap<Value, T>;

/// Data of `key`, which is created empty if the node has none; `None` if the node is full.
pub(super) fn data_of_key<'a, T: Default>(keys: &'a mut Keys<T>, key: &Value) -> Option<&'a mut T> {
    let has_room = keys.len() < KEYS_MAX || keys.contains_key(key);
    has_room.then(|| keys.entry(key.clone()).or_default())
}
