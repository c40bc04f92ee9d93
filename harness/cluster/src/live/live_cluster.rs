//! Live cluster, independent of the place where its nodes run.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError};

use tokio::task::spawn_blocking;
use tokio::time::Instant;
use tribunal_history::{Action, Check, Fault, FaultAim, FaultId, Nanos, NodeId};

use super::dispatcher::Dispatcher;
use super::host::{Host, Loss};
use super::machine::{MachineOptions, Order, unfollowed_calls};
use super::own_faults::SystemFaults;
use crate::assertions::Assertions;
use crate::commands::{StepRunner, Steps};
use crate::ledger::file_error;
use crate::observations::Observations;
use crate::{
    BoxFuture, Cluster, ClusterError, Command, DriverEvents, HostState, SpecFn, Unsupported,
};

/// Options of a live cluster.
#[derive(Clone, Debug)]
pub struct LiveOptions {
    /// Folder of the run. Its subfolder `nodes/` contains the logs.
    pub folder: PathBuf,
    /// Id of the run.
    pub run_id: String,
    /// Token that the controller sends on admin channels.
    pub token: String,
    /// Whether disks lose unsynced bytes at a kill. Set if the run has power faults.
    pub lossy: bool,
    /// Whether nodes send all notes, or only roles, terms and coverage marks.
    pub all_notes: bool,
    /// Start of the run. Times in commands count from here.
    pub origin: Instant,
}

/// A cluster whose nodes run on a [`Host`]. It turns commands into requests to one supervisor per
/// node and one for all links, and turns their answers into [`crate::DriverEvent`]s.
pub struct LiveCluster<H> {
    host: H,
    dispatcher: Dispatcher,
}

impl<H: Host> LiveCluster<H> {
    /// Creates a cluster that is not set up yet.
    pub fn on(host: H, options: LiveOptions) -> LiveCluster<H> {
        LiveCluster { host, dispatcher: Dispatcher::new(options) }
    }

    /// Host of the nodes.
    pub const fn host(&self) -> &H {
        &self.host
    }
}

impl<H: Host> Cluster for LiveCluster<H> {
    fn keep_log_lines_with(&mut self, texts: Vec<String>) {
        self.dispatcher.kept_texts = texts;
    }

    fn equip(&mut self, options: MachineOptions) {
        // Only Tribunal's own nodes can keep their unsynced data in memory.
        self.dispatcher.options.lossy = false;
        self.dispatcher.machine_options = Some(options);
    }

    fn define_faults(&mut self, faults: SystemFaults) {
        self.dispatcher.aimed.system = faults;
    }

    fn aim(&mut self, id: FaultId, aim: &FaultAim) {
        self.dispatcher.aimed.aims.insert(id, aim.clone());
    }

