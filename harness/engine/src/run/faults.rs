//! State of the fault schedule: waiting, active and completed faults.

mod absence;
mod aims;
mod changes;
mod counting;
mod due;
mod places;
mod targets;
mod triggers;
mod wipes;

pub use places::hit_nodes;

use std::collections::{BTreeMap, BTreeSet};

use tribunal_cluster::{Command, Entry};
use tribunal_history::{
    At, CoverageMark, FaultAim, FaultFamily, FaultId, FaultRecord, Injection, Nanos, NodeId,
    NodeReading, NodeState, Plan, PlannedFault, PlannedKind, Roles, Seed, Topology,
};

use super::node_mapping::NodeMapping;

/// Known roles, and the mapping of node names if the plan needs it.
type RoleContext<'a> = (&'a Roles, Option<&'a NodeMapping>);

/// Time limit for Tribunal's own nodes to report their roles.
const ROLES_TIMEOUT: Nanos = Nanos::from_millis(200);

/// All faults of the schedule with their states.
pub(super) struct FaultTracker {
    pub(super) entries: Vec<FaultEntry>,
    pub(super) nodes: u16,
    pub(super) topology: Topology,
    pub(super) seed: Seed,
    /// Time limit for healing a fault. The heal of a kill starts nodes, so this is the limit for a
    /// start.
    heal_timeout: Nanos,
    /// Marks at which faults start, each with the time at which a node first reached it.
    marks: BTreeMap<CoverageMark, Option<Nanos>>,
    /// End of the wait for the nodes' roles; `None` if no fault waits for them.
    observing_until: Option<Nanos>,
    /// Result of [`FaultTracker::next_due`], or [`Nanos::MAX`] for none, if no fault has changed
    /// since a pass that found nothing to start. It spares most events a pass over the schedule.
    idle_until: Option<Nanos>,
    /// Indices that a pass visits. Most faults of a long sequence are done, or follow one that is
    /// not installed yet.
    open: Vec<usize>,
    /// Indices of the faults that an event can start or end, as of the last pass.
    listening: Vec<usize>,
    /// Indices of the installed faults for which an operation can still count.
    counting: Vec<usize>,
    /// Faults that the cluster does not support, with the reasons.
    pub(super) unsupported: BTreeMap<FaultId, String>,
    /// For each fault, the nodes on which the cluster cannot install it.
    spared: BTreeMap<FaultId, BTreeSet<NodeId>>,
    /// See [`super::SetUp::has_fault_commands`].
    pub(super) has_commands: bool,
    /// Whether the operations are runs of test commands.
    pub(super) has_test_commands: bool,
    /// Time limit for the nodes to report their roles.
    pub(super) roles_timeout: Nanos,
    /// Number of operations that were invoked under any fault.
    pub(super) invoked: u64,
    /// Whether the nodes are unmodified programs in a live cluster.
    pub(super) has_programs: bool,
    /// Such nodes that have stopped after a fault of their disk, which they may.
    pub(super) disk_victims: BTreeSet<NodeId>,
    /// Wipes that a node has overcome, each with the time at which the node served again.
    pub(super) served_again: Vec<(FaultId, NodeId, Nanos)>,
    /// Nodes that are down after a crash, if the run goes on without them.
    pub(super) crashed: BTreeSet<NodeId>,
}

/// Result of installing a fault.
pub(super) struct Installation {
    pub(super) injection: Injection,
    pub(super) readings: Vec<NodeReading>,
    pub(super) effective: Option<bool>,
}

/// Fault of the schedule.
pub(super) struct FaultEntry {
    pub(super) record: FaultRecord,
    pub(super) aim: FaultAim,
    /// Waits for the events that start and end the fault.
    start: Option<triggers::Wait>,
    end: Option<triggers::Wait>,
    pub(super) stage: Stage,
    /// True if the fault was skipped because the cluster does not support it.
    pub(super) unsupported: bool,
    /// Whether its nodes did not get ready after the heal, while another fault was in force.
    is_hindered: bool,
    /// Number of operations invoked while the fault was in force.
    pub(super) invoked: u64,
    /// Number of operations that were in progress at the nodes of a live power cut.
    pub(super) interrupted: u64,
    /// Number of ended runs of test commands that have met the fault.
    pub(super) commands: u64,
    /// Number of operations that were invoked and ended `ok` while the fault was in force.
    pub(super) ok: u64,
    /// Parts of `invoked` and `ok` that went to the nodes which the fault affects.
    on_targets: (u64, u64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    Waiting,
    /// The fault is due and waits for the nodes' roles.
    Observing,
    Installing,
    /// In force until this time; `None` lasts until the end of the load.
    Active(Option<Nanos>),
    Healing,
    Done,
}

impl FaultEntry {
    fn new(planned: PlannedFault) -> FaultEntry {
        FaultEntry {
            record: FaultRecord::planned(planned),
            aim: FaultAim::default(),
            start: None,
            end: None,
            stage: Stage::Waiting,
            unsupported: false,
            is_hindered: false,
            invoked: 0,
            interrupted: 0,
            commands: 0,
            ok: 0,
            on_targets: (0, 0),
        }
    }

