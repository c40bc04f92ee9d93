//! Send queue of a link with limited bandwidth.

use std::collections::VecDeque;

use tribunal_history::Nanos;
use tribunal_nodes::erased::AnyMessage;

use crate::event::{Packet, SimEvent};
use crate::sim_link::Fate;
use crate::world::World;

/// Limit of waiting bytes per link, as in a socket buffer. Further messages between nodes are lost.
const QUEUE_BYTES_MAX: u64 = 64 << 10;

/// Packet in the queue.
#[derive(Debug)]
struct Waiting<M> {
    packet: Packet<M>,
    bytes: u64,
    /// Delay or loss of the packet after its transmission.
    fate: Fate,
}

/// Packets that wait for the bandwidth of a link. The link is transmitting the first one.
#[derive(Debug)]
pub(crate) struct SendQueue<M> {
    waiting: VecDeque<Waiting<M>>,
    bytes: u64,
    /// Changes whenever the transmission in progress becomes invalid; the `Transmitted` event with
    /// the old epoch is then ignored.
    epoch: u32,
}

impl<M> SendQueue<M> {
    pub(crate) const fn new() -> SendQueue<M> {
        SendQueue { waiting: VecDeque::new(), bytes: 0, epoch: 0 }
    }

    /// Returns whether the queue accepts a packet. An empty queue accepts a packet of any size.
    const fn has_room(&self, bytes: u64) -> bool {
        self.bytes == 0 || self.bytes + bytes <= QUEUE_BYTES_MAX
    }

    fn push(&mut self, waiting: Waiting<M>) {
        self.bytes += waiting.bytes;
        self.waiting.push_back(waiting);
    }

    fn pop(&mut self) -> Option<Waiting<M>> {
        let first = self.waiting.pop_front()?;
        self.bytes -= first.bytes;
        Some(first)
    }

    /// Removes all packets and cancels the transmission in progress.
    pub(crate) fn clear(&mut self) {
        self.epoch = self.epoch.wrapping_add(1);
        self.bytes = 0;
        self.waiting.clear();
    }

    /// Transmission time of the first packet; `None` without a packet or a bandwidth limit.
    fn transmission_time(&self, bandwidth: u64) -> Option<Nanos> {
        let first = self.waiting.front()?;
        (first.bytes * 1_000_000_000).checked_div(bandwidth).map(Nanos)
    }
}

impl World<'_> {
    /// Adds a packet to the send queue of a link. Returns false if the queue is full.
    pub(crate) fn enqueue(
        &mut self,
        link: usize,
        packet: Packet<AnyMessage>,
        (bytes, fate): (u64, Fate),
    ) -> bool {
        let send_queue = &mut self.links[link].send_queue;
        // Only messages between nodes can overflow the queue: a client waits for a reply before it
        // sends the next request.
        let is_peer = matches!(packet, Packet::Peer(_) | Packet::Damaged(_));
        if is_peer && !send_queue.has_room(bytes) {
            return false;
        }
        let is_first = send_queue.waiting.is_empty();
        send_queue.push(Waiting { packet, bytes, fate });
        if is_first {
            self.start_transmission(link);
        }
        true
    }

    fn start_transmission(&mut self, link: usize) {
        let sim_link = &self.links[link];
        let epoch = sim_link.send_queue.epoch;
        if let Some(transmission_time) =
            sim_link.send_queue.transmission_time(sim_link.state.packet.bandwidth)
        {
            self.schedule_after(
                transmission_time,
                SimEvent::Transmitted { link: link as u32, epoch },
            );
        }
    }

    /// Schedules the arrival of the first packet in the send queue, and starts to transmit the next
    /// one.
    pub(crate) fn transmitted(&mut self, link: usize, epoch: u32) {
        if self.links[link].send_queue.epoch == epoch {
            self.send_first(link);
            self.start_transmission(link);
        }
    }

    /// Applies a new bandwidth limit. Without a limit, all waiting packets leave at once.
    pub(crate) fn change_bandwidth(&mut self, link: usize) {
        let sim_link = &mut self.links[link];
        sim_link.send_queue.epoch = sim_link.send_queue.epoch.wrapping_add(1);
        if sim_link.is_throttled() {
            return self.start_transmission(link);
        }
        while self.send_first(link) {}
    }

    fn send_first(&mut self, link: usize) -> bool {
        let Some(Waiting { packet, fate, .. }) = self.links[link].send_queue.pop() else {
            return false;
        };
        let due = self.schedule_arrival(link, packet, fate);
        self.note_transmitted(link, due);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn waiting(bytes: u64) -> Waiting<()> {
        Waiting { packet: Packet::Peer(()), bytes, fate: Fate::lost(false) }
    }

    #[test]
    fn the_queue_limits_its_bytes() {
        let mut send_queue = SendQueue::new();
        assert!(send_queue.has_room(QUEUE_BYTES_MAX * 2), "one always fits");
        send_queue.push(waiting(QUEUE_BYTES_MAX - 100));
        assert!(send_queue.has_room(100) && !send_queue.has_room(101));
        send_queue.push(waiting(100));
        assert_eq!(
            send_queue.transmission_time(1_000),
            Some(Nanos((QUEUE_BYTES_MAX - 100) * 1_000_000))
        );
        assert_eq!(send_queue.transmission_time(0), None);
        assert_eq!(send_queue.pop().map(|first| first.bytes), Some(QUEUE_BYTES_MAX - 100));
        assert!(send_queue.has_room(QUEUE_BYTES_MAX - 100));
        send_queue.clear();
        assert_eq!((send_queue.bytes, send_queue.waiting.len(), send_queue.epoch), (0, 0, 1));
    }
}
