//! Live cluster, independent of the place where its nodes run.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use tokio::join;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout, timeout_at};
use tribunal_history::collect::CollectVec;
use tribunal_history::sorted::SortedMap;
use tribunal_history::{
    Action, Check, Fault, FaultAim, FaultId, FaultKind, Injection, Nanos, NodeId, NodeState,
};

use super::aimed_faults::AimedFaults;
use super::host::{Host, Loss, NodePlacement};
use super::link_supervisor::LinkSupervisor;
use super::logs::Logs;
use super::machine::{Machine, MachineOptions, Order, unfollowed_calls};
use super::node_request::{NodeOutcome, RequestKind, merge};
use super::node_supervisor::{NodeStatus, NodeSupervisor, NodeSupervisorOptions};
use super::own_faults::SystemFaults;
use super::running::{Pending, Running, SupervisorHandle, collect, forget};
use super::{observe, supported};
use crate::commands::{StepRunner, Steps};
use crate::ledger::file_error;
use crate::observations::Observations;
use crate::tasks;
use crate::{
    ActiveFaults, BoxFuture, Cause, Cluster, ClusterError, Command, DriverEvent, DriverEvents,
    HostState, SpecFn, Unsupported,
};

/// Time between the latest report of a command's result and the command's deadline.
const REPORT_MARGIN: Duration = Duration::from_millis(5);
/// Time between a supervisor's own deadline and the command's deadline. Longer than
/// [`REPORT_MARGIN`], so that the supervisor's answer can still be reported.
const SUPERVISOR_MARGIN: Duration = Duration::from_millis(15);

/// Time limit for healing all faults.
const HEAL_TIMEOUT: Duration = Duration::from_secs(5);
/// Time limit for each step of the tear-down: stopping all nodes, then ending all supervisors.
const TEAR_DOWN_TIMEOUT: Duration = Duration::from_secs(10);

/// Time limit for aborted supervisors to end.
const ABORT_TIMEOUT: Duration = Duration::from_secs(1);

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
/// node and one for all links, and turns their answers into [`DriverEvent`]s.
pub struct LiveCluster<H> {
    host: H,
    options: LiveOptions,
    active_faults: Arc<Mutex<ActiveFaults>>,
    aimed: AimedFaults,
    running: Option<Running>,
    steps: Option<Arc<Steps>>,
    /// Texts whose lines stay in a log that is cut.
    kept_texts: Vec<String>,
    logs: Vec<(NodeId, Logs)>,
    machine_options: Option<MachineOptions>,
    /// Machine of each node, in order; empty without `machine_options`.
    machines: Vec<Arc<Machine>>,
}

impl<H: Host> LiveCluster<H> {
    /// Creates a cluster that is not set up yet.
    pub fn on(host: H, options: LiveOptions) -> LiveCluster<H> {
        let active_faults = Arc::new(Mutex::new(ActiveFaults::new()));
        LiveCluster {
            host,
            options,
            aimed: AimedFaults::new(&active_faults),
            active_faults,
            running: None,
            steps: None,
            kept_texts: Vec::new(),
            logs: Vec::new(),
            machine_options: None,
            machines: Vec::new(),
        }
    }

    /// Host of the nodes.
    pub const fn host(&self) -> &H {
        &self.host
    }

    fn active_faults(&self) -> std::sync::MutexGuard<'_, ActiveFaults> {
        self.active_faults.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Converts a time of the run into an [`Instant`], earlier by `margin`.
    fn before(&self, by: Nanos, margin: Duration) -> Instant {
        const DEADLINE_MAX: Duration = Duration::from_secs(365 * 24 * 3600);
        let by = by.to_duration().min(DEADLINE_MAX);
        (self.options.origin + by).checked_sub(margin).unwrap_or(self.options.origin)
    }

