//! Generation of a fault schedule from a seed.

use tribunal_history::{At, FaultAim, FaultId, Nanos, PlannedFault, Random, Schedule, Seed};

use crate::fault_template::FaultTemplate;
use crate::members::{ChangingMembers, TimedFault, of_fixed_members};
use crate::pace::{CHANGES_OF_MEMBERS, Pace};
use crate::swizzle::{MEMBERS_MAX, swizzle};
use crate::{AimedSpec, Medium, NemesisInfo, Spec};

/// Maximum number of slots in a schedule. A longer load gets longer slots.
const SLOTS_MAX: u64 = 5_000;
/// Maximum number of faults of a nemesis in one slot.
const REPEATS_MAX: u64 = 20;

/// Options for the layout of a schedule.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GenerateOptions {
    /// Length of a slot. `None` selects the longest period of the chosen nemeses (at most 10 s), or
    /// less, so that the load has at least one slot more than there are nemeses.
    pub interval: Option<Nanos>,
    /// True if every nemesis acts in every slot, so that faults of different nemeses overlap.
    pub overlap: bool,
    /// Transport of the cluster's links. A nemesis with several kinds of faults chooses among those
    /// that the transport supports. A nemesis without any supported kind is planned anyway, and the
    /// cluster reports the reason when it skips the fault.
    pub medium: Medium,
    /// Members of a cluster that can change its list of members; `None` if the list is fixed.
    pub members: Option<ChangingMembers>,
}

/// Times that the user gives for faults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct FaultTimes {
    /// Length of a slot. It has one fault, if that has a [fitted](NemesisInfo::has_fitted_length)
    /// length.
    pub interval: Option<Nanos>,
    /// Length of these faults; at most four fifths of the interval.
    pub length: Option<Nanos>,
}

impl GenerateOptions {
    fn pace(&self, template: FaultTemplate, has_programs: bool) -> Pace {
        let mut pace = match template {
            FaultTemplate::Membership(_) if self.members.is_some() => CHANGES_OF_MEMBERS,
            other => other.pace(),
        };
        if has_programs {
            pace.period = pace.period.min(template.period_for_programs());
        }
        pace
    }
}

/// Generates the schedule for a seed and a load of length `load`.
///
/// Time is divided into slots of one interval. Every nemesis gets one slot per round, in a random
/// order for each round. A fault begins early in its slot and ends within the first half. Faults of
/// different nemeses therefore overlap only on request, or while a node is absent from the cluster,
/// and at least half a slot without new faults follows the last one. A template with a shorter
/// period than the slot acts several times in the first half.
///
/// The function is pure: equal arguments give equal schedules. The n-th fault of a nemesis uses a
/// child seed named after the nemesis and n. Adding another nemesis therefore changes the times of
/// faults, but not their kinds and targets.
///
/// A schedule has at most 5,000 slots (counted for all nemeses together, if they overlap) with at
/// most 20 faults each. A longer load gets longer slots. O(faults · log faults).
pub fn generate(spec: &Spec, seed: Seed, load: Nanos, options: &GenerateOptions) -> Schedule {
    generate_with(spec, seed, load, options, FaultTimes::default()).0
}

/// As [`generate`], with the user's times. Also returns the nemesis of each fault.
pub fn generate_with(
    spec: &Spec,
    seed: Seed,
    load: Nanos,
    options: &GenerateOptions,
    times: FaultTimes,
) -> (Schedule, Vec<&'static NemesisInfo>) {
    let (schedule, nemeses, _) = AimedSpec::from(spec).generate(seed, load, options, times, false);
    (schedule, nemeses)
}

/// As [`generate_with`], for unmodified programs. They get more faults of clocks, power and disks,
/// larger jumps, and changes of [both clocks](crate::is_of_both_clocks).
pub fn generate_for_programs(
    spec: &Spec,
    seed: Seed,
    load: Nanos,
    options: &GenerateOptions,
    times: FaultTimes,
) -> (Schedule, Vec<&'static NemesisInfo>) {
    let (schedule, nemeses, _) = AimedSpec::from(spec).generate(seed, load, options, times, true);
    (schedule, nemeses)
}

impl AimedSpec {
    /// As [`generate_with`] or, with `has_programs`, as [`generate_for_programs`]. Also returns the
    /// aim of each fault.
    pub fn generate(
        &self,
        seed: Seed,
        load: Nanos,
        options: &GenerateOptions,
        times: FaultTimes,
        has_programs: bool,
    ) -> (Schedule, Vec<&'static NemesisInfo>, Vec<FaultAim>) {
        let options =
            &GenerateOptions { interval: times.interval.or(options.interval), ..*options };
        let interval = interval(self, load, options, has_programs);
        if self.items.is_empty() || interval == Nanos::ZERO {
            return Default::default();
        }
        let mut planner = Planner {
            seed: seed.child("nemesis"),
            interval,
            options: *options,
            turns: vec![0; self.items.len()],
            planned: Vec::new(),
            nemeses: Vec::new(),
            times,
            has_programs,
        };
        for slot in 0..load.0 / interval.0 {
            planner.plan_slot(self, slot, options.overlap);
        }
        let (schedule, positions) = planner.into_schedule();
        let items = positions.iter().map(|position| &self.items[*position]);
        (
            schedule,
            items.clone().map(|it| it.info).collect::<Vec<_>>(),
            items.map(|it| it.aim.clone()).collect::<Vec<_>>(),
        )
    }
}

