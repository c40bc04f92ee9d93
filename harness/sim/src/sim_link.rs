//! Directed link between two nodes, or between the clients and a node.

use std::collections::VecDeque;

use tribunal_cluster::LinkState;
use tribunal_history::{Nanos, PPM, PacketFault, Random};

use crate::bursts::Bursts;
use crate::conditions::{Conditions, Delay, Transport};
use crate::draw_seeds::{Ordinal, PlaceSeeds};
use crate::event::Packet;
use crate::send_queue::SendQueue;

/// Limit of packets that a cut link holds. Further packets are lost, as from a full buffer.
const HELD_MAX: usize = 1_024;
/// Number of recent messages that a replay fault can repeat.
const RECENT_MAX: usize = 64;
/// Delay until a stream retransmits a lost packet for the first time. The delay doubles with each
/// further retransmission.
pub(crate) const FIRST_RETRANSMIT_DELAY: Nanos = Nanos::from_millis(200);
/// Limit of retransmissions per packet. The last one always succeeds, so a stream loses no packet.
const RETRANSMITS_MAX: u32 = 5;

/// Counts of packets on a link: evidence that a fault had an effect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Traffic {
    /// Packets that a fault held, refused or answered with a reset.
    pub(crate) stopped: u64,
    /// Packets that a fault delayed, lost, duplicated or reordered.
    pub(crate) affected: u64,
    /// Damaged packets whose checksum revealed the damage.
    pub(crate) damaged: u64,
    /// Old messages that a replay fault repeated.
    pub(crate) replayed: u64,
    /// Replies that a fault dropped.
    pub(crate) replies_dropped: u64,
    /// Packets that reached their receiver.
    pub(crate) passed: u64,
}

impl Traffic {
    pub(crate) fn add(&mut self, other: Traffic) {
        self.stopped += other.stopped;
        self.affected += other.affected;
        self.damaged += other.damaged;
        self.replayed += other.replayed;
        self.replies_dropped += other.replies_dropped;
        self.passed += other.passed;
    }

    pub(crate) const fn since(self, earlier: Traffic) -> Traffic {
        Traffic {
            stopped: self.stopped - earlier.stopped,
            affected: self.affected - earlier.affected,
            damaged: self.damaged - earlier.damaged,
            replayed: self.replayed - earlier.replayed,
            replies_dropped: self.replies_dropped - earlier.replies_dropped,
            passed: self.passed - earlier.passed,
        }
    }
}

/// Outcome of sending one packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Fate {
    /// Time until the packet arrives; `None` if it is lost.
    pub(crate) wait: Option<Nanos>,
    /// Time until its duplicate arrives; `None` without a duplicate.
    pub(crate) duplicate_wait: Option<Nanos>,
    /// True if a fault changed the outcome.
    is_affected: bool,
}

impl Fate {
    pub(crate) const fn lost(is_affected: bool) -> Fate {
        Fate { wait: None, duplicate_wait: None, is_affected }
    }

    /// Arrival times of a packet that is sent now and of its duplicate. On a stream, `last` is the
    /// arrival of the previous packet; this one follows it and takes its place.
    pub(crate) fn arrivals(self, now: Nanos, last: Option<&mut Nanos>) -> [Option<Nanos>; 2] {
        let mut at = self.wait.map(|wait| now + wait);
        if let Some((last, at)) = last.zip(at.as_mut()) {
            *at = (*at).max(*last + Nanos(1));
            *last = *at;
        }
        [at, self.duplicate_wait.map(|wait| now + wait)]
    }
}

#[derive(Debug)]
pub(crate) struct SimLink<M> {
    /// Numbers of the sending and the receiving endpoint: a node's id, or 0 for the clients.
    pub(crate) ends: (u16, u16),
    /// Seeds for the delay or loss of the packets.
    pub(crate) seeds: PlaceSeeds,
    pub(crate) state: LinkState,
    /// Number of connections that broke so far. A stream drops packets that were sent before the
    /// last break.
    pub(crate) epoch: u32,
    /// Packets held until the heal.
    pub(crate) held: VecDeque<Packet<M>>,
    pub(crate) traffic: Traffic,
    /// Numbers the packets sent at one instant.
    pub(crate) ordinal: Ordinal,
    /// Until this time the link has no connection, and all packets are lost.
    pub(crate) down_until: Nanos,
    /// Last messages sent, stored while a replay fault is in force.
    pub(crate) recent: VecDeque<M>,
    /// Bursts of loss; `None` if no fault causes bursts.
    pub(crate) bursts: Option<Bursts>,
    /// Delay of this link; `None` if all links have the delay of the conditions.
    pub(crate) delay: Option<Delay>,
    /// Arrival time of the last packet on the stream.
    pub(crate) last_arrival: Nanos,
    /// Packets that wait for limited bandwidth.
    pub(crate) send_queue: SendQueue<M>,
}

