//! Schedule of a live run: short sequences of faults, each of which begins when the system serves.

use tribunal_history::FaultFamily::{self, Client, Clock, Kill, Packet, Partition, Pause, Power};
use tribunal_history::{
    Action, At, ClockKind, FaultId, LinkHeal, Nanos, PacketFault, PartitionShape, Place,
    PlannedFault, PlannedKind, Targets, Trigger,
};

use super::stock::{Sample, Stock};
use super::styles::{Faults, Style};
use super::times::Times;
use crate::hunt::search::Candidate;
use crate::hunt::search::candidate::{STEPS_MAX, Step};
use crate::hunt::search::sequences::Sequences;

/// Number of sequences that wait for each other. If one is skipped, so are those that wait for it.
const CHAINED: usize = 4;
/// Shortest time between two sequences.
const REST: Nanos = Nanos::from_millis(700);

const ANY: &[FaultFamily] = FaultFamily::ALL;
/// Families that take a node away.
const OUTAGES: &[FaultFamily] = &[Partition, Kill, Pause];

/// Form of a sequence.
#[derive(Clone, Copy)]
pub(super) enum Shape {
    Single,
    /// The leader is away until another has worked for a while.
    Failover,
    /// A failover, and a fault of the next leader as soon as it leads.
    Successor,
    /// Nodes stop and start again at once.
    Crash,
    /// One or two faults during another.
    Nested,
    /// A fault while the nodes of another catch up.
    Relay,
    /// A failover or a crash while the clients are cut off.
    Unseen,
    /// A node or its clients stall until leases and sessions have ended, and then go on.
    Stall,
    /// A fault at an event that another may provoke.
    AtEvent,
}

/// Gives a run the sequences of its style, from a stock that is not empty.
pub(super) fn fill<'a>(
    candidate: &'a mut Candidate,
    style: &Style,
    stock: &'a Stock,
    times: Times,
    source: Sequences<'a>,
) {
    let (Faults::Sequences(shapes), load) = (style.faults, candidate.load) else { return };
    let is_slow = source.random.chance(style.slow_of_four, 4);
    let (mut elapsed, offset) = (Nanos::ZERO, source.random.below(shapes.len() as u64) as usize);
    let mut writer = Writer { candidate, stock, times, source, first: None, span: Nanos::ZERO };
    if is_slow && stock.has(Packet) && !stock.is_given {
        writer.slow_network(load);
    }
    for (number, shape) in shapes.iter().cycle().skip(offset).take(STEPS_MAX).enumerate() {
        if number.is_multiple_of(CHAINED) {
            (writer.first, writer.span) = (None, elapsed);
        }
        writer.sequence(*shape);
        // The system needs part of a failover to serve again.
        elapsed = elapsed + REST + writer.span + Nanos(times.failover.0 / 2);
        if elapsed + times.failover >= load {
            break;
        }
    }
}

struct Writer<'a> {
    candidate: &'a mut Candidate,
    stock: &'a Stock,
    times: Times,
    source: Sequences<'a>,
    /// First fault of the latest sequence.
    first: Option<FaultId>,
    /// Time from its start, or from that of the load, until the nodes of that sequence are back.
    span: Nanos,
}

