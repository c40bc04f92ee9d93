//! Memory of a hunt: how often it reached each thing, and the runs that reached rare ones.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tribunal_history::{Action, MachinePart, Nanos, Random, Trigger};
use tribunal_reports::hunt::ProgramReach;

use super::election_lines::ElectionLines;
use super::menu::weighted;
use super::programs::MeasuredTimes;
use super::reach::{Point, SORTS, THINGS, THINGS_OF_SORT};
use super::reached_code::ReachedCode;
use super::sites::Sites;
use super::yields::{Yield, Yields};
use super::{Candidate, Reach};

/// Largest number of kept runs.
const KEPT_MAX: usize = 500;
/// Largest number of points of a kept run.
const POINTS_MAX: usize = 6;
/// Largest number of kinds of events.
const EVENTS_MAX: usize = 4_000;

/// Number of points from which one is chosen, and of the kept runs that are looked at for them.
const RIVALS: usize = 3;
const LOOKS_MAX: usize = 100;
/// Cost of preparing a run, in events.
const RUN_COST: u32 = 700;
/// Number of kept runs from which on yields count.
const FIRST_KEPT: usize = 30;
const FIRST_KEPT_OF_WORLDS: usize = 8;

/// State that a hunt stores.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Memory {
    counts: Counts,
    pub(super) yields: Yields,
    kept: Vec<Kept>,
    /// In order of action and shape.
    events: Vec<KnownEvent>,
    pub(super) times: MeasuredTimes,
    #[serde(default, skip_serializing_if = "ElectionLines::is_empty")]
    pub(super) election_lines: ElectionLines,
    #[serde(default, skip_serializing_if = "Sites::is_empty")]
    pub(super) sites: Sites,
    #[serde(default, skip_serializing_if = "ReachedCode::is_empty")]
    pub(super) code: ReachedCode,
    /// Number of worlds whose syncs and renames were seen.
    #[serde(default)]
    pub(super) runs_with_disks: u32,
    /// Shapes of the successful answers of each workload.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) answers: BTreeMap<String, BTreeSet<String>>,
}

/// Run that was the first to reach something.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Kept {
    candidate: Candidate,
    points: Vec<Point>,
    /// Number of its events.
    cost: u32,
}

/// Kind of event.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct KnownEvent {
    pub(super) action: Action,
    pub(super) shape: String,
    /// Number of runs that had it during their load.
    pub(super) runs: u32,
    /// Number of times in all these runs.
    pub(super) times: u64,
    /// One bit for each variant of the protocol that had it.
    pub(super) variants: u64,
}

impl KnownEvent {
    const fn is_of(&self, variant: u32) -> bool {
        self.variants & 1u64.rotate_left(variant) != 0
    }
}

/// Number of runs that reached each thing. Only those above 0 are stored.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(from = "Vec<(u32, u32)>", into = "Vec<(u32, u32)>")]
struct Counts(Vec<u32>);

impl Default for Counts {
    fn default() -> Counts {
        Counts(vec![0; THINGS])
    }
}

impl From<Vec<(u32, u32)>> for Counts {
    fn from(pairs: Vec<(u32, u32)>) -> Counts {
        let mut counts = Counts::default();
        for (thing, count) in pairs {
            counts.0[thing as usize % THINGS] = count;
        }
        counts
    }
}

impl From<Counts> for Vec<(u32, u32)> {
    fn from(counts: Counts) -> Self {
        (0..).zip(counts.0).filter(|(_, count)| *count > 0).collect::<Vec<_>>()
    }
}

impl Counts {
    fn of(&self, point: &Point) -> u32 {
        self.0[point.thing as usize % THINGS]
    }
}

impl Memory {
    /// Number of things reached, for each sort.
    pub(crate) fn reached(&self) -> Vec<(&'static str, u64)> {
        let reached = |counts: &[u32]| counts.iter().filter(|count| **count > 0).count() as u64;
        SORTS.into_iter().zip(self.counts.0.chunks(THINGS_OF_SORT).map(reached)).collect()
    }