    fn set_up<'a>(
        &'a mut self,
        nodes: u16,
        spec: Box<SpecFn>,
        driver_events: DriverEvents,
    ) -> BoxFuture<'a, Result<(), ClusterError>> {
        Box::pin(async move {
            let running = self
                .dispatcher
                .start_supervisors(&mut self.host, nodes, Arc::from(spec), driver_events)
                .await?;
            self.dispatcher.running = Some(running);
            Ok(())
        })
    }

    fn report_actions(&self, to: &Observations) {
        self.dispatcher.assertions.iter().for_each(|assertions| assertions.report_to(to));
        if to.wants(Action::Prints) {
            self.dispatcher.logs.iter().for_each(|(node, logs)| logs.report_lines(*node, to));
        }
        if to.wants_files() {
            self.dispatcher.machines.iter().for_each(|machine| machine.report_files(to));
        }
        if to.wants(Action::Sends) {
            self.host.report_sends(to);
        }
    }

    fn set_assertions(&mut self, assertions: Assertions) {
        self.dispatcher.assertions = Some(assertions);
    }

    fn assertions(&self) -> Option<&Assertions> {
        self.dispatcher.assertions.as_ref()
    }

    fn set_steps(&mut self, steps: Steps) {
        self.dispatcher.steps = Some(Arc::new(steps));
    }

    fn step_runner(&self) -> Option<StepRunner> {
        let Dispatcher { steps, running, machines, .. } = &self.dispatcher;
        Some(StepRunner::new(steps.clone()?, running.as_ref()?, machines.clone()))
    }

    fn sync_disks(&self) {
        self.dispatcher.machines.iter().for_each(|machine| machine.tell(Order::SyncAll));
    }

    fn forget_wipe(&self, node: NodeId) {
        self.dispatcher.forget_wipe(node);
    }

    fn supports(&self, fault: &Fault) -> Result<(), Unsupported> {
        self.dispatcher.supports(&self.host, fault)
    }

    fn start(&mut self, command: Command) {
        match command {
            Command::Install { fault, by } => self.dispatcher.install(&self.host, fault, by),
            Command::Heal { id, by } => self.dispatcher.heal(id, by),
            Command::StartNode { node, by } => self.dispatcher.start_node(node, by),
            Command::Observe { by } => self.dispatcher.observe(by),
            Command::Invoke { .. }
            | Command::PrepareClients { .. }
            | Command::Abandon(_)
            | Command::Record(_)
            | Command::WakeAt(_)
            | Command::Finish => {}
        }
    }

    fn endpoint(&self, node: NodeId) -> SocketAddr {
        self.dispatcher
            .running
            .as_ref()
            .and_then(|running| running.endpoints.get(&node).copied())
            // Nothing listens on port 0, so a client of an unknown node is refused.
            .unwrap_or_else(|| SocketAddr::from((Ipv4Addr::LOCALHOST, 0)))
    }

    fn has_role_source(&self) -> bool {
        let mut all =
            self.dispatcher.running.iter().flat_map(|running| running.supervisors.values());
        all.any(|it| it.status.lock().unwrap_or_else(PoisonError::into_inner).roles.is_some())
    }

    fn losses(&self) -> BoxFuture<'_, Vec<Loss>> {
        let looks: Vec<_> =
            self.dispatcher.machines.iter().map(|it| it.order(Order::Look)).collect();
        let losses = self.host.losses();
        Box::pin(async {
            for look in looks {
                // It fails only with a loss.
                let _ = look.await;
            }
            losses.await
        })
    }

    fn failed_gates(&self) -> BoxFuture<'_, Vec<Check>> {
        self.host.failed_gates()
    }

    fn facts(&self) -> Vec<(String, String)> {
        self.dispatcher.facts(&self.host)
    }

    fn gaps(&self) -> Vec<crate::Gap> {
        let calls = self.dispatcher.machines.iter().flat_map(|machine| machine.state().gaps);
        calls.flat_map(|(_, gaps)| gaps).collect()
    }

    fn disk_uses(&self) -> Vec<crate::DiskUse> {
        self.dispatcher.machines.iter().filter_map(|machine| machine.disk_use()).collect()
    }

    fn obstacles(&self) -> Vec<Check> {
        self.host
            .obstacles()
            .into_iter()
            .chain(unfollowed_calls(&self.dispatcher.machines))
            .collect()
    }

    fn bypasses(&self) -> Vec<crate::Bypass> {
        self.host.bypasses()
    }

    fn chosen_arguments(&self) -> std::collections::BTreeMap<FaultId, String> {
        self.dispatcher.aimed.chosen_arguments()
    }

    fn has_idle_links(&self) -> bool {
        self.host.has_idle_links()
    }

    fn timings(&self) -> Vec<(String, Nanos)> {
        self.host.timings()
    }

    fn heal_all(&mut self) -> BoxFuture<'_, Result<HostState, ClusterError>> {
        Box::pin(async move { Ok(self.dispatcher.release_all().await) })
    }

    fn collect<'a>(&'a mut self, into: &'a Path) -> BoxFuture<'a, Result<(), ClusterError>> {
        let from = self.dispatcher.options.folder.join("nodes");
        let into = into.join("nodes");
        Box::pin(
            async move { spawn_blocking(move || copy_logs(&from, &into)).await.unwrap_or(Ok(())) },
        )
    }

    fn tear_down(&mut self) -> BoxFuture<'_, Result<(), ClusterError>> {
        Box::pin(self.dispatcher.end(&mut self.host))
    }
}

fn copy_logs(from: &Path, into: &Path) -> Result<(), ClusterError> {
    std::fs::create_dir_all(into).map_err(file_error("create", into))?;
    let same = |path: &Path| path.canonicalize().map_err(file_error("find", path));
    if same(from)? == same(into)? {
        return Ok(());
    }
    let entries = std::fs::read_dir(from).map_err(file_error("read", from))?;
    for entry in entries.flatten() {
        let to = into.join(entry.file_name());
        std::fs::create_dir_all(&to).map_err(file_error("create", &to))?;
        for name in ["stdout.log", "stderr.log"] {
            let (source, target) = (entry.path().join(name), to.join(name));
            std::fs::copy(&source, &target).map_err(file_error("copy", &source))?;
        }
    }
    Ok(())
}
