//! Processes under a supervisor that traces all of them, as in a virtual world.

use std::io;
use std::panic::RefUnwindSafe;
use std::process::ExitStatus;
use std::sync::Arc;

use tribunal_history::NodeId;

use super::launch::ProcessLauncher;
use super::spawner::Spawner;
use super::trees::ProcessTrees;
use crate::{ClusterError, Launcher, Ledger, Logs, NodeOutage};

/// Supervisor that knows the node of each process. It replaces the searches in `/proc`, which
/// shows every traced process as stopped.
pub trait Supervision: Send + Sync + RefUnwindSafe {
    /// Gives the next child of this thread to a node: as the program at this position of its
    /// specification or, for `None`, as a command.
    ///
    /// # Errors
    /// If the supervisor refuses.
    fn announce(&self, node: NodeId, program: Option<usize>) -> io::Result<()>;

    /// Kills, pauses or continues the processes of one program or, for `None`, all those of the
    /// node. Returns their number when they have the new state.
    ///
    /// # Errors
    /// If the supervisor refuses.
    fn set_outage(&self, node: NodeId, program: Option<usize>, to: NodeOutage) -> io::Result<u64>;

    /// Status of the daemons that a program has left behind: `None` while one runs, and success if
    /// there were none.
    ///
    /// # Errors
    /// If the supervisor refuses.
    fn end_of_daemons(&self, node: NodeId, program: usize) -> io::Result<Option<ExitStatus>>;
}

/// Launcher of a node whose processes are under `supervision`, and write to `logs`.
///
/// # Errors
/// If the thread that starts the processes cannot start.
pub fn supervised_launcher(
    supervision: Arc<dyn Supervision>,
    ledger: &Arc<Ledger>,
    logs: Logs,
) -> Result<Box<dyn Launcher>, ClusterError> {
    let mark = ledger.mark().to_value();
    let trees = Arc::new(ProcessTrees::new(mark.clone()));
    let mut spawner = Spawner::new(Arc::clone(ledger), Arc::clone(&trees))?;
    spawner.supervision = Some(supervision);
    Ok(Box::new(ProcessLauncher { mark, logs, spawner, trees, router: None }))
}
