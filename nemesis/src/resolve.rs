//! Resolution of a planned fault's targets to nodes and links.

mod pool;

use std::collections::BTreeSet;

use tribunal_history::{
    Direction, DiskFault, Fault, FaultKind, Group, Link, LinkEnd, LinkFault, LinkHeal, NodeId,
    PacketFault, PartitionShape, PlannedFault, PlannedKind, Random, Roles, Seed, Targets, Topology,
};

use crate::{Skip, shapes, survivable_in};

/// Smallest cluster whose minority has two nodes, which a swap of disks needs.
const SWAP_NODES_MIN: u16 = 5;

/// Smallest cluster that one node can leave.
const ABSENCE_NODES_MIN: u16 = 3;

/// A fault that is ready for installation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resolved {
    /// The fault with its nodes or links.
    pub fault: Fault,
    /// Whether the cluster must still answer during the fault, considering the nodes that are
    /// already down.
    pub survivable: bool,
}

/// As [`resolve`](crate::resolve()), for groups. Leader, minority and majority are those of
/// `group`, or else of a group that is drawn among those which may be harmed. A cut separates its
/// targets from the nodes of all groups.
///
/// # Errors
/// As `resolve`, and if the fault would act on a node that must not be harmed.
pub fn resolve_in(
    planned: &PlannedFault,
    roles: &Roles,
    topology: &Topology,
    group: Option<&Group>,
    down: &BTreeSet<NodeId>,
    seed: Seed,
) -> Result<Resolved, Skip> {
    let nodes = topology.nodes();
    let mut random = seed.child("nemesis").child_at("group", u64::from(planned.id.0)).random();
    let pool =
        group.cloned().unwrap_or_else(|| pool::draw(planned, roles, topology, down, &mut random));
    let random = seed.child("nemesis").child_at("resolve", u64::from(planned.id.0)).random();
    let mut resolver =
        Resolver { planned, leader: pool.leader(roles), topology, pool, nodes, down, random };
    let effect = resolver.effect()?;
    if let Some(node) = effect.nodes.iter().find(|node| !topology.is_harmed(**node)) {
        let targets = format!("{node}, which is never harmed");
        return Err(Skip::Targets { targets, kind: planned.kind.describe() });
    }
    let stopped: BTreeSet<NodeId> = down.union(&effect.stopped).copied().collect();
    let survives = survivable_in(topology, &stopped, &effect.cut);
    let has_effect = !effect.stopped.is_empty() || !effect.cut.is_empty();
    // A group may be too small to lose any node.
    let survives_alone =
        || topology.is_uniform() || survivable_in(topology, &effect.stopped, &effect.cut);
    if has_effect
        && !survives
        && !down.is_empty()
        && must_leave_majority(planned, nodes)
        && survives_alone()
    {
        return Err(Skip::NoMajority(down.iter().copied().collect::<Vec<_>>()));
    }
    let fault =
        Fault { id: planned.id, kind: effect.kind, links: effect.links, nodes: effect.nodes };
    Ok(Resolved { fault, survivable: survives })
}

/// Returns true if the fault alone would leave a majority, so that it must also do so together with
/// other faults. Exceptions are clusters of one or two nodes, and a ring of majorities, in which no
/// majority is fully connected.
fn must_leave_majority(planned: &PlannedFault, nodes: u16) -> bool {
    let ring = PartitionShape::MajoritiesRing;
    let is_ring = matches!(planned.kind, PlannedKind::Partition { shape, .. } if shape == ring);
    nodes >= 3 && !is_ring && leaves_majority(&planned.targets)
}

/// Returns true if the targets are meant to leave a majority.
const fn leaves_majority(targets: &Targets) -> bool {
    match targets {
        Targets::Leader
        | Targets::One
        | Targets::Follower
        | Targets::Minority
        | Targets::Turn(_) => true,
        Targets::Majority
        | Targets::MajorityWithLeader
        | Targets::All
        | Targets::Nodes(_)
        | Targets::Links(_) => false,
    }
}

struct Resolver<'a> {
    planned: &'a PlannedFault,
    topology: &'a Topology,
    /// Nodes among which the targets are chosen, and their leader.
    pool: Group,
    leader: Option<NodeId>,
    nodes: u16,
    down: &'a BTreeSet<NodeId>,
    random: Random,
}

