//! Set of active faults and its combined effect.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tribunal_history::{ClockKind, Fault, FaultId, FaultKind, Link, NodeId};

use super::{LinkState, NodeOutage, Transition};
use crate::ClockOffset;

const CLOCKS: [ClockKind; 2] = [ClockKind::Wall, ClockKind::Monotonic];

/// Set of active faults, with the combined effect on each link, node and clock.
///
/// The effect depends only on the *set* of active faults, not on the order in which they were
/// installed. After the last heal no effect remains. Each query takes time linear in the number of
/// active faults and their targets.
#[derive(Clone, Debug, Default)]
pub struct ActiveFaults {
    /// Shared, because each change copies the set.
    active: BTreeMap<FaultId, Arc<Fault>>,
}

impl ActiveFaults {
    /// Creates a set without faults.
    pub fn new() -> ActiveFaults {
        ActiveFaults::default()
    }

    /// Adds a fault and returns the resulting transitions: links first, then nodes, then clocks,
    /// each in ascending order. Replaces an active fault with the same id.
    pub fn install(&mut self, fault: &Fault) -> Vec<Transition> {
        let mut touched = Touched::by(fault);
        if let Some(old) = self.active.get(&fault.id) {
            touched.add(old);
        }
        let before = self.clone();
        self.active.insert(fault.id, Arc::new(fault.clone()));
        touched.changes(&before, self)
    }

    /// Removes a fault and returns the resulting transitions; empty if the fault was not active.
    pub fn heal(&mut self, id: FaultId) -> Vec<Transition> {
        let before = self.clone();
        match self.active.remove(&id) {
            Some(fault) => Touched::by(&fault).changes(&before, self),
            None => Vec::new(),
        }
    }

    /// Active fault with this id.
    pub fn get(&self, id: FaultId) -> Option<&Fault> {
        self.active.get(&id).map(Arc::as_ref)
    }

    /// Active faults in ascending order of id.
    pub fn active(&self) -> impl Iterator<Item = &Fault> {
        self.active.values().map(Arc::as_ref)
    }

    /// Combined effect of all active faults on `link`.
    pub fn link(&self, link: Link) -> LinkState {
        self.active.values().filter(|fault| fault.links.contains(&link)).fold(
            LinkState::default(),
            |state, fault| match fault.kind {
                FaultKind::Link(kind) => state.merge(LinkState::under(kind)),
                _ => state,
            },
        )
    }

    /// Strongest outage of `node`.
    pub fn node(&self, node: NodeId) -> NodeOutage {
        self.active
            .values()
            .filter(|fault| fault.nodes.contains(&node))
            .map(|fault| NodeOutage::under(fault.kind))
            .max()
            .unwrap_or_default()
    }

    /// Offset and rate error of a clock: the saturating sums of all active jumps and drifts.
    /// Strobes and freezes are left out, because a fixed offset and rate cannot express them.
    pub fn clock(&self, node: NodeId, clock: ClockKind) -> ClockOffset {
        let mut total = ClockOffset { clock, offset_ns: 0, ppm: 0 };
        // Sum in wide integers and narrow once: saturating at each step would make the result
        // depend on the order.
        let (mut offset_ns, mut ppm) = (0_i128, 0_i64);
        for fault in self.active.values().filter(|fault| fault.nodes.contains(&node)) {
            match fault.kind {
                FaultKind::ClockJump { clock: which, by_ns } if which == clock => {
                    offset_ns += i128::from(by_ns);
                }
                FaultKind::ClockDrift { clock: which, ppm: rate } if which == clock => {
                    ppm += i64::from(rate);
                }
                _ => {}
            }
        }
        total.offset_ns = narrow(offset_ns);
        total.ppm = i32::try_from(ppm).unwrap_or(if ppm < 0 { i32::MIN } else { i32::MAX });
        total
    }

    /// Whether the node is to be a member of the cluster: no active fault removes it.
    pub fn is_member(&self, node: NodeId) -> bool {
        let removes = |fault: &Fault| fault.kind == FaultKind::Leave && fault.nodes.contains(&node);
        !self.active().any(removes)
    }

    /// Whether any active fault freezes this clock.
    pub fn is_frozen(&self, node: NodeId, clock: ClockKind) -> bool {
        let mut mine = self.active.values().filter(|fault| fault.nodes.contains(&node));
        mine.any(|fault| fault.kind.freezes() == Some(clock))
    }

    /// Clocks of `node` that have an offset or a rate error. A node that starts now must start with
    /// these errors.
    pub fn clocks(&self, node: NodeId) -> Vec<ClockOffset> {
        CLOCKS
            .iter()
            .map(|clock| self.clock(node, *clock))
            .filter(|clock| clock.offset_ns != 0 || clock.ppm != 0)
            .collect()
    }
}

fn narrow(wide: i128) -> i64 {
    i64::try_from(wide).unwrap_or(if wide < 0 { i64::MIN } else { i64::MAX })
}

/// Links and nodes that a change to the set of faults can affect.
struct Touched {
    links: BTreeSet<Link>,
    nodes: BTreeSet<NodeId>,
}

impl Touched {
    fn by(fault: &Fault) -> Touched {
        let mut touched = Touched { links: BTreeSet::new(), nodes: BTreeSet::new() };
        touched.add(fault);
        touched
    }

    fn add(&mut self, fault: &Fault) {
        self.links.extend(fault.links.iter().copied());
        self.nodes.extend(fault.nodes.iter().copied());
    }

    fn changes(&self, before: &ActiveFaults, after: &ActiveFaults) -> Vec<Transition> {
        let links = self.links.iter().filter_map(|link| {
            let (from, to) = (before.link(*link), after.link(*link));
            (from != to).then_some(Transition::Link { link: *link, from, to })
        });
        let nodes = self.nodes.iter().filter_map(|node| {
            let (from, to) = (before.node(*node), after.node(*node));
            (from != to).then_some(Transition::Node { node: *node, from, to })
        });
        let clocks = self.nodes.iter().flat_map(|node| {
            CLOCKS.iter().filter_map(|clock| {
                let (from, to) = (before.clock(*node, *clock), after.clock(*node, *clock));
                (from != to).then_some(Transition::Clock { node: *node, from, to })
            })
        });
        links.chain(nodes).chain(clocks).collect()
    }
}
