//! Starts the nodes of a system stage by stage, with its steps between them.

mod after_run;
mod healed;
mod start_order;
mod test_runner;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt};
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;
use tribunal_history::{NodeId, NodeState};

use super::machine::{Machine, Order};
use super::node_request::{NodeOutcome, NodeRequest, RequestKind};
use super::node_supervisor::NodeStatus;
use super::running::Running;
use crate::commands::{CommandRunner, Moment, NodeCommand, Step, Steps};
use crate::{BoxFuture, Cause, DriverEvent, DriverEvents};
pub use after_run::StepResult;
use start_order::Progress;
pub use test_runner::TestRunner;

/// Runs the steps of a cluster that is set up. Dropping it ends them.
pub struct StepRunner {
    cluster: Arc<SteppedCluster>,
    /// Runtime of the cluster's tasks.
    runtime: Handle,
    tasks: JoinSet<()>,
    /// Channel whose end stops the commands of the load.
    lifetime: watch::Sender<()>,
}

struct SteppedCluster {
    steps: Arc<Steps>,
    nodes: Vec<Node>,
    /// Empty unless the nodes have clocks or disks of their own.
    machines: Vec<Arc<Machine>>,
    driver_events: DriverEvents,
}

struct Node {
    /// Weak, because a supervisor ends with its last sender.
    requests: mpsc::WeakUnboundedSender<NodeRequest>,
    status: Arc<Mutex<NodeStatus>>,
    commands: Arc<CommandRunner>,
}

/// Events of the nodes that are ready, or the event that ends the set-up.
type Started = Result<Vec<DriverEvent>, DriverEvent>;

impl StepRunner {
    pub(super) fn new(
        steps: Arc<Steps>,
        running: &Running,
        machines: Vec<Arc<Machine>>,
    ) -> StepRunner {
        let nodes = running.supervisors.values().map(|it| Node {
            requests: it.requests.downgrade(),
            status: Arc::clone(&it.status),
            commands: Arc::clone(&it.commands),
        });
        let (nodes, driver_events) = (nodes.collect::<Vec<_>>(), running.driver_events.clone());
        let cluster = Arc::new(SteppedCluster { steps, nodes, machines, driver_events });
        StepRunner {
            cluster,
            runtime: Handle::current(),
            tasks: JoinSet::new(),
            lifetime: watch::Sender::new(()),
        }
    }

    /// Upper bound for the time of [`StepRunner::start`]. Each part has its own limit.
    pub fn start_limit(&self) -> Duration {
        let Steps { stages, start_timeout, .. } = &*self.cluster.steps;
        // A node has that time once for its files, and once to get ready.
        self.cluster.time_of_steps()
            + self.cluster.time_of_tests_before()
            + *start_timeout * 2 * stages.len() as u32
    }

    /// Does [`crate::Command::StartNode`] for these nodes. They count as running after the last
    /// step, so that the clients wait for it.
    pub fn start(&mut self, nodes: Vec<NodeId>) {
        let (cluster, _entered) = (Arc::clone(&self.cluster), self.runtime.enter());
        self.tasks.spawn(async move {
            let count = cluster.steps.stages.len();
            let progress = watch::Sender::new(vec![Progress::Waiting; count]);
            let stages = (0..count).map(|index| cluster.run_stage(index, &nodes, &progress));
            let started = async {
                let shared = cluster.nodes[0].commands.share(&cluster.steps.shared_files);
                shared.map_err(|text| failure(NodeId(1), NodeState::Down, text))?;
                let events = all(stages.collect()).await?;
                cluster.run_tests_before().await.map(|()| events)
            };
            for event in started.await.unwrap_or_else(|failure| vec![failure]) {
                let _ = cluster.driver_events.send(event);
            }
        });
    }
}

/// Waits for all parts, or for the first that fails.
async fn all(mut parts: FuturesUnordered<BoxFuture<'_, Started>>) -> Started {
    let mut events = Vec::new();
    while let Some(part) = parts.next().await {
        events.extend(part?);
    }
    Ok(events)
}

fn failure(node: NodeId, state: NodeState, detail: String) -> DriverEvent {
    DriverEvent::Node { node, state, cause: Cause::Harness, detail }
}

impl SteppedCluster {
    fn command_of(&self, step: &Step) -> (&CommandRunner, NodeCommand) {
        let runner = &self.nodes[step.node.slot()].commands;
        (runner, runner.fill(&step.command))
    }

    fn time_of_steps(&self) -> Duration {
        self.steps.steps.iter().map(|step| self.command_of(step).1.within).sum()
    }

    fn run_stage<'a>(
        &'a self,
        index: usize,
        starting: &'a [NodeId],
        progress: &'a watch::Sender<Vec<Progress>>,
    ) -> BoxFuture<'a, Started> {
        Box::pin(async move {
            let stage = &self.steps.stages[index];
            self.await_turn(stage, progress).await;
            progress.send_modify(|all| all[index] = Progress::Begun);
            let nodes = stage.nodes.iter().filter(|node| starting.contains(node));
            let events =
                all(nodes.map(|node| self.start_node(*node, stage.retries)).collect()).await?;
            for step in self.steps.at(Moment::Ready(index)) {
                let done = self.run_durably(step).await;
                done.map_err(|text| failure(step.node, NodeState::Running, text))?;
            }
            progress.send_modify(|all| all[index] = Progress::Complete);
            Ok(events)
        })
    }

    /// Runs a step at a running node, and makes its files durable. The disk cannot tell them from
    /// the server's, so it is synced only if it changes meanwhile.
    async fn run_durably(&self, step: &Step) -> Result<(), String> {
        let (runner, command) = self.command_of(step);
        let machine = self.machines.get(step.node.slot()).filter(|_| command.outside.is_none());
        let Some(machine) = machine else { return runner.run(command).await.success().map(drop) };
        machine.ask(Order::Look).await;
        let before = machine.state().disk_changes;
        runner.run(command).await.success()?;
        machine.ask(Order::Look).await;
        if machine.state().disk_changes != before {
            machine.order(Order::SyncAll).await?;
        }
        Ok(())
    }

    fn start_node(&self, node: NodeId, retries: bool) -> BoxFuture<'_, Started> {
        Box::pin(async move {
            let limit = self.steps.start_timeout;
            let mut part = self.ask(node, RequestKind::Prepare, limit + self.time_of_steps()).await;
            if part.injection.is_installed() {
                part = self.first_start(node, retries, limit).await;
            }
            let Some((state, cause, detail)) = part.change else {
                return Err(failure(node, NodeState::Down, part.injection.text().into()));
            };
            let event = DriverEvent::Node { node, state, cause, detail };
            if state == NodeState::Running { Ok(vec![event]) } else { Err(event) }
        })
    }

    async fn ask(&self, node: NodeId, kind: RequestKind, within: Duration) -> NodeOutcome {
        let (answer, answered) = oneshot::channel();
        let request = NodeRequest { kind, by: Instant::now() + within, answer };
        let _ = self.nodes[node.slot()].requests.upgrade().map(move |it| it.send(request).is_ok());
        answered.await.unwrap_or_else(|_| NodeOutcome::unsure("its supervisor has ended"))
    }
}
