//! Draws faults, and ties them to events and to each other.

use tribunal_engine::is_doubted_after_hold;
use tribunal_history::{
    Action, ClaimLevel, Effect, FaultFamily, FaultLimit, FaultSpec, Nanos, NodeId, PacketFault,
    PartitionShape, Place, PlannedKind, Random, Seed, Targets, Trigger,
};
use tribunal_nemesis::{FaultTimes, GenerateOptions, SequenceBuilder};
use tribunal_sim::{Conditions, Delay};

use super::held_functions::HeldFunctions;
use super::menu::{Item, has_nodes_for, members, weighted};
use super::reach::Point;
use super::{Candidate, Memory, Search, Target, one_of};
use crate::one_run::clusters::SIM;
use crate::one_run::plan::PreparedTest;

/// Largest number of faults that one sequence has with its repetitions.
const REPEATED_MAX: usize = 24;

/// Longest usual delay of a bad network, as for `packet`. Promises about time rely on it.
const DELAY_MAX: Nanos = Nanos::from_millis(200);

/// Usual time for a message and a sync in a world without faults.
const WORLD_HOP: Nanos = Nanos::from_millis(1);

/// Source of the faults of one run.
pub(super) struct Sequences<'a> {
    pub(super) random: &'a mut Random,
    memory: &'a Memory,
    pub(super) test: &'a PreparedTest,
    pub(super) items: Vec<&'a Item>,
    level: Option<ClaimLevel>,
    /// Families because of which the claim has this level besides the one before it.
    own_families: Vec<FaultFamily>,
    options: GenerateOptions,
    pace: Nanos,
    variant: u32,
    /// Whether the run has many cuts already.
    pub(super) has_cuts: bool,
    /// Usual time for a message and a sync; `None` in a live run.
    hop: Option<Nanos>,
    /// Line for which faults wait instead of a new leader.
    election_line: Option<&'a str>,
    /// Whether `--nemesis` names targets or kinds, as in `kill:all`.
    pub(super) has_given_aims: bool,
}

/// Whether any time and any nodes are fair for this fault. Nemeses limit how many nodes leave for
/// good or get damaged disks.
pub(super) const fn is_movable(fault: &FaultSpec) -> bool {
    match fault.effect {
        Effect::Absence | Effect::Own { .. } => false,
        Effect::Truncation | Effect::BuiltIn(PlannedKind::Disk(_)) => false,
        _ => fault.lasts.is_some(),
    }
}

/// Whether the fault can act on the links between two nodes alone.
pub(super) const fn is_of_links(fault: &FaultSpec) -> bool {
    use {PartitionShape::*, PlannedKind::*};
    matches!(fault.kind(), Partition { shape: One | OneWay(_), .. } | Packet { .. })
}

/// Whether the fault can be aimed at a node.
pub(super) const fn has_centre(fault: &FaultSpec) -> bool {
    use {PartitionShape::*, PlannedKind::*};
    is_movable(fault) && !matches!(fault.kind(), Partition { shape: MajoritiesRing, .. })
}

