//! Requests of clients: their conversion into transactions, and the answers.

use std::collections::BTreeMap;

use tribunal_history::{Function, Object, Operation, Value};

use super::command::Command;
use super::placement::{RING_SHARD, Ring, SLOTS, SlotId, shard_count, slot_of};
use super::slot::balance;
use super::transaction::{Step, Veto};
use super::{Commit, TransactionId};
use crate::machine::{Access, Input, parse_step, parse_transfer};
use crate::{ClientId, Effects, EventContext, Refusal, Request, Response, WriteId};

/// Session of commands that are never repeated. The explorer uses it.
pub(super) const NO_SESSION: u64 = 0;

/// Client that waits for an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Asker {
    client: ClientId,
    request: u64,
}

/// Request that needs one command and no transaction: a new session, or a change of the ring.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Errand {
    asker: Asker,
    ticks: u32,
}

impl Asker {
    pub(super) fn answer(self, response: Response, out: &mut Effects<Commit>) {
        // Waits for no write: answers rest on replies of shards, which are durable.
        out.reply_after(self.client, self.request, response, WriteId::NONE);
    }
}

impl Commit {
    pub(super) fn on_request(
        &mut self,
        at: EventContext,
        client: ClientId,
        request: Request,
        out: &mut Effects<Commit>,
    ) {
        let asker = Asker { client, request: request.id };
        let accepted =
            Input::from_body(request.body).and_then(|it| self.accept(at, asker, it, out));
        if let Err(refusal) = accepted {
            asker.answer(Response::Refused(refusal), out);
        }
    }

    fn accept(
        &mut self,
        at: EventContext,
        asker: Asker,
        input: Input,
        out: &mut Effects<Commit>,
    ) -> Result<(), Refusal> {
        if self.coordinations.len() + self.errands.len() >= self.config.pending as usize {
            return Err(Refusal::Overloaded);
        }
        let (operation, sequence) = match input {
            Input::OpenSession => {
                let (id, slot) = (self.next_id(), self.home(at, &[]));
                let command = Command::OpenSession { slot, id };
                return self.begin_errand((id, asker), (self.placement.shard(slot), command), out);
            }
            Input::Read(operation) if operation.function == Function::Read => (operation, None),
            Input::Command { session: NO_SESSION, operation, .. } => (operation, None),
            Input::Command { session, sequence, operation } => {
                (operation, Some((session, sequence)))
            }
            Input::Read(_) | Input::Internal(_) => return Err(Refusal::Rejected),
        };
        if let (Function::Add | Function::Remove, Value::Int(number @ 1..)) =
            (operation.function, &operation.value)
        {
            let shard = ((number - 1) % i64::from(shard_count(&self.config))) as u16;
            let (id, joins) = (self.next_id(), operation.function == Function::Add);
            let command = Command::ChangeRing { id, shard, joins };
            return self.begin_errand((id, asker), (RING_SHARD, command), out);
        }
        let mut parts: BTreeMap<SlotId, Vec<Step>> = BTreeMap::new();
        for step in steps_of(&operation).ok_or(Refusal::Rejected)? {
            parts.entry(step.key().map_or(0, slot_of)).or_default().push(step);
        }
        let home = match sequence {
            Some((session, _)) => (session % u64::from(SLOTS)) as SlotId,
            None => self.home(at, &parts.keys().copied().collect::<Vec<_>>()),
        };
        let own = sequence.map(|(session, sequence)| Step::Sequence { session, sequence });
        parts.entry(home).or_default().splice(..0, own);
        if parts.keys().any(|slot| self.silent.contains(&self.placement.shard(*slot))) {
            return Err(Refusal::NoLeader);
        }
        self.coordinate((asker, operation), (home, parts), out);
        Ok(())
    }

    /// Slot of this node's own shard, preferably one of `used`; any slot if the shard has none.
    fn home(&self, at: EventContext, used: &[SlotId]) -> SlotId {
        let first = (at.entropy % u64::from(SLOTS)) as SlotId;
        let mut all = used.iter().copied().chain((first..SLOTS).chain(0..first));
        all.find(|slot| self.stores(self.placement.shard(*slot))).unwrap_or(first)
    }

