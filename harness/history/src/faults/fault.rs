//! Faults as a cluster installs them, and the results of installing and healing.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{DiskFault, FaultId, Nanos, NodeId, PacketFault, Targets};

/// One end of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum LinkEnd {
    /// All clients together.
    Harness,
    /// A node.
    Node(NodeId),
}

impl fmt::Display for LinkEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            LinkEnd::Harness => f.write_str("clients"),
            LinkEnd::Node(node) => node.fmt(f),
        }
    }
}

/// A directed message path. Between clients and a node, one connection carries both directions:
/// requests from the clients and replies from the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Link {
    /// End that sends the messages.
    pub from: LinkEnd,
    /// End that receives the messages.
    pub to: LinkEnd,
}

impl Link {
    /// The path from one node to another.
    pub const fn between(from: NodeId, to: NodeId) -> Link {
        Link { from: LinkEnd::Node(from), to: LinkEnd::Node(to) }
    }

    /// The path of requests to a node.
    pub const fn requests(to: NodeId) -> Link {
        Link { from: LinkEnd::Harness, to: LinkEnd::Node(to) }
    }

    /// The path of a node's replies.
    pub const fn replies(from: NodeId) -> Link {
        Link { from: LinkEnd::Node(from), to: LinkEnd::Harness }
    }
}

impl Link {
    /// Returns true if the node is one end of the link.
    pub fn touches(&self, node: NodeId) -> bool {
        let end = LinkEnd::Node(node);
        self.from == end || self.to == end
    }
}

impl fmt::Display for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}→{}", self.from, self.to)
    }
}

/// Effect of a fault on a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LinkFault {
    /// Messages are held back. Connections stay open and buffer at most 64 KiB each.
    Hold {
        /// Treatment of the buffered bytes and the connections at the heal.
        at_heal: LinkHeal,
    },
    /// Every connection, old or new, is reset when data is sent on it.
    Reset,
    /// New connections are refused; existing ones continue.
    Refuse,
    /// Packets are delayed, lost, duplicated, reordered or throttled.
    Packet(PacketFault),
    /// Requests pass. The reply is dropped and the connection is reset.
    LoseReply,
}

impl LinkFault {
    /// Returns true if the link may fail to carry a message and its answer during the fault.
    pub fn severs(self) -> bool {
        match self {
            LinkFault::Packet(fault) => fault.may_stall(),
            LinkFault::Hold { .. }
            | LinkFault::Reset
            | LinkFault::Refuse
            | LinkFault::LoseReply => true,
        }
    }
}

/// Treatment of a link's held bytes when the fault is healed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum LinkHeal {
    /// Held bytes are delivered on the same connection.
    Deliver,
    /// Connections are reset and held bytes are lost.
    Reset,
}

/// One of a node's two clocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum ClockKind {
    /// Time of day.
    Wall,
    /// Time since an arbitrary start; never runs backwards.
    Monotonic,
}

impl fmt::Display for ClockKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            ClockKind::Wall => "wall",
            ClockKind::Monotonic => "monotonic",
        })
    }
}

/// Direction of a one-way link fault, seen from the chosen node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum Direction {
    /// Messages to the node. If only these are cut, the node can send but not receive.
    Inbound,
    /// Messages from the node. If only these are cut, the node can receive but not send.
    Outbound,
}

impl fmt::Display for Direction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Direction::Inbound => "inbound",
            Direction::Outbound => "outbound",
        })
    }
}

/// Kind of call at which a node loses power.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum CrashPoint {
    /// A write to a file. The data of this write reaches the page cache before the power fails.
    Write,
    /// A sync. Any part of the unsynced data may be durable.
    Sync,
    /// A message to a peer. The power fails after this message is sent.
    Send,
}

impl CrashPoint {
    /// Name of the call in reports.
    pub const fn as_str(self) -> &'static str {
        match self {
            CrashPoint::Write => "write",
            CrashPoint::Sync => "sync",
            CrashPoint::Send => "send",
        }
    }
}