    fn change(&mut self, stage: Stage, out: &mut Vec<Command>) {
        self.stage = stage;
        out.push(Command::Record(Entry::Fault(Box::new(self.record.clone()))));
    }

    fn skip(&mut self, reason: impl Into<String>, out: &mut Vec<Command>) {
        self.record.injection = Some(Injection::Skipped(reason.into()));
        self.change(Stage::Done, out);
    }

    /// Returns true if the fault is or may be in force.
    const fn is_in_force(&self) -> bool {
        matches!(self.stage, Stage::Installing | Stage::Active(_) | Stage::Healing)
    }
}

impl FaultTracker {
    pub(super) fn new(plan: &Plan, heal_timeout: Nanos) -> FaultTracker {
        let entries = plan.schedule.faults.iter().map(|planned| FaultEntry::new(planned.clone()));
        let marks = plan.schedule.faults.iter().filter_map(|planned| match planned.at {
            At::Mark { mark } => Some((mark, None)),
            At::Time(_) | At::After { .. } => None,
        });
        FaultTracker {
            entries: entries.collect(),
            nodes: plan.nodes,
            topology: Topology::uniform(plan.nodes),
            seed: plan.seed,
            heal_timeout,
            marks: marks.collect(),
            observing_until: None,
            idle_until: None,
            open: (0..plan.schedule.faults.len()).collect(),
            listening: Vec::new(),
            counting: Vec::new(),
            unsupported: BTreeMap::new(),
            spared: BTreeMap::new(),
            has_commands: false,
            has_test_commands: false,
            roles_timeout: ROLES_TIMEOUT,
            invoked: 0,
            has_programs: false,
            disk_victims: BTreeSet::new(),
            served_again: Vec::new(),
            crashed: BTreeSet::new(),
        }
    }

    pub(super) fn entries(&self) -> &[FaultEntry] {
        &self.entries
    }

    fn entry(&self, id: FaultId) -> Option<&FaultEntry> {
        // Ids usually count from 1.
        let usual = self.entries.get((id.0 as usize).wrapping_sub(1));
        usual.into_iter().chain(&self.entries).find(|entry| entry.record.planned.id == id)
    }

    /// Records the first time at which a node reached a coverage mark.
    pub(super) fn marked(&mut self, mark: CoverageMark, now: Nanos) {
        if let Some(reached @ None) = self.marks.get_mut(&mark) {
            *reached = Some(now);
            self.idle_until = None;
        }
    }

    /// Starts the faults that are due. For faults whose targets depend on roles, first asks the
    /// nodes for their roles.
    pub(super) fn begin_due(
        &mut self,
        now: Nanos,
        load: Nanos,
        (roles, node_mapping): RoleContext<'_>,
        out: &mut Vec<Command>,
    ) {
        if self.is_idle(now) {
            return;
        }
        self.idle_until = None;
        let (mut observe, commands) = (false, out.len());
        self.skip_dependents(out);
        for &index in &self.open.clone() {
            let entry = &self.entries[index];
            if entry.stage != Stage::Waiting
                || self.begins(entry, load).is_none_or(|begins| begins > now)
                || self.must_wait(entry)
            {
                continue;
            }
            let id = entry.record.planned.id;
            let unsupported = self.unsupported.get(&id).cloned();
            let entry = &mut self.entries[index];
            entry.record.begun = Some(now);
            match unsupported {
                Some(reason) => {
                    entry.unsupported = true;
                    entry.skip(reason, out);
                }
                // These targets do not depend on roles.
                None if !entry.needs_roles() => {
                    self.resolve_one(index, now, (roles, node_mapping), out);
                }
                None => {
                    entry.stage = Stage::Observing;
                    observe = true;
                }
            }
        }
        if observe && self.observing_until.is_none() {
            let by = now + self.roles_timeout;
            self.observing_until = Some(by + ROLES_TIMEOUT);
            out.push(Command::Observe { by });
        }
        // A fault that was skipped now can be the reason to skip another one in the next pass.
        if out.len() == commands {
            self.idle_until = Some(self.next_due(load).unwrap_or(Nanos::MAX));
            self.find_listening(load);
        }
    }