impl<'a> Sequences<'a> {
    pub(super) fn new(
        search: &'a Search,
        test: &'a PreparedTest,
        candidate: &Candidate,
        random: &'a mut Random,
    ) -> Sequences<'a> {
        let levels = test.claim().rungs;
        let level = levels.get(candidate.level).cloned();
        let before = levels.get(candidate.level.wrapping_sub(1));
        let mut own_families = FaultFamily::ALL.to_vec();
        own_families.retain(|family| before.is_some_and(|before| !covers_all_of(before, *family)));
        let medium = (test.cluster.medium)(&test.plan, &*test.system);
        let options = GenerateOptions { medium, members: members(test), ..Default::default() };
        let items = search.menu.within(test, level.as_ref());
        let is_sampled = search.is_virtual() && test.system.programs().is_some();
        let election_line = is_sampled.then(|| search.memory.election_lines.draw(random)).flatten();
        Sequences {
            random,
            memory: &search.memory,
            test,
            items,
            level,
            own_families,
            options,
            pace: candidate.pace,
            variant: candidate.variant,
            has_cuts: false,
            hop: if search.is_virtual() { Some(world_hop(candidate)) } else { hop(test) },
            election_line,
            has_given_aims: search.given.nemesis.as_ref().is_some_and(|it| it.contains(':')),
        }
    }

    /// Gives a new run its faults: ordinary nemeses, repeated sequences, or both at once.
    pub(super) fn fill(&mut self, candidate: &mut Candidate) {
        let mixes =
            [(1, 0), (3, 0), (1, 1), (1, 2), (2, 1), (0, 1), (0, 2), (0, 2), (0, 3), (0, 4)];
        let (nemeses, sequences) = one_of(self.random, &mixes);
        if self.random.chance(1, 3) {
            self.add_bad_network(candidate);
        }
        let mut families = Vec::new();
        for _ in 0..nemeses {
            if let Some(item) = self.item().filter(|item| !families.contains(&item.info.family)) {
                families.push(item.info.family);
                self.add_nemesis(candidate, item);
            }
        }
        for _ in 0..sequences {
            let from = self.random.below(3) * self.pace.0;
            self.add_repeated(candidate, Nanos(from));
        }
    }

    /// Makes all links slow or lossy during the whole load, on the scale of the system's timeouts.
    /// As a setting, that could also keep correct nodes from recovering.
    pub(super) fn add_bad_network(&mut self, candidate: &mut Candidate) {
        let has_packets = self.items.iter().any(|item| item.name == "packet");
        if !has_packets || self.test.plan.cluster != SIM {
            return;
        }
        let mut fault =
            PacketFault { delay: self.time(-3, 0).min(DELAY_MAX), ..PacketFault::default() };
        fault.loss_ppm = one_of(self.random, &[0, 0, 100_000, 250_000]);
        if self.random.chance(1, 2) {
            // Only some packets are late, but by several timeouts.
            fault.delay = self.time(0, 3).min(DELAY_MAX.times(2));
            fault.reorder_ppm = one_of(self.random, &[700_000, 900_000]);
        }
        fault.jitter = fault.delay;
        self.hop = self.hop.map(|hop| if fault.reorder_ppm == 0 { hop + fault.delay } else { hop });
        let kind = PlannedKind::Packet { direction: None, fault };
        candidate.steps.push(FaultSpec::new(kind, Targets::All));
    }

    /// Gives all links of a world one delay, so that a fault can come between two messages.
    pub(super) fn add_slow_network(&mut self, candidate: &mut Candidate) {
        if self.items.iter().any(|item| item.name == "packet") {
            let delay = self.time(-7, -5).min(DELAY_MAX);
            let fault = PacketFault { delay, ..PacketFault::default() };
            let kind = PlannedKind::Packet { direction: None, fault };
            candidate
                .steps
                .push(FaultSpec { overlaps: true, ..FaultSpec::new(kind, Targets::All) });
            self.hop = Some(world_hop(candidate));
        }
    }

    /// Leaves out the faults from which a program must recover before the next one comes. Own
    /// faults stay, because a run takes nodes out one at a time.
    pub(super) fn keep_repeatable(&mut self) {
        use FaultFamily::{Disk, DiskLoss, Membership};
        if self.test.system.programs().is_some() {
            self.items
                .retain(|it| it.is_own || !matches!(it.info.family, Disk | DiskLoss | Membership));
        }
    }

    /// Whether the run may have faults of this nemesis, with any targets.
    pub(super) fn has_item(&self, name: &str) -> bool {
        self.items.iter().any(|item| item.name == name)
    }

    /// Draws a successful answer that earlier runs of this workload had.
    pub(super) fn answer(&mut self) -> Option<Trigger> {
        let shapes = Vec::from_iter(self.memory.answers.get(&self.test.plan.workload)?);
        self.random.pick(&shapes).map(|shape| Trigger::new(Action::Answers, shape))
    }

    /// Whether threads or messages may be late by seconds. No promise about time allows for that.
    pub(super) fn may_lag(&self) -> bool {
        self.test.claim().rungs.iter().all(|it| !is_doubted_after_hold(it.promise))
    }

    /// Functions at which threads can be held.
    pub(super) const fn functions(&self) -> &'a HeldFunctions {
        &self.memory.code.held
    }

    /// Nodes that faults may choose.
    pub(super) fn harmed_nodes(&self) -> Vec<NodeId> {
        let topology = self.test.test().topology(self.test.plan.nodes);
        NodeId::all(self.test.plan.nodes).filter(|node| topology.is_harmed(*node)).collect()
    }

    /// Whether faults may name the nodes of this point.
    pub(super) fn may_aim_at(&self, point: Point) -> bool {
        let harmed = self.harmed_nodes();
        !self.has_given_aims && point.peer.iter().chain([&point.node]).all(|it| harmed.contains(it))
    }

    /// The event, or one that shows the same sooner.
    pub(super) fn soonest(&self, mut trigger: Trigger) -> Trigger {
        let is_election = trigger.event == Action::Becomes && trigger.what == "leader";
        if let Some(line) = self.election_line.filter(|_| is_election) {
            (trigger.event, trigger.what) = (Action::Prints, line.to_owned());
        }
        trigger
    }

    /// Adds the faults that `--nemesis` would draw, at a random interval.
    pub(super) fn add_nemesis(&mut self, candidate: &mut Candidate, item: &Item) {
        let interval = self.pace.times(one_of(self.random, &[1, 3, 5, 8, 12])).min(candidate.load);
        for step in self.generate(item, interval, candidate.load).into_iter().take(REPEATED_MAX) {
            candidate.steps.push(step);
        }
    }

    /// Adds a sequence of one to three faults that repeats from this time on, each time with other
    /// delays and lengths.
    pub(super) fn add_repeated(&mut self, candidate: &mut Candidate, from: Nanos) {
        let length = one_of(self.random, &[1, 1, 1, 2, 2, 3]);
        let sequence: Vec<_> = (0..length).filter_map(|at| self.tied_fault(at > 0)).collect();
        let Some((first, _)) = sequence.first() else { return };
        let rest = match first.on {
            Some(_) if self.random.chance(1, 2) => self.time(-6, 0),
            _ if self.random.chance(1, 3) => self.time(0, 3),
            // The system gets about as much time without the fault as with it.
            _ => first.lasts.unwrap_or_default() + self.time(-2, 2),
        };
        let mut last = None;
        for (number, (step, delay)) in sequence.iter().cycle().take(REPEATED_MAX).enumerate() {
            let mut step = step.clone();
            step.lasts = step.lasts.map(|lasts| self.around(lasts));
            if let Some(on) = &mut step.on {
                on.delay = self.around(on.delay);
            }
            let delay = self.around(if number % sequence.len() == 0 { rest } else { *delay });
            last = candidate.steps.follow(last, if last.is_some() { delay } else { from }, step);
        }
    }

    /// Draws a fault with its events and its place, and its delay after the fault before it.
    pub(super) fn tied_fault(&mut self, follows: bool) -> Option<(FaultSpec, Nanos)> {
        let mut step = self.fault()?;
        if self.random.chance(if follows { 1 } else { 2 }, 3) {
            step.on = self.trigger();
        }
        if self.random.chance(1, 5) {
            step.until = self.trigger();
            step.lasts = Some(self.time(1, 3));
        }
        let mut places = vec![None];
        if let Some(on) = &step.on {
            places.extend([Some(Place::Node); 3]);
            if matches!(on.event, Action::Sends | Action::Receives) {
                places.extend([Some(Place::Peer); 2]);
            }
            places.extend(is_of_links(&step).then_some(Some(Place::Link)));
        }
        if follows {
            places.extend([SequenceBuilder::SAME_NODES, SequenceBuilder::OTHER_NODES].map(Some));
        }
        step.place = one_of(self.random, &places).filter(|_| has_centre(&step));
        let delay = if step.on.is_some() { Nanos::ZERO } else { self.time(-4, 2) };
        Some((step, delay))
    }

    /// Draws a fault with its length; `None` if the run can have none.
    pub(super) fn fault(&mut self) -> Option<FaultSpec> {
        // Some nemeses have no fault that suits any time.
        (0..3).find_map(|_| self.item().and_then(|item| self.fault_of(item)))
    }

    /// As [`Sequences::fault`], from some of the nemeses.
    pub(super) fn fault_among(&mut self, is_wanted: &dyn Fn(&Item) -> bool) -> Option<FaultSpec> {
        let items: Vec<&Item> = self.items.iter().copied().filter(|it| is_wanted(it)).collect();
        let item = *self.random.pick(&items)?;
        self.fault_of(item)
    }

    pub(super) fn fault_of(&mut self, item: &Item) -> Option<FaultSpec> {
        // Some nemeses draw other kinds in later turns.
        let mut steps = self.generate(item, Nanos::from_secs(1), Nanos::from_secs(3));
        let is_live = self.test.system.programs().is_some();
        steps.retain(|it| {
            is_movable(it)
                || !is_live && matches!(it.kind(), PlannedKind::Disk(_))
                || it.own_name().is_some()
        });
        let mut step = self.random.pick(&steps)?.clone();
        step.lasts = Some(self.length(&step));
        if let Effect::BuiltIn(PlannedKind::CrashAt { count, .. }) = &mut step.effect {
            // The crash should come near the fault's start, which has been chosen with care.
            *count = 1 + (*count - 1) % 6;
        }
        step.overlaps = is_movable(&step) || item.is_command;
        if let Targets::Turn(_) = step.targets {
            step.targets = Targets::One;
        }
        Some(step)
    }

    /// Whether the run's level of the claim allows anomalies.
    pub(super) fn allows_anomalies(&self) -> bool {
        self.level.as_ref().is_some_and(|level| !level.allows.is_empty())
    }

    /// Whether earlier runs had this event.
    pub(super) fn has_seen(&self, event: &Trigger) -> bool {
        self.memory.has_event(event, self.variant)
    }

    /// Most lengths are around a failover. A restart also matters if nobody notices it.
    pub(super) fn length(&mut self, step: &FaultSpec) -> Nanos {
        let restarts = matches!(step.kind(), PlannedKind::Kill | PlannedKind::Power);
        match self.random.below(6) {
            0..=2 if restarts => self.time(-9, -4),
            3 if restarts && self.has_cuts => self.time(-9, -4),
            0 => self.time(-4, 0),
            3 if self.random.chance(1, 2) => self.time(2, 4),
            4 => self.time(0, 3),
            _ => self.time(0, 2),
        }
    }

    /// Draws an event that earlier runs had.
    pub(super) fn trigger(&mut self) -> Option<Trigger> {
        let mut trigger = self.memory.event(self.variant, self.random)?;
        let is_simulated = self.test.plan.cluster == SIM;
        if trigger.event == Action::Receives && is_simulated && self.random.chance(1, 2) {
            trigger.event = Action::Sends;
        }
        trigger.delay = self.delay();
        Some(self.soonest(trigger))
    }

    /// Time from an event to a fault: none, that of a few messages, or anything up to the pace.
    pub(super) fn delay(&mut self) -> Nanos {
        match self.random.below(10) {
            0..3 => Nanos::ZERO,
            3..8 => self.hops(5),
            _ => self.time(-9, 0),
        }
    }

    /// Draws the time of up to this many messages in a row.
    pub(super) fn hops(&mut self, most: u64) -> Nanos {
        match self.hop {
            Some(hop) => Nanos(self.random.below(hop.times(most).0)),
            None => self.time(-9, 0),
        }
    }

    /// Draws a time between the pace times 2^`low` and 2^`high`; each doubling is equally likely.
    pub(super) fn time(&mut self, low: i32, high: i32) -> Nanos {
        let power = low + self.random.below((high - low) as u64) as i32;
        let least = Nanos(self.pace.0 >> (-power).max(0)).times(1 << power.max(0));
        least + Nanos(self.random.below(least.0.max(1)))
    }

    /// Draws a time from half to one and a half times this one.
    pub(super) fn around(&mut self, time: Nanos) -> Nanos {
        Nanos(time.0 / 2) + Nanos(self.random.below(time.0.max(1)))
    }

    /// Nemeses of a targeted run. The first nemesis of a family draws its common faults; a retry
    /// takes a variant. A workload alone gets some fault at first, and none in a retry.
    pub(super) fn items_for(&mut self, target: &Target) -> Vec<&'a Item> {
        let any = self.item().filter(|_| target.faults.is_empty() && !target.is_retry);
        let faults = target.faults.iter().map(String::as_str).chain(any.map(Item::fault));
        let choose = |fault: &str| {
            let items: Vec<&Item> =
                self.items.iter().copied().filter(|it| it.fault() == fault).collect();
            // Patterns may also draw faults of other families, outside the claim.
            let first = *items.first()?;
            let is_variant =
                |it: &&Item| target.is_retry && it.name.split(':').next() == Some(&first.name);
            let variants: Vec<&Item> = items.iter().copied().filter(is_variant).collect();
            Some(self.random.pick(&variants).copied().unwrap_or(first))
        };
        faults.filter_map(choose).collect()
    }

    /// Draws a family, and then one of its nemeses.
    pub(super) fn item(&mut self) -> Option<&'a Item> {
        // Most variants differ only in their targets.
        let part = |item: &Item| if item.name.contains(':') { 1 } else { 2 };
        let mut parts = [0; FaultFamily::ALL.len()];
        self.items.iter().for_each(|item| parts[item.info.family as usize] += part(item));
        let weight = |item: &&Item| {
            let family = item.info.family;
            // Most published failures of replicated systems need a cut or a crash.
            let share = match family {
                FaultFamily::Partition if self.has_cuts => 2,
                FaultFamily::Partition => 6,
                FaultFamily::Membership if self.options.members.is_some() && !self.has_cuts => 6,
                FaultFamily::Kill if self.has_cuts => 4,
                FaultFamily::Pause if self.has_cuts => 3,
                FaultFamily::Kill | FaultFamily::Power | FaultFamily::Pause => 2,
                _ => 1,
            };
            let share = if self.own_families.contains(&family) { share * 12 } else { share };
            share * 1_000 * part(item) / parts[family as usize]
        };
        let weights: Vec<u64> = self.items.iter().map(weight).collect();
        Some(self.items[weighted(self.random, &weights)?])
    }

    /// As [`Sequences::draw`], with each clock as a fault of its own.
    fn generate(&mut self, item: &Item, interval: Nanos, load: Nanos) -> Vec<FaultSpec> {
        self.draw(item, interval, load).into_iter().flat_map(FaultSpec::into_parts).collect()
    }

    /// Faults of a nemesis, as far as the run's level of the claim covers them.
    pub(super) fn draw(&mut self, item: &Item, interval: Nanos, load: Nanos) -> Vec<FaultSpec> {
        let options = GenerateOptions { interval: Some(interval), ..self.options };
        let (seed, has_programs) =
            (Seed(self.random.bits()), self.test.system.programs().is_some());
        let drawn = item.spec.draw(seed, load, &options, FaultTimes::default(), has_programs);
        let limited = |(mut step, _): (FaultSpec, _)| {
            for limit in self.level.iter().flat_map(|level| &level.limits) {
                if let FaultLimit::ClockPpm(most) = limit
                    && let Effect::BuiltIn(kind) | Effect::BothClocks(kind) = &mut step.effect
                    && let PlannedKind::ClockDrift { ppm, .. } = kind
                {
                    *ppm = ppm.signum() * ppm.unsigned_abs().min(*most) as i32;
                }
            }
            step
        };
        // A nemesis may also draw faults of other families than its own.
        let fits = |step: &FaultSpec| {
            let family = step.family();
            let is_claimed = self.level.as_ref().is_some_and(|it| it.faults.contains(&family));
            let is_limited = self.level.as_ref().is_some_and(|it| !covers_all_of(it, family));
            if is_claimed && is_limited {
                return matches!(step.kind(), PlannedKind::ClockDrift { .. });
            }
            family == item.info.family || is_claimed && has_nodes_for(self.test, family)
        };
        drawn.into_iter().map(limited).filter(fits).collect()
    }
}

/// A slow network for the whole load is the first fault of its run, apart from commands.
fn world_hop(candidate: &Candidate) -> Nanos {
    let first = candidate.steps.iter().find(|step| step.fault.own_name().is_none());
    match first.map(|step| step.fault.kind()) {
        Some(PlannedKind::Packet { fault, .. }) => WORLD_HOP + fault.delay,
        _ => WORLD_HOP,
    }
}

fn hop(test: &PreparedTest) -> Option<Nanos> {
    let network = Conditions::read(&test.plan.options).ok()?;
    let delay = if network.is_uneven { Delay::JITTER } else { network.delay };
    match (delay.usual(), network.sync.usual()) {
        (Delay::Constant(message), Delay::Constant(sync)) if test.plan.cluster == SIM => {
            Some(message + sync)
        }
        _ => None,
    }
}

/// Whether a level holds under every fault of this family.
fn covers_all_of(level: &ClaimLevel, family: FaultFamily) -> bool {
    let limits_clocks = level.limits.iter().any(|it| matches!(it, FaultLimit::ClockPpm(_)));
    level.faults.contains(&family) && !(family == FaultFamily::Clock && limits_clocks)
}
