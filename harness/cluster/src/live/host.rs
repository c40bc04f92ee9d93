//! Interface to the place where live nodes run.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tokio::time::Instant;
use tribunal_history::{Check, Fault, Link, Nanos, NodeId};

use super::equipment::Equipment;
use super::logs::Logs;
use super::machine::{Machine, MachineOptions};
use crate::assertions::NodeAssertions;
use crate::commands::CommandHost;
use crate::observations::Observations;
use crate::process::wiping::empty_folder;
use crate::{
    Addresses, BoxFuture, ClusterError, DriverEvents, LinkPort, LinkState, NodeContext, NodeOutage,
    NodeSpec, Unsupported,
};

/// A place where nodes run: processes on this machine, or containers.
///
/// A host creates and removes objects. [`crate::LiveCluster`] decides when.
pub trait Host: Send + Sync {
    /// Creates everything except the nodes' processes. Called once.
    fn open(&mut self, nodes: u16) -> BoxFuture<'_, Result<HostSetup, ClusterError>>;

    /// Checks whether this host can install `fault`, which has already passed the checks for all
    /// live clusters.
    ///
    /// # Errors
    /// Returns the reason if the host cannot install the fault.
    fn supports(&self, fault: &Fault) -> Result<(), Unsupported>;

    /// Removes everything that remains after all processes and links were closed, or after `open`
    /// failed. Returns descriptions of the objects that could not be removed. Idempotent.
    fn sweep(&mut self) -> BoxFuture<'_, Vec<String>>;

    /// Facts about the host for reports, such as `docker engine` and `20.10.24`.
    fn facts(&self) -> Vec<(String, String)> {
        Vec::new()
    }

    /// See [`crate::Cluster::obstacles`].
    fn obstacles(&self) -> Vec<Check> {
        Vec::new()
    }

    /// See [`crate::Cluster::bypasses`].
    #[doc(hidden)]
    fn bypasses(&self) -> Vec<crate::Bypass> {
        Vec::new()
    }

    /// See [`crate::Cluster::has_idle_links`].
    fn has_idle_links(&self) -> bool {
        false
    }

    /// Durations of the steps of `open`, in order.
    fn timings(&self) -> Vec<(String, Nanos)> {
        Vec::new()
    }

    /// Returns true if `open` gives the nodes their tracers and disks, because these must be on
    /// other machines.
    #[doc(hidden)]
    fn equip(&mut self, _options: &MachineOptions) -> bool {
        false
    }

    /// Hands these over after `open`, in the order of the nodes.
    #[doc(hidden)]
    fn take_machines(&mut self) -> Vec<Machine> {
        Vec::new()
    }

    /// Reports each loss of a node's machine as a failure of the harness. Called after `open`.
    #[doc(hidden)]
    fn report_losses(&mut self, _to: &DriverEvents) {}

    /// Reports what the nodes send to each other, if the host sees that. Called after `open`.
    #[doc(hidden)]
    fn report_sends(&self, _to: &Observations) {}

    /// See [`crate::Cluster::failed_gates`].
    #[doc(hidden)]
    fn failed_gates(&self) -> BoxFuture<'_, Vec<Check>> {
        Box::pin(async { Vec::new() })
    }

    /// See [`crate::Cluster::losses`].
    #[doc(hidden)]
    fn losses(&self) -> BoxFuture<'_, Vec<Loss>> {
        Box::pin(async { Vec::new() })
    }
}

/// Loss of the machine of a node, which no fault asked for.
#[derive(Clone, Debug)]
pub struct Loss {
    /// The node.
    pub node: NodeId,
    /// Latest time of the run at which the machine was certainly there.
    pub time: Nanos,
    /// Name of the machine, and the reason.
    pub text: String,
}

impl Loss {
    /// Beginning of the status of the exit that records a loss.
    pub const STATUS: &str = tribunal_history::ExitRecord::LOST;
}