impl fmt::Display for CrashPoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// Kind of a fault, with its parameters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FaultKind {
    /// A fault of links.
    Link(LinkFault),
    /// SIGKILL. Healing restarts the process. All written data survives, synced or not.
    Kill,
    /// SIGSTOP. Healing continues the process.
    Pause,
    /// The nodes leave the cluster's list of members while they run. Healing adds them again.
    Leave,
    /// A leader passes its role to another member. There is nothing to heal.
    HandOver,
    /// SIGKILL with loss of all unsynced data. Healing restarts the process.
    Power,
    /// A power cut as in [`FaultKind::Power`] at the `count`-th call of a kind, counted from the
    /// installation. Healing restarts the process.
    CrashAt {
        /// Kind of call to count.
        point: CrashPoint,
        /// Number of the call at which the power fails, from 1.
        count: u32,
    },
    /// A clock jumps once.
    ClockJump {
        /// Clock to change.
        clock: ClockKind,
        /// Distance in nanoseconds. Negative moves the wall clock back; the monotonic clock never
        /// runs backwards.
        by_ns: i64,
    },
    /// A clock runs at another rate.
    ClockDrift {
        /// Clock to change.
        clock: ClockKind,
        /// Difference from the true rate in parts per million: 1,000,000 is double speed.
        ppm: i32,
    },
    /// The wall clock jumps back and forth between the true time and a wrong one.
    ClockStrobe {
        /// Offset of the wrong time in nanoseconds.
        by_ns: i64,
        /// Time between two jumps.
        period: Nanos,
    },
    /// A clock stands still.
    ClockFreeze {
        /// Clock to stop.
        clock: ClockKind,
    },
    /// The machine is suspended: the process handles no events and its monotonic clock stands
    /// still, while the wall clock continues.
    Suspend,
    /// A fault of the disk.
    Disk(DiskFault),
}

impl FaultKind {
    /// Returns true if the fault may kill or pause its target nodes, or removes them from the
    /// cluster. They then serve no clients and do not count towards a majority.
    pub const fn stops_nodes(self) -> bool {
        match self {
            FaultKind::Kill
            | FaultKind::Pause
            | FaultKind::Leave
            | FaultKind::Power
            | FaultKind::CrashAt { .. }
            | FaultKind::Suspend => true,
            FaultKind::Disk(fault) => fault.stops_nodes(),
            FaultKind::Link(_)
            | FaultKind::HandOver
            | FaultKind::ClockJump { .. }
            | FaultKind::ClockDrift { .. }
            | FaultKind::ClockStrobe { .. }
            | FaultKind::ClockFreeze { .. } => false,
        }
    }

    /// Clock that the fault changes; `None` if the fault does not concern clocks.
    pub const fn clock(self) -> Option<ClockKind> {
        match self {
            FaultKind::ClockJump { clock, .. }
            | FaultKind::ClockDrift { clock, .. }
            | FaultKind::ClockFreeze { clock } => Some(clock),
            FaultKind::ClockStrobe { .. } => Some(ClockKind::Wall),
            FaultKind::Suspend => Some(ClockKind::Monotonic),
            FaultKind::Link(_)
            | FaultKind::Kill
            | FaultKind::Pause
            | FaultKind::Leave
            | FaultKind::HandOver
            | FaultKind::Power
            | FaultKind::CrashAt { .. }
            | FaultKind::Disk(_) => None,
        }
    }

    /// Clock that stands still during the fault, if any.
    pub const fn freezes(self) -> Option<ClockKind> {
        match self {
            FaultKind::ClockFreeze { .. } | FaultKind::Suspend => self.clock(),
            _ => None,
        }
    }
}

/// A fault ready for installation: its targets are concrete links or nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fault {
    /// Id of the planned fault that is being installed.
    pub id: FaultId,
    /// Kind of the fault.
    pub kind: FaultKind,
    /// Links to affect; empty for faults of nodes.
    #[serde(default)]
    pub links: Vec<Link>,
    /// Nodes to affect; empty for faults of links.
    #[serde(default)]
    pub nodes: Vec<NodeId>,
}

impl Fault {
    /// Returns the affected links or nodes as [`Targets`].
    pub fn targets(&self) -> Targets {
        match self.links.is_empty() {
            true => Targets::Nodes(self.nodes.clone()),
            false => Targets::Links(self.links.clone()),
        }
    }

    /// Returns the links that count as cut during the fault.
    pub fn severed(&self) -> &[Link] {
        match self.kind {
            FaultKind::Link(kind) if kind.severs() => &self.links,
            _ => &[],
        }
    }
}

/// Result of installing or healing a fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Injection {
    /// The fault was installed or healed; contains the evidence.
    Installed(String),
    /// Nothing was changed; contains the reason.
    Skipped(String),
    /// The result is unknown; contains the reason.
    Indeterminate(String),
}

impl Injection {
    /// Returns true if the result is [`Injection::Installed`].
    pub const fn is_installed(&self) -> bool {
        matches!(self, Injection::Installed(_))
    }

    /// The evidence or the reason that the result contains.
    pub fn text(&self) -> &str {
        match self {
            Injection::Installed(text)
            | Injection::Skipped(text)
            | Injection::Indeterminate(text) => text,
        }
    }

    /// Name of the result in reports.
    pub const fn word(&self) -> &'static str {
        match self {
            Injection::Installed(_) => "installed",
            Injection::Skipped(_) => "skipped",
            Injection::Indeterminate(_) => "indeterminate",
        }
    }
}
