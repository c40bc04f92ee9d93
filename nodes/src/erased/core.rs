//! Running core of any protocol, with its durability gate.

use std::fmt::Debug;

use serde::Serialize;
use tribunal_history::{Nanos, NodeId, Note};

use super::AnyMessage;
use super::message::SpareBoxes;
use crate::commit::TransactionId;
use crate::store::encode_record;
use crate::{
    ClientId, Core, DurabilityGate, Effect, Effects, Event, EventContext, ReplicatedLog, Response,
    TimerId, WriteId, WriteOp,
};

/// A core whose effects have passed its [`DurabilityGate`].
pub trait AnyCore: Debug + Send {
    /// Passes an event to the core, and appends what need not wait to `output`.
    ///
    /// # Panics
    /// If the event is a message of another protocol.
    fn handle(&mut self, at: EventContext, event: Event<AnyMessage>, output: &mut CoreOutput);

    /// Appends the effects that waited for this write. The caller then passes [`Event::Durable`].
    fn release(&mut self, durable: WriteId, output: &mut CoreOutput);

    /// Last write that the core has asked for.
    fn last_write(&self) -> WriteId;

    /// Last write that was released.
    fn durable_up_to(&self) -> WriteId;

    /// See [`Core::as_log`].
    fn as_log(&self) -> Option<&dyn ReplicatedLog>;
}

/// Record of a core.
pub trait AnyRecord: Debug + Send {
    /// Appends the bytes that a store keeps of the record.
    fn encode(&self, out: &mut Vec<u8>);
}

impl<R: Serialize + Debug + Send> AnyRecord for R {
    fn encode(&self, out: &mut Vec<u8>) {
        encode_record(self, out);
    }
}

/// An [`Effect`] that a driver must execute now.
#[derive(Debug)]
// A tag of its own is faster to read than one in the spare values of a field.
#[repr(u64)]
pub enum ReadyEffect {
    /// See [`Effect::Write`].
    Write(WriteId, Vec<WriteOp<Box<dyn AnyRecord>>>),
    /// See [`Effect::Send`].
    Send(NodeId, AnyMessage),
    /// See [`Effect::Reply`]; the number is that of the request.
    Reply(ClientId, u64, Response),
    /// See [`Effect::Timer`].
    Timer(TimerId, Option<Nanos>),
}

/// Output of a core, which the driver empties.
#[derive(Debug, Default)]
pub struct CoreOutput {
    /// Effects, in order.
    pub effects: Vec<ReadyEffect>,
    /// See [`Effects::notes`].
    pub notes: Vec<Note>,
    /// See [`Effects::ended`].
    pub ended: Vec<(TransactionId, bool)>,
}

pub(super) struct Gated<C: Core> {
    core: C,
    out: Effects<C>,
    gate: DurabilityGate<C>,
    /// Buffer for the effects that the gate releases.
    released: Vec<Effect<C>>,
    boxes: SpareBoxes<C>,
}

impl<C: Core> Gated<C> {
    pub(super) fn new(core: C) -> Gated<C> {
        Gated {
            core,
            out: Effects::new(),
            gate: DurabilityGate::new(),
            released: Vec::new(),
            boxes: SpareBoxes::new(),
        }
    }
}

// Printing the state would compile `Debug` for every part of every protocol.
impl<C: Core> Debug for Gated<C> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(std::any::type_name::<C>())
    }
}

impl<C: Core> AnyCore for Gated<C> {
    fn handle(&mut self, at: EventContext, event: Event<AnyMessage>, output: &mut CoreOutput) {
        let event = event.filter_map(|message| self.boxes.unpack(message));
        let event = event.expect("invariant: all nodes run one protocol");
        self.core.handle(at, event, &mut self.out);
        move_all(&mut self.out.notes, &mut output.notes);
        move_all(&mut self.out.ended, &mut output.ended);
        if self.out.effects.is_empty() {
            return;
        }
        for effect in self.out.effects.drain(..) {
            match self.gate.must_wait(&effect) {
                true => self.gate.hold(effect),
                false => push_ready(effect, &mut self.boxes, &mut output.effects),
            }
        }
    }

    fn release(&mut self, durable: WriteId, output: &mut CoreOutput) {
        self.gate.durable(durable, &mut self.released);
        for effect in self.released.drain(..) {
            push_ready(effect, &mut self.boxes, &mut output.effects);
        }
    }

    fn last_write(&self) -> WriteId {
        self.out.last_write()
    }

    fn durable_up_to(&self) -> WriteId {
        self.gate.durable_up_to()
    }

    fn as_log(&self) -> Option<&dyn ReplicatedLog> {
        self.core.as_log()
    }
}

#[inline(always)]
fn push_ready<C: Core>(effect: Effect<C>, boxes: &mut SpareBoxes<C>, to: &mut Vec<ReadyEffect>) {
    match effect {
        Effect::Write { id, ops } => to.push(ReadyEffect::Write(id, boxed(ops))),
        Effect::Send { to: node, message, .. } => {
            let message = boxes.pack(message);
            push_with(to, || ReadyEffect::Send(node, message));
        }
        Effect::Reply { client, request, response, .. } => {
            to.push(ReadyEffect::Reply(client, request, response));
        }
        Effect::Timer { id, at } => push_with(to, || ReadyEffect::Timer(id, at)),
    }
}

/// Makes the item in its place. `push` copies it from the stack, where the processor first waits
/// for the writes of its fields.
#[inline(always)]
fn push_with<T>(items: &mut Vec<T>, make: impl FnOnce() -> T) {
    items.extend(std::iter::once_with(make));
}

#[inline(never)]
fn boxed<R: AnyRecord + 'static>(ops: Vec<WriteOp<R>>) -> Vec<WriteOp<Box<dyn AnyRecord>>> {
    let record = |record: R| Box::new(record) as Box<dyn AnyRecord>;
    let mut all = Vec::with_capacity(ops.len());
    for op in ops {
        all.push(match op {
            WriteOp::Record(one) => WriteOp::Record(record(one)),
            WriteOp::Checkpoint { snapshot, tail } => {
                WriteOp::Checkpoint { snapshot, tail: tail.into_iter().map(record).collect() }
            }
        });
    }
    all
}

/// Appends the items of `from` to `to`, without a copy if one of them is empty.
#[inline(always)]
fn move_all<T>(from: &mut Vec<T>, to: &mut Vec<T>) {
    match (from.is_empty(), to.is_empty()) {
        (true, _) => {}
        (false, true) => std::mem::swap(from, to),
        (false, false) => to.append(from),
    }
}
