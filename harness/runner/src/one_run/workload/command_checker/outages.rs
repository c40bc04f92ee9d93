//! Runs of commands that hang, or find the system unavailable, while nothing disturbs it.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use tribunal_checkers::own_finding;
use tribunal_history::anomalies::UNAVAILABLE;
use tribunal_history::{
    ErrorClass, EventKind, Finding, Nanos, NodeEvent, NodeState, Record, Value, Verdict,
};
use tribunal_reports::clean;

use super::{TEXT_CHARS_MAX, checker_of};

/// Time after a heal in which a system may still falter, as when its old leader comes back.
const SETTLING_TIME: Nanos = Nanos::from_secs(30);

/// The first such run of each command. It counts only if the command has had an answer from the
/// same node since the last disturbance, because a system needs time after its start and a heal.
/// A command that hangs on a node and never has an answer from it is *unknown*.
pub(super) fn without_faults(record: &Record) -> Vec<Finding> {
    let history = &record.history;
    let disturbed = disturbed_times(record);
    let is_calm = |from, to| disturbed.iter().all(|it| to < *it.start() || *it.end() < from);
    let mut running = BTreeMap::new();
    // Beginning of the last answered run of each command on each node.
    let mut answered = BTreeMap::new();
    let mut earlier_answers = BTreeMap::new();
    let mut findings = BTreeMap::new();
    let mut calm_hangs = BTreeMap::<_, usize>::new();
    for (position, event) in (0..).zip(history.events()) {
        if event.kind == EventKind::Invoke {
            running.insert(event.process, event);
            earlier_answers
                .insert(event.process, answered.get(&(event.function, event.node)).copied());
            continue;
        }
        let Some(call) = running.remove(&event.process) else { continue };
        let what = match history.error(event) {
            _ if event.kind == EventKind::Ok => {
                answered.insert((call.function, call.node), call.time);
                continue;
            }
            Some(error) if error == ErrorClass::Timeout.as_str() => {
                *calm_hangs.entry((call.function, call.node)).or_default() +=
                    usize::from(is_calm(call.time, event.time));
                "did not end in time"
            }
            Some(error) if error == ErrorClass::Rejected.as_str() => "found the system unavailable",
            _ => continue,
        };
        let since = earlier_answers.remove(&event.process).flatten();
        if !since.is_some_and(|since| is_calm(since, event.time)) {
            continue;
        }
        let name = history.function_name(call.function);
        let node = call.node.map(|node| format!(" on {node}")).unwrap_or_default();
        let summary = format!("command '{name}'{node} {what}, although no fault was in force");
        let mut details = Vec::new();
        if let Value::Text(text) = history.value(history.error_text(position)) {
            details.push(clean(&text, TEXT_CHARS_MAX));
        }
        details.push(format!("[TRIBUNAL_SEED was {}]", history.value(call.value)));
        let finding = own_finding(&checker_of(name), Verdict::Invalid, UNAVAILABLE, summary);
        findings.entry(name).or_insert(Finding { at: Some(event.time), details, ..finding });
    }
    calm_hangs.retain(|place, count| *count > 0 && !answered.contains_key(place));
    for (function, node) in calm_hangs.into_keys() {
        let name = history.function_name(function);
        let Some(node) = node else { continue };
        let summary =
            format!("command '{name}' hung on {node} without a fault, and never passed there");
        let finding = || own_finding(&checker_of(name), Verdict::Unknown, "", summary);
        findings.entry(name).or_insert_with(finding);
    }
    findings.into_values().collect()
}

/// Times of the faults, and the time from each crash on, which has a finding of its own.
fn disturbed_times(record: &Record) -> Vec<RangeInclusive<Nanos>> {
    let faults = record.faults.iter().filter_map(|fault| {
        Some(fault.begun?..=fault.healed.map_or(Nanos::MAX, |healed| healed + SETTLING_TIME))
    });
    let crashes = record.node_events.iter().filter_map(|event| match event {
        NodeEvent::State { state: NodeState::Down, asked: false, time, .. } => {
            // A client may notice the crash before the harness does.
            Some(time.since(Nanos::from_secs(1))..=Nanos::MAX)
        }
        _ => None,
    });
    faults.chain(crashes).collect()
}
