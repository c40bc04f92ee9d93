//! The schedule of the nemesis: planned faults with their targets and times.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{
    ClockKind, CoverageMark, CrashPoint, Direction, DiskFault, FaultFamily, FaultId, FaultKind,
    Link, LinkFault, LinkHeal, Nanos, NodeId, PacketFault,
};

/// The fault schedule of a run. `run --schedule FILE` uses a schedule without the rest of a plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Schedule {
    /// Version of this format.
    pub tribunal_schedule: u32,
    /// The faults, ordered by id.
    pub faults: Vec<PlannedFault>,
}

impl Schedule {
    /// Version of the format that this code writes and reads.
    pub const VERSION: u32 = 1;

    /// Creates a schedule with these faults.
    pub const fn new(faults: Vec<PlannedFault>) -> Schedule {
        Schedule { tribunal_schedule: Self::VERSION, faults }
    }

    /// Families of the faults, in the order of reports.
    pub fn families(&self) -> Vec<FaultFamily> {
        FaultFamily::ALL
            .iter()
            .copied()
            .filter(|family| self.faults.iter().any(|fault| fault.family == *family))
            .collect()
    }
}

impl Default for Schedule {
    fn default() -> Schedule {
        Schedule::new(Vec::new())
    }
}

/// A planned fault. Its targets may be rules such as *the leader*, which are resolved at
/// installation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PlannedFault {
    /// Number of the fault, unique in the schedule.
    pub id: FaultId,
    /// Family of the fault.
    pub family: FaultFamily,
    /// Kind of the fault.
    pub kind: PlannedKind,
    /// Nodes or links to affect.
    pub targets: Targets,
    /// Time at which the fault begins.
    pub at: At,
    /// Duration in nanoseconds; `None` if the fault is not healed during the load.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lasts: Option<Nanos>,
}

impl PlannedFault {
    /// Returns true if the targets are not started with the other nodes.
    pub fn is_absence_from_start(&self) -> bool {
        self.is_absence() && self.at == At::Time(Nanos::ZERO)
    }

    /// Returns true if the targets leave and never return.
    pub fn is_departure(&self) -> bool {
        self.is_absence() && self.lasts.is_none()
    }

    /// Short name for tables.
    pub fn describe(&self) -> String {
        match (self.is_absence(), self.is_absence_from_start(), self.lasts) {
            (false, ..) => self.kind.describe(),
            (true, true, Some(_)) => "join".into(),
            (true, false, Some(_)) => "leave and join".into(),
            (true, _, None) => "leave".into(),
        }
    }
}

/// Start of a planned fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum At {
    /// Time in nanoseconds after the start of the load.
    Time(Nanos),
    /// Time after the installation of another fault.
    After {
        /// The other fault.
        fault: FaultId,
        /// Time after that installation, in nanoseconds.
        delay: Nanos,
    },
    /// Time at which a node first reports this coverage mark.
    Mark {
        /// The coverage mark.
        mark: CoverageMark,
    },
}

/// Targets of a planned fault, resolved to nodes or links at installation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum Targets {
    /// The current leader, or one random node if no leader is known.
    Leader,
    /// One random node.
    One,
    /// One random node that is not the leader.
    Follower,
    /// Random nodes: as many as possible while the others are still a majority.
    Minority,
    /// Random nodes: as few as possible for a majority.
    Majority,
    /// The leader and random nodes: as few as possible for a majority.
    MajorityWithLeader,
    /// Every node.
    All,
    /// The node with this index, modulo the number of nodes: 0 is `n1`.
    Turn(u32),
    /// These nodes.
    Nodes(Vec<NodeId>),
    /// These links, for faults of links. Used to repeat the choice of an earlier run.
    Links(Vec<Link>),
}

impl Targets {
    /// Returns true if the targets do not depend on the leader or on random choices.
    pub const fn are_named(&self) -> bool {
        matches!(self, Targets::Nodes(_) | Targets::Links(_))
    }
}

impl fmt::Display for Targets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Targets::Leader => f.write_str("leader"),
            Targets::One => f.write_str("one"),
            Targets::Follower => f.write_str("follower"),
            Targets::Minority => f.write_str("minority"),
            Targets::Majority => f.write_str("majority"),
            Targets::MajorityWithLeader => f.write_str("majority with leader"),
            Targets::All => f.write_str("all"),
            Targets::Turn(turn) => write!(f, "turn {turn}"),
            Targets::Nodes(nodes) => {
                let names: Vec<_> = nodes.iter().map(NodeId::to_string).collect();
                f.write_str(&names.join(","))
            }
            Targets::Links(links) => match &links[..] {
                [link] => link.fmt(f),
                _ => write!(f, "{} links", links.len()),
            },
        }
    }
}

