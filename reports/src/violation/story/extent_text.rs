//! The sentence about the extent of a violation.

use std::collections::BTreeSet;

use tribunal_history::extent::{Course, Extent, Symptom};
use tribunal_history::{Function, NodeId, Record, ValueId, Witness};

use crate::text::{bounded_list, counted, node_list, seconds, thousands};

pub(super) fn sentence(
    extent: &Extent,
    witness: Option<&Witness>,
    precedes_faults: bool,
) -> Option<String> {
    let (from, until) = (seconds(extent.from?), seconds(extent.until?));
    let mut when =
        if from == until { format!("at {from}") } else { format!("from {from} to {until}") };
    if precedes_faults {
        when += ", beginning before any fault";
    }
    let keys = extent.cases.iter().map(|call| call.key).collect::<BTreeSet<_>>().len() as u64;
    let keys = if keys > 1 { format!(" on {} keys", thousands(keys)) } else { String::new() };
    let count = |(one, many)| counted(extent.cases.len() as u64, one, many) + &keys;
    let what = match extent.symptom {
        Symptom::NotCounted if extent.course == Course::Lasting => {
            return Some("it lasted until the run ended; further cases were not counted".into());
        }
        Symptom::NotCounted => {
            return Some("further cases were not counted, so the extent is not known".into());
        }
        Symptom::Stale(age) => {
            let only_reads = extent.cases.iter().all(|call| call.function.is_read());
            let noun = match only_reads {
                true => ("stale read", "stale reads"),
                false => ("stale answer", "stale answers"),
            };
            let is_empty = extent.cases.iter().all(|call| call.result() == Some(ValueId::NIL));
            let empty = if is_empty { " and with no value at all" } else { "" };
            format!("served {} {when}, outdated by up to {age}{empty}", count(noun))
        }
        // No poll crosses the offsets beyond the end of a log that was cut short.
        Symptom::Lost if extent.cases.iter().any(|call| call.function == Function::Send) => {
            format!(
                "acknowledged at least {} that went missing, the counted ones {when}",
                count(puts(extent))
            )
        }
        Symptom::Lost => format!("acknowledged {} {when} that went missing", count(puts(extent))),
        Symptom::Duplicated => {
            format!("received {} {when} that later showed up more than once", count(puts(extent)))
        }
        Symptom::ReusedId => {
            format!("gave {} {when} that another request got too", count(("id", "ids")))
        }
        Symptom::OldToken => {
            format!("made {} {when} whose token did not grow", count(("grant", "grants")))
        }
        Symptom::WrongTotal => {
            format!(
                "served {} {when} with another total than the first read (no other kind of \
                 wrong read is counted)",
                count(("read", "reads"))
            )
        }
        Symptom::Exits(1) => format!("exited unasked once, {when}"),
        Symptom::Exits(times) => format!("exited unasked {} times {when}", thousands(times)),
        Symptom::Unserved => {
            format!("got {} {when} without a single success", count(("operation", "operations")))
        }
    };
    // A read can be stale against another read, which the count does not see.
    let is_uncounted = matches!(extent.symptom, Symptom::Stale(_))
        && witness.is_some_and(|it| extent.case_in(it).is_none());
    let scope = if is_uncounted { "apart from the counterexample" } else { "in all" };
    Some(format!("{scope}, {} {what}{}", nodes(extent), course(extent)))
}

/// The number of cases and their course; `None` if none were counted, or only one crash.
pub(super) fn brief(
    extent: &Extent,
    witness: Option<&Witness>,
    precedes_faults: bool,
) -> Option<String> {
    let count = extent.cases.len() as u64;
    let what = match extent.symptom {
        Symptom::NotCounted | Symptom::Exits(1) => return None,
        Symptom::Stale(_) => {
            let is_counted = witness.is_none_or(|it| extent.case_in(it).is_some());
            let only_reads = extent.cases.iter().all(|call| call.function.is_read());
            let noun = if only_reads { "read" } else { "answer" };
            let noun = format!("{}stale {noun}", if is_counted { "" } else { "more " });
            counted(count, &noun, &format!("{noun}s"))
        }
        Symptom::Lost => {
            let (one, many) = puts(extent);
            let is_log = extent.cases.iter().any(|call| call.function == Function::Send);
            let least = if is_log { "at least " } else { "" };
            format!("{least}{} missing", counted(count, one, many))
        }
        _ => return sentence(extent, witness, precedes_faults),
    };
    let early = if precedes_faults { ", the first before any fault" } else { "" };
    let course = if extent.course == Course::NotKnown { "" } else { course(extent) };
    Some(format!("{what}{early}{course}"))
}

/// The sentence about fatal log lines, which have no time in the record.
pub(super) fn fatal_lines(record: &Record) -> Option<String> {
    let nodes: BTreeSet<NodeId> = record.log_matches.iter().map(|it| it.node).collect();
    let lines = counted(record.log_matches.len() as u64, "fatal line", "fatal lines");
    (!nodes.is_empty()).then(|| {
        let nodes = node_list(&Vec::from_iter(nodes));
        format!("{nodes} logged at least {lines}; `tribunal logs` shows the logs among the faults")
    })
}

/// Text such as `n2 (30) and n1 (1)`, the node with most cases first.
fn nodes(extent: &Extent) -> String {
    let share = |node: &NodeId| {
        (extent.cases.iter().filter(|call| call.node == Some(*node)).count() as u64, *node)
    };
    match &extent.nodes[..] {
        [] => "the system".into(),
        nodes if nodes.len() == 1 || extent.cases.is_empty() => node_list(nodes),
        nodes => {
            let mut shares: Vec<_> = nodes.iter().map(share).collect();
            shares.sort_by_key(|(count, _)| std::cmp::Reverse(*count));
            bounded_list(
                shares.iter().map(|it| format!("{} ({})", it.1, thousands(it.0))).collect(),
            )
        }
    }
}

fn puts(extent: &Extent) -> (&'static str, &'static str) {
    match extent.cases.first().map(|call| call.function) {
        Some(Function::Add) => ("addition", "additions"),
        Some(Function::Append) => ("append", "appends"),
        Some(Function::Txn) => ("transaction with an append", "transactions with appends"),
        Some(Function::Send) => ("message", "messages"),
        _ => ("element", "elements"),
    }
}

fn course(extent: &Extent) -> &'static str {
    match (extent.symptom, extent.course) {
        (Symptom::Exits(_), Course::Passing) => ", and ran again afterwards",
        (Symptom::Exits(_), _) if extent.nodes.len() == 1 => ", and did not run again",
        (Symptom::Exits(_), _) => ", and not all ran again",
        (Symptom::Unserved, _) => "; that lasted until the run ended",
        (_, Course::Lasting) => "; the last reads still showed the damage",
        (Symptom::Stale(_), Course::Passing) => "; later reads were not stale",
        (_, Course::Passing) => "; later answers no longer showed it",
        (_, Course::NotKnown) => "; the record does not show whether it ended",
    }
}
