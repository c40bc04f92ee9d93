//! Schedule of a live run: short sequences of faults, each of which begins when the system serves.

use tribunal_history::Direction::{Inbound, Outbound};
use tribunal_history::FaultFamily::{self, Client, Clock, Kill, Packet, Partition, Pause, Power};
use tribunal_history::{
    Action, ClockKind, Effect, FaultId, FaultSpec, LinkHeal, Nanos, PacketFault, PartitionShape,
    Place, PlannedKind, Targets, Trigger,
};
use tribunal_nemesis::STEPS_MAX;
use tribunal_systems::Failover;

use super::fault_pool::FaultPool;
use super::styles::{Faults, Style};
use super::times::Times;
use crate::many_runs::hunt::search::sequences::Sequences;
use crate::many_runs::hunt::search::{Candidate, one_of};

/// Number of sequences that wait for each other. If one is skipped, so are those that wait for it.
const CHAINED: usize = 4;
/// Shortest time between two sequences.
const REST: Nanos = Nanos::from_millis(700);

/// Range of the delays of a lag.
const LAG_MIN: Nanos = Nanos::from_millis(100);
const LAG_MAX: Nanos = Nanos::from_secs(5);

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
    /// An own fault, and another fault during it.
    Operator,
    /// The messages to the leader get later and later, and it stalls while they are on their way.
    Lag,
}

