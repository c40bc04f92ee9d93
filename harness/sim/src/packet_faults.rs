//! Packet faults that only the simulator supports: bursts of loss, flipped bits and replayed
//! messages.

use bytes::Bytes;
use tribunal_cluster::{DriverEvent, LinkState};
use tribunal_history::{Nanos, NodeId, PPM, Random};
use tribunal_nodes::erased::AnyMessage;
use tribunal_nodes::{Invariant, is_sound};

use crate::bursts::Bursts;
use crate::draw_seeds::DrawKey;
use crate::event::{Down, Packet, SimEvent, Up};
use crate::violation::Violation;
use crate::world::World;

/// Limit of flipped bits per frame.
const FLIPS_MAX: u64 = 8;
/// Limit of messages that each link replays to a node after a restart or in a new term.
const REPLAYED_AT_ONCE_MAX: u64 = 4;
/// Maximum delay of a replayed message.
const REPLAY_DELAY_MAX: Nanos = Nanos::from_millis(50);

impl World<'_> {
    /// Applies the replay and corruption faults of a link to a message that is sent now.
    pub(crate) fn apply_packet_faults(
        &mut self,
        link: usize,
        message: AnyMessage,
    ) -> Packet<AnyMessage> {
        let fault = self.links[link].state.packet;
        if fault.replay_ppm > 0 {
            let mut random = self.seeds.replay(self.next_key(link));
            if random.chance(u64::from(fault.replay_ppm), u64::from(PPM)) {
                self.replay(link, &mut random);
            }
            self.links[link].remember(&message);
        }
        match self.damaged(link, || message.frame()) {
            Some(frame) => Packet::Damaged(frame),
            None => Packet::Peer(message),
        }
    }

    /// Applies the corruption fault of a link to a packet on a client's connection.
    pub(crate) fn damaged_on_connection(
        &self,
        link: usize,
        packet: Packet<AnyMessage>,
    ) -> Packet<AnyMessage> {
        match packet {
            Packet::Up { client, connection, content: Up::Frame(frame) } => {
                let damaged = self.damaged(link, || frame.to_vec());
                let content = damaged.map_or(Up::Frame(frame), Up::Damaged);
                Packet::Up { client, connection, content }
            }
            Packet::Down { client, connection, content: Down::Frame(frame) } => {
                let damaged = self.damaged(link, || frame.to_vec());
                let content = damaged.map_or(Down::Frame(frame), Down::Damaged);
                Packet::Down { client, connection, content }
            }
            other => other,
        }
    }

    /// Flips bits in the next frame of a link; `None` if the frame stays intact.
    fn damaged(&self, link: usize, frame: impl FnOnce() -> Vec<u8>) -> Option<Bytes> {
        let corrupt_ppm = self.links[link].state.packet.corrupt_ppm;
        if corrupt_ppm == 0 {
            return None;
        }
        let mut random = self.seeds.damage(self.next_key(link));
        if !random.chance(u64::from(corrupt_ppm), u64::from(PPM)) {
            return None;
        }
        let mut frame = frame();
        flip(&mut frame, &mut random);
        Some(Bytes::from(frame))
    }

    /// Key of the link's next packet; does not advance the counter.
    fn next_key(&self, link: usize) -> DrawKey {
        let ordinal = self.links[link].ordinal.peek(self.now);
        DrawKey { place: link as u64, incarnation: 0, at: self.now, ordinal }
    }

    /// Sends a random recent message of the link again.
    fn replay(&mut self, link: usize, random: &mut Random) {
        let sim_link = &mut self.links[link];
        if sim_link.recent.is_empty() {
            return;
        }
        let message = sim_link.recent[random.below(sim_link.recent.len() as u64) as usize].clone();
        sim_link.traffic.replayed += 1;
        let epoch = sim_link.epoch;
        let packet = Packet::Peer(message);
        let wait = Nanos(random.between(1, REPLAY_DELAY_MAX.0));
        self.note_repeated(link, &packet, self.now + wait);
        self.schedule_after(wait, SimEvent::Arrive { link: link as u32, epoch, packet });
    }

    /// Replays old messages to a node that restarted or entered a new term.
    pub(crate) fn replay_to(&mut self, slot: usize) {
        let node = self.nodes[slot].node;
        for from in 0..self.nodes.len() {
            let link = self.link_between(Some(self.nodes[from].node), Some(node));
            if self.links[link].state.packet.replay_ppm == 0 {
                continue;
            }
            let incarnation = self.nodes[slot].incarnation;
            let mut random = self
                .seeds
                .replay(DrawKey { incarnation: incarnation.into(), ..self.next_key(link) });
            for _ in 0..random.below(REPLAYED_AT_ONCE_MAX + 1) {
                self.replay(link, &mut random);
            }
        }
    }

    /// Receives a damaged frame. If its checksum reveals the damage, a stream breaks its
    /// connection, because later bytes cannot be trusted.
    pub(crate) fn receive_damaged(&mut self, link: usize, frame: &Bytes) {
        self.check_damaged_frame(link, frame);
        let Some(message) = (self.protocol.decode)(frame) else {
            if self.options.conditions.transport == crate::Transport::Stream {
                self.disconnect(link);
            }
            return;
        };
        self.deliver_peer(link, message);
    }

    /// Checks a damaged frame. It is a violation if the checksum does not reveal the damage.
    pub(crate) fn check_damaged_frame(&mut self, link: usize, frame: &Bytes) {
        if !is_sound(frame) {
            self.links[link].traffic.damaged += 1;
            return;
        }
        let endpoints = self.nodes.len() + 1;
        let (from, to) = (link / endpoints, link % endpoints);
        // On a client's connection, report the node, even if the client accepted the frame.
        let node = NodeId(if to > 0 { to } else { from } as u16);
        let (time, event) = (self.now, self.events);
        let who = if to > 0 { node.to_string() } else { format!("a client of {node}") };
        let text = format!("{who} accepted a damaged frame as a message");
        let invariant = Invariant::FrameIntegrity;
        self.violation.get_or_insert(Violation { invariant, node, time, event, text });
        self.report(DriverEvent::Enough);
    }

    /// Adapts the bursts and the replay buffer of a link to its new packet faults.
    pub(crate) fn set_packet_faults(&mut self, link: usize, to: LinkState) {
        let (now, from) = (self.now, self.links[link].state.packet);
        let to = to.packet;
        let bursts = |fault: tribunal_history::PacketFault| {
            (fault.burst_loss_ppm, fault.burst_every, fault.burst_lasts)
        };
        if bursts(from) != bursts(to) {
            let key = DrawKey { place: link as u64, incarnation: 0, at: now, ordinal: 0 };
            let random = self.seeds.burst(key);
            self.links[link].bursts =
                (to.burst_loss_ppm > 0).then(|| Bursts::from(now, to, random));
        }
        if to.replay_ppm == 0 {
            self.links[link].recent.clear();
        }
    }
}

/// Flips 1 to `FLIPS_MAX` different bits.
fn flip(frame: &mut [u8], random: &mut Random) {
    let bits = frame.len() as u64 * 8;
    let first = random.below(bits);
    let step = random.between(1, bits / FLIPS_MAX);
    for number in 0..random.between(1, FLIPS_MAX) {
        let bit = ((first + number * step) % bits) as usize;
        frame[bit / 8] ^= 1 << (bit % 8);
    }
}
