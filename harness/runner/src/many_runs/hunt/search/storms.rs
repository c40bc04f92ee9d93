//! Storms: periods in which a few kinds of faults come again and again, with hardly a rest.
//! A stable cluster only repeats itself.

mod cuts;
mod successions;

use tribunal_history::{
    FaultFamily, FaultId, FaultSpec, LinkHeal, Nanos, NodeId, Place, PlannedKind, Targets,
};
use tribunal_nemesis::{STEPS_MAX, SequenceBuilder};

use super::menu::{Item, weighted};
use super::sequences::{Sequences, has_centre};
use super::{Candidate, one_of};
use cuts::Cuts;

/// Shortest storm of a run that has several, in paces.
const PACES_MIN: u64 = 12;

/// Main faults of a storm.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Cuts(Cuts),
    /// Clients are held back and released together, and a fault of any family meets their requests.
    Waves,
    /// Several leaders in a row are cut off within their first messages.
    Successions,
}

/// Kinds of storms with their weights.
const WITH_ELECTIONS: &[(Kind, u64)] = &[
    (Kind::Cuts(Cuts::AtElections), 4),
    (Kind::Cuts(Cuts::OfLeader), 2),
    (Kind::Cuts(Cuts::Flapping), 1),
    (Kind::Cuts(Cuts::Partial), 2),
    (Kind::Waves, 1),
];
const IN_WORLDS: &[(Kind, u64)] = &[
    (Kind::Successions, 6),
    (Kind::Cuts(Cuts::AtElections), 1),
    (Kind::Cuts(Cuts::OfLeader), 1),
    (Kind::Cuts(Cuts::Flapping), 1),
    (Kind::Cuts(Cuts::Partial), 1),
    (Kind::Waves, 2),
];
const WITHOUT_ELECTIONS: &[(Kind, u64)] = &[
    (Kind::Cuts(Cuts::OfLeader), 1),
    (Kind::Cuts(Cuts::Flapping), 1),
    (Kind::Cuts(Cuts::Partial), 1),
    (Kind::Waves, 3),
];

/// Gives a run one storm or several in a row, from this time to the end of its load.
pub(super) fn fill(candidate: &mut Candidate, from: Nanos, source: &mut Sequences<'_>) {
    let most = (candidate.load.since(from).0 / candidate.pace.times(PACES_MIN).0).clamp(1, 3);
    // With few kinds of faults, an allowed anomaly seldom hides one that has another cause.
    let count = if source.allows_anomalies() { 1 } else { one_of(source.random, &[1, most, most]) };
    let length = Nanos(candidate.load.since(from).0 / count);
    for number in 0..count {
        let room = (STEPS_MAX - candidate.steps.len()) / (count - number) as usize;
        let (from, to) = (from + length.times(number), from + length.times(number + 1));
        let roles = one_of(source.random, &[&["leader"][..], &["leader", "candidate"]]);
        // Samples of a program's roles miss most candidates.
        let roles = if source.test.system.programs().is_some() { &roles[..1] } else { roles };
        Storm { candidate, source, from, to, room, bridge: None, roles }.add();
    }
}

struct Storm<'a, 'b> {
    candidate: &'a mut Candidate,
    source: &'a mut Sequences<'b>,
    from: Nanos,
    to: Nanos,
    /// Largest number of faults of the kind that is added next.
    room: usize,
    /// Node that connects the sides of a partial cut.
    bridge: Option<NodeId>,
    /// Roles whose start ends a cut, or begins one.
    roles: &'static [&'static str],
}

impl Storm<'_, '_> {
    fn add(mut self) {
        let all = match self.election() {
            Some(_) if self.source.test.cluster.is_virtual() => IN_WORLDS,
            Some(_) => WITH_ELECTIONS,
            None => WITHOUT_ELECTIONS,
        };
        let weights: Vec<u64> = all.iter().map(|(_, weight)| *weight).collect();
        let (kind, _) = all[weighted(self.source.random, &weights).unwrap_or(0)];
        let (end, is_partial) =
            (self.candidate.steps.len() + self.room, kind == Kind::Cuts(Cuts::Partial));
        // An idle cluster has equal logs, so more nodes can win an election.
        let may_idle = kind != Kind::Waves && self.election().is_some();
        if may_idle && self.source.random.chance(if is_partial { 6 } else { 1 }, 8) {
            self.hold_clients(self.from, self.to.since(self.from));
        }
        let first = self.candidate.steps.len();
        self.room /= if kind == Kind::Successions { 1 } else { 2 };
        match kind {
            Kind::Cuts(cuts) => self.add_cuts(cuts),
            Kind::Waves => self.add_waves(),
            Kind::Successions => self.add_successions(),
        }
        // Further faults would disturb most of its elections.
        let is_complete = kind == Kind::Successions && self.candidate.steps.len() > first;
        if is_complete && self.source.random.chance(3, 4) {
            return;
        }
        let added = self.candidate.steps[first..].iter().map(|step| &step.fault);
        let outages = added.filter(|it| !is_partial && it.family() != FaultFamily::Client);
        let outages: Vec<_> = outages.map(|it| it.id).collect();
        // Timers end most wrong states early. A claim that covers clocks must not rely on them.
        let are_timed = matches!(kind, Kind::Cuts(Cuts::OfLeader) | Kind::Waves);
        let is_of_clock = |item: &Item| item.info.family == FaultFamily::Clock;
        if !outages.is_empty()
            && self.source.random.chance(if are_timed { 4 } else { 1 }, 6)
            && let Some(mut step) = self.source.fault_among(&is_of_clock)
        {
            step.lasts = Some(self.source.time(1, 2));
            self.room = end.saturating_sub(self.candidate.steps.len()) / 2;
            self.add_to_each(&step, &outages, SequenceBuilder::SAME_NODES);
        }
        self.add_other_kinds(&outages, is_partial, end);
    }

