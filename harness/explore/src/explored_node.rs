//! Explored node: core, durability gate and disk, and its reaction to an input.

use tribunal_history::{Function, Nanos, NodeId, Note, Object, Operation, Value};
use tribunal_nodes::commit::TransactionId;
use tribunal_nodes::{
    ClientId, Config, DurabilityGate, Effect, Effects, Event, EventContext, Explored,
    ReplicatedLog, Request, RequestBody, TimerId, WriteId, WriteOp, guarded, renumber_writes,
    words_of,
};

use crate::disk::Disk;
use crate::erased::{AnyMessage, AnyNode, Node, message_of};
use crate::setup::Rules;

/// Planted bug: the node acts as if each write were durable at once. This driver implements the
/// bug, not the protocol cores.
const ACK_BEFORE_FSYNC: &str = "wal.ack_before_fsync";

/// Time of an event on the node's clock.
///
/// The explorer does not model time. A node may compare the time since it last heard from its
/// leader, or from a majority, with a timeout; the explorer then tries both results. So it assumes
/// no bound on delays or clock drift.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum EventTime {
    /// No time has passed since the last message.
    Soon,
    /// More than any election timeout has passed since the last message.
    Late,
}

/// Event of a node.
#[derive(Debug)]
pub(crate) enum Input {
    /// A message arrives.
    Message(NodeId, AnyMessage, EventTime),
    /// A timer fires.
    Timer(TimerId, EventTime),
    /// A client command with this number arrives.
    Command(u8),
    /// The oldest unsynced write becomes durable.
    Sync,
    /// The node loses power, keeps this many unsynced records and restarts.
    Crash(usize),
}

/// Output of a node for one event.
#[derive(Debug, Default)]
pub(crate) struct NodeOutput {
    /// Sent messages, in order.
    pub(crate) sends: Vec<(NodeId, AnyMessage)>,
    /// Notes, in order.
    pub(crate) notes: Vec<Note>,
    /// Transactions that were committed (true) or aborted.
    pub(crate) ended: Vec<(TransactionId, bool)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct ExploredNode<C: Explored> {
    core: C,
    disk: Disk<C>,
    gate: DurabilityGate<C>,
    out: Effects<C>,
    /// Active timers, sorted.
    timers: Vec<TimerId>,
}

/// Reading of the node's clock at an event that comes late: more than any election timeout.
pub(crate) fn late_time(config: &Config) -> Nanos {
    config.election_max.times(4)
}

impl<C: Explored> ExploredNode<C> {
    /// Starts a node with this disk.
    ///
    /// # Errors
    /// Reason for refusing to start, or the message of a panic.
    pub(crate) fn start(
        rules: &Rules,
        me: NodeId,
        disk: Disk<C>,
        output: &mut NodeOutput,
    ) -> Result<ExploredNode<C>, String> {
        let core =
            catch_panic(|| (rules.core.of::<C>().recover)(&rules.config, me, disk.recovered()))?;
        let core = core.map_err(|refused| refused.to_string())?;
        let mut node_state = ExploredNode {
            core,
            disk,
            gate: DurabilityGate::new(),
            out: Effects::new(),
            timers: Vec::new(),
        };
        node_state.handle(rules, EventTime::Soon, Event::Started, output)?;
        Ok(node_state)
    }

    /// Applies an event; returns the next state of the node and adds the output to `output`.
    ///
    /// # Errors
    /// Reason for refusing to restart, or the message of a panic.
    pub(crate) fn after(
        &self,
        rules: &Rules,
        me: NodeId,
        input: &Input,
        output: &mut NodeOutput,
    ) -> Result<ExploredNode<C>, String> {
        let mut next = self.clone();
        match input {
            Input::Message(from, message, when) => {
                let message = message.content().downcast_ref::<C::Message>();
                let message = message.expect("invariant: all nodes run one protocol");
                let event = Event::Message { from: *from, message: message.clone() };
                next.handle(rules, *when, event, output)?;
            }
            Input::Timer(timer, when) => {
                next.timers.retain(|set| set != timer);
                next.handle(rules, *when, Event::Timer(*timer), output)?;
            }
            Input::Command(number) => {
                let mut request = numbered_command(rules, *number);
                request.body = C::command(&rules.config, *number).unwrap_or(request.body);
                let event = Event::Request { client: ClientId(1), request };
                next.handle(rules, EventTime::Soon, event, output)?;
            }
            Input::Sync => next.sync(rules, output)?,
            Input::Crash(kept) => {
                let mut disk = next.disk;
                disk.crash(*kept);
                return ExploredNode::start(rules, me, disk, output);
            }
        }
        Ok(next)
    }

