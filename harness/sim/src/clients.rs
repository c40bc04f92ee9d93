//! Simulated clients: pure state machines that receive connection events and the time.

use tribunal_cluster::DriverEvent;
use tribunal_history::{Nanos, NodeId, OpId, Operation, Outcome, ProcessId};
use tribunal_systems::{ClientEffect, ClientEvent};

use crate::event::{SimEvent, Up};
use crate::sim_client::{Connection, SimClient};
use crate::world::World;

/// Time that an abandoned client waits for a late reply.
const LATE_REPLY_TIMEOUT: Nanos = Nanos::from_secs(2);
/// Maximum number of events that a client may cause for itself at one instant. Without this limit,
/// a defective client could cause an endless loop.
const STEPS_PER_INSTANT_MAX: usize = 64;

impl World<'_> {
    pub(crate) fn invoke(
        &mut self,
        id: OpId,
        (process, node): (ProcessId, NodeId),
        operation: Operation,
        by: Nanos,
    ) {
        let client = match self.client_of.get(&process) {
            Some(client) => *client,
            None => self.new_client(process, node),
        };
        if let Some(sim_client) = &mut self.clients[client as usize] {
            (sim_client.operation, sim_client.abandonable) = (Some(id), Some(id));
        }
        self.deliver(client, ClientEvent::Invoke { operation, by });
    }

    fn new_client(&mut self, process: ProcessId, node: NodeId) -> u32 {
        let sim_client = SimClient::new((self.options.client)(), process, node);
        let client = self.clients.len() as u32;
        self.clients.push(Some(sim_client));
        self.client_of.insert(process, client);
        client
    }

    /// Retires the client of an abandoned operation. If the operation has no outcome yet, the
    /// client still waits `LATE_REPLY_TIMEOUT` for a reply.
    pub(crate) fn abandon(&mut self, id: OpId) {
        let has_it = |client: &u32| {
            self.clients[*client as usize].as_ref().is_some_and(|it| it.abandonable == Some(id))
        };
        let Some(client) = self.client_of.values().copied().find(has_it) else { return };
        let Some(sim_client) = &mut self.clients[client as usize] else { return };
        sim_client.is_retired = true;
        self.client_of.remove(&sim_client.process);
        let wait = if sim_client.operation.is_some() { LATE_REPLY_TIMEOUT } else { Nanos::ZERO };
        self.schedule_after(wait, SimEvent::ClientGone { client });
    }

    pub(crate) fn forget_client(&mut self, client: u32) {
        let Some(sim_client) = self.clients[client as usize].take() else { return };
        if let Some(connection) = sim_client.connection {
            // Do not notify the node: an abandoned client never sends on this connection again.
            self.nodes[sim_client.node.slot()].connections.remove(&connection.id);
        }
    }

    pub(crate) fn wake_client(&mut self, client: u32) {
        let now = self.now;
        let Some(sim_client) = &mut self.clients[client as usize] else { return };
        if sim_client.wake_at.is_none_or(|at| at > now) {
            return;
        }
        sim_client.wake_at = None;
        match sim_client.wake {
            Some(wake) if wake <= now => {
                sim_client.wake = None;
                self.deliver(client, ClientEvent::Woke);
            }
            Some(wake) => {
                sim_client.wake_at = Some(wake);
                self.schedule_at(wake, SimEvent::ClientWake { client });
            }
            None => {}
        }
    }

    /// Passes an event to a client and performs the client's effects. If an effect causes another
    /// event for the client, handles this event too.
    pub(crate) fn deliver(&mut self, client: u32, event: ClientEvent) {
        let mut pending = Some(event);
        for _ in 0..STEPS_PER_INSTANT_MAX {
            let Some(event) = pending.take() else { return };
            let now = self.now;
            let Some(sim_client) = &mut self.clients[client as usize] else { return };
            let mut effects = std::mem::take(&mut self.client_effects);
            sim_client.client.handle(now, event, &mut effects);
            for effect in effects.drain(..) {
                match effect {
                    ClientEffect::Connect => self.connect(client),
                    ClientEffect::Send(frame) => {
                        if !self.send_frame(client, frame) {
                            pending = Some(ClientEvent::Closed);
                        }
                    }
                    ClientEffect::Close => self.close(client),
                    ClientEffect::WakeAt(time) => self.set_wake(client, time),
                    ClientEffect::Complete(outcome) => self.complete(client, outcome),
                }
            }
            self.client_effects = effects;
        }
    }

    fn connect(&mut self, client: u32) {
        self.connections += 1;
        let id = self.connections;
        let now = self.now;
        let Some(sim_client) = &mut self.clients[client as usize] else { return };
        let connection =
            Connection { id, is_open: false, last_up: now, last_down: now, awaits_reply: false };
        sim_client.connection = Some(connection);
        let node = sim_client.node;
        self.send_up(node, client, id, Up::Open);
    }

    fn send_frame(&mut self, client: u32, frame: bytes::Bytes) -> bool {
        let Some(sim_client) = &mut self.clients[client as usize] else { return false };
        let Some(connection) = sim_client.connection.as_mut().filter(|it| it.is_open) else {
            return false;
        };
        connection.awaits_reply = true;
        let (id, node) = (connection.id, sim_client.node);
        self.send_up(node, client, id, Up::Frame(frame));
        true
    }

    fn close(&mut self, client: u32) {
        let Some(sim_client) = &mut self.clients[client as usize] else { return };
        let Some(connection) = sim_client.connection else { return };
        let node = sim_client.node;
        self.send_up(node, client, connection.id, Up::Close);
        if let Some(sim_client) = &mut self.clients[client as usize] {
            sim_client.connection = None;
        }
    }

    fn set_wake(&mut self, client: u32, time: Nanos) {
        let Some(sim_client) = &mut self.clients[client as usize] else { return };
        sim_client.wake = Some(time);
        if sim_client.wake_at.is_none_or(|at| at > time) {
            sim_client.wake_at = Some(time);
            self.schedule_at(time, SimEvent::ClientWake { client });
        }
    }

    fn complete(&mut self, client: u32, outcome: Outcome) {
        let Some(sim_client) = &mut self.clients[client as usize] else { return };
        let Some(id) = sim_client.operation.take() else { return };
        let is_retired = sim_client.is_retired;
        let outcome_code = match &outcome {
            Outcome::Ok(_) => 1,
            Outcome::Fail(class) => 2 | (*class as u64) << 2,
            Outcome::Info(class) => 3 | (*class as u64) << 2,
        };
        self.trace.mix(id.0 << 16 | outcome_code);
        if is_retired {
            self.report(DriverEvent::Late(id));
        } else {
            if !matches!(outcome, Outcome::Info(_)) {
                sim_client.abandonable = None;
            }
            self.report(DriverEvent::Completed { id, outcome });
        }
    }
}