/// Pattern in which a partition cuts the links between nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum PartitionShape {
    /// Two parts, the larger one a majority; the targets determine the smaller part.
    Halves,
    /// One node is separated from all others; the targets determine the node.
    One,
    /// Every node reaches a majority, but no two nodes reach the same majority.
    MajoritiesRing,
    /// Two parts that are connected only by one node, which reaches both.
    Bridge,
    /// One node loses only incoming or only outgoing messages; the targets determine the node.
    OneWay(Direction),
}

impl fmt::Display for PartitionShape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            PartitionShape::Halves => "halves",
            PartitionShape::One => "one",
            PartitionShape::MajoritiesRing => "majorities-ring",
            PartitionShape::Bridge => "bridge",
            PartitionShape::OneWay(direction) => return write!(f, "one-way {direction}"),
        })
    }
}

/// Kind of a planned fault.
///
/// Unlike [`FaultKind`], it chooses links by a pattern.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum PlannedKind {
    /// Cuts links between nodes.
    Partition {
        /// Pattern of the cut links.
        shape: PartitionShape,
        /// Treatment of held bytes at the heal.
        at_heal: LinkHeal,
    },
    /// Cuts the links between clients and the targets, in both directions.
    ClientCut {
        /// Treatment of held bytes at the heal.
        at_heal: LinkHeal,
    },
    /// Drops the targets' replies to clients.
    LoseReply,
    /// Kills the targets.
    Kill,
    /// Pauses the targets.
    Pause,
    /// Removes the targets from the cluster's members while they run. The heal adds them again.
    Leave,
    /// Tells the target, if it leads, to pass its role to another member.
    HandOver,
    /// Kills the targets and drops their unsynced data.
    Power,
    /// Cuts the power of each target at its own `count`-th call of a kind.
    CrashAt {
        /// Kind of call to count.
        point: CrashPoint,
        /// Number of the call at which the power fails, from 1.
        count: u32,
    },
    /// Moves a clock of the targets once.
    ClockJump {
        /// Clock to change.
        clock: ClockKind,
        /// Distance in nanoseconds; negative moves the clock back.
        by_ns: i64,
    },
    /// Changes the rate of a clock of the targets.
    ClockDrift {
        /// Clock to change.
        clock: ClockKind,
        /// Parts per million above or below the true rate.
        ppm: i32,
    },
    /// Changes packets on all links between the targets and other nodes, and on the links among the
    /// targets.
    Packet {
        /// Only messages to the targets, or only messages from them. The default is both.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        direction: Option<Direction>,
        /// The packet fault.
        fault: PacketFault,
    },
    /// Changes packets between clients and the targets.
    ClientPacket {
        /// Only messages to the targets, or only messages from them. The default is both.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        direction: Option<Direction>,
        /// The packet fault.
        fault: PacketFault,
    },
    /// Makes the wall clock of the targets jump back and forth between the true time and a wrong
    /// one.
    ClockStrobe {
        /// Offset of the wrong time in nanoseconds.
        by_ns: i64,
        /// Time between two jumps, in nanoseconds.
        period: Nanos,
    },
    /// Stops a clock of the targets.
    ClockFreeze {
        /// Clock to stop.
        clock: ClockKind,
    },
    /// Suspends the machines of the targets.
    Suspend,
    /// Installs a disk fault on the targets.
    Disk(DiskFault),
}

impl PlannedKind {
    /// Family of the faults of this kind.
    #[doc(hidden)]
    pub const fn family(self) -> FaultFamily {
        match self {
            PlannedKind::Partition { .. } => FaultFamily::Partition,
            PlannedKind::ClientCut { .. }
            | PlannedKind::LoseReply
            | PlannedKind::ClientPacket { .. } => FaultFamily::Client,
            PlannedKind::Kill => FaultFamily::Kill,
            PlannedKind::Pause => FaultFamily::Pause,
            PlannedKind::Leave | PlannedKind::HandOver => FaultFamily::Membership,
            PlannedKind::Power | PlannedKind::CrashAt { .. } => FaultFamily::Power,
            PlannedKind::ClockJump { .. }
            | PlannedKind::ClockDrift { .. }
            | PlannedKind::ClockStrobe { .. }
            | PlannedKind::ClockFreeze { .. }
            | PlannedKind::Suspend => FaultFamily::Clock,
            PlannedKind::Packet { .. } => FaultFamily::Packet,
            PlannedKind::Disk(fault) => fault.family(),
        }
    }

