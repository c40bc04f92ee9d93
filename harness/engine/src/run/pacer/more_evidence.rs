//! More faults and more load, while a gate lacks its evidence.

use tribunal_history::{
    At, DiskFault, FaultFamily, Group, Nanos, NodeId, PlannedFault, PlannedKind, Targets,
};

use super::STEP;
use crate::run::Run;
use crate::run::fitting::Live;

/// Number of faults of one family that a run adds at most.
const ADDED_MAX: usize = 3;
/// Factor by which a load may be longer than planned while a kind of operation has not succeeded.
const FUNCTIONS_FACTOR: u64 = 2;

impl Run {
    /// Adds a fault after the planned ones if one can help, and puts off the end of the load.
    pub(super) fn seek_evidence(&mut self, live: &mut Live, now: Nanos, load: Nanos) {
        if !self.is_worth_waiting() {
            return;
        }
        let is_busy = !live.fitting.nemeses.is_empty()
            && (live.pacer.outage.is_some()
                || self.faults.has_more()
                || self.add_fault(live, now, load));
        let planned_end = load + self.plan.time_limit;
        let lacking = self
            .gates
            .lacking()
            .filter(|_| now < load + self.plan.time_limit.times(FUNCTIONS_FACTOR));
        if now < planned_end || !is_busy && lacking.is_none() {
            return;
        }
        self.phases.deadline = (now + STEP).min(self.latest_end(live, load));
        live.pacer.waits_for.get_or_insert_with(|| match (lacking, live.pacer.added.last()) {
            (Some(function), _) => format!("a {function} that succeeds"),
            (None, Some(family)) => format!("a {family} fault that tests something"),
            (None, None) => "the last fault and the operations after it".into(),
        });
    }

    /// Adds a fault for the first gate that has failed. Returns false if none can help.
    fn add_fault(&mut self, live: &mut Live, now: Nanos, load: Nanos) -> bool {
        let room = self.latest_wait(live, load).since(now + STEP);
        let fits = |(_, fault): &(usize, PlannedFault)| fault.lasts.is_some_and(|it| it <= room);
        let wanted =
            self.faults.names().into_iter().filter_map(|name| self.wanted(live, name)).find(fits);
        let Some((like, fault)) = wanted else { return false };
        live.pacer.added.push(self.faults.entries[like].name().to_owned());
        live.fitting.nemeses.push(live.fitting.nemeses[like]);
        self.faults.add(like, PlannedFault { at: At::Time(now + STEP - load), ..fault });
        true
    }

    /// Fault of this family that may bring missing evidence, with the position of the planned one
    /// that it repeats. The cluster is known to support the kind of that one.
    fn wanted(
        &self,
        live: &Live,
        (family, name): (FaultFamily, &str),
    ) -> Option<(usize, PlannedFault)> {
        let attempt = live.pacer.added.iter().filter(|it| **it == name).count();
        // Each node of a larger group needs a fault of its own.
        let beyond_pairs: usize = self.pairs(live).iter().map(|it| it.nodes.len() - 2).sum();
        if attempt >= ADDED_MAX + beyond_pairs || name == FaultFamily::Membership.as_str() {
            return None;
        }
        let planned = self.plan.schedule.faults.iter().enumerate();
        let usable = planned.filter(|(at, it)| {
            self.faults.entries[*at].name() == name && !self.faults.unsupported.contains_key(&it.id)
        });
        let (index, first) = usable.clone().next()?;
        let against = |node| {
            usable
                .clone()
                .find_map(|(index, _)| Some((index, self.against_node(live, index, node)?)))
        };
        if let Some(wanted) = self.spared_state(live, family).and_then(against) {
            return Some(wanted);
        }
        if self.family_gates(Some(live), (family, name)).iter().any(|gate| gate.has_failed()) {
            let nemesis = live.fitting.nemeses[index];
            let mut fault = nemesis.again(first, attempt as u32);
            if nemesis.has_fitted_length() && !live.fitting.has_fixed_lengths {
                // A longer fault also meets rare traffic.
                fault.lasts = fault.lasts.map(|lasts| lasts.times(1 << attempt));
            }
            return Some((index, fault));
        }
        if let Some(node) = self.of_spared_group(family) {
            let freely = |(index, fault): (usize, &PlannedFault)| {
                let fault = live.fitting.nemeses[index].again(fault, 0);
                // All damage of a run goes to one node.
                let is_free = matches!(fault.targets, Targets::Turn(_))
                    && !matches!(fault.kind, PlannedKind::Disk(DiskFault::BitRot { .. }))
                    && self.faults.entries[index].aim.group.is_none();
                let targets = Targets::Nodes(vec![node]);
                is_free.then_some((index, PlannedFault { targets, ..fault }))
            };
            if let Some(wanted) = usable.clone().find_map(freely) {
                return Some(wanted);
            }
        }
        let lacks_failover = self.failover_gate(live).is_some_and(|it| it.has_failed());
        let can_help = !live.pacer.gave_up_failover && !live.fitting.has_fixed_lengths;
        let aimed = |(index, _)| Some((index, self.against_leader(live, index)?));
        if !lacks_failover || !can_help || self.separate_standby(live).is_some() {
            return None;
        }
        if live.pacer.replaced_cut_leader == Some(false) && live.roles.failovers > 0 {
            return usable.clone().find_map(aimed).filter(|_| family == FaultFamily::Partition);
        }
        // A voting pair never serves with one node, so no fault of it would be held.
        let of_pair = || self.untried_of_pairs(live).filter(|it| self.topology().can_lose(*it));
        match live.roles.is_sampling() {
            true => usable.clone().find_map(aimed),
            false => None,
        }
        .or_else(|| against(of_pair()?))
    }

    /// Node of a group that no power cut or disk fault of this family has met. That group may be
    /// the only one with data.
    fn of_spared_group(&self, family: FaultFamily) -> Option<NodeId> {
        let groups = self.topology().groups();
        if groups.len() < 2 || !matches!(family, FaultFamily::Power | FaultFamily::Disk) {
            return None;
        }
        let faults = self.faults.entries.iter().map(|entry| &entry.record);
        let faults = faults.filter(|it| it.planned.family == family && it.is_installed());
        let struck: Vec<_> = faults.flat_map(|it| &it.resolved).flat_map(|it| &it.nodes).collect();
        let is_spared = |group: &&Group| !group.nodes.iter().any(|it| struck.contains(&it));
        groups.iter().filter(|it| it.harmed).find(is_spared)?.nodes.first().copied()
    }

    /// The fault at this position, aimed at the leader; `None` unless the cluster has a leader
    /// that the fault can take away, and a majority without it.
    pub(in crate::run) fn against_leader(&self, live: &Live, index: usize) -> Option<PlannedFault> {
        let fault = &self.faults.entries[index].record.planned;
        let aim = &self.faults.entries[index].aim;
        let can_fail_over = |group: &Group| {
            group.harmed
                && aim.process.is_none()
                && aim.port.is_none()
                && aim.group.as_ref().is_none_or(|name| *name == group.name)
                && group.nodes.iter().any(|node| {
                    self.topology().can_lose(*node) && live.roles.may_be_replaced(*node)
                })
        };
        let is_possible =
            self.topology().groups().iter().any(can_fail_over) && self.faults.reaches_all(fault.id);
        live.fitting.nemeses.get(index).filter(|_| is_possible)?.against_leader(fault)
    }
}
