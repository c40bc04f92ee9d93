//! Choices for protocol cores. Simulations are cheap, so runs are short, many and very different.

use tribunal_history::{Nanos, Random, Seed};

use super::sequences::Sequences;
use super::{Candidate, Search, knob, one_of};
use crate::failure::Failure;
use crate::plan::DrawnSettings;
use crate::run::sim::progress_bound;

/// Options with numbers that swarms do not draw. Half of the runs keep the default.
const NUMBERS: [(&str, &[u32]); 2] = [("joiners", &[0, 1, 2]), ("groups", &[2, 3, 5])];

pub(super) fn draw(search: &Search, random: &mut Random) -> Result<Candidate, Failure> {
    if random.chance(knob("VARY", 50), 100)
        && let Some(varied) = search.vary(random)?
    {
        return Ok(varied);
    }
    let mut candidate = settings(search, random);
    let test = search.without_faults(&candidate)?;
    let config = test.config();
    // Leases, sessions and the timers of unknown cores may be slower than elections.
    let any = Nanos::from_millis(one_of(random, &[100, 300, 1_000, 2_000]));
    let election = config.as_ref().filter(|_| random.chance(3, 4)).map(|it| it.election_min);
    candidate.pace = election.unwrap_or(any);
    candidate.load = match search.given.time_limit {
        Some(_) => test.plan.time_limit,
        None => candidate.pace.times(one_of(random, &[12, 20, 30])),
    };
    let operations = one_of(random, &[30, 60, 100, 100, 200, 400, 1_000]);
    let rate = operations * 1_000 / candidate.load.as_millis().max(1);
    if search.is_simulated() {
        candidate.set("rate", &rate.clamp(5, 1_000));
    }
    let bound = config.map(|config| progress_bound(&config));
    if let Some(bound) = bound.filter(|bound| *bound > test.plan.recovery_limit) {
        candidate.set("recovery-limit", &format!("{}ms", bound.as_millis()));
    }
    candidate.level = super::menu::level(&test, random);
    Sequences::new(search, &test, &candidate, random).fill(&mut candidate);
    Ok(candidate)
}

/// Draws what a swarm draws, and also the workload and the variants of the protocol.
fn settings(search: &Search, random: &mut Random) -> Candidate {
    let (usual, mut candidate) = (&search.usual, Candidate::new(random));
    let workload = random.pick(&search.workloads).copied().filter(|_| random.chance(1, 2));
    let workload = workload.unwrap_or(usual.workload.name);
    candidate.set("workload", &workload);
    // Small clusters run faster, and fewer nodes must be in the right state at once.
    let (nodes, range) = (one_of(random, &[3, 3, 3, 3, 4, 4, 5, 5, 5, 7]), usual.system.nodes());
    candidate.set("nodes", &nodes.clamp(range.min, range.max));
    candidate.set("concurrency", &one_of(random, &["2", "1n", "2n", "3n", "5n"]));
    if random.chance(1, 2) {
        candidate.set_option("keys", &one_of(random, &[1, 1, 2, 8]));
    }
    let swarm =
        DrawnSettings::new(Seed(candidate.seed), &*usual.system, workload, &usual.plan.cluster);
    for (name, value) in swarm.options() {
        if usual.system.option(name).is_some() || usual.cluster.options.contains(&name) {
            candidate.set_option(name, &value);
        }
    }
    for option in usual.system.registered().into_iter().flat_map(|system| system.options()) {
        let numbers = NUMBERS.iter().find(|(name, _)| *name == option.name);
        if let Some((name, values)) = numbers.filter(|_| random.chance(1, 2)) {
            candidate.set_option(name, &one_of(random, values));
        }
        let is_possible = option.name != "tls" || !search.is_simulated();
        if !option.words.is_empty() && is_possible && random.chance(1, 2) {
            candidate.set_option(option.name, &one_of(random, &option.words[1..]));
        }
    }
    candidate
}