impl Writer<'_> {
    fn sequence(&mut self, shape: Shape) {
        let (sample, lasts) = match shape {
            Shape::Failover | Shape::Successor => self.failover(),
            Shape::Crash => self.crash(),
            Shape::Stall => self.stall(),
            Shape::Unseen => return self.unseen(),
            Shape::Single | Shape::AtEvent => self.any(ANY),
            Shape::Nested | Shape::Relay => (self.any(OUTAGES).0, self.tenths(12, 25)),
        };
        let Some(first) = self.open(sample, lasts) else { return };
        let beside = [Place::SameAs(first), Place::OtherThan(first), Place::OtherThan(first)];
        match shape {
            Shape::Successor if self.source.test.observable(Action::Becomes) => {
                let (mut next, lasts) = self.placed(OUTAGES, &[Place::Node]);
                next.aim.on = Some(Trigger::new(Action::Becomes, "leader"));
                self.follow(next, Nanos::ZERO, lasts);
            }
            Shape::Nested => {
                for _ in 0..self.source.random.between(1, 2) {
                    let delay =
                        Nanos::from_millis(self.source.random.between(0, lasts.as_millis()));
                    let (next, lasts) = self.placed(ANY, &beside);
                    self.follow(next, delay, lasts);
                }
            }
            Shape::Relay => {
                let (next, lasts) = self.placed(&[Partition, Kill, Pause, Power], &beside);
                let delay = self.span + self.tenths(0, 3);
                self.follow(next, delay, lasts);
            }
            Shape::AtEvent => {
                let places = [Place::Node, Place::Node, Place::Peer];
                let (mut next, lasts) =
                    self.placed(&[Partition, Kill, Pause, Power, Clock], &places);
                next.aim.on = self.source.trigger().or(Some(Trigger::new(Action::Answers, "")));
                self.follow(next, Nanos::ZERO, lasts);
            }
            _ => {}
        }
    }

    fn unseen(&mut self) {
        let (inner, lasts) =
            if self.source.random.chance(1, 2) { self.failover() } else { self.crash() };
        let mut cut = self.stock.pick(&[Client], self.source.random);
        if cut.fault.family == Client && !self.stock.is_given {
            // A broken connection makes a driver ask again.
            cut.fault.kind = PlannedKind::ClientCut { at_heal: LinkHeal::Reset };
            cut.fault.targets = Targets::All;
        }
        let delay = self.tenths(0, 5);
        self.open(cut, delay + lasts + REST);
        self.follow(inner, delay, lasts);
    }

    fn slow_network(&mut self, load: Nanos) {
        let mut sample = self.stock.pick(&[Packet], self.source.random);
        let delay = Nanos::from_millis(self.source.random.between(10, 50));
        let fault = PacketFault { delay, ..PacketFault::default() };
        sample.fault.kind = PlannedKind::Packet { direction: None, fault };
        sample.fault.targets = Targets::All;
        self.push(sample, At::Time(Nanos::ZERO), load);
    }

    /// A time between these tenths of a failover.
    fn tenths(&mut self, low: u64, high: u64) -> Nanos {
        let tenth = self.times.failover.as_millis() / 10;
        Nanos::from_millis(self.source.random.between(low * tenth, high * tenth).max(10))
    }

    /// A fault that ends unnoticed, about at the failover, or long after it.
    fn any(&mut self, families: &[FaultFamily]) -> (Sample, Nanos) {
        let mut sample = self.stock.pick(families, self.source.random);
        if !self.stock.is_given && matches!(sample.fault.family, Kill | Pause) {
            if self.source.random.chance(1, 4) {
                sample.fault.targets = Targets::All;
            }
            self.narrow(&mut sample);
        }
        let (low, high) =
            [(0, 3), (7, 15), (7, 15), (20, 40)][self.source.random.below(4) as usize];
        (sample, self.tenths(low, high))
    }

    fn placed(&mut self, families: &[FaultFamily], places: &[Place]) -> (Sample, Nanos) {
        let (mut sample, lasts) = self.any(families);
        // Only some nodes have clients.
        if !self.stock.is_given && sample.fault.family != Client {
            (sample.aim.group, sample.aim.process) = (None, None);
            sample.aim.place = self.source.random.pick(places).copied();
        }
        (sample, lasts)
    }

    fn failover(&mut self) -> (Sample, Nanos) {
        let mut sample = self.stock.pick(OUTAGES, self.source.random);
        if !self.stock.is_given && OUTAGES.contains(&sample.fault.family) {
            sample.fault.targets = Targets::Leader;
            if let PlannedKind::Partition { shape, .. } = &mut sample.fault.kind {
                *shape = PartitionShape::Halves;
            }
        }
        (sample, self.tenths(12, 25))
    }

    fn stall(&mut self) -> (Sample, Nanos) {
        // A wrong clock ends leases without a wait, so there is time for more of these faults.
        let families = [Pause, Client, Client, Clock, Clock, Clock];
        let mut sample = self.stock.pick(&families, self.source.random);
        let most = self.times.stall();
        match sample.fault.family {
            _ if self.stock.is_given => {}
            Client => {
                sample.fault.kind = PlannedKind::ClientCut { at_heal: LinkHeal::Deliver };
                // Many requests must be late, and some clients must go on meanwhile.
                let has_spare =
                    self.source.test.test().topology(self.source.test.plan.nodes).serving().len()
                        > 2;
                sample.fault.targets = if has_spare { Targets::Majority } else { Targets::One };
            }
            Clock if self.stock.has_clock_jumps() => {
                let jump = |clock| PlannedKind::ClockJump { clock, by_ns: most.0 as i64 };
                sample.fault.kind = jump(ClockKind::Monotonic);
                (sample.twin, sample.fault.targets) =
                    (Some(jump(ClockKind::Wall)), Targets::Leader);
            }
            Pause | Clock => sample.fault.targets = Targets::Leader,
            _ => {}
        }
        let lasts =
            Nanos::from_millis(self.source.random.between(most.as_millis() / 2, most.as_millis()));
        let lasts = if sample.fault.family == Clock { self.times.failover } else { lasts };
        (sample, lasts)
    }

    fn crash(&mut self) -> (Sample, Nanos) {
        let mut sample = self.stock.pick(&[Power, Power, Power, Kill], self.source.random);
        if !self.stock.is_given && matches!(sample.fault.family, Power | Kill) {
            let targets =
                [Targets::All, Targets::All, Targets::MajorityWithLeader, Targets::Leader];
            sample.fault.targets =
                self.source.random.pick(&targets).cloned().unwrap_or(Targets::All);
            self.narrow(&mut sample);
        }
        (sample, self.tenths(1, 4))
    }

    /// Restricts most faults to one group, and some to one of its processes.
    fn narrow(&mut self, sample: &mut Sample) {
        let group =
            self.source.random.pick(&self.stock.groups).filter(|_| self.source.random.chance(5, 6));
        let Some((name, _, processes)) = group else { return };
        sample.aim.group = (!name.is_empty()).then(|| name.clone());
        if sample.fault.family != Power && processes.len() > 1 && self.source.random.chance(1, 2) {
            sample.aim.process = self.source.random.pick(processes).cloned();
        }
    }

    /// Begins a sequence after the last one, when some operations have succeeded again.
    fn open(&mut self, mut sample: Sample, lasts: Nanos) -> Option<FaultId> {
        let mut served = Trigger::new(Action::Answers, "ok");
        served.skip = self.source.random.between(20, 60) as u32;
        sample.aim.on = Some(served);
        let at = self.after(self.span + REST);
        self.span = self.absence(&sample, lasts);
        self.first = self.push(sample, at, lasts);
        self.first
    }

    fn follow(&mut self, sample: Sample, delay: Nanos, lasts: Nanos) {
        let wait = if sample.aim.on.is_some() { self.times.failover } else { delay };
        self.span = self.span.max(wait + self.absence(&sample, lasts));
        self.push(sample, self.after(delay), lasts);
    }

    fn after(&self, delay: Nanos) -> At {
        self.first.map_or(At::Time(delay), |fault| At::After { fault, delay })
    }

    fn absence(&self, sample: &Sample, lasts: Nanos) -> Nanos {
        let restarts = matches!(sample.fault.family, Kill | Power);
        if restarts { lasts + self.times.restart } else { lasts }
    }

    /// Returns `None` if the run is full.
    fn push(&mut self, sample: Sample, at: At, lasts: Nanos) -> Option<FaultId> {
        let Sample { fault, mut aim, twin } = sample;
        aim.overlaps = true;
        let mut push = |kind| {
            let fault = PlannedFault { kind, at, lasts: Some(lasts), ..fault.clone() };
            self.candidate.push(Step { fault, aim: aim.clone(), began: Nanos::ZERO })
        };
        let first = push(fault.kind);
        if let Some(kind) = twin {
            push(kind);
        }
        first
    }
}