    fn begin_errand(
        &mut self,
        (id, asker): (TransactionId, Asker),
        (shard, command): (u16, Command),
        out: &mut Effects<Commit>,
    ) -> Result<(), Refusal> {
        if self.silent.contains(&shard) {
            return Err(Refusal::NoLeader);
        }
        self.errands.insert(id, Errand { asker, ticks: 0 });
        self.submit(shard, command, out);
        Ok(())
    }

    /// Answers *unknown* to requests whose command had no reply in time.
    pub(super) fn age_errands(&mut self, out: &mut Effects<Commit>) {
        self.errands.retain(|_, errand| {
            errand.ticks += 1;
            let is_waiting = errand.ticks < self.config.commit.ticks;
            if !is_waiting {
                errand.asker.answer(Response::Unknown, out);
            }
            is_waiting
        });
    }

    pub(super) fn on_session(&mut self, id: TransactionId, session: u64, out: &mut Effects<Self>) {
        if let Some(errand) = self.errands.remove(&id) {
            errand.asker.answer(Response::Session(session), out);
        }
    }

    /// Answers with the members of the ring, counted from 1.
    pub(super) fn on_ring_changed(
        &mut self,
        id: TransactionId,
        ring: Ring,
        out: &mut Effects<Self>,
    ) {
        self.learn_ring(ring);
        self.announces_ring = true;
        if let Some(errand) = self.errands.remove(&id) {
            let members = ring.shards().map(|shard| Value::Int(i64::from(shard) + 1)).collect();
            errand.asker.answer(Response::Done(Some(Value::List(members))), out);
        }
    }
}

fn accounts() -> impl Iterator<Item = Value> {
    (0..Object::BANK_ACCOUNTS as i64).map(Value::Int)
}

/// Steps of an operation; `None` if it is no transfer, read of all accounts or list of steps.
fn steps_of(operation: &Operation) -> Option<Vec<Step>> {
    match (operation.function, &operation.value) {
        (Function::Read, _) => Some(accounts().map(Step::Read).collect::<Vec<_>>()),
        (Function::Transfer, value) => {
            let (from, to, amount) = parse_transfer(value).filter(|(.., amount)| *amount >= 0)?;
            let add = |account: usize, amount| Step::Add(Value::Int(account as i64), amount);
            Some(vec![add(from, -amount), add(to, amount)])
        }
        (Function::Txn, Value::List(steps)) => {
            let step = |(_, access, key, value): (_, _, &Value, &Value)| match access {
                Access::Read => Step::Read(key.clone()),
                Access::Write => Step::Write(key.clone(), value.clone()),
                Access::Append => Step::Append(key.clone(), value.clone()),
            };
            steps.iter().map(|it| parse_step(it).map(step)).collect::<Option<Vec<_>>>()
        }
        _ => None,
    }
}

/// Answer to an operation that commits. `reads` has the values that each slot read, in order.
pub(super) fn result_of(operation: &Operation, reads: BTreeMap<SlotId, Vec<Value>>) -> Response {
    let mut reads: BTreeMap<_, _> =
        reads.into_iter().map(|(slot, values)| (slot, values.into_iter())).collect();
    let mut read = |key: &Value| reads.get_mut(&slot_of(key)).and_then(Iterator::next);
    Response::Done(match (operation.function, &operation.value) {
        (Function::Read, _) => {
            let mut pair = |account: Value| {
                let balance = balance(&read(&account).unwrap_or_default());
                Value::pair(account, Value::Int(balance))
            };
            Some(Value::List(accounts().map(&mut pair).collect()))
        }
        (Function::Txn, Value::List(steps)) => {
            let answered = |step: &Value| match parse_step(step) {
                Some((name, Access::Read, key, _)) => {
                    Value::List([name.clone(), key.clone(), read(key).unwrap_or_default()].into())
                }
                _ => step.clone(),
            };
            Some(Value::List(steps.iter().map(answered).collect()))
        }
        _ => None,
    })
}

/// Answer to an operation against which a participant voted.
pub(super) fn refusal_of(operation: &Operation, veto: Veto) -> Response {
    Response::Refused(match veto {
        Veto::Repeated if operation.function == Function::Transfer => return Response::Done(None),
        // Sessions do not keep the values that were read, so the client's outcome stays unknown.
        Veto::Repeated | Veto::StaleSequence => Refusal::StaleSequence,
        Veto::Conflict | Veto::Rejected => Refusal::Rejected,
        Veto::Blocked => Refusal::Blocked,
        Veto::UnknownSession => Refusal::UnknownSession,
    })
}
