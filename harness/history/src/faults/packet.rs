//! Faults of a link's packets.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::Nanos;

/// One million: the probability 1 in parts per million.
pub const PPM: u32 = 1_000_000;

/// Maximum loss at which a cluster must still answer, in parts per million. At this rate, four
/// transmissions in a row are all lost in less than 1 % of cases. TCP, whose first retransmission
/// timeout is 200 ms and doubles, needs 1.4 s for them, so most followers keep up with their
/// leader.
const LOSS_MAX: u32 = 300_000;
/// Maximum delay at which a cluster must still answer. An operation takes four one-way trips (from
/// a follower to the leader, from the leader to a majority, and back), and clients wait one second.
const DELAY_MAX: Nanos = Nanos::from_millis(250);
/// Minimum bandwidth at which a cluster must still answer, in bytes per second. It is enough for 40
/// small packets per second including headers: ten heartbeats, ten entries, and the answers to as
/// many messages of the other end.
const BANDWIDTH_MIN: u64 = 4_000;

/// Maximum corruption at which a cluster must still answer, in parts per million of the packets.
/// Each corrupted packet ends a connection.
const CORRUPT_MAX: u32 = 50_000;
/// Maximum length of a loss burst at which a cluster must still answer.
const BURST_MAX: Nanos = Nanos::from_millis(250);

/// Faults of the packets on one directed link. The default changes nothing.
///
/// All fields are integers, because a seed must reproduce the treatment of every packet.
/// Probabilities are in parts per million and drawn independently for each packet. On a link that
/// is a byte stream (a proxy), only delay, jitter and bandwidth apply, and the order of bytes is
/// kept.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct PacketFault {
    /// Packets that are lost, per million; below 1,000,000.
    #[cfg_attr(feature = "schema", schemars(range(max = 999_999)))]
    pub loss_ppm: u32,
    /// Additional delay of each packet; at most 10 s.
    pub delay: Nanos,
    /// Largest deviation from `delay` in both directions, uniformly distributed; at most `delay`.
    pub jitter: Nanos,
    /// Packets that arrive twice, per million.
    #[cfg_attr(feature = "schema", schemars(range(max = 1_000_000)))]
    pub duplicate_ppm: u32,
    /// Packets that skip the delay and so overtake earlier packets, per million. Needs a `delay`.
    #[cfg_attr(feature = "schema", schemars(range(max = 1_000_000)))]
    pub reorder_ppm: u32,
    /// Bytes per second on each link, for all its connections together: at least 1,000, or 0 for no
    /// limit.
    pub bandwidth: u64,
    /// Packets that are lost during a burst, per million. The times between bursts and their
    /// lengths are distributed exponentially: the model of Gilbert (1960) and Elliott (1963).
    /// Simulator only.
    #[serde(skip_serializing_if = "is_zero")]
    pub burst_loss_ppm: u32,
    /// Mean time from the end of one burst to the beginning of the next, in nanoseconds; at least 1
    /// ms.
    #[serde(skip_serializing_if = "is_zero_time")]
    #[cfg_attr(feature = "schema", schemars(with = "u64"))]
    pub burst_every: Nanos,
    /// Mean length of a burst, in nanoseconds; at least 1 ms.
    #[serde(skip_serializing_if = "is_zero_time")]
    #[cfg_attr(feature = "schema", schemars(with = "u64"))]
    pub burst_lasts: Nanos,
    /// Packets in which bits flip, per million. If frames have a checksum, the receiver closes the
    /// connection or drops the datagram. Simulator only.
    #[serde(skip_serializing_if = "is_zero")]
    #[cfg_attr(feature = "schema", schemars(range(max = 1_000_000)))]
    pub corrupt_ppm: u32,
    /// Packets after which the link sends an older packet again, per million. The copy may arrive
    /// after the receiver has restarted or entered a new term. Simulator only.
    #[serde(skip_serializing_if = "is_zero")]
    #[cfg_attr(feature = "schema", schemars(range(max = 1_000_000)))]
    pub replay_ppm: u32,
}

fn is_zero(ppm: &u32) -> bool {
    *ppm == 0
}

fn is_zero_time(time: &Nanos) -> bool {
    *time == Nanos::ZERO
}

