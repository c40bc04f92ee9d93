//! Node of a service: a replicated log and the service's agent.

use serde::{Deserialize, Serialize};
use tribunal_history::{CoverageMark, Nanos, NodeId, Note, Object};

use super::any_log::AnyLog;
use super::{LogMessage, LogRecord};
use crate::machine::State;
use crate::nested::own_request;
use crate::{
    ClientId, Config, Core, Effects, Event, EventContext, Explored, Recovered, Refused,
    ReplicatedLog, Request, RequestBody, Response, TimerId, WriteId, discovery, lock_service,
    scheduler,
};

/// Timer of the agent. The logs use lower ids.
const TICK: TimerId = TimerId(15);
const TICK_INTERVAL: Nanos = Nanos::from_millis(25);

/// Message between the nodes of a service.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ServiceMessage {
    /// Message of the log.
    Log(LogMessage),
    /// Message between the agents of discovery.
    Discovery(discovery::Message),
}

/// Node of a service. The object in its configuration selects the service.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Service {
    log: AnyLog,
    agent: Agent,
    /// Requests of the agent that this leader has appended and not committed, with their indexes.
    appended: Vec<(u64, RequestBody)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Agent {
    Locks(lock_service::Agent),
    Discovery(Box<discovery::Agent>),
    Worker(scheduler::Worker),
}

/// Effects of an agent. None waits for a write, because an agent keeps nothing on disk.
#[derive(Debug, Default)]
pub(crate) struct Outbox {
    /// Requests to the log, each with the number of its answer. A request may be lost.
    pub(crate) requests: Vec<(u64, RequestBody)>,
    pub(crate) messages: Vec<(NodeId, ServiceMessage)>,
    pub(crate) replies: Vec<(ClientId, u64, Response)>,
    pub(crate) marks: Vec<CoverageMark>,
}

/// Request of a client that the agent passes on to the log; `None` if the agent answers it.
pub(crate) type Passed = Option<Request>;

impl Core for Service {
    type Message = ServiceMessage;
    type Record = LogRecord;

    fn recover(config: &Config, me: NodeId, disk: Recovered<LogRecord>) -> Result<Self, Refused> {
        let agent = match config.object {
            Object::LeasedLock => Agent::Locks(lock_service::Agent::new(config)),
            Object::Catalog => Agent::Discovery(Box::new(discovery::Agent::new(config, me))),
            Object::Jobs => Agent::Worker(scheduler::Worker::new(me)),
            other => return Err(Refused { reason: format!("no service has the object {other}") }),
        };
        Ok(Service { log: AnyLog::recover(config, me, disk)?, agent, appended: Vec::new() })
    }

    fn handle(&mut self, at: EventContext, event: Event<ServiceMessage>, out: &mut Effects<Self>) {
        if matches!(event, Event::Started | Event::Timer(TICK)) {
            out.set_timer(TICK, at.monotonic + TICK_INTERVAL);
        }
        let mut outbox = Outbox::default();
        if let Some(event) = self.pass_to_agent(at, event, &mut outbox) {
            self.pass_to_log(at, event, out);
        }
        for (to, message) in outbox.messages {
            out.send_after(to, message, WriteId::NONE);
        }
        for (client, request, response) in outbox.replies {
            out.reply_after(client, request, response, WriteId::NONE);
        }
        out.notes.extend(outbox.marks.into_iter().map(Note::Mark));
        for (id, body) in outbox.requests {
            self.request_once(at, (id, body), out);
        }
    }

    fn as_log(&self) -> Option<&dyn ReplicatedLog> {
        Some(self.log.view())
    }

    fn describe_message(message: &ServiceMessage) -> (String, Option<u64>) {
        match message {
            ServiceMessage::Log(message) => message.describe(),
            ServiceMessage::Discovery(message) => (message.to_string(), None),
        }
    }
}

impl Explored for Service {}

impl Service {
    /// Returns the event for the log, unless the agent has handled it alone.
    fn pass_to_agent(
        &mut self,
        at: EventContext,
        event: Event<ServiceMessage>,
        outbox: &mut Outbox,
    ) -> Option<Event<LogMessage>> {
        let leads = self.log.view().leads();
        match (event, &mut self.agent, self.log.machine().state()) {
            (Event::Timer(TICK), Agent::Locks(agent), State::LockTable(table)) => {
                agent.tick(at, (table, leads), outbox);
                None
            }
            (Event::Timer(TICK), Agent::Discovery(agent), State::Catalog(catalog)) => {
                agent.tick(at, (catalog, leads), outbox);
                None
            }
            (Event::Timer(TICK), Agent::Worker(worker), State::Jobs(jobs)) => {
                worker.tick(at, (jobs, leads), outbox);
                None
            }
            (Event::Request { client, request }, Agent::Locks(agent), State::LockTable(table)) => {
                let request = agent.on_request(table, (client, request), outbox)?;
                Some(Event::Request { client, request })
            }
            (Event::Request { client, request }, Agent::Discovery(agent), _) => {
                let request = agent.on_request(at, (client, request), outbox)?;
                Some(Event::Request { client, request })
            }
            (
                Event::Message { from, message: ServiceMessage::Discovery(message) },
                Agent::Discovery(agent),
                State::Catalog(catalog),
            ) => {
                agent.on_message(at, catalog, (from, message), outbox);
                None
            }
            (event, ..) => event.filter_map(|message| match message {
                ServiceMessage::Log(message) => Some(message),
                ServiceMessage::Discovery(_) => None,
            }),
        }
    }

    /// Drops a repeated request that is in the log already. Agents repeat at a fixed interval, and
    /// would fill a slow log faster than it commits.
    fn request_once(
        &mut self,
        at: EventContext,
        (id, body): (u64, RequestBody),
        out: &mut Effects<Self>,
    ) {
        // A request with a number waits for its own answer.
        if id == 0 && self.appended.iter().any(|(_, earlier)| *earlier == body) {
            return;
        }
        let before = self.log.view().last_index();
        self.pass_to_log(at, own_request(id, 0, body.clone()), out);
        let log = self.log.view();
        if log.leads() && log.last_index() > before.max(log.committed()) {
            self.appended.push((log.last_index(), body));
        }
    }

    fn pass_to_log(&mut self, at: EventContext, event: Event<LogMessage>, out: &mut Effects<Self>) {
        for (id, response) in self.log.handle(at, event, out) {
            if let Agent::Discovery(agent) = &mut self.agent {
                agent.on_answer(id, response);
            }
        }
        let log = self.log.view();
        self.appended.retain(|(index, _)| log.leads() && *index > log.committed());
    }
}