    /// Skips faults that depend on a fault that was not installed.
    fn skip_dependents(&mut self, out: &mut Vec<Command>) {
        let mut gone: Vec<FaultId> = self
            .entries
            .iter()
            .filter(|entry| entry.stage == Stage::Done && entry.record.installed.is_none())
            .map(|entry| entry.record.planned.id)
            .collect();
        if gone.is_empty() {
            return;
        }
        gone.sort_unstable();
        for entry in &mut self.entries {
            if let At::After { fault, .. } = entry.record.planned.at
                && entry.stage == Stage::Waiting
                && gone.binary_search(&fault).is_ok()
            {
                entry.skip(format!("fault {fault} was not installed"), out);
            }
        }
    }

    /// Handles the cluster's result of installing a fault.
    pub(super) fn installed(
        &mut self,
        now: Nanos,
        id: FaultId,
        installation: Installation,
        out: &mut Vec<Command>,
    ) {
        let Some(index) = self.find(id, Stage::Installing) else { return };
        let entry = &mut self.entries[index];
        let Installation { injection, readings, effective } = installation;
        let skipped = matches!(injection, Injection::Skipped(_));
        let at_once = effective_at_once(&entry.record.planned.kind, &readings);
        entry.record.effective = if entry.is_absent() { at_once } else { effective.or(at_once) };
        entry.record.injection = Some(injection);
        entry.record.readings = readings;
        if skipped {
            return entry.change(Stage::Done, out);
        }
        let begun = if entry.is_absent() { entry.record.begun } else { None };
        let installed = begun.unwrap_or(now);
        entry.record.installed = Some(installed);
        self.counting.push(index);
        let heal_at = entry.record.planned.lasts.map(|lasts| installed + lasts);
        entry.change(Stage::Active(heal_at), out);
        self.find_open();
    }

    /// Handles the cluster's result of healing a fault.
    pub(super) fn healed(
        &mut self,
        now: Nanos,
        id: FaultId,
        injection: Injection,
        effective: Option<bool>,
        out: &mut Vec<Command>,
    ) {
        let Some(index) = self.find(id, Stage::Healing) else { return };
        let has_others = self.entries.iter().any(|it| matches!(it.stage, Stage::Active(_)));
        let entry = &mut self.entries[index];
        entry.is_hindered = has_others
            && self.has_programs
            && entry.aim.process.is_none()
            && entry.aim.own.is_none()
            && matches!(injection, Injection::Indeterminate(_))
            && matches!(
                entry.record.planned.family,
                FaultFamily::Kill | FaultFamily::Pause | FaultFamily::Power
            );
        entry.record.effective = effective.or(entry.record.effective);
        if self.has_commands && entry.aim.own.is_none() && entry.targets_kept_answering() {
            entry.record.effective = Some(false);
        }
        if injection.is_installed() {
            entry.record.healed = Some(now);
        }
        entry.record.healing = Some(injection);
        entry.change(Stage::Done, out);
    }

    /// Takes a late start as the heal. Many servers are ready only when they reach a majority.
    pub(super) fn complete_heals(&mut self, now: Nanos, states: &[NodeState]) {
        for entry in self.entries.iter_mut().filter(|entry| entry.is_hindered) {
            let mut nodes = entry.record.resolved.iter().flat_map(|fault| &fault.nodes);
            if nodes.all(|node| states[node.slot()] == NodeState::Running) {
                let evidence = "ready after the deadline, at which another fault was in force";
                entry.record.healing = Some(Injection::Installed(evidence.into()));
                (entry.record.healed, entry.is_hindered) = (Some(now), false);
            }
        }
    }

