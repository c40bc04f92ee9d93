//! Installs and heals disk faults, and handles nodes that stop because of them.

use std::collections::BTreeSet;

use tribunal_cluster::{Cause, NodeOutage};
use tribunal_history::{
    DiskFault, Fault, FaultFamily, FaultId, FaultKind, FileSystem, NodeId, NodeState, Seed,
};

use crate::disk::{self, CrashMode, Failpoint, InjectedFault, SyncFailure};
use crate::disk_fault_state::atlas_kind;
use crate::draw_seeds::DrawKey;
use crate::world::World;

/// Planted bug: after a failed sync, the supervisor restarts only the process, not the machine, so
/// the page cache survives.
const WARM_RESTART: &str = "wal.warm_restart";

/// Disk faults whose errors make a node stop.
const STOPPING_FAULTS: [disk::FaultKind; 4] = [
    disk::FaultKind::ReadError,
    disk::FaultKind::WriteError,
    disk::FaultKind::NoSpace,
    disk::FaultKind::SyncError,
];

impl World<'_> {
    /// Removes the nodes whose disks may not have the fault. Returns the remaining fault, and the
    /// reason for each removal.
    ///
    /// Faults outside the nodes' claim are refused until a fault of the family `DiskLoss` is
    /// installed.
    pub(crate) fn permitted(&mut self, fault: &Fault) -> (Fault, Vec<String>) {
        let FaultKind::Disk(disk) = fault.kind else { return (fault.clone(), Vec::new()) };
        if disk.family() == FaultFamily::DiskLoss {
            self.atlas.go_beyond();
        }
        let mut reasons = Vec::new();
        let mut fault = fault.clone();
        fault.nodes.retain(|node| {
            let disk_faults = &self.nodes[node.slot()].disk_faults;
            if disk_faults.is_swapped() || (disk == DiskFault::Swap && disk_faults.is_active()) {
                reasons.push(format!("{node} skipped: its disk already has another fault"));
                return false;
            }
            let permit = atlas_kind(disk).map(|kind| self.atlas.permit(*node, kind));
            if let Some(Err(refusal)) = permit {
                reasons.push(format!("{node} skipped: {refusal}"));
                return false;
            }
            true
        });
        if disk == DiskFault::Swap && fault.nodes.len() < 2 {
            reasons.push("a swap needs at least two nodes".to_owned());
            fault.nodes.clear();
        }
        (fault, reasons)
    }

    /// Installs a fault on one node's disk; returns a description.
    pub(crate) fn install_disk(&mut self, id: FaultId, slot: usize, fault: DiskFault) -> String {
        self.count_triggered(slot);
        let now = self.now;
        let sim_node = &mut self.nodes[slot];
        let node = sim_node.node;
        let key = DrawKey { place: slot as u64, incarnation: id.0.into(), at: now, ordinal: 0 };
        let key = self.seeds.disk(key);
        let image = (fault == DiskFault::Rollback).then(|| sim_node.disk_mut().image());
        let capacity = match fault {
            DiskFault::NoSpace { room } => Some(sim_node.disk_mut().used().saturating_add(room)),
            _ => None,
        };
        let active = sim_node.disk_faults.begin(id, fault, key);
        (active.image, active.capacity) = (image, capacity);
        self.update_capacity(slot);
        match fault {
            DiskFault::ReadError
            | DiskFault::StaleRead
            | DiskFault::BitRot { .. }
            | DiskFault::Wipe => self.stop_for_disk_fault(slot),
            _ => {}
        }
        let text = match fault {
            DiskFault::BitRot { bits } => self.flip_bits(slot, bits, key),
            DiskFault::Wipe => {
                let disk = self.nodes[slot].disk_mut();
                let bytes = disk.used();
                disk.wipe();
                format!("{node}: wiped {bytes} bytes")
            }
            _ => {
                if let Some(failpoint) = failpoint_for(fault, key) {
                    self.nodes[slot].disk_mut().arm(failpoint);
                }
                format!("{node}: {fault}")
            }
        };
        self.start_if_free(slot);
        text
    }

    /// Gives each of the fault's nodes the disk of the next node.
    pub(crate) fn swap_disks(&mut self, fault: &Fault) -> String {
        for node in &fault.nodes {
            let slot = node.slot();
            let place = slot as u64;
            let key = DrawKey { place, incarnation: fault.id.0.into(), at: self.now, ordinal: 0 };
            let key = self.seeds.disk(key);
            self.nodes[slot].disk_faults.begin(fault.id, DiskFault::Swap, key);
        }
        self.rotate_disks(&fault.nodes, false);
        fault.nodes.iter().for_each(|node| self.start_if_free(node.slot()));
        let names: Vec<_> = fault.nodes.iter().map(NodeId::to_string).collect();
        format!("swapped the disks of {}", names.join(", "))
    }

    /// Stops the nodes, then rotates their disks by one place, forward or back.
    fn rotate_disks(&mut self, nodes: &[NodeId], back: bool) {
        for node in nodes {
            self.stop_for_disk_fault(node.slot());
        }
        let mut disks: Vec<_> =
            nodes.iter().map(|node| self.nodes[node.slot()].disk.take()).collect();
        if back {
            disks.rotate_right(1);
        } else {
            disks.rotate_left(1);
        }
        for (node, disk) in nodes.iter().zip(disks) {
            self.nodes[node.slot()].disk = disk;
            self.replan_disk_crashes(node.slot());
        }
    }

    /// Stops a node for a disk fault, so that its next start reads the disk again.
    fn stop_for_disk_fault(&mut self, slot: usize) {
        if self.nodes[slot].running.is_some() {
            self.end(slot, false);
            let text = "stopped to install a disk fault".to_owned();
            self.report_state(slot, NodeState::Down, Cause::Asked, text);
        }
    }

    /// Starts a node unless a fault keeps it down.
    fn start_if_free(&mut self, slot: usize) {
        if self.nodes[slot].outage == NodeOutage::Free {
            self.start(slot);
        }
    }

    fn flip_bits(&mut self, slot: usize, bits: u32, key: Seed) -> String {
        let sim_node = &mut self.nodes[slot];
        let (node, disk) = (sim_node.node, sim_node.disk_mut());
        let mut random = key.random();
        let settled: Vec<(String, u64)> = disk
            .files()
            .filter(|file| file.settled_len > 0)
            .map(|file| (file.name.to_owned(), file.settled_len))
            .collect();
        let Some((name, len)) = random.pick(&settled) else {
            return format!(
                "no bits flipped: the disk of {node} has no synced data before its last write"
            );
        };
        let flipped = disk.rot(name, 0..*len, u64::from(bits), &mut random);
        format!("{node}: flipped {flipped} bits of {name}")
    }

    /// Applies the capacity limit of the faults in force.
    fn update_capacity(&mut self, slot: usize) {
        let sim_node = &mut self.nodes[slot];
        let capacity = sim_node.disk_faults.capacity();
        sim_node.disk_mut().set_capacity(capacity);
    }

    /// Heals a disk fault. Returns a description and whether the fault had an effect.
    pub(crate) fn heal_disks(&mut self, fault: &Fault) -> (String, bool) {
        let mut text = Vec::new();
        let mut triggered = 0;
        if fault.kind == FaultKind::Disk(DiskFault::Swap) {
            self.rotate_disks(&fault.nodes, true);
        }
        for node in &fault.nodes {
            let (times, effect) = self.heal_disk(fault.id, node.slot());
            triggered += times;
            text.push(format!("{node}: {effect}"));
        }
        (text.join("; "), triggered > 0)
    }

    fn heal_disk(&mut self, id: FaultId, slot: usize) -> (u64, String) {
        self.count_triggered(slot);
        let sim_node = &mut self.nodes[slot];
        let Some(mut active) = sim_node.disk_faults.end(id) else {
            return (0, "not in force".into());
        };
        sim_node.disk_mut().disarm_key(active.key);
        let mut triggered = sim_node.disk_faults.effect_count(&active);
        let mut effect = describe_effect(active.fault, triggered);
        self.update_capacity(slot);
        match (active.fault, active.image.take()) {
            (DiskFault::BitRot { .. }, _) => {
                let repaired = self.nodes[slot].disk_mut().repair();
                effect = format!("{effect}, repaired {repaired} bytes");
            }
            (DiskFault::Rollback, Some(image)) => {
                let before = self.durable_bytes(slot);
                self.power_off_for_disk_fault(slot);
                self.nodes[slot].disk_mut().restore(&image);
                let after = self.durable_bytes(slot);
                triggered = u64::from(before != after);
                effect =
                    format!("restored the old image: {after} durable bytes instead of {before}");
            }
            // The page cache hides the missing data; only a power cut reveals it.
            (
                DiskFault::LyingSync
                | DiskFault::LostWrite { .. }
                | DiskFault::MisdirectedWrite { .. },
                _,
            ) if triggered > 0 => self.power_off_for_disk_fault(slot),
            _ => {}
        }
        let sim_node = &mut self.nodes[slot];
        sim_node.disk_faults.is_lost |=
            triggered > 0 && active.fault.family() == FaultFamily::DiskLoss;
        if !sim_node.disk_faults.may_be_damaged() {
            self.atlas.replaced(sim_node.node);
        }
        if !self.nodes[slot].disk_faults.is_active() {
            self.nodes[slot].disk_faults.stopped = false;
        }
        self.start_if_free(slot);
        (triggered, effect)
    }

    /// Durable bytes of all files.
    fn durable_bytes(&mut self, slot: usize) -> u64 {
        self.nodes[slot].disk_mut().files().map(|file| file.durable_len).sum()
    }

    fn power_off_for_disk_fault(&mut self, slot: usize) {
        let ran = self.nodes[slot].running.is_some();
        self.power_off(slot);
        if ran {
            let text = "lost power because of a disk fault".to_owned();
            self.report_state(slot, NodeState::Down, Cause::Asked, text);
        }
    }

    /// Cuts the power of a node, running or stopped.
    pub(crate) fn power_off(&mut self, slot: usize) {
        if self.nodes[slot].running.is_some() {
            self.end(slot, true);
            return;
        }
        let sim_node = &mut self.nodes[slot];
        let (place, incarnation) = (slot as u64, sim_node.incarnation.into());
        let mut random = self.seeds.crash(DrawKey { place, incarnation, at: self.now, ordinal: 1 });
        sim_node.disk_mut().crash(&mut random, CrashMode::Torn);
    }

    fn count_triggered(&mut self, slot: usize) -> BTreeSet<disk::FaultKind> {
        let sim_node = &mut self.nodes[slot];
        let triggered = sim_node.disk_mut().take_triggered();
        sim_node.disk_faults.count(triggered)
    }

    /// Handles a node whose process stopped by itself: at a planned crash, because of a disk fault
    /// or without a known reason. After a failed sync the node also loses power; otherwise it would
    /// read data from the page cache that the device does not have. A stop because of an installed
    /// disk fault is correct behaviour.
    pub(crate) fn handle_stop(&mut self, slot: usize, reason: String) {
        if self.nodes[slot].disk_mut().is_crashed() {
            return self.handle_crash(slot);
        }
        let triggered = self.count_triggered(slot);
        self.end(slot, self.must_lose_power(&triggered));
        self.report_stop(slot, &triggered, reason);
    }

    /// Handles a node that refused to start.
    pub(crate) fn handle_refused_start(&mut self, slot: usize, reason: String) {
        if self.nodes[slot].disk_mut().is_crashed() {
            return self.handle_crash(slot);
        }
        let triggered = self.count_triggered(slot);
        if self.must_lose_power(&triggered) {
            self.power_off(slot);
        }
        self.nodes[slot].disk_faults.refused();
        self.report_stop(slot, &triggered, reason);
    }

    fn must_lose_power(&self, triggered: &BTreeSet<disk::FaultKind>) -> bool {
        let warm = self.options.config.bugs.has(WARM_RESTART);
        triggered.contains(&disk::FaultKind::SyncError) && !warm
    }

    fn report_stop(&mut self, slot: usize, triggered: &BTreeSet<disk::FaultKind>, reason: String) {
        let node = self.nodes[slot].node;
        let damaged = self.atlas.is_damaged(node);
        let foreign = self.nodes[slot].disk_faults.is_swapped();
        if !damaged && !foreign && !STOPPING_FAULTS.iter().any(|kind| triggered.contains(kind)) {
            return self.report_state(slot, NodeState::Down, Cause::Unasked, reason);
        }
        if damaged {
            self.atlas.noticed(node);
        }
        self.nodes[slot].disk_faults.stopped = true;
        let text = format!("stopped because of a disk fault: {reason}");
        self.report_state(slot, NodeState::Down, Cause::Asked, text);
        self.healed_node(node, "stays down because of its disk");
    }
}

