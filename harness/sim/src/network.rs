//! Messages in transit: delay, loss, cuts and delivery.
//!
//! A stream delivers in order. A lost packet delays it, and each further loss doubles that delay.
//! The messages in transit of a node that ends are lost. A datagram travels alone, and can even
//! reach a node that has restarted. Clients always use streams.
//!
//! Faults act where a message arrives. A cut holds messages, and its heal delivers them before any
//! later one, or resets the connection.

use bytes::Bytes;
use tribunal_cluster::LinkState;
use tribunal_history::{Action, LinkHeal, MessageFate, Nanos, NodeId};
use tribunal_nodes::erased::AnyMessage;
use tribunal_nodes::{
    CLIENT_PROTOCOL, ClientId, Event, Hello, Request, decode_frame, encode_frame,
};
use tribunal_systems::ClientEvent;

use crate::conditions::{Conditions, Transport};
use crate::event::{Down, Packet, SimEvent, Up};
use crate::sim_link::Fate;
use crate::world::World;

/// Bytes of packet headers, counted on a link with limited bandwidth.
const HEADER_BYTES: u64 = 60;

impl World<'_> {
    /// Sends a message between nodes.
    #[inline]
    pub(crate) fn send(&mut self, link: usize, message: AnyMessage) {
        let is_inspected = self.links[link].inspects_packets()
            || self.message_log.is_some()
            || self.options.withheld.is_some()
            || self.options.conditions.payload_loss_ppm > 0;
        if is_inspected {
            return self.send_inspected(link, message);
        }
        // The fate does not depend on the message, which therefore moves straight into the queue.
        if !self.is_down(link) {
            let fate = self.draw_fate(link, &self.link_conditions(link));
            let due = self.peer_arrivals(link, fate);
            self.schedule_copies(link, Packet::Peer(message), due);
        }
    }

    /// Sends a message that a fault, the message log or the conditions must look at.
    #[inline(never)]
    fn send_inspected(&mut self, link: usize, message: AnyMessage) {
        if self.withholds(link, &message) {
            return;
        }
        let packet = self.apply_packet_faults(link, message);
        self.send_packet(link, packet);
    }

    /// Whether this is the message that the options withhold. Only its first copy is withheld.
    fn withholds(&mut self, link: usize, message: &AnyMessage) -> bool {
        let Some(withheld) = &self.options.withheld else { return false };
        let is_it = withheld.sent == self.now
            && self.link_between(withheld.from, withheld.to) == link
            && message.describe().0 == withheld.label;
        self.options.withheld.take_if(|_| is_it).is_some()
    }

    /// Returns true if a stream between nodes has no connection, so that its packets are lost.
    fn is_down(&self, link: usize) -> bool {
        self.now < self.links[link].down_until
            && self.options.conditions.transport == Transport::Stream
    }

    fn send_packet(&mut self, link: usize, packet: Packet<AnyMessage>) {
        if self.is_down(link) {
            return self.note_sent(link, &packet, [None, None]);
        }
        self.dispatch(link, packet, &self.link_conditions(link));
    }

    /// Sends a packet on a client's connection, in either direction. Such a connection is always an
    /// ordered stream.
    fn send_on_connection(&mut self, link: usize, packet: Packet<AnyMessage>) {
        let is_inspected = self.links[link].inspects_packets();
        let packet = if is_inspected { self.damaged_on_connection(link, packet) } else { packet };
        if self.last_on_connection(&packet).is_some() {
            self.dispatch(
                link,
                packet,
                &self.link_conditions(link).with_transport(Transport::Stream),
            );
        }
    }

    /// Draws the delay or loss of a packet, then schedules its arrival or adds it to the link's
    /// send queue.
    fn dispatch(&mut self, link: usize, packet: Packet<AnyMessage>, conditions: &Conditions) {
        let mut conditions = *conditions;
        if conditions.payload_loss_ppm > 0
            && conditions.transport == Transport::Datagram
            && wire_bytes(&packet) > HEADER_BYTES + Conditions::PAYLOAD_BYTES
        {
            conditions.loss_ppm = conditions.loss_ppm.max(conditions.payload_loss_ppm);
        }
        let fate = self.draw_fate(link, &conditions);
        if fate.wait.is_none() {
            return self.note_sent(link, &packet, [None, None]);
        }
        if self.links[link].is_throttled() {
            let bytes = wire_bytes(&packet);
            let message = self.describe_packet(link, &packet, MessageFate::UnderWay);
            let has_room = self.enqueue(link, packet, (bytes, fate));
            return self.note_enqueued(link, message, has_room);
        }
        if self.message_log.is_none() {
            self.schedule_arrival(link, packet, fate);
            return;
        }
        let copy = packet.clone();
        let due = self.schedule_arrival(link, packet, fate);
        self.note_sent(link, &copy, due);
    }

    /// Draws the delay or loss of the link's next packet.
    fn draw_fate(&mut self, link: usize, conditions: &Conditions) -> Fate {
        let (now, sim_link) = (self.now, &mut self.links[link]);
        let seed = sim_link.seeds.at(now, sim_link.ordinal.take(now));
        sim_link.fate(now, conditions, &mut seed.random())
    }

    /// Schedules the arrival of a packet and of its duplicate, if there is one; returns both times.
    /// On a stream, the packet arrives after all earlier ones.
    pub(crate) fn schedule_arrival(
        &mut self,
        link: usize,
        packet: Packet<AnyMessage>,
        fate: Fate,
    ) -> [Option<Nanos>; 2] {
        let now = self.now;
        let due = if matches!(packet, Packet::Peer(_) | Packet::Damaged(_)) {
            self.peer_arrivals(link, fate)
        } else {
            let Some(last) = self.last_on_connection(&packet) else { return [None, None] };
            fate.arrivals(now, Some(last))
        };
        self.schedule_copies(link, packet, due);
        due
    }

    /// Arrival times of the next packet between nodes and of its duplicate.
    fn peer_arrivals(&mut self, link: usize, fate: Fate) -> [Option<Nanos>; 2] {
        let is_stream = self.options.conditions.transport == Transport::Stream;
        fate.arrivals(self.now, is_stream.then_some(&mut self.links[link].last_arrival))
    }

    #[inline(always)]
    fn schedule_copies(
        &mut self,
        link: usize,
        packet: Packet<AnyMessage>,
        [at, again]: [Option<Nanos>; 2],
    ) {
        if let Some(again) = again {
            self.schedule_duplicate(link, &packet, again);
        }
        if let Some(at) = at {
            let epoch = self.links[link].epoch;
            self.schedule_at(at, SimEvent::Arrive { link: link as u32, epoch, packet });
        }
    }

    #[cold]
    fn schedule_duplicate(&mut self, link: usize, packet: &Packet<AnyMessage>, at: Nanos) {
        let (epoch, packet) = (self.links[link].epoch, packet.clone());
        self.schedule_at(at, SimEvent::Arrive { link: link as u32, epoch, packet });
    }

    /// Arrival time of the last packet in the same direction of a client's connection; `None` if
    /// the packet has no open connection.
    fn last_on_connection(&mut self, packet: &Packet<AnyMessage>) -> Option<&mut Nanos> {
        let (client, connection, is_up) = match packet {
            Packet::Up { client, connection, .. } => (*client, *connection, true),
            Packet::Down { client, connection, .. } => (*client, *connection, false),
            Packet::Peer(_) | Packet::Damaged(_) => return None,
        };
        let known = self.clients[client as usize].as_mut()?.connection.as_mut();
        let known = known.filter(|known| known.id == connection)?;
        Some(if is_up { &mut known.last_up } else { &mut known.last_down })
    }

    pub(crate) fn send_up(&mut self, node: NodeId, client: u32, connection: u64, content: Up) {
        let link = self.link_between(None, Some(node));
        self.send_on_connection(link, Packet::Up { client, connection, content });
    }

    pub(crate) fn send_down(&mut self, node: NodeId, client: u32, connection: u64, content: Down) {
        let link = self.link_between(Some(node), None);
        self.send_on_connection(link, Packet::Down { client, connection, content });
    }

    /// Handles a packet at the end of its link: faults of the link stop it here, otherwise the
    /// receiver gets it.
    pub(crate) fn arrive(&mut self, link: usize, epoch: u32, packet: Packet<AnyMessage>) {
        let sim_link = &mut self.links[link];
        let is_peer = matches!(packet, Packet::Peer(_) | Packet::Damaged(_));
        let stream = self.options.conditions.transport == Transport::Stream;
        if is_peer && stream && sim_link.epoch != epoch {
            return self.note_end(link, MessageFate::Cut);
        }
        if sim_link.state.reset {
            sim_link.traffic.stopped += 1;
            self.note_end(link, MessageFate::Cut);
            return self.reset(link, &packet);
        }
        if sim_link.state.hold.is_some() {
            let fate = if sim_link.hold(packet) { MessageFate::Held } else { MessageFate::Lost };
            return self.note_end(link, fate);
        }
        let refused =
            sim_link.state.refuse && matches!(packet, Packet::Up { content: Up::Open, .. });
        if refused {
            sim_link.traffic.stopped += 1;
            self.note_end(link, MessageFate::Cut);
            return self.reset(link, &packet);
        }
        if sim_link.state.lose_reply && self.is_reply(&packet) {
            self.links[link].traffic.replies_dropped += 1;
            self.note_end(link, MessageFate::Cut);
            return self.reset(link, &packet);
        }
        self.links[link].traffic.passed += 1;
        let is_damaged = packet.damage().is_some();
        self.note_end(link, if is_damaged { MessageFate::Damaged } else { MessageFate::Came });
        if !matches!(packet, Packet::Damaged(_))
            && let Some(frame) = packet.damage()
        {
            self.check_damaged_frame(link, frame);
        }
        match packet {
            Packet::Peer(message) => self.deliver_peer(link, message),
            Packet::Damaged(frame) => self.receive_damaged(link, &frame),
            Packet::Up { client, connection, content } => {
                let slot = usize::from(self.links[link].ends.1) - 1;
                self.deliver_to_node(slot, (client, connection), content);
            }
            Packet::Down { client, connection, content } => {
                self.deliver_to_client(client, connection, content)
            }
        }
    }

    pub(crate) fn deliver_peer(&mut self, link: usize, message: AnyMessage) {
        let (from, to) = self.links[link].ends;
        let label = self.wanted.receives.then(|| message.describe());
        self.event(usize::from(to) - 1, Event::Message { from: NodeId(from), message });
        if let Some(label) = label {
            self.observe(NodeId(to), Action::Receives, Some(NodeId(from)), label);
        }
    }

    /// Returns true for a reply to an outstanding request.
    fn is_reply(&self, packet: &Packet<AnyMessage>) -> bool {
        let Packet::Down { client, connection, content: Down::Frame(_) | Down::Damaged(_) } =
            packet
        else {
            return false;
        };
        let sim_client = self.clients[*client as usize].as_ref();
        let known = sim_client.and_then(|sim_client| sim_client.connection);
        known.is_some_and(|known| known.id == *connection && known.awaits_reply)
    }

    /// Breaks the connection between two nodes. Packets in transit and held packets are lost.
    pub(crate) fn disconnect(&mut self, link: usize) {
        self.links[link].disconnect();
        self.note_dropped(link);
    }

    /// Resets the connection that carries the packet.
    fn reset(&mut self, link: usize, packet: &Packet<AnyMessage>) {
        let endpoints = self.nodes.len() + 1;
        match packet {
            Packet::Peer(_) | Packet::Damaged(_) => self.disconnect(link),
            Packet::Up { client, connection, content } => {
                let slot = link % endpoints - 1;
                self.nodes[slot].connections.remove(connection);
                let opening = matches!(content, Up::Open);
                let event = if opening { Down::Refused } else { Down::Closed };
                self.deliver_to_client(*client, *connection, event);
            }
            Packet::Down { client, connection, .. } => {
                let slot = link / endpoints - 1;
                self.nodes[slot].connections.remove(connection);
                self.deliver_to_client(*client, *connection, Down::Closed);
            }
        }
    }

    /// Delivers a client's packet to the node.
    fn deliver_to_node(&mut self, slot: usize, (client, connection): (u32, u64), content: Up) {
        let node = self.nodes[slot].node;
        let runs = self.nodes[slot].running.is_some();
        match content {
            Up::Open if runs => {
                self.nodes[slot].connections.insert(connection, client);
                self.send_down(node, client, connection, Down::Opened);
                let groups = (self.protocol.groups)(&self.options.config);
                let hello = Hello { protocol: CLIENT_PROTOCOL, node, groups };
                let frame = Down::Frame(encode_frame(&hello).into());
                self.send_down(node, client, connection, frame);
            }
            Up::Open => self.send_down(node, client, connection, Down::Refused),
            Up::Close => drop(self.nodes[slot].connections.remove(&connection)),
            Up::Frame(frame) | Up::Damaged(frame)
                if self.nodes[slot].connections.contains_key(&connection) =>
            {
                self.request(slot, (client, connection), &frame);
            }
            // The node no longer has this connection, for instance because it restarted.
            Up::Frame(_) | Up::Damaged(_) => self.send_down(node, client, connection, Down::Closed),
        }
    }

    fn request(&mut self, slot: usize, (client, connection): (u32, u64), frame: &Bytes) {
        match decode_frame::<Request>(frame) {
            Some(request) => {
                let client = ClientId(connection);
                self.event(slot, Event::Request { client, request });
            }
            None => {
                let node = self.nodes[slot].node;
                self.nodes[slot].connections.remove(&connection);
                self.send_down(node, client, connection, Down::Closed);
            }
        }
    }

    /// Delivers a node's packet to the client.
    fn deliver_to_client(&mut self, client: u32, connection: u64, content: Down) {
        let Some(sim_client) = self.clients[client as usize].as_mut() else { return };
        let Some(known) = sim_client.connection.as_mut().filter(|known| known.id == connection)
        else {
            return;
        };
        let event = match content {
            Down::Opened => {
                known.is_open = true;
                ClientEvent::Connected
            }
            Down::Frame(frame) | Down::Damaged(frame) => {
                known.awaits_reply = false;
                ClientEvent::Frame(frame)
            }
            Down::Refused => {
                sim_client.connection = None;
                ClientEvent::ConnectFailed
            }
            Down::Closed => {
                let was_open = known.is_open;
                sim_client.connection = None;
                if was_open { ClientEvent::Closed } else { ClientEvent::ConnectFailed }
            }
        };
        self.deliver(client, event);
    }

    /// Applies a new state to a link. Packets that the link held until now are delivered or reset,
    /// unless the new state holds them too.
    pub(crate) fn set_link_state(&mut self, link: usize, to: LinkState) {
        self.set_packet_faults(link, to);
        let sim_link = &mut self.links[link];
        let from = std::mem::replace(&mut sim_link.state, to);
        if from.packet.bandwidth != to.packet.bandwidth {
            self.change_bandwidth(link);
        }
        let sim_link = &mut self.links[link];
        let ends_with_reset = from.hold == Some(LinkHeal::Reset) && to.hold != from.hold;
        if to.reset || ends_with_reset {
            // The reset breaks the connections of the held packets.
            let held = std::mem::take(&mut sim_link.held);
            self.note_dropped(link);
            return held.iter().for_each(|packet| self.reset(link, packet));
        }
        if from.hold.is_none() || to.is_cut() {
            return;
        }
        let held = std::mem::take(&mut sim_link.held);
        // Schedule all held packets now, so that they precede later ones.
        let (epoch, now) = (sim_link.epoch, self.now);
        for packet in held {
            self.note_released(link, now);
            self.schedule_at(now, SimEvent::Arrive { link: link as u32, epoch, packet });
        }
    }
}

/// Size of a packet on the wire, in bytes.
fn wire_bytes(packet: &Packet<AnyMessage>) -> u64 {
    let content = match packet {
        Packet::Peer(message) => message.size(),
        Packet::Damaged(frame)
        | Packet::Up { content: Up::Frame(frame) | Up::Damaged(frame), .. }
        | Packet::Down { content: Down::Frame(frame) | Down::Damaged(frame), .. } => frame.len(),
        Packet::Up { .. } | Packet::Down { .. } => 0,
    };
    content as u64 + HEADER_BYTES
}
