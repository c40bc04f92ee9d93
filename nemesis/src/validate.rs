//! Validation of fault schedules from users.

use std::collections::BTreeSet;

use tribunal_history::{
    At, ClockKind, DiskFault, FaultFamily, FaultId, Link, LinkEnd, Nanos, NodeId, PPM, PacketFault,
    PartitionShape, PlannedFault, PlannedKind, Schedule, Targets,
};

/// Maximum number of faults in a schedule.
const FAULTS_MAX: usize = 100_000;

/// Maximum delay of packets and syncs.
const DELAY_MAX: Nanos = Nanos::from_secs(10);

/// Minimum bandwidth of a link in bytes per second. At this rate, a packet of 1,500 bytes takes 1.5
/// s.
const BANDWIDTH_MIN: u64 = 1_000;

/// Minimum length of a burst, and of the time between two bursts.
const BURST_MIN: Nanos = Nanos::from_millis(1);

/// Minimum time between two jumps of a strobing clock.
const STROBE_MIN: Nanos = Nanos::from_micros(100);

/// Maximum number of bits that one fault flips.
const ROT_BITS_MAX: u32 = 10_000;

/// Reason for refusing a schedule.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ScheduleError {
    /// The schedule has another version of the format.
    #[error("schedule version {0} is not supported; use {version}", version = Schedule::VERSION)]
    Version(u32),
    /// The schedule has too many faults.
    #[error("the schedule has {0} faults; the maximum is {FAULTS_MAX}")]
    TooMany(usize),
    /// Two faults have the same id.
    #[error("two faults have id {0}; ids must be unique")]
    DuplicateId(FaultId),
    /// A fault names a node that does not exist.
    #[error("fault {fault} names {node}, but the cluster has {nodes} nodes")]
    UnknownNode {
        /// The fault.
        fault: FaultId,
        /// The node.
        node: NodeId,
        /// Number of nodes in the cluster.
        nodes: u16,
    },
    /// The list of targets is empty.
    #[error("fault {0} has no targets; name at least one")]
    NoTargets(FaultId),
    /// The targets do not fit the kind of fault.
    #[error("fault {fault}: targets '{targets}' do not fit {kind}")]
    Targets {
        /// The fault.
        fault: FaultId,
        /// Targets of the fault.
        targets: String,
        /// Description of the fault.
        kind: String,
    },
    /// The fault's family does not match its kind.
    #[error("fault {fault} has family {declared}, but {kind} belongs to family {expected}")]
    Family {
        /// The fault.
        fault: FaultId,
        /// Family in the schedule.
        declared: FaultFamily,
        /// Description of the fault.
        kind: String,
        /// Family of this kind of fault.
        expected: FaultFamily,
    },
    /// The fault begins after another fault that does not exist.
    #[error("fault {fault} begins after fault {after}, which does not exist")]
    AfterMissing {
        /// The fault.
        fault: FaultId,
        /// Id of the other fault.
        after: FaultId,
    },
    /// The fault begins after a fault that is not listed before it. The order in the list prevents
    /// cycles.
    #[error("fault {fault} begins after fault {after}, which must be listed before it")]
    AfterLater {
        /// The fault.
        fault: FaultId,
        /// Id of the other fault.
        after: FaultId,
    },
    /// A monotonic clock would run backwards.
    #[error("fault {0} moves a monotonic clock back; only the wall clock can go back")]
    MonotonicBack(FaultId),
    /// A clock would stop or run backwards.
    #[error("fault {0} drifts by -1000000 ppm or less; give a higher value")]
    ClockStops(FaultId),
    /// A parameter is out of range.
    #[error("fault {fault}: {flaw}")]
    Flaw {
        /// The fault.
        fault: FaultId,
        /// Description of the error.
        flaw: &'static str,
    },
}

