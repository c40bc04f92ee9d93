//! Choices for protocol cores. Simulations are cheap, so runs are short, many and very different.

use tribunal_history::{Nanos, Random, Seed};

use super::menu::{level, weighted};
use super::sequences::Sequences;
use super::{Candidate, Search, one_of};
use crate::failure::Failure;
use crate::plan::DrawnSettings;
use crate::run::sim::progress_bound;

/// Options with numbers that swarms do not draw. Half of the runs keep the default.
const NUMBERS: [(&str, &[u32]); 4] = [
    ("joiners", &[1, 2]),
    ("phi", &[8, 12]),
    ("timeout-ms", &[100, 200, 400]),
    ("groups", &[2, 3, 5]),
];

/// Further heartbeats and election timeouts in milliseconds. Few heartbeats make runs cheap.
const FEW_HEARTBEATS: [(u32, u32); 3] = [(40, 100), (100, 250), (400, 1_200)];
/// Number of drawn settings among which their yields choose for a harsh run.
const SETTINGS_DRAWN: usize = 6;
/// Shortest pace: about the time that a simulated node needs to start.
const PACE_MIN: Nanos = Nanos::from_millis(60);

/// Kind of a new run. Under harsh faults few operations succeed, so some runs get mild ones.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Style {
    /// Few operations, and sequences of faults.
    Harsh,
    /// A long load with at most one nemesis.
    Ordinary,
    /// Many operations in a short time, with at most one nemesis.
    Burst,
}

pub(super) fn draw(search: &Search, random: &mut Random) -> Result<Candidate, Failure> {
    let variant = variant(search, random);
    if random.chance(1, 2)
        && let Some(varied) = search.vary(&variant, random)?
    {
        return Ok(varied);
    }
    let style = if random.chance(1, 8) {
        one_of(random, &[Style::Ordinary, Style::Burst])
    } else {
        Style::Harsh
    };
    let mut drawn: Vec<_> = (0..if style == Style::Harsh { SETTINGS_DRAWN } else { 2 })
        .map(|_| settings(search, random))
        .collect();
    let weights: Vec<u64> = drawn.iter().map(|it| search.memory.yields.weight(it)).collect();
    let mut candidate = drawn.swap_remove(weighted(random, &weights).unwrap_or(0));
    variant.iter().for_each(|(name, word)| candidate.set_option(name, word));
    let test = search.without_faults(&candidate)?;
    let config = test.config();
    // Leases, sessions and the timers of unknown cores may be slower than elections.
    let any = Nanos::from_millis(one_of(random, &[100, 300, 1_000]));
    let election = config.as_ref().filter(|_| random.chance(5, 6)).map(|it| it.election_min);
    let pace = election.unwrap_or(any).max(PACE_MIN);
    let (pace, paces, operations) = match style {
        Style::Harsh => {
            (pace, one_of(random, &[12, 20, 30]), one_of(random, &[8, 20, 40, 80, 150, 400]))
        }
        Style::Ordinary => {
            (Nanos::from_secs(1), one_of(random, &[10, 20]), one_of(random, &[500, 2_000]))
        }
        Style::Burst => (pace, 6, 1_000),
    };
    candidate.pace = pace;
    candidate.load =
        if search.given.time_limit.is_some() { test.plan.time_limit } else { pace.times(paces) };
    if search.is_simulated() {
        candidate.set("rate", &(operations * 1_000 / candidate.load.as_millis().max(1)).max(1));
    }
    if style != Style::Harsh {
        candidate.set("concurrency", &one_of(random, &[6, 12]));
    }
    let bound = config.map(|config| progress_bound(&config));
    if let Some(bound) = bound.filter(|bound| *bound > test.plan.recovery_limit) {
        candidate.set("recovery-limit", &format!("{}ms", bound.as_millis()));
    }
    candidate.level = level(&test, random);
    let mut source = Sequences::new(search, &test, &candidate, random);
    if style == Style::Harsh {
        source.fill(&mut candidate);
    } else if let Some(item) = source.item().filter(|_| source.random.chance(3, 4)) {
        source.add_nemesis(&mut candidate, item);
    }
    Ok(candidate)
}

/// Draws what a swarm draws, and also the workload and its keys.
fn settings(search: &Search, random: &mut Random) -> Candidate {
    let (usual, mut candidate) = (&search.usual, Candidate::new(random));
    let workload = random.pick(&search.workloads).copied().filter(|_| random.chance(2, 3));
    let workload = workload.unwrap_or(usual.workload.name);
    candidate.set("workload", &workload);
    // Small clusters run faster, and fewer nodes must be in the right state at once.
    let (nodes, range) =
        (one_of(random, &[2, 3, 3, 3, 3, 3, 4, 4, 5, 5, 5, 7]), usual.system.nodes());
    candidate.set("nodes", &nodes.clamp(range.min, range.max));
    candidate.set("concurrency", &one_of(random, &[3, 5, 8, 12, 20]));
    if random.chance(1, 2) {
        candidate.set_option("keys", &one_of(random, &[1, 1, 2, 8, 50]));
    }
    let swarm =
        DrawnSettings::new(Seed(candidate.seed), &*usual.system, workload, &usual.plan.cluster);
    for (name, value) in swarm.options() {
        if usual.system.option(name).is_some() || usual.cluster.options.contains(&name) {
            candidate.set_option(name, &value);
        }
    }
    if usual.system.option("election-ms").is_some() && random.chance(1, 3) {
        let (heartbeat, election) = one_of(random, &FEW_HEARTBEATS);
        candidate.set_option("heartbeat-ms", &heartbeat);
        candidate.set_option("election-ms", &election);
    }
    for (name, values) in NUMBERS {
        if usual.system.option(name).is_some() && random.chance(1, 2) {
            candidate.set_option(name, &one_of(random, values));
        }
    }
    candidate
}

/// Draws the options that have words as values. Each variant of a protocol gets about the same
/// time, because one that shows more things need not have more bugs.
fn variant(search: &Search, random: &mut Random) -> Vec<(&'static str, &'static str)> {
    let mut variant = Vec::new();
    for option in search.usual.system.registered().into_iter().flat_map(|system| system.options()) {
        let is_given = search.usual.plan.options.contains_key(option.name);
        if is_given || option.name == "tls" && search.is_simulated() {
            continue;
        }
        let speeds = option.words.iter().map(|word| search.memory.yields.speed(option.name, word));
        let drawn = weighted(random, &speeds.collect::<Vec<_>>());
        variant.extend(drawn.map(|at| (option.name, option.words[at])));
    }
    variant
}
