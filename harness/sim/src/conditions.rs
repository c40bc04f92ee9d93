//! Conditions without faults: delays, losses and duplicates of messages, and the duration of syncs
//! and starts.

use std::collections::BTreeMap;

use tribunal_history::{Nanos, Random};

use crate::sim_link::FIRST_RETRANSMIT_DELAY;

/// Distribution of a duration. Random draws use integers only, so that equal seeds give equal times
/// on any machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Delay {
    /// Always the same time.
    Constant(Nanos),
    /// Uniform between `min` and `max`.
    Uniform {
        /// Minimum.
        min: Nanos,
        /// Maximum.
        max: Nanos,
    },
    /// `min` plus an exponentially distributed time, which is limited to 20 times its mean.
    Exponential {
        /// Minimum.
        min: Nanos,
        /// Mean of the exponential part.
        mean: Nanos,
    },
    /// Uniform between `min` and `usual`, except for a few draws between `usual` and `max`.
    HeavyTail {
        /// Minimum.
        min: Nanos,
        /// Upper limit of most draws.
        usual: Nanos,
        /// Maximum.
        max: Nanos,
        /// Draws above `usual`, per million.
        tail_ppm: u32,
    },
}

impl Delay {
    /// Uniform delay of 0.2 to 30 ms, so that datagrams often overtake each other.
    pub const JITTER: Delay =
        Delay::Uniform { min: Nanos::from_micros(200), max: Nanos::from_millis(30) };
    /// Delay of 5 ms plus an exponential part with a mean of 10 ms, as between distant cities.
    pub const SLOW: Delay =
        Delay::Exponential { min: Nanos::from_millis(5), mean: Nanos::from_millis(10) };
    /// Constant delay of 40 ms.
    pub const LONG_DISTANCE: Delay = Delay::Constant(Nanos::from_millis(40));
    /// Delay in a local network in which one message in a hundred takes up to 300 ms.
    pub const TAIL: Delay = Delay::HeavyTail {
        min: Nanos::from_micros(200),
        usual: Nanos::from_millis(1),
        max: Nanos::from_millis(300),
        tail_ppm: 10_000,
    };

    /// Constant delay that equals the median; for `HeavyTail`, the median of the draws outside the
    /// tail.
    #[must_use]
    pub const fn usual(self) -> Delay {
        let time = match self {
            Delay::Constant(time) => time,
            Delay::Uniform { min, max } => Nanos(min.0.midpoint(max.0)),
            Delay::Exponential { min, mean } => {
                Nanos(min.0 + ((mean.0 as u128 * LN_2) >> 16) as u64)
            }
            Delay::HeavyTail { min, usual, .. } => Nanos(min.0.midpoint(usual.0)),
        };
        Delay::Constant(time)
    }

    /// Draws the distribution of one link's delays, for a network whose links differ.
    pub(crate) fn draw_for_link(random: &mut Random) -> Delay {
        let all = [
            Conditions::LOCAL.delay,
            Delay::JITTER,
            Delay::SLOW,
            Delay::TAIL,
            Delay::LONG_DISTANCE,
        ];
        all[random.below(all.len() as u64) as usize]
    }

    /// Draws one duration.
    #[inline(always)]
    pub fn draw(self, random: &mut Random) -> Nanos {
        match self {
            Delay::Constant(time) => time,
            Delay::Uniform { min, max } => between(random, min, max),
            Delay::Exponential { min, mean } => min + exponential(random, mean),
            Delay::HeavyTail { min, usual, max, tail_ppm } => {
                if random.chance(u64::from(tail_ppm), 1_000_000) {
                    between(random, usual, max)
                } else {
                    between(random, min, usual)
                }
            }
        }
    }
}

fn between(random: &mut Random, min: Nanos, max: Nanos) -> Nanos {
    Nanos(random.between(min.0, max.0.max(min.0)))
}

/// Loss beyond which a correct leader with a short election timeout is deposed again and again.
const BEARABLE_LOSS_PPM: u32 = 200_000;

/// ln 2 in units of 1/65,536.
const LN_2: u128 = 45_426;

/// Draws an exponentially distributed time: −ln u times the mean, for a uniform u; at most 20 times
/// the mean. The binary logarithm of the mantissa is approximated linearly, with an error of at
/// most 0.086.
fn exponential(random: &mut Random, mean: Nanos) -> Nanos {
    let bits = random.bits() | 1;
    let zeros = u128::from(bits.leading_zeros());
    // The 16 bits after the leading 1.
    let mantissa = u128::from((bits << bits.leading_zeros() << 1) >> 48);
    let log2 = ((zeros + 1) << 16) - mantissa;
    let time = (u128::from(mean.0) * log2 * LN_2) >> 32;
    Nanos(u64::try_from(time).unwrap_or(u64::MAX).min(mean.0.saturating_mul(20)))
}

