//! *Storage runs*: as many power cuts, or disk errors, as the system's restarts allow.
//!
//! A missing sync shows in only a small share of the cuts, and the other styles leave seconds
//! between two faults for failovers.

use tribunal_history::FaultFamily::{self, Disk, Kill, Power};
use tribunal_history::{
    Action, DiskFault, Effect, FaultSpec, Nanos, PlannedKind, Random, Targets, Trigger,
};
use tribunal_nemesis::STEPS_MAX;

use super::plain_faults::leave_unsynced;
use super::styles::STORAGE;
use super::times::Times;
use super::worlds::STORAGE_RATE;
use super::{choose_workload, draw_options};
use crate::failure::Failure;
use crate::many_runs::hunt::search::candidate::LOAD;
use crate::many_runs::hunt::search::menu::{self, Item};
use crate::many_runs::hunt::search::sequences::Sequences;
use crate::many_runs::hunt::search::{Candidate, Search, timing};
use crate::one_run::plan::PreparedTest;

/// Number of runs of a hunt of which the last is a storage run.
const PERIOD: u64 = 5;
/// The same for a cluster in a world, where restarts cost more than anything else.
const WORLD_PERIOD: u64 = 12;
/// Number of runs after which that period doubles. A missing sync has mostly shown by then.
const WORLD_EARLY_RUNS: u64 = 4 * WORLD_PERIOD;
/// Nemeses of a run of cuts, in turn. The cut after a kill loses what the restart read unsynced.
const CUTS: [&str; 7] = [
    "power",
    "crash-at-sync",
    "crash-at-write",
    "kill",
    "power",
    "crash-at-sync",
    "crash-at-write",
];
/// Nemeses of a run of errors. Those that excuse a failed start come last.
const ERRORS: [&str; 11] = {
    let [sync, write, read, space, slow, rot] = DiskFault::KINDS;
    [space, write, read, slow, space, write, sync, sync, sync, sync, rot]
};
/// Shortest load of a run of cuts.
const CUTS_LOAD: Nanos = Nanos::from_secs(30);
/// The same in a world, where each restart costs processor time but hardly any virtual time.
const WORLD_CUTS_LOAD: Nanos = Nanos::from_secs(16);
/// Number of first cuts for whose waits that load gets longer.
const LONGER_FOR: usize = 12;
/// Length of a kill or a plain cut.
const OUTAGE: Nanos = Nanos::from_millis(20);
/// Length of a fault that waits for a call.
const CALL_WAIT: Nanos = Nanos::from_millis(300);
/// Largest number of calls that such a fault lets pass.
const SKIPPED_MAX: u32 = 3;
/// Largest free space of a full disk in bytes. A few small records must fill it.
const ROOM_MAX: u64 = 100;
/// Further answers before the fault after a kill, so that clients read what the kill left unsynced.
const ANSWERS_AFTER_KILL: u32 = 20;
/// Time for a disk error, its heal and a few operations, on a node that starts at once.
const ERROR_TIME: Nanos = Nanos::from_millis(1_300);
/// Interval of the schedule from which a fault is taken.
const SAMPLE_INTERVAL: Nanos = Nanos::from_secs(10);

/// Place of a storage run among the others.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StorageTurn {
    family: FaultFamily,
    /// Number of the hunt's earlier storage runs of this family.
    round: usize,
}