    async fn start_supervisors(
        &mut self,
        nodes: u16,
        spec: Arc<SpecFn>,
        driver_events: DriverEvents,
    ) -> Result<Running, ClusterError> {
        if let Some(options) = &self.machine_options
            && !self.host.equip(options)
        {
            let open = |node| Machine::open(options, &self.options.folder, node).map(Arc::new);
            self.machines = NodeId::all(nodes).map(open).collect::<Result<_, _>>()?;
        }
        let setup = self.host.open(nodes).await?;
        self.machines.extend(self.host.take_machines().into_iter().map(Arc::new));
        self.host.report_losses(&driver_events);
        for (node, place) in &setup.places {
            let Some(logs) = place.launcher.logs() else { continue };
            logs.keep_lines_with(&self.kept_texts);
            self.logs.push((*node, logs.clone()));
        }
        let endpoints = setup.places.iter().map(|(node, place)| (*node, place.endpoint)).collect();
        let links = LinkSupervisor::new(setup.links);
        let (ending, releasing) = (watch::Sender::new(false), watch::Sender::new(false));
        let supervise = |(node, place): (NodeId, NodePlacement)| {
            let status = Arc::new(Mutex::new(NodeStatus {
                state: NodeState::Down,
                admin: None,
                roles: None,
            }));
            let options = NodeSupervisorOptions {
                node,
                nodes,
                run_id: self.options.run_id.clone(),
                folder: self.options.folder.clone(),
                place,
                steps: self.steps.clone(),
                machine: self.machines.get(node.slot()).cloned(),
                token: self.options.token.clone(),
                lossy: self.options.lossy,
                all_notes: self.options.all_notes,
                spec: Arc::clone(&spec),
                driver_events: driver_events.clone(),
                status: Arc::clone(&status),
                ending: ending.subscribe(),
                releasing: releasing.subscribe(),
            };
            // Unbounded, because the number of requests is bounded by the active faults, set-up and
            // tear-down.
            let (requests, received) = mpsc::unbounded_channel();
            let supervisor = NodeSupervisor::new(options, received);
            let commands = Arc::clone(&supervisor.commands);
            let task = tasks::spawn(supervisor.run());
            (node, SupervisorHandle { requests, status, commands, task })
        };
        let supervisors = setup.places.into_iter().map(supervise).collect();
        let has_machines = !self.machines.is_empty();
        Ok(Running {
            nodes,
            has_machines,
            driver_events,
            links,
            endpoints,
            supervisors,
            ending,
            releasing,
        })
    }

    fn install(&mut self, fault: Fault, by: Nanos) {
        let Some(running) = &self.running else { return };
        let id = fault.id;
        if let Err(Unsupported(reason)) = self.supports(&fault) {
            let (injection, readings) = (Injection::Skipped(reason), Vec::new());
            let event = DriverEvent::Fault { id, injection, readings, effective: None };
            let _ = running.driver_events.send(event);
            return;
        }
        let at_latest = self.before(by, SUPERVISOR_MARGIN);
        let (deadline, driver_events) =
            (self.before(by, REPORT_MARGIN), running.driver_events.clone());
        if self.aimed.covers(&fault) {
            return self.aimed.install(running, fault, (at_latest, deadline));
        }
        let transitions = self.active_faults().install(&fault);
        if !fault.links.is_empty() {
            let answered = running.links.install(fault, &transitions, at_latest);
            tasks::spawn(async move {
                let injection = match links_answer(deadline, answered).await {
                    Ok(evidence) => Injection::Installed(evidence),
                    Err(reason) => Injection::Indeterminate(reason),
                };
                let (readings, effective) = (Vec::new(), None);
                let _ =
                    driver_events.send(DriverEvent::Fault { id, injection, readings, effective });
            });
            return;
        }
        let requests =
            running.request_install(&fault, &transitions, &self.active_faults(), at_latest);
        let collected = collect(requests, deadline);
        let active_faults = Arc::clone(&self.active_faults);
        let supervisors = running
            .supervisors
            .iter()
            .map(|(node, supervisor)| (*node, supervisor.requests.clone()))
            .collect_vec();
        tasks::spawn(async move {
            let parts = collected.await;
            let effective = parts.iter().all(NodeOutcome::has_no_effect).then_some(false);
            let (injection, readings) = merge(parts);
            if matches!(injection, Injection::Skipped(_)) {
                forget(id, &active_faults, &supervisors);
            }
            let _ = driver_events.send(DriverEvent::Fault { id, injection, readings, effective });
        });
    }

