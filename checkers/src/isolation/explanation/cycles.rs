//! Arguments for cycles of dependencies.

use tribunal_history::{CycleEdge, Nanos};

use super::{Argument, Speaker};
use crate::count::plural;
use crate::isolation::level::Base;
use crate::isolation::proof::{Basis, Edge, Evidence, Reason, Verifier};
use crate::isolation::transactions::Origin;

/// Maximum number of edges that an argument lists, for the cycle and for its choices together.
const EDGES_MAX: usize = 24;

pub(super) fn argument(say: &Speaker<'_>, verifier: &Verifier<'_>) -> Argument {
    let (cycle, anomaly) =
        (verifier.proof.mildest_cycle(), verifier.proof.name(&say.analysis.all, verifier.level));
    let size = plural(cycle.len() as u64, "transaction");
    let headline = match known_name(say, cycle) {
        Some(name) => format!("{name} ({anomaly}), a cycle of {size}"),
        None => format!("{anomaly}, a cycle of {size}"),
    };
    let shown = &cycle[..cycle.len().min(EDGES_MAX)];
    // This cycle comes first, so that its transactions get names if not all can.
    let drawn: Vec<_> = shown.iter().map(|edge| drawn(say, edge).to_string()).collect();
    let last = &verifier.proof.cycle;
    let mut lines = choices(say, verifier, EDGES_MAX.saturating_sub(last.len()));
    lines.extend(last.iter().take(EDGES_MAX).map(|edge| sentence(say, verifier, edge)));
    if let Some(rest) = last.get(EDGES_MAX..).filter(|rest| !rest.is_empty()) {
        let (from, to) = (say.txn(rest[0].from), say.txn(last[0].from));
        lines.push(format!("{from} < {to}, through {} more dependencies", rest.len()));
    }
    let steps = cycle.iter().filter_map(|edge| edge.reason.steps()).map(|(step, _)| step);
    let all = &say.analysis.all;
    let ended = |txn: &u32| all.call(*txn).completed_at;
    let culprit = shown.iter().map(|edge| edge.from).max_by_key(ended).unwrap_or_default();
    Argument {
        headline,
        cycle: if cycle.len() <= CycleEdge::DRAWN_MAX { drawn } else { Vec::new() },
        lines,
        culprit: (culprit, "it closes the cycle".to_owned()),
        steps: steps.collect(),
    }
}

/// Time at which the last transaction of a proof ended, also if the argument has no room for it.
/// A claim allows an anomaly only after its faults.
pub(super) fn last_end(verifier: &Verifier<'_>) -> Option<Nanos> {
    let cases = verifier.proof.choices.iter().filter_map(|choice| choice.refutes.as_ref());
    let edges = cases.flat_map(|(_, cycle)| cycle).chain(&verifier.proof.cycle);
    let end = |edge| {
        // The sentence also mentions the reader that shows an order of writes.
        let say = Speaker::new(verifier.analysis);
        sentence(&say, verifier, edge);
        say.last_end()
    };
    edges.filter_map(end).max()
}

