//! Phases of a run and the conditions that end them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use tribunal_cluster::Command;
use tribunal_history::{
    ErrorClass, Function, Nanos, NodeId, NodeState, Object, Operation, Outcome, Phase, PhaseSpan,
    Value,
};

use super::Run;
use super::awaited_functions::AwaitedFunctions;
use super::copy_reads::CopyReads;
use super::repair::Repair;
use super::settling::Settling;

/// Time limit for preparing the clients.
const CLIENTS_TIMEOUT: Nanos = Nanos::from_secs(45);
/// Time for healing all faults, in addition to the limit for a single fault.
const HEAL_MARGIN: Nanos = Nanos::from_secs(5);
/// Delay between two probes of a node, and before a failed final read is repeated.
const PROBE_INTERVAL: Nanos = Nanos::from_millis(100);
/// Delay before another attempt if a generator has no operation, or if a node to be probed still
/// executes operations.
const RETRY_DELAY: Nanos = Nanos::from_millis(10);
/// Time without load before final reads that are limited.
const QUIET_TIME: Nanos = Nanos::from_secs(1);

/// Number of final reads that a live run makes within its recovery limit.
const FINAL_READS_IN_LIMIT: usize = 1_000;
/// Time that each further final read adds to that limit.
pub(super) const FINAL_READ_TIME: Nanos = Nanos::from_millis(20);

/// State of clients that must be prepared before the load.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ClientState {
    Unprepared,
    InPreparation,
    Ready,
}

/// Current phase and its progress.
pub(super) struct Phases {
    pub(super) clients: ClientState,
    pub(super) current: Phase,
    pub(super) spans: Vec<PhaseSpan>,
    pub(super) load_began: Option<Nanos>,
    /// End of the heal phase. All faults are then healed, unless the time limit for healing has
    /// passed.
    pub(super) healed_at: Option<Nanos>,
    pub(super) functions: AwaitedFunctions,
    pub(super) repair: Repair,
    /// Whether its steps run a second time, for the changes that followed the first.
    repairs_again: bool,
    pub(super) settling: Settling,
    /// `None` until every key has had one final read.
    pub(super) copies: Option<CopyReads>,
    /// Time of each node's first `ok` after the heal phase. It is cleared when roles have settled.
    pub(super) recovered: BTreeMap<NodeId, Nanos>,
    /// Start of the latest run of each test command that got its answer.
    pub(super) answered_commands: BTreeMap<Function, Nanos>,
    /// Final reads that must still start, including failed ones to repeat.
    pub(super) unread: VecDeque<Operation>,
    /// Final reads in progress.
    pub(super) reading: Vec<Operation>,
    pub(super) keys_read: u64,
    /// For each partition of a log, the nodes that were asked for it, the latest last.
    turns: BTreeMap<Value, Vec<NodeId>>,
    /// Earliest time of the next read in the phases after the heal.
    probe_at: Nanos,
    /// Time of the second round of limited final reads, until that round is scheduled.
    second_reads: Option<Nanos>,
    pub(super) deadline: Nanos,
    /// Time since which the recovery waits only for nodes that have ended for good.
    pub(super) only_ended_since: Option<Nanos>,
    started: bool,
    /// Time for the set-up beyond that for one start.
    for_steps: Nanos,
}

impl Phases {
    /// Phases of a run that has not begun.
    pub(super) fn new(prepare_clients: bool) -> Phases {
        Phases {
            clients: if prepare_clients { ClientState::Unprepared } else { ClientState::Ready },
            current: Phase::SetUp,
            spans: Vec::new(),
            load_began: None,
            healed_at: None,
            functions: AwaitedFunctions::default(),
            repair: Repair::Absent,
            repairs_again: false,
            settling: Settling::Skipped,
            copies: None,
            recovered: BTreeMap::new(),
            answered_commands: BTreeMap::new(),
            unread: VecDeque::new(),
            reading: Vec::new(),
            keys_read: 0,
            turns: BTreeMap::new(),
            probe_at: Nanos::ZERO,
            second_reads: None,
            deadline: Nanos::MAX,
            only_ended_since: None,
            started: false,
            for_steps: Nanos::ZERO,
        }
    }

