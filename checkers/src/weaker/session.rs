//! The checker for the four session guarantees, with a finding for each.

use std::sync::LazyLock;

use tribunal_history::anomalies::VALUE_FROM_NOWHERE;
use tribunal_history::properties::SESSION_GUARANTEES;
use tribunal_history::{Finding, Record, Verdict};

use super::argument_builder::ArgumentBuilder;
use super::guarantees::{ALL_BITS, Demand, Demands, Ground, Guarantee};
use super::meter::Meter;
use super::phrase::{listed, plural};
use super::proof::{Contradiction, Proof};
use super::read_sources::ReadSources;
use super::relation::Relation;
use super::sequential::settle_doubt;
use super::trace::Trace;
use super::verdict;
use crate::checker::plain_finding;
use crate::linearizability::engine::Exhausted;
use crate::start::{Begins, Start};
use crate::{Budget, Checker};

/// Checker for the session guarantees: read your writes, monotonic reads, monotonic writes and
/// writes follow reads (Terry et al. 1994, in the form of Viotti and Vukolić 2016, §3.4). Each has
/// its own finding.
///
/// Each guarantee demands that some writes are ordered before others, and a set of guarantees is
/// contradictory if its demands form a cycle. A guarantee is *invalid* if it belongs to a minimal
/// contradictory set: one that contains no smaller contradictory set. If that set has other
/// members, the finding names them, because the history does not show which of them was broken. A
/// *valid* guarantee therefore holds together with any others that hold, and the history has all
/// four if and only if all four are valid.
///
/// The result is exact where each value read has one writer. O(n log n). See
/// `docs/checkers/weaker-models.md`.
#[derive(Clone, Copy, Debug, Default)]
pub struct SessionGuarantees;

impl Checker for SessionGuarantees {
    fn name(&self) -> &'static str {
        SESSION_GUARANTEES
    }

    fn anomalies(&self) -> Vec<&'static str> {
        static NAMES: LazyLock<Vec<String>> = LazyLock::new(|| {
            let sets = |one: Guarantee| {
                (1..=ALL_BITS)
                    .filter(move |set| set & one.bit() != 0)
                    .map(move |set| anomaly(one, set))
            };
            Guarantee::ALL.into_iter().flat_map(sets).collect::<Vec<_>>()
        });
        NAMES.iter().map(String::as_str).chain([VALUE_FROM_NOWHERE]).collect()
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        self.check_from(record, &Start::NOTHING, budget)
    }
}

impl Begins for SessionGuarantees {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        let calls = record.history.calls();
        let full_trace = match Trace::of_record(&calls, &record.history, start) {
            Ok(full_trace) => full_trace,
            Err(malformed) => {
                let finding = |one: Guarantee| verdict::malformed(one.slug(), &malformed, &calls);
                return Guarantee::ALL.into_iter().map(finding).collect::<Vec<_>>();
            }
        };
        let read_sources = ReadSources::of(&full_trace);
        let mut meter = Meter::new(budget, &full_trace);
        let guarantees = guarantees(&read_sources, &mut meter);
        let mut findings: Vec<Finding> = Guarantee::ALL
            .into_iter()
            .map(|guarantee| finding(guarantee, &guarantees, &read_sources, &meter))
            .collect();
        if let [first, others @ ..] = &mut findings[..] {
            let claim = Guarantee::ReadYourWrites.name();
            settle_doubt(first, claim, (&full_trace, &read_sources), &mut meter);
            for (guarantee, other) in Guarantee::ALL.into_iter().skip(1).zip(others) {
                if first.verdict == Verdict::Valid && other.verdict == Verdict::Unknown {
                    let summary = first.summary.replacen(claim, guarantee.name(), 1);
                    *other =
                        Finding { checker: guarantee.slug().to_owned(), summary, ..first.clone() };
                }
            }
        }
        findings
    }
}

/// Result of the check of all four guarantees.
pub(crate) enum Guarantees {
    /// All four guarantees hold.
    Hold,
    /// This read returned a value that no operation wrote, so no guarantee holds.
    Nowhere(u32),
    /// Minimal contradictory sets of guarantees, each with a cycle of its demands.
    Contradictory(Demands, Vec<(u8, Vec<Demand>)>),
    /// The budget ended before the check did.
    Exhausted(Exhausted),
}