impl Search {
    /// `None` unless a storage run follows this number of runs.
    pub(crate) fn storage_turn(&self, made: u64) -> Option<StorageTurn> {
        self.usual.system.programs()?;
        // A single node has little else to get wrong.
        let (early, period): (&[u64], _) = match self.usual.plan.nodes {
            1 => (&[0, 1, 3], PERIOD),
            // No world is cheaper than that of one node.
            _ if self.is_virtual() && self.fewest_nodes() == 1 => (&[0], WORLD_PERIOD),
            _ if self.is_virtual() => (&[2], WORLD_PERIOD),
            _ => (&[2], PERIOD),
        };
        let late = if period == WORLD_PERIOD { made.saturating_sub(WORLD_EARLY_RUNS) } else { 0 };
        let is_due = made % period == period - 1 && (late / period).is_multiple_of(2);
        let later = is_due.then(|| early.len() + (made / period - late / period / 2) as usize);
        let turn = early.iter().position(|it| *it == made).or(later)?;
        let test = self.without_faults(&Candidate::default()).ok()?;
        let (family, round) = match [Disk, Power].map(|it| !levels(self, &test, it).is_empty()) {
            [false, false] => return None,
            [true, false] => (Disk, turn),
            [false, true] => (Power, turn),
            // A world's runs follow each other, so the cuts, which find more, come first.
            [true, true] if self.is_virtual() && turn % 3 == 2 => (Disk, turn / 3),
            [true, true] if self.is_virtual() => (Power, turn - turn / 3),
            [true, true] if turn.is_multiple_of(3) => (Disk, turn / 3),
            [true, true] => (Power, turn - turn / 3 - 1),
        };
        Some(StorageTurn { family, round })
    }
}

const fn nemeses(family: FaultFamily) -> &'static [&'static str] {
    if matches!(family, Disk) { &ERRORS } else { &CUTS }
}

/// Positions of the levels of the claim that can have a storage run of this family.
fn levels(search: &Search, test: &PreparedTest, family: FaultFamily) -> Vec<usize> {
    let suits = |it: &&Item| it.info.family == family && nemeses(family).contains(&&*it.name);
    let all = test.claim().rungs;
    let has_faults = |at: &usize| search.menu.within(test, all.get(*at)).iter().any(suits);
    (0..all.len()).filter(has_faults).collect()
}

pub(in crate::many_runs::hunt::search) fn draw_storage(
    search: &Search,
    StorageTurn { family, round }: StorageTurn,
    random: &mut Random,
) -> Result<Candidate, Failure> {
    let times = search.memory.times.typical(search.usual.fitting.times);
    let mut candidate = Candidate { pace: times.failover, ..Candidate::new(random) };
    // In the smallest cluster, no copy hides a node's loss.
    let is_small = round.is_multiple_of(2);
    if is_small && !search.usual.cluster.has_hosts() && search.given.nemesis.is_none() {
        candidate.set("nodes", &search.fewest_nodes());
    }
    STORAGE.draw(&mut candidate, &times, random);
    if search.is_virtual() {
        candidate.set("concurrency", &5);
        candidate.set("rate", &(STORAGE_RATE * (1 + round as u64 % 3)));
        candidate.set(LOAD, &"storage");
    }
    if family == Power && !is_small {
        // The loss of an unacknowledged write shows only if a client has read its key.
        candidate.set_option("keys", &2);
    }
    draw_options(search, &mut candidate, is_small && round > 0, random);
    let test = choose_workload(search, &mut candidate, round)?;
    let (levels, drawn) = (levels(search, &test, family), menu::level(&test, random));
    let is_drawn = round > 0 && levels.contains(&drawn);
    candidate.level = levels.first().copied().filter(|_| !is_drawn).unwrap_or(drawn);
    let mut source = Sequences::new(search, &test, &candidate, random);
    let (count, load) = match family {
        // The last one flips bits, against which a system may need its copies.
        Disk => (
            ERRORS.len() - usize::from(is_small),
            (ERROR_TIME + times.restart + rest(&test, times)).times(ERRORS.len() as u64),
        ),
        _ if search.is_virtual() => (STEPS_MAX, WORLD_CUTS_LOAD.max(times.restart.times(8))),
        _ => (STEPS_MAX, CUTS_LOAD.max(times.set_up.times(3)).max(times.restart.times(10))),
    };
    candidate.load = if search.given.time_limit.is_some() { test.plan.time_limit } else { load };
    // All errors go to one node, because it may stay down.
    let victim = Targets::Turn(source.random.below(test.plan.nodes.into()) as _);
    let targets = if family == Disk && test.plan.nodes > 1 { victim } else { Targets::All };
    let is_given = search.given.nemesis.as_ref().is_some_and(|it| it != "all");
    let (mut last, mut delay) = (None, Nanos::ZERO);
    // A world's first run has few cuts, so it looks only for answers that precede their syncs.
    let is_plain = search.is_virtual() && family == Power && round == 0;
    let is_plain = is_plain && source.items.iter().any(|item| item.name == CUTS[0]);
    let names = if is_plain { &CUTS[..1] } else { nemeses(family) };
    // Only a world can kill a node between a write and its sync.
    let may_kill = search.is_virtual() && family == Power && round > 0 && !is_given;
    // A node also syncs other files while it starts, when it has no data of clients to lose.
    let log = search.memory.most_synced_file().filter(|_| may_kill && source.has_item("power"));
    for (number, name) in names.iter().cycle().take(count).enumerate() {
        if let Some(log) = log.filter(|_| number.is_multiple_of(4))
            && let Some(mut kill) = brief_fault("kill", &mut source)
        {
            kill.targets = Targets::All;
            kill.on.insert(Trigger::new(Action::BeforeSync, log)).skip =
                source.random.between(3, 10) as u32;
            let (cut, down) = leave_unsynced(&mut candidate, (last, delay), kill, &mut source);
            (last, delay) = (cut.or(last), OUTAGE);
            if search.given.time_limit.is_none() && number < LONGER_FOR {
                candidate.load = candidate.load + down;
            }
        }
        let Some(mut fault) = brief_fault(name, &mut source) else { continue };
        if family == Disk || !is_given {
            fault.targets = targets.clone();
        }
        let follows_kill = candidate.steps.last().is_some_and(|it| it.fault.family() == Kill);
        if let Some(served) = fault.on.as_mut().filter(|_| follows_kill) {
            served.skip += ANSWERS_AFTER_KILL;
        }
        let mut next = fault.lasts.unwrap_or_default();
        if fault.targets != Targets::All {
            next = next + rest(&test, times);
        }
        if family == Disk {
            // A node that went on after its error still answers while the heal ends it.
            next = next + CALL_WAIT;
        }
        (last, delay) = (candidate.steps.follow(last, delay, fault), next);
    }
    if search.is_virtual() {
        timing::add_holds(&mut candidate, &mut source);
    }
    Ok(candidate)
}

