//! Agent of discovery: it runs the node's instance, checks health, and balances requests.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use tribunal_history::{Function, Nanos, NodeId, Operation, Value};

use super::balancer::{Balancer, Policy};
use super::bugs::{BLACK_HOLE, NEVER_EXPIRES, TTL_NEEDS_AGENT};
use super::catalog::{Catalog, Instance, Report};
use super::watch::Watch;
use super::{CHECK_FAILED, DiscoveryConfig, OLD_LIST_USED};
use crate::machine::encode;
use crate::service::{Lease, LeaseTimers, Outbox, Passed, ServiceMessage};
use crate::{ClientId, Config, EventContext, Refusal, Request, RequestBody, Response};

/// Renewals or active checks in one TTL.
const SIGNS_PER_TTL: u64 = 4;
/// Time after which a request to an instance has failed. Every failure counts as this slow.
const CALL_TIMEOUT: Nanos = Nanos::from_millis(200);

/// Message between agents. Numbers are those of requests, and ids those of instances.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Message {
    /// Active check of the instance with this id.
    Check(u64),
    /// Answer of a running instance to a check.
    Alive(u64),
    /// Request with this number to the instance with this id.
    Call(u64, u64),
    /// The instance has served the request with this number (true), or does not run.
    Answer(u64, bool),
}

/// Request of a client that an instance has not answered yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Call {
    client: ClientId,
    request: u64,
    instance: u64,
    sent: Nanos,
    was_list_current: bool,
    listed: usize,
}

/// Agent of one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Agent {
    config: DiscoveryConfig,
    me: NodeId,
    calls_max: usize,
    /// Instance that runs on this node. It dies with the node.
    running: Option<Instance>,
    /// Highest id that was started or stopped here. A late request starts no older instance.
    newest_id: u64,
    /// Requests that the instance has accepted, and answers at the next tick.
    accepted: Vec<(NodeId, u64)>,
    next_sign: Nanos,
    timers: LeaseTimers,
    watch: Watch,
    balancer: Balancer,
    calls: BTreeMap<u64, Call>,
    ttl_needs_agent: bool,
    never_expires: bool,
    black_hole: bool,
}

impl Agent {
    pub(crate) fn new(config: &Config, me: NodeId) -> Agent {
        Agent {
            config: config.discovery,
            me,
            calls_max: config.pending as usize,
            running: None,
            newest_id: 0,
            accepted: Vec::new(),
            next_sign: Nanos::ZERO,
            timers: LeaseTimers::default(),
            watch: Watch::default(),
            balancer: Balancer::new(me),
            calls: BTreeMap::new(),
            ttl_needs_agent: config.bugs.has(TTL_NEEDS_AGENT.name),
            never_expires: config.bugs.has(NEVER_EXPIRES.name),
            black_hole: config.bugs.has(BLACK_HOLE.name),
        }
    }

    pub(crate) fn tick(
        &mut self,
        at: EventContext,
        (catalog, leads): (&Catalog, bool),
        outbox: &mut Outbox,
    ) {
        let now = at.monotonic;
        for (node, number) in std::mem::take(&mut self.accepted) {
            self.send(at, catalog, (node, Message::Answer(number, true)), outbox);
        }
        let late = self.calls.iter().filter(|(_, call)| now.since(call.sent) >= CALL_TIMEOUT);
        for number in late.map(|(number, _)| *number).collect::<Vec<_>>() {
            self.end_call(now, number, "timeout", outbox);
        }
        if now >= self.next_sign {
            self.next_sign = now + Nanos(self.config.ttl.0 / SIGNS_PER_TTL);
            if !self.config.has_active_checks {
                self.running.into_iter().for_each(|it| report(Report::Alive(it), outbox));
            } else if leads {
                for Instance { id, node, .. } in catalog.entries.values().map(|it| it.instance) {
                    self.send(at, catalog, (node, Message::Check(id)), outbox);
                }
            }
        }
        self.fail_silent_instances(now, (catalog, leads), outbox);
        outbox.requests.extend(self.watch.request(now));
    }

    fn fail_silent_instances(
        &mut self,
        now: Nanos,
        (catalog, leads): (&Catalog, bool),
        outbox: &mut Outbox,
    ) {
        let is_timed = |node| if self.ttl_needs_agent { node == self.me } else { leads };
        let timed =
            catalog.entries.values().filter(|it| it.is_passing && is_timed(it.instance.node));
        let lasts = self.config.ttl;
        let leases: Vec<_> =
            timed.map(|it| Lease { id: it.instance.id, version: it.version, lasts }).collect();
        let due = self.timers.due(now, &leases);
        if self.never_expires && due.len() > 1 {
            return;
        }
        for Lease { id, version, .. } in due {
            report(Report::Silent { id, version }, outbox);
            outbox.marks.push(CHECK_FAILED);
        }
    }

    /// Handles the log's answer to a request of this agent.
    pub(crate) fn on_answer(&mut self, request: u64, response: Response) {
        self.watch.on_answer(request, &response);
    }

