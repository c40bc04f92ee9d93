//! Choices for unmodified programs in virtual worlds.
//!
//! A world pays for each operation and each start of a program, but little for time. So its runs
//! have the styles of live runs with far fewer operations, and the simulator's storms.
//!
//! Four further loads aim at what short random faults do not reach:
//!
//! - Maintenance crashes nodes inside the operator's commands. Like absences, it draws its options
//!   near the low ends of their ranges.
//! - Absences keep one node away until it needs a snapshot.
//! - Lags delay the leader's messages more and more, while it stalls. They are left out if a
//!   promise is about time, or the folder states a time for failovers.
//! - Threads is a burst of requests without faults, which meets holds at functions.
//!
//! The first runs take the loads in turn. Later ones favour the settings that have reached rare
//! things with few system calls.

use tribunal_history::{MachinePart, Nanos, Random};

use super::fault_pool::FaultPool;
use super::styles::{
    ABSENCES, CRASHES, FAILOVERS, FITTED, Faults, LAGS, MAINTENANCE, MIXED, RACES, STALLS, STORM,
    Style, UNSEEN,
};
use super::times::Times;
use super::{
    absences, choose_workload, draw_options, level, maintenance, nemeses_in_turn, nodes, shapes,
};
use crate::failure::Failure;
use crate::many_runs::hunt::search::candidate::{LOAD, RACES_LOAD, STORM_LOAD, THREADS_LOAD};
use crate::many_runs::hunt::search::menu::weighted;
use crate::many_runs::hunt::search::sequences::Sequences;
use crate::many_runs::hunt::search::{Candidate, Search, one_of, storms, timing};

/// Kind of a new run.
struct Load {
    name: &'static str,
    style: Style,
    /// Number of operations of the smallest run.
    operations: u64,
    /// Length, in failovers.
    paces: u64,
    /// Share of the processor time.
    share: u64,
}

const fn load(name: &'static str, style: Style, operations: u64, paces: u64, share: u64) -> Load {
    Load { name, style, operations, paces, share }
}

/// This load also takes the place of maintenance in a system without commands.
const STORMS: Load = load(STORM_LOAD, STORM, 250, 60, 8);
/// The first runs have these loads in turn. Those that need known events come last.
const LOADS: [Load; 10] = [
    load("failovers", FAILOVERS, 400, 10, 2),
    load("stalls", STALLS, 400, 15, 2),
    load(RACES_LOAD, RACES, 1_500, 0, 2),
    load("unseen", UNSEEN, 600, 10, 2),
    load("crashes", CRASHES, 400, 8, 2),
    load("fitted", FITTED, 300, 0, 1),
    load("maintenance", MAINTENANCE, 250, 8, 10),
    load("absence", ABSENCES, 200, 10, 10),
    STORMS,
    load("lags", LAGS, 400, 15, 7),
];
/// This load waits until the hunt knows functions of a native program.
const THREADS: Load = load(THREADS_LOAD, RACES, 300, 0, 8);
/// Number of first runs with the usual workload.
const USUAL_RUNS: u64 = 3;
/// Factors for the operations of later runs. Some bugs need many requests in progress.
const SIZES: [u64; 6] = [1, 1, 1, 2, 2, 6];
/// Number of drawn settings among which their yields choose.
const SETTINGS_DRAWN: usize = 3;
/// Length of a load without faults. Its operations must overlap.
const BURST: Nanos = Nanos::from_secs(1);
/// The same for [`THREADS`], which has fewer operations.
const SHORT_BURST: Nanos = Nanos::from_millis(300);
/// Shortest load with faults.
const LOAD_MIN: Nanos = Nanos::from_secs(15);
/// Longest load of the first runs, in failovers.
const FIRST_PACES_MAX: u64 = 20;
/// Lowest rate. Sequences and gates wait for answers.
const RATE_MIN: u64 = 5;
/// Rates of targeted runs and of storage runs.
pub(super) const TARGETED_RATE: u64 = 15;
pub(super) const STORAGE_RATE: u64 = 15;

pub(super) fn draw(
    search: &Search,
    number: u64,
    random: &mut Random,
) -> Result<Candidate, Failure> {
    let (round, yields) = (number as usize / LOADS.len(), &search.memory.yields);
    if round > 0
        && random.chance(1, 16)
        && let Some(varied) = search.vary(0, random)?
    {
        return Ok(varied);
    }
    let has_commands = search.menu.offers(&search.usual, |it| it.is_command);
    let threads = search.memory.code.held.has_any().then_some(&THREADS);
    let lacks_faults = search.given.nemesis.as_deref() == Some("none");
    let with_share = |it: &'static Load| match it.style.faults {
        Faults::None => (it, it.share),
        _ if lacks_faults && threads.is_some() => (it, 1),
        Faults::Maintenance if !has_commands => (&STORMS, it.share),
        _ => (it, it.share),
    };
    let loads: Vec<_> = LOADS.iter().chain(threads).map(with_share).collect();
    let weight = |(it, share): &(&Load, u64)| {
        share * yields.speed(LOAD, it.name) * yields.judged(LOAD, it.name)
    };
    let drawn = weighted(random, &Vec::from_iter(loads.iter().map(weight))).filter(|_| round > 0);
    let row = drawn.unwrap_or(number as usize % LOADS.len());
    let (load, times) = (loads[row].0, search.memory.times.typical(search.usual.fitting.times));
    let mut drawn: Vec<_> =
        (0..SETTINGS_DRAWN).map(|_| settings(search, &load.style, round, &times, random)).collect();
    let weights: Vec<u64> = drawn.iter().map(|it| yields.weight(it)).collect();
    let mut candidate = drawn.swap_remove(weighted(random, &weights).unwrap_or(0));
    candidate.set(LOAD, &load.name);
    let test =
        choose_workload(search, &mut candidate, number.saturating_sub(USUAL_RUNS - 1) as usize)?;
    (candidate.pace, candidate.level) = (times.failover, level(search, &test, random));
    let operations = match candidate.flags.get(absences::OPERATIONS).map(|it| it.parse()) {
        Some(Ok(operations)) => operations,
        _ => load.operations * if round > 0 { one_of(random, &SIZES) } else { 1 },
    };
    let mut source = Sequences::new(search, &test, &candidate, random);
    let length = add_faults(search, &mut candidate, load, round, &mut source);
    candidate.set("rate", &(operations * 1_000 / length.as_millis().max(1)).max(RATE_MIN));
    if load.name == THREADS_LOAD {
        timing::add_burst_holds(&mut candidate, &mut source);
    } else {
        timing::add_holds(&mut candidate, &mut source);
    }
    Ok(candidate)
}