/// Effect of a fault on the cluster.
struct Effect {
    kind: FaultKind,
    nodes: Vec<NodeId>,
    links: Vec<Link>,
    /// The links that count as cut during the fault.
    cut: BTreeSet<Link>,
    /// Nodes that are stopped during the fault.
    stopped: BTreeSet<NodeId>,
}

impl Effect {
    fn of_links(fault: LinkFault, links: BTreeSet<Link>) -> Effect {
        let kind = FaultKind::Link(fault);
        let cut = if fault.severs() { links.clone() } else { BTreeSet::new() };
        let links: Vec<_> = links.into_iter().collect();
        Effect { kind, nodes: Vec::new(), links, cut, stopped: BTreeSet::new() }
    }

    fn of_nodes(kind: FaultKind, nodes: BTreeSet<NodeId>) -> Effect {
        let stopped = if kind.stops_nodes() { nodes.clone() } else { BTreeSet::new() };
        let nodes: Vec<_> = nodes.into_iter().collect();
        Effect { kind, nodes, links: Vec::new(), cut: BTreeSet::new(), stopped }
    }
}

impl Resolver<'_> {
    fn effect(&mut self) -> Result<Effect, Skip> {
        if let (Targets::Links(links), FaultKind::Link(fault)) =
            (&self.planned.targets, self.planned.kind.installed())
        {
            return Ok(Effect::of_links(fault, links.iter().copied().collect()));
        }
        match self.planned.kind {
            PlannedKind::Partition { shape, at_heal } => {
                let cut = self.partition(shape)?;
                Ok(Effect::of_links(LinkFault::Hold { at_heal }, cut))
            }
            PlannedKind::ClientCut { at_heal } => self.client_cut(at_heal),
            PlannedKind::LoseReply => {
                let replies = self.group()?.into_iter().map(Link::replies).collect();
                Ok(Effect::of_links(LinkFault::LoseReply, replies))
            }
            PlannedKind::Kill if self.planned.is_absence() && self.nodes < ABSENCE_NODES_MIN => {
                Err(Skip::TooFewNodes { least: ABSENCE_NODES_MIN, nodes: self.nodes })
            }
            PlannedKind::Leave if self.nodes < ABSENCE_NODES_MIN => {
                Err(Skip::TooFewNodes { least: ABSENCE_NODES_MIN, nodes: self.nodes })
            }
            PlannedKind::Leave => self.on_nodes(FaultKind::Leave),
            PlannedKind::HandOver => self.on_nodes(FaultKind::HandOver),
            PlannedKind::Kill => self.on_nodes(FaultKind::Kill),
            PlannedKind::Pause => self.on_nodes(FaultKind::Pause),
            PlannedKind::Power => self.on_nodes(FaultKind::Power),
            PlannedKind::ClockJump { clock, by_ns } => {
                self.on_nodes(FaultKind::ClockJump { clock, by_ns })
            }
            PlannedKind::ClockDrift { clock, ppm } => {
                self.on_nodes(FaultKind::ClockDrift { clock, ppm })
            }
            PlannedKind::Packet { direction, fault } => self.packet(direction, fault),
            PlannedKind::ClientPacket { direction, fault } => {
                let links = self.client_links(direction)?;
                Ok(Effect::of_links(LinkFault::Packet(fault), links))
            }
            PlannedKind::ClockStrobe { .. }
            | PlannedKind::ClockFreeze { .. }
            | PlannedKind::Suspend
            | PlannedKind::CrashAt { .. } => self.on_nodes(self.planned.kind.installed()),
            PlannedKind::Disk(DiskFault::Swap) => self.swap(),
            PlannedKind::Disk(fault) => self.on_nodes(FaultKind::Disk(fault)),
        }
    }

    fn on_nodes(&mut self, kind: FaultKind) -> Result<Effect, Skip> {
        Ok(Effect::of_nodes(kind, self.group()?))
    }

    /// Resolves a swap of disks, which needs at least two nodes.
    fn swap(&mut self) -> Result<Effect, Skip> {
        let members = self.group()?;
        match members.len() {
            0 | 1 if self.down.is_empty() => {
                Err(Skip::TooFewNodes { least: SWAP_NODES_MIN, nodes: self.nodes })
            }
            0 | 1 => Err(Skip::NoNodeLeft(self.down.iter().copied().collect::<Vec<_>>())),
            _ => Ok(Effect::of_nodes(FaultKind::Disk(DiskFault::Swap), members)),
        }
    }

    fn client_cut(&mut self, at_heal: LinkHeal) -> Result<Effect, Skip> {
        Ok(Effect::of_links(LinkFault::Hold { at_heal }, self.client_links(None)?))
    }

    /// Returns the links between clients and the targets: requests, replies, or both.
    fn client_links(&mut self, direction: Option<Direction>) -> Result<BTreeSet<Link>, Skip> {
        let receives = direction != Some(Direction::Outbound);
        let sends = direction != Some(Direction::Inbound);
        let of = |node| {
            let requests = receives.then_some(Link::requests(node));
            requests.into_iter().chain(sends.then_some(Link::replies(node)))
        };
        Ok(self.group()?.into_iter().flat_map(of).collect())
    }

    fn packet(&mut self, direction: Option<Direction>, fault: PacketFault) -> Result<Effect, Skip> {
        if self.nodes < 2 {
            return Err(Skip::TooFewNodes { least: 2, nodes: self.nodes });
        }
        let links = shapes::touching(self.nodes, &self.group()?, direction);
        Ok(Effect::of_links(LinkFault::Packet(fault), links))
    }

    fn partition(&mut self, shape: PartitionShape) -> Result<BTreeSet<Link>, Skip> {
        let least = match shape {
            PartitionShape::Halves | PartitionShape::One | PartitionShape::OneWay(_) => 2,
            PartitionShape::MajoritiesRing | PartitionShape::Bridge => 3,
        };
        if self.nodes < least {
            return Err(Skip::TooFewNodes { least, nodes: self.nodes });
        }
        match shape {
            PartitionShape::Halves => {
                let side = self.smaller_side()?;
                Ok(shapes::between_sides(self.nodes, &side))
            }
            PartitionShape::One => {
                let side = BTreeSet::from([self.one_node()?]);
                Ok(shapes::between_sides(self.nodes, &side))
            }
            PartitionShape::OneWay(direction) => {
                Ok(shapes::one_way(self.nodes, self.one_node()?, direction))
            }
            PartitionShape::Bridge => {
                let bridge = self.one_node()?;
                let cut = shapes::bridge(&self.seats(), bridge, &mut self.random);
                self.sparing_unharmed(cut)
            }
            PartitionShape::MajoritiesRing => {
                let ring = shapes::majorities_ring(self.seats(), &mut self.random);
                self.sparing_unharmed(ring.ok_or(Skip::TooFewNodes { least, nodes: self.nodes })?)
            }
        }
    }

    /// Nodes of a bridge or a ring: those of one group, if it has enough.
    fn seats(&self) -> Vec<NodeId> {
        match self.pool.nodes.len() >= 3 && self.pool.votes {
            true => self.pool.nodes.clone(),
            false => NodeId::all(self.nodes).collect::<Vec<_>>(),
        }
    }

    /// `cut` without the links between unharmed nodes. If none remains, cuts off one node instead.
    fn sparing_unharmed(&mut self, mut cut: BTreeSet<Link>) -> Result<BTreeSet<Link>, Skip> {
        let is_harmed = |end| matches!(end, LinkEnd::Node(node) if self.topology.is_harmed(node));
        cut.retain(|link| is_harmed(link.from) || is_harmed(link.to));
        if cut.is_empty() && !self.topology.is_uniform() {
            return Ok(shapes::between_sides(
                self.nodes,
                &[self.random_running_node(None)?].into(),
            ));
        }
        Ok(cut)
    }

    /// Returns the smaller side of a partition. If the targets are meant to leave a majority, this
    /// side includes the nodes that are down.
    fn smaller_side(&mut self) -> Result<BTreeSet<NodeId>, Skip> {
        let mut side = match &self.planned.targets {
            Targets::Leader | Targets::One | Targets::Follower => {
                let first = self.one_node()?;
                self.minority_with(Some(first))?
            }
            _ => self.group()?,
        };
        let leaves_majority = leaves_majority(&self.planned.targets);
        if leaves_majority {
            side.extend(self.down);
            if self.down.is_empty() {
                side.extend(pool::companions(&self.pool, self.topology, &mut self.random));
            }
        }
        if side.len() < usize::from(self.nodes) {
            return Ok(side);
        }
        let held = || self.down.iter().copied().collect::<Vec<_>>();
        Err(if leaves_majority { Skip::NoMajority(held()) } else { self.unsuitable_targets() })
    }

    /// Returns the target of a fault that affects exactly one node.
    fn one_node(&mut self) -> Result<NodeId, Skip> {
        match &self.planned.targets {
            Targets::Leader => match self.running_leader() {
                Some(leader) => Ok(leader),
                None => self.random_running_node(None),
            },
            Targets::Follower => self.random_running_node(self.leader),
            Targets::Nodes(named) => match named[..] {
                [node] => self.check_node(node),
                _ => Err(self.unsuitable_targets()),
            },
            Targets::One | Targets::Minority => self.random_running_node(None),
            Targets::Turn(turn) => Ok(self.in_turn(*turn)),
            Targets::Majority | Targets::MajorityWithLeader | Targets::All | Targets::Links(_) => {
                Err(self.unsuitable_targets())
            }
        }
    }

    /// Returns the targets of a fault that can affect several nodes.
    fn group(&mut self) -> Result<BTreeSet<NodeId>, Skip> {
        match &self.planned.targets {
            Targets::Leader | Targets::One | Targets::Follower => {
                Ok(BTreeSet::from([self.one_node()?]))
            }
            Targets::Minority => self.minority_with(None),
            Targets::Majority => Ok(self.majority_with(None)),
            Targets::MajorityWithLeader => Ok(self.majority_with(self.running_leader())),
            Targets::All => Ok(self.pool.nodes.iter().copied().collect()),
            Targets::Links(_) => Err(self.unsuitable_targets()),
            Targets::Turn(turn) => Ok(BTreeSet::from([self.in_turn(*turn)])),
            Targets::Nodes(named) if named.is_empty() => Err(self.unsuitable_targets()),
            Targets::Nodes(named) => named.iter().map(|node| self.check_node(*node)).collect(),
        }
    }

    /// Returns `first` and further running nodes: as many as leave a majority, considering the
    /// nodes that are down. Returns one node even if no majority remains; [`resolve`] then skips
    /// the fault.
    fn minority_with(&mut self, first: Option<NodeId>) -> Result<BTreeSet<NodeId>, Skip> {
        let down = self.pool.nodes.len() - self.running_nodes().len();
        let room = pool::minority(&self.pool).saturating_sub(down).max(1);
        let first = match first {
            Some(first) => first,
            None => self.random_running_node(None)?,
        };
        let mut others = self.running_nodes();
        others.retain(|node| *node != first);
        self.random.shuffle(&mut others);
        Ok(std::iter::once(first).chain(others).take(room).collect())
    }

    fn majority_with(&mut self, leader: Option<NodeId>) -> BTreeSet<NodeId> {
        let mut others = self.pool.nodes.clone();
        others.retain(|node| Some(*node) != leader);
        self.random.shuffle(&mut others);
        leader.into_iter().chain(others).take(self.pool.nodes.len() / 2 + 1).collect()
    }

    fn running_nodes(&self) -> Vec<NodeId> {
        self.pool.nodes.iter().copied().filter(|node| !self.down.contains(node)).collect()
    }

    fn running_leader(&self) -> Option<NodeId> {
        self.leader.filter(|leader| self.running_nodes().contains(leader))
    }

    fn random_running_node(&mut self, excluded: Option<NodeId>) -> Result<NodeId, Skip> {
        let mut free = self.running_nodes();
        free.retain(|node| Some(*node) != excluded);
        let none_left = || Skip::NoNodeLeft(self.down.iter().copied().collect::<Vec<_>>());
        self.random.pick(&free).copied().ok_or_else(none_left)
    }

    fn in_turn(&self, turn: u32) -> NodeId {
        let nodes = &self.pool.nodes;
        nodes.get(turn as usize % nodes.len().max(1)).copied().unwrap_or(NodeId(1))
    }

    fn check_node(&self, node: NodeId) -> Result<NodeId, Skip> {
        if (1..=self.nodes).contains(&node.0) {
            Ok(node)
        } else {
            Err(Skip::NoSuchNode { node, nodes: self.nodes })
        }
    }

    fn unsuitable_targets(&self) -> Skip {
        let targets = self.planned.targets.to_string();
        Skip::Targets { targets, kind: self.planned.kind.describe() }
    }
}