impl<M> SimLink<M> {
    pub(crate) fn new() -> SimLink<M> {
        SimLink {
            ends: (0, 0),
            seeds: PlaceSeeds::default(),
            state: LinkState::default(),
            epoch: 0,
            held: VecDeque::new(),
            traffic: Traffic::default(),
            ordinal: Ordinal::default(),
            down_until: Nanos::ZERO,
            recent: VecDeque::new(),
            bursts: None,
            delay: None,
            last_arrival: Nanos::ZERO,
            send_queue: SendQueue::new(),
        }
    }

    /// Returns true if the bandwidth is limited.
    pub(crate) const fn is_throttled(&self) -> bool {
        self.state.packet.bandwidth > 0
    }

    /// Returns true if a fault of the link looks at the content or the size of packets.
    pub(crate) const fn inspects_packets(&self) -> bool {
        let fault = &self.state.packet;
        fault.replay_ppm > 0 || fault.corrupt_ppm > 0 || fault.bandwidth > 0
    }

    /// Draws the outcome of sending a packet now, without its time in the send queue.
    pub(crate) fn fate(
        &mut self,
        now: Nanos,
        conditions: &Conditions,
        random: &mut Random,
    ) -> Fate {
        let fate = match self.is_undisturbed(conditions) {
            true => {
                let wait = Some(conditions.delay.draw(random));
                Fate { wait, duplicate_wait: None, is_affected: false }
            }
            false => self.draw_fate(now, conditions, random),
        };
        self.traffic.affected += u64::from(fate.is_affected || self.is_throttled());
        fate
    }

    /// Whether a packet gets only the delay of the conditions, as most packets do.
    fn is_undisturbed(&self, conditions: &Conditions) -> bool {
        let fault = &self.state.packet;
        let of_fault = fault.loss_ppm | fault.duplicate_ppm | fault.reorder_ppm;
        (of_fault | conditions.loss_ppm | conditions.duplicate_ppm) == 0
            && (fault.delay.0 | fault.jitter.0) == 0
            && self.bursts.is_none()
    }

    #[inline(never)]
    fn draw_fate(&mut self, now: Nanos, conditions: &Conditions, random: &mut Random) -> Fate {
        let fault = &self.state.packet;
        let natural = conditions.delay.draw(random);
        let mut wait = natural + extra_delay(fault, random);
        let overtakes = fault.reorder_ppm > 0 && chance(random, fault.reorder_ppm);
        let steady = fault.loss_ppm.max(conditions.loss_ppm);
        let bursts = &mut self.bursts;
        let mut loss_at = |at: Nanos| {
            let is_burst = bursts.as_mut().is_some_and(|bursts| bursts.in_burst_at(now, at));
            if is_burst { steady.max(fault.burst_loss_ppm) } else { steady }
        };
        let stream = conditions.transport == Transport::Stream;
        let mut affected = fault.delay > Nanos::ZERO || fault.jitter > Nanos::ZERO;
        let mut duplicate_wait = None;
        if stream {
            let mut retransmit = FIRST_RETRANSMIT_DELAY;
            for _ in 0..RETRANSMITS_MAX {
                let loss = loss_at(now + (wait - natural));
                if loss == 0 || !chance(random, loss) {
                    break;
                }
                wait = wait + retransmit;
                retransmit = retransmit.times(2);
                // Loss at the rate of the conditions is no evidence of a fault.
                affected |= loss > conditions.loss_ppm;
            }
        } else {
            if overtakes {
                wait = natural;
                affected = true;
            }
            let loss = loss_at(now);
            if loss > 0 && chance(random, loss) {
                return Fate::lost(loss > conditions.loss_ppm);
            }
            let twice = fault.duplicate_ppm.max(conditions.duplicate_ppm);
            if twice > 0 && chance(random, twice) {
                duplicate_wait = Some(wait + conditions.delay.draw(random));
                affected |= twice > conditions.duplicate_ppm;
            }
        }
        Fate { wait: Some(wait), duplicate_wait, is_affected: affected }
    }

    /// Stores a message for later replays.
    pub(crate) fn remember(&mut self, message: &M)
    where
        M: Clone,
    {
        if self.recent.len() == RECENT_MAX {
            self.recent.pop_front();
        }
        self.recent.push_back(message.clone());
    }

    /// Holds a packet on a cut link. Returns false if the limit is reached; the packet is then
    /// lost.
    pub(crate) fn hold(&mut self, packet: Packet<M>) -> bool {
        self.traffic.stopped += 1;
        let has_room = self.held.len() < HELD_MAX;
        if has_room {
            self.held.push_back(packet);
        }
        has_room
    }

    /// Breaks the connection: packets in transit, held packets and queued packets are lost.
    pub(crate) fn disconnect(&mut self) {
        self.epoch = self.epoch.wrapping_add(1);
        self.held.clear();
        self.send_queue.clear();
        self.last_arrival = Nanos::ZERO;
    }
}

