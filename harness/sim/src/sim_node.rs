//! Simulated node, running or stopped.

use std::collections::BTreeMap;

use tribunal_cluster::NodeOutage;
use tribunal_history::{FaultId, Nanos, NodeId, Role};
use tribunal_nodes::VecMap;
use tribunal_nodes::erased::AnyMessage;

use crate::crash_faults::PlannedCrash;
use crate::disk::SimDisk;
use crate::disk_fault_state::DiskFaultState;
use crate::draw_seeds::{Ordinal, PlaceSeeds};
use crate::event::SimEvent;
use crate::running_node::RunningNode;

#[derive(Debug)]
pub(crate) struct SimNode {
    pub(crate) node: NodeId,
    pub(crate) running: Option<RunningNode>,
    /// Disk of a stopped node; a running node owns its disk.
    pub(crate) disk: Option<SimDisk>,
    /// Crashes planned at a write, a sync or a message of the node.
    pub(crate) crashes: BTreeMap<FaultId, PlannedCrash>,
    /// Disk faults of the node.
    pub(crate) disk_faults: DiskFaultState,
    /// Number of starts so far.
    pub(crate) incarnation: u32,
    /// Random numbers for the events of this incarnation.
    pub(crate) entropy: PlaceSeeds,
    pub(crate) outage: NodeOutage,
    /// Whether the node was last told to join (true) or to leave (false). Every start resets it.
    pub(crate) is_to_join: bool,
    /// True from the start until the `Ready` event.
    pub(crate) is_starting: bool,
    /// Events that arrived while the node was paused.
    pub(crate) backlog: Vec<SimEvent<AnyMessage>>,
    /// Time of the node's next `Timer` event in the queue.
    pub(crate) timer_at: Option<Nanos>,
    /// Client of each connection that the node accepted.
    pub(crate) connections: VecMap<u64, u32>,
    /// Numbers the node's events at one instant.
    pub(crate) ordinal: Ordinal,
    /// Role that the node reported last.
    pub(crate) role: Option<Role>,
    pub(crate) term: u64,
}

impl SimNode {
    pub(crate) fn new(node: NodeId) -> SimNode {
        SimNode {
            node,
            running: None,
            disk: Some(SimDisk::new()),
            crashes: BTreeMap::new(),
            disk_faults: DiskFaultState::default(),
            incarnation: 0,
            entropy: PlaceSeeds::default(),
            outage: NodeOutage::Free,
            is_to_join: true,
            is_starting: false,
            backlog: Vec::new(),
            timer_at: None,
            connections: VecMap::default(),
            ordinal: Ordinal::default(),
            role: None,
            term: 0,
        }
    }

    /// Disk of the node, running or stopped.
    pub(crate) fn disk_mut(&mut self) -> &mut SimDisk {
        let running = self.running.as_mut().map(RunningNode::disk_mut);
        running.or(self.disk.as_mut()).expect("invariant: a node that is down has its disk")
    }

    /// True if a fault other than a kill keeps the node down: the node crashed at a planned point
    /// or stopped because of its disk, and that fault is not healed.
    pub(crate) fn must_stay_down(&self) -> bool {
        self.disk_faults.keeps_node_down() || self.crashes.values().any(|crash| crash.has_crashed)
    }

    pub(crate) fn is_paused(&self) -> bool {
        self.outage == NodeOutage::Paused && self.running.is_some()
    }
}
