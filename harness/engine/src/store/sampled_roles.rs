//! Roles that a run has sampled. They are apart from its record, because they are only drawn.

use tribunal_history::NodeEvent;

use super::{RunFolder, StoreError};

const FILE: &str = "roles.jsonl";
/// Size above which the file is not one that a run wrote.
const BYTES_MAX: u64 = 8 << 20;

impl RunFolder {
    pub(crate) fn write_sampled_roles(&self, roles: &[NodeEvent]) -> Result<(), StoreError> {
        self.replace_lines(FILE, roles)
    }

    /// Changes of roles, as far as they can be read.
    pub fn sampled_roles(&self) -> Vec<NodeEvent> {
        let path = self.path().join(FILE);
        if !path.metadata().is_ok_and(|it| it.is_file() && it.len() <= BYTES_MAX) {
            return Vec::new();
        }
        let bytes = std::fs::read(path).unwrap_or_default();
        bytes
            .split(|byte| *byte == b'\n')
            .filter_map(|it| serde_json::from_slice(it).ok())
            .collect()
    }
}