    fn heal(&mut self, id: FaultId, by: Nanos) {
        let Some(running) = &self.running else { return };
        let Some(fault) = self.active_faults().get(id).cloned() else {
            let injection = Injection::Skipped(format!("fault {id} is not in force"));
            let _ =
                running.driver_events.send(DriverEvent::Healed { id, injection, effective: None });
            return;
        };
        let transitions = self.active_faults().heal(id);
        let at_latest = self.before(by, SUPERVISOR_MARGIN);
        let (deadline, driver_events) =
            (self.before(by, REPORT_MARGIN), running.driver_events.clone());
        if self.aimed.covers(&fault) {
            return self.aimed.heal(running, &fault, (at_latest, deadline));
        }
        if !fault.links.is_empty() {
            let answered = running.links.heal(fault, &transitions, at_latest);
            tasks::spawn(async move {
                let (injection, effective) = match links_answer(deadline, answered).await {
                    Ok((text, has_effect)) => (Injection::Installed(text), Some(has_effect)),
                    Err(reason) => (Injection::Indeterminate(reason), None),
                };
                let _ = driver_events.send(DriverEvent::Healed { id, injection, effective });
            });
            return;
        }
        let requests = running.request_heal(&fault, &transitions, &self.active_faults(), at_latest);
        let collected = collect(requests, deadline);
        let is_known_now = fault.kind == FaultKind::Leave || running.is_of_machines(fault.kind);
        tasks::spawn(async move {
            let parts = collected.await;
            let has_effect = || !parts.iter().all(NodeOutcome::has_no_effect);
            let effective = is_known_now.then(has_effect);
            let (injection, _) = merge(parts);
            let _ = driver_events.send(DriverEvent::Healed { id, injection, effective });
        });
    }

    fn start_node(&self, node: NodeId, by: Nanos) {
        let Some(running) = &self.running else { return };
        let Some(supervisor) = running.supervisors.get(&node) else {
            let detail = format!("there is no {node}");
            let (state, cause) = (NodeState::Down, Cause::Unasked);
            let _ = running.driver_events.send(DriverEvent::Node { node, state, cause, detail });
            return;
        };
        let answered = supervisor.send(RequestKind::Start, self.before(by, SUPERVISOR_MARGIN));
        let deadline = self.before(by, REPORT_MARGIN);
        let (status, driver_events) =
            (Arc::clone(&supervisor.status), running.driver_events.clone());
        tasks::spawn(async move {
            let (change, missing) = match timeout_at(deadline, answered).await {
                Ok(Ok(part)) => (part.change, "its supervisor reported no change"),
                Ok(Err(_)) => (None, "its supervisor has ended"),
                Err(_) => (None, "its supervisor did not answer in time"),
            };
            let (state, cause, detail) = change.unwrap_or_else(|| {
                let state = status.lock().unwrap_or_else(PoisonError::into_inner).state;
                // The supervisor did not answer, so the state of the node is unknown: report a
                // failure of the harness.
                (state, Cause::Harness, missing.into())
            });
            let _ = driver_events.send(DriverEvent::Node { node, state, cause, detail });
        });
    }

    fn observe(&self, by: Nanos) {
        let Some(running) = &self.running else { return };
        let nodes = running.supervisors.iter().map(|(node, supervisor)| observe::Observed {
            node: *node,
            status: Arc::clone(&supervisor.status),
            faults: Arc::clone(&self.active_faults),
        });
        let nodes = nodes.collect_vec();
        let (by, driver_events) = (self.before(by, REPORT_MARGIN), running.driver_events.clone());
        tasks::spawn(async move {
            let _ = driver_events.send(DriverEvent::Roles(observe::roles(nodes, by).await));
        });
    }

    /// Sends the same request to every node and waits for all results.
    async fn request_all(&self, kind: RequestKind, at_most: Duration) -> Vec<NodeOutcome> {
        let Some(running) = &self.running else { return Vec::new() };
        let by = Instant::now() + at_most;
        let requests = running
            .supervisors
            .iter()
            .map(|(node, supervisor)| Pending::Requested(*node, supervisor.send(kind.clone(), by)))
            .collect_vec();
        collect(requests, by + SUPERVISOR_MARGIN).await
    }

