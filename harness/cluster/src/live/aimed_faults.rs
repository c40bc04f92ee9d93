//! Faults of nodes that need their aims: own faults, slow nodes, and faults of one process.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tribunal_history::{Fault, FaultAim, FaultId, FaultKind, Injection, NodeId};

use super::node_request::{NodeOutcome, RequestKind, merge};
use super::node_supervisor::ProgramFault;
use super::own_faults::{Conduct, Failpoint, FaultRecipe, NodeFate, Progress, SystemFaults};
use super::running::{Pending, Running, collect};
use crate::{ActiveFaults, BoxFuture, DriverEvent, NodeOutage};

/// Results of all targets of a fault.
type Parts = BoxFuture<'static, Vec<NodeOutcome>>;

/// Deadlines of a supervisor and of its answer. Own faults have limits of their own.
type Deadlines = (Instant, Instant);

/// Aimed faults of a cluster.
#[derive(Default)]
pub(super) struct AimedFaults {
    pub(super) system: SystemFaults,
    pub(super) aims: BTreeMap<FaultId, FaultAim>,
    /// All faults in force. Aimed ones are there as a kind without effect, for own faults to see.
    active: Arc<Mutex<ActiveFaults>>,
    /// Own faults that have begun, one entry for each target.
    conducts: Vec<Arc<Conduct>>,
    /// Argument of each of these, also of those that have ended.
    arguments: Vec<(FaultId, Arc<OnceLock<String>>)>,
    tasks: JoinSet<()>,
}

// Users may rely on these traits of `LiveCluster`. All shared state is behind locks.
impl std::panic::UnwindSafe for AimedFaults {}
impl std::panic::RefUnwindSafe for AimedFaults {}

impl AimedFaults {
    pub(super) fn new(active: &Arc<Mutex<ActiveFaults>>) -> AimedFaults {
        AimedFaults { active: Arc::clone(active), ..AimedFaults::default() }
    }

    /// Steps of a fault, if it is an own one.
    pub(super) fn recipe(&self, id: FaultId) -> Option<&FaultRecipe> {
        let name = self.aims.get(&id)?.own.as_ref()?;
        self.system.recipes.iter().find(|recipe| recipe.name == *name)
    }

    /// Argument of each fault, unless its targets have chosen different ones.
    pub(super) fn chosen_arguments(&self) -> BTreeMap<FaultId, String> {
        let all = self.arguments.iter().filter_map(|(id, line)| Some((*id, line.get()?.clone())));
        let mut chosen: BTreeMap<_, _> = all.clone().collect();
        for (id, line) in all {
            chosen.retain(|other, kept| *other != id || *kept == line);
        }
        chosen
    }

    fn processes(&self, node: NodeId) -> &[Option<String>] {
        self.system.processes.get(node.slot()).map_or(&[], Vec::as_slice)
    }

    fn speed(&self, id: FaultId) -> Option<u8> {
        self.aims.get(&id)?.speed
    }

    /// Whether the fault is one for this type. A fault of a node's only process is one of the node.
    pub(super) fn covers(&self, fault: &Fault) -> bool {
        let has_process = self.aims.get(&fault.id).is_some_and(|aim| aim.process.is_some());
        self.recipe(fault.id).is_some()
            || self.speed(fault.id).is_some()
            || has_process && fault.nodes.iter().any(|node| self.processes(*node).len() > 1)
    }

    pub(super) fn install(&mut self, running: &Running, fault: Fault, by: Deadlines) {
        let parts = match self.recipe(fault.id).cloned() {
            Some(recipe) => self.start_own(running, &fault, &recipe),
            None => match self.speed(fault.id) {
                Some(speed) => {
                    let kind = RequestKind::Slow(fault.id, speed);
                    Box::pin(collect(running.request_targets(&fault, &kind, by.0), by.1))
                }
                None => self.harm_programs(running, &fault, by),
            },
        };
        let (id, active, driver_events) =
            (fault.id, Arc::clone(&self.active), running.driver_events.clone());
        self.tasks.spawn(async move {
            let (injection, readings) = merge(parts.await);
            if !matches!(injection, Injection::Skipped(_)) {
                let inert = Fault { kind: FaultKind::HandOver, ..fault };
                active.lock().unwrap_or_else(PoisonError::into_inner).install(&inert);
            }
            let effective = injection.is_installed().then_some(true);
            let _ = driver_events.send(DriverEvent::Fault { id, injection, readings, effective });
        });
    }

