//! Loss of all data of a node, of which nobody tells the system.

use std::collections::BTreeMap;
use std::path::Path;

use tokio::time::{Instant, timeout_at};
use tribunal_history::NodeState;

use super::{Files, NodeSupervisor};
use crate::launching::data_folder;
use crate::live::node_request::NodeOutcome;
use crate::live::quantity;
use crate::process::wiping::may_be_data;
use crate::{Cause, NodeOutage};

impl NodeSupervisor {
    /// Kills the node and deletes its data. It stays down until the end of that outage.
    pub(super) async fn kill_and_wipe(&mut self, by: Instant) -> NodeOutcome {
        let node = self.options.node;
        if self.options.place.launcher.node_stays() {
            return NodeOutcome::skipped(format!("{node} ran before the test"));
        }
        if self.current.is_none() {
            return NodeOutcome::skipped(format!("{node} was down already"));
        }
        if self.files == Files::Wiped && self.state() == NodeState::Starting {
            return NodeOutcome::skipped(format!("{node} is not back from its last wipe"));
        }
        let written = self.written_files(by).await;
        if written == Some(0) {
            let reason = format!("{node} wrote nothing under {{data}}, or only pid and lock files");
            return NodeOutcome::skipped(reason);
        }
        let killed = self.change_outage(NodeOutage::Killed, by).await;
        if !killed.injection.is_installed() {
            return killed;
        }
        // A wipe that may have happened would be no excuse for lost data, so the run must end.
        let late = |_| Err("its data was not deleted in time".to_owned());
        if let Err(text) = timeout_at(by, self.delete_data()).await.unwrap_or_else(late) {
            self.report(NodeState::Down, Cause::Harness, &text);
            return NodeOutcome::unsure(text);
        }
        self.files = Files::Wiped;
        let what = written.map_or("all data".into(), |count| quantity(count as u64, "data file"));
        killed.and(NodeOutcome::done(format!("{what} of {node} deleted")))
    }

    /// Takes the files that the node has written since its wipe as its own.
    pub(super) fn forget_wipe(&mut self) -> NodeOutcome {
        if self.files == Files::Wiped {
            self.files = Files::Intact;
            self.publish_status();
        }
        NodeOutcome::done("serves again")
    }

    /// Number of files that the node has added or changed, if its host can tell.
    async fn written_files(&mut self, by: Instant) -> Option<usize> {
        let files = data_folder(&self.options.folder, self.options.node);
        let folder = &self.options.place.data;
        let mut given =
            BTreeMap::from_iter((self.options.spec)(&self.options.first_context()).files);
        given.retain(|name, text| may_be_data(name.as_ref()) && !differs(&folder.join(name), text));
        let counted = self.options.place.launcher.count_files(&files);
        timeout_at(by, counted).await.ok()??.checked_sub(given.len())
    }
}

/// Whether this machine has the file, with another content.
fn differs(path: &Path, content: &[u8]) -> bool {
    let file = path.symlink_metadata().ok().filter(|it| it.is_file());
    file.is_some_and(|file| {
        file.len() != content.len() as u64 || std::fs::read(path).is_ok_and(|it| it != content)
    })
}
