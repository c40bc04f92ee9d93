//! A link with a packet fault, and its waiting packets. The caller supplies the current time.

use tribunal_history::Nanos;

use super::fate::fate;
use super::queue::Queue;
use crate::protocol::{ImpairmentCounters, LinkImpairment};

/// Maximum time that a packet waits for bandwidth, as in a router with a buffer of one second.
const BACKLOG_MAX: Nanos = Nanos::from_secs(1);

/// A link with a packet fault.
pub(super) struct ImpairedLink {
    impairment: LinkImpairment,
    /// Ordinal of the next packet under the current seed.
    ordinal: u64,
    /// Time at which the last queued packet has passed the limited bandwidth, so that the next one
    /// can begin.
    bandwidth_free_at: Nanos,
    queue: Queue,
    counters: ImpairmentCounters,
}

impl ImpairedLink {
    pub(super) fn new(impairment: LinkImpairment) -> ImpairedLink {
        let queue = Queue::default();
        ImpairedLink {
            impairment,
            ordinal: 0,
            bandwidth_free_at: Nanos::ZERO,
            queue,
            counters: ImpairmentCounters::default(),
        }
    }

    pub(super) fn impairment(&self) -> &LinkImpairment {
        &self.impairment
    }

    pub(super) fn counters(&self) -> ImpairmentCounters {
        self.counters
    }

    /// Changes the packet fault. Waiting packets keep their due times. The ordinal continues unless
    /// the seed changes.
    pub(super) fn change(&mut self, impairment: LinkImpairment) {
        if impairment.seed != self.impairment.seed {
            self.ordinal = 0;
        }
        self.impairment = impairment;
    }

    /// Queues an arriving packet, or counts the packet as lost.
    pub(super) fn arrive(&mut self, packet: &[u8], now: Nanos) {
        let fate = fate(&self.impairment.fault, self.impairment.seed, self.ordinal);
        self.ordinal += 1;
        self.counters.seen += 1;
        if fate.lost {
            self.counters.lost += 1;
            return;
        }
        self.enqueue(packet, now, fate.delay);
        if let Some(delay) = fate.double {
            self.counters.duplicated += u64::from(self.enqueue(packet, now, delay));
        }
    }

    /// Queues a packet for the time that it takes at the limited bandwidth, and then for `delay`.
    /// Returns false if the queue is full or the packet would wait too long for bandwidth.
    fn enqueue(&mut self, packet: &[u8], now: Nanos, delay: Nanos) -> bool {
        let begin = self.bandwidth_free_at.max(now);
        let is_accepted = begin.0 - now.0 <= BACKLOG_MAX.0 && {
            let end = Nanos(begin.0.saturating_add(self.transmission_time(packet.len())));
            let is_accepted =
                self.queue.push(packet.to_vec(), now, Nanos(end.0.saturating_add(delay.0)));
            if is_accepted {
                self.bandwidth_free_at = end;
            }
            is_accepted
        };
        self.counters.overflowed += u64::from(!is_accepted);
        is_accepted
    }

    /// Time that `bytes` take at the current bandwidth, in nanoseconds.
    fn transmission_time(&self, bytes: usize) -> u64 {
        match self.impairment.fault.bandwidth {
            0 => 0,
            bandwidth => (bytes as u64).saturating_mul(1_000_000_000) / bandwidth,
        }
    }

    /// Time at which the next packet is due.
    pub(super) fn next_due(&self) -> Option<Nanos> {
        self.queue.next_due()
    }

    /// Removes the next packet that is due by `now`. The caller reports the result of sending it to
    /// [`ImpairedLink::count_sent`].
    pub(super) fn pop_due(&mut self, now: Nanos) -> Option<Vec<u8>> {
        let (next, is_ahead) = self.queue.pop(now)?;
        self.counters.reordered += u64::from(is_ahead);
        self.counters.delayed += u64::from(next.due > next.arrived);
        Some(next.packet)
    }

