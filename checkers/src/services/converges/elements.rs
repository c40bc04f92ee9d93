//! Elements of a set with copies: which must be there in the end, and how fast they spread.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::anomalies::{LOST_ELEMENT, VALUE_FROM_NOWHERE};
use tribunal_history::{Call, Function, History, Nanos, ValueId};

use crate::accounting::key_calls::{KeyCalls, is_ok};
use crate::accounting::key_result::KeyViolation;
use crate::accounting::proof::Proof;
use crate::accounting::unknown_reason::UnknownReason;

/// Calls on one element that did not fail, as positions.
#[derive(Default)]
struct Element {
    adds: Vec<usize>,
    removals: Vec<usize>,
}

/// First element that the final `read` has wrongly, or lacks.
///
/// An acknowledged add must be there unless a removal may have seen it. An element that was added
/// once must be gone if its node had shown it to the client that then removed it.
pub(super) fn wrong_element(
    key_calls: KeyCalls<'_>,
    read: usize,
) -> Result<Option<KeyViolation>, UnknownReason> {
    let calls = key_calls.calls;
    let found: BTreeSet<ValueId> =
        key_calls.result_list(&calls[read], "a list")?.iter().copied().collect();
    let mut elements: BTreeMap<ValueId, Element> =
        found.iter().map(|it| (*it, Element::default())).collect();
    // Last read of each process, and the read that preceded each removal.
    let (mut last_reads, mut seen_by) = (BTreeMap::new(), BTreeMap::new());
    for (position, call) in calls.iter().enumerate() {
        match call.function {
            Function::Read => drop(last_reads.insert(call.process, position)),
            Function::Add => elements.entry(call.argument).or_default().adds.push(position),
            _ => {
                elements.entry(call.argument).or_default().removals.push(position);
                seen_by.extend(last_reads.get(&call.process).map(|read| (position, *read)));
            }
        }
    }
    let has_shown = |removal: usize, element: ValueId| {
        let read = seen_by.get(&removal).copied()?;
        let elements = key_calls.values().list(calls[read].result()?)?;
        (is_ok(&calls[removal]) && elements.contains(&element)).then_some([read, removal])
    };
    let wrong = |(&element, Element { adds, removals }): (&ValueId, &Element)| {
        let is_kept = |add: &&usize| {
            is_ok(&calls[**add])
                && removals.iter().all(|it| calls[*it].completed < calls[**add].invoked)
        };
        Some(match (found.contains(&element), &adds[..]) {
            (true, []) => (element, VALUE_FROM_NOWHERE, "has", "nobody added it", Vec::new()),
            (true, [_]) => {
                let calls = removals.iter().find_map(|removal| has_shown(*removal, element))?;
                (
                    element,
                    "lost removal",
                    "has",
                    "a client read it and then removed it",
                    calls.to_vec(),
                )
            }
            (true, _) => return None,
            (false, _) => {
                let add = *adds.iter().find(is_kept)?;
                (
                    element,
                    LOST_ELEMENT,
                    "lacks",
                    "its add was acknowledged, and no removal followed",
                    vec![add],
                )
            }
        })
    };
    Ok(elements.iter().find_map(wrong).map(|(element, anomaly, verb, reason, others)| {
        let (proof, element) = (
            Proof::new(key_calls, read, others).about(element),
            format!("element {}", key_calls.show(element)),
        );
        let argument = vec![format!(
            "{} is a final read and {verb} {element}, but {reason}",
            proof.name(read)
        )];
        let headline = format!("{verb} {element} on all nodes in the end, but {reason}");
        proof.violation((anomaly, element), headline, argument)
    }))
}

/// Text about the times from each add until every node had returned its element; `None` if no
/// element reached all nodes.
pub(super) fn spreading(history: &History, calls: &[Call]) -> Option<String> {
    // Elements of each node's last read, which spare the search for those that it had already.
    let mut last_reads: BTreeMap<_, &[ValueId]> = BTreeMap::new();
    // Time of each element's add, the nodes that have returned it, and the time of the last one.
    let mut elements: BTreeMap<ValueId, (Nanos, BTreeSet<_>, Nanos)> = BTreeMap::new();
    for call in calls {
        if call.function == Function::Add {
            elements.entry(call.argument).or_insert((
                call.invoked_at,
                BTreeSet::new(),
                Nanos::ZERO,
            ));
        }
        let Some(read) = call.result().and_then(|it| history.values().list(it)) else { continue };
        let before = last_reads.insert(call.node, read).unwrap_or_default();
        let known = before.iter().zip(read).take_while(|(old, new)| old == new).count();
        for element in &read[known..] {
            if let Some((_, nodes, last)) = elements.get_mut(element)
                && nodes.insert(call.node)
            {
                *last = call.completed_at.unwrap_or_default().max(*last);
            }
        }
    }
    let everywhere = elements.values().filter(|(_, nodes, _)| nodes.len() == last_reads.len());
    let mut times: Vec<Nanos> = everywhere.map(|(added, _, last)| last.since(*added)).collect();
    times.sort_unstable();
    let (median, longest) = (times.get(times.len() / 2)?, times.last()?);
    Some(format!(
        "every node had an element after {median} at the median, and after {longest} at most"
    ))
}
