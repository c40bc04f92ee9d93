//! Part of a system that does not work after the last heal.

use tribunal_history::{Call, Finding, GateKind, NodeId, Phase};

use super::JudgedRun;
use crate::one_run::identity::ALL_NODES;
use crate::one_run::identity::pattern::pattern;
use crate::one_run::run::recovery::stuck_function;

/// Other nodes serve, or there are no others.
pub(super) const SOME_NODES: &str = "some nodes";
const WRITES: &str = "writes";
const READS: &str = "reads";
/// Number of changes that a node must have accepted among failing reads. Fewer may have been on
/// their way when it stopped.
const CHANGES_MIN: usize = 3;

/// Place of a missing recovery.
pub(super) fn place(run: &JudgedRun<'_>, finding: &Finding) -> String {
    let JudgedRun { trial, record, .. } = run;
    let silent = trial.named_nodes(finding);
    let calls = record.history.calls();
    let recovery = trial.phases.iter().find(|span| span.phase == Phase::Recovery);
    let is_late = |call: &&Call| recovery.is_none_or(|span| call.invoked_at >= span.began);
    let has_service = calls.iter().filter(is_late).any(|call| call.result().is_some());
    let lacks_writes =
        trial.gates.iter().any(|it| it.has_failed() && it.kind() == GateKind::Writes);
    if stuck_function(&trial.gates).as_ref() == Some(&finding.subject) {
        // The node or partition in it differs between runs.
        return pattern(&finding.subject);
    }
    match silent[..] {
        [] if lacks_writes => WRITES,
        [] if record.test().own.commands => &finding.subject,
        [] => READS,
        _ if silent.iter().all(|node| only_refuses_reads(&calls, *node)) => READS,
        _ if has_service || trial.plan.nodes == 1 => SOME_NODES,
        _ => ALL_NODES,
    }
    .to_owned()
}

/// The recovery only reads, so this must show in the load.
fn only_refuses_reads(calls: &[Call], node: NodeId) -> bool {
    let own: Vec<&Call> = calls.iter().filter(|call| call.node == Some(node)).collect();
    let last_read = own.iter().rposition(|it| it.function.is_read() && it.result().is_some());
    let later = own[last_read.map_or(0, |position| position + 1)..].iter();
    let since_failure = later.skip_while(|call| !call.function.is_read());
    since_failure.filter(|call| call.result().is_some()).count() >= CHANGES_MIN
}
