//! Choice of a fault's target nodes when it is due, from the roles that the nodes report.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_cluster::Command;
use tribunal_history::{
    DiskFault, Fault, FaultId, Link, Nanos, NodeId, PartitionShape, Place, PlannedFault,
    PlannedKind, Role, Roles, Targets, Topology,
};
use tribunal_nemesis::{Resolved, Skip, is_of_both_clocks, resolve_in, survivable_in};

use super::{FaultEntry, FaultTracker, RoleContext, Stage};
use crate::run::Run;
use crate::run::role_watch::has_role;

/// Time limit for installing a fault.
const INSTALL_TIMEOUT: Nanos = Nanos::from_secs(5);
/// Time limit for killing a node and deleting its files or its container.
const WIPE_TIMEOUT: Nanos = Nanos::from_secs(30);

impl FaultEntry {
    /// Whether the nodes must report their roles before the targets can be chosen.
    pub(super) fn needs_roles(&self) -> bool {
        let is_placed = self.aim.place.is_some_and(|it| !matches!(it, Place::OtherThan(_)));
        let targets = &self.record.planned.targets;
        // The moment of the event would be over when the nodes have answered.
        let is_urgent = self.aim.on.is_some() && *targets == Targets::All;
        !(is_placed || is_urgent || targets.are_named() || self.is_absent())
    }

    /// Nodes that the fault stops, or cuts off from the majority in both directions. A leader that
    /// keeps some links may rightly stay leader.
    pub(in crate::run) fn lost_nodes(&self, topology: &Topology) -> Vec<NodeId> {
        let Some(fault) = &self.record.resolved else { return Vec::new() };
        let nodes = topology.nodes();
        let cut: BTreeSet<Link> = fault.severed().iter().copied().collect();
        let is_cut_off = |node: &NodeId| {
            let reached = NodeId::all(nodes).filter(|it| !cut.contains(&Link::between(*node, *it)));
            !topology.has_quorum_in(&reached.collect::<Vec<_>>())
        };
        match self.record.planned.kind {
            // Its heartbeats may still arrive.
            _ if self.aim.port.is_some() || self.aim.speed.is_some() => Vec::new(),
            PlannedKind::Disk(DiskFault::Wipe) => fault.nodes.clone(),
            PlannedKind::Partition {
                shape: PartitionShape::One | PartitionShape::Halves, ..
            } => match &self.record.planned.targets {
                // Either side of a pair is enough, so the cut takes away the node that it names.
                Targets::Nodes(named) if nodes == 2 && !named.iter().any(is_cut_off) => {
                    named.clone()
                }
                _ => NodeId::all(nodes).filter(is_cut_off).collect::<Vec<_>>(),
            },
            // The node may go on, so nobody need take over.
            PlannedKind::Disk(_) => Vec::new(),
            _ if self.aim.process.is_some() => Vec::new(),
            _ if fault.kind.stops_nodes() => fault.nodes.clone(),
            _ => Vec::new(),
        }
    }

    /// Whether a node was a leader when the fault began.
    pub(in crate::run) fn led_before(&self, node: NodeId) -> bool {
        self.record.observed.as_ref().is_some_and(|roles| has_role(roles, node, Role::Leader))
    }

    /// Time from the installation to the heal; zero without a heal.
    pub(in crate::run) fn lasted(&self) -> Nanos {
        self.record.healed.unwrap_or_default().since(self.record.installed.unwrap_or(Nanos::MAX))
    }
}

impl FaultTracker {
    /// Resolves the targets of all faults that waited for the nodes' roles.
    fn resolve_all(&mut self, now: Nanos, known: RoleContext<'_>, out: &mut Vec<Command>) {
        (self.observing_until, self.idle_until) = (None, None);
        for &index in &self.open.clone() {
            if self.entries[index].stage == Stage::Observing {
                self.resolve_one(index, now, known, out);
            }
        }
    }