/// Checks a schedule for a cluster of `nodes` nodes. Schedules from [`crate::generate`] are always
/// valid. O(faults · log faults).
///
/// A fault that begins after another fault must follow it in the list, which excludes cycles.
///
/// # Errors
/// Returns the first error, in the order of the faults.
pub fn validate(schedule: &Schedule, nodes: u16) -> Result<(), ScheduleError> {
    if schedule.tribunal_schedule != Schedule::VERSION {
        return Err(ScheduleError::Version(schedule.tribunal_schedule));
    }
    if schedule.faults.len() > FAULTS_MAX {
        return Err(ScheduleError::TooMany(schedule.faults.len()));
    }
    let all: BTreeSet<FaultId> = schedule.faults.iter().map(|fault| fault.id).collect();
    let mut before = BTreeSet::new();
    for fault in &schedule.faults {
        check_begin(fault, &all, &before)?;
        check_kind(fault)?;
        check_targets(fault, nodes)?;
        if !before.insert(fault.id) {
            return Err(ScheduleError::DuplicateId(fault.id));
        }
    }
    Ok(())
}

fn check_begin(
    fault: &PlannedFault,
    all: &BTreeSet<FaultId>,
    before: &BTreeSet<FaultId>,
) -> Result<(), ScheduleError> {
    let At::After { fault: after, .. } = fault.at else { return Ok(()) };
    if !all.contains(&after) {
        return Err(ScheduleError::AfterMissing { fault: fault.id, after });
    }
    if !before.contains(&after) {
        return Err(ScheduleError::AfterLater { fault: fault.id, after });
    }
    Ok(())
}

fn check_kind(fault: &PlannedFault) -> Result<(), ScheduleError> {
    let expected = fault.kind.family();
    if expected != fault.family && !fault.is_absence() {
        let kind = fault.kind.describe();
        return Err(ScheduleError::Family {
            fault: fault.id,
            declared: fault.family,
            kind,
            expected,
        });
    }
    match fault.kind {
        PlannedKind::ClockJump { clock: ClockKind::Monotonic, by_ns } if by_ns < 0 => {
            Err(ScheduleError::MonotonicBack(fault.id))
        }
        PlannedKind::ClockDrift { ppm, .. } if ppm <= -1_000_000 => {
            Err(ScheduleError::ClockStops(fault.id))
        }
        PlannedKind::Packet { fault: packet, .. }
        | PlannedKind::ClientPacket { fault: packet, .. } => match packet_flaw(packet) {
            Some(flaw) => Err(ScheduleError::Flaw { fault: fault.id, flaw }),
            None => Ok(()),
        },
        PlannedKind::ClockStrobe { period, .. } if period < STROBE_MIN => {
            let flaw = "period must be at least 100 µs";
            Err(ScheduleError::Flaw { fault: fault.id, flaw })
        }
        PlannedKind::CrashAt { count: 0, .. } => {
            Err(ScheduleError::Flaw { fault: fault.id, flaw: "count must be at least 1" })
        }
        PlannedKind::Disk(disk) => match disk_flaw(disk) {
            Some(flaw) => Err(ScheduleError::Flaw { fault: fault.id, flaw }),
            None => Ok(()),
        },
        _ => Ok(()),
    }
}

