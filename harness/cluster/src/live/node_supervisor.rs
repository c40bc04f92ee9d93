//! Supervisor of one node. It owns the node's process and carries out one request at a time.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, timeout_at};
use tribunal_history::{Nanos, NodeId, NodeState};

use super::admin::{Admin, AdminOptions};
use super::full_disk::{self, DISK_IS_FULL};
use super::host::{End, NodePlacement, NodeProcess};
use super::incarnation::{Incarnation, IncarnationEvent};
use super::link_supervisor::Silencer;
use super::machine::Machine;
use super::node_request::{NodeOutcome, NodeRequest, RequestKind};
use crate::assertions::NodeAssertions;
use crate::commands::{CommandRunner, Steps};
use crate::{
    Cause, ClockOffset, Control, DriverEvent, DriverEvents, NodeContext, NodeOutage, NodeSpec,
    RoleSource, SpecFn,
};

mod clock_faults;
mod disk_faults;
mod machine_faults;
mod membership;
mod outages;
mod own_faults;
mod power_cuts;
mod program_faults;
pub(super) mod reboots;
mod requests;
mod slowness;
mod steps;
mod wipes;

use disk_faults::Files;
use machine_faults::MachineFault;
use own_faults::OwnState;
pub(super) use own_faults::OwnStep;
use power_cuts::{Power, cut_is_due};
pub(super) use program_faults::ProgramFault;
use reboots::Boot;
use requests::Requests;
use slowness::{Slowness, turn_is_due};
use steps::Data;

/// Time limit for correcting the clocks of a node that became ready late.
const CLOCK_TIMEOUT: Duration = Duration::from_secs(1);

/// Options of a node's supervisor.
pub(super) struct NodeSupervisorOptions {
    pub(super) node: NodeId,
    pub(super) nodes: u16,
    pub(super) run_id: String,
    /// Folder of the run.
    pub(super) folder: PathBuf,
    pub(super) place: NodePlacement,
    pub(super) steps: Option<Arc<Steps>>,
    pub(super) assertions: Option<NodeAssertions>,
    /// `None` unless the run gives clocks or a disk to an unmodified program.
    pub(super) machine: Option<Arc<Machine>>,
    pub(super) silencer: Silencer,
    pub(super) token: String,
    pub(super) lossy: bool,
    pub(super) all_notes: bool,
    pub(super) spec: Arc<SpecFn>,
    pub(super) driver_events: DriverEvents,
    pub(super) status: Arc<Mutex<NodeStatus>>,
    /// Becomes true at tear-down. The supervisor then stops waiting for a start.
    pub(super) ending: watch::Receiver<bool>,
    /// True while all faults are healed at the end.
    pub(super) releasing: watch::Receiver<bool>,
}

impl NodeSupervisorOptions {
    fn first_context(&self) -> NodeContext {
        NodeContext {
            node: self.node,
            nodes: self.nodes,
            incarnation: 0,
            data: self.place.data.clone(),
            addresses: self.place.addresses.clone(),
            run_id: self.run_id.clone(),
            token: self.token.clone(),
            lossy: self.lossy,
            clock: Vec::new(),
            leaves: false,
            parent: self.place.parent,
        }
    }
}

/// Status of a node, which other tasks can read at any time.
#[derive(Clone)]
pub(super) struct NodeStatus {
    pub(super) state: NodeState,
    pub(super) admin: Option<Admin>,
    /// Role source and client address, if the node has no admin channel.
    pub(super) roles: Option<(RoleSource, SocketAddr)>,
    pub(super) is_wiped: bool,
}

