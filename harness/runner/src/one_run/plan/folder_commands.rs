//! Requirements of a folder's commands on a plan.

use tribunal_history::{Nanos, Plan};
use tribunal_systems::FolderSystem;

use super::SettingSources;
use crate::failure::{Failure, usage};

/// Time beyond a command's own limit in which its end reaches the engine.
const END_MARGIN: Nanos = Nanos::from_secs(2);

/// Fits a plan to the commands of its system's folder.
pub(super) fn fit(
    sources: &mut SettingSources<'_>,
    plan: &mut Plan,
    folder: Option<&FolderSystem>,
) -> Result<(), Failure> {
    let Some(folder) = folder else { return Ok(()) };
    raise_timeout(sources, plan, folder);
    require_shared(plan, folder)
}

/// Raises the timeout of operations, so that only `within` ends a test command.
fn raise_timeout(sources: &mut SettingSources<'_>, plan: &mut Plan, folder: &FolderSystem) {
    let needed = folder.load_commands(plan).iter().map(|it| it.within + END_MARGIN).max();
    let Some(needed) = needed.filter(|it| *it > plan.operation_timeout) else { return };
    plan.operation_timeout = needed;
    for setting in sources.decided.iter_mut().filter(|it| it.name == "operation-timeout") {
        setting.value = humantime::format_duration(needed.to_duration()).to_string();
        setting.origin = "folder".into();
    }
}

/// Refuses `{shared}` for nodes on other machines.
fn require_shared(plan: &Plan, folder: &FolderSystem) -> Result<(), Failure> {
    if matches!(&*plan.cluster, "ssh" | "kubernetes") && folder.nodes_use_shared() {
        let message = format!("the nodes of cluster '{}' cannot reach {{shared}}", plan.cluster);
        return Err(usage(message, "use it only in test commands and in steps that run outside"));
    }
    Ok(())
}