fn settings(
    search: &Search,
    style: &Style,
    round: usize,
    times: &Times,
    random: &mut Random,
) -> Candidate {
    let mut candidate = Candidate::new(random);
    // Even rounds have the fewest nodes, if they suit the style.
    let is_maintenance = matches!(style.faults, Faults::Maintenance);
    let parity = if is_maintenance { 2 * round + usize::from(random.chance(1, 8)) } else { round };
    if let Some(nodes) = nodes(search, style, parity, random) {
        candidate.set("nodes", &nodes);
    }
    let is_absence = matches!(style.faults, Faults::Absence);
    if is_absence && round > 0 {
        let drawn = weighted(random, &absences::SIZES.map(|(_, weight)| weight));
        candidate.set(absences::OPERATIONS, &absences::SIZES[drawn.unwrap_or(0)].0);
    }
    style.clients.draw(&mut candidate, times, random);
    if round == 0 || random.chance(2, 3) {
        style.clients.make_few(&mut candidate, random);
    }
    draw_options(search, &mut candidate, is_maintenance || is_absence, random);
    candidate
}

/// Also sets the length of the load, unless the run fits it to its faults. Returns the time for
/// which the operations of the load are meant.
fn add_faults(
    search: &Search,
    candidate: &mut Candidate,
    load: &Load,
    round: usize,
    source: &mut Sequences<'_>,
) -> Nanos {
    let (given, times) = (&search.given, search.memory.times.typical(search.usual.fitting.times));
    let fixed = given.time_limit.as_ref().map(|_| source.test.plan.time_limit);
    // The first runs are short, so that a hunt soon meets every load.
    let paces = if round == 0 { load.paces.min(FIRST_PACES_MAX) } else { load.paces };
    let length = times.failover.times(paces).max(LOAD_MIN).max(times.set_up.times(2));
    let pool = FaultPool::new(source, given.nemesis.as_ref().is_some_and(|it| it != "all"));
    let names = nemeses_in_turn(source, pool.is_given, round);
    candidate.load = fixed.unwrap_or(length);
    let wants_faults = given.nemesis.as_ref().is_some_and(|it| it != "none");
    if matches!(load.style.faults, Faults::None) && !wants_faults {
        candidate.load =
            fixed.unwrap_or(if load.name == THREADS_LOAD { SHORT_BURST } else { BURST });
        return candidate.load;
    }
    // Only a disk shows the sites among syncs and renames.
    let seeks_sites = matches!(load.style.faults, Faults::Maintenance | Faults::Absence);
    if seeks_sites && source.test.can_watch_files() {
        candidate.timing.equipment.insert(MachinePart::Disk);
    }
    // These choose targets, but named nemeses keep theirs.
    let may_aim = !source.has_given_aims && !pool.is_empty();
    if matches!(load.style.faults, Faults::Absence) && may_aim {
        absences::fill(candidate, (times, fixed.is_none()), source);
    }
    let (has_absence, whole) = (!candidate.steps.is_empty(), Nanos::ZERO..candidate.load);
    match load.style.faults {
        Faults::Maintenance => maintenance::add(candidate, whole, (2, times), source),
        Faults::Sequences(_) | Faults::Storms | Faults::Absence if source.random.chance(1, 2) => {
            maintenance::add(candidate, whole, (0, times), source);
        }
        _ => {}
    }
    match load.style.faults {
        _ if pool.is_empty() || has_absence => {}
        Faults::Maintenance if candidate.steps.is_empty() => {
            shapes::fill(candidate, &CRASHES, &pool, times, source);
        }
        Faults::Storms if may_aim => {
            source.keep_repeatable();
            if source.random.chance(3, 4) {
                source.add_slow_network(candidate);
            }
            storms::fill(candidate, Nanos::ZERO, source);
        }
        Faults::Storms | Faults::Absence => shapes::fill(candidate, &MIXED, &pool, times, source),
        _ => shapes::fill(candidate, &load.style, &pool, times, source),
    }
    if candidate.steps.is_empty() {
        candidate.load = Nanos::ZERO;
        candidate.set("nemesis", &names);
        return source.test.plan.time_limit;
    }
    fixed.unwrap_or(length)
}