    fn set_releasing(&self, is_releasing: bool) {
        if let Some(running) = &self.running {
            running.releasing.send_replace(is_releasing);
        }
    }

    async fn release_all(&mut self) -> HostState {
        self.aimed.cancel().await;
        let ids: Vec<FaultId> = self.active_faults().active().map(|fault| fault.id).collect_vec();
        for id in ids {
            self.active_faults().heal(id);
        }
        let by = Instant::now() + HEAL_TIMEOUT;
        let cleared = self.running.as_ref().map(|running| running.links.clear(by));
        self.set_releasing(true);
        let parts = self.request_all(RequestKind::Release, HEAL_TIMEOUT).await;
        self.set_releasing(false);
        let unsure = |part: NodeOutcome| match part.injection {
            Injection::Indeterminate(reason) => Some(reason),
            Injection::Installed(_) | Injection::Skipped(_) => None,
        };
        let mut left: Vec<String> = parts.into_iter().filter_map(unsure).collect_vec();
        if let Some(cleared) = cleared {
            left.extend(links_answer(by + SUPERVISOR_MARGIN, cleared).await.err());
        }
        left.extend(self.aimed.release(HEAL_TIMEOUT).await);
        if left.is_empty() { HostState::Healed } else { HostState::Left(left) }
    }

    async fn end(&mut self) -> Result<(), ClusterError> {
        self.aimed.cancel().await;
        if let Some(running) = &self.running {
            running.ending.send_replace(true);
        }
        self.request_all(RequestKind::Stop, TEAR_DOWN_TIMEOUT).await;
        if let Some(running) = self.running.take() {
            let by = Instant::now() + TEAR_DOWN_TIMEOUT;
            join!(end_supervisors(running.supervisors, by), running.links.close(by));
        }
        // A process that waits for its disk would outlast the sweep.
        self.machines.drain(..).for_each(|machine| machine.tell(Order::Release));
        let left = self.host.sweep().await;
        Machine::remove_all(&self.options.folder);
        if left.is_empty() { Ok(()) } else { Err(ClusterError::LeftBehind(left)) }
    }
}

/// Waits for an answer of the links' supervisor; returns the reason if no answer arrives.
async fn links_answer<T>(
    deadline: Instant,
    answered: oneshot::Receiver<Result<T, String>>,
) -> Result<T, String> {
    match timeout_at(deadline, answered).await {
        Ok(Ok(answer)) => answer,
        Ok(Err(_)) => Err("the supervisor of the links has ended".into()),
        Err(_) => Err("the supervisor of the links did not answer in time".into()),
    }
}

/// Waits until all supervisors have ended and aborts those that have not ended by `by`. The host
/// then removes their processes.
async fn end_supervisors(supervisors: SortedMap<NodeId, SupervisorHandle>, by: Instant) {
    // This drops all request channels, which ends the supervisors in parallel.
    let mut tasks = supervisors.into_values().map(|supervisor| supervisor.task).collect_vec();
    if timeout_at(by, join_all(&mut tasks)).await.is_ok() {
        return;
    }
    tasks.retain(|task| !task.is_finished());
    tasks.iter().for_each(JoinHandle::abort);
    // Wait until the aborted tasks have dropped their processes, because the host sweeps next.
    let _ = timeout(ABORT_TIMEOUT, join_all(tasks)).await;
}

impl<H: Host> Cluster for LiveCluster<H> {
    fn keep_log_lines_with(&mut self, texts: Vec<String>) {
        self.kept_texts = texts;
    }

    fn equip(&mut self, options: MachineOptions) {
        // Only Tribunal's own nodes can keep their unsynced data in memory.
        self.options.lossy = false;
        self.machine_options = Some(options);
    }

    fn define_faults(&mut self, faults: SystemFaults) {
        self.aimed.system = faults;
    }

    fn aim(&mut self, id: FaultId, aim: &FaultAim) {
        self.aimed.aims.insert(id, aim.clone());
    }

