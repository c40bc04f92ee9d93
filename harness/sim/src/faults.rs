//! Installs and heals faults in a simulated cluster.

use std::collections::BTreeSet;

use tribunal_cluster::{DriverEvent, NodeOutage, Transition};
use tribunal_history::{
    ClockKind, DiskFault, Fault, FaultId, FaultKind, Injection, Link, LinkEnd, LinkFault, NodeId,
    NodeReading,
};

use crate::sim_link::Traffic;
use crate::world::World;

/// Heal that waits until nodes are ready.
pub(crate) struct Healing {
    nodes: BTreeSet<NodeId>,
    /// Description of the effect, if it is known before the nodes are ready.
    text: Option<String>,
    effective: Option<bool>,
}

/// Descriptions and effect of an installed fault.
pub(crate) struct Installation {
    pub(crate) texts: Vec<String>,
    pub(crate) effective: Option<bool>,
    pub(crate) readings: Vec<NodeReading>,
}

impl World<'_> {
    pub(crate) fn install(&mut self, fault: &Fault) {
        self.trace.mix(u64::from(fault.id.0) << 8 | 1);
        let (fault, refused) = self.permitted(fault);
        if !refused.is_empty() && fault.nodes.is_empty() {
            let (injection, readings) = (Injection::Skipped(refused.join("; ")), Vec::new());
            return self.report(DriverEvent::Fault {
                id: fault.id,
                injection,
                readings,
                effective: None,
            });
        }
        let fault = &fault;
        let transitions = self.active_faults.install(fault);
        let mut installed = Installation { texts: refused, effective: None, readings: Vec::new() };
        if let FaultKind::Link(_) = fault.kind {
            self.traffic_before.insert(fault.id, self.traffic(&fault.links));
            installed.texts.push(tribunal_cluster::named_links(&fault.links));
        }
        let mut node_affected = false;
        for transition in &transitions {
            match *transition {
                Transition::Link { link, to, .. } => self.set_link_state(self.index_of(link), to),
                Transition::Node { node, to, .. } => {
                    let (text, effective) = self.set_outage(node.slot(), to);
                    node_affected |= effective;
                    installed.texts.push(text);
                }
                Transition::Clock { .. } => {}
            }
        }
        match fault.kind {
            FaultKind::Kill | FaultKind::Pause | FaultKind::Power => {
                installed.effective = Some(node_affected)
            }
            FaultKind::Leave => installed.texts.extend(self.remove_members(fault)),
            FaultKind::HandOver => self.hand_over(fault, &mut installed),
            FaultKind::Suspend => {
                self.install_clocks(fault, ClockKind::Monotonic, &mut installed);
                // The clock stops even if another fault has paused the node already.
                installed.effective = installed.effective.map(|moved| moved || node_affected);
            }
            FaultKind::ClockJump { clock, .. }
            | FaultKind::ClockDrift { clock, .. }
            | FaultKind::ClockFreeze { clock } => self.install_clocks(fault, clock, &mut installed),
            FaultKind::ClockStrobe { .. } => {
                self.install_clocks(fault, ClockKind::Wall, &mut installed);
            }
            FaultKind::CrashAt { point, count } => {
                for node in &fault.nodes {
                    self.plan_crash(fault.id, node.slot(), point, count);
                    installed.texts.push(format!("{node} dies at {point} {count}"));
                }
            }
            FaultKind::Disk(DiskFault::Swap) => installed.texts.push(self.swap_disks(fault)),
            FaultKind::Disk(disk) => {
                for node in &fault.nodes {
                    installed.texts.push(self.install_disk(fault.id, node.slot(), disk));
                }
            }
            FaultKind::Link(_) => {}
        }
        let text = if installed.texts.is_empty() {
            "nothing changed".into()
        } else {
            installed.texts.join("; ")
        };
        let Installation { effective, readings, .. } = installed;
        let injection = Injection::Installed(text);
        self.report(DriverEvent::Fault { id: fault.id, injection, readings, effective });
    }

    pub(crate) fn heal(&mut self, id: FaultId) {
        self.trace.mix(u64::from(id.0) << 8 | 2);
        let Some(fault) = self.active_faults.get(id).cloned() else {
            let injection = Injection::Skipped("the fault is not in force".into());
            return self.report(DriverEvent::Healed { id, injection, effective: None });
        };
        let traffic =
            self.traffic_before.remove(&id).map(|before| self.traffic(&fault.links).since(before));
        let transitions = self.active_faults.heal(id);
        let mut starting = BTreeSet::new();
        for transition in &transitions {
            match *transition {
                Transition::Link { link, to, .. } => self.set_link_state(self.index_of(link), to),
                Transition::Node { node, to, .. } => {
                    self.set_outage(node.slot(), to);
                    if to == NodeOutage::Free && self.nodes[node.slot()].is_starting {
                        starting.insert(node);
                    }
                }
                Transition::Clock { .. } => {}
            }
        }
        let mut result = (None, self.clock_faults_at_start.remove(&id).then_some(true));
        if fault.kind.clock().is_some()
            && let Some(jumps) = self.heal_clocks(&fault)
        {
            result = (Some(format!("{jumps} jumps")), Some(jumps > 0));
        }
        let of_nodes = match fault.kind {
            FaultKind::Disk(_) => Some(self.heal_disks(&fault)),
            FaultKind::CrashAt { .. } => Some(self.cancel_crash(&fault)),
            FaultKind::Leave => Some(self.add_members(&fault)),
            _ => None,
        };
        if let Some((text, effective)) = of_nodes {
            result = (Some(text), Some(effective));
            let is_starting = |node: &&NodeId| self.nodes[node.slot()].is_starting;
            starting.extend(fault.nodes.iter().filter(is_starting).copied());
        }
        if !starting.is_empty() {
            let (text, effective) = result;
            self.healing.insert(id, Healing { nodes: starting, text, effective });
            return;
        }
        let (text, effective) = match (fault.kind, traffic) {
            (FaultKind::Link(kind), Some(traffic)) => {
                (evidence(traffic), Some(affected_packets(kind, traffic) > 0))
            }
            _ => (result.0.unwrap_or_else(|| "healed".to_owned()), result.1),
        };
        self.report(DriverEvent::Healed { id, injection: Injection::Installed(text), effective });
    }

    /// Records that a node is ready or stays down, and completes the heals that wait for no other
    /// node.
    pub(crate) fn healed_node(&mut self, node: NodeId, state: &str) {
        let mut done = Vec::new();
        for (id, waiting) in self.healing.iter_mut() {
            waiting.nodes.remove(&node);
            if waiting.nodes.is_empty() {
                done.push(*id);
            }
        }
        for id in done {
            let Some(Healing { text, effective, .. }) = self.healing.remove(&id) else { continue };
            let ready = format!("{node} {state}");
            let text = text.map_or_else(|| ready.clone(), |text| format!("{text}; {ready}"));
            self.report(DriverEvent::Healed {
                id,
                injection: Injection::Installed(text),
                effective,
            });
        }
    }

    fn index_of(&self, link: Link) -> usize {
        let node = |end: LinkEnd| match end {
            LinkEnd::Harness => None,
            LinkEnd::Node(node) => Some(node),
        };
        self.link_between(node(link.from), node(link.to))
    }

    fn traffic(&self, links: &[Link]) -> Traffic {
        let mut total = Traffic::default();
        for link in links {
            total.add(self.links[self.index_of(*link)].traffic);
        }
        total
    }
}

fn affected_packets(kind: LinkFault, traffic: Traffic) -> u64 {
    match kind {
        LinkFault::Packet(_) => traffic.affected + traffic.damaged + traffic.replayed,
        _ => traffic.stopped + traffic.replies_dropped,
    }
}

fn evidence(traffic: Traffic) -> String {
    let figures = [
        (traffic.stopped, "packets stopped"),
        (traffic.affected, "packets delayed, lost or duplicated"),
        (traffic.damaged, "damaged packets detected"),
        (traffic.replayed, "old packets replayed"),
        (traffic.replies_dropped, "replies dropped"),
        (traffic.passed, "packets passed"),
    ];
    let texts: Vec<String> = figures
        .iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, label)| format!("{count} {label}"))
        .collect();
    if texts.is_empty() { "no packets were sent meanwhile".into() } else { texts.join(", ") }
}