/// Returns the first error in a packet fault; `None` if it is valid.
fn packet_flaw(fault: PacketFault) -> Option<&'static str> {
    let flaws = [
        (fault.is_clear(), "the packet fault has no effect; set at least one value"),
        (
            fault.loss_ppm >= PPM,
            "loss-ppm must be below 1000000; use a partition to lose every packet",
        ),
        (fault.duplicate_ppm > PPM, "duplicate-ppm must be at most 1000000"),
        (fault.reorder_ppm > PPM, "reorder-ppm must be at most 1000000"),
        (fault.delay > DELAY_MAX, "delay must be at most 10 s, in nanoseconds"),
        (fault.jitter > fault.delay, "jitter must not exceed delay"),
        (
            fault.reorder_ppm > 0 && fault.delay == Nanos::ZERO,
            "reorder-ppm needs a delay, so that packets can overtake delayed ones",
        ),
        (fault.corrupt_ppm > PPM, "corrupt-ppm must be at most 1000000"),
        (fault.replay_ppm > PPM, "replay-ppm must be at most 1000000"),
        (fault.burst_loss_ppm > PPM, "burst-loss-ppm must be at most 1000000"),
        (
            fault.burst_loss_ppm > 0 && fault.burst_lasts.min(fault.burst_every) < BURST_MIN,
            "burst-loss-ppm needs burst-every and burst-lasts of at least 1 ms",
        ),
        (
            fault.burst_loss_ppm == 0 && fault.burst_lasts.max(fault.burst_every) > Nanos::ZERO,
            "burst-every and burst-lasts need burst-loss-ppm",
        ),
        (
            (1..BANDWIDTH_MIN).contains(&fault.bandwidth),
            "bandwidth must be at least 1000 bytes per second, or 0 for no limit",
        ),
    ];
    flaws.into_iter().find(|(wrong, _)| *wrong).map(|(_, flaw)| flaw)
}

fn check_links(fault: &PlannedFault, links: &[Link], nodes: u16) -> Result<(), ScheduleError> {
    if links.is_empty() {
        return Err(ScheduleError::NoTargets(fault.id));
    }
    if fault.kind.on_nodes().is_some() {
        let (targets, kind) = (fault.targets.to_string(), fault.kind.describe());
        return Err(ScheduleError::Targets { fault: fault.id, targets, kind });
    }
    let ends = links.iter().flat_map(|link| [link.from, link.to]);
    let unknown = ends.filter_map(|end| match end {
        LinkEnd::Node(node) => Some(node).filter(|node| !(1..=nodes).contains(&node.0)),
        LinkEnd::Harness => None,
    });
    match unknown.min() {
        Some(node) => Err(ScheduleError::UnknownNode { fault: fault.id, node, nodes }),
        None => Ok(()),
    }
}

/// Returns the error in a disk fault; `None` if it is valid.
fn disk_flaw(fault: DiskFault) -> Option<&'static str> {
    match fault {
        DiskFault::TRUNCATION => None,
        DiskFault::BitRot { bits: 0 } => Some("bits must be at least 1"),
        DiskFault::BitRot { bits } if bits > ROT_BITS_MAX => Some("bits must be at most 10000"),
        DiskFault::Slow { by: Nanos::ZERO } => Some("by must be above 0"),
        DiskFault::Slow { by } if by > DELAY_MAX => Some("by must be at most 10 s"),
        _ => None,
    }
}

fn check_targets(fault: &PlannedFault, nodes: u16) -> Result<(), ScheduleError> {
    if let Targets::Nodes(named) = &fault.targets {
        if named.is_empty() {
            return Err(ScheduleError::NoTargets(fault.id));
        }
        let unknown = named.iter().find(|node| !(1..=nodes).contains(&node.0));
        if let Some(node) = unknown {
            return Err(ScheduleError::UnknownNode { fault: fault.id, node: *node, nodes });
        }
    }
    if let Targets::Links(links) = &fault.targets {
        return check_links(fault, links, nodes);
    }
    let PlannedKind::Partition { shape, .. } = fault.kind else { return Ok(()) };
    let fits = match (shape, &fault.targets) {
        (PartitionShape::MajoritiesRing, _) => true,
        (PartitionShape::Halves, targets) => *targets != Targets::All,
        (_, Targets::Nodes(named)) => named.len() == 1,
        (_, Targets::All | Targets::Majority | Targets::MajorityWithLeader) => false,
        _ => true,
    };
    if fits {
        return Ok(());
    }
    let (targets, kind) = (fault.targets.to_string(), fault.kind.describe());
    Err(ScheduleError::Targets { fault: fault.id, targets, kind })
}
