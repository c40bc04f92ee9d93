//! Finding and counterexample of a late write.

use std::collections::BTreeMap;

use tribunal_history::anomalies::LATE_WRITE;
use tribunal_history::properties::STRICTLY_LINEARIZABLE;
use tribunal_history::{
    Call, Cost, Finding, History, Value, Verdict, Witness, WitnessOperation, WitnessRole,
};

use super::search::{Fate, Fates, Key};
use crate::checker::plain_finding;
use crate::count::plural;
use crate::linearizability::witness::shown_call::{entry, introduction};
use crate::models::text::{show, title};

/// Largest numbers of cases, and of their operations, that a counterexample shows.
const CASES_MAX: usize = 6;
const OPERATIONS_MAX: usize = 40;

/// Fates that are impossible. Operations are the positions of their invocations.
struct Case {
    fates: Vec<(u32, Fate)>,
    /// Other operations of its counterexample.
    others: Vec<u32>,
    anomaly: String,
}

pub(super) fn violation(
    history: &History,
    name: &Value,
    key: &Key<'_>,
    impossible: &[Fates],
    cost: Cost,
) -> Finding {
    let calls: BTreeMap<u32, Call> = history.calls().iter().map(|it| (it.invoked, *it)).collect();
    let (mut labels, mut cases) = (BTreeMap::new(), Vec::new());
    for fates in impossible.iter().take(CASES_MAX) {
        let mut more = labels.clone();
        let case = explain(key, fates, &mut more);
        for (change, _) in &case.fates {
            more.insert(*change, label(&calls[change], history));
        }
        if more.len() <= OPERATIONS_MAX || cases.is_empty() {
            labels = more;
            cases.push(case);
        }
    }
    let changes: Vec<u32> = cases.iter().flat_map(|it| &it.fates).map(|it| it.0).collect();
    let subject = if name.is_nil() { String::new() } else { format!("key {name}") };
    let summary = match impossible {
        [_, _] => format!("{} took effect after its server had given it up", labels[&changes[0]]),
        _ => "a change took effect after its server had given it up".to_owned(),
    };
    let summary = format!("{LATE_WRITE}: {summary}");
    let mut witness = witness(history, &calls, &labels, &changes);
    witness.words.extend(argument(&labels, &cases, impossible.len() - cases.len()));
    witness.shrunk_from = key.positions.len() as u64 / 2;
    let ends = labels.keys().filter_map(|invoked| calls[invoked].completed_at);
    Finding {
        anomaly: LATE_WRITE.into(),
        subject,
        at: ends.max(),
        witness: Some(witness),
        ..plain_finding(STRICTLY_LINEARIZABLE, Verdict::Invalid, summary, cost)
    }
}

/// Adds the labels of the case's other operations.
fn explain(key: &Key<'_>, fates: &Fates, labels: &mut BTreeMap<u32, String>) -> Case {
    let found = key.explain(fates);
    let anomaly = found.as_ref().map(|it| it.anomaly.clone()).unwrap_or_default();
    let fate = |(change, fate): (&usize, &Fate)| (key.positions[key.given_up[*change].0], *fate);
    let mut case = Case { fates: fates.iter().map(fate).collect(), others: Vec::new(), anomaly };
    let operations = found.and_then(|it| it.witness).map(|it| it.operations).unwrap_or_default();
    for operation in operations.into_iter().take(OPERATIONS_MAX - case.fates.len()) {
        let invoked = key.positions[operation.index as usize];
        if case.fates.iter().all(|(change, _)| *change != invoked) {
            case.others.push(invoked);
            labels.entry(invoked).or_insert(operation.label);
        }
    }
    case
}

fn label(call: &Call, history: &History) -> String {
    format!("{} {}", title(call, history.values()), show(call.argument, history.values()))
}

/// Counterexample whose words introduce the operations.
fn witness(
    history: &History,
    calls: &BTreeMap<u32, Call>,
    labels: &BTreeMap<u32, String>,
    changes: &[u32],
) -> Witness {
    let (mut words, mut operations) = (vec!["Let:".to_owned()], Vec::<WitnessOperation>::new());
    let mut ends = Vec::new();
    for (place, (invoked, label)) in labels.iter().enumerate() {
        let (call, name) = (&calls[invoked], Witness::name(place));
        words.push(introduction(&name, label, "", call, history.clock()));
        let is_change = changes.contains(invoked);
        let role = if is_change { WitnessRole::Refused } else { WitnessRole::Waiting };
        operations.push(entry(call, label.clone(), role));
        if let Some(end) = call.completed_at.filter(|_| is_change) {
            ends.push(format!("  the server gave {name} up at {};", history.clock().instant(end)));
        }
    }
    words.push("Then:".to_owned());
    words.extend(ends);
    let culprit = operations.iter().position(|it| it.role == WitnessRole::Refused).unwrap_or(0);
    Witness {
        core: operations.len() as u64,
        operations,
        clock: history.clock(),
        order: Vec::new(),
        refused: vec![(culprit as u16, "it took effect after its end".to_owned())],
        initial: String::new(),
        shrunk_from: 0,
        words,
    }
}

/// One line for each case; `further` cases are left out.
fn argument(labels: &BTreeMap<u32, String>, cases: &[Case], further: usize) -> Vec<String> {
    let name = |invoked: &u32| Witness::name(labels.range(..*invoked).count());
    let line = |case: &Case| {
        let fate = |(change, fate): &(u32, Fate)| match fate {
            Fate::InTime => format!("{} had taken effect by then", name(change)),
            Fate::Never => format!("{} never took effect", name(change)),
        };
        let fates: Vec<String> = case.fates.iter().map(fate).collect();
        let others: Vec<String> = case.others.iter().map(name).collect();
        let others = if others.is_empty() { "the others".to_owned() } else { others.join(", ") };
        format!("if {}, no order explains {others} ({})", fates.join(" and "), case.anomaly)
    };
    let rest = (further > 0)
        .then(|| format!("nor does any in {}", plural(further as u64, "further case")));
    let lines: Vec<String> = cases.iter().map(line).chain(rest).collect();
    let end = |number| if number == lines.len() { ": a contradiction" } else { ";" };
    (1..).zip(&lines).map(|(number, line)| format!("  {line}{}", end(number))).collect()
}