    pub(super) fn resolve_one(
        &mut self,
        index: usize,
        now: Nanos,
        known: RoleContext<'_>,
        out: &mut Vec<Command>,
    ) {
        let (roles, _) = known;
        let down = self.stopped_nodes();
        self.follow_other_clock(index);
        let entry = &mut self.entries[index];
        if let Some(fault) = entry.record.resolved.clone() {
            entry.change(Stage::Installing, out);
            out.push(Command::Install { fault, by: now + INSTALL_TIMEOUT });
            return self.update_survivable();
        }
        entry.record.observed = Some(roles.clone());
        let chosen = self.choose(&self.entries[index], known, &down).and_then(|chosen| {
            self.refuse_queued_command(&self.entries[index], &chosen.1.fault.nodes).map(|()| chosen)
        });
        let limit = match self.is_live_wipe(&self.entries[index]) {
            true => WIPE_TIMEOUT,
            false => INSTALL_TIMEOUT,
        };
        let entry = &mut self.entries[index];
        match chosen {
            Ok((planned, Resolved { mut fault, mut survivable })) => {
                fault.kind = entry.record.planned.kind.installed();
                let spared = self.spared.get(&fault.id);
                if let Some(spared) = spared.filter(|it| fault.nodes.iter().any(|n| it.contains(n)))
                {
                    let free: Vec<_> =
                        NodeId::all(self.nodes).filter(|it| !down.contains(it)).collect();
                    let others = without(spared, &fault.nodes, (&planned.targets, roles), free);
                    if others.is_empty() {
                        let reason = format!("{} has no commands for this fault", fault.nodes[0]);
                        entry.unsupported = true;
                        return entry.skip(reason, out);
                    }
                    // Fewer nodes may leave a majority; `update_survivable` decides.
                    (fault.nodes, survivable) = (others, true);
                }
                entry.record.resolved = Some(fault.clone());
                entry.record.survivable = survivable;
                entry.change(Stage::Installing, out);
                out.push(Command::Install { fault, by: now + limit });
                self.update_survivable();
            }
            Err(reason) => entry.skip(reason, out),
        }
    }

    /// Commands that come faster than they end would queue until one exceeds its time limit.
    fn refuse_queued_command(&self, entry: &FaultEntry, nodes: &[NodeId]) -> Result<(), String> {
        let is_command = entry.record.planned.kind == PlannedKind::HandOver;
        let Some(name) = entry.aim.own.as_ref().filter(|_| is_command) else { return Ok(()) };
        let earlier = self.entries.iter().filter(|it| {
            it.stage == Stage::Installing
                && it.aim.own == entry.aim.own
                && it.record.begun < entry.record.begun
        });
        let mut busy =
            earlier.filter_map(|it| it.record.resolved.as_ref()).flat_map(|it| &it.nodes);
        match busy.find(|it| nodes.contains(it)) {
            Some(node) => Err(format!("an earlier '{name}' still runs on {node}")),
            None => Ok(()),
        }
    }

    /// Chooses the nodes or links of a fault. Also returns the fault as it was resolved.
    fn choose(
        &self,
        entry: &FaultEntry,
        (roles, node_mapping): RoleContext<'_>,
        down: &BTreeSet<NodeId>,
    ) -> Result<(PlannedFault, Resolved), String> {
        let planned = &entry.record.planned;
        let mut planned = node_mapping.map_or_else(|| planned.clone(), |it| it.of_fault(planned));
        if entry.takes_nodes_out() || self.is_live_wipe(entry) {
            // Unlike a built-in change of members, it is also possible in the smallest clusters.
            planned.kind = PlannedKind::Pause;
        }
        if let Some(place) = entry.aim.place {
            planned.targets = self.targets_at(entry, place, roles)?;
        }
        let group = entry.aim.group.as_deref().and_then(|name| self.topology.named(name));
        let resolve = |planned: &PlannedFault, down: &BTreeSet<NodeId>| {
            resolve_in(planned, roles, &self.topology, group, down, self.seed)
        };
        let resolved = match resolve(&planned, down) {
            Err(Skip::NoMajority(_) | Skip::NoNodeLeft(_)) if entry.aim.overlaps => {
                planned.targets =
                    self.targets_besides(entry, down, roles).unwrap_or(planned.targets);
                // `update_survivable` considers the nodes that are down.
                resolve(&planned, &BTreeSet::new())
            }
            other => other,
        };
        let resolved = resolved.map_err(|skip| skip.to_string())?;
        self.require_return(entry, &resolved.fault.nodes)?;
        self.require_copies(entry, &resolved.fault.nodes)?;
        Ok((planned, resolved))
    }

