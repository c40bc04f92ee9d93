//! The checker `catalog`: all clients see one sequence of changes, in real time.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::anomalies::STALE_READ;
use tribunal_history::properties::CATALOG;
use tribunal_history::{Finding, Record};

use super::answers::{Answer, Change, answers};
use crate::accounting::key_calls::KeyCalls;
use crate::accounting::key_result::{KeyResult, KeyViolation};
use crate::accounting::key_totals::{Account, check};
use crate::accounting::proof::Proof;
use crate::accounting::unknown_reason::UnknownReason;
use crate::{Budget, Checker};

/// Checks a catalog by the indices in its answers, which order them without a search.
///
/// No answer has a lower index than one that ended before it began. A watch returns every event
/// after its index, and all answers agree on each event. A deregistered instance has no further
/// event, and is in no later list. Each list follows from an earlier one by the events between
/// them, as far as watches have shown these. O(n log n) for n events and listed instances in all
/// answers.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CatalogOrder;

/// Events by index, each with the position of a call that showed it.
type Events = BTreeMap<i64, (Change, i64, usize)>;

impl Checker for CatalogOrder {
    fn name(&self) -> &'static str {
        CatalogOrder::NAME
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![STALE_READ, "lost event", "two values", "instance came back", "wrong list"]
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        check(self, record, budget)
    }
}

impl Account for CatalogOrder {
    const NAME: &'static str = CATALOG;
    const OBJECT: &'static str = "the catalog";
    const PER_KEY: bool = false;

    fn claim(&self) -> &'static str {
        "all clients see one sequence of changes, and watches lose none"
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let (answers, mut events) = (answers(key_calls)?, Events::new());
        let checked = check_real_time(key_calls, &answers)
            .and_then(|()| collect_events(key_calls, &answers, &mut events))
            .and_then(|()| check_registrations(key_calls, &events))
            .and_then(|()| check_lists(key_calls, &answers, &events))
            .and_then(|()| check_removals(key_calls, &answers, &events));
        let lists = answers.iter().filter(|(_, it)| matches!(it, Answer::Listed { .. })).count();
        let figures = vec![("events", events.len() as u64), ("lists", lists as u64)];
        Ok(match checked {
            Err(violation) => KeyResult::invalid(*violation, figures),
            Ok(()) if lists == 0 => KeyResult::unknown("no read ended ok", figures),
            Ok(()) => KeyResult::valid(figures),
        })
    }
}