/// Starts, signals and reaps the processes of a node.
pub(super) struct NodeSupervisor {
    options: NodeSupervisorOptions,
    pub(super) commands: Arc<CommandRunner>,
    requests: Requests,
    current: Option<Incarnation>,
    incarnation: u32,
    data: Data,
    outage: NodeOutage,
    /// Clock errors that the active faults cause together.
    clocks: Vec<ClockOffset>,
    /// Whether the node's clocks may differ from `clocks`.
    are_clocks_unsure: bool,
    /// Whether a fault in force removes the node from the cluster's members.
    leaves: bool,
    machine_faults: Vec<MachineFault>,
    power: Power,
    boot: Boot,
    own: OwnState,
    program_faults: Vec<ProgramFault>,
    slowness: Option<Slowness>,
    files: Files,
    /// Time of the current start, if it follows disk errors and no healed fault has struck it.
    sound_start: Option<Instant>,
    /// Whether a healed fault has failed a sync, which may have left old pages in a file.
    had_failed_sync: bool,
}

/// Result of a start.
enum Start {
    Ready(String),
    Ended(Cause, String),
    NotReady(String),
    /// The node is still starting, and the next request must not wait.
    Overtaken(String),
    Failed(String),
}

impl NodeSupervisor {
    pub(super) fn new(
        mut options: NodeSupervisorOptions,
        requests: mpsc::UnboundedReceiver<NodeRequest>,
    ) -> NodeSupervisor {
        options.assertions.iter().for_each(|it| options.place.launcher.set_assertions(it.clone()));
        let commands = CommandRunner::new(&options.place, options.first_context(), &options.folder);
        NodeSupervisor {
            commands: Arc::new(commands.with_assertions(options.assertions.clone())),
            options,
            requests: Requests::new(requests),
            current: None,
            data: Data::Empty,
            incarnation: 0,
            outage: NodeOutage::Free,
            clocks: Vec::new(),
            are_clocks_unsure: false,
            leaves: false,
            machine_faults: Vec::new(),
            power: Power::default(),
            boot: Boot::default(),
            own: OwnState::default(),
            program_faults: Vec::new(),
            slowness: None,
            files: Files::Intact,
            sound_start: None,
            had_failed_sync: false,
        }
    }

    /// Handles requests and events of the node until all request senders are dropped.
    pub(super) async fn run(mut self) {
        loop {
            self.answer_heals();
            tokio::select! {
                request = self.requests.next() => match request {
                    Some(NodeRequest { kind, by, mut answer }) => {
                        // Steps that nobody waits for must not delay the end of a run.
                        let is_optional = matches!(kind, RequestKind::Prepare);
                        let part = tokio::select! {
                            part = self.carry_out(kind, by) => part,
                            () = answer.closed(), if is_optional => continue,
                        };
                        self.answer(answer, part);
                    }
                    None => return self.options.place.launcher.finish().await,
                },
                event = next_event(&mut self.current) => self.handle_event(event).await,
                () = turn_is_due(self.slowness.as_ref()) => self.take_turn().await,
                () = cut_is_due(&mut self.power.aim, self.options.machine.as_deref()) => {
                    self.strike().await;
                }
            }
        }
    }

    async fn carry_out(&mut self, kind: RequestKind, by: Instant) -> NodeOutcome {
        // Other faults must find a slow node running. Its heal reports a failure.
        let _ = self.end_short_stop().await;
        match kind {
            RequestKind::Prepare => {
                let spec = (self.options.spec)(&self.context());
                let done = self.prepare_data(&spec, by).await;
                done.map_or_else(NodeOutcome::unsure, |()| NodeOutcome::done("prepared"))
            }
            RequestKind::Start => self.start_if_down(by).await,
            RequestKind::Stop => self.stop(by).await,
            RequestKind::Outage(to) => self.change_outage(to, by).await,
            RequestKind::ClockFault(kind, wanted) => self.install_clock(kind, wanted, by).await,
            RequestKind::ClockHeal(still) => self.heal_clocks(still, by).await,
            RequestKind::MachineFault(id, kind) => self.install_on_machine((id, kind), by).await,
            RequestKind::MachineHeal(id) => self.heal_on_machine(id, by).await,
            RequestKind::Member(joins) => self.change_membership(joins, by).await,
            RequestKind::HandOver => self.hand_over(by).await,
            RequestKind::ProgramFault(fault) => self.harm_program(fault, by).await,
            RequestKind::ProgramHeal(id) => self.heal_program(id, by).await,
            RequestKind::Own(step) => self.take_own_step(step, by).await,
            RequestKind::Slow(id, speed) => self.slow_down(id, speed).await,
            RequestKind::SlowHeal(id) => self.restore_speed(id).await,
            RequestKind::Wipe => self.kill_and_wipe(by).await,
            RequestKind::ForgetWipe => self.forget_wipe(),
            RequestKind::Release => self.release(by).await,
        }
    }