    /// Adds up to three further kinds of faults, until the run has `end` faults.
    fn add_other_kinds(&mut self, outages: &[FaultId], is_partial: bool, end: usize) {
        let (same, other) = (SequenceBuilder::SAME_NODES, SequenceBuilder::OTHER_NODES);
        let place = one_of(self.source.random, &[same, same, other]);
        // Variants with changing members differ from the others only during such changes.
        let is_rejoin = |item: &Item| item.name == "membership:rejoin";
        let changes_members =
            !outages.is_empty() && self.source.items.iter().any(|it| is_rejoin(it));
        let least = usize::from(outages.is_empty() || changes_members);
        let kinds = least + one_of(self.source.random, &[0, 1, 1, 2, 2]);
        let kinds = if self.source.allows_anomalies() { 1 } else { kinds };
        for left in (1..=kinds).rev() {
            self.room = end.saturating_sub(self.candidate.steps.len()) / left;
            let step = match changes_members && self.source.random.chance(2, 3) {
                true => self.source.fault_among(&is_rejoin),
                false => self.source.fault(),
            };
            let Some(step) = step else { continue };
            match self.source.random.below(5) {
                0 | 1 if !outages.is_empty() => self.add_to_each(&step, outages, place),
                2 => self.add_at_event(&step),
                3 if !is_partial => self.add_at_event(&step),
                _ => self.add_at_intervals(&step),
            }
        }
    }

    fn hold_clients(&mut self, from: Nanos, lasts: Nanos) {
        let Some(mut step) = self.source.fault_among(&|it| it.name == "client-cut") else { return };
        (step.targets, step.lasts) = (Targets::All, Some(lasts));
        step.effect = PlannedKind::ClientCut { at_heal: LinkHeal::Deliver }.into();
        self.candidate.steps.follow(None, from, step);
    }

    fn add_waves(&mut self) {
        let Some(like) = self.source.fault() else { return };
        let (pace, mut at) = (self.candidate.pace, self.from);
        let held = pace.times(3).min(Nanos(self.source.test.plan.operation_timeout.0 / 2));
        for _ in 0..self.room / 2 {
            let mut step = self.similar(&like);
            let lasts = step.lasts.unwrap_or_default().min(pace.times(4));
            if at + held >= self.to {
                break;
            }
            self.hold_clients(at, held);
            step.lasts = Some(lasts);
            step.until = self.source.trigger().filter(|_| self.source.random.chance(1, 3));
            self.candidate.steps.follow(None, at + held + self.source.hops(8), step);
            at = at + (held + pace).max(lasts + pace.times(2));
        }
    }

    /// Adds this fault to each outage, on the same nodes or on others.
    fn add_to_each(&mut self, like: &FaultSpec, outages: &[FaultId], place: Place) {
        for outage in outages.iter().take(self.room) {
            let mut step = self.similar(like);
            step.place = has_centre(&step).then_some(place);
            self.candidate.steps.follow(Some(*outage), self.source.delay(), step);
        }
    }

    /// Adds this fault at many events of one kind.
    fn add_at_event(&mut self, like: &FaultSpec) {
        let Some(event) = self.source.trigger() else { return self.add_at_intervals(like) };
        let place = one_of(self.source.random, &[Place::Node, Place::Node, Place::Peer]);
        let (mut last, mut rest, mut least) = (None, self.from, self.from);
        for _ in 0..self.room {
            let (mut step, mut event) = (self.similar(like), event.clone());
            event.delay = self.source.delay();
            (step.on, step.place) = (Some(event), has_centre(&step).then_some(place));
            let lasts = step.lasts.unwrap_or_default();
            last = self.candidate.steps.follow(last, rest, step);
            rest = lasts + self.source.time(-4, 1);
            least = least + rest + self.candidate.pace;
            if least > self.to {
                break;
            }
        }
    }

    fn add_at_intervals(&mut self, like: &FaultSpec) {
        let even = Nanos(self.to.since(self.from).0 / self.room.max(1) as u64);
        let halves = one_of(self.source.random, &[1, 2, 4]);
        let interval = even.max(Nanos(like.lasts.unwrap_or_default().times(halves).0 / 2));
        let mut at = self.from;
        for _ in 0..self.room {
            at = at + self.source.around(interval);
            if at < self.to {
                let mut step = self.similar(like);
                if let Some(bridge) = self.bridge.filter(|_| has_centre(&step)) {
                    step.targets = Targets::Nodes(vec![bridge]);
                }
                self.candidate.steps.follow(None, at, step);
            }
        }
    }

    fn similar(&mut self, like: &FaultSpec) -> FaultSpec {
        let mut step = like.clone();
        step.lasts = match self.source.random.chance(1, 4) {
            true => Some(self.source.length(like)),
            false => like.lasts.map(|lasts| self.source.around(lasts)),
        };
        step
    }
}
