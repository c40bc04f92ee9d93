//! Turns commands into requests to the supervisors, and their answers into events.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use tokio::join;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout, timeout_at};
use tribunal_history::{Fault, FaultId, FaultKind, Injection, Nanos, NodeId, NodeState};

use super::LiveOptions;
use super::aimed_faults::AimedFaults;
use super::host::{Host, NodePlacement};
use super::link_supervisor::{LinkSupervisor, links_answer};
use super::logs::Logs;
use super::machine::{Machine, MachineOptions, Order};
use super::node_request::{NodeOutcome, RequestKind, merge};
use super::node_supervisor::{NodeStatus, NodeSupervisor, NodeSupervisorOptions};
use super::running::{Pending, Running, SupervisorHandle, WIPE, collect, forget};
use super::{observe, supported};
use crate::assertions::Assertions;
use crate::commands::Steps;
use crate::{
    ActiveFaults, Cause, ClusterError, DriverEvent, DriverEvents, HostState, SpecFn, Unsupported,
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

/// State of a [`super::LiveCluster`] without its host, so that this code is compiled only once.
pub(super) struct Dispatcher {
    pub(super) options: LiveOptions,
    active_faults: Arc<Mutex<ActiveFaults>>,
    pub(super) aimed: AimedFaults,
    pub(super) running: Option<Running>,
    pub(super) steps: Option<Arc<Steps>>,
    pub(super) assertions: Option<Assertions>,
    /// Texts whose lines stay in a log that is cut.
    pub(super) kept_texts: Vec<String>,
    pub(super) logs: Vec<(NodeId, Logs)>,
    pub(super) machine_options: Option<MachineOptions>,
    /// Machine of each node, in order; empty without `machine_options`.
    pub(super) machines: Vec<Arc<Machine>>,
}

impl Dispatcher {
    pub(super) fn new(options: LiveOptions) -> Dispatcher {
        let active_faults = Arc::new(Mutex::new(ActiveFaults::new()));
        Dispatcher {
            options,
            aimed: AimedFaults::new(&active_faults),
            active_faults,
            running: None,
            steps: None,
            assertions: None,
            kept_texts: Vec::new(),
            logs: Vec::new(),
            machine_options: None,
            machines: Vec::new(),
        }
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

    pub(super) async fn start_supervisors(
        &mut self,
        host: &mut dyn Host,
        nodes: u16,
        spec: Arc<SpecFn>,
        driver_events: DriverEvents,
    ) -> Result<Running, ClusterError> {
        if let Some(options) = &self.machine_options
            && !host.equip(options)
        {
            let open = |node| Machine::open(options, &self.options.folder, node).map(Arc::new);
            self.machines = NodeId::all(nodes).map(open).collect::<Result<Vec<_>, _>>()?;
        }
        let setup = host.open(nodes).await?;
        self.machines.extend(host.take_machines().into_iter().map(Arc::new));
        host.report_losses(&driver_events);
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
                is_wiped: false,
            }));
            let options = NodeSupervisorOptions {
                node,
                nodes,
                run_id: self.options.run_id.clone(),
                folder: self.options.folder.clone(),
                place,
                steps: self.steps.clone(),
                assertions: self.assertions.as_ref().map(|it| it.of_node(node)),
                machine: self.machines.get(node.slot()).cloned(),
                silencer: links.silencer(),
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
            let task = tokio::spawn(supervisor.run());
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

    /// The fault as it is in force. Only the nodes of a system's folder can be wiped.
    fn in_force(&self, fault: &Fault) -> Fault {
        let is_wipe = fault.kind == WIPE && !self.aimed.system.processes.is_empty();
        Fault { kind: if is_wipe { FaultKind::Kill } else { fault.kind }, ..fault.clone() }
    }

    pub(super) fn supports(&self, host: &dyn Host, fault: &Fault) -> Result<(), Unsupported> {
        let fault = &self.in_force(fault);
        let nodes = self.running.as_ref().map(|running| running.nodes);
        supported::check_with(fault, nodes, self.options.lossy, self.machine_options.as_ref())?;
        if self.aimed.recipe(fault.id).is_some() { Ok(()) } else { host.supports(fault) }
    }

    pub(super) fn install(&mut self, host: &dyn Host, fault: Fault, by: Nanos) {
        let Some(running) = &self.running else { return };
        let id = fault.id;
        let fits = self.aimed.require_same_ports(&fault, &self.active_faults());
        if let Err(Unsupported(reason)) = self.supports(host, &fault).and(fits) {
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
        let transitions = self.active_faults().install(&self.in_force(&fault));
        if !fault.links.is_empty() {
            let ports = self.aimed.ports(&fault);
            let answered = running.links.install(fault, ports, &transitions, at_latest);
            tokio::spawn(async move {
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
        let supervisors: Vec<_> = running
            .supervisors
            .iter()
            .map(|(node, supervisor)| (*node, supervisor.requests.clone()))
            .collect();
        tokio::spawn(async move {
            let parts = collected.await;
            let effective = parts.iter().all(NodeOutcome::has_no_effect).then_some(false);
            let effective = effective.or((fault.kind == WIPE).then_some(true));
            let (injection, readings) = merge(parts);
            if matches!(injection, Injection::Skipped(_)) {
                forget(id, &active_faults, &supervisors);
            }
            let _ = driver_events.send(DriverEvent::Fault { id, injection, readings, effective });
        });
    }

    pub(super) fn heal(&mut self, id: FaultId, by: Nanos) {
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
            tokio::spawn(async move {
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
        tokio::spawn(async move {
            let parts = collected.await;
            let has_effect = || !parts.iter().all(NodeOutcome::has_no_effect);
            let effective = is_known_now.then(has_effect);
            let (injection, _) = merge(parts);
            let _ = driver_events.send(DriverEvent::Healed { id, injection, effective });
        });
    }

    pub(super) fn forget_wipe(&self, node: NodeId) {
        if let Some(supervisor) = self.running.as_ref().and_then(|it| it.supervisors.get(&node)) {
            // The request cannot fail and takes no time, so nobody waits for its answer.
            drop(supervisor.send(RequestKind::ForgetWipe, Instant::now()));
        }
    }

    pub(super) fn start_node(&self, node: NodeId, by: Nanos) {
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
        tokio::spawn(async move {
            let answer = timeout_at(deadline, answered).await;
            let state = status.lock().unwrap_or_else(PoisonError::into_inner).state;
            let (change, missing) = match answer {
                Ok(Ok(part)) => (part.change, "its supervisor reported no change"),
                Ok(Err(_)) => (None, "its supervisor has ended"),
                // On a busy machine, a supervisor that has waited for the node misses its margin.
                Err(_) if state == NodeState::Starting => {
                    (None, "it was not ready within its time limit")
                }
                Err(_) => (None, "its supervisor did not answer in time"),
            };
            // Without an answer the state of the node is unsure: report a failure of the harness.
            let (state, cause, detail) = change.unwrap_or((state, Cause::Harness, missing.into()));
            let _ = driver_events.send(DriverEvent::Node { node, state, cause, detail });
        });
    }

    pub(super) fn observe(&self, by: Nanos) {
        let Some(running) = &self.running else { return };
        let nodes = running.supervisors.iter().map(|(node, supervisor)| observe::Observed {
            node: *node,
            status: Arc::clone(&supervisor.status),
            faults: Arc::clone(&self.active_faults),
        });
        let nodes: Vec<_> = nodes.collect();
        let (by, driver_events) = (self.before(by, REPORT_MARGIN), running.driver_events.clone());
        tokio::spawn(async move {
            let _ = driver_events.send(DriverEvent::Roles(observe::roles(nodes, by).await));
        });
    }

    pub(super) fn facts(&self, host: &dyn Host) -> Vec<(String, String)> {
        let mut facts = host.facts();
        facts.extend(self.machines.iter().flat_map(|machine| machine.state().facts));
        for (node, logs) in &self.logs {
            facts.extend(logs.cuts().map(|(file, bytes)| {
                let cut = format!("cut: {} MiB of its middle are left out", bytes >> 20);
                (format!("nodes/{node}/{file}"), cut)
            }));
        }
        facts
    }

    /// Sends the same request to every node and waits for all results.
    async fn request_all(&self, kind: RequestKind, at_most: Duration) -> Vec<NodeOutcome> {
        let Some(running) = &self.running else { return Vec::new() };
        let by = Instant::now() + at_most;
        let requests: Vec<_> = running
            .supervisors
            .iter()
            .map(|(node, supervisor)| Pending::Requested(*node, supervisor.send(kind.clone(), by)))
            .collect();
        collect(requests, by + SUPERVISOR_MARGIN).await
    }

    fn set_releasing(&self, is_releasing: bool) {
        if let Some(running) = &self.running {
            running.releasing.send_replace(is_releasing);
        }
    }

    pub(super) async fn release_all(&mut self) -> HostState {
        self.aimed.cancel().await;
        let ids: Vec<FaultId> = self.active_faults().active().map(|fault| fault.id).collect();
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
        let mut left: Vec<String> = parts.into_iter().filter_map(unsure).collect();
        if let Some(cleared) = cleared {
            left.extend(links_answer(by + SUPERVISOR_MARGIN, cleared).await.err());
        }
        left.extend(self.aimed.release(HEAL_TIMEOUT).await);
        if left.is_empty() { HostState::Healed } else { HostState::Left(left) }
    }

    pub(super) async fn end(&mut self, host: &mut dyn Host) -> Result<(), ClusterError> {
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
        let left = host.sweep().await;
        Machine::remove_all(&self.options.folder);
        self.assertions.iter().for_each(Assertions::remove);
        if left.is_empty() { Ok(()) } else { Err(ClusterError::LeftBehind(left)) }
    }
}

/// Waits until all supervisors have ended and aborts those that have not ended by `by`. The host
/// then removes their processes.
async fn end_supervisors(supervisors: BTreeMap<NodeId, SupervisorHandle>, by: Instant) {
    // This drops all request channels, which ends the supervisors in parallel.
    let mut tasks: Vec<_> = supervisors.into_values().map(|supervisor| supervisor.task).collect();
    if timeout_at(by, join_all(&mut tasks)).await.is_ok() {
        return;
    }
    tasks.retain(|task| !task.is_finished());
    tasks.iter().for_each(JoinHandle::abort);
    // Wait until the aborted tasks have dropped their processes, because the host sweeps next.
    let _ = timeout(ABORT_TIMEOUT, join_all(tasks)).await;
}
