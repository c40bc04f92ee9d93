//! Finding for a live system that does not recover from its faults.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tribunal_checkers::accounting::Log;
use tribunal_engine::{Incident, RunOutput, never_worked};
use tribunal_history::anomalies::PROGRESS;
use tribunal_history::properties::RECOVERY;
use tribunal_history::{
    Call, Check, Cost, FaultFamily, FaultRecord, Finding, Function, GateKind, Injection, Nanos,
    NodeEvent, NodeId, NodeState, Phase, Plan, Record, Verdict,
};

/// Shortest extended limit. A hasty `--recovery-limit` must not accuse a system.
const EXTENDED_MIN: Nanos = Nanos::from_secs(30);

/// Time that a run waits for its system to recover.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Patience {
    Planned,
    /// The system has already missed the planned limit once.
    Extended,
}

impl Patience {
    pub(super) fn limit(self, plan: &Plan) -> Nanos {
        match self {
            Patience::Planned => plan.recovery_limit,
            Patience::Extended => plan.recovery_limit.times(2).max(EXTENDED_MIN),
        }
    }
}

/// Violation of a run whose system had not recovered `limit` after the last heal. `None` if it
/// had, or if something else may have prevented that.
pub(super) fn no_recovery(output: &RunOutput, limit: Nanos) -> Option<Finding> {
    let RunOutput { summary, record, .. } = output;
    let healed = summary.phases.iter().find(|span| span.phase == Phase::Recovery)?.began;
    let ended = summary.phases.last()?.ended?;
    let first_fault =
        record.faults.iter().filter(|it| it.is_effective()).filter_map(|it| it.begun).min()?;
    if !had_its_chance(output) {
        return None;
    }
    let failed = |kind| summary.gates.iter().find(|it| it.has_failed() && it.kind() == kind);
    let calls = record.history.calls();
    let mut have_crashed = false;
    let (subject, lack) = if failed(GateKind::Recovery).is_some() {
        let nodes = stopped_serving(output, &calls, (first_fault, healed));
        have_crashed = !nodes.is_empty() && nodes.iter().all(|node| has_crashed(output, *node));
        match nodes.iter().map(NodeId::to_string).reduce(|all, next| all + ", " + &next) {
            Some(names) => (names.clone(), format!("no operation on {names} ended ok")),
            None if record.test().own.commands => {
                let run = silent_command(&calls, healed, Nanos(limit.0 / 2))?;
                let name = format!("command '{}'", record.history.function_name(run.function));
                (name.clone(), format!("{name} never passed again"))
            }
            None => return None,
        }
    } else if failed(GateKind::Writes).is_some() {
        // Only writes to keys of their own can have succeeded during that wait.
        let is_late_write = |it: &Call| {
            matches!(it.function, Function::Add | Function::Write | Function::Put)
                && it.invoked_at + Nanos(limit.0 / 2) >= healed
        };
        let takes_new_keys = calls.iter().any(|it| is_late_write(it) && it.result().is_some());
        let writes = if takes_new_keys { "write of an existing key" } else { "write" };
        (String::new(), format!("no {writes} ended ok"))
    } else if let Some(name) = stuck_function(&summary.gates) {
        (name.clone(), format!("no {name} ended ok"))
    } else if failed(GateKind::FinalReads).is_some() && have_all_crashed(output) {
        have_crashed = true;
        (String::new(), "no node was left for the final reads".to_owned())
    } else {
        // Roles alone prove nothing, because the number of leaders may vary by design.
        failed(GateKind::FinalReads)?;
        let read = unanswered_read(&calls, (first_fault, healed), healed + Nanos(limit.0 / 2))?;
        let key = format!("key {}", record.history.values().show(read.key));
        (key.clone(), format!("no read of {key} ended ok"))
    };
    // The run has not waited for such nodes, and a higher limit would not bring them back.
    let (span, details) = match have_crashed {
        true => ("after a crash".to_owned(), Vec::new()),
        false => {
            let advice = "if the system only needs more time, raise --recovery-limit";
            (format!("for {limit} after the last heal"), vec![advice.to_owned()])
        }
    };
    Some(Finding {
        checker: RECOVERY.to_owned(),
        verdict: Verdict::Invalid,
        anomaly: PROGRESS.to_owned(),
        subject,
        summary: format!("the system did not recover: {span}, {lack}"),
        details,
        at: Some(ended),
        misfit: None,
        witness: None,
        cost: Cost::default(),
    })
}

/// Words for the first kind of operation, other than plain writes, that did not work again.
pub(super) fn stuck_function(gates: &[Check]) -> Option<String> {
    gates.iter().filter(|it| it.has_failed()).find_map(|gate| match gate.kind() {
        GateKind::WorksAgain(name) => Some(name),
        _ => None,
    })
}

/// Loss of messages or commits that no node served in the second half of `limit`, although all
/// nodes were back.
pub(super) fn overdue_messages(output: &RunOutput, limit: Nanos) -> Option<Finding> {
    let RunOutput { summary, record, .. } = output;
    let healed = summary.phases.iter().find(|span| span.phase == Phase::Recovery)?.began;
    let failed = |kind| summary.gates.iter().any(|it| it.has_failed() && it.kind() == kind);
    let has_waited = failed(GateKind::FinalReads) && !failed(GateKind::Recovery);
    let is_proof = has_waited && !failed(GateKind::Healed) && had_its_chance(output);
    is_proof.then(|| Log::overdue(record, healed + Nanos(limit.0 / 2)))?
}

/// Whether the run waited to the end, and left nothing in the way of a recovery.
fn had_its_chance(output: &RunOutput) -> bool {
    let RunOutput { summary, record, .. } = output;
    !summary.interrupted
        && summary.harness_error.is_none()
        && output.harness_errors.is_empty()
        && could_recover(&summary.health, record)
}

