use std::collections::BTreeMap;
use std::sync::mpsc as std_mpsc;
use std::time::Instant;

use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{mpsc, oneshot};
use tokio::time::sleep_until;
use tribunal_history::admin::{Ask, Reply};
use tribunal_history::{Nanos, NodeId, Random, Role};

use crate::erased::{AnyCore, AnyMessage, CoreOutput, ReadyEffect};
use crate::store::StoreError;
use crate::tls::Right;
use crate::{
    AdminRequest, Answer, ClientId, ClockFault, ClockModel, Event, EventContext, Refusal, Request,
    RequestBody, Response, WriteId,
};

use super::NodeError;
use super::inbox::{AdminInput, Input};
use super::notes::Notes;
use super::peer_out::PeerQueue;
use super::store_thread::{StoreEvent, StoreRequest};
use super::timers::Timers;

/// Driver of a core: passes events to it one at a time and executes its effects, without waiting
/// for an effect to finish.
pub(super) struct Driver {
    core: Box<dyn AnyCore>,
    out: CoreOutput,
    started: Instant,
    clock: ClockModel,
    random: Random,
    /// Whether the node is to leave the cluster's members.
    leaves: bool,
    /// The planted bug `rights.unchecked_forwards`: the node checks rights only while it leads.
    unchecked_forwards: bool,
    timers: Timers,
    notes: Notes,
    peers: BTreeMap<NodeId, PeerQueue<AnyMessage>>,
    clients: BTreeMap<ClientId, mpsc::Sender<Answer>>,
    store: std_mpsc::Sender<StoreRequest>,
}

/// Channels from which a driver receives events.
pub(super) struct Sources {
    pub(super) inbox: mpsc::Receiver<Input>,
    pub(super) admin: mpsc::Receiver<AdminInput>,
    pub(super) store: mpsc::UnboundedReceiver<StoreEvent>,
    /// Stops the node when a message arrives or the sender is dropped.
    pub(super) stop: oneshot::Receiver<()>,
}

/// Clock and random numbers of a driver.
pub(super) struct DriverContext {
    /// Start of the process, which is the true time 0.
    pub(super) started: Instant,
    pub(super) clock: ClockModel,
    pub(super) random: Random,
    /// Whether the node is to leave the cluster's members.
    pub(super) leaves: bool,
    /// The planted bug `rights.unchecked_forwards`: the node checks rights only while it leads.
    pub(super) unchecked_forwards: bool,
}

impl Driver {
    pub(super) fn new(
        core: Box<dyn AnyCore>,
        context: DriverContext,
        peers: BTreeMap<NodeId, PeerQueue<AnyMessage>>,
        store: std_mpsc::Sender<StoreRequest>,
    ) -> Driver {
        Driver {
            core,
            out: CoreOutput::default(),
            started: context.started,
            clock: context.clock,
            random: context.random,
            leaves: context.leaves,
            unchecked_forwards: context.unchecked_forwards,
            timers: Timers::default(),
            notes: Notes::new(),
            peers,
            clients: BTreeMap::new(),
            store,
        }
    }

    /// Runs until the node is stopped or its disk fails.
    pub(super) async fn run(mut self, mut from: Sources) -> Result<(), NodeError> {
        self.step(Event::Started);
        if self.leaves {
            self.step(Event::Admin(AdminRequest::Leave));
        }
        // `biased` polls in this order: rare and important events first, connections last. If the
        // inbox is full, connections wait, and so do their senders.
        loop {
            let wake = self.next_wake();
            tokio::select! {
                biased;
                _ = &mut from.stop => return Ok(()),
                event = from.store.recv() => match event {
                    Some(StoreEvent::Durable(id)) => self.durable(id),
                    Some(StoreEvent::Failed(error)) => return Err(NodeError::DiskFailed(error)),
                    None => return Err(NodeError::DiskFailed(StoreError::Stopped)),
                },
                Some(input) = from.admin.recv() => self.handle_admin(input),
                () = sleep_until(wake.into()) => self.fire_timer(),
                Some(input) = from.inbox.recv() => self.handle_input(input),
            }
        }
    }

    /// True time since the process started.
    fn now(&self) -> Nanos {
        self.started.elapsed().into()
    }

    /// Time at which the next timer fires on the true clock; at most an hour from now.
    fn next_wake(&self) -> Instant {
        let due = self.timers.next().map(|deadline| self.clock.when(deadline));
        let latest = self.now() + Nanos::from_secs(3_600);
        self.started + due.unwrap_or(latest).min(latest).to_duration()
    }

    fn step(&mut self, event: Event<AnyMessage>) {
        let now = self.now();
        let at = EventContext {
            monotonic: self.clock.monotonic(now),
            wall: self.clock.wall(now),
            entropy: self.random.bits(),
        };
        self.core.handle(at, event, &mut self.out);
        // Only the simulator and the explorer see all nodes, and compare these outcomes.
        self.out.ended.clear();
        for note in self.out.notes.drain(..) {
            self.notes.report(note);
        }
        self.execute();
    }

    fn durable(&mut self, id: WriteId) {
        self.core.release(id, &mut self.out);
        self.execute();
        self.step(Event::Durable(id));
    }

    fn fire_timer(&mut self) {
        if let Some(id) = self.timers.take_due(self.clock.monotonic(self.now())) {
            self.step(Event::Timer(id));
        }
    }