    /// Gives the second half of a fault of both clocks the nodes and the length of the first.
    fn follow_other_clock(&mut self, index: usize) {
        let [.., first, second] = &mut self.entries[..=index] else { return };
        let has_same_start = (&first.aim.on, first.aim.place) == (&second.aim.on, second.aim.place);
        let (first, second) = (&first.record, &mut second.record);
        if self.has_programs && has_same_start && is_of_both_clocks(&first.planned, &second.planned)
        {
            let (id, kind) = (second.planned.id, second.planned.kind.installed());
            second.resolved = first.resolved.clone().map(|fault| Fault { id, kind, ..fault });
            (second.observed, second.survivable) = (first.observed.clone(), first.survivable);
            second.planned.lasts = first.planned.lasts;
        }
    }

    /// Marks the faults in force as not survivable if they leave no majority together, even if each
    /// fault alone leaves one. The gates then require no successful operation under these faults.
    fn update_survivable(&mut self) {
        let cut: BTreeSet<Link> = self
            .open_entries()
            .filter(|entry| entry.is_in_force())
            .filter_map(|entry| entry.record.resolved.as_ref())
            .flat_map(|fault| fault.severed().iter().copied())
            .collect();
        // A leader that is still heard on another port stays, although it cannot serve.
        let cuts_port = self.open_entries().any(|it| {
            it.aim.port.is_some()
                && it.is_in_force()
                && it.record.resolved.as_ref().is_some_and(|fault| !fault.severed().is_empty())
        });
        if cuts_port || !survivable_in(&self.topology, &self.stopped_nodes(), &cut) {
            for entry in self.entries.iter_mut().filter(|entry| entry.is_in_force()) {
                entry.record.survivable = false;
            }
        }
    }

    /// Nodes that a fault in force stops or pauses.
    pub(super) fn stopped_nodes(&self) -> BTreeSet<NodeId> {
        let held = self.open_entries().filter(|entry| {
            let stops = |fault: &Fault| fault.kind.stops_nodes() || self.is_live_wipe(entry);
            entry.is_in_force() && entry.record.resolved.as_ref().is_some_and(stops)
        });
        held.flat_map(|entry| entry.record.resolved.iter().flat_map(|fault| fault.nodes.clone()))
            .chain(self.disk_victims.iter().copied())
            .collect()
    }

    /// Returns true if the nodes did not report their roles in time.
    fn observation_overdue(&self, now: Nanos) -> bool {
        self.observing_until.is_some_and(|until| until <= now)
    }
}

/// The `chosen` nodes without the `spared` ones. If the choice was free, other nodes of `free` take
/// their places, as far as there are any.
fn without(
    spared: &BTreeSet<NodeId>,
    chosen: &[NodeId],
    (targets, roles): (&Targets, &Roles),
    mut free: Vec<NodeId>,
) -> Vec<NodeId> {
    let leader = roles.leader();
    let is_fixed = targets.are_named() || (*targets == Targets::Leader && leader.is_some());
    let is_excluded = |node: NodeId| *targets == Targets::Follower && leader == Some(node);
    free.retain(|it| {
        !is_fixed && !spared.contains(it) && !chosen.contains(it) && !is_excluded(*it)
    });
    // Begin after the chosen node, so that not every fault gets the same substitute.
    free.sort_by_key(|node| Some(node) < chosen.first());
    let kept = chosen.iter().copied().filter(|node| !spared.contains(node));
    let mut nodes: Vec<NodeId> = kept.chain(free).take(chosen.len()).collect();
    nodes.sort_unstable();
    nodes
}

impl Run {
    /// Keeps each fault away from the nodes on which the cluster cannot install it.
    pub(crate) fn sparing(mut self, spared: BTreeMap<FaultId, BTreeSet<NodeId>>) -> Run {
        self.faults.spared = spared;
        self
    }

    /// Resolves the targets of the faults that wait for the nodes' roles, with the roles known now.
    pub(in crate::run) fn resolve(&mut self, now: Nanos, out: &mut Vec<Command>) {
        let known = (self.roles.roles(), self.node_mapping.as_ref());
        self.faults.resolve_all(now, known, out);
    }

    /// As [`Run::resolve`], but only if the nodes did not report their roles in time.
    pub(in crate::run) fn observe_without_answer(&mut self, now: Nanos, out: &mut Vec<Command>) {
        if self.faults.observation_overdue(now) {
            self.resolve(now, out);
        }
    }
}