    /// Index of a fault in this stage, for a change.
    fn find(&mut self, id: FaultId, stage: Stage) -> Option<usize> {
        self.idle_until = None;
        self.entries.iter().position(|entry| entry.record.planned.id == id && entry.stage == stage)
    }

    /// Heals the faults whose duration has elapsed.
    pub(super) fn heal_due(&mut self, now: Nanos, out: &mut Vec<Command>) {
        if self.is_idle(now) {
            return;
        }
        self.idle_until = None;
        for &index in &self.open {
            let entry = &mut self.entries[index];
            if let Stage::Active(Some(heal_at)) = entry.stage
                && heal_at <= now
            {
                entry.stage = Stage::Healing;
                let id = entry.record.planned.id;
                out.push(Command::Heal { id, by: now + self.heal_timeout });
            }
        }
    }

    /// Skips the faults that have not begun and heals the others.
    pub(super) fn end_of_load(&mut self, now: Nanos, out: &mut Vec<Command>) {
        for entry in &mut self.entries {
            if matches!(entry.stage, Stage::Waiting | Stage::Observing) {
                // The gate would take a fault that has begun for one that the cluster refused.
                entry.record.begun = None;
                entry.skip(entry.never_due(), out);
            }
        }
        self.heal_all(now, out);
    }

    /// Heals all faults in force. A fault that is still being installed is healed afterwards.
    pub(super) fn heal_all(&mut self, now: Nanos, out: &mut Vec<Command>) {
        self.idle_until = None;
        for entry in &mut self.entries {
            if let Stage::Active(_) = entry.stage {
                if entry.record.planned.is_departure() {
                    entry.change(Stage::Done, out);
                    continue;
                }
                entry.stage = Stage::Healing;
                let id = entry.record.planned.id;
                out.push(Command::Heal { id, by: now + self.heal_timeout });
            }
        }
    }

    /// Ends all remaining faults as indeterminate after the time limit for healing.
    pub(super) fn give_up_healing(&mut self, now: Nanos, out: &mut Vec<Command>) {
        for entry in &mut self.entries {
            let reason = || {
                Injection::Indeterminate(format!("the cluster did not report a result by {now}"))
            };
            match entry.stage {
                Stage::Installing => entry.record.injection = Some(reason()),
                Stage::Healing | Stage::Active(_) => entry.record.healing = Some(reason()),
                Stage::Waiting | Stage::Observing | Stage::Done => continue,
            }
            entry.change(Stage::Done, out);
        }
    }

    pub(super) fn all_done(&self) -> bool {
        self.entries.iter().all(|entry| entry.stage == Stage::Done)
    }

    /// Records the final state of all faults at the end of the run.
    pub(super) fn close(&mut self, out: &mut Vec<Command>) {
        for entry in &mut self.entries {
            match entry.stage {
                Stage::Waiting | Stage::Observing => {
                    entry.skip("the run ended before the fault was due", out);
                }
                // Record the fault again: the first `ok` after its heal is not recorded when it
                // occurs.
                _ => entry.change(entry.stage, out),
            }
        }
    }

    /// Descriptions of the faults in force, for the progress line.
    pub(super) fn active_descriptions(&self) -> Vec<String> {
        let active = self.entries.iter().filter(|entry| matches!(entry.stage, Stage::Active(_)));
        active
            .map(|entry| {
                let planned = &entry.record.planned;
                let nodes = entry.record.resolved.as_ref().map_or(&[][..], |fault| &fault.nodes);
                let names: Vec<_> = nodes.iter().map(NodeId::to_string).collect();
                let words = format!("{} {}", entry.aim.describe(planned), names.join(","));
                words.trim_end().to_owned()
            })
            .collect()
    }
}

/// Effect of a fault that is known as soon as it is installed: a stopped process, or a changed
/// clock. `None` for faults of links, disks and members, whose effect shows only later.
fn effective_at_once(kind: &PlannedKind, readings: &[NodeReading]) -> Option<bool> {
    match kind {
        PlannedKind::ClockJump { .. } => {
            Some(readings.iter().any(|reading| reading.before_ns != reading.after_ns))
        }
        PlannedKind::ClockDrift { .. } => Some(!readings.is_empty()),
        PlannedKind::Disk(_) | PlannedKind::CrashAt { .. } | PlannedKind::Leave => None,
        kind => kind.on_nodes().map(|_| true),
    }
}