    /// Removes all waiting packets in order of arrival, because the link is healed.
    pub(super) fn release(&mut self) -> Vec<Vec<u8>> {
        let all = self.queue.take_all();
        self.counters.delayed += all.len() as u64;
        self.bandwidth_free_at = Nanos::ZERO;
        all.into_iter().map(|waiting| waiting.packet).collect()
    }

    /// Counts a packet as sent if the kernel accepted it, otherwise as lost to a full buffer.
    pub(super) fn count_sent(&mut self, is_accepted: bool) {
        match is_accepted {
            true => self.counters.sent += 1,
            false => self.counters.overflowed += 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use tribunal_history::{Link, NodeId, PPM, PacketFault};

    use super::*;

    fn impaired_link(fault: PacketFault) -> ImpairedLink {
        let link = Link::between(NodeId(1), NodeId(2));
        ImpairedLink::new(LinkImpairment { link, peer: Ipv4Addr::LOCALHOST, fault, seed: 1 })
    }

    fn millis(count: u64) -> Nanos {
        Nanos::from_millis(count)
    }

    #[test]
    fn bandwidth_spaces_packets_and_bounds_the_wait() {
        let mut impaired_link =
            impaired_link(PacketFault { bandwidth: 1_000, ..PacketFault::default() });
        // 100 bytes take 100 ms. The eleventh packet waits one second, and the twelfth would wait
        // longer.
        (0..20).for_each(|_| impaired_link.arrive(&[0; 100], millis(5)));
        assert_eq!(impaired_link.counters().overflowed, 9);
        let mut times = Vec::new();
        while let Some(due) = impaired_link.next_due() {
            times.push(due.as_millis());
            impaired_link.pop_due(due);
        }
        assert_eq!(times, (1..=11).map(|count| 5 + 100 * count).collect::<Vec<_>>());
        assert_eq!((impaired_link.counters().delayed, impaired_link.counters().reordered), (11, 0));
        // The link cannot save up bandwidth while it is idle.
        impaired_link.arrive(&[0; 100], millis(9_000));
        assert_eq!(impaired_link.next_due(), Some(millis(9_100)));
    }

    #[test]
    fn a_heal_releases_packets_in_order_of_arrival() {
        let (delay, jitter) = (millis(50), millis(40));
        let mut impaired_link =
            impaired_link(PacketFault { delay, jitter, ..PacketFault::default() });
        (0..100).for_each(|name| impaired_link.arrive(&[name], Nanos::ZERO));
        assert!(impaired_link.pop_due(millis(9)).is_none());
        assert_eq!(impaired_link.release().concat(), (0..100).collect::<Vec<_>>());
        assert_eq!((impaired_link.next_due(), impaired_link.counters().delayed), (None, 100));
    }

    #[test]
    fn reordered_and_duplicated_packets_are_counted() {
        let mut impaired_link = impaired_link(PacketFault {
            delay: millis(50),
            reorder_ppm: PPM / 2,
            duplicate_ppm: PPM,
            ..PacketFault::default()
        });
        (0..100).for_each(|name| impaired_link.arrive(&[name], Nanos::ZERO));
        while let Some(due) = impaired_link.next_due() {
            impaired_link.pop_due(due);
            impaired_link.count_sent(true);
        }
        let counters = impaired_link.counters();
        assert_eq!((counters.seen, counters.sent, counters.duplicated), (100, 200, 100));
        assert!(counters.reordered > 20 && counters.delayed > 20, "{counters:?}");
    }

    #[test]
    fn only_another_seed_resets_the_ordinal() {
        let mut impaired_link =
            impaired_link(PacketFault { loss_ppm: PPM / 10, ..PacketFault::default() });
        (0..10).for_each(|_| impaired_link.arrive(&[0], Nanos::ZERO));
        let impairment = *impaired_link.impairment();
        impaired_link.change(LinkImpairment { fault: PacketFault::default(), ..impairment });
        assert_eq!(impaired_link.ordinal, 10);
        impaired_link.change(LinkImpairment { seed: 2, ..impairment });
        assert_eq!((impaired_link.ordinal, impaired_link.counters().seen), (0, 10));
    }
}