/// Violation by the call `culprit`. In `text`, `{other}` and `{culprit}` stand for their names.
fn violation(
    key_calls: KeyCalls<'_>,
    (culprit, other): (usize, usize),
    (anomaly, headline): (&'static str, String),
    text: &str,
) -> Box<KeyViolation> {
    let proof = Proof::new(key_calls, culprit, [other]);
    let text =
        text.replace("{other}", &proof.name(other)).replace("{culprit}", &proof.name(culprit));
    Box::new(proof.violation((anomaly, "the catalog".to_owned()), headline, vec![text]))
}

fn check_real_time(
    key_calls: KeyCalls<'_>,
    answers: &[(usize, Answer<'_>)],
) -> Result<(), Box<KeyViolation>> {
    // Index of each answer, and the highest index that may have been known before its call.
    let indexed = answers.iter().filter_map(|(position, answer)| match *answer {
        Answer::Registered { index, .. } => Some((*position, index, index.saturating_sub(1))),
        Answer::Deregistered { index, .. }
        | Answer::Listed { index, .. }
        | Answer::Watched { index, .. } => Some((*position, index, index)),
        Answer::Killed { .. } | Answer::Requested(_) => None,
    });
    let mut ended: Vec<_> = indexed.clone().collect();
    ended.sort_by_key(|(position, ..)| key_calls.calls[*position].completed);
    let (mut ended, mut highest) = (ended.into_iter().peekable(), None);
    for (position, index, allowed) in indexed {
        let began = key_calls.calls[position].invoked;
        while let Some((other, index, _)) =
            ended.next_if(|it| key_calls.calls[it.0].completed < began)
        {
            highest = highest.max(Some((index, other)));
        }
        if let Some((known, other)) = highest.filter(|(known, _)| *known > allowed) {
            let headline = format!("went back from index {known} to {index}");
            let text =
                "{other} ended before {culprit} began, but {culprit} does not know its changes";
            return Err(violation(key_calls, (position, other), (STALE_READ, headline), text));
        }
    }
    Ok(())
}

fn collect_events(
    key_calls: KeyCalls<'_>,
    answers: &[(usize, Answer<'_>)],
    all: &mut Events,
) -> Result<(), Box<KeyViolation>> {
    for &(position, ref answer) in answers {
        let shown = match *answer {
            Answer::Registered { index, instance } => &[(index, Change::Registered, instance)][..],
            Answer::Watched { after, index, ref events } => {
                let wanted = (after..index).map(|before| before + 1);
                if index < after || !events.iter().map(|event| event.0).eq(wanted) {
                    let headline =
                        format!("did not send a watch all events from {after} to {index}");
                    let text =
                        "{culprit} lacks an event between the index it asked for and its own";
                    return Err(violation(
                        key_calls,
                        (position, position),
                        ("lost event", headline),
                        text,
                    ));
                }
                events
            }
            _ => continue,
        };
        for &(index, change, instance) in shown {
            let known = *all.entry(index).or_insert((change, instance, position));
            if (known.0, known.1) != (change, instance) {
                let headline = format!("has two events with index {index}");
                let text = "{other} and {culprit} show different events at one index";
                return Err(violation(
                    key_calls,
                    (position, known.2),
                    ("two values", headline),
                    text,
                ));
            }
        }
    }
    Ok(())
}

fn check_registrations(key_calls: KeyCalls<'_>, events: &Events) -> Result<(), Box<KeyViolation>> {
    let mut removed = BTreeMap::new();
    for &(change, instance, position) in events.values() {
        if let Some(&other) = removed.get(&instance) {
            let headline = format!("has instance {instance} again after its deregistration");
            let text =
                "{other} shows the deregistration, and {culprit} a later event of the instance";
            return Err(violation(
                key_calls,
                (position, other),
                ("instance came back", headline),
                text,
            ));
        }
        if change == Change::Deregistered {
            removed.insert(instance, position);
        }
    }
    Ok(())
}

/// Checks that no list has an instance after a `remove` of it was acknowledged.
fn check_removals(
    key_calls: KeyCalls<'_>,
    answers: &[(usize, Answer<'_>)],
    events: &Events,
) -> Result<(), Box<KeyViolation>> {
    let registrations = events.iter().filter(|(_, event)| event.0 == Change::Registered);
    let registered: BTreeMap<i64, i64> = registrations.map(|(index, it)| (it.1, *index)).collect();
    let mut removed = BTreeMap::new();
    for (position, answer) in answers {
        // A removal that overtakes its registration has no effect.
        if let Answer::Deregistered { index, instance } = answer
            && registered.get(instance).is_some_and(|since| since <= index)
        {
            let first = removed.entry(*instance).or_insert((*index, *position));
            *first = (*index, *position).min(*first);
        }
    }
    for (position, answer) in answers {
        let Answer::Listed { index, instances } = answer else { continue };
        let removal = |id: &i64| Some((*id, removed.get(id).filter(|it| it.0 <= *index)?.1));
        if let Some((instance, other)) = instances.iter().find_map(removal) {
            let headline = format!("lists instance {instance} after its deregistration");
            let text =
                "{other} removed the instance, but {culprit} has it at the same or a later index";
            return Err(violation(key_calls, (*position, other), ("wrong list", headline), text));
        }
    }
    Ok(())
}

fn check_lists(
    key_calls: KeyCalls<'_>,
    answers: &[(usize, Answer<'_>)],
    events: &Events,
) -> Result<(), Box<KeyViolation>> {
    let mut lists = Vec::new();
    for (position, answer) in answers {
        if let Answer::Listed { index, instances } = answer {
            lists.push((*index, *position, instances));
        }
    }
    lists.sort_unstable();
    let mut last: (i64, Option<usize>, BTreeSet<i64>) = (0, None, BTreeSet::new());
    for (index, position, instances) in lists {
        let (from, other, mut expected) = last;
        let mut count = 0;
        for (_, &(change, instance, _)) in
            events.range(from.min(index)..=index).filter(|it| *it.0 > from)
        {
            count += 1;
            match change {
                Change::Registered | Change::Passing => expected.insert(instance),
                Change::Failing | Change::Deregistered => expected.remove(&instance),
            };
        }
        if index.checked_sub(from) == Some(count) && !expected.iter().eq(instances) {
            let headline = format!("has a list at index {index} that its events do not give");
            let text =
                format!("the events up to its index give {expected:?}, but {{culprit}} differs");
            let calls = (position, other.unwrap_or(position));
            return Err(violation(key_calls, calls, ("wrong list", headline), &text));
        }
        last = (index, Some(position), instances.iter().copied().collect());
    }
    Ok(())
}