    /// Reached functions of each native program.
    pub(crate) fn code_summary(&self) -> Vec<ProgramReach> {
        self.code.summary()
    }

    /// Number of kept runs.
    pub(crate) const fn kept(&self) -> usize {
        self.kept.len()
    }

    /// Kinds of events, each with the number of runs that had it.
    pub(crate) fn events(&self) -> Vec<(String, u64)> {
        let words = |it: &KnownEvent| format!("{} {}", it.action.as_str(), it.shape);
        self.events.iter().map(|it| (words(it).trim_end().to_owned(), it.runs.into())).collect()
    }

    /// Adds what another shard has learnt. Both may have begun with the same memory, so counts are
    /// not summed.
    pub(crate) fn absorb(&mut self, other: Memory) {
        self.times.absorb(other.times);
        self.election_lines.absorb(other.election_lines);
        self.sites.absorb(other.sites);
        self.code.absorb(other.code);
        self.runs_with_disks = self.runs_with_disks.max(other.runs_with_disks);
        self.answers.extend(other.answers);
        for (ours, theirs) in self.counts.0.iter_mut().zip(other.counts.0) {
            *ours = theirs.max(*ours);
        }
        self.yields.absorb(other.yields);
        for theirs in other.events {
            if let Some(ours) = self.known(&theirs) {
                ours.variants |= theirs.variants;
                (ours.runs, ours.times) = (ours.runs, ours.times).max((theirs.runs, theirs.times));
            }
        }
        for kept in other.kept {
            if self.kept.iter().all(|ours| ours.candidate != kept.candidate) {
                self.keep(kept);
            }
        }
    }

    pub(super) fn learn(&mut self, mut candidate: Candidate, reach: Reach) -> usize {
        let Reach { mut points, events, began, cost, times, is_unknown, world } = reach;
        let (cost, is_virtual) = (RUN_COST.saturating_add(cost), world.is_some());
        candidate.steps.retain(|step| {
            let time = began.iter().find(|(id, _)| *id == step.fault.id);
            step.began = time.map_or(Nanos::MAX, |(_, time)| *time);
            // In a world, a fault that never began may still have asked the nodes for roles.
            time.is_some() || is_virtual
        });
        let first_entry = world.as_ref().and_then(|it| it.first_entry);
        if let Some(world) = world {
            let has_disk = world.equipment.contains(&MachinePart::Disk);
            self.runs_with_disks = self.runs_with_disks.saturating_add(has_disk.into());
            (candidate.load_began, candidate.timing.equipment) =
                (world.load_began, world.equipment);
            self.election_lines.add(world.election_lines);
            candidate.new_functions = world.new_functions;
            if !candidate.is_varied {
                self.code.held.count(&candidate.timing.holds);
            }
            // A run that served too little would do so again.
            if !is_unknown {
                self.sites.learn(&candidate, cost, world.sites);
            }
        }
        self.learn_answers(&candidate, &events);
        let mut gain = 0.0;
        // In a storm an election has often begun before the cut, and a branch repeats its parent.
        if !(is_virtual && (candidate.is_varied || candidate.is_storm())) {
            self.times.absorb(times);
        }
        for event in events {
            if let Some(known) = self.known(&event) {
                known.variants |= 1u64.rotate_left(candidate.variant);
                known.runs = known.runs.saturating_add(1);
                known.times = known.times.saturating_add(event.times);
            }
        }
        points.retain(|point| {
            let count = &mut self.counts.0[point.thing as usize];
            *count = count.saturating_add(1);
            gain += 1.0 / f64::from(*count);
            *count == 1
        });
        // The first runs gain much whatever their settings, and variations repeat their parents.
        let first_kept = if is_virtual { FIRST_KEPT_OF_WORLDS } else { FIRST_KEPT };
        if !candidate.is_varied && self.kept.len() >= first_kept {
            let judged = f64::from(u8::from(!is_unknown));
            self.yields.add(&candidate, Yield { runs: 1.0, judged, gain, cost: cost.into() });
        }
        let new = points.len();
        // A function has no probe after its first entry, so only its variations can count it again.
        for point in candidate.origin.filter(Point::is_entry).iter().chain(&first_entry) {
            let count = &mut self.counts.0[point.thing as usize % THINGS];
            *count = count.saturating_add(1);
        }
        if new > 0 || first_entry.is_some() {
            let spread = points.into_iter().step_by(new.div_ceil(POINTS_MAX).max(1));
            let points = spread.chain(first_entry).collect();
            self.keep(Kept { candidate, points, cost });
        }
        new
    }