    fn execute(&mut self) {
        for effect in std::mem::take(&mut self.out.effects) {
            match effect {
                // Ignore a failed send: the store thread has reported why it ended, and `run` stops
                // when it receives that report.
                ReadyEffect::Write(id, ops) => {
                    drop(self.store.send(StoreRequest::Write { id, ops }))
                }
                ReadyEffect::Send(to, message) => match self.peers.get(&to) {
                    Some(peer) => peer.send(message),
                    None => tracing::debug!(%to, "dropped a message to an unknown peer"),
                },
                ReadyEffect::Reply(client, request, response) => {
                    self.answer(client, Answer { id: request, response });
                }
                ReadyEffect::Timer(id, at) => self.timers.set(id, at),
            }
        }
    }

    /// Sends an answer to a client that is still connected. Disconnects a client that does not read
    /// its answers.
    fn answer(&mut self, client: ClientId, answer: Answer) {
        let Some(answers) = self.clients.get(&client) else { return };
        if let Err(TrySendError::Full(_)) = answers.try_send(answer) {
            tracing::warn!(client = client.0, "dropped a client that reads no answers");
            self.clients.remove(&client);
        }
    }

    fn handle_input(&mut self, input: Input) {
        match input {
            Input::Peer { from, message } => self.step(Event::Message { from, message }),
            Input::ClientOpened { client, answers } => {
                self.clients.insert(client, answers);
            }
            Input::ClientAsks { client, right, request } if self.is_forbidden(right, &request) => {
                let response = Response::Refused(Refusal::Forbidden);
                self.answer(client, Answer { id: request.id, response });
            }
            Input::ClientAsks { client, request, .. } => {
                self.step(Event::Request { client, request });
            }
            Input::ClientClosed { client } => {
                self.clients.remove(&client);
            }
        }
    }

    /// Whether a client with this right may not send the request.
    fn is_forbidden(&self, right: Right, request: &Request) -> bool {
        let checks = !self.unchecked_forwards || self.notes.role().0 == Role::Leader;
        matches!(request.body, RequestBody::Internal(_)) || checks && !right.allows(&request.body)
    }

    fn handle_admin(&mut self, input: AdminInput) {
        match input {
            AdminInput::Opened { notes, all } => self.notes.add_listener(notes, all),
            AdminInput::Ask { ask, reply } => self.handle_ask(ask, reply),
        }
    }

    fn handle_ask(&mut self, ask: Ask, reply: oneshot::Sender<Reply>) {
        let answer = match ask {
            Ask::Hello { .. } => {
                Reply::Refused { reason: "the channel is already open".to_owned() }
            }
            Ask::ClockJump { clock, by_ns } => {
                self.change_clock(Some(ClockFault::Jump { clock, by_ns }))
            }
            Ask::ClockDrift { clock, ppm } => {
                self.change_clock(Some(ClockFault::Drift { clock, ppm }))
            }
            Ask::ClockHeal => self.change_clock(None),
            Ask::ClockRead => self.clock_reply(self.now(), &self.clock),
            Ask::DiskWriteThrough => {
                return self
                    .ask_disk(reply, |count_sender| StoreRequest::WriteThrough { count_sender });
            }
            Ask::DiskUnsynced => {
                return self
                    .ask_disk(reply, |count_sender| StoreRequest::Unsynced { count_sender });
            }
            Ask::Role => {
                let (role, term) = self.notes.role();
                Reply::Role { role, term }
            }
            Ask::Member { joins } => {
                let had_left = self.core.as_log().is_some_and(|log| log.has_left());
                self.step(Event::Admin(AdminRequest::of_membership(joins)));
                Reply::Member { had_left }
            }
            Ask::HandOver => {
                let (role, term) = self.notes.role();
                self.step(Event::Admin(AdminRequest::HandOver));
                Reply::Role { role, term }
            }
        };
        // Ignore an error: the controller may have disconnected.
        let _ = reply.send(answer);
    }

    /// Applies a clock fault, or ends all faults if `fault` is `None`. `run` computes the next
    /// wake-up after every event, so timers follow the changed clock.
    fn change_clock(&mut self, fault: Option<ClockFault>) -> Reply {
        let now = self.now();
        let before = self.clock.clone();
        match fault.map(|fault| self.clock.apply(now, fault)) {
            Some(Err(refused)) => return Reply::Refused { reason: refused.to_string() },
            Some(Ok(())) => {}
            None => self.clock.heal(now),
        }
        tracing::info!(?fault, "clock changed");
        self.clock_reply(now, &before)
    }

    fn clock_reply(&self, now: Nanos, before: &ClockModel) -> Reply {
        let (before, after) = (before.offsets(now), self.clock.offsets(now));
        Reply::Clock {
            wall_before_ns: before.wall_ns,
            wall_after_ns: after.wall_ns,
            monotonic_before_ns: before.monotonic_ns,
            monotonic_after_ns: after.monotonic_ns,
        }
    }

    /// Asks the store's thread, which owns the disk. The thread answers after the writes that it
    /// received before.
    fn ask_disk(
        &self,
        reply: oneshot::Sender<Reply>,
        ask: fn(oneshot::Sender<u64>) -> StoreRequest,
    ) {
        let (count_sender, answered) = oneshot::channel();
        drop(self.store.send(ask(count_sender)));
        tokio::spawn(async move {
            let answer = match answered.await {
                Ok(unsynced) => Reply::Disk { unsynced },
                Err(_) => Reply::Refused { reason: "the store has stopped".to_owned() },
            };
            let _ = reply.send(answer);
        });
    }
}
