//! Interface between a caller's protocol and the simulator.

use std::fmt;

use tribunal_history::{Nanos, NodeId, Operation, Outcome, Random, Role};
use tribunal_nodes::EventContext;

/// One process of a protocol without I/O. It gets time, randomness, network and disk only from
/// [`Io`], so that a seed always gives the same run. A panic counts as a crash of the node, which
/// is a violation.
pub trait Node: Send + 'static {
    /// Message between nodes. Faults delay, lose, repeat and reorder it; a corrupted one is lost.
    type Message: Clone + fmt::Debug + Send + 'static;

    /// Handles the operation of a client, which never repeats it. The node gives its outcome to
    /// [`Io::reply`], now or later. `id` is drawn from 64 bits for all nodes and their restarts.
    fn request(&mut self, id: u64, operation: Operation, io: &mut Io<Self::Message>);

    /// Handles a message.
    fn receive(&mut self, from: NodeId, message: Self::Message, io: &mut Io<Self::Message>);

    /// Handles the passing of time: called every 10 ms of the node's clock, by default.
    fn tick(&mut self, io: &mut Io<Self::Message>) {
        let _ = io;
    }

    /// Label of a message in diagrams; by default the first word of its `Debug` form.
    fn label(message: &Self::Message) -> String {
        format!("{message:?}").chars().take_while(|it| it.is_alphanumeric()).collect()
    }
}

/// Clocks, randomness, network and disk of one simulated node.
#[derive(Debug)]
pub struct Io<M> {
    pub(super) me: NodeId,
    pub(super) nodes: u16,
    pub(super) at: EventContext,
    pub(super) random: Random,
    pub(super) actions: Vec<Action<M>>,
}

/// Action that a node has asked for.
#[derive(Debug)]
pub(super) enum Action<M> {
    Write(Vec<u8>),
    Send(NodeId, M),
    Reply(u64, Outcome),
    Role(Role, u64),
}

impl<M> Io<M> {
    /// Id of this node; ids count from 1.
    pub const fn me(&self) -> NodeId {
        self.me
    }

    /// Ids of all nodes, including this one.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + use<M> {
        NodeId::all(self.nodes)
    }

    /// Monotonic clock, which begins at 0 with each start. Clock faults change it.
    pub const fn now(&self) -> Nanos {
        self.at.monotonic
    }

    /// Wall clock, since 1970. Clock faults change it.
    pub const fn wall_clock(&self) -> Nanos {
        self.at.wall
    }

    /// Random numbers that follow from the seed.
    pub const fn random(&mut self) -> &mut Random {
        &mut self.random
    }

    /// Appends a record to the disk. Later messages and replies wait until it is synced. The next
    /// start gets all records; a power cut may lose those that were not yet synced.
    pub fn write(&mut self, record: Vec<u8>) {
        self.actions.push(Action::Write(record));
    }

    /// Sends a message, once all earlier records are synced.
    ///
    /// # Panics
    /// If the cluster has no such node.
    #[track_caller]
    pub fn send(&mut self, to: NodeId, message: M) {
        assert!((1..=self.nodes).contains(&to.0), "there is no node {to} to send to");
        self.actions.push(Action::Send(to, message));
    }

    /// Answers a request, once all earlier records are synced. Does nothing unless this process got
    /// the request and has not answered it, so every replica may answer what it applies. A request
    /// without an answer ends as `info`.
    pub fn reply(&mut self, id: u64, outcome: Outcome) {
        self.actions.push(Action::Reply(id, outcome));
    }

    /// Reports the node's role and term, changed or not. Faults on the leader need them, and two
    /// leaders of one term are a violation.
    pub fn role(&mut self, role: Role, term: u64) {
        self.actions.push(Action::Role(role, term));
    }
}