    /// The same change of the wall clock, for a change of the monotonic one.
    #[doc(hidden)]
    pub const fn of_wall_clock(self) -> Option<PlannedKind> {
        use {ClockKind::*, PlannedKind::*};
        match self {
            ClockJump { clock: Monotonic, by_ns } => Some(ClockJump { clock: Wall, by_ns }),
            ClockDrift { clock: Monotonic, ppm } => Some(ClockDrift { clock: Wall, ppm }),
            _ => None,
        }
    }

    /// Short name for tables.
    pub fn describe(&self) -> String {
        match self {
            PlannedKind::Partition { shape, .. } => format!("partition {shape}"),
            PlannedKind::ClientCut { .. } => "client-cut".into(),
            PlannedKind::LoseReply => "lose-reply".into(),
            PlannedKind::Kill => "kill".into(),
            PlannedKind::Pause => "pause".into(),
            PlannedKind::Leave => "remove from members".into(),
            PlannedKind::HandOver => "hand over".into(),
            PlannedKind::Power => "power".into(),
            PlannedKind::CrashAt { point, count } => format!("power cut at {point} {count}"),
            PlannedKind::ClockJump { clock, by_ns } => {
                let sign = if *by_ns < 0 { "-" } else { "+" };
                format!("{clock} clock {sign}{}", Nanos(by_ns.unsigned_abs()))
            }
            PlannedKind::ClockDrift { clock, ppm } => format!("{clock} clock {ppm:+} ppm"),
            PlannedKind::ClockStrobe { by_ns, period } => {
                let sign = if *by_ns < 0 { "-" } else { "+" };
                format!("wall clock {sign}{} every {period}", Nanos(by_ns.unsigned_abs()))
            }
            PlannedKind::ClockFreeze { clock } => format!("{clock} clock stands still"),
            PlannedKind::Suspend => "suspend".into(),
            PlannedKind::Packet { direction: None, fault } => fault.to_string(),
            PlannedKind::Packet { direction: Some(direction), fault } => {
                format!("{fault}, {direction}")
            }
            PlannedKind::ClientPacket { direction: None, fault } => format!("clients: {fault}"),
            PlannedKind::ClientPacket { direction: Some(direction), fault } => {
                format!("clients: {fault}, {direction}")
            }
            PlannedKind::Disk(fault) => fault.to_string(),
        }
    }

    /// Kind of the installed fault, which does not depend on the targets.
    pub const fn installed(&self) -> FaultKind {
        match *self {
            PlannedKind::Partition { at_heal, .. } | PlannedKind::ClientCut { at_heal } => {
                FaultKind::Link(LinkFault::Hold { at_heal })
            }
            PlannedKind::LoseReply => FaultKind::Link(LinkFault::LoseReply),
            PlannedKind::Kill => FaultKind::Kill,
            PlannedKind::Pause => FaultKind::Pause,
            PlannedKind::Leave => FaultKind::Leave,
            PlannedKind::HandOver => FaultKind::HandOver,
            PlannedKind::Power => FaultKind::Power,
            PlannedKind::CrashAt { point, count } => FaultKind::CrashAt { point, count },
            PlannedKind::ClockJump { clock, by_ns } => FaultKind::ClockJump { clock, by_ns },
            PlannedKind::ClockDrift { clock, ppm } => FaultKind::ClockDrift { clock, ppm },
            PlannedKind::ClockStrobe { by_ns, period } => FaultKind::ClockStrobe { by_ns, period },
            PlannedKind::ClockFreeze { clock } => FaultKind::ClockFreeze { clock },
            PlannedKind::Suspend => FaultKind::Suspend,
            PlannedKind::Packet { fault, .. } | PlannedKind::ClientPacket { fault, .. } => {
                FaultKind::Link(LinkFault::Packet(fault))
            }
            PlannedKind::Disk(fault) => FaultKind::Disk(fault),
        }
    }

    /// Kind of the installed fault if the targets are nodes; `None` if they are links.
    pub const fn on_nodes(&self) -> Option<FaultKind> {
        match self.installed() {
            FaultKind::Link(_) => None,
            kind => Some(kind),
        }
    }
}