    /// Handles an event that no request caused.
    async fn handle_event(&mut self, event: IncarnationEvent) {
        match event {
            IncarnationEvent::Ready => {
                let is_planned = !self.machine_faults.is_empty()
                    || self.own.is_awaited
                    || self.requests.is_overtaken;
                self.set_ready();
                let detail = if is_planned { "ready" } else { "ready after the deadline" };
                self.report(NodeState::Running, Cause::Asked, detail);
                if self.are_clocks_unsure {
                    self.heal_clocks(self.clocks.clone(), Instant::now() + CLOCK_TIMEOUT).await;
                }
            }
            IncarnationEvent::Ended(status) => {
                let (cause, detail) = self.end_incarnation(status).await;
                self.report(NodeState::Down, cause, &detail);
            }
        }
    }

    async fn start_if_down(&mut self, by: Instant) -> NodeOutcome {
        let node = self.options.node;
        if self.current.is_some() {
            let part = NodeOutcome::skipped(format!("{node} is already running"));
            return part.with_change(self.state(), Cause::Asked, "it is already running".into());
        }
        match self.start(by).await {
            Start::Ready(text) => {
                NodeOutcome::done(&text).with_change(NodeState::Running, Cause::Asked, text)
            }
            Start::Ended(cause, text) => {
                NodeOutcome::unsure(&text).with_change(NodeState::Down, cause, text)
            }
            Start::Failed(text) => {
                NodeOutcome::unsure(&text).with_change(NodeState::Down, Cause::Harness, text)
            }
            Start::NotReady(text) | Start::Overtaken(text) => {
                NodeOutcome::unsure(&text).with_change(NodeState::Starting, Cause::Unasked, text)
            }
        }
    }

    /// Starts the node's processes, and returns their name without waiting until they are ready.
    async fn spawn(&mut self, by: Instant) -> Result<String, String> {
        let context = self.context();
        self.incarnation += 1;
        self.are_clocks_unsure = false;
        let mut spec = self.spec(&context);
        self.prepare_data(&spec, by).await?;
        if std::mem::replace(&mut self.data, Data::Used) == Data::Prepared {
            spec.files.clear();
        }
        self.options.assertions.iter().for_each(|it| it.give_to_programs(&mut spec));
        self.note_start();
        let process = self.launch(&spec, &context, by).await?;
        let name = process.name();
        self.current = Some(Incarnation::new(process, spec, self.options.machine.clone()));
        self.await_probes();
        self.publish_status();
        Ok(name)
    }

    async fn start(&mut self, by: Instant) -> Start {
        let began = Instant::now();
        let name = match self.spawn(by).await {
            Ok(name) => name,
            Err(reason) => return Start::Failed(reason),
        };
        let may_be_overtaken = self.may_be_overtaken();
        let current = self.current.as_mut().expect("invariant: it was just put there");
        let mut ending = self.options.ending.clone();
        let mut releasing = self.options.releasing.clone();
        let event = tokio::select! {
            event = timeout_at(by, current.next_event()) => event.ok(),
            _ = ending.wait_for(|is_ending| *is_ending) => None,
            () = self.requests.overtake(), if may_be_overtaken => {
                return Start::Overtaken(format!("started as {name}"));
            }
            // The set-up has failed, and this node may wait for one that never starts.
            _ = releasing.wait_for(|it| *it), if self.incarnation == 1 => None,
        };
        let took = Nanos::from(began.elapsed());
        match event {
            Some(IncarnationEvent::Ready) => {
                self.set_ready();
                Start::Ready(format!("started as {name}, ready in {took}"))
            }
            Some(IncarnationEvent::Ended(status)) => {
                let (cause, text) = self.end_incarnation(status).await;
                Start::Ended(cause, text)
            }
            None => {
                let objection = current.objection.as_ref().map(|it| it.borrow().clone());
                let objection = objection.filter(|it| !it.is_empty());
                let lines = objection.unwrap_or_else(|| quoted(&current.process.lines_so_far()));
                let hint = current.hints.not_ready;
                self.publish_status();
                Start::NotReady(format!("{name} was not ready within {took}{hint}{lines}"))
            }
        }
    }

