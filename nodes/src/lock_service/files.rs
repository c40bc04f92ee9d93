//! The store that the locks protect. It knows nothing about them but the tokens that clients show.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tribunal_history::Value;

use super::{CheckedTokens, LockReply};

/// One number for each key, beginning with 0.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Files {
    checked: CheckedTokens,
    /// Content of each file, and the highest token that was shown for it.
    files: BTreeMap<Value, (i64, u64)>,
}

impl Files {
    pub(super) const fn new(checked: CheckedTokens) -> Files {
        Files { checked, files: BTreeMap::new() }
    }

    /// Reads a file, or writes it if there is a `new` content. Returns the content afterwards.
    pub(super) fn access(&mut self, key: &Value, token: u64, new: Option<i64>) -> Value {
        let (content, highest) = self.files.entry(key.clone()).or_default();
        let is_checked = match self.checked {
            CheckedTokens::All => true,
            CheckedTokens::Writes => new.is_some(),
            CheckedTokens::None => false,
        };
        if is_checked {
            if token < *highest {
                return LockReply::stale_token();
            }
            *highest = token;
        }
        *content = new.unwrap_or(*content);
        Value::Int(*content)
    }
}