    fn sync(&mut self, rules: &Rules, output: &mut NodeOutput) -> Result<(), String> {
        let Some(id) = self.disk.sync() else { return Ok(()) };
        // With the planted bug `wal.ack_before_fsync`, the node already treated the write as
        // durable.
        if acks_before_fsync(rules) { Ok(()) } else { self.durable(rules, id, output) }
    }

    fn durable(
        &mut self,
        rules: &Rules,
        id: WriteId,
        output: &mut NodeOutput,
    ) -> Result<(), String> {
        let mut ready = Vec::new();
        self.gate.durable(id, &mut ready);
        self.execute(ready, output);
        self.handle(rules, EventTime::Soon, Event::Durable(id), output)
    }

    fn handle(
        &mut self,
        rules: &Rules,
        when: EventTime,
        event: Event<C::Message>,
        output: &mut NodeOutput,
    ) -> Result<(), String> {
        let now = match when {
            EventTime::Soon => Nanos::ZERO,
            EventTime::Late => late_time(&rules.config),
        };
        let at = EventContext { monotonic: now, wall: now, entropy: 0 };
        let ExploredNode { core, out, .. } = self;
        catch_panic(|| (rules.core.of::<C>().handle)(core, at, event, out))?;
        output.notes.append(&mut self.out.notes);
        output.ended.append(&mut self.out.ended);
        let mut ready = Vec::new();
        self.gate.admit(self.out.effects.drain(..), &mut ready);
        self.execute(ready, output);
        let last = self.out.last_write();
        if acks_before_fsync(rules) && self.gate.durable_up_to() < last {
            return self.durable(rules, last, output);
        }
        if rules.renumbers {
            let durable = renumber_writes(&mut self.core, &mut self.gate, &mut self.out);
            self.disk.renumber_unsynced(durable);
        }
        Ok(())
    }

    fn execute(&mut self, ready: Vec<Effect<C>>, output: &mut NodeOutput) {
        for effect in ready {
            match effect {
                Effect::Write { id, ops } => self.disk.write(id, ops),
                Effect::Send { to, message, .. } => {
                    output.sends.push((to, message_of::<C>(message)))
                }
                // The explorer does not check replies to clients.
                Effect::Reply { .. } => {}
                // Deadlines are ignored: an active timer can fire at any time.
                Effect::Timer { id, at } => {
                    self.timers.retain(|set| *set != id);
                    if at.is_some() {
                        self.timers.push(id);
                        self.timers.sort();
                    }
                }
            }
        }
    }
}

impl<C: Explored> Node for ExploredNode<C> {
    fn next(
        &self,
        rules: &Rules,
        me: NodeId,
        input: &Input,
        output: &mut NodeOutput,
    ) -> Result<AnyNode, String> {
        Ok(Box::new(self.after(rules, me, input, output)?))
    }

    fn as_log(&self) -> Option<&dyn ReplicatedLog> {
        self.core.as_log()
    }

    fn takes_commands(&self) -> bool {
        self.core.takes_commands()
    }

    fn has_timer(&self, timer: TimerId) -> bool {
        self.timers.contains(&timer)
    }

    fn round(&self) -> u64 {
        self.core.as_log().map_or(0, |log| C::round(log.term()))
    }

    fn unsynced(&self) -> usize {
        self.disk.unsynced()
    }

    fn epoch_on_disk(&self) -> u64 {
        self.disk.epoch()
    }

    fn oldest_write(&self) -> Vec<String> {
        let words = |op: &WriteOp<C::Record>| match op {
            WriteOp::Record(record) => C::written(record),
            WriteOp::Checkpoint { .. } => "a checkpoint".to_owned(),
        };
        self.disk.oldest().unwrap_or_default().iter().map(words).collect()
    }
}

/// Calls a core and converts a panic into an error.
fn catch_panic<T>(act: impl FnOnce() -> T) -> Result<T, String> {
    guarded(act).map_err(|panic| format!("it panicked: {}", words_of(&*panic)))
}

fn acks_before_fsync(rules: &Rules) -> bool {
    rules.config.bugs.has(ACK_BEFORE_FSYNC)
}

/// Command that differs from all others. Its session was never opened, so the state machine refuses
/// the command; the explorer only checks the log.
fn numbered_command(rules: &Rules, number: u8) -> Request {
    let number = u64::from(number);
    let value = Value::from(number as i64);
    let operation = match rules.config.object {
        Object::Consensus => Operation::new(Function::Cas, 1, Value::pair(Value::Nil, value)),
        _ => Operation::new(Function::Put, 1, value),
    };
    Request {
        id: number,
        group: 0,
        body: RequestBody::Command { session: 1, sequence: number, operation },
    }
}

/// Disk of a node that has never run.
pub(crate) fn fresh_disk<C: Explored>(rules: &Rules) -> Disk<C> {
    Disk::with_records(C::first_records(&rules.config))
}