    /// Starts the process. Gives up at `by` or at tear-down; the launcher then ends a process that
    /// starts later.
    async fn launch(
        &mut self,
        spec: &NodeSpec,
        context: &NodeContext,
        by: Instant,
    ) -> Result<Box<dyn NodeProcess>, String> {
        let mut ending = self.options.ending.clone();
        self.end_silence(by).await?;
        let equipment = self.equipment(spec);
        let launcher = &mut self.options.place.launcher;
        let launched = match &equipment {
            Some(equipment) => launcher.launch_equipped(spec, context, equipment),
            None => launcher.launch(spec, context),
        };
        tokio::select! {
            biased;
            launched = timeout_at(by, launched) => match launched {
                Ok(launched) => launched.map_err(|error| error.to_string()),
                Err(_) => Err("its host did not start it in time".into()),
            },
            _ = ending.wait_for(|is_ending| *is_ending) => {
                Err("the tear-down cancelled its start".into())
            }
        }
    }

    fn context(&self) -> NodeContext {
        let (incarnation, clock, leaves) = (self.incarnation, self.clocks.clone(), self.leaves);
        NodeContext { incarnation, clock, leaves, ..self.options.first_context() }
    }

    fn set_ready(&mut self) {
        self.own.set_ready();
        if let Some(current) = &mut self.current {
            let admin = match &current.control {
                Control::AdminChannel(handshake) => Some(Admin::open(AdminOptions {
                    node: self.options.node,
                    address: self.options.place.admin,
                    handshake: handshake.clone(),
                    token: self.options.token.clone(),
                    all_notes: self.options.all_notes,
                    driver_events: self.options.driver_events.clone(),
                })),
                Control::Roles(_) | Control::None => None,
            };
            current.set_ready(admin);
        }
        self.publish_status();
    }

    async fn stop(&mut self, by: Instant) -> NodeOutcome {
        if *self.options.ending.borrow() && self.options.place.launcher.node_stays() {
            self.current = None;
            return NodeOutcome::done(format!("{} stays", self.options.node));
        }
        let Some(current) = &mut self.current else {
            return NodeOutcome::skipped(format!("{} is down already", self.options.node));
        };
        match current.kill(by).await {
            Ok(Some((end, evidence))) => {
                self.end_incarnation(Ok(end)).await;
                NodeOutcome::done(evidence)
            }
            Ok(None) => NodeOutcome::unsure("did not end in time after SIGKILL"),
            Err(error) => NodeOutcome::unsure(format!("cannot be killed: {error}")),
        }
    }

    fn reachable_admin(&self) -> Option<Admin> {
        // If it is unknown whether the process is stopped, use the channel: a stopped process does
        // not answer.
        let current = self.current.as_ref().filter(|current| current.is_stopped != Some(true));
        current.and_then(|current| current.admin().cloned())
    }