    /// Starts the instance before it is registered (`add`), kills it without a word to the catalog
    /// (`delete`), or sends a request to a listed instance (`get`).
    pub(crate) fn on_request(
        &mut self,
        at: EventContext,
        (client, request): (ClientId, Request),
        outbox: &mut Outbox,
    ) -> Passed {
        let (RequestBody::Command { operation, .. } | RequestBody::Read(operation)) = &request.body
        else {
            return Some(request);
        };
        let changes = matches!(request.body, RequestBody::Command { .. });
        let response = match (operation.function, &operation.value) {
            (Function::Add, value) if changes => match Instance::of(value) {
                Some(instance) if instance.node == self.me => {
                    if instance.id > self.newest_id {
                        (self.running, self.newest_id) = (Some(instance), instance.id);
                    }
                    return Some(request);
                }
                _ => Response::Refused(Refusal::Rejected),
            },
            (Function::Delete, &Value::Int(id @ 0..)) if changes => {
                self.running.take_if(|instance| instance.id == id as u64);
                self.newest_id = self.newest_id.max(id as u64);
                Response::Done(None)
            }
            (Function::Get, _) => {
                Response::Refused(self.call(at, (client, request.id), operation, outbox).err()?)
            }
            _ => return Some(request),
        };
        outbox.replies.push((client, request.id, response));
        None
    }

    fn call(
        &mut self,
        at: EventContext,
        (client, request): (ClientId, u64),
        operation: &Operation,
        outbox: &mut Outbox,
    ) -> Result<(), Refusal> {
        if self.calls.len() >= self.calls_max {
            return Err(Refusal::Overloaded);
        }
        let (now, policy) = (at.monotonic, Policy::named(&operation.value));
        self.balancer.list(self.watch.listed.values().copied().collect::<Vec<_>>());
        let chosen = policy.and_then(|policy| self.balancer.choose(policy, &operation.key, now));
        let Instance { id, node, .. } = chosen.ok_or(Refusal::Rejected)?;
        let (was_list_current, listed) = (self.watch.is_current(now), self.watch.listed.len());
        if !was_list_current {
            outbox.marks.push(OLD_LIST_USED);
        }
        // A random number, so that no answer to an earlier incarnation fits.
        let number = at.entropy;
        let call = Call { client, request, instance: id, sent: now, was_list_current, listed };
        self.calls.insert(number, call);
        match node == self.me {
            true => self.on_call(now, (node, number), id, outbox),
            false => {
                outbox.messages.push((node, ServiceMessage::Discovery(Message::Call(number, id))))
            }
        }
        Ok(())
    }

    fn on_call(&mut self, now: Nanos, (from, number): (NodeId, u64), id: u64, outbox: &mut Outbox) {
        if self.runs(id) {
            self.accepted.push((from, number));
        } else if from == self.me {
            self.end_call(now, number, "refused", outbox);
        } else {
            outbox.messages.push((from, ServiceMessage::Discovery(Message::Answer(number, false))));
        }
    }

    /// Answers the client with `[instance outcome age-of-the-list length-of-the-list]`.
    fn end_call(&mut self, now: Nanos, number: u64, outcome: &str, outbox: &mut Outbox) {
        let Some(call) = self.calls.remove(&number) else { return };
        let is_measured = outcome == "served" || self.black_hole;
        // An answer between two checks of the timeout must not count as slower than a failure.
        let took = if is_measured { now.since(call.sent).min(CALL_TIMEOUT) } else { CALL_TIMEOUT };
        self.balancer.measured(call.instance, took, now);
        let age = Value::text(if call.was_list_current { "current" } else { "old" });
        let [instance, listed] = [call.instance as i64, call.listed as i64].map(Value::Int);
        let result = Value::List([instance, Value::text(outcome), age, listed].into());
        outbox.replies.push((call.client, call.request, Response::Done(Some(result))));
    }

    pub(crate) fn on_message(
        &mut self,
        at: EventContext,
        catalog: &Catalog,
        (from, message): (NodeId, Message),
        outbox: &mut Outbox,
    ) {
        match message {
            Message::Check(id) if self.runs(id) => {
                self.send(at, catalog, (from, Message::Alive(id)), outbox);
            }
            Message::Check(_) => {}
            Message::Alive(id) => {
                self.timers.restart(id);
                if let Some(entry) = catalog.entry(id).filter(|entry| !entry.is_passing) {
                    report(Report::Alive(entry.instance), outbox);
                }
            }
            Message::Call(number, id) => self.on_call(at.monotonic, (from, number), id, outbox),
            Message::Answer(number, is_served) => {
                let outcome = if is_served { "served" } else { "refused" };
                self.end_call(at.monotonic, number, outcome, outbox);
            }
        }
    }

    /// Sends a message, or handles it if it is for this node.
    fn send(
        &mut self,
        at: EventContext,
        catalog: &Catalog,
        (to, message): (NodeId, Message),
        outbox: &mut Outbox,
    ) {
        match to == self.me {
            true => self.on_message(at, catalog, (to, message), outbox),
            false => outbox.messages.push((to, ServiceMessage::Discovery(message))),
        }
    }

    fn runs(&self, id: u64) -> bool {
        self.running.is_some_and(|instance| instance.id == id)
    }
}

fn report(report: Report, outbox: &mut Outbox) {
    outbox.requests.push((0, RequestBody::Internal(encode(&report))));
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Message::Check(id) => write!(f, "check instance {id}"),
            Message::Alive(id) => write!(f, "instance {id} is alive"),
            Message::Call(_, id) => write!(f, "request to instance {id}"),
            Message::Answer(_, true) => f.write_str("served"),
            Message::Answer(_, false) => f.write_str("refused"),
        }
    }
}