    fn enter(&mut self, now: Nanos, phase: Phase) {
        self.close(now);
        self.current = phase;
        self.spans.push(PhaseSpan { phase, began: now, ended: None });
    }

    /// Ends the current phase.
    pub(super) fn close(&mut self, now: Nanos) {
        if let Some(span) = self.spans.last_mut() {
            span.ended.get_or_insert(now);
        }
    }

    /// Handles an operation that ended `ok` on this node. If the answer to a final read was
    /// incomplete, `rest` reads the next part.
    pub(super) fn succeeded(
        &mut self,
        now: Nanos,
        node: NodeId,
        operation: &Operation,
        rest: Option<Operation>,
    ) {
        if matches!(self.current, Phase::Recovery | Phase::FinalReads) {
            self.recovered.entry(node).or_insert(now);
            if rest.as_ref() == Some(operation) {
                return self.read_failed(now, operation, operation.clone());
            }
            if self.take_reading(operation) {
                match rest {
                    Some(rest) => self.unread.push_front(rest),
                    None => self.keys_read += 1,
                }
                // The thread is free, so start the next final read at once, unless a failure
                // requires a delay.
                if self.current == Phase::FinalReads && self.probe_at == Nanos::MAX {
                    self.probe_at = now;
                }
            }
        }
    }

    /// Schedules the read `again` after a final read did not end `ok`.
    pub(super) fn read_failed(&mut self, now: Nanos, operation: &Operation, again: Operation) {
        if self.take_reading(operation) {
            self.unread.push_back(again);
            self.probe_at = now + PROBE_INTERVAL;
        }
    }

    fn take_reading(&mut self, operation: &Operation) -> bool {
        match self.reading.iter().position(|reading| reading == operation) {
            Some(position) => {
                self.reading.swap_remove(position);
                true
            }
            None => false,
        }
    }
}

impl Run {
    /// Performs all actions that are due and requests a wake-up for the next one.
    pub(super) fn advance(&mut self, now: Nanos, out: &mut Vec<Command>) {
        self.expire(now, out);
        loop {
            let before = self.phases.current;
            match before {
                Phase::SetUp => self.set_up(now, out),
                Phase::Load => self.load(now, out),
                Phase::Heal => self.heal(now, out),
                Phase::Recovery => self.recover(now, out),
                Phase::FinalReads => self.read_finally(now, out),
            }
            if self.finished {
                return;
            }
            if self.phases.current == before {
                break;
            }
        }
        let mut next = self.next_wake();
        if let Some(live) = self.live.as_mut().filter(|_| self.phases.load_began.is_some()) {
            live.roles.sample(now, out);
            let look_at =
                if self.phases.current == Phase::Load { live.pacer.look_at } else { next };
            next = next.min(look_at).min(live.roles.sample_at.unwrap_or(next));
        }
        // Never request a wake-up in the past: a defect here would otherwise cause an endless loop.
        let soonest = now + Nanos::from_micros(1);
        // Scripted operations and faults start exactly on time.
        let exact = self.next_scripted(now).unwrap_or(Nanos::MAX);
        out.push(Command::WakeAt(next.max(soonest).min(exact)));
    }

    /// Ends operations whose deadline has passed and retires their processes.
    fn expire(&mut self, now: Nanos, out: &mut Vec<Command>) {
        while let Some((id, operation)) = self.threads.take_overdue(now) {
            self.conclude(now, id, &operation, Outcome::Info(ErrorClass::Timeout), out);
        }
    }

    fn set_up(&mut self, now: Nanos, out: &mut Vec<Command>) {
        if !self.phases.started {
            self.phases.started = true;
            self.phases.enter(now, Phase::SetUp);
            self.phases.deadline = now + self.set_up.start_timeout + self.phases.for_steps;
            if self.start_nodes {
                for node in self.starting_nodes() {
                    let by = self.phases.deadline;
                    out.push(Command::StartNode { node, by });
                }
            }
        }
        if self.interrupted {
            return self.finish(now, out);
        }
        let is_ready = |node: &NodeId| self.nodes[node.slot()] == NodeState::Running;
        if self.starting_nodes().iter().all(is_ready) {
            if self.phases.clients != ClientState::Ready {
                return self.prepare_clients(now, out);
            }
            self.phases.enter(now, Phase::Load);
            self.phases.load_began = Some(now);
            self.phases.deadline = now + self.plan.time_limit;
            self.threads.begin(now);
        } else if now >= self.phases.deadline {
            let missing = self.starting_nodes().into_iter().filter(|node| !is_ready(node));
            let missing: Vec<_> = missing.map(|node| node.to_string()).collect();
            let names = missing.join(", ");
            self.was_unready = self.harness_error.is_none();
            self.fail(now, format!("{names} not ready within {}", self.set_up.start_timeout), out);
        }
    }

