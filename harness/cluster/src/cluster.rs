//! Interface of a live cluster.

use std::net::SocketAddr;
use std::path::Path;
use std::pin::Pin;

use tokio::sync::mpsc;
use tribunal_history::{Check, Fault, FaultAim, FaultId, Nanos, NodeId};

use crate::assertions::Assertions;
use crate::commands::{StepRunner, Steps};
use crate::live::Loss;
use crate::observations::Observations;
use crate::own_faults::SystemFaults;
use crate::{ClusterError, Command, DriverEvent, MachineOptions, NodeContext, NodeSpec};

/// Boxed future, which methods of trait objects can return.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// Function that returns a node's specification. It is called for each start of the node.
pub type SpecFn = dyn Fn(&NodeContext) -> NodeSpec + Send + Sync;

/// Channel for the events of a cluster. Unbounded, because the number of events is bounded by the
/// outstanding operations, faults and nodes, and by the nodes' own bounded note streams.
pub type DriverEvents = mpsc::UnboundedSender<DriverEvent>;

/// Reason why a cluster cannot install a fault.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Unsupported(pub String);

/// State of the cluster after healing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HostState {
    /// No fault is in force.
    Healed,
    /// Some faults may still be in force; contains the reasons.
    Left(Vec<String>),
}

/// A cluster of live nodes: processes or containers.
///
/// The cluster owns the nodes, the links and the admin connections; the driver owns the clients.
pub trait Cluster: Send {
    /// Makes the logs of the nodes keep the lines with one of these texts, however long they grow.
    /// Call it before [`Cluster::set_up`].
    fn keep_log_lines_with(&mut self, texts: Vec<String>) {
        let _ = texts;
    }

    /// Gives unmodified programs clocks and disks of their own. Call it before
    /// [`Cluster::set_up`].
    fn equip(&mut self, options: MachineOptions) {
        let _ = options;
    }

    /// Gives the names in the aims of faults their meaning.
    #[doc(hidden)]
    fn define_faults(&mut self, faults: SystemFaults) {
        let _ = faults;
    }

    /// Tells the aim of a fault, before any question or command about it.
    #[doc(hidden)]
    fn aim(&mut self, id: FaultId, aim: &FaultAim) {
        let _ = (id, aim);
    }

    /// Creates everything except the nodes' processes, which [`Command::StartNode`] starts.
    fn set_up<'a>(
        &'a mut self,
        nodes: u16,
        spec: Box<SpecFn>,
        driver_events: DriverEvents,
    ) -> BoxFuture<'a, Result<(), ClusterError>>;

    /// Reports what the nodes do from now on. Call it after [`Cluster::set_up`].
    #[doc(hidden)]
    fn report_actions(&self, _to: &Observations) {}

    /// Gives nodes and commands files for their assertions. Call it before [`Cluster::set_up`].
    #[doc(hidden)]
    fn set_assertions(&mut self, _assertions: Assertions) {}

    /// These files, if the cluster has them.
    #[doc(hidden)]
    fn assertions(&self) -> Option<&Assertions> {
        None
    }

    /// Gives the cluster the steps of its system. Call it before [`Cluster::set_up`].
    #[doc(hidden)]
    fn set_steps(&mut self, _steps: Steps) {}

    /// Runner of these steps, which then also starts the nodes. Call it after [`Cluster::set_up`].
    #[doc(hidden)]
    fn step_runner(&self) -> Option<StepRunner> {
        None
    }

    /// Makes the nodes' data durable after the `setup` of a client. Without its tables, no read
    /// could show what else a power cut has taken.
    fn sync_disks(&self) {}

    /// Tells that a wiped node serves again. The wipe then no longer explains an end of the node.
    #[doc(hidden)]
    fn forget_wipe(&self, _node: NodeId) {}

    /// Checks whether this cluster can install `fault`. The answer depends on the fault's
    /// parameters and targets, not only on its kind.
    ///
    /// # Errors
    /// Returns the reason if the cluster cannot install the fault.
    fn supports(&self, fault: &Fault) -> Result<(), Unsupported>;

    /// Starts an `Install`, `Heal`, `Node` or `Observe` command and returns at once; the result
    /// follows as a [`DriverEvent`]. Ignores all other commands.
    fn start(&mut self, command: Command);

    /// Address at which clients reach `node`: its client port, or a proxy in front of it.
    fn endpoint(&self, node: NodeId) -> SocketAddr;

    /// Whether a running node has a [`crate::RoleSource`], so that [`Command::Observe`] can tell
    /// the roles of a system of another project.
    fn has_role_source(&self) -> bool {
        false
    }

    /// Waits until the machine of each node has answered or is lost, and returns the losses. Facts
    /// and obstacles are up to date afterwards.
    #[doc(hidden)]
    fn losses(&self) -> BoxFuture<'_, Vec<Loss>> {
        Box::pin(async { Vec::new() })
    }

    /// Reasons against *valid* that only the cluster knows. Call it after the final reads.
    #[doc(hidden)]
    fn failed_gates(&self) -> BoxFuture<'_, Vec<Check>> {
        Box::pin(async { Vec::new() })
    }

    /// Facts about the host for reports, as pairs of name and value.
    fn facts(&self) -> Vec<(String, String)> {
        Vec::new()
    }

    /// Failed checks for traffic of the nodes that this cluster lost although no fault asked for
    /// it. A longer run would not help. Call it while the nodes run.
    fn obstacles(&self) -> Vec<Check> {
        Vec::new()
    }

    /// Paths between the nodes that no fault of a link reaches. Call it while the nodes run.
    #[doc(hidden)]
    fn bypasses(&self) -> Vec<crate::Bypass> {
        Vec::new()
    }

    /// Lines that the own faults with a drawn argument have chosen.
    #[doc(hidden)]
    fn chosen_arguments(&self) -> std::collections::BTreeMap<FaultId, String> {
        std::collections::BTreeMap::new()
    }

    /// Calls of the nodes that could explain a violation. One of the obstacles names them.
    #[doc(hidden)]
    fn gaps(&self) -> Vec<crate::Gap> {
        Vec::new()
    }

    /// What each node did with its disk, in the order of the nodes; empty if they have none.
    #[doc(hidden)]
    fn disk_uses(&self) -> Vec<crate::DiskUse> {
        Vec::new()
    }

    /// Whether the cluster carries every message of its nodes, and none went to another node.
    fn has_idle_links(&self) -> bool {
        false
    }

    /// Durations of the set-up steps, in order.
    fn timings(&self) -> Vec<(String, Nanos)> {
        Vec::new()
    }

    /// Heals every fault: links flow, paused nodes continue, clocks are correct. Killed nodes stay
    /// down, unless the cluster ran before the test. Idempotent.
    fn heal_all(&mut self) -> BoxFuture<'_, Result<HostState, ClusterError>>;

    /// Copies the nodes' logs into the folder `into`, unless they are already there.
    fn collect<'a>(&'a mut self, into: &'a Path) -> BoxFuture<'a, Result<(), ClusterError>>;

    /// Ends every node and removes everything that the cluster created outside the run's folder.
    /// Idempotent.
    fn tear_down(&mut self) -> BoxFuture<'_, Result<(), ClusterError>>;
}
