//! Runs a caller's [`Node`] as a core of the simulator.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::sync::Arc;

use tribunal_history::{Nanos, NodeId, Note, Role, Seed};
use tribunal_nodes::erased::{AnyCore, AnyMessage, CoreOutput, ReadyEffect};
use tribunal_nodes::{
    ClientId, Event, EventContext, ReplicatedLog, Request, RequestBody, TimerId, WriteId, WriteOp,
};

use super::node::{Action, Io, Node};
use super::node_client::response;

const TICK: TimerId = TimerId(0);

/// Makes a node of the records on its disk.
pub(super) type Start<N> = dyn Fn(Vec<Vec<u8>>, &mut Io<<N as Node>::Message>) -> N + Send + Sync;

/// One process of a node, from its start to its end.
pub(super) struct NodeHost<N: Node> {
    start: Arc<Start<N>>,
    /// Records of the disk, until the node starts.
    records: Vec<Vec<u8>>,
    /// The node is made at its first event, where it has a clock and its panic is caught.
    node: Option<N>,
    me: NodeId,
    nodes: u16,
    tick: Nanos,
    /// Connection and number of each request without an answer.
    requests: BTreeMap<u64, (ClientId, u64)>,
    role: Option<(Role, u64)>,
    written: WriteId,
    durable: WriteId,
    /// Actions that others can see, each with the write that must be durable first.
    waiting: VecDeque<(WriteId, Action<N::Message>)>,
}

impl<N: Node> NodeHost<N> {
    pub(super) fn new(
        start: Arc<Start<N>>,
        records: Vec<Vec<u8>>,
        (me, nodes): (NodeId, u16),
        tick: Nanos,
    ) -> NodeHost<N> {
        NodeHost {
            start,
            records,
            node: None,
            me,
            nodes,
            tick,
            requests: BTreeMap::new(),
            role: None,
            written: WriteId::NONE,
            durable: WriteId::NONE,
            waiting: VecDeque::new(),
        }
    }

    fn perform(&mut self, action: Action<N::Message>, output: &mut CoreOutput) {
        match action {
            Action::Write(record) => {
                self.written.0 += 1;
                output.effects.push(ReadyEffect::Write(
                    self.written,
                    vec![WriteOp::Record(Box::new(record))],
                ));
            }
            Action::Send(to, message) => {
                output.effects.push(ReadyEffect::Send(to, AnyMessage::opaque(message, N::label)));
            }
            Action::Reply(id, outcome) => {
                if let Some((client, number)) = self.requests.remove(&id) {
                    output.effects.push(ReadyEffect::Reply(client, number, response(outcome)));
                }
            }
            Action::Role(role, term) => {
                if self.role.replace((role, term)) != Some((role, term)) {
                    output.notes.push(Note::Role { role, term });
                }
            }
        }
    }
}

impl<N: Node> AnyCore for NodeHost<N> {
    fn handle(&mut self, at: EventContext, event: Event<AnyMessage>, output: &mut CoreOutput) {
        let seed = Seed(at.entropy);
        let (me, nodes) = (self.me, self.nodes);
        let mut io = Io { me, nodes, at, random: seed.random(), actions: Vec::new() };
        let start = || (self.start)(std::mem::take(&mut self.records), &mut io);
        let node = self.node.get_or_insert_with(start);
        if matches!(event, Event::Started | Event::Timer(_)) {
            output.effects.push(ReadyEffect::Timer(TICK, Some(at.monotonic + self.tick)));
        }
        match event {
            Event::Timer(_) => node.tick(&mut io),
            Event::Message { from, message } => {
                let message = message.into_opaque().expect("invariant: all nodes run one protocol");
                node.receive(from, message, &mut io);
            }
            Event::Request { client, request: Request { id: number, body, .. } } => {
                let RequestBody::Command { operation, .. } = body else {
                    unreachable!("invariant: `NodeClient` sends only commands");
                };
                let id = seed.child("request").0;
                self.requests.insert(id, (client, number));
                node.request(id, operation, &mut io);
            }
            Event::Started | Event::Admin(_) | Event::Durable(_) => {}
        }
        for action in io.actions {
            match self.durable == self.written || matches!(action, Action::Write(_)) {
                true => self.perform(action, output),
                false => self.waiting.push_back((self.written, action)),
            }
        }
    }

    fn release(&mut self, durable: WriteId, output: &mut CoreOutput) {
        self.durable = durable;
        while self.waiting.front().is_some_and(|(after, _)| *after <= durable)
            && let Some((_, action)) = self.waiting.pop_front()
        {
            self.perform(action, output);
        }
    }

    fn last_write(&self) -> WriteId {
        self.written
    }

    fn durable_up_to(&self) -> WriteId {
        self.durable
    }

    fn as_log(&self) -> Option<&dyn ReplicatedLog> {
        None
    }
}

impl<N: Node> fmt::Debug for NodeHost<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(std::any::type_name::<N>())
    }
}