/// Whether the cluster and the faults left the system all that it needs to recover.
pub(super) fn could_recover(health: &[Check], record: &Record) -> bool {
    // A killed node that does not get ready again is the system's failure, not that of the heal.
    let is_crash =
        |it: &FaultRecord| matches!(it.planned.family, FaultFamily::Kill | FaultFamily::Power);
    // A node may refuse a damaged disk, and the others may need it.
    let is_lost_to_disk = |node: NodeId| match last_state(record, node) {
        Some(NodeState::Running) => false,
        Some(NodeState::Starting) => {
            Incident::failed_start(node, Nanos::ZERO..=Nanos::MAX).follows_from_disk(&record.faults)
        }
        _ => Incident::crash(node, None).follows_from_disk(&record.faults),
    };
    let took_a_node = |it: &FaultRecord| {
        targets(it).any(is_lost_to_disk) || it.is_installed() && it.planned.is_departure()
    };
    !health.iter().any(is_obstacle)
        && !record.faults.iter().any(|it| took_a_node(it) || is_unhealed(it) && !is_crash(it))
}

/// Whether a row of the run's health says that the cluster could not carry the nodes' traffic.
pub(super) fn is_obstacle(row: &Check) -> bool {
    row.has_failed() && matches!(row.kind(), GateKind::TrafficCarried | GateKind::SendersKnown)
}

fn last_state(record: &Record, wanted: NodeId) -> Option<NodeState> {
    record.node_events.iter().rev().find_map(|event| match event {
        NodeEvent::State { node, state, .. } if *node == wanted => Some(*state),
        _ => None,
    })
}

/// Whether the node is down at the end, although nothing asked for that.
fn has_crashed(output: &RunOutput, node: NodeId) -> bool {
    let last_exit = output.summary.exits.iter().rfind(|exit| exit.node == node);
    last_state(&output.record, node) == Some(NodeState::Down)
        && last_exit.is_some_and(|exit| !exit.asked)
}

fn have_all_crashed(output: &RunOutput) -> bool {
    let mut nodes = output.record.node_events.iter().filter_map(|event| match event {
        NodeEvent::State { node, .. } => Some(*node),
        NodeEvent::Note { .. } => None,
    });
    !output.summary.exits.is_empty() && nodes.all(|node| has_crashed(output, node))
}

fn is_unhealed(fault: &FaultRecord) -> bool {
    fault.installed.is_some() && matches!(fault.healing, None | Some(Injection::Indeterminate(_)))
}

fn targets(fault: &FaultRecord) -> impl Iterator<Item = NodeId> {
    fault.resolved.iter().flat_map(|it| &it.nodes).copied()
}

/// Nodes that served before the last heal, and not afterwards although they should.
fn stopped_serving(
    output: &RunOutput,
    calls: &[Call],
    (first_fault, healed): (Nanos, Nanos),
) -> BTreeSet<NodeId> {
    let serving = |during: std::ops::Range<Nanos>| -> BTreeSet<NodeId> {
        let answered = calls.iter().filter(|it| it.result().is_some());
        answered.filter(|it| during.contains(&it.invoked_at)).filter_map(|it| it.node).collect()
    };
    let (before, after) = (serving(Nanos::ZERO..healed), serving(healed..Nanos::MAX));
    // If only the leader serves, a former one is silent by design.
    let needs_each = after.is_empty() || serving(Nanos::ZERO..first_fault).len() > 1;
    let silent = output.summary.unserved.iter().copied().filter(|_| needs_each);
    let unready = output.record.faults.iter().filter(|it| is_unhealed(it)).flat_map(targets);
    let unready =
        unready.filter(|node| last_state(&output.record, *node) != Some(NodeState::Running));
    silent.chain(unready).filter(|node| before.contains(node) && !after.contains(node)).collect()
}

/// A run of a test command that had answers before the heal, and none since, although it was tried
/// for the time `least` and against each node that serves.
fn silent_command(calls: &[Call], healed: Nanos, least: Nanos) -> Option<&Call> {
    let later = || calls.iter().filter(|call| call.invoked_at >= healed);
    let answered = later().filter(|it| it.result().is_some());
    let serving: BTreeSet<_> = answered.map(|it| it.node).collect();
    let mut seen = BTreeSet::new();
    later().filter(|it| seen.insert(it.function)).find(|first| {
        let runs = || later().filter(|it| it.function == first.function);
        runs().all(|it| it.result().is_none())
            && runs().any(|it| it.completed_at >= Some(first.invoked_at + least))
            && serving.iter().all(|node| runs().any(|it| it.node == *node))
            && calls.iter().any(|it| it.function == first.function && it.result().is_some())
    })
}

/// A read of a key that was tried both before and after `halfway`, and never answered since the
/// heal. Reads that were only too many for the limit are no such reads.
fn unanswered_read(
    calls: &[Call],
    (first_fault, healed): (Nanos, Nanos),
    halfway: Nanos,
) -> Option<&Call> {
    let mut by_key: BTreeMap<_, Vec<&Call>> = BTreeMap::new();
    for call in calls.iter().filter(|call| call.invoked_at >= healed) {
        by_key.entry(call.key).or_default().push(call);
    }
    by_key.into_values().find_map(|reads| {
        let (first, last) = (*reads.first()?, reads.last()?);
        // A function or a key that never worked says nothing about the faults.
        let has_worked = || {
            calls.iter().any(|it| it.function == first.function && it.result().is_some())
                && !never_worked(calls, first.key, first_fault)
        };
        let is_unanswered = reads.iter().all(|read| read.result().is_none());
        (first.invoked_at < halfway && last.invoked_at >= halfway && is_unanswered && has_worked())
            .then_some(first)
    })
}
