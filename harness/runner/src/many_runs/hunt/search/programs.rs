//! Choices for unmodified programs.
//!
//! An hour holds some hundred live runs, too few to find good settings by feedback alone. So a
//! round has one run of each [style](styles::STYLES), and then one variation of a kept run.

mod absences;
mod fault_pool;
mod maintenance;
mod partial;
mod plain_faults;
mod shapes;
mod site_runs;
mod storage;
mod styles;
#[cfg(test)]
mod tests;
mod times;
mod worlds;

pub(super) use partial::with_partial_faults;
pub(crate) use site_runs::SiteTurn;
pub(super) use site_runs::draw_site;
pub(crate) use storage::StorageTurn;
pub(super) use storage::draw_storage;
pub(super) use times::MeasuredTimes;

use tribunal_disk::CrashModel;
use tribunal_history::{Nanos, Random, Seed};
use tribunal_systems::Foreign;
use tribunal_workloads::Workload;

use super::menu::{self, Item};
use super::sequences::Sequences;
use super::{Candidate, Search, Target};
use crate::failure::Failure;
use crate::one_run::plan::{CRASH_MODEL, PreparedTest};
use fault_pool::FaultPool;
use styles::{Faults, STYLES, Style};

/// Duration of a load without faults, unless the system takes longer to start.
const CALM_LOAD: Nanos = Nanos::from_secs(15);
/// Number of nemeses of a run with fitted faults.
const NEMESES_PER_RUN: usize = 3;

/// Consecutive numbers go through all pairs of a style and a kind of workload.
pub(super) fn draw(
    search: &Search,
    number: u64,
    random: &mut Random,
) -> Result<Candidate, Failure> {
    if search.is_virtual() {
        return worlds::draw(search, number, random);
    }
    let (given, runs) = (&search.given, STYLES.len() as u64 + 1);
    let (round, row) = ((number / runs) as usize, (number % runs) as usize);
    if row == STYLES.len()
        && let Some(varied) = search.vary(0, random)?
        && !varied.steps.is_empty()
    {
        return Ok(varied);
    }
    let (style, mut candidate) = (&STYLES[row % STYLES.len()], Candidate::new(random));
    let times = search.memory.times.typical(search.usual.fitting.times);
    if let Some(nodes) = nodes(search, style, round, random) {
        candidate.set("nodes", &nodes);
    }
    // Later rounds also pair the faults of one style with the clients of another.
    let other = random.pick(&STYLES).filter(|_| round > 1 && random.chance(1, 3));
    other.unwrap_or(style).clients.draw(&mut candidate, &times, random);
    draw_options(search, &mut candidate, false, random);
    let test = choose_workload(search, &mut candidate, round + row)?;
    (candidate.pace, candidate.level) = (times.failover, level(search, &test, random));
    let mut source = Sequences::new(search, &test, &candidate, random);
    let pool = FaultPool::new(&mut source, given.nemesis.as_ref().is_some_and(|it| it != "all"));
    let load = |drawn| if given.time_limit.is_some() { test.plan.time_limit } else { drawn };
    match style.faults {
        Faults::None if given.nemesis.is_none() => {
            candidate.load = load(CALM_LOAD.max(times.set_up));
        }
        Faults::Sequences(_) if !pool.is_empty() => {
            candidate.load = load(times.load(round));
            if source.random.chance(1, 2) {
                let span = Nanos::ZERO..candidate.load;
                maintenance::add(&mut candidate, span, (1, times), &mut source);
            }
            shapes::fill(&mut candidate, style, &pool, times, &mut source);
        }
        _ => candidate.set("nemesis", &nemeses_in_turn(&source, pool.is_given, round + row)),
    }
    Ok(candidate)
}

/// A run of the first style, whose faults wait for their evidence, with the usual options.
pub(super) fn draw_targeted(
    search: &Search,
    target: &Target,
    random: &mut Random,
) -> Result<Candidate, Failure> {
    let times = search.memory.times.typical(search.usual.fitting.times);
    let mut candidate =
        Candidate { level: target.level, pace: times.failover, ..Candidate::new(random) };
    candidate.set("workload", &target.workload);
    target.nodes.iter().for_each(|nodes| candidate.set("nodes", nodes));
    STYLES[0].clients.draw(&mut candidate, &times, random);
    if search.is_virtual() {
        candidate.set("rate", &worlds::TARGETED_RATE);
    }
    let test = search.without_faults(&candidate)?;
    let items = Sequences::new(search, &test, &candidate, random).items_for(target);
    if !items.is_empty() {
        let names: Vec<&str> = items.iter().map(|item| &*item.name).collect();
        candidate.set("nemesis", &names.join(","));
    }
    Ok(candidate)
}