    /// Removes the incarnation that has ended. Returns the cause and a description of its end.
    async fn end_incarnation(&mut self, end: io::Result<End>) -> (Cause, String) {
        let Some(mut current) = self.current.take() else {
            return (Cause::Unasked, "it had no process".into());
        };
        self.program_faults.clear();
        let name = current.process.name();
        // If an exit or a signal other than SIGKILL ended the process, it ended by itself before
        // the kill.
        let is_end_requested =
            current.is_end_requested && end.as_ref().is_ok_and(|end| end.is_killed);
        self.options.assertions.iter().filter(|_| is_end_requested).for_each(|it| it.note_kill());
        self.options.assertions.iter().for_each(|it| it.note_end());
        let (mut blames_host, how) = match &end {
            Ok(end) => (current.blames_host(end), end.words.clone()),
            Err(error) => (true, format!("its end cannot be read: {error}")),
        };
        let mut detail = format!("{name} ended with {how}");
        // Also after a kill: the log is complete only when the remaining output has been read.
        let last_lines = current.process.last_lines().await;
        let settled = self.settle_disk().await;
        let is_excused = self.may_stop(current.is_ready()) && !blames_host;
        let unasked = end.as_ref().ok().filter(|_| !is_end_requested && !blames_host);
        let announced = self.own.explain_crash(end.is_ok() && !is_end_requested, is_excused);
        let explained = announced.or_else(|| self.own.explain(unasked?));
        if let Some((_, why)) = &explained {
            detail = format!("{detail} {why}{}", quoted(&last_lines));
        } else if !is_end_requested && is_excused {
            self.note_own_end(&detail, &last_lines);
            let discarded = &self.power.discarded;
            detail =
                format!("{detail} after a fault of its disk{discarded}{}", quoted(&last_lines));
        } else if !is_end_requested {
            let when = if current.is_ready() { "" } else { " before it was ready" };
            let is_full = full_disk::is_full(&self.options.folder, &last_lines);
            blames_host |= is_full;
            let why = if is_full { format!(", and {DISK_IS_FULL}") } else { String::new() };
            let is_clean = end.as_ref().is_ok_and(|end| end.code == Some(0));
            let hint = if is_clean { current.hints.clean_exit } else { "" };
            detail = format!("{detail}{when}{why}{hint}{}", quoted(&last_lines));
        }
        drop(current);
        self.publish_status();
        if let Err(text) = settled {
            return (Cause::Harness, text);
        }
        let cause = match (is_end_requested || is_excused, blames_host) {
            (true, _) => Cause::Asked,
            (false, true) => Cause::Harness,
            (false, false) => Cause::Unasked,
        };
        (explained.map_or(cause, |(cause, _)| cause), detail)
    }

    fn state(&self) -> NodeState {
        match &self.current {
            None => NodeState::Down,
            Some(current) if current.is_stopped == Some(true) => NodeState::Paused,
            Some(current) if current.is_ready() => NodeState::Running,
            Some(_) => NodeState::Starting,
        }
    }

    /// Publishes the current status of the node for other tasks.
    fn publish_status(&self) {
        let admin = self.reachable_admin();
        let roles = self.current.as_ref().and_then(|current| match &current.control {
            Control::Roles(source) => Some((source.clone(), self.options.place.endpoint)),
            Control::AdminChannel(_) | Control::None => None,
        });
        let is_wiped = self.files == Files::Wiped;
        let status = NodeStatus { state: self.state(), admin, roles, is_wiped };
        *self.options.status.lock().unwrap_or_else(PoisonError::into_inner) = status;
    }

    fn report(&self, state: NodeState, cause: Cause, detail: &str) {
        let node = self.options.node;
        // Ignore an error: the receiver is dropped only when the run is over.
        let _ = self.options.driver_events.send(DriverEvent::Node {
            node,
            state,
            cause,
            detail: detail.into(),
        });
    }
}

/// Next event of the incarnation. Never completes if the node is down.
async fn next_event(current: &mut Option<Incarnation>) -> IncarnationEvent {
    match current {
        Some(current) => current.next_event().await,
        None => std::future::pending().await,
    }
}

pub(crate) fn quoted(lines: &str) -> String {
    tribunal_history::ExitText::suffix(lines)
}
