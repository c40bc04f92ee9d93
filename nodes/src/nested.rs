//! A core inside another core, which uses it as a replicated log.

use crate::{
    ClientId, Core, Effect, Effects, Event, EventContext, Request, RequestBody, Response, TimerId,
    WriteOp,
};

/// Connection under which the outer core sends its own requests. No driver gives out this id.
const OUTER: ClientId = ClientId(u64::MAX);

/// Conversion of an inner core's effects into those of the outer one.
pub(crate) struct Nesting<Inner: Core, Outer: Core> {
    pub(crate) message: fn(Inner::Message) -> Outer::Message,
    pub(crate) record: fn(Inner::Record) -> Outer::Record,
    /// Number that is added to the ids of the inner core's timers.
    pub(crate) first_timer: u8,
    /// Record of the outer core that a checkpoint of the inner one must keep.
    pub(crate) kept: Option<Outer::Record>,
}

/// Request of the outer core to the inner one. The answer has the same `id`.
pub(crate) fn own_request<M>(id: u64, group: u16, body: RequestBody) -> Event<M> {
    Event::Request { client: OUTER, request: Request { id, group, body } }
}

impl<Inner: Core, Outer: Core> Nesting<Inner, Outer> {
    /// Passes an event to the inner core. Returns its answers to requests of the outer core. A log
    /// answers only from committed entries, so these answers wait for no write.
    pub(crate) fn handle(
        &self,
        inner: &mut Inner,
        (at, event): (EventContext, Event<Inner::Message>),
        out: &mut Effects<Outer>,
    ) -> Vec<(u64, Response)> {
        // Both cores number their writes together, so `Event::Durable` needs no conversion.
        let mut own = Effects::after(out.last_write());
        inner.handle(at, event, &mut own);
        out.notes.append(&mut own.notes);
        let mut answers = Vec::new();
        for effect in own.effects {
            match effect {
                Effect::Write { ops, .. } => {
                    out.write(ops.into_iter().map(|op| self.operation(op)).collect::<Vec<_>>());
                }
                Effect::Send { to, message, after } => {
                    out.send_after(to, (self.message)(message), after);
                }
                Effect::Reply { client: OUTER, request, response, .. } => {
                    answers.push((request, response));
                }
                Effect::Reply { client, request, response, after } => {
                    out.reply_after(client, request, response, after);
                }
                Effect::Timer { id, at } => {
                    out.effects.push(Effect::Timer { id: TimerId(self.first_timer + id.0), at });
                }
            }
        }
        answers
    }

    fn operation(&self, op: WriteOp<Inner::Record>) -> WriteOp<Outer::Record> {
        match op {
            WriteOp::Record(record) => WriteOp::Record((self.record)(record)),
            WriteOp::Checkpoint { snapshot, tail } => {
                let tail: Vec<_> =
                    tail.into_iter().map(self.record).chain(self.kept.clone()).collect();
                WriteOp::Checkpoint { snapshot, tail }
            }
        }
    }
}
