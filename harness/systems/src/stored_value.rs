//! Values that the built-in clients read back from a server.

use tribunal_history::Value;

/// Value in these bytes. Clients write JSON, so other bytes are damaged data. They become a text
/// that nobody wrote, because an error would hide them from the checkers.
pub(crate) fn stored_value(bytes: &[u8]) -> Value {
    let damaged = |_| Value::text(format!("not JSON: {}", String::from_utf8_lossy(bytes)));
    serde_json::from_slice(bytes).unwrap_or_else(damaged)
}