    fn harm_programs(&self, running: &Running, fault: &Fault, by: Deadlines) -> Parts {
        let name = self.aims.get(&fault.id).and_then(|aim| aim.process.clone()).unwrap_or_default();
        let request = |node: &NodeId| {
            let found = self.processes(*node).iter().position(|it| it.as_ref() == Some(&name));
            let Some(position) = found else {
                return Pending::Known(NodeOutcome::skipped(format!("{node} has no {name}")));
            };
            let (id, name, outage) = (Some(fault.id), name.clone(), NodeOutage::under(fault.kind));
            let kind = RequestKind::ProgramFault(ProgramFault { id, name, position, outage });
            Pending::Requested(*node, running.supervisors[node].send(kind, by.0))
        };
        Box::pin(collect(fault.nodes.iter().map(request).collect::<Vec<_>>(), by.1))
    }

    fn start_own(&mut self, running: &Running, fault: &Fault, recipe: &FaultRecipe) -> Parts {
        self.conducts.retain(|it| it.progress() != Progress::Absent);
        // With a node that has not come back, the next wipe could take the last copy of some data.
        let blocks = |other: &&Arc<Conduct>| {
            ![recipe.fate, other.recipe.fate].contains(&NodeFate::Runs)
                && (other.progress() == Progress::Stuck || fault.nodes.contains(&other.node))
        };
        if let Some(other) = self.conducts.iter().find(blocks) {
            let reason = format!("{} is not back from fault {}", other.node, other.id);
            return Box::pin(async { vec![NodeOutcome::skipped(reason)] });
        }
        for node in &fault.nodes {
            let supervisor = &running.supervisors[node];
            let point = Failpoint::new(self.aims.get(&fault.id).and_then(|it| it.argument.clone()));
            self.arguments.push((fault.id, Arc::clone(&point.line)));
            self.conducts.push(Arc::new(Conduct {
                id: fault.id,
                node: *node,
                recipe: recipe.clone(),
                point,
                progress: Mutex::new(Progress::Unsure),
                commands: Arc::clone(&supervisor.commands),
                requests: supervisor.requests.downgrade(),
                status: Arc::clone(&supervisor.status),
                others: Arc::clone(&self.active),
                driver_events: running.driver_events.clone(),
            }));
        }
        self.on_targets(fault.id, |it| Box::pin(async move { it.start().await }))
    }

    fn on_targets(
        &self,
        id: FaultId,
        act: fn(Arc<Conduct>) -> BoxFuture<'static, NodeOutcome>,
    ) -> Parts {
        Box::pin(join_all(self.conducts.iter().filter(|it| it.id == id).cloned().map(act)))
    }

    /// Heals a fault that is no longer among the active ones.
    pub(super) fn heal(&mut self, running: &Running, fault: &Fault, by: Deadlines) {
        while self.tasks.try_join_next().is_some() {}
        let (id, driver_events) = (fault.id, running.driver_events.clone());
        let kind =
            self.speed(id).map_or(RequestKind::ProgramHeal(id), |_| RequestKind::SlowHeal(id));
        let parts: Parts = match self.recipe(id) {
            Some(_) => self.on_targets(id, |it| Box::pin(async move { it.heal().await })),
            None => Box::pin(collect(running.request_targets(fault, &kind, by.0), by.1)),
        };
        let conducts: Vec<_> = self.conducts.iter().filter(|it| it.id == id).cloned().collect();
        self.tasks.spawn(async move {
            let (injection, _) = merge(parts.await);
            let effective = conducts.iter().filter_map(|it| it.has_fired()).max();
            let _ = driver_events.send(DriverEvent::Healed { id, injection, effective });
        });
    }

    /// Ends all commands and steps.
    pub(super) async fn cancel(&mut self) {
        self.tasks.shutdown().await;
    }

    /// Tries once to heal the own faults in force, because their effects may outlast the nodes.
    /// Returns the failures.
    pub(super) async fn release(&mut self, within: Duration) -> Vec<String> {
        let mut failures = Vec::new();
        for conduct in std::mem::take(&mut self.conducts) {
            failures.extend(conduct.release(within).await);
        }
        failures
    }
}