    fn set_up<'a>(
        &'a mut self,
        nodes: u16,
        spec: Box<SpecFn>,
        driver_events: DriverEvents,
    ) -> BoxFuture<'a, Result<(), ClusterError>> {
        Box::pin(async move {
            let running = self.start_supervisors(nodes, Arc::from(spec), driver_events).await?;
            self.running = Some(running);
            Ok(())
        })
    }

    fn report_actions(&self, to: &Observations) {
        if to.wants(Action::Prints) {
            self.logs.iter().for_each(|(node, logs)| logs.report_lines(*node, to));
        }
        if to.wants(Action::Syncs) || to.wants(Action::Renames) {
            self.machines.iter().for_each(|machine| machine.report_files(to));
        }
        if to.wants(Action::Sends) {
            self.host.report_sends(to);
        }
    }

    fn set_steps(&mut self, steps: Steps) {
        self.steps = Some(Arc::new(steps));
    }

    fn step_runner(&self) -> Option<StepRunner> {
        Some(StepRunner::new(self.steps.clone()?, self.running.as_ref()?))
    }

    fn sync_disks(&self) {
        self.machines.iter().for_each(|machine| machine.tell(Order::SyncAll));
    }

    fn supports(&self, fault: &Fault) -> Result<(), Unsupported> {
        let nodes = self.running.as_ref().map(|running| running.nodes);
        supported::check_with(fault, nodes, self.options.lossy, self.machine_options.as_ref())?;
        if self.aimed.recipe(fault.id).is_some() { Ok(()) } else { self.host.supports(fault) }
    }

    fn start(&mut self, command: Command) {
        match command {
            Command::Install { fault, by } => self.install(fault, by),
            Command::Heal { id, by } => self.heal(id, by),
            Command::StartNode { node, by } => self.start_node(node, by),
            Command::Observe { by } => self.observe(by),
            Command::Invoke { .. }
            | Command::PrepareClients { .. }
            | Command::Abandon(_)
            | Command::Record(_)
            | Command::WakeAt(_)
            | Command::Finish => {}
        }
    }

    fn endpoint(&self, node: NodeId) -> SocketAddr {
        self.running
            .as_ref()
            .and_then(|running| running.endpoints.get(&node).copied())
            // Nothing listens on port 0, so a client of an unknown node is refused.
            .unwrap_or_else(|| SocketAddr::from((Ipv4Addr::LOCALHOST, 0)))
    }

    fn has_role_source(&self) -> bool {
        let mut all = self.running.iter().flat_map(|running| running.supervisors.values());
        all.any(|it| it.status.lock().unwrap_or_else(PoisonError::into_inner).roles.is_some())
    }

    fn losses(&self) -> BoxFuture<'_, Vec<Loss>> {
        let looks = self.machines.iter().map(|it| it.order(Order::Look)).collect_vec();
        let losses = self.host.losses();
        Box::pin(async {
            for look in looks {
                // It fails only with a loss.
                let _ = look.await;
            }
            losses.await
        })
    }

    fn facts(&self) -> Vec<(String, String)> {
        let mut facts = self.host.facts();
        facts.extend(self.machines.iter().flat_map(|machine| machine.state().facts));
        for (node, logs) in &self.logs {
            facts.extend(logs.cuts().map(|(file, bytes)| {
                let cut = format!("cut: {} MiB of its middle are left out", bytes >> 20);
                (format!("nodes/{node}/{file}"), cut)
            }));
        }
        facts
    }

    fn obstacles(&self) -> Vec<Check> {
        self.host.obstacles().into_iter().chain(unfollowed_calls(&self.machines)).collect_vec()
    }

    fn has_idle_links(&self) -> bool {
        self.host.has_idle_links()
    }

    fn timings(&self) -> Vec<(String, Nanos)> {
        self.host.timings()
    }

    fn heal_all(&mut self) -> BoxFuture<'_, Result<HostState, ClusterError>> {
        Box::pin(async move { Ok(self.release_all().await) })
    }

    fn collect<'a>(&'a mut self, into: &'a Path) -> BoxFuture<'a, Result<(), ClusterError>> {
        let from = self.options.folder.join("nodes");
        let into = into.join("nodes");
        Box::pin(async move {
            tokio::task::spawn_blocking(move || copy_logs(&from, &into)).await.unwrap_or(Ok(()))
        })
    }

    fn tear_down(&mut self) -> BoxFuture<'_, Result<(), ClusterError>> {
        Box::pin(self.end())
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