    fn prepare_clients(&mut self, now: Nanos, out: &mut Vec<Command>) {
        if self.phases.clients == ClientState::Unprepared {
            self.phases.clients = ClientState::InPreparation;
            self.phases.deadline = now + CLIENTS_TIMEOUT;
            out.push(Command::PrepareClients { by: self.phases.deadline });
        } else if now >= self.phases.deadline {
            self.fail(now, format!("the clients are not ready within {CLIENTS_TIMEOUT}"), out);
        }
    }

    /// Allows more time for the set-up. Call it before the first event.
    pub(crate) fn extend_set_up(&mut self, time: Nanos) {
        self.phases.for_steps = time;
    }

    /// Nodes that start in the set-up.
    pub(crate) fn starting_nodes(&self) -> Vec<NodeId> {
        let absent = self.faults.absent_from_start();
        NodeId::all(self.plan.nodes).filter(|node| !absent.contains(node)).collect()
    }

    fn load(&mut self, now: Nanos, out: &mut Vec<Command>) {
        let began = self.phases.load_began.unwrap_or_default();
        self.pace(now, began);
        if now >= self.phases.deadline || self.interrupted || self.enough {
            self.phases.enter(now, Phase::Heal);
            let own = self.live.as_ref().map_or(Nanos::ZERO, |live| live.fitting.own_fault_time);
            self.phases.deadline = now + self.set_up.start_timeout + HEAL_MARGIN + own;
            self.faults.end_of_load(now, out);
            return;
        }
        self.observe_without_answer(now, out);
        let known = (self.roles.roles(), self.node_mapping.as_ref());
        self.faults.begin_due(now, began, known, out);
        self.faults.heal_due(now, out);
        self.invoke_due(now, out);
    }

    /// Starts the operations of the load that are due.
    pub(super) fn invoke_due(&mut self, now: Nanos, out: &mut Vec<Command>) {
        self.generator.advance(now);
        for index in self.threads.due(now) {
            let node = self.threads.all[index as usize].node;
            let operation = match self.threads.is_scripted() {
                true => self.threads.scripted(index),
                false => self.revisit(now, index).or_else(|| self.generator.next(index, node)),
            };
            match operation {
                Some(operation) => {
                    let lag = now - self.threads.all[index as usize].due;
                    if self.phases.current == Phase::Load {
                        self.counts.count_lag(lag);
                    }
                    if let Some(node_mapping) = &self.node_mapping {
                        self.threads.move_to_mapped_node(index, node_mapping);
                    }
                    self.faults.invoked(self.threads.all[index as usize].node, now);
                    self.threads.invoke(now, index, operation, out);
                }
                None if self.threads.is_scripted() => {}
                None => self.threads.all[index as usize].due = now + RETRY_DELAY,
            }
        }
    }

