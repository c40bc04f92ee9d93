//! Starts a node under a new init.

use std::io;
use std::os::fd::AsFd;
use std::path::PathBuf;
use std::sync::{Arc, PoisonError};

use tribunal_cluster::commands::CommandHost;
use tribunal_cluster::launching::{
    ProcessOutput, ProcessSpec, RecordedProcess, Spawner, write_files,
};
use tribunal_cluster::{
    BoxFuture, ClusterError, Equipment, Launcher, Logs, NodeContext, NodeProcess, NodeSpec,
};

use super::commands::CommandState;
use super::hub_process::Namespaces;
use super::network::Network;
use super::own_command;
use super::running_node::RunningNode;
use crate::channel;
use crate::protocol::{INIT_COMMAND, InitPlan};

/// Starts the processes of one node in its namespaces.
#[derive(Clone)]
pub(super) struct NamespaceLauncher {
    /// The executable `tribunal`.
    pub(super) program: PathBuf,
    /// Value of `RUN_VARIABLE` in the environment of the processes.
    pub(super) mark: String,
    pub(super) network: Arc<Network>,
    pub(super) spawner: Spawner,
    pub(super) logs: Logs,
    pub(super) commands: Arc<CommandState>,
}

impl NamespaceLauncher {
    async fn start(
        &self,
        spec: &NodeSpec,
        context: &NodeContext,
        equipment: Option<&Equipment>,
    ) -> Result<Box<dyn NodeProcess>, ClusterError> {
        let node = context.node;
        let failed = |error: io::Error| ClusterError::Start { node, reason: error.to_string() };
        write_files(spec, &context.data, node)?;
        let traced = equipment.map(|equipment| equipment.traced(spec));
        let all = ProcessSpec::all(traced.as_ref().unwrap_or(spec), context, &self.mark)?;
        let (processes, probes): (Vec<_>, Vec<_>) = all.into_iter().unzip();
        let disk = equipment.filter(|equipment| equipment.has_disk);
        let disk = disk.map(|equipment| (equipment.folder.clone(), context.data.clone()));
        let mut running = self.start_init(context, disk, processes).await?;
        *self.commands.init.lock().unwrap_or_else(PoisonError::into_inner) = running.channel();
        for probe in probes {
            let client = context.addresses.client;
            let output = ProcessOutput::new(&self.logs, probe, &spec.secrets, client);
            running.await_start(output).await.map_err(failed)?;
        }
        Ok(Box::new(running))
    }

    pub(super) async fn start_init(
        &self,
        context: &NodeContext,
        disk: Option<(PathBuf, PathBuf)>,
        processes: Vec<ProcessSpec>,
    ) -> Result<RunningNode, ClusterError> {
        let node = context.node;
        let failed = |error: io::Error| ClusterError::Start { node, reason: error.to_string() };
        let start = context.incarnation * u32::from(context.nodes) + u32::from(node.0);
        let Namespaces { user, mounts, nodes, hub_ended, .. } = self.network.namespaces();
        let files = [user.as_fd(), mounts.as_fd(), nodes[node.slot()].as_fd(), hub_ended.as_fd()];
        let (channel, theirs) = channel::pair().map_err(failed)?;
        let plan = InitPlan { node, start, disk, processes };
        channel::send(&channel, &plan, &files).map_err(failed)?;
        let command = own_command(&self.program, INIT_COMMAND, theirs, Some(&self.mark));
        let (process, _) = RecordedProcess::start(&self.spawner, command, context).await?;
        RunningNode::new(node, process, channel).map_err(failed)
    }
}

impl Launcher for NamespaceLauncher {
    fn launch<'a>(
        &'a mut self,
        spec: &'a NodeSpec,
        context: &'a NodeContext,
    ) -> BoxFuture<'a, Result<Box<dyn NodeProcess>, ClusterError>> {
        Box::pin(self.start(spec, context, None))
    }

    fn launch_equipped<'a>(
        &'a mut self,
        spec: &'a NodeSpec,
        context: &'a NodeContext,
        equipment: &'a Equipment,
    ) -> BoxFuture<'a, Result<Box<dyn NodeProcess>, ClusterError>> {
        Box::pin(self.start(spec, context, Some(equipment)))
    }

    fn commands(&self) -> Option<Arc<dyn CommandHost>> {
        Some(Arc::new(self.clone()))
    }

    fn logs(&self) -> Option<&Logs> {
        Some(&self.logs)
    }
}