/// Result of [`Host::open`].
pub struct HostSetup {
    /// Placement of each node.
    pub places: BTreeMap<NodeId, NodePlacement>,
    /// Control over all links.
    pub links: Box<dyn Links>,
}

/// Data directory, addresses and launcher of one node.
pub struct NodePlacement {
    /// Data directory, as the node sees it.
    pub data: PathBuf,
    /// Addresses that the node listens on and dials, as the node sees them.
    pub addresses: Addresses,
    /// Address of the admin channel, as the controller sees it.
    pub admin: SocketAddr,
    /// Address for clients.
    pub endpoint: SocketAddr,
    /// Id of the process that starts the node, if the node must end when this process ends.
    pub parent: Option<u32>,
    /// Starts the node's processes.
    pub launcher: Box<dyn Launcher>,
}

/// Starts the processes of one node.
pub trait Launcher: Send {
    /// Starts a process of the node.
    fn launch<'a>(
        &'a mut self,
        spec: &'a NodeSpec,
        context: &'a NodeContext,
    ) -> BoxFuture<'a, Result<Box<dyn NodeProcess>, ClusterError>>;

    /// As [`Launcher::launch`], with the node's own clocks and disk. The default suits hosts that
    /// share the controller's files, and mounts no disk.
    fn launch_equipped<'a>(
        &'a mut self,
        spec: &'a NodeSpec,
        context: &'a NodeContext,
        equipment: &'a Equipment,
    ) -> BoxFuture<'a, Result<Box<dyn NodeProcess>, ClusterError>> {
        Box::pin(async move {
            if equipment.has_disk {
                let reason = "its host cannot mount a disk".into();
                return Err(ClusterError::Start { node: context.node, reason });
            }
            self.launch(&equipment.traced(spec), context).await
        })
    }

    /// Gives a node that is down its files, so that commands can run before its start.
    #[doc(hidden)]
    fn prepare<'a>(
        &'a mut self,
        spec: &'a NodeSpec,
        context: &'a NodeContext,
        _equipment: Option<&'a Equipment>,
    ) -> BoxFuture<'a, Result<(), ClusterError>> {
        Box::pin(async { crate::launching::write_files(spec, &context.data, context.node) })
    }

    /// Gives a launcher of containers the files that it must mount. Called once, before all else.
    #[doc(hidden)]
    fn set_assertions(&mut self, _assertions: NodeAssertions) {}

    /// Place where commands run at the node. Called once.
    #[doc(hidden)]
    fn commands(&self) -> Option<Arc<dyn CommandHost>> {
        None
    }

    /// Deletes the data of the node, which is down. `files` is the folder `data` of the node in the
    /// run's folder.
    fn wipe<'a>(&'a mut self, files: &'a Path) -> BoxFuture<'a, io::Result<()>> {
        Box::pin(empty_folder(files))
    }

    /// Number of data files that [`Launcher::wipe`] would delete; `None` if that is not known.
    #[doc(hidden)]
    fn count_files<'a>(&'a self, _files: &'a Path) -> BoxFuture<'a, Option<usize>> {
        Box::pin(async { None })
    }

    /// Ends and reaps what it keeps between the starts. Called once, at tear-down.
    #[doc(hidden)]
    fn finish(&mut self) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }

    /// Logs that store the output of the node's processes.
    fn logs(&self) -> Option<&Logs> {
        None
    }

    /// Future with the reason if a node that ran before the test is lost for good.
    #[doc(hidden)]
    fn lost(&self) -> Option<BoxFuture<'static, String>> {
        None
    }

    /// Whether the node ran before the test. Such a node must still run after the test.
    fn node_stays(&self) -> bool {
        false
    }
}

/// Processes of a node, from their start to their end. Dropping the value ends the processes,
/// unless the node ran before the test.
pub trait NodeProcess: Send {
    /// Name of the process in messages, such as `pid 17`.
    fn name(&self) -> String;

    /// Future that completes when the node is ready. It may never complete.
    fn ready(&self) -> BoxFuture<'static, ()>;