    /// A workload has few functions, which bounds these lists.
    fn learn_answers(&mut self, candidate: &Candidate, events: &[KnownEvent]) {
        let Some(workload) = candidate.flags.get("workload") else { return };
        let ok = Trigger::new(Action::Answers, "ok");
        let answers = events.iter().filter(|it| it.action == ok.event && ok.is_in(&it.shape));
        let known = self.answers.entry(workload.clone()).or_default();
        known.extend(answers.map(|it| it.shape.clone()));
    }

    /// Entry for this kind of event; `None` if there is no room for another.
    fn known(&mut self, event: &KnownEvent) -> Option<&mut KnownEvent> {
        let key = (event.action, &event.shape);
        let at = match self.events.binary_search_by(|it| (it.action, &it.shape).cmp(&key)) {
            Ok(at) => at,
            Err(_) if self.events.len() >= EVENTS_MAX => return None,
            Err(at) => {
                self.events.insert(at, KnownEvent { runs: 0, times: 0, ..event.clone() });
                at
            }
        };
        self.events.get_mut(at)
    }

    /// Keeps a run. Beyond the limit, forgets the one whose rarest point is the most common.
    fn keep(&mut self, kept: Kept) {
        self.kept.push(kept);
        if self.kept.len() > KEPT_MAX {
            let rarest =
                |at: &usize| self.kept[*at].points.iter().map(|it| self.counts.of(it)).min();
            let common = (0..self.kept.len()).rev().max_by_key(rarest);
            self.kept.remove(common.unwrap_or_default());
        }
    }

    /// Draws a kept run and one of its points: the rarest and cheapest of a few. Each variation
    /// that passes the point makes it more common, so no run is varied forever.
    pub(super) fn choose(&self, variant: u32, random: &mut Random) -> Option<(&Candidate, Point)> {
        let drawn = (0..LOOKS_MAX).filter_map(|_| {
            let kept = random.pick(&self.kept).filter(|it| it.candidate.variant == variant)?;
            Some((kept, *random.pick(&kept.points)?))
        });
        let spent = |(kept, point): &(&Kept, Point)| {
            u64::from(self.counts.of(point)) * u64::from(kept.cost)
        };
        drawn.take(RIVALS).min_by_key(spent).map(|(kept, point)| (&kept.candidate, point))
    }

    pub(super) fn has_event(&self, event: &Trigger, variant: u32) -> bool {
        let key = (event.event, &event.what);
        let found = self.events.binary_search_by(|it| (it.action, &it.shape).cmp(&key));
        found.is_ok_and(|at| self.events[at].is_of(variant))
    }

    /// Shape of the path that the nodes have synced most often.
    pub(super) fn most_synced_file(&self) -> Option<&str> {
        let syncs = self.events.iter().filter(|it| it.action == Action::Syncs);
        syncs.max_by_key(|it| it.times).map(|it| it.shape.as_str())
    }

    /// Draws an event. It prefers those that many runs have, but only a few times each: they mark
    /// the moments at which a system changes.
    pub(super) fn event(&self, variant: u32, random: &mut Random) -> Option<Trigger> {
        let weight = |event: &KnownEvent| {
            let each = event.times / u64::from(event.runs.max(1));
            let share = match event.action {
                _ if !event.is_of(variant) => 0,
                Action::Becomes => 12,
                Action::Answers => 1,
                _ => 3,
            };
            u64::from(event.runs) * share * 100 / each.max(9).isqrt()
        };
        let weights: Vec<u64> = self.events.iter().map(weight).collect();
        let event = &self.events[weighted(random, &weights)?];
        Some(Trigger::new(event.action, &event.shape))
    }
}
