//! Cuts of the links between nodes in a storm.

use tribunal_history::{
    Action, Direction, Effect, FaultSpec, Link, LinkHeal, Nanos, NodeId, PartitionShape, Place,
    PlannedKind, Targets, Trigger,
};

use super::{Storm, one_of};

/// Way in which the cuts follow each other.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Cuts {
    /// Each election ends a cut and starts another.
    AtElections,
    /// The leader is cut off at intervals; without one, any node.
    OfLeader,
    /// Links fail independently of each other.
    Flapping,
    /// Two sides are cut from each other, but both reach one node.
    Partial,
}

impl Storm<'_, '_> {
    pub(super) fn add_cuts(&mut self, cuts: Cuts) {
        let Some(cut) = self.source.fault_among(&|it| it.name == "partition") else { return };
        if self.source.harmed_nodes().len() < 2 {
            return;
        }
        self.source.has_cuts = true;
        let (pace, end) = (self.candidate.pace, self.to);
        let is_reactive = cuts == Cuts::AtElections;
        let most = self.candidate.steps.len() + self.room;
        let (mut at, longest) =
            (self.from + self.source.time(-2, 1), one_of(self.source.random, &[1, 2, 3]));
        while at < end && self.candidate.steps.len() < most {
            let mut step = self.with_any_heal(&cut);
            let (lasts, interval) = match cuts {
                // These cuts start the elections again if a leader has stayed.
                Cuts::AtElections => (self.source.time(1, 2), self.source.around(pace.times(6))),
                Cuts::OfLeader => {
                    let lasts = pace + self.source.time(0, 2);
                    (lasts, lasts + self.source.time(-4, 1))
                }
                Cuts::Flapping => (self.source.time(-1, longest), self.source.time(-3, longest)),
                // The nodes catch up with each other in between.
                Cuts::Partial => (pace.times(4), self.source.time(-1, 1) + pace.times(4)),
            };
            match cuts {
                Cuts::AtElections | Cuts::OfLeader => self.aim_at_leader(&mut step),
                Cuts::Flapping => step.targets = self.some_links(),
                Cuts::Partial => step.targets = self.links_around_bridge(),
            }
            step.lasts = Some(lasts);
            step.until = is_reactive.then(|| self.election()).flatten();
            self.candidate.steps.follow(None, at, step);
            at = at + interval;
        }
        if is_reactive {
            let elections = end.since(self.from).0 / pace.times(2).0;
            let left = most.saturating_sub(self.candidate.steps.len());
            self.add_cuts_at_elections(&cut, left.min(elections as usize));
        }
    }

    fn add_cuts_at_elections(&mut self, cut: &FaultSpec, count: usize) {
        let mut last = None;
        for _ in 0..count {
            let mut step = self.with_any_heal(cut);
            (step.on, step.until) = (self.election(), self.election());
            if self.source.random.chance(1, 2) {
                self.aim_at_leader(&mut step);
                step.place = step.on.as_ref().map(|_| Place::Node);
            } else {
                step.targets = self.links_between_sides();
            }
            step.lasts = Some(self.source.time(1, 2));
            let delay = if last.is_some() { Nanos::ZERO } else { self.from };
            last = self.candidate.steps.follow(last, delay, step);
        }
    }

    /// The start or the end of an election; `None` if the system has shown none.
    pub(super) fn election(&mut self) -> Option<Trigger> {
        let mut trigger = Trigger::new(Action::Becomes, one_of(self.source.random, self.roles));
        trigger.delay = self.source.delay();
        self.source.has_seen(&trigger).then(|| self.source.soonest(trigger))
    }

    fn with_any_heal(&mut self, cut: &FaultSpec) -> FaultSpec {
        let at_heal = one_of(self.source.random, &[LinkHeal::Deliver, LinkHeal::Reset]);
        let mut step = cut.clone();
        step.effect = PlannedKind::Partition { shape: PartitionShape::One, at_heal }.into();
        step
    }

    fn aim_at_leader(&mut self, step: &mut FaultSpec) {
        use PartitionShape::{Halves, One, OneWay};
        let shapes = [One, Halves, Halves, OneWay(Direction::Inbound), OneWay(Direction::Outbound)];
        if let Effect::BuiltIn(PlannedKind::Partition { shape, .. }) = &mut step.effect {
            let has_halves = self.source.test.plan.nodes > 2;
            *shape = if has_halves { one_of(self.source.random, &shapes) } else { One };
        }
        step.targets = Targets::Leader;
    }

    fn shuffled_nodes(&mut self) -> Vec<NodeId> {
        let mut nodes = self.source.harmed_nodes();
        self.source.random.shuffle(&mut nodes);
        nodes
    }

    fn links_between_sides(&mut self) -> Targets {
        let nodes = self.shuffled_nodes();
        let (one, other) = nodes.split_at(nodes.len() / 2);
        Targets::Links([links(one, other), links(other, one)].concat())
    }

    fn links_around_bridge(&mut self) -> Targets {
        let mut nodes = self.shuffled_nodes();
        self.bridge = self.bridge.or(nodes.get(2).copied());
        nodes.retain(|node| Some(*node) != self.bridge);
        let (one, other) = nodes.split_at(nodes.len() / 2);
        Targets::Links([links(one, other), links(other, one)].concat())
    }

    /// Links of one node to some others, in one direction or in both.
    fn some_links(&mut self) -> Targets {
        let nodes = self.shuffled_nodes();
        let count = self.source.random.between(1, nodes.len() as u64 - 1) as usize;
        let (one, others) = nodes[..=count].split_at(1);
        let both = [links(one, others), links(others, one)];
        let direction = self.source.random.below(3) as usize;
        Targets::Links(both.get(direction).cloned().unwrap_or_else(|| both.concat()))
    }
}

fn links(from: &[NodeId], to: &[NodeId]) -> Vec<Link> {
    from.iter().flat_map(|from| to.iter().map(|to| Link::between(*from, *to))).collect()
}