/// Number of nodes; `None` for the usual one.
fn nodes(search: &Search, style: &Style, round: usize, random: &mut Random) -> Option<u16> {
    if search.usual.cluster.has_hosts() {
        None
    } else if let Some(nodes) = search.nodes_for_given_faults() {
        Some(nodes)
    } else if style.suits_fewest_nodes && round.is_multiple_of(2) && search.given.nemesis.is_none()
    {
        Some(search.fewest_nodes())
    } else {
        (round > 0 && random.chance(1, 4)).then(|| search.many_nodes())
    }
}

/// Of the system's own options, only those with a range are varied; if `are_small`, mostly near
/// its lower end.
fn draw_options(search: &Search, candidate: &mut Candidate, are_small: bool, random: &mut Random) {
    let Some(folder) = search.usual.system.folder() else { return };
    // A slow sync widens the gap between an early answer and its durability.
    if random.chance(1, 2) {
        candidate.set_option("sync-delay-ms", &5);
    }
    if random.chance(1, 4) {
        candidate.set_option(CRASH_MODEL, &CrashModel::Names);
    }
    candidate.options.retain(|name, _| folder.options().iter().all(|(own, _)| own != name));
    let seed = Seed(random.bits());
    let drawn = if are_small { folder.draw_small_options(seed) } else { folder.draw_options(seed) };
    candidate.options.extend(drawn);
}

/// Sets the workload of this turn, or the usual one if that contradicts a setting. Turn 0 has the
/// usual one.
fn choose_workload(
    search: &Search,
    candidate: &mut Candidate,
    turn: usize,
) -> Result<PreparedTest, Failure> {
    let usual = search.usual.workload.name;
    candidate.set("workload", &workload_in_turn(&search.workloads, usual, turn));
    search.without_faults(candidate).or_else(|_| {
        candidate.set("workload", &usual);
        search.without_faults(candidate)
    })
}

/// Workloads with the same functions reach the same code, so they share their turns.
fn workload_in_turn(workloads: &[Workload], usual: &'static str, turn: usize) -> &'static str {
    let first = workloads.iter().position(|it| it.name == usual).unwrap_or(0);
    let mut kinds: Vec<Vec<&Workload>> = Vec::new();
    for workload in workloads[first..].iter().chain(&workloads[..first]) {
        match kinds.iter_mut().find(|kind| kind[0].functions == workload.functions) {
            Some(kind) => kind.push(workload),
            None => kinds.push(vec![workload]),
        }
    }
    let kind = turn.checked_rem(kinds.len()).map(|at| &kinds[at]);
    kind.map_or(usual, |kind| kind[turn / kinds.len() % kind.len()].name)
}

/// A strict claim holds all promises under any fault, so its runs get the widest level.
fn level(search: &Search, test: &PreparedTest, random: &mut Random) -> usize {
    let levels = test.claim().rungs;
    let widest = (0..levels.len()).max_by_key(|at| levels[*at].faults.len());
    widest.filter(|_| search.given.strict_claim).unwrap_or_else(|| menu::level(test, random))
}

/// Value of `--nemesis`. Consecutive turns go through all families and the system's own faults.
fn nemeses_in_turn(source: &Sequences<'_>, is_given: bool, turn: usize) -> String {
    let suits = |item: &&&Item| {
        is_given || item.is_own || fault_pool::stands_for_family(item, &source.items)
    };
    let mut names: Vec<&str> = source.items.iter().filter(suits).map(|it| &*it.name).collect();
    let Some(first) = (turn * NEMESES_PER_RUN).checked_rem(names.len()) else {
        return "none".into();
    };
    names.rotate_left(first);
    names.truncate(NEMESES_PER_RUN);
    names.join(",")
}