/// Finds the minimal contradictory sets of guarantees.
pub(crate) fn guarantees(read_sources: &ReadSources<'_>, meter: &mut Meter<'_>) -> Guarantees {
    if let Some(reader) = read_sources.nowhere {
        return Guarantees::Nowhere(reader);
    }
    let demands = Demands::of(read_sources);
    match contradictory(&demands, read_sources, meter) {
        Ok(sets) if sets.is_empty() => Guarantees::Hold,
        Ok(sets) => Guarantees::Contradictory(demands, sets),
        Err(what) => Guarantees::Exhausted(what),
    }
}

fn contradictory(
    demands: &Demands,
    read_sources: &ReadSources<'_>,
    meter: &mut Meter<'_>,
) -> Result<Vec<(u8, Vec<Demand>)>, Exhausted> {
    meter.record_bytes(demands.bytes())?;
    meter.spend(read_sources.trace.len() as u64)?;
    let mut sets: Vec<(u8, Vec<Demand>)> = Vec::new();
    if cycle(demands, ALL_BITS).is_none() {
        return Ok(sets);
    }
    let mut subsets: Vec<u8> = (1..=ALL_BITS).collect();
    subsets.sort_by_key(|subset| (subset.count_ones(), *subset));
    for subset in subsets {
        if sets.iter().any(|(smaller, _)| smaller & !subset == 0) {
            continue;
        }
        meter.spend(read_sources.trace.len() as u64)?;
        if let Some(cycle) = cycle(demands, subset) {
            sets.push((subset, cycle));
        }
    }
    Ok(sets)
}

/// Cycle of the demands that these guarantees make; `None` if they do not contradict each other.
/// O(demands) without a cycle; with one, the function tries several cycles to find a short one.
fn cycle(demands: &Demands, guarantees: u8) -> Option<Vec<Demand>> {
    let points = demands.points as usize;
    let all: Vec<Demand> =
        demands.all.iter().filter(|demand| demand.guarantees & !guarantees == 0).copied().collect();
    let mut starts = vec![0_u32; points + 1];
    let mut waiting = vec![0_u32; points];
    for demand in &all {
        starts[demand.from as usize + 1] += 1;
        waiting[demand.to as usize] += 1;
    }
    for point in 0..points {
        starts[point + 1] += starts[point];
    }
    let mut next = starts.clone();
    let mut sorted = vec![0_u32; all.len()];
    for (number, demand) in all.iter().enumerate() {
        let place = &mut next[demand.from as usize];
        sorted[*place as usize] = number as u32;
        *place += 1;
    }
    let of = |point: u32| {
        let (start, end) = (starts[point as usize], starts[point as usize + 1]);
        sorted[start as usize..end as usize].iter().map(|number| all[*number as usize])
    };
    let mut ready: Vec<u32> =
        (0..demands.points).filter(|point| waiting[*point as usize] == 0).collect();
    let mut done = 0;
    while let Some(point) = ready.pop() {
        done += 1;
        for demand in of(point) {
            waiting[demand.to as usize] -= 1;
            if waiting[demand.to as usize] == 0 {
                ready.push(demand.to);
            }
        }
    }
    if done == points {
        return None;
    }
    short_cycle(&all, &waiting, of)
}

/// Maximum number of demands of a cycle for which a shorter cycle is searched.
const SHORTER_CYCLE_SEARCHES_MAX: usize = 64;

/// Short cycle of the demands between the points that still wait: those with a count in `waiting`.
fn short_cycle<I: Iterator<Item = Demand>>(
    all: &[Demand],
    waiting: &[u32],
    of: impl Fn(u32) -> I,
) -> Option<Vec<Demand>> {
    let left = |point: u32| waiting[point as usize] > 0;
    let mut by: Vec<Option<Demand>> = vec![None; waiting.len()];
    for demand in all.iter().filter(|demand| left(demand.from)) {
        by[demand.to as usize].get_or_insert(*demand);
    }
    let mut point = waiting.iter().position(|count| *count > 0)? as u32;
    for _ in 0..waiting.len() {
        point = by[point as usize]?.from;
    }
    let mut around = Vec::new();
    let start = point;
    loop {
        let demand = by[point as usize]?;
        around.push(demand);
        point = demand.from;
        if point == start {
            break;
        }
    }
    around.reverse();
    let mut best = around.clone();
    for first in around.iter().take(SHORTER_CYCLE_SEARCHES_MAX) {
        // Breadth-first search from the end of `first` back to its beginning.
        let mut came: Vec<Option<Demand>> = vec![None; waiting.len()];
        let mut todo = std::collections::VecDeque::from([first.to]);
        while let Some(point) = todo.pop_front() {
            if point == first.from {
                break;
            }
            for demand in of(point).filter(|demand| left(demand.to) && demand.to != first.to) {
                if came[demand.to as usize].is_none() {
                    came[demand.to as usize] = Some(demand);
                    todo.push_back(demand.to);
                }
            }
        }
        let mut path = vec![*first];
        let mut point = first.from;
        while point != first.to {
            let Some(demand) = came[point as usize] else { break };
            path.insert(1, demand);
            point = demand.from;
        }
        if point == first.to && path.len() < best.len() {
            best = path;
        }
    }
    Some(best)
}

