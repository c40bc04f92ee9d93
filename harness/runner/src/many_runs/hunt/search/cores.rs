//! Choices for protocol cores. Simulations are cheap, so runs are short, many and very different.

use tribunal_history::{Action, ClaimLevel, Nanos, Random, Seed, Trigger};
use tribunal_nodes::Config;

use super::candidate::LOAD;
use super::menu::{level, members, weighted};
use super::sequences::Sequences;
use super::{Candidate, Search, Target, one_of, storms, timing};
use crate::failure::Failure;
use crate::one_run::plan::progress_bound;
use crate::one_run::plan::{DrawnSettings, PreparedTest};

/// Options with numbers. Half of the runs keep the default, or what a swarm draws.
const NUMBERS: [(&str, &[u32]); 5] = [
    ("batch-entries", &[1]),
    ("joiners", &[1, 2]),
    ("phi", &[8, 12]),
    ("timeout-ms", &[100, 200, 400]),
    ("groups", &[2, 3, 5]),
];

/// Further heartbeats and election timeouts in milliseconds. Few heartbeats make runs cheap.
const FEW_HEARTBEATS: [(u32, u32); 3] = [(40, 100), (100, 250), (400, 1_200)];
/// Number of drawn settings among which their yields choose for a harsh run.
const SETTINGS_DRAWN: usize = 6;
/// Number of draws after which a run takes even a variant that promises little.
const VARIANTS_DRAWN: u32 = 4;
/// Shortest pace: about the time that a simulated node needs to start.
const PACE_MIN: Nanos = Nanos::from_millis(60);

/// Kind of a new run. Under harsh faults few operations succeed, so some runs get mild ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Style {
    /// Few operations, and sequences of faults.
    Harsh,
    /// Operations during [storms].
    Storm,
    /// A long load with at most one nemesis.
    Ordinary,
    /// Many operations in a short time, with at most one nemesis.
    Burst,
}

impl Style {
    const fn is_mild(self) -> bool {
        matches!(self, Style::Ordinary | Style::Burst)
    }
}

/// Style, number of operations, and weight among new runs. The weight shrinks with the share of
/// runs that lack the evidence for a verdict.
type Load = (Style, u64, u64);

const LOADS: [Load; 12] = [
    (Style::Storm, 5, 16),
    (Style::Storm, 20, 20),
    (Style::Storm, 60, 20),
    (Style::Storm, 200, 10),
    (Style::Storm, 600, 6),
    (Style::Harsh, 15, 4),
    (Style::Harsh, 50, 5),
    (Style::Harsh, 150, 4),
    (Style::Harsh, 400, 2),
    (Style::Ordinary, 500, 1),
    (Style::Ordinary, 2_000, 1),
    (Style::Burst, 1_000, 2),
];

fn name_of((style, operations, _): Load) -> String {
    format!("{style:?} {operations}")
}

pub(super) fn draw(search: &Search, random: &mut Random) -> Result<Candidate, Failure> {
    draw_within(search, VARIANTS_DRAWN, random)
}

fn draw_within(search: &Search, tries: u32, random: &mut Random) -> Result<Candidate, Failure> {
    let (variant, words) = variant(search, random);
    if tries == VARIANTS_DRAWN
        && random.chance(1, 4)
        && let Some(varied) = search.vary(variant, random)?
    {
        return Ok(varied);
    }
    let weights = LOADS.map(|load| load.2 * search.memory.yields.judged(LOAD, &name_of(load)));
    let load @ (style, ..) = LOADS[weighted(random, &weights).unwrap_or(0)];
    let mut drawn: Vec<_> = (0..if style.is_mild() { 2 } else { SETTINGS_DRAWN })
        .map(|_| settings(search, random))
        .collect();
    let weights: Vec<u64> = drawn.iter().map(|it| search.memory.yields.weight(it)).collect();
    let mut candidate = drawn.swap_remove(weighted(random, &weights).unwrap_or(0));
    candidate.variant = variant;
    words.iter().for_each(|(name, word)| candidate.set_option(name, word));
    let mut test = search.without_faults(&candidate)?;
    // Enough nodes should remain while a member is out.
    if members(&test).is_some() && test.plan.nodes <= 3 && random.chance(2, 3) {
        candidate.set("nodes", &(test.plan.nodes + 1));
        test = search.without_faults(&candidate)?;
    }
    // A variant that promises next to nothing under faults has few promises to break.
    let is_tolerant = |it: &ClaimLevel| it.allows.is_empty() && it.faults.len() > 1;
    if tries > 1 && !words.is_empty() && !test.claim().rungs.iter().any(is_tolerant) {
        return draw_within(search, tries - 1, random);
    }
    set_load(search, &mut candidate, &test, load, random);
    candidate.level = level(&test, random);
    let mut source = Sequences::new(search, &test, &candidate, random);
    if style == Style::Harsh {
        source.fill(&mut candidate);
    } else if style == Style::Storm {
        if source.random.chance(1, 4) {
            source.add_bad_network(&mut candidate);
        } else if search.is_virtual() {
            source.add_slow_network(&mut candidate);
        }
        storms::fill(&mut candidate, Nanos::ZERO, &mut source);
    } else if let Some(item) = source.item().filter(|_| source.random.chance(3, 4)) {
        source.add_nemesis(&mut candidate, item);
    }
    if search.is_virtual() {
        timing::add_holds(&mut candidate, &mut source);
    }
    Ok(candidate)
}

