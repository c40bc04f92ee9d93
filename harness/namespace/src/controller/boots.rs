//! The keeper of a node's current boot, which each power cut replaces.

use std::path::PathBuf;

use tribunal_cluster::{ClusterError, Equipment, NodeContext, NodeProcess};

use super::launcher::InitLauncher;
use super::running_node::RunningNode;
use crate::protocol::{BootPlan, BootRole};

/// Process that keeps the shared memory of a node while it is down. Dropping the value ends it.
pub(super) struct BootKeeper {
    id: String,
    folder: PathBuf,
    pid: u32,
    process: RunningNode,
}

impl BootKeeper {
    pub(super) async fn end(mut self) {
        // A keeper ends without a report, which both calls take for an error.
        let _ = self.process.kill().await;
        let _ = self.process.ended().await;
    }
}

impl InitLauncher {
    /// Begins the boot that `equipment` names, unless it is the current one.
    pub(super) async fn boot(
        &self,
        context: &NodeContext,
        equipment: Option<&Equipment>,
    ) -> Result<(), ClusterError> {
        let Some(equipment) = equipment.filter(|it| it.has_disk) else { return Ok(()) };
        let Equipment { boot_id: id, folder, named_paths, .. } = equipment.clone();
        let mut keeper = self.keeper.lock().await;
        if keeper.as_ref().is_some_and(|it| it.id == id) {
            return Ok(());
        }
        if let Some(old) = keeper.take() {
            old.end().await;
        }
        let role = BootRole::Owner(named_paths);
        let plan = BootPlan { id: id.clone(), folder: folder.clone(), role };
        let mut process = self.start_init(context, Some(plan), None, Vec::new()).await?;
        let pid = process.await_boot().await;
        let pid = pid.map_err(|error| self.host.failure(context.node, &error.to_string()))?;
        *keeper = Some(BootKeeper { id, folder, pid, process });
        Ok(())
    }

    /// Plan for an init in the current boot; `None` unless the node has a disk.
    pub(super) async fn boot_plan(
        &self,
        context: &NodeContext,
    ) -> Result<Option<BootPlan>, ClusterError> {
        let mut keeper = self.keeper.lock().await;
        let Some(BootKeeper { id, folder, pid, process }) = &mut *keeper else { return Ok(None) };
        if !matches!(process.try_ended().await, Ok(None)) {
            return Err(self
                .host
                .failure(context.node, "the keeper of its shared memory has ended"));
        }
        Ok(Some(BootPlan { id: id.clone(), folder: folder.clone(), role: BootRole::User(*pid) }))
    }
}
