//! Random packet faults.

use tribunal_history::{
    Direction, FaultSpec, Nanos, PPM, PacketFault, PlannedKind, Random, Targets,
};

use crate::Medium;

/// Kind of a packet fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Impairment {
    Loss,
    Delay,
    Duplicate,
    Reorder,
    Bandwidth,
    Burst,
    Corrupt,
    Replay,
}

/// Kinds that all links with packets support. Byte streams support only [`STREAM_IMPAIRMENTS`].
const PACKET_IMPAIRMENTS: &[Impairment] = &[
    Impairment::Loss,
    Impairment::Delay,
    Impairment::Duplicate,
    Impairment::Reorder,
    Impairment::Bandwidth,
];
const STREAM_IMPAIRMENTS: &[Impairment] = &[Impairment::Delay, Impairment::Bandwidth];

/// Draws a fault of this kind. Without a kind, draws one or two that the medium supports.
///
/// The strength is limited so that a majority continues to work. Elections begin after half a
/// second without messages at the earliest, clients wait one second, and no fault counts as a cut
/// ([`PacketFault::may_stall`]). Two kinds together have half the strength.
pub(crate) fn draw(
    impairment: Option<Impairment>,
    medium: Medium,
    random: &mut Random,
) -> FaultSpec {
    let fault = match impairment {
        Some(impairment) => impairment.draw(Strength::Whole, random),
        None => mixed(medium, random),
    };
    let (targets, direction) = draw_targets(random);
    FaultSpec::new(PlannedKind::Packet { direction, fault }, targets)
}

/// Draws a fault as [`draw`] does, but for connections between clients and nodes, which are
/// streams.
pub(crate) fn draw_of_clients(impairment: Option<Impairment>, random: &mut Random) -> FaultSpec {
    let fault = match impairment {
        Some(impairment) => impairment.draw(Strength::Whole, random),
        None => mixed(Medium::Streams, random),
    };
    let (targets, direction) = draw_targets(random);
    FaultSpec::new(PlannedKind::ClientPacket { direction, fault }, targets)
}

fn mixed(medium: Medium, random: &mut Random) -> PacketFault {
    let mut impairments = match medium {
        Medium::Packets => PACKET_IMPAIRMENTS.to_vec(),
        Medium::Streams => STREAM_IMPAIRMENTS.to_vec(),
    };
    random.shuffle(&mut impairments);
    if random.chance(1, 2) {
        return impairments[0].draw(Strength::Whole, random);
    }
    impairments.iter().take(2).fold(PacketFault::CLEAR, |fault, impairment| {
        fault.merge(impairment.draw(Strength::Half, random))
    })
}

/// Draws the targets: all links, or the links of a few nodes in one or both directions.
fn draw_targets(random: &mut Random) -> (Targets, Option<Direction>) {
    let targets = match random.below(6) {
        0 | 1 => return (Targets::All, None),
        2 | 3 => Targets::Leader,
        4 => Targets::One,
        _ => Targets::Minority,
    };
    let direction = match random.below(4) {
        0 => Some(Direction::Inbound),
        1 => Some(Direction::Outbound),
        _ => None,
    };
    (targets, direction)
}

#[derive(Clone, Copy)]
enum Strength {
    Whole,
    Half,
}

impl Impairment {
    fn draw(self, strength: Strength, random: &mut Random) -> PacketFault {
        let at_most = |most: u64| match strength {
            Strength::Whole => most,
            Strength::Half => most / 2,
        };
        let clear = PacketFault::CLEAR;
        match self {
            Impairment::Loss => {
                PacketFault { loss_ppm: percent(random.between(5, at_most(30))), ..clear }
            }
            Impairment::Duplicate => {
                PacketFault { duplicate_ppm: percent(random.between(5, at_most(50))), ..clear }
            }
            Impairment::Delay => {
                let delay = random.between(20, at_most(200));
                // Half of the faults delay all packets equally. The jitter is at most 50 ms,
                // because the longest delay plus half of this delay would exceed the limit of
                // [`PacketFault::may_stall`].
                let jitter = match random.below(2) {
                    0 => 0,
                    _ => random.between(1, (delay / 2).min(50)),
                };
                let (delay, jitter) = (Nanos::from_millis(delay), Nanos::from_millis(jitter));
                PacketFault { delay, jitter, ..clear }
            }
            Impairment::Reorder => PacketFault {
                reorder_ppm: percent(random.between(5, at_most(50))),
                // Packets can only overtake others if those are delayed.
                delay: Nanos::from_millis(random.between(10, at_most(50))),
                ..clear
            },
            Impairment::Bandwidth => {
                // 4 to 128 kB/s, or 16 to 128 kB/s at half strength, with equal probability for
                // each doubling.
                let doublings = match strength {
                    Strength::Whole => random.below(5),
                    Strength::Half => random.between(2, 4),
                };
                let low = 4_u64 << doublings;
                PacketFault { bandwidth: random.between(low, 2 * low) * 1_000, ..clear }
            }
            Impairment::Burst => PacketFault {
                burst_loss_ppm: percent(random.between(50, 100)),
                burst_every: Nanos::from_millis(random.between(500, 2_000)),
                burst_lasts: Nanos::from_millis(random.between(10, at_most(100))),
                ..clear
            },
            Impairment::Corrupt => {
                // 0.1 % to 3.2 %, with equal probability for each doubling.
                let low = 1_000_u64 << random.below(5);
                PacketFault { corrupt_ppm: random.between(low, 2 * low) as u32, ..clear }
            }
            Impairment::Replay => {
                PacketFault { replay_ppm: percent(random.between(1, at_most(20))), ..clear }
            }
        }
    }
}

const fn percent(share: u64) -> u32 {
    share as u32 * (PPM / 100)
}