    /// Waits until the process has ended. Cancel safe.
    fn ended(&mut self) -> BoxFuture<'_, io::Result<End>>;

    /// End of the process; `None` while it runs.
    fn try_ended(&mut self) -> BoxFuture<'_, io::Result<Option<End>>>;

    /// Sends SIGKILL and returns the evidence as text.
    fn kill(&mut self) -> BoxFuture<'_, io::Result<String>>;

    /// Stops or continues the process and waits for the new state. Returns the evidence as text, or
    /// `None` if the state did not change before `by`.
    fn set_stopped(
        &mut self,
        stopped: bool,
        by: Instant,
    ) -> BoxFuture<'_, io::Result<Option<String>>>;

    /// Kills, pauses or continues only the program at `position` of the node's specification, with
    /// the processes that it started. Waits for their new state, and returns their number. The end
    /// of a killed program does not end the node.
    fn signal_program(
        &mut self,
        position: usize,
        to: NodeOutage,
    ) -> BoxFuture<'_, io::Result<u64>> {
        let _ = (position, to);
        Box::pin(async { Err(io::ErrorKind::Unsupported.into()) })
    }

    /// Starts a killed program again. Returns a future that completes when it is ready.
    fn restart_program(
        &mut self,
        position: usize,
    ) -> BoxFuture<'_, io::Result<BoxFuture<'static, ()>>> {
        let _ = position;
        Box::pin(async { Err(io::ErrorKind::Unsupported.into()) })
    }

    /// Last lines of standard error so far.
    fn lines_so_far(&self) -> String;

    /// Last lines of standard error, after the process has ended.
    fn last_lines(&mut self) -> BoxFuture<'_, String>;
}

/// End of a process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct End {
    /// Exit status, if the host reports one.
    pub code: Option<i32>,
    /// Whether SIGKILL ended the process.
    pub is_killed: bool,
    /// Description of the end, such as `exit status 3`.
    pub words: String,
}

/// Controls all links of a cluster. The caller makes one request at a time.
pub trait Links: Send {
    /// Sets links to the states in `changes` because `fault` was installed. Returns the evidence.
    ///
    /// # Errors
    /// Returns the reason if it is unknown whether the links changed.
    fn install<'a>(
        &'a mut self,
        fault: &'a Fault,
        changes: &'a [(Link, LinkState)],
        by: Instant,
    ) -> BoxFuture<'a, Result<String, String>>;

    /// Sets links to the states in `changes` because `fault` was healed. Returns the evidence and
    /// whether the fault had affected any traffic.
    ///
    /// # Errors
    /// Returns the reason if it is unknown whether the links changed.
    fn heal<'a>(
        &'a mut self,
        fault: &'a Fault,
        changes: &'a [(Link, LinkState)],
        by: Instant,
    ) -> BoxFuture<'a, Result<(String, bool), String>>;

    /// Limits the next faults of a link to one port, or with `None` ends that limit. The limit
    /// changes only while the link has no fault.
    #[doc(hidden)]
    fn limit_to(&mut self, _link: Link, port: Option<LinkPort>) -> Result<(), String> {
        port.map_or(Ok(()), |_| Err("these links cannot tell ports apart".into()))
    }

    /// Makes the connections of a node silent, as those of a machine without power. At the end of
    /// the silence, the node forgets those that no process has open.
    #[doc(hidden)]
    fn set_silent(
        &mut self,
        _node: NodeId,
        is_silent: bool,
        _by: Instant,
    ) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(
            async move { if is_silent { Err("its host has no agent".into()) } else { Ok(()) } },
        )
    }

    /// Clears the faults of all links. Idempotent.
    ///
    /// # Errors
    /// Returns the reason if it is unknown whether the links changed.
    fn clear(&mut self, by: Instant) -> BoxFuture<'_, Result<(), String>>;

    /// Closes all connections of the links and stops listening.
    fn close(self: Box<Self>) -> BoxFuture<'static, ()>;
}
