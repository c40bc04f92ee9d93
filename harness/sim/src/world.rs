//! Event loop: executes the interpreter's commands and the events of nodes, clients and links in
//! virtual time.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use tribunal_cluster::{ActiveFaults, Command, DriverEvent, Entry, Interpreter};
use tribunal_history::{FaultId, FaultRecord, Nanos, NodeId, NodeRole, ProcessId, Record, Roles};
use tribunal_nodes::erased::{AnyMessage, Protocol};
use tribunal_nodes::{Invariants, VecMap};
use tribunal_systems::ClientEffect;

use crate::clock_faults::Strobe;
use crate::conditions::Conditions;
use crate::disk::{Atlas, Limits};
use crate::draw_seeds::DrawSeeds;
use crate::event::SimEvent;
use crate::faults::Healing;
use crate::message_log::MessageLog;
use crate::observations::Wanted;
use crate::queue::Queue;
use crate::reached_marks::ReachedMarks;
use crate::running_node::NodeOutput;
use crate::sim_client::SimClient;
use crate::sim_link::{SimLink, Traffic};
use crate::sim_node::SimNode;
use crate::simulate::{SimOptions, Simulated, Watch};
use crate::trace::Trace;
use crate::violation::Violation;

/// Time between the request for the nodes' roles and the report.
const ROLE_QUERY_TIME: Nanos = Nanos::from_millis(1);

/// Limit of steps at one instant. Beyond the limit, virtual time would probably never advance.
const STEPS_PER_INSTANT_MAX: u64 = 1_000_000;
/// Limit of characters per printed event.
const LINE_CHARS_MAX: usize = 400;

/// State of a simulated run.
pub(crate) struct World<'a> {
    pub(crate) protocol: Protocol,
    pub(crate) options: SimOptions,
    pub(crate) seeds: DrawSeeds,
    pub(crate) now: Nanos,
    pub(crate) queue: Queue<SimEvent<AnyMessage>>,
    pub(crate) nodes: Vec<SimNode>,
    /// Number of nodes that a fault pauses, running or not.
    pub(crate) pauses: usize,
    /// Links between all pairs of endpoints. Endpoint 0 stands for the clients: the index is `from
    /// * (nodes + 1) + to`.
    pub(crate) links: Vec<SimLink<AnyMessage>>,
    pub(crate) clients: Vec<Option<SimClient>>,
    /// Client of each process.
    pub(crate) client_of: VecMap<ProcessId, u32>,
    pub(crate) connections: u64,
    /// Memory for the output of the next event of a node: empty, or `None` during an event.
    pub(crate) output: Option<Box<NodeOutput>>,
    /// Memory for the effects of the next event of a client; empty between events.
    pub(crate) client_effects: Vec<ClientEffect>,
    /// Memory for encoding an answer.
    pub(crate) frame: Vec<u8>,
    pub(crate) active_faults: ActiveFaults,
    /// Traffic of a fault's links before the fault was installed.
    pub(crate) traffic_before: BTreeMap<FaultId, Traffic>,
    /// Heals that wait until nodes are ready.
    pub(crate) healing: BTreeMap<FaultId, Healing>,
    /// State of the clock strobe faults in force.
    pub(crate) strobes: BTreeMap<FaultId, Strobe>,
    /// Clock faults in force under which one of their nodes has started.
    pub(crate) clock_faults_at_start: BTreeSet<FaultId>,
    /// Damage of all disks; decides which further disk faults are permitted.
    pub(crate) atlas: Atlas,
    pub(crate) wanted: Wanted,
    pub(crate) interpreter: &'a mut dyn Interpreter,
    watch: &'a mut dyn Watch,
    driver_events: VecDeque<DriverEvent>,
    commands: Vec<Command>,
    wake: Option<Nanos>,
    is_finished: bool,
    /// Conditions from the options; `options.conditions` contains the conditions in force now.
    base_conditions: Conditions,
    /// True outside the random spans, where delays are constant.
    is_constant: bool,
    record: Record,
    faults: BTreeMap<FaultId, FaultRecord>,
    pub(crate) invariants: Invariants,
    pub(crate) violation: Option<Violation>,
    /// Node that was elected for the highest term, with that term.
    pub(crate) newest_leader: (NodeId, u64),
    /// First lease beside a later leader. The run goes on, to show whether clients notice, and
    /// because a claim that allows this must not hide other violations.
    pub(crate) lease_violation: Option<Violation>,
    pub(crate) marks: ReachedMarks,
    pub(crate) trace: Trace,
    lines: Vec<String>,
    pub(crate) message_log: Option<MessageLog>,
    /// Number of steps at the current instant.
    steps_now: u64,
    pub(crate) events: u64,
    pub(crate) messages: u64,
    pub(crate) message_bytes: u64,
    problem: Option<String>,
}