    fn heal(&mut self, now: Nanos, out: &mut Vec<Command>) {
        self.faults.heal_all(now, out);
        if self.awaited_command().is_some() {
            return;
        }
        let overdue = now >= self.phases.deadline;
        if overdue {
            self.faults.give_up_healing(now, out);
        }
        if !overdue && !self.faults.all_done() {
            return;
        }
        if self.threads.is_scripted() {
            self.phases.healed_at = Some(now);
            return self.finish(now, out);
        }
        if !self.is_repaired(now, out) {
            return;
        }
        if !self.phases.repairs_again && self.faults.all_done() && self.await_functions(now, out) {
            return self.phases.repair.note_load();
        }
        if self.phases.repair == Repair::Outdated {
            (self.phases.repair, self.phases.repairs_again) = (Repair::Due, true);
            return;
        }
        self.phases.enter(now, Phase::Recovery);
        self.phases.healed_at = Some(now);
        let quiet = self.live.as_ref().map_or(Nanos::ZERO, |live| live.fitting.quiet_time);
        self.phases.deadline = now + quiet + self.plan.recovery_limit;
        self.phases.unread = self.generator.final_reads().into();
        self.phases.probe_at = now + quiet;
        if self.generator.limits_final_reads() && quiet == Nanos::ZERO {
            let third = Nanos(self.plan.recovery_limit.0 / 3);
            self.phases.probe_at = now + QUIET_TIME.min(third);
            self.phases.second_reads = Some(now + third.times(2));
        }
        self.begin_settling(now);
    }

    /// Reads from the nodes until a read of each node has ended `ok` and, with
    /// [`super::RunOptions::must_agree`], until their answers agree. Stops at the recovery limit.
    fn recover(&mut self, now: Nanos, out: &mut Vec<Command>) {
        if self.awaited_command().is_some() {
            return;
        }
        if self.phases.settling.is_waiting() {
            self.settle(now, out);
            if self.phases.settling.is_waiting() {
                return;
            }
        }
        let mut missing: Vec<NodeId> = self.silent_nodes().collect();
        // Otherwise one silent node would make the first answers of all others final.
        let rereads_early = self.live.is_some() && !self.generator.limits_final_reads();
        if missing.is_empty() && self.generator.limits_final_reads() {
            if let Some(at) = self.phases.second_reads.take()
                && !self.last_answers.are_current()
            {
                self.phases.recovered.clear();
                self.phases.probe_at = at;
                missing = self.silent_nodes().collect::<Vec<_>>();
            }
        } else if (missing.is_empty() || rereads_early) && !self.last_answers.agree() {
            let departed = self.faults.departed();
            missing = self.topology().serving();
            missing.retain(|node| !departed.contains(node));
        }
        if missing.is_empty() && !self.silent_commands().is_empty() {
            missing.extend(self.phases.recovered.keys());
        }
        self.stop_awaiting_ended(now, &missing);
        if missing.is_empty() || now >= self.phases.deadline {
            self.phases.enter(now, Phase::FinalReads);
            // A long run has used tens of thousands of keys.
            if self.live.is_some() && missing.is_empty() {
                let further = self.phases.unread.len().saturating_sub(FINAL_READS_IN_LIMIT);
                self.phases.deadline = self.phases.deadline + FINAL_READ_TIME.times(further as u64);
            } else if self.spares_silent() && !self.phases.recovered.is_empty() {
                self.phases.deadline = now + self.plan.operation_timeout + self.plan.recovery_limit;
            }
            self.phases.probe_at = now;
            return;
        }
        self.probe_nodes(now, missing, out);
    }

    /// Whether the nodes that serve answer the final reads, if others miss the recovery limit.
    /// Copies that may be late need these reads, or their first answers would count as final.
    fn spares_silent(&self) -> bool {
        let awaits_copies = self.generator.awaits_write(&self.probe).is_some();
        self.live.as_ref().is_some_and(|live| live.fitting.spares_silent || awaits_copies)
    }

    /// Reads from each of these nodes, if that is due.
    pub(super) fn probe_nodes(&mut self, now: Nanos, missing: Vec<NodeId>, out: &mut Vec<Command>) {
        if now < self.phases.probe_at {
            return;
        }
        // Wait until the operations of the load on these nodes have ended, then probe the nodes
        // soon.
        let busy = missing.iter().any(|node| !self.threads.idle_on(*node));
        self.phases.probe_at = now + if busy { RETRY_DELAY } else { PROBE_INTERVAL };
        if self.faults.has_test_commands {
            return self.probe_by_command(now, &missing, out);
        }
        for node in missing {
            if self.threads.idle_on(node)
                && let Some(thread) = self.threads.free_on(node)
            {
                let operation = self.next_final_read();
                self.threads.invoke(now, thread, operation, out);
            }
        }
    }