/// Transport of messages between nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum Transport {
    /// Like TCP: ordered, with retransmission. A packet is lost only when its connection breaks.
    #[default]
    Stream,
    /// Like UDP: each message can be delayed, lost, duplicated or overtaken on its own, and an old
    /// message can reach a restarted node.
    Datagram,
}

/// Behaviour of network, disks and process starts without faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Conditions {
    /// Transport of messages between nodes.
    pub transport: Transport,
    /// Delay of a message between nodes, or between a client and a node.
    pub delay: Delay,
    /// Gives each directed link its own delay distribution, drawn from the seed, instead of
    /// `delay`.
    pub is_uneven: bool,
    /// Lost packets per million.
    pub loss_ppm: u32,
    /// Lost packets per million of the datagrams with a payload, which are those with more than
    /// [`Conditions::PAYLOAD_BYTES`]. Votes and heartbeats are shorter and arrive, so leaders
    /// change while entries are missing on followers.
    pub payload_loss_ppm: u32,
    /// Duplicated packets per million; datagrams only.
    pub duplicate_ppm: u32,
    /// Duration of a sync.
    pub sync: Delay,
    /// Time from the start of a node until it is ready.
    pub start: Delay,
}

impl Conditions {
    /// Local network and fast disk: messages take 0.2 to 1 ms, syncs at least 0.3 ms.
    pub const LOCAL: Conditions = Conditions {
        transport: Transport::Stream,
        delay: Delay::Uniform { min: Nanos::from_micros(200), max: Nanos::from_millis(1) },
        is_uneven: false,
        loss_ppm: 0,
        payload_loss_ppm: 0,
        duplicate_ppm: 0,
        sync: Delay::Exponential { min: Nanos::from_micros(300), mean: Nanos::from_micros(500) },
        start: Delay::Uniform { min: Nanos::from_millis(20), max: Nanos::from_millis(60) },
    };

    /// Maximum size of a message without payload, in bytes. Such a message contains only a few
    /// small numbers.
    pub const PAYLOAD_BYTES: u64 = 7;

    /// Same conditions with constant delays, without loss and duplicates.
    #[must_use]
    pub const fn without_randomness(self) -> Conditions {
        Conditions {
            transport: self.transport,
            delay: self.delay.usual(),
            is_uneven: self.is_uneven,
            loss_ppm: 0,
            payload_loss_ppm: 0,
            duplicate_ppm: 0,
            sync: self.sync.usual(),
            start: self.start.usual(),
        }
    }

    /// Whether answers are often later than `timeout`: an ordinary round trip can take that long,
    /// very many packets are lost, or a lost packet holds back all later ones of its stream until
    /// it is sent again.
    pub fn stalls_longer_than(&self, timeout: Nanos) -> bool {
        let delay = if self.is_uneven { Delay::LONG_DISTANCE } else { self.delay };
        let longest = match delay {
            Delay::Constant(time) => time,
            Delay::Uniform { max, .. } => max,
            // One message in seven takes longer, and holds back the next ones of its stream.
            Delay::Exponential { min, mean } => min + mean.times(2),
            Delay::HeavyTail { usual, .. } => usual,
        };
        let is_slow = longest.times(2) >= timeout;
        let is_lossy = self.transport == Transport::Stream && self.loss_ppm > 0;
        is_slow || self.loss_ppm > BEARABLE_LOSS_PPM || is_lossy && FIRST_RETRANSMIT_DELAY > timeout
    }

    /// Same conditions with another transport.
    #[must_use]
    pub const fn with_transport(self, transport: Transport) -> Conditions {
        Conditions { transport, ..self }
    }
}

/// Names of the options for a simulated cluster, as in `--option NAME=VALUE`.
pub const SIM_OPTIONS: &[&str] = &["transport", "delay", "loss-ppm", "duplicate-ppm"];

/// Maximum of the options for lost and duplicated packets, per million.
const PPM_MAX: u32 = 300_000;

/// Invalid value of an option.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("option {name}={value} is invalid; give {known}")]
pub struct SimOptionError {
    name: &'static str,
    value: String,
    known: &'static str,
}