impl<'a> World<'a> {
    pub(crate) fn new(
        protocol: Protocol,
        options: SimOptions,
        interpreter: &'a mut dyn Interpreter,
        watch: &'a mut dyn Watch,
    ) -> World<'a> {
        let nodes = options.config.nodes.clone();
        let endpoints = nodes.len() + 1;
        let seeds = DrawSeeds::new(options.seed);
        let is_uneven = options.conditions.is_uneven;
        let link = |number: usize| SimLink {
            ends: ((number / endpoints) as u16, (number % endpoints) as u16),
            seeds: seeds.fates(number),
            delay: is_uneven.then(|| seeds.delay(number)),
            ..SimLink::new()
        };
        World {
            protocol,
            seeds,
            now: Nanos::ZERO,
            queue: Queue::new(),
            nodes: nodes.into_iter().map(SimNode::new).collect(),
            pauses: 0,
            links: (0..endpoints * endpoints).map(link).collect(),
            clients: Vec::new(),
            client_of: VecMap::default(),
            connections: 0,
            output: None,
            client_effects: Vec::new(),
            frame: Vec::new(),
            active_faults: ActiveFaults::new(),
            traffic_before: BTreeMap::new(),
            healing: BTreeMap::new(),
            strobes: BTreeMap::new(),
            clock_faults_at_start: BTreeSet::new(),
            atlas: Atlas::new(endpoints as u16 - 1, Limits::WithinClaims),
            wanted: Wanted::by(interpreter),
            interpreter,
            watch,
            driver_events: VecDeque::from([DriverEvent::Woke]),
            commands: Vec::new(),
            wake: None,
            is_finished: false,
            base_conditions: options.conditions,
            is_constant: false,
            record: Record::default(),
            faults: BTreeMap::new(),
            invariants: Invariants::default(),
            violation: None,
            newest_leader: (NodeId(1), 0),
            lease_violation: None,
            marks: ReachedMarks::default(),
            trace: Trace::default(),
            lines: Vec::new(),
            message_log: options.message_log_options.map(MessageLog::new),
            steps_now: 0,
            events: 0,
            messages: 0,
            message_bytes: 0,
            problem: None,
            options,
        }
    }

    /// Runs until the interpreter has finished or a limit is reached.
    pub(crate) fn run(mut self) -> Simulated {
        self.update_conditions();
        loop {
            if !self.driver_events.is_empty() {
                self.handle_reports();
            }
            if self.is_finished || self.problem.is_some() {
                break;
            }
            match (self.queue.next(), self.wake) {
                (Some(at), wake) if wake.is_none_or(|wake| at <= wake) => self.step(),
                (_, Some(wake)) => {
                    self.advance_to(wake);
                    self.wake = None;
                    self.driver_events.push_back(DriverEvent::Woke);
                }
                (_, None) => self.give_up("no events are left, but the run has not ended"),
            }
            if self.now > self.options.limit {
                self.give_up("the run exceeded its limit of virtual time");
            }
        }
        self.record.faults = self.faults.into_values().collect();
        self.record.messages = self.message_log.map(MessageLog::close);
        Simulated {
            record: self.record,
            violation: self.violation.or(self.lease_violation),
            marks: self.marks.into_set(),
            trace: self.trace,
            lines: self.lines,
            events: self.events,
            messages: self.messages,
            message_bytes: self.message_bytes,
            ended: self.now,
            problem: self.problem,
        }
    }

    #[cold]
    fn give_up(&mut self, why: &str) {
        self.problem.get_or_insert_with(|| why.to_owned());
    }

    /// Index of the link between two endpoints; `None` stands for the clients.
    pub(crate) fn link_between(&self, from: Option<NodeId>, to: Option<NodeId>) -> usize {
        let end = |end: Option<NodeId>| end.map_or(0, |node| usize::from(node.0));
        end(from) * (self.nodes.len() + 1) + end(to)
    }

    pub(crate) fn schedule_after(&mut self, wait: Nanos, event: SimEvent<AnyMessage>) {
        self.schedule_at(self.now + wait, event);
    }

    #[inline(always)]
    pub(crate) fn schedule_at(&mut self, time: Nanos, event: SimEvent<AnyMessage>) {
        if !self.queue.push(time.max(self.now), event) {
            self.give_up("the run exceeded the maximum number of events");
        }
    }

    /// Queues an event for the interpreter, which receives it after the current step.
    pub(crate) fn report(&mut self, event: DriverEvent) {
        self.driver_events.push_back(event);
    }

    fn step(&mut self) {
        let Some((at, event)) = self.queue.pop() else { return };
        self.advance_to(at);
        if let Some(slot) = self.paused_slot(&event) {
            return self.keep_for_resume(slot, event);
        }
        self.events += 1;
        self.trace.event(self.events, at, &event);
        if self.options.window.is_some_and(|(from, to)| (from..=to).contains(&self.events)) {
            self.print_event(&event);
        }
        match event {
            SimEvent::Arrive { link, epoch, packet } => self.arrive(link as usize, epoch, packet),
            SimEvent::Transmitted { link, epoch } => self.transmitted(link as usize, epoch),
            SimEvent::Timer { slot } => self.fire_timers(usize::from(slot)),
            SimEvent::Synced { slot, incarnation } => self.synced(usize::from(slot), incarnation),
            SimEvent::Ready { slot, incarnation } => self.ready(usize::from(slot), incarnation),
            SimEvent::ClientWake { client } => self.wake_client(client),
            SimEvent::ClientGone { client } => self.forget_client(client),
            SimEvent::Strobe { id } => self.strobe(id),
            SimEvent::Observe => {
                let roles = self.roles();
                self.report(DriverEvent::Roles(roles));
            }
        }
    }

    #[cold]
    fn print_event(&mut self, event: &SimEvent<AnyMessage>) {
        let text: String = format!("{event:?}").chars().take(LINE_CHARS_MAX).collect();
        self.lines.push(format!("{} {} ns {text}", self.events, self.now.0));
    }

    /// Selects the conditions that are in force at the current time.
    fn update_conditions(&mut self) {
        if let Some(spans) = &self.options.random_spans {
            self.is_constant = !spans.iter().any(|span| span.contains(self.now));
            self.options.conditions = if self.is_constant {
                self.base_conditions.without_randomness()
            } else {
                self.base_conditions
            };
        }
    }

    /// Conditions of one link.
    #[inline]
    pub(crate) fn link_conditions(&self, link: usize) -> Conditions {
        let mut conditions = self.options.conditions;
        if let Some(delay) = self.links[link].delay {
            conditions.delay = if self.is_constant { delay.usual() } else { delay };
        }
        conditions
    }

    /// Advances the clock to `at`. Ends the run if too many steps occur at one instant.
    fn advance_to(&mut self, at: Nanos) {
        if at > self.now {
            (self.now, self.steps_now) = (at, 0);
            self.update_conditions();
        }
        self.steps_now += 1;
        if self.steps_now > STEPS_PER_INSTANT_MAX {
            self.give_up(
                "virtual time does not advance: more than 1,000,000 events at one instant",
            );
        }
    }

    /// Passes the queued events to the interpreter and executes its commands.
    fn handle_reports(&mut self) {
        let mut commands = std::mem::take(&mut self.commands);
        while let Some(event) = self.driver_events.pop_front() {
            self.interpreter.handle(self.now, event, &mut commands);
            for command in commands.drain(..) {
                self.execute(command);
            }
        }
        self.commands = commands;
    }

    fn execute(&mut self, command: Command) {
        match command {
            Command::Invoke { id, process, node, operation, by } => {
                self.invoke(id, (process, node), operation, by);
            }
            Command::Abandon(id) => self.abandon(id),
            Command::Install { fault, .. } => self.install(&fault),
            Command::Heal { id, .. } => self.heal(id),
            Command::StartNode { node, .. } => self.start(node.slot()),
            // Simulated clients need no preparation.
            Command::PrepareClients { .. } => self.report(DriverEvent::ClientsReady(Ok(()))),
            Command::Observe { .. } => self.schedule_after(ROLE_QUERY_TIME, SimEvent::Observe),
            Command::Record(entry) => self.record_entry(entry),
            Command::WakeAt(time) => self.wake = Some(time),
            Command::Finish => self.is_finished = true,
        }
    }

    fn record_entry(&mut self, entry: Entry) {
        self.watch.note(&entry);
        let history = &mut self.record.history;
        let added = match entry {
            Entry::Invoke { time, process, node, operation } => {
                history.invoke(time, process, Some(node), &operation)
            }
            Entry::Complete { time, process, outcome } => history.complete(time, process, &outcome),
            Entry::Fault(fault) => {
                self.trace.mix_all(&fault);
                self.faults.insert(fault.planned.id, *fault);
                return;
            }
            Entry::Node(event) => return self.record.node_events.push(event),
        };
        match added {
            Ok(position) => {
                self.trace.mix(u64::from(position));
                self.driver_events.extend(self.watch.look(self.now, history));
            }
            Err(error) => self.give_up(&format!("the history refused an event: {error}")),
        }
    }

    fn roles(&self) -> Roles {
        let role = |sim_node: &SimNode| NodeRole {
            node: sim_node.node,
            role: sim_node.role.filter(|_| sim_node.running.is_some() && !sim_node.is_paused()),
            term: sim_node.term,
            up: sim_node.running.is_some() && !sim_node.is_paused(),
        };
        Roles { nodes: self.nodes.iter().map(role).collect() }
    }
}