/// Gives a run the sequences of its style, from a pool that is not empty.
pub(super) fn fill(
    candidate: &mut Candidate,
    style: &Style,
    pool: &FaultPool,
    times: Times,
    source: &mut Sequences<'_>,
) {
    let (Faults::Sequences(shapes), load) = (style.faults, candidate.load) else { return };
    let is_slow = source.random.chance(style.slow_of_four, 4);
    let (mut elapsed, offset) = (Nanos::ZERO, source.random.below(shapes.len() as u64) as usize);
    let mut writer = Writer { candidate, pool, times, source, first: None, span: Nanos::ZERO };
    if is_slow && pool.has(Packet) && !pool.is_given {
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

struct Writer<'a, 'b> {
    candidate: &'a mut Candidate,
    pool: &'a FaultPool,
    times: Times,
    source: &'a mut Sequences<'b>,
    /// First fault of the latest sequence.
    first: Option<FaultId>,
    /// Time from its start, or from that of the load, until the nodes of that sequence are back.
    span: Nanos,
}

impl Writer<'_, '_> {
    fn sequence(&mut self, shape: Shape) {
        let (sample, lasts) = match shape {
            Shape::Failover | Shape::Successor => self.failover(),
            Shape::Crash => self.crash(),
            Shape::Stall => self.stall(),
            Shape::Unseen => return self.unseen(),
            Shape::Lag if self.may_lag() => return self.lag(),
            Shape::Lag => self.failover(),
            Shape::Operator => match self.source.fault_among(&|it| it.is_own) {
                Some(own) => (own, self.tenths(3, 15)),
                None => self.any(ANY),
            },
            Shape::Single | Shape::AtEvent => self.any(ANY),
            Shape::Nested | Shape::Relay => (self.any(OUTAGES).0, self.tenths(12, 25)),
        };
        let Some(first) = self.open(sample, lasts) else { return };
        let beside = [Place::SameAs(first), Place::OtherThan(first), Place::OtherThan(first)];
        match shape {
            Shape::Successor if self.source.test.observable(Action::Becomes) => {
                let (mut next, lasts) = self.placed(OUTAGES, &[Place::Node]);
                next.on = Some(self.source.soonest(Trigger::new(Action::Becomes, "leader")));
                self.follow(next, Nanos::ZERO, lasts);
            }
            Shape::Nested | Shape::Operator => {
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
                next.on = self.source.trigger().or(Some(Trigger::new(Action::Answers, "")));
                self.follow(next, Nanos::ZERO, lasts);
            }
            _ => {}
        }
    }

    fn unseen(&mut self) {
        let (inner, lasts) =
            if self.source.random.chance(1, 2) { self.failover() } else { self.crash() };
        let mut cut = self.pool.pick(&[Client], self.source.random);
        if cut.family() == Client && !self.pool.is_given {
            // A broken connection makes a driver ask again.
            cut.effect = PlannedKind::ClientCut { at_heal: LinkHeal::Reset }.into();
            cut.targets = Targets::All;
        }
        let delay = self.tenths(0, 5);
        self.open(cut, delay + lasts + REST);
        self.follow(inner, delay, lasts);
    }

    fn may_lag(&self) -> bool {
        // A stated failover is a promise to serve under any fault that leaves a majority.
        let must_serve = matches!(self.source.test.fitting.times.failover, Failover::After(_));
        self.pool.has(Packet) && !self.pool.is_given && self.source.may_lag() && !must_serve
    }

    /// A cut delivers its messages in one burst, whereas a delay keeps their distances.
    fn lag(&mut self) {
        let direction = one_of(self.source.random, &[Inbound, Inbound, Inbound, Outbound]);
        let slow = |delay: Nanos| {
            let fault = PacketFault { delay: delay.clamp(LAG_MIN, LAG_MAX), ..Default::default() };
            let kind = PlannedKind::Packet { direction: Some(direction), fault };
            FaultSpec::new(kind, Targets::Leader)
        };
        let (delay, slower_at) = (self.source.time(-3, 0), self.tenths(10, 25));
        let Some(first) = self.open(slow(delay), slower_at) else { return };
        let (place, stall) = (Some(Place::SameAs(first)), self.tenths(12, 25));
        let stall_at = slower_at + self.source.around(delay);
        let longer = stall + self.source.around(delay.times(2));
        self.follow(FaultSpec { place, ..slow(longer) }, slower_at, longer + self.times.failover);
        let outage = self.pool.pick(&[Pause, Pause, Partition], self.source.random);
        self.follow(FaultSpec { place, ..outage }, stall_at, stall);
    }

    fn slow_network(&mut self, load: Nanos) {
        let mut sample = self.pool.pick(&[Packet], self.source.random);
        let delay = Nanos::from_millis(self.source.random.between(10, 50));
        let fault = PacketFault { delay, ..PacketFault::default() };
        sample.effect = PlannedKind::Packet { direction: None, fault }.into();
        sample.targets = Targets::All;
        self.push(sample, Nanos::ZERO, load);
    }

    /// A time between these tenths of a failover.
    fn tenths(&mut self, low: u64, high: u64) -> Nanos {
        let tenth = self.times.failover.as_millis() / 10;
        Nanos::from_millis(self.source.random.between(low * tenth, high * tenth).max(10))
    }

    /// A fault that ends unnoticed, about at the failover, or long after it.
    fn any(&mut self, families: &[FaultFamily]) -> (FaultSpec, Nanos) {
        let mut sample = self.pool.pick(families, self.source.random);
        if !self.pool.is_given && matches!(sample.family(), Kill | Pause) {
            if self.source.random.chance(1, 4) {
                sample.targets = Targets::All;
            }
            self.narrow(&mut sample);
        }
        let (low, high) =
            [(0, 3), (7, 15), (7, 15), (20, 40)][self.source.random.below(4) as usize];
        (sample, self.tenths(low, high))
    }

    fn placed(&mut self, families: &[FaultFamily], places: &[Place]) -> (FaultSpec, Nanos) {
        let (mut sample, lasts) = self.any(families);
        // Only some nodes have clients.
        if !self.pool.is_given && sample.family() != Client {
            (sample.group, sample.process) = (None, None);
            sample.place = self.source.random.pick(places).copied();
        }
        (sample, lasts)
    }

    fn failover(&mut self) -> (FaultSpec, Nanos) {
        let mut sample = self.pool.pick(OUTAGES, self.source.random);
        if !self.pool.is_given && OUTAGES.contains(&sample.family()) {
            sample.targets = Targets::Leader;
            if let Effect::BuiltIn(PlannedKind::Partition { shape, .. }) = &mut sample.effect {
                *shape = PartitionShape::Halves;
            }
        }
        (sample, self.tenths(12, 25))
    }

    fn stall(&mut self) -> (FaultSpec, Nanos) {
        // A wrong clock ends leases without a wait, so there is time for more of these faults.
        let families = [Pause, Client, Client, Clock, Clock, Clock];
        let mut sample = self.pool.pick(&families, self.source.random);
        let most = self.times.stall();
        match sample.family() {
            _ if self.pool.is_given => {}
            Client => {
                sample.effect = PlannedKind::ClientCut { at_heal: LinkHeal::Deliver }.into();
                // Many requests must be late, and some clients must go on meanwhile.
                let has_spare =
                    self.source.test.test().topology(self.source.test.plan.nodes).serving().len()
                        > 2;
                sample.targets = if has_spare { Targets::Majority } else { Targets::One };
            }
            Clock if self.pool.has_clock_jumps() => {
                let (clock, by_ns) = (ClockKind::Monotonic, most.0 as i64);
                sample.effect = Effect::BothClocks(PlannedKind::ClockJump { clock, by_ns });
                sample.targets = Targets::Leader;
            }
            Pause | Clock => sample.targets = Targets::Leader,
            _ => {}
        }
        let lasts =
            Nanos::from_millis(self.source.random.between(most.as_millis() / 2, most.as_millis()));
        let lasts = if sample.family() == Clock { self.times.failover } else { lasts };
        (sample, lasts)
    }

    fn crash(&mut self) -> (FaultSpec, Nanos) {
        let mut sample = self.pool.pick(&[Power, Power, Power, Kill], self.source.random);
        if !self.pool.is_given && matches!(sample.family(), Power | Kill) {
            let targets =
                [Targets::All, Targets::All, Targets::MajorityWithLeader, Targets::Leader];
            sample.targets = self.source.random.pick(&targets).cloned().unwrap_or(Targets::All);
            self.narrow(&mut sample);
        }
        (sample, self.tenths(1, 4))
    }

    /// Restricts most faults to one group, and some to one of its processes.
    fn narrow(&mut self, sample: &mut FaultSpec) {
        let group =
            self.source.random.pick(&self.pool.groups).filter(|_| self.source.random.chance(5, 6));
        let Some((name, _, processes)) = group else { return };
        sample.group = (!name.is_empty()).then(|| name.clone());
        if sample.family() != Power && processes.len() > 1 && self.source.random.chance(1, 2) {
            sample.process = self.source.random.pick(processes).cloned();
        }
    }

    /// Begins a sequence after the last one, when some operations have succeeded again.
    fn open(&mut self, mut sample: FaultSpec, lasts: Nanos) -> Option<FaultId> {
        let mut served = Trigger::new(Action::Answers, "ok");
        let least = if self.source.test.cluster.is_virtual() { 4 } else { 20 };
        served.skip = self.source.random.between(least, 3 * least) as u32;
        sample.on = Some(served);
        let delay = self.span + REST;
        self.span = self.absence(&sample, lasts);
        self.first = self.push(sample, delay, lasts);
        self.first
    }

    fn follow(&mut self, sample: FaultSpec, delay: Nanos, lasts: Nanos) {
        let wait = if sample.on.is_some() { self.times.failover } else { delay };
        self.span = self.span.max(wait + self.absence(&sample, lasts));
        self.push(sample, delay, lasts);
    }

    fn absence(&self, sample: &FaultSpec, lasts: Nanos) -> Nanos {
        let restarts = matches!(sample.family(), Kill | Power);
        if restarts { lasts + self.times.restart } else { lasts }
    }

    /// Plans a fault after the first of the latest sequence. Returns `None` if the run is full.
    fn push(&mut self, sample: FaultSpec, delay: Nanos, lasts: Nanos) -> Option<FaultId> {
        // An own fault that takes a node out must leave a majority.
        let overlaps = sample.overlaps || sample.own_name().is_none();
        let fault = FaultSpec { lasts: Some(lasts), overlaps, ..sample };
        self.candidate.steps.follow(self.first, delay, fault)
    }
}