impl PacketFault {
    /// A fault that changes no packet.
    pub const CLEAR: PacketFault = PacketFault {
        loss_ppm: 0,
        delay: Nanos::ZERO,
        jitter: Nanos::ZERO,
        duplicate_ppm: 0,
        reorder_ppm: 0,
        bandwidth: 0,
        burst_loss_ppm: 0,
        burst_every: Nanos::ZERO,
        burst_lasts: Nanos::ZERO,
        corrupt_ppm: 0,
        replay_ppm: 0,
    };

    /// Returns true if the fault changes no packet.
    pub fn is_clear(self) -> bool {
        self == PacketFault::CLEAR
    }

    /// Returns true if the fault loses, duplicates or reorders packets, which is impossible on a
    /// byte stream.
    pub const fn needs_packets(self) -> bool {
        self.loss_ppm > 0 || self.duplicate_ppm > 0 || self.reorder_ppm > 0
    }

    /// Returns true if only a simulated link supports the fault.
    pub const fn needs_simulation(self) -> bool {
        self.burst_loss_ppm > 0 || self.corrupt_ppm > 0 || self.replay_ppm > 0
    }

    /// Returns true if the fault may stop a protocol whose timeouts are in the range of seconds.
    /// Such a link counts as cut when the engine decides whether a cluster must still answer.
    pub fn may_stall(self) -> bool {
        self.loss_ppm > LOSS_MAX
            || self.delay + self.jitter > DELAY_MAX
            || (1..BANDWIDTH_MIN).contains(&self.bandwidth)
            || self.corrupt_ppm > CORRUPT_MAX
            || (self.burst_loss_ppm > 0
                && (self.burst_lasts > BURST_MAX || self.burst_every < self.burst_lasts.times(4)))
    }

    /// Combines two faults by taking the stronger value of each effect. Commutative, associative
    /// and idempotent.
    #[must_use]
    pub fn merge(self, other: PacketFault) -> PacketFault {
        PacketFault {
            loss_ppm: self.loss_ppm.max(other.loss_ppm),
            delay: self.delay.max(other.delay),
            jitter: self.jitter.max(other.jitter),
            duplicate_ppm: self.duplicate_ppm.max(other.duplicate_ppm),
            reorder_ppm: self.reorder_ppm.max(other.reorder_ppm),
            bandwidth: match (self.bandwidth, other.bandwidth) {
                (0, limit) | (limit, 0) => limit,
                (one, other) => one.min(other),
            },
            burst_loss_ppm: self.burst_loss_ppm.max(other.burst_loss_ppm),
            burst_every: match (self.burst_every, other.burst_every) {
                (Nanos::ZERO, every) | (every, Nanos::ZERO) => every,
                (one, other) => one.min(other),
            },
            burst_lasts: self.burst_lasts.max(other.burst_lasts),
            corrupt_ppm: self.corrupt_ppm.max(other.corrupt_ppm),
            replay_ppm: self.replay_ppm.max(other.replay_ppm),
        }
    }
}

/// Short description, such as `10 % loss, delay 50.0 ms ± 10.0 ms`, or `no impairment`.
impl fmt::Display for PacketFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts = Vec::new();
        let mut share = |ppm, what| {
            if ppm > 0 {
                parts.push(format!("{} {what}", Percent(ppm)));
            }
        };
        share(self.loss_ppm, "loss");
        share(self.duplicate_ppm, "duplicated");
        share(self.reorder_ppm, "reordered");
        match (self.delay, self.jitter) {
            (Nanos::ZERO, Nanos::ZERO) => {}
            (delay, Nanos::ZERO) => parts.push(format!("delay {delay}")),
            (delay, jitter) => parts.push(format!("delay {delay} ± {jitter}")),
        }
        match self.bandwidth {
            0 => {}
            bytes @ 1..1_000 => parts.push(format!("{bytes} B/s")),
            bytes @ 1_000..1_000_000 => parts.push(format!("{} kB/s", InUnit(bytes, 1_000))),
            bytes => parts.push(format!("{} MB/s", InUnit(bytes, 1_000_000))),
        }
        if self.burst_loss_ppm > 0 {
            let (lasts, every) = (self.burst_lasts, self.burst_every);
            let share = Percent(self.burst_loss_ppm);
            parts.push(format!("{share} loss in bursts of {lasts} every {every}"));
        }
        for (ppm, what) in [(self.corrupt_ppm, "corrupted"), (self.replay_ppm, "replayed")] {
            if ppm > 0 {
                parts.push(format!("{} {what}", Percent(ppm)));
            }
        }
        if parts.is_empty() {
            return f.write_str("no impairment");
        }
        f.write_str(&parts.join(", "))
    }
}