fn finding(
    guarantee: Guarantee,
    guarantees: &Guarantees,
    read_sources: &ReadSources<'_>,
    meter: &Meter<'_>,
) -> Finding {
    let (slug, name) = (guarantee.slug(), guarantee.name());
    let mut finding = match guarantees {
        Guarantees::Hold => verdict::holds(slug, name, read_sources, meter),
        Guarantees::Exhausted(what) => verdict::exhausted(slug, *what, meter),
        Guarantees::Nowhere(reader) => {
            let relation = &Relation::causal(read_sources, |_| true);
            let contradiction = &Contradiction::Nowhere(*reader);
            let proven = Proof { read_sources, relation, contradiction }.describe();
            let mut finding = verdict::violated(slug, name, proven, meter);
            finding.summary = format!(
                "{name}: {} was read with a value that no operation wrote",
                finding.subject
            );
            finding
        }
        Guarantees::Contradictory(demands, sets) => {
            let bit = guarantee.bit();
            match sets.iter().find(|(set, _)| set & bit != 0) {
                // With an ambiguous source, smaller contradictory sets without this guarantee may
                // exist.
                Some((set, _)) if read_sources.doubt.is_some() && *set != bit => {
                    let mut finding = verdict::holds(slug, name, read_sources, meter);
                    let names = listed(&names(*set));
                    finding.details.push(format!("{names} cannot all hold"));
                    finding
                }
                Some((set, cycle)) => {
                    let mut finding =
                        violated(guarantee, (*set, cycle), demands, (read_sources, meter));
                    let others = sets.iter().filter(|(other, _)| other & bit != 0 && other != set);
                    for (other, _) in others {
                        let names = listed(&names(*other));
                        finding.details.push(format!("{names} cannot all hold either"));
                    }
                    finding
                }
                None => verdict::holds(slug, name, read_sources, meter),
            }
        }
    };
    let how = "decided by the order of writes that the guarantees demand (Viotti and Vukolić 2016)";
    finding.details.push(how.to_owned());
    finding
}

fn names(set: u8) -> Vec<String> {
    let members = Guarantee::ALL.into_iter().filter(|one| set & one.bit() != 0);
    members.map(|one| one.name().to_owned()).collect()
}

/// Anomaly of a guarantee that belongs to the contradictory `set`.
fn anomaly(guarantee: Guarantee, set: u8) -> String {
    let (name, others) = (guarantee.name(), names(set & !guarantee.bit()));
    match guarantee {
        _ if !others.is_empty() => format!("{name} or {} violated", others.join(" or ")),
        Guarantee::ReadYourWrites => "read your own writes violated".to_owned(),
        _ => format!("{name} violated"),
    }
}

fn violated(
    guarantee: Guarantee,
    (set, cycle): (u8, &[Demand]),
    demands: &Demands,
    (read_sources, meter): (&ReadSources<'_>, &Meter<'_>),
) -> Finding {
    let name = guarantee.name();
    let alone = set == guarantee.bit();
    let others: Vec<String> = names(set & !guarantee.bit());
    let mut argument = ArgumentBuilder::of(&read_sources.trace);
    let explainer = CycleExplainer { read_sources, demands, last: None };
    let (last, around) = explainer.add_steps(cycle, &mut argument);
    argument.blame(read_sources.trace.accesses[last].call as usize);
    let at = read_sources.trace.call(last).completed_at;
    let line = if around.iter().any(Option::is_none) {
        "so a write would have to come before the state before any write: a contradiction"
            .to_owned()
    } else {
        let count = plural(around.len() as u64, "write");
        format!(
            "so {count} would each have to be older than the next, in a circle: a contradiction"
        )
    };
    let calls: Vec<usize> = around
        .iter()
        .flatten()
        .map(|write| read_sources.trace.accesses[*write].call as usize)
        .collect();
    let witness =
        argument.witness((&line, &calls), &read_sources.trace.initial(), read_sources.trace.len());
    let summary = if alone {
        format!("{name} is violated by process {}", read_sources.trace.call(last).process)
    } else {
        format!("{name} cannot hold together with {}", listed(&others))
    };
    let mut finding = plain_finding(guarantee.slug(), Verdict::Invalid, summary, meter.cost());
    finding.anomaly = anomaly(guarantee, set);
    finding.subject = read_sources.trace.key_name(read_sources.trace.accesses[last].key);
    finding.at = at;
    finding.witness = Some(witness);
    if !alone {
        finding.details.push(
            "each guarantee alone can hold; the history does not show which one was broken"
                .to_owned(),
        );
    }
    finding
}