/// Failpoint that injects the fault into a disk operation; `None` for faults that need none.
fn failpoint_for(fault: DiskFault, key: Seed) -> Option<Failpoint> {
    let (injected, skip, times) = match fault {
        DiskFault::SyncError { file_system, again, skip } => {
            let failure = match file_system {
                FileSystem::Ext4 => SyncFailure::Ext4,
                FileSystem::Xfs => SyncFailure::Xfs,
                FileSystem::Btrfs => SyncFailure::Btrfs,
            };
            (InjectedFault::SyncError { failure, again }, skip, 1)
        }
        DiskFault::WriteError { skip } => (InjectedFault::WriteError, skip, 1),
        DiskFault::ReadError => (InjectedFault::ReadError, 0, u64::MAX),
        DiskFault::LyingSync => (InjectedFault::LyingSync, 0, u64::MAX),
        DiskFault::LostWrite { skip } => (InjectedFault::LostWrite, skip, 1),
        DiskFault::MisdirectedWrite { skip } => (InjectedFault::MisdirectedWrite, skip, 1),
        DiskFault::StaleRead => (InjectedFault::StaleRead, 0, 1),
        DiskFault::NoSpace { .. }
        | DiskFault::Slow { .. }
        | DiskFault::BitRot { .. }
        | DiskFault::Rollback
        | DiskFault::Wipe
        | DiskFault::Swap => return None,
    };
    Some(Failpoint { skip: skip.into(), times, ..Failpoint::once(injected, key) })
}

/// Description of a fault's effect.
fn describe_effect(fault: DiskFault, times: u64) -> String {
    match (fault, times) {
        (DiskFault::BitRot { .. }, 0) => "the node did not read the flipped bits".into(),
        (DiskFault::BitRot { .. }, _) => {
            "the node detected the flipped bits and refused to start".into()
        }
        (DiskFault::Swap, 0) => "the node did not start with the other node's disk".into(),
        (DiskFault::Swap, _) => "the node refused the other node's disk".into(),
        (DiskFault::Wipe, _) => "the node started with an empty disk".into(),
        (_, 0) => "affected no operation".into(),
        (DiskFault::Slow { .. }, times) => format!("slowed {times} syncs"),
        (_, 1) => "affected 1 operation".into(),
        (_, times) => format!("affected {times} operations"),
    }
}