/// Name under which the literature knows the shape of a cycle.
fn known_name(say: &Speaker<'_>, cycle: &[Edge]) -> Option<&'static str> {
    let all = &say.analysis.all;
    let kinds: Vec<&str> = cycle.iter().take(5).map(|edge| edge.reason.kind()).collect();
    let key = |edge: &Edge| edge.reason.steps().map(|(step, _)| all.step(step).key);
    let has_two_keys = cycle.iter().any(|edge| key(edge) != key(&cycle[0]));
    match kinds[..] {
        ["rw", "rw"] if has_two_keys => Some("write skew"),
        ["wr", "rw"] | ["rw", "wr"] if has_two_keys => Some("read skew"),
        ["wr", "rw", "wr", "rw"] | ["rw", "wr", "rw", "wr"] if has_two_keys => Some("long fork"),
        ["realtime" | "process", "rw"] | ["rw", "realtime" | "process"] => Some("stale read"),
        _ => None,
    }
}

fn drawn(say: &Speaker<'_>, edge: &Edge) -> CycleEdge {
    let kind = edge.reason.kind();
    let (label, from_step, to_step) = match edge.reason.steps() {
        Some((from, to)) => (format!("{kind} {}", say.key(from)), say.step(from), say.step(to)),
        None => (kind.to_owned(), "ends".to_owned(), "begins".to_owned()),
    };
    CycleEdge { from: say.txn(edge.from), from_step, label, to: say.txn(edge.to), to_step }
}

/// Lines that derive the orders of writes on which the cycle depends, if they have at most `room`
/// edges.
fn choices(say: &Speaker<'_>, verifier: &Verifier<'_>, room: usize) -> Vec<String> {
    let choices = &verifier.proof.choices;
    let cycles = choices.iter().filter_map(|choice| Some(choice.refutes.as_ref()?.1.len()));
    if cycles.clone().sum::<usize>() > room {
        let cases = plural(cycles.count() as u64, "case");
        return vec![format!("numbered orders of writes follow from {cases}, each with a cycle")];
    }
    let mut lines = Vec::new();
    for (number, choice) in (1..).zip(choices) {
        let order =
            format!("{} comes before {}", say.write(choice.first), say.version(choice.second));
        let Some((opposite, cycle)) = &choice.refutes else {
            lines.push(format!("suppose ({number}): {order}"));
            continue;
        };
        lines.extend(cycle.iter().map(|edge| format!("  {}", sentence(say, verifier, edge))));
        lines.push(format!("this cycle refutes ({}), so ({number}): {order}", opposite + 1));
    }
    lines
}

/// Text such as `A < B, because B read A's append of 8 to key 3`.
fn sentence(say: &Speaker<'_>, verifier: &Verifier<'_>, edge: &Edge) -> String {
    let (from, to) = (say.txn(edge.from), say.txn(edge.to));
    let because = match edge.reason {
        Reason::Wr { write, read } if say.analysis.all.step(read).origin == Origin::Absence => {
            format!("{}, which in this case is due to {}", say.read(read), say.write(write))
        }
        Reason::Wr { write, .. } => format!("{to} read {}", say.write(write)),
        Reason::Ww { earlier, later, basis } => {
            let why = why(say, verifier, (earlier, later), basis);
            format!("{} follows {}{why}", say.write(later), say.version(earlier))
        }
        Reason::Rw { read, later, basis } => {
            let earlier = say.analysis.reads.source[read as usize];
            let why = match (basis, verifier.evidence(earlier, later)) {
                // The list itself lacks the element.
                (Basis::Known, Some(Evidence::List(_))) => String::new(),
                _ => why(say, verifier, (earlier, later), basis),
            };
            format!("{}, before {}{why}", say.read(read), say.version(later))
        }
        Reason::Process => format!("one process ran {from} before {to}"),
        Reason::Realtime => format!("{from} ended before {to} began"),
    };
    format!("{from} < {to}, because {because}")
}

/// End of a sentence that says how the order of two versions is known.
fn why(say: &Speaker<'_>, verifier: &Verifier<'_>, versions: (u32, u32), basis: Basis) -> String {
    let all = &say.analysis.all;
    let as_listed = |read: u32| {
        let (list, element) = (all.list(read), all.step(versions.0).value);
        let length = list.iter().position(|it| *it == element).map_or(list.len(), |at| at + 1);
        let read = say.first_read_like(read, length, verifier.level.base == Base::ReadUncommitted);
        format!(", as the list that {} read shows", say.who(read))
    };
    match basis {
        Basis::List(read) => as_listed(read),
        Basis::Choice(number) => format!(", by ({})", number + 1),
        Basis::Fact(number) => format!(": {}", say.fact(&say.analysis.facts[number as usize])),
        Basis::Known => match verifier.evidence(versions.0, versions.1) {
            Some(Evidence::List(read)) => as_listed(read),
            Some(Evidence::Update(read)) => {
                format!(", since {} had read the earlier value", say.who(read))
            }
            Some(Evidence::FirstChain) => {
                ", since only updates lead from the initial value to the earlier one".to_owned()
            }
            Some(Evidence::Initial) | None => String::new(),
        },
    }
}