fn extra_delay(fault: &PacketFault, random: &mut Random) -> Nanos {
    if fault.jitter == Nanos::ZERO {
        return fault.delay;
    }
    let least = fault.delay.since(fault.jitter);
    Nanos(random.between(least.0, (fault.delay + fault.jitter).0))
}

fn chance(random: &mut Random, ppm: u32) -> bool {
    random.chance(u64::from(ppm), u64::from(PPM))
}

#[cfg(test)]
mod tests {
    use tribunal_history::{LinkFault, Seed};

    use super::*;

    fn under(fault: PacketFault) -> SimLink<()> {
        SimLink { state: LinkState::under(LinkFault::Packet(fault)), ..SimLink::new() }
    }

    fn fates(link: &mut SimLink<()>, conditions: &Conditions) -> Vec<Fate> {
        let mut random = Seed(5).random();
        (0..2_000).map(|number| link.fate(Nanos(number * 1_000), conditions, &mut random)).collect()
    }

    #[test]
    fn the_shortcut_for_undisturbed_links_changes_no_fate() {
        let changes: [fn(&mut PacketFault, &mut Conditions); 8] = [
            |_, _| {},
            |fault, _| fault.loss_ppm = PPM / 2,
            |fault, _| fault.duplicate_ppm = PPM / 2,
            |fault, _| fault.reorder_ppm = PPM / 2,
            |fault, _| fault.delay = Nanos(50),
            |fault, _| fault.jitter = Nanos(50),
            |_, conditions| conditions.loss_ppm = PPM / 2,
            |_, conditions| conditions.duplicate_ppm = PPM / 2,
        ];
        for transport in [Transport::Stream, Transport::Datagram] {
            for change in changes {
                let mut conditions = Conditions::LOCAL.with_transport(transport);
                let mut link = under(PacketFault::CLEAR);
                change(&mut link.state.packet, &mut conditions);
                for seed in (0..50).map(Seed) {
                    let expected = link.draw_fate(Nanos(1), &conditions, &mut seed.random());
                    assert_eq!(link.fate(Nanos(1), &conditions, &mut seed.random()), expected);
                }
            }
        }
    }

    #[test]
    fn a_stream_neither_loses_nor_duplicates() {
        let lossy = PacketFault { loss_ppm: 300_000, duplicate_ppm: 300_000, ..PacketFault::CLEAR };
        let fates = fates(&mut under(lossy), &Conditions::LOCAL);
        assert!(fates.iter().all(|fate| fate.wait.is_some() && fate.duplicate_wait.is_none()));
    }

    #[test]
    fn datagrams_are_lost_duplicated_and_reordered() {
        let conditions = Conditions::LOCAL.with_transport(Transport::Datagram);
        let fault = PacketFault { loss_ppm: 100_000, duplicate_ppm: 100_000, ..PacketFault::CLEAR };
        let fates = fates(&mut under(fault), &conditions);
        let lost = fates.iter().filter(|fate| fate.wait.is_none()).count();
        let doubled = fates.iter().filter(|fate| fate.duplicate_wait.is_some()).count();
        assert!((120..280).contains(&lost) && (100..280).contains(&doubled), "{lost} {doubled}");
        let came: Vec<_> = fates.iter().filter_map(|fate| fate.wait).collect();
        // The packets are sent 1 µs apart.
        assert!(came.windows(2).any(|pair| pair[0] > pair[1] + Nanos(1_000)), "some overtake");
    }

    #[test]
    fn losses_without_a_fault_are_no_evidence() {
        for transport in [Transport::Stream, Transport::Datagram] {
            let rough =
                Conditions { loss_ppm: 200_000, duplicate_ppm: 200_000, ..Conditions::LOCAL };
            let mut link = under(PacketFault::CLEAR);
            let fates = fates(&mut link, &rough.with_transport(transport));
            assert_ne!(fates, self::fates(&mut under(PacketFault::CLEAR), &Conditions::LOCAL));
            assert_eq!(link.traffic.affected, 0, "{transport:?}");
            let mut link = under(PacketFault { loss_ppm: 300_000, ..PacketFault::CLEAR });
            self::fates(&mut link, &rough.with_transport(transport));
            assert!(link.traffic.affected > 400, "{transport:?}: {}", link.traffic.affected);
        }
    }

    #[test]
    fn a_cut_link_holds_a_limited_number_of_packets() {
        let mut link: SimLink<u64> = SimLink::new();
        let kept = (0..2_000).filter(|number| link.hold(Packet::Peer(*number))).count();
        assert_eq!((kept, link.traffic.stopped), (HELD_MAX, 2_000));
        link.disconnect();
        assert_eq!((link.held.len(), link.epoch), (0, 1));
    }
}
