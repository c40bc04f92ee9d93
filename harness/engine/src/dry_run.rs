//! Dry run: executes a plan on a perfect system in virtual time, for `--dry-run` and to test the
//! interpreter.
//!
//! Everything succeeds after a fixed time: nodes start, faults are installed and healed, and an
//! in-process object executes every operation. There is no simulated network, so nothing can fail.

mod group;

use std::collections::BTreeMap;

use tribunal_cluster::{Cause, Command, DriverEvent, Entry, Interpreter};
use tribunal_history::{
    FaultId, FaultRecord, Injection, Nanos, NodeId, NodeRole, NodeState, Object, Operation, Record,
    Role, Roles, TestFile,
};
use tribunal_systems::{Adapter, MemoryAdapter};

use crate::run::{Run, RunOptions, RunSummary};
use group::Group;

/// Duration of an operation.
const OPERATION_TIME: Nanos = Nanos::from_millis(2);
/// Duration of starting a node, and of installing or healing a fault.
const ACTION_TIME: Nanos = Nanos::from_millis(50);

/// Result of a dry run.
#[derive(Debug)]
pub struct DryRun {
    /// Record of the run.
    pub record: Record,
    /// Summary of the run: counts, gates and phases.
    pub summary: RunSummary,
    /// Number of driver events that the run handled.
    pub steps: u64,
}

/// As [`dry_run`](crate::dry_run()), with the inputs that a plan has no place for.
pub fn dry_run_with(options: RunOptions, test: &TestFile, events: usize) -> DryRun {
    let nodes = options.plan.nodes;
    let system = MemoryAdapter::new(options.object);
    let mut driver = DryRunDriver {
        group: (options.object == Object::Log).then(Group::default),
        run: Run::with_test(options, test),
        nodes,
        pending: BTreeMap::new(),
        next: 0,
        wake: Some(Nanos::ZERO),
        finished: false,
        record: Record::default(),
        faults: BTreeMap::new(),
        system,
    };
    let mut steps = 0;
    while !driver.finished && driver.record.history.len() < events && driver.step() {
        steps += 1;
    }
    driver.record.faults = driver.faults.into_values().collect();
    DryRun { record: driver.record, summary: driver.run.summary(), steps }
}

/// Driver of the dry run, with the run and the state of the perfect system.
struct DryRunDriver {
    run: Run,
    nodes: u16,
    /// Events to come, by time and then by order of insertion.
    pending: BTreeMap<(Nanos, u64), DriverEvent>,
    next: u64,
    wake: Option<Nanos>,
    finished: bool,
    record: Record,
    faults: BTreeMap<FaultId, FaultRecord>,
    system: MemoryAdapter,
    /// `None` unless the object is a log.
    group: Option<Group>,
}

impl DryRunDriver {
    /// Passes the next event to the run; returns false if there is none.
    fn step(&mut self) -> bool {
        let due = self.pending.first_key_value().map(|((time, _), _)| *time);
        let (now, event) = match (due, self.wake) {
            (Some(due), wake) if wake.is_none_or(|wake| due <= wake) => {
                let ((now, _), event) =
                    self.pending.pop_first().expect("invariant: a first key was just seen");
                (now, event)
            }
            (_, Some(wake)) => {
                self.wake = None;
                (wake, DriverEvent::Woke)
            }
            (_, None) => return false,
        };
        let mut commands = Vec::new();
        self.run.handle(now, event, &mut commands);
        for command in commands {
            self.execute(now, command);
        }
        true
    }

    fn schedule(&mut self, at: Nanos, event: DriverEvent) {
        self.pending.insert((at, self.next), event);
        self.next += 1;
    }

    fn execute(&mut self, now: Nanos, command: Command) {
        match command {
            Command::Invoke { id, process, operation, .. } => {
                let perform = |operation: &Operation| self.system.invoke(process, operation);
                let outcome = match &mut self.group {
                    Some(group) => group.invoke(&operation, &perform),
                    None => perform(&operation),
                };
                self.schedule(now + OPERATION_TIME, DriverEvent::Completed { id, outcome });
            }
            Command::Abandon(_) => {}
            Command::Install { fault, .. } => {
                let injection = Injection::Installed("dry run".into());
                let event = DriverEvent::Fault {
                    id: fault.id,
                    injection,
                    readings: Vec::new(),
                    effective: None,
                };
                self.schedule(now + ACTION_TIME, event);
            }
            Command::Heal { id, .. } => {
                let injection = Injection::Installed("dry run".into());
                self.schedule(
                    now + ACTION_TIME,
                    DriverEvent::Healed { id, injection, effective: Some(true) },
                );
            }
            Command::StartNode { node, .. } => {
                let state = NodeState::Running;
                let event =
                    DriverEvent::Node { node, state, cause: Cause::Asked, detail: String::new() };
                self.schedule(now + ACTION_TIME, event);
            }
            Command::PrepareClients { .. } => {
                self.schedule(now + ACTION_TIME, DriverEvent::ClientsReady(Ok(())));
            }
            Command::Observe { .. } => {
                self.schedule(now + OPERATION_TIME, DriverEvent::Roles(self.roles()))
            }
            Command::Record(entry) => self.record_entry(entry),
            Command::WakeAt(time) => self.wake = Some(time),
            Command::Finish => self.finished = true,
        }
    }

    /// Roles of the nodes: the first one is always the leader.
    fn roles(&self) -> Roles {
        let role = |node: NodeId| NodeRole {
            node,
            role: Some(if node.0 == 1 { Role::Leader } else { Role::Follower }),
            term: 1,
            up: true,
        };
        Roles { nodes: NodeId::all(self.nodes).map(role).collect() }
    }

    fn record_entry(&mut self, entry: Entry) {
        let history = &mut self.record.history;
        match entry {
            Entry::Invoke { time, process, node, operation } => {
                history
                    .invoke(time, process, Some(node), &operation)
                    .expect("invariant: a run keeps its processes in order");
            }
            Entry::Complete { time, process, outcome } => {
                history
                    .complete(time, process, &outcome)
                    .expect("invariant: a run completes what it invoked");
            }
            Entry::Fault(fault) => {
                self.faults.insert(fault.planned.id, *fault);
            }
            Entry::Node(event) => self.record.node_events.push(event),
        }
    }
}