/// Time for a node to return while others answer, so that no answer shows its return.
fn rest(test: &PreparedTest, times: Times) -> Nanos {
    if test.plan.nodes > 1 { times.failover + times.restart } else { Nanos::ZERO }
}

/// A fault of this nemesis that begins after a few answers, and ends as soon as it can have struck.
/// `None` if the run may not have it.
fn brief_fault(name: &str, source: &mut Sequences<'_>) -> Option<FaultSpec> {
    let item = *source.items.iter().find(|item| item.name == name)?;
    let drawn = source.draw(item, SAMPLE_INTERVAL, SAMPLE_INTERVAL.times(3));
    let mut fault = drawn.into_iter().next()?;
    let Effect::BuiltIn(kind) = &mut fault.effect else { return None };
    match kind {
        PlannedKind::CrashAt { count, .. } => *count = 1 + *count % (SKIPPED_MAX + 1),
        PlannedKind::Disk(DiskFault::SyncError { skip, .. } | DiskFault::WriteError { skip }) => {
            *skip %= SKIPPED_MAX + 1;
        }
        PlannedKind::Disk(DiskFault::NoSpace { room }) => *room = 1 + *room % ROOM_MAX,
        _ => {}
    }
    let is_outage = matches!(kind, PlannedKind::Kill | PlannedKind::Power);
    let mut served = Trigger::new(Action::Answers, "ok");
    served.skip = source.random.between(3, 10) as u32;
    // Right after an answer, a node is seldom between a write and its sync.
    served.delay = Nanos::from_millis(source.random.between(0, 40));
    // Only a world can strike before the sync that follows an early answer.
    if is_outage && source.test.cluster.is_virtual() && source.random.chance(2, 3) {
        served.delay = Nanos::ZERO;
    }
    let lasts = Some(if is_outage { OUTAGE } else { CALL_WAIT });
    Some(FaultSpec { on: Some(served), lasts, overlaps: true, ..fault })
}