/// Parts per million as a percentage, without trailing zeros.
struct Percent(u32);

impl fmt::Display for Percent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let fraction = format!("{:04}", self.0 % 10_000);
        match fraction.trim_end_matches('0') {
            "" => write!(f, "{} %", self.0 / 10_000),
            digits => write!(f, "{}.{digits} %", self.0 / 10_000),
        }
    }
}

/// A number and a larger unit in which it is shown, truncated to one decimal, without a trailing
/// zero.
struct InUnit(u64, u64);

impl fmt::Display for InUnit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let InUnit(number, unit) = *self;
        match number % unit * 10 / unit {
            0 => write!(f, "{}", number / unit),
            tenth => write!(f, "{}.{tenth}", number / unit),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merged_faults_keep_the_stronger_effects() {
        let slow = PacketFault { delay: Nanos(5), bandwidth: 100, ..PacketFault::default() };
        let lossy = PacketFault { loss_ppm: 7, bandwidth: 50, ..PacketFault::default() };
        let both = PacketFault { loss_ppm: 7, bandwidth: 50, ..slow };
        assert_eq!(slow.merge(lossy), both);
        assert_eq!(lossy.merge(slow), both);
        assert_eq!(both.merge(both), both);
        assert_eq!(both.merge(PacketFault::default()), both);
        assert!(PacketFault::default().is_clear() && !both.is_clear());
    }

    #[test]
    fn faults_have_a_short_description() {
        let description = |fault: PacketFault| fault.to_string();
        assert_eq!(description(PacketFault::CLEAR), "no impairment");
        let odd = PacketFault {
            burst_loss_ppm: 800_000,
            burst_every: Nanos::from_secs(1),
            burst_lasts: Nanos::from_millis(50),
            corrupt_ppm: 10_000,
            replay_ppm: 20_000,
            ..PacketFault::CLEAR
        };
        assert_eq!(
            description(odd),
            "80 % loss in bursts of 50.0 ms every 1.00 s, 1 % corrupted, 2 % replayed"
        );
        let all = PacketFault {
            loss_ppm: 125_000,
            duplicate_ppm: 50_000,
            reorder_ppm: 1,
            delay: Nanos::from_millis(50),
            jitter: Nanos::from_millis(10),
            bandwidth: 64_500,
            ..PacketFault::CLEAR
        };
        assert_eq!(
            description(all),
            "12.5 % loss, 5 % duplicated, 0.0001 % reordered, delay 50.0 ms ± 10.0 ms, 64.5 kB/s"
        );
        assert_eq!(description(PacketFault { bandwidth: 999, ..PacketFault::CLEAR }), "999 B/s");
        assert_eq!(
            description(PacketFault { bandwidth: 2_000_000, ..PacketFault::CLEAR }),
            "2 MB/s"
        );
    }

    #[test]
    fn strong_packet_faults_may_stall_a_protocol() {
        let bearable = PacketFault {
            loss_ppm: LOSS_MAX,
            delay: Nanos::from_millis(200),
            jitter: Nanos::from_millis(50),
            bandwidth: BANDWIDTH_MIN,
            ..PacketFault::CLEAR
        };
        assert!(!bearable.may_stall() && !PacketFault::CLEAR.may_stall());
        assert!(PacketFault { loss_ppm: LOSS_MAX + 1, ..bearable }.may_stall());
        assert!(PacketFault { delay: DELAY_MAX, ..bearable }.may_stall());
        assert!(PacketFault { bandwidth: BANDWIDTH_MIN - 1, ..bearable }.may_stall());
        assert!(PacketFault { corrupt_ppm: CORRUPT_MAX + 1, ..bearable }.may_stall());
        let burst = PacketFault {
            burst_loss_ppm: 1,
            burst_every: Nanos::from_secs(1),
            burst_lasts: BURST_MAX,
            ..bearable
        };
        assert!(!burst.may_stall());
        assert!(PacketFault { burst_every: Nanos::from_millis(999), ..burst }.may_stall());
    }
}