fn interval(spec: &AimedSpec, load: Nanos, options: &GenerateOptions, has_programs: bool) -> Nanos {
    let count = spec.items.len() as u64;
    let period = spec.nemeses().map(|item| options.pace(item.template, has_programs).period).max();
    let least = spec.slots(options.overlap) as u64 + 1;
    let most = if options.overlap { (SLOTS_MAX / count.max(1)).max(1) } else { SLOTS_MAX };
    let fitting = period.unwrap_or_default().min(Nanos(load.0 / least));
    options.interval.unwrap_or(fitting).max(Nanos(load.0.div_ceil(most)))
}

struct Planner {
    seed: Seed,
    interval: Nanos,
    options: GenerateOptions,
    /// Number of faults so far, for each nemesis.
    turns: Vec<u64>,
    planned: Vec<TimedFault>,
    /// Position of the nemesis of each planned fault.
    nemeses: Vec<usize>,
    times: FaultTimes,
    has_programs: bool,
}

impl Planner {
    fn plan_slot(&mut self, spec: &AimedSpec, slot: u64, overlap: bool) {
        let count = spec.items.len();
        if overlap {
            (0..count).for_each(|index| self.fill_slot(spec, index, slot));
            return;
        }
        let slots = |index: usize| std::iter::repeat_n(index, spec.items[index].slots);
        let mut order: Vec<usize> = (0..count).flat_map(slots).collect();
        let round = slot / order.len() as u64;
        self.seed.child_at("round", round).random().shuffle(&mut order);
        self.fill_slot(spec, order[(slot % order.len() as u64) as usize], slot);
    }

    /// Fills a slot with the faults of one nemesis.
    fn fill_slot(&mut self, spec: &AimedSpec, index: usize, slot: u64) {
        let aimed = &spec.items[index];
        let item = aimed.info;
        let times = if item.has_fitted_length() { self.times } else { FaultTimes::default() };
        let (pace, medium) =
            (self.options.pace(item.template, self.has_programs), self.options.medium);
        let begins = self.interval.times(slot);
        let most = if item.template.is_swizzle() { REPEATS_MAX / MEMBERS_MAX } else { REPEATS_MAX };
        let repeats = (self.interval.0 / 2 / pace.period.0.max(1)).clamp(1, most);
        let repeats = if times.interval.is_some() { 1 } else { repeats };
        let step = if repeats == 1 { self.interval } else { pace.period };
        for repeat in 0..repeats {
            let turn = self.turns[index];
            self.turns[index] += 1;
            let mut random = self.seed.child(&aimed.name).child_at("fault", turn).random();
            if item.template.is_swizzle() {
                let drawn = item.template.draw(turn, medium, &mut random);
                let clogs = swizzle(&drawn, begins, step, &mut random);
                self.planned.extend(clogs.into_iter().map(|(at, lasts, it)| (at, Some(lasts), it)));
                continue;
            }
            let time = |random: &mut Random| {
                let (offset, lasts) = pace.draw(step, random);
                (begins + step.times(repeat) + offset, times.length.unwrap_or(lasts))
            };
            match (item.template, self.options.members) {
                (FaultTemplate::Membership(change), Some(members)) => {
                    let time = time(&mut random);
                    self.planned.extend(members.draw(change, turn, time, &mut random));
                }
                (FaultTemplate::Membership(_), None) => {
                    self.planned.push(of_fixed_members(turn, time(&mut random)));
                }
                (template, _) => {
                    let drawn = match aimed.own_fault(turn) {
                        Some(own) => vec![own],
                        None if self.has_programs => {
                            template.draw_for_programs((self.seed, turn), medium, &mut random)
                        }
                        None => vec![template.draw(turn, medium, &mut random)],
                    };
                    let (at, lasts) = time(&mut random);
                    self.planned.extend(drawn.into_iter().map(|it| (at, Some(lasts), it)));
                }
            }
        }
        self.nemeses.resize(self.planned.len(), index);
    }

    fn into_schedule(self) -> (Schedule, Vec<usize>) {
        let mut all: Vec<_> = self.planned.into_iter().zip(self.nemeses).collect();
        all.sort_by_key(|((at, ..), _)| *at);
        let nemeses: Vec<_> = all.iter().map(|(_, nemesis)| *nemesis).collect();
        let numbered = all.into_iter().zip(1..);
        let faults = numbered.map(|(((at, lasts, drawn), _), number)| PlannedFault {
            id: FaultId(number),
            family: drawn.family,
            kind: drawn.kind,
            targets: drawn.targets,
            at: At::Time(at),
            lasts,
        });
        (Schedule::new(faults.collect::<Vec<_>>()), nemeses)
    }
}
