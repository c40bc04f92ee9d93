//! Facts about the damage at the end of a run that the counterexample does not show.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::extent::{Course, Extent, Symptom};
use tribunal_history::{Call, Function, History, NodeId, Witness};

use crate::text::{node_list, seconds};
use crate::timeline::data::value_text;

/// End of the sentence about the extent. O(n log n) in the operations.
pub(super) fn clause(extent: &Extent, witness: &Witness, history: &History) -> Option<String> {
    let last = extent.cases.last().filter(|_| extent.course == Course::Lasting)?;
    let shown = extent.case_in(witness).map(|it| it.1);
    let text = |value| value_text(history.values(), value);
    let tell = |call: &Call, verb: &str, value: String| {
        let key = if call.key.is_nil() { String::new() } else { format!(" {}", text(call.key)) };
        let (node, at) = (call.node?, seconds(call.completed_at?));
        Some(format!("{node} {verb} “{}{key} {value}” at {at}", call.function))
    };
    let loss =
        |put: &Call| Some(tell(put, "acknowledged", text(put.argument))? + ", which is missing");
    let case = match extent.symptom {
        Symptom::Lost if shown.is_none() => loss(last)?,
        Symptom::Stale(_) | Symptom::WrongTotal => {
            let mut calls = history.calls();
            calls.retain(|it| it.result().is_some());
            for call in &mut calls {
                call.node = history.answered_by(call.completed).or(call.node);
            }
            let is_shown = |call: &&Call| {
                witness
                    .operations
                    .iter()
                    .any(|it| (it.process, it.invoked) == (call.process, call.invoked_at))
            };
            match &lacked_adds(last, &calls, history)[..] {
                [] if last.function.is_read()
                    && shown.is_none_or(|it| has_ended(it, extent, &calls)) =>
                {
                    tell(last, "answered", format!("→ {}", text(last.result()?)))?
                }
                adds if adds.iter().any(is_shown) => return None,
                adds => loss(adds.first()?)?,
            }
        }
        _ => return None,
    };
    Some(format!(", in another case than the counterexample: {case}"))
}

/// Clause about the nodes that kept missing elements, because the final reads may all ask one node.
pub(super) fn keepers(extent: &Extent, history: &History) -> Option<String> {
    let first = extent.cases.first().filter(|_| extent.symptom == Symptom::Lost)?;
    let shows_loss = |read: &Call| {
        let elements = read.result().and_then(|it| history.values().list(it));
        read.key == first.key
            && read.invoked > first.completed
            && elements.is_some_and(|it| !it.contains(&first.argument))
    };
    let lost: BTreeSet<_> = extent.cases.iter().map(|it| (it.key, it.argument)).collect();
    let reads = history.calls().into_iter().filter(|it| it.function.is_read());
    let last = reads.skip_while(|it| !shows_loss(it)).filter_map(|it| {
        let elements = history.values().list(it.result()?)?;
        Some(((history.answered_by(it.completed).or(it.node)?, it.key), elements))
    });
    let mut last: BTreeMap<_, _> = last.collect();
    last.retain(|(_, key), elements| elements.iter().any(|it| lost.contains(&(*key, *it))));
    let mut nodes: Vec<NodeId> = last.keys().map(|it| it.0).collect();
    nodes.dedup();
    (!nodes.is_empty())
        .then(|| format!(", but {} still had some of them when last asked", node_list(&nodes)))
}

/// Additions that were acknowledged before a read of a set, and that it lacks.
fn lacked_adds<'a>(read: &Call, calls: &'a [Call], history: &History) -> Vec<&'a Call> {
    let Some(elements) = read.result().and_then(|it| history.values().list(it)) else {
        return Vec::new();
    };
    let removals = history.events().iter().filter(|it| it.function == Function::Remove);
    let mut explained: Vec<_> =
        removals.map(|it| it.value).chain(elements.iter().copied()).collect();
    explained.sort_unstable();
    let adds = calls.iter().filter(|it| it.function == Function::Add && it.key == read.key);
    adds.filter(|it| it.completed < read.invoked && explained.binary_search(&it.argument).is_err())
        .collect()
}

/// Whether the node of a case later read its key without the symptom.
fn has_ended(case: &Call, extent: &Extent, calls: &[Call]) -> bool {
    calls.iter().any(|it| {
        it.function.is_read()
            && (it.node, it.key) == (case.node, case.key)
            && it.invoked > case.completed
            && extent.cases.binary_search_by_key(&it.invoked, |wrong| wrong.invoked).is_err()
    })
}