/// Explanation of a cycle of demands.
struct CycleExplainer<'a> {
    read_sources: &'a ReadSources<'a>,
    demands: &'a Demands,
    /// Access with the latest invocation among those mentioned.
    last: Option<usize>,
}

impl CycleExplainer<'_> {
    /// Adds the steps of the cycle to the argument. Returns the latest access mentioned, and the
    /// writes of the cycle, with `None` for the initial state.
    fn add_steps(
        mut self,
        cycle: &[Demand],
        argument: &mut ArgumentBuilder<'_>,
    ) -> (usize, Vec<Option<usize>>) {
        let is_knot = |point: u32| point > self.demands.initial;
        let Some(start) = cycle.iter().position(|demand| !is_knot(demand.from)) else {
            return (0, Vec::new());
        };
        let mut around = Vec::new();
        let mut open: Option<Demand> = None;
        for step in 0..cycle.len() {
            let demand = cycle[(start + step) % cycle.len()];
            // At most one step of a path through knots has a ground of its own, which becomes the
            // ground of the whole path.
            let grounds = match (open, demand.ground) {
                (Some(first), Ground::Knot) => first.ground,
                (_, ground) => ground,
            };
            let from = open.map_or(demand.from, |first| first.from);
            let whole = Demand { from, ground: grounds, ..demand };
            if is_knot(demand.to) {
                open = Some(whole);
                continue;
            }
            open = None;
            let initial = from == self.demands.initial;
            around.push((!initial).then_some(from as usize));
            self.add_step(whole, argument);
        }
        (self.last.unwrap_or_default(), around)
    }

    fn add_step(&mut self, demand: Demand, argument: &mut ArgumentBuilder<'_>) {
        let trace = &self.read_sources.trace;
        let call = |access: u32| trace.accesses[access as usize].call as usize;
        let newest = match demand.ground {
            Ground::Initial | Ground::Knot => return,
            Ground::WroteThenRead(read) | Ground::ReadThenRead(_, read) => read,
            Ground::WroteThenWrote | Ground::ReadThenWrote(_) | Ground::WroteReadWrote(_) => {
                demand.to
            }
        };
        let invoked = |access: usize| trace.call(access).invoked;
        if self.last.is_none_or(|last| invoked(newest as usize) >= invoked(last)) {
            self.last = Some(newest as usize);
        }
        let process = trace.call(newest as usize).process;
        let from = call(demand.from);
        let newer = (demand.to < self.demands.initial).then(|| call(demand.to));
        match (demand.ground, newer) {
            (Ground::WroteThenRead(read), Some(to)) => argument.add_line(
                &format!(
                    "process {process} wrote @, then in @ saw what @ wrote, so @ is older than @;"
                ),
                &[from, call(read), to, from, to],
            ),
            (Ground::WroteThenRead(read), None) => argument.add_line(
                &format!("process {process} wrote @, then in @ saw the key as before any write;"),
                &[from, call(read)],
            ),
            (Ground::ReadThenRead(one, other), Some(to)) => argument.add_line(
                &format!(
                    "process {process} saw in @ what @ wrote, then in @ what @ wrote, so @ is \
                     older than @;"
                ),
                &[call(one), from, call(other), to, from, to],
            ),
            (Ground::ReadThenRead(one, other), None) => argument.add_line(
                &format!(
                    "process {process} saw in @ what @ wrote, then in @ the key as before any \
                     write;"
                ),
                &[call(one), from, call(other)],
            ),
            (Ground::WroteThenWrote, Some(to)) => argument.add_line(
                &format!("process {process} wrote @ before @, so @ is older than @;"),
                &[from, to, from, to],
            ),
            (Ground::ReadThenWrote(read), Some(to)) => argument.add_line(
                &format!(
                    "process {process} saw in @ what @ wrote, then wrote @, so @ is older than @;"
                ),
                &[call(read), from, to, from, to],
            ),
            (Ground::WroteReadWrote(read), Some(to)) => argument.add_line(
                &format!(
                    "process {process} wrote @, then read @, then wrote @, so @ is older than @;"
                ),
                &[from, call(read), to, from, to],
            ),
            _ => {}
        }
    }
}