    /// Performs the final read of every key, and repeats reads that do not end `ok`.
    fn read_finally(&mut self, now: Nanos, out: &mut Vec<Command>) {
        if now >= self.phases.deadline || self.have_all_ended() {
            return self.finish(now, out);
        }
        if self.phases.unread.is_empty() && self.phases.reading.is_empty() {
            match self.read_copies(now, out) {
                Some(next) => self.phases.probe_at = next,
                None => self.finish(now, out),
            }
            return;
        }
        if now < self.phases.probe_at {
            return;
        }
        let mut excluded = self.faults.departed();
        excluded.extend(NodeId::all(self.plan.nodes).filter(|node| self.refuses(*node)));
        if self.spares_silent() {
            excluded.extend(self.silent_nodes());
        }
        while let Some(thread) = self.next_reader(&excluded) {
            let operation = self.next_final_read();
            self.threads.invoke(now, thread, operation, out);
        }
        self.phases.probe_at = Nanos::MAX;
    }

    /// Free thread for the next final read. The nodes take turns with each partition of a log,
    /// because a message is lost only if all of them deny it.
    fn next_reader(&mut self, excluded: &BTreeSet<NodeId>) -> Option<u32> {
        let key = self.phases.unread.front()?.key.clone();
        if self.object != Object::Log || !self.has_foreign_nodes() {
            return self.threads.free(excluded);
        }
        let turns = self.phases.turns.entry(key).or_default();
        let free = NodeId::all(self.plan.nodes).filter(|node| !excluded.contains(node));
        let free = free.filter_map(|node| Some((node, self.threads.free_on(node)?)));
        let (node, thread) = free.min_by_key(|(node, _)| turns.iter().position(|it| it == node))?;
        turns.retain(|it| *it != node);
        turns.push(node);
        Some(thread)
    }

    /// Repeats the final read of a set or counter if it began before this add of the load was
    /// acknowledged. Otherwise no read could show that the add was kept.
    pub(super) fn read_again(&mut self, change: &Operation) {
        let is_due = matches!(self.object, Object::Set | Object::Counter)
            && change.function == Function::Add
            && matches!(self.phases.current, Phase::Recovery | Phase::FinalReads);
        if is_due && !self.phases.unread.iter().any(|read| read.key == change.key) {
            let reads = self.generator.final_reads();
            self.phases.unread.extend(reads.into_iter().filter(|read| read.key == change.key));
        }
    }

    /// Next final read; the generator's probe if no final read is left, or roles must settle first.
    fn next_final_read(&mut self) -> Operation {
        if self.phases.settling.is_waiting() {
            return self.probe.clone();
        }
        match self.phases.unread.pop_front() {
            Some(operation) => {
                self.phases.reading.push(operation.clone());
                operation
            }
            None => self.probe.clone(),
        }
    }

    /// Start time of the next scripted operation or fault after `now`; `None` without a script. The
    /// time can be less than a microsecond away.
    fn next_scripted(&self, now: Nanos) -> Option<Nanos> {
        if !self.threads.is_scripted() || self.phases.current != Phase::Load {
            return None;
        }
        let threads = self.threads.next_due();
        let faults = self.faults.next_begin(self.phases.load_began.unwrap_or_default());
        threads.into_iter().chain(faults).filter(|at| *at > now).min()
    }

    fn next_wake(&self) -> Nanos {
        if let Some(deadline) = self.awaited_command() {
            return deadline;
        }
        let phase = match self.phases.current {
            Phase::Heal if self.awaits_repair() => Nanos::MAX,
            Phase::Heal if self.phases.functions.since.is_some() => {
                self.phases.deadline.min(self.threads.next_due().unwrap_or(Nanos::MAX))
            }
            Phase::SetUp | Phase::Heal => self.phases.deadline,
            Phase::Load => {
                let threads = self.threads.next_due().unwrap_or(Nanos::MAX);
                let began = self.phases.load_began.unwrap_or_default();
                let faults = self.faults.next_due(began).unwrap_or(Nanos::MAX);
                self.phases.deadline.min(threads).min(faults)
            }
            Phase::Recovery | Phase::FinalReads => self.phases.deadline.min(self.phases.probe_at),
        };
        phase.min(self.threads.next_deadline().unwrap_or(Nanos::MAX))
    }
}
