//! Names and labels of the containers and networks of a run.

use std::collections::HashMap;

use sha2::{Digest, Sha256};
use tribunal_cluster::RunOwner;
use tribunal_history::NodeId;

/// Label with the id of the run.
pub const RUN_LABEL: &str = "tribunal.run";
/// Label with the [`RunOwner`] as JSON, which shows whether the run is still live.
pub const MARK_LABEL: &str = "tribunal.mark";
/// Label with the node's name, on containers of nodes and agents.
pub const NODE_LABEL: &str = "tribunal.node";
/// Label that marks the container of an agent.
pub(crate) const AGENT_LABEL: &str = "tribunal.agent";
/// Label that marks the container that owns the shared volumes.
pub(crate) const VOLUMES_LABEL: &str = "tribunal.volumes";
/// Label that marks the node images.
pub const IMAGE_LABEL: &str = "tribunal.image";

/// Labels of every container and network of a run.
pub(crate) fn of_run(mark: &RunOwner) -> HashMap<String, String> {
    HashMap::from([
        (RUN_LABEL.to_owned(), mark.run_id.clone()),
        (MARK_LABEL.to_owned(), mark.to_value()),
    ])
}

/// Labels of the containers of a node and its agent.
pub(crate) fn of_node(mark: &RunOwner, node: NodeId) -> HashMap<String, String> {
    let mut labels = of_run(mark);
    labels.insert(NODE_LABEL.to_owned(), node.to_string());
    labels
}

/// Name of a run's network.
pub(crate) fn network(mark: &RunOwner) -> String {
    format!("tribunal-{}", unique_id(mark))
}

/// Name of a node's container.
pub fn node_name(mark: &RunOwner, node: NodeId) -> String {
    format!("tribunal-{}-{node}", unique_id(mark))
}

/// Name of an agent's container.
pub fn agent_name(mark: &RunOwner, node: NodeId) -> String {
    format!("tribunal-{}-{node}-agent", unique_id(mark))
}

/// Run id with a hash. The hash distinguishes runs in different stores that have the same id,
/// because they started in the same second with the same seed.
fn unique_id(mark: &RunOwner) -> String {
    // Names of containers may contain only letters, digits, `_`, `.` and `-`.
    let plain = |c: char| if c.is_ascii_alphanumeric() || "_.-".contains(c) { c } else { '-' };
    let id: String = mark.run_id.chars().map(plain).collect();
    let hash = Sha256::digest(mark.to_value());
    format!("{id}-{}", hex::encode(&hash[..3]))
}

#[cfg(test)]
mod tests {
    use tribunal_cluster::Ledger;

    use super::*;

    #[test]
    fn runs_with_equal_ids_have_different_container_names() {
        let folders = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
        let [one, other] =
            folders.each_ref().map(|folder| Ledger::create(folder.path(), "a run/1").unwrap());
        let name = node_name(one.mark(), NodeId(1));
        assert!(name.starts_with("tribunal-a-run-1-") && name.ends_with("-n1"), "{name}");
        assert_ne!(name, node_name(other.mark(), NodeId(1)));
        assert_ne!(network(one.mark()), network(other.mark()));
        assert_eq!(name, node_name(one.mark(), NodeId(1)));
    }
}