impl Conditions {
    /// Reads the conditions from a plan's options.
    ///
    /// # Errors
    /// If an option has an invalid value.
    pub fn read(options: &BTreeMap<String, String>) -> Result<Conditions, SimOptionError> {
        let invalid =
            |name, value: &str, known| Err(SimOptionError { name, value: value.to_owned(), known });
        let transport = match options.get("transport").map(String::as_str) {
            None | Some("stream") => Transport::Stream,
            Some("datagram") => Transport::Datagram,
            Some(value) => return invalid("transport", value, "stream or datagram"),
        };
        let delay = match options.get("delay").map(String::as_str) {
            None | Some("local") => Conditions::LOCAL.delay,
            Some("jitter") => Delay::JITTER,
            Some("slow") => Delay::SLOW,
            Some("tail") => Delay::TAIL,
            Some("constant") => Conditions::LOCAL.delay.usual(),
            Some("uneven") => Conditions::LOCAL.delay,
            Some(value) => {
                let known = "local, constant, jitter, slow, tail or uneven";
                return invalid("delay", value, known);
            }
        };
        let is_uneven = options.get("delay").is_some_and(|delay| delay == "uneven");
        let ppm = |name| match options.get(name) {
            None => Ok(0),
            Some(value) => match value.parse() {
                Ok(ppm) if ppm <= PPM_MAX => Ok(ppm),
                _ => invalid(name, value, "a number up to 300000").map(|_| 0),
            },
        };
        let (loss_ppm, duplicate_ppm) = (ppm("loss-ppm")?, ppm("duplicate-ppm")?);
        Ok(Conditions { transport, delay, is_uneven, loss_ppm, duplicate_ppm, ..Conditions::LOCAL })
    }
}

impl Default for Conditions {
    fn default() -> Self {
        Conditions::LOCAL
    }
}

#[cfg(test)]
mod tests {
    use tribunal_history::Seed;

    use super::*;

    fn draws(delay: Delay) -> Vec<u64> {
        let mut random = Seed(3).random();
        let mut drawn: Vec<u64> = (0..20_000).map(|_| delay.draw(&mut random).0).collect();
        drawn.sort_unstable();
        drawn
    }

    #[test]
    fn uniform_delays_cover_exactly_their_range() {
        let drawn = draws(Delay::Uniform { min: Nanos(10), max: Nanos(19) });
        assert_eq!((drawn[0], drawn[drawn.len() - 1]), (10, 19));
        let equal = draws(Delay::Constant(Nanos(7)));
        assert!(equal.iter().all(|time| *time == 7));
    }

    #[test]
    fn exponential_delays_have_the_right_mean_and_median() {
        let drawn = draws(Delay::Exponential { min: Nanos(0), mean: Nanos(1_000_000) });
        let mean = drawn.iter().sum::<u64>() / drawn.len() as u64;
        assert!((950_000..1_050_000).contains(&mean), "mean {mean}");
        let median = drawn[drawn.len() / 2];
        assert!((640_000..760_000).contains(&median), "median {median}, ln 2 is 693,147");
    }

    #[test]
    fn the_usual_time_is_the_median() {
        for delay in [Conditions::LOCAL.delay, Delay::JITTER, Delay::SLOW, Conditions::LOCAL.sync] {
            let (drawn, Delay::Constant(usual)) = (draws(delay), delay.usual()) else {
                panic!("the usual delay is constant");
            };
            let median = drawn[drawn.len() / 2];
            assert!(
                usual.0.abs_diff(median) < median / 20,
                "{usual} of {delay:?}, median {median}"
            );
        }
    }

    #[test]
    fn options_are_read_or_refused() {
        let read = |options: &[(&str, &str)]| {
            let options = options.iter().map(|(name, value)| (name.to_string(), value.to_string()));
            Conditions::read(&options.collect()).map_err(|error| error.to_string())
        };
        let conditions = read(&[("delay", "uneven"), ("loss-ppm", "2000")]).unwrap();
        assert_eq!((conditions.is_uneven, conditions.loss_ppm), (true, 2_000));
        let datagram = ("transport", "datagram");
        assert_eq!(read(&[datagram, ("duplicate-ppm", "7")]).unwrap().duplicate_ppm, 7);
        for (options, text) in [
            (&[("delay", "long")][..], "option delay=long is invalid; give local, constant"),
            (&[("loss-ppm", "300001")], "a number up to 300000"),
            (&[("loss-ppm", "-1")], "option loss-ppm=-1"),
            (&[("duplicate-ppm", "many")], "option duplicate-ppm=many"),
        ] {
            assert!(read(options).unwrap_err().contains(text), "{options:?}");
        }
    }

    #[test]
    fn a_heavy_tail_is_rare_and_long() {
        let (usual, max) = (Nanos(100), Nanos(10_000));
        let drawn = draws(Delay::HeavyTail { min: Nanos(1), usual, max, tail_ppm: 10_000 });
        let long = drawn.iter().filter(|time| **time > 100).count();
        assert!((100..300).contains(&long), "{long} of 20,000");
        assert!(drawn[drawn.len() - 1] <= 10_000);
    }
}
