//! Record of a planned fault and its results.

use serde::{Deserialize, Serialize};

use crate::{Fault, Injection, Nanos, NodeId, PlannedFault, Roles};

/// One fault of a run, from its plan to its healing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultRecord {
    /// The fault as planned.
    pub planned: PlannedFault,
    /// The fault with its resolved targets; `None` if no targets were chosen.
    pub resolved: Option<Fault>,
    /// Observed roles on which the choice of targets is based.
    pub observed: Option<Roles>,
    /// Time at which installation began.
    pub begun: Option<Nanos>,
    /// Time at which the cluster reported that the fault is in force.
    pub installed: Option<Nanos>,
    /// Result of the installation; `None` until it is known.
    pub injection: Option<Injection>,
    /// Whether the fault had an effect. `false` if the links carried no messages during the fault,
    /// or the clock did not move. `None` while this is unknown.
    #[serde(default)]
    pub effective: Option<bool>,
    /// Time at which the cluster reported that the fault is healed.
    pub healed: Option<Nanos>,
    /// Result of the healing.
    pub healing: Option<Injection>,
    /// Time of the first `ok` after the healing, on one of the affected nodes or, for a fault of
    /// links, on any node.
    pub first_ok: Option<Nanos>,
    /// Whether the cluster had to answer during the fault: a majority of nodes was up and
    /// connected, and clients reached a node.
    pub survivable: bool,
    /// Readings of the nodes' clocks, for clock faults.
    #[serde(default)]
    pub readings: Vec<NodeReading>,
}

impl FaultRecord {
    /// Time for which reports count a fault without a planned duration as active.
    #[doc(hidden)]
    pub const INSTANT_WINDOW: Nanos = Nanos::from_secs(1);

    /// Creates the record of a fault that has not begun.
    pub const fn planned(planned: PlannedFault) -> FaultRecord {
        FaultRecord {
            planned,
            resolved: None,
            observed: None,
            begun: None,
            installed: None,
            injection: None,
            effective: None,
            healed: None,
            healing: None,
            first_ok: None,
            survivable: true,
            readings: Vec::new(),
        }
    }

    /// Returns true if the fault was installed and is not known to be without effect.
    pub fn is_effective(&self) -> bool {
        self.is_installed() && self.effective != Some(false)
    }

    /// Whether the fault can explain a violation. Some restart their node, also if no read then
    /// meets them.
    #[doc(hidden)]
    pub fn has_acted(&self) -> bool {
        use crate::{DiskFault, PlannedKind};
        let restarts = matches!(
            self.planned.kind,
            PlannedKind::Disk(DiskFault::ReadError | DiskFault::BitRot { .. })
        );
        self.is_effective() || self.is_installed() && restarts
    }

    /// Returns true if the fault may have given the node a disk error, damaged data or an empty
    /// disk. The node may then stop.
    pub fn harms_disk_of(&self, node: NodeId) -> bool {
        let harms = |fault: &Fault| {
            (matches!(fault.kind, crate::FaultKind::Disk(it) if it.stops_nodes())
                || fault.kind == crate::FaultKind::Disk(crate::DiskFault::Wipe))
                && fault.nodes.contains(&node)
        };
        self.installed.is_some()
            && self.effective != Some(false)
            && self.resolved.as_ref().is_some_and(harms)
    }

    /// Returns true if the fault may have left bytes in the node's files that it never wrote. A
    /// failed sync does: its pages stay old or zero, while the size and later pages go on.
    #[doc(hidden)]
    pub fn damages_files_of(&self, node: NodeId) -> bool {
        use crate::DiskFault::{NoSpace, ReadError, WriteError};
        let only_reports = matches!(
            self.planned.kind,
            crate::PlannedKind::Disk(WriteError { .. } | ReadError | NoSpace { .. })
        );
        self.harms_disk_of(node) && !only_reports
    }

    /// Returns true if the fault was certainly in force.
    pub fn is_installed(&self) -> bool {
        self.injection.as_ref().is_some_and(Injection::is_installed)
    }
}

/// A node's readings of a clock, before and after a clock fault is installed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeReading {
    /// Node whose clock was read.
    pub node: NodeId,
    /// Offset from the true time before the fault, in nanoseconds.
    pub before_ns: i64,
    /// Offset just after the installation, in nanoseconds.
    pub after_ns: i64,
}