/// An ordinary load with the system's usual settings.
pub(super) fn draw_targeted(
    search: &Search,
    target: &Target,
    random: &mut Random,
) -> Result<Candidate, Failure> {
    let mut candidate = Candidate { level: target.level, ..Candidate::new(random) };
    candidate.set("workload", &target.workload);
    let test = search.without_faults(&candidate)?;
    set_load(search, &mut candidate, &test, (Style::Ordinary, 500, 1), random);
    let mut source = Sequences::new(search, &test, &candidate, random);
    for item in source.items_for(target) {
        source.add_nemesis(&mut candidate, item);
    }
    Ok(candidate)
}

/// Sets the length of the load, its rate and its clients.
fn set_load(
    search: &Search,
    candidate: &mut Candidate,
    test: &PreparedTest,
    load: Load,
    random: &mut Random,
) {
    let ((style, operations, _), config, variant) = (load, test.config(), candidate.variant);
    let elects = search.memory.has_event(&Trigger::new(Action::Becomes, "leader"), variant);
    let timeouts = config.as_ref().filter(|_| style == Style::Storm || random.chance(3, 4));
    let pace = pace(search, timeouts, elects, random);
    // Without elections, nodes do little unless clients ask.
    let is_driven = style == Style::Storm && !elects;
    let operations = if is_driven { operations + 100 } else { operations };
    let (pace, paces) = match style {
        Style::Harsh => (pace, one_of(random, &[12, 20, 30])),
        Style::Storm => (pace, if is_driven { 36 } else { 45 }),
        Style::Ordinary => (Nanos::from_secs(1), one_of(random, &[10, 20])),
        Style::Burst => (pace, 6),
    };
    candidate.set(LOAD, &name_of(load));
    candidate.pace = pace;
    candidate.load =
        if search.given.time_limit.is_some() { test.plan.time_limit } else { pace.times(paces) };
    if search.is_simulated() || search.is_virtual() {
        candidate.set("rate", &(operations * 1_000 / candidate.load.as_millis().max(1)).max(1));
    }
    if style.is_mild() {
        candidate.set("concurrency", &one_of(random, &[6, 12]));
    } else if is_driven {
        candidate.set("concurrency", &one_of(random, &[12, 24]));
    }
    let bound = config.map(|config| progress_bound(&config));
    if let Some(bound) = bound.filter(|bound| *bound > test.plan.recovery_limit) {
        candidate.set("recovery-limit", &format!("{}ms", bound.as_millis()));
    }
}

/// Draws one of the system's timeouts.
fn pace(search: &Search, config: Option<&Config>, elects: bool, random: &mut Random) -> Nanos {
    // Leases, sessions and the timers of unknown cores may be slower than elections.
    let any = Nanos::from_millis(one_of(random, &[100, 300, 1_000]));
    let Some(config) = config else { return any };
    let has_other = search.usual.system.option("timeout-ms").is_some();
    let is_other = has_other && (!elects || random.chance(1, 2));
    // Participants act only after their coordinator's timeout.
    let other = Nanos(config.commit.timeout.times(3).0 / 2);
    PACE_MIN.max(if is_other { other } else { config.election_min })
}

/// Draws what a swarm draws, and also the workload and its keys.
fn settings(search: &Search, random: &mut Random) -> Candidate {
    let (usual, mut candidate) = (&search.usual, Candidate::new(random));
    let workload = random.pick(&search.workloads).map(|it| it.name).filter(|_| random.chance(4, 5));
    let workload = workload.unwrap_or(usual.workload.name);
    candidate.set("workload", &workload);
    // Small clusters run faster, and fewer nodes must be in the right state at once.
    let (nodes, range) =
        (one_of(random, &[2, 3, 3, 3, 3, 3, 3, 3, 3, 4, 4, 4, 5, 5, 5, 5]), usual.system.nodes());
    let nodes = if random.chance(1, 30) { 7 } else { nodes };
    candidate.set("nodes", &nodes.clamp(range.min, range.max));
    candidate.set("concurrency", &one_of(random, &[3, 5, 8, 12, 20, 40]));
    if random.chance(1, 2) {
        let keys = one_of(random, &[1, 1, 2, 8, 50, 500]);
        candidate.set_option("keys", &keys);
        // The usual distribution leaves all but a few keys idle.
        if keys > 8 {
            candidate.set_option("key-dist", &"uniform");
        }
    }
    let swarm =
        DrawnSettings::new(Seed(candidate.seed), &*usual.system, workload, &usual.plan.cluster);
    for (name, value) in swarm.options() {
        if usual.system.option(name).is_some() || usual.cluster.options.contains(&name) {
            candidate.set_option(name, &value);
        }
    }
    if usual.system.option("election-ms").is_some() && random.chance(2, 3) {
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

/// Draws the options that have words as values, and numbers their combination. Each such variant
/// gets about the same time, because one that shows more things need not have more bugs.
fn variant(search: &Search, random: &mut Random) -> (u32, Vec<(&'static str, &'static str)>) {
    let (mut number, mut words) = (0, Vec::new());
    for option in search.usual.system.registered().into_iter().flat_map(|system| system.options()) {
        let is_given = search.usual.plan.options.contains_key(option.name);
        if is_given || option.name == "tls" && search.is_simulated() {
            continue;
        }
        let speeds = option.words.iter().map(|word| search.memory.yields.speed(option.name, word));
        if let Some(at) = weighted(random, &speeds.collect::<Vec<_>>()) {
            number = number * option.words.len() + at;
            words.push((option.name, option.words[at]));
        }
    }
    (number as u32, words)
}
