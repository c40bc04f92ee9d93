//! Verdict of a check: combines its findings, those of the run, and the failed gates.

use std::collections::BTreeSet;

use tribunal_checkers::Checker;
use tribunal_engine::set_expected_apart;
use tribunal_history::{Check, EventKind, FaultProfile, Finding, Record, RunState, Trial, Verdict};
use tribunal_workloads::Workload;

use super::doubts::gate;
use super::subject::Subject;
use crate::clusters::report_delay;
use crate::failure_detectors::detector_checker;

/// Name in `run.json` of the gate that checks the faults against the system's claim.
const CLAIM_GATE: &str = "faults inside the claim";

/// Checkers that judged the run.
pub(super) fn checkers_of_run(subject: &Subject, workload: &Workload) -> Vec<Box<dyn Checker>> {
    let Subject { trial, record, .. } = subject;
    let promises = trial.claim.promises(&FaultProfile::recorded(&record.faults));
    let mut checkers = workload.checkers_with(&promises, report_delay(&trial.plan.cluster));
    checkers.extend(detector_checker(&trial.plan));
    checkers
}

/// Moves the violations that the run's claim allows into the subject, and returns the other
/// findings.
pub(super) fn without_expected(subject: &mut Subject, found: Vec<Finding>) -> Vec<Finding> {
    let Subject { trial, record, .. } = subject;
    let planted = !trial.plan.bugs.is_empty();
    let (findings, expected) = set_expected_apart(found, record, &trial.claim, planted);
    trial.expected = expected;
    findings
}

/// Stores the findings and the verdict in the subject. For a run, keeps the run's findings that are
/// more severe than those of this check, so the verdict is never better than that of the run.
pub(super) fn conclude(subject: &mut Subject, found: Vec<Finding>, model: &str) {
    let Subject { trial, record, losses, doubts, folder, lines, notes, .. } = subject;
    let found: Vec<Finding> = found.into_iter().map(|it| losses.qualify(it, model)).collect();
    let checked = found.iter().map(|finding| finding.verdict).collect();
    let checked = if folder.is_some() { claimed(checked, trial, record) } else { checked };
    let of_run = if folder.is_some() { trial.verdict } else { Verdict::Valid };
    let kept = kept_run_findings(&found, std::mem::take(&mut trial.findings));
    if !kept.is_empty() {
        let checkers: BTreeSet<&str> = kept.iter().map(|finding| &*finding.checker).collect();
        let checkers: Vec<&str> = checkers.into_iter().collect();
        notes.push(format!("the run itself found: {}", checkers.join(", ")));
    }
    trial.findings = [found, kept].concat();
    trial.gates.extend(no_success_gate(record, lines.is_some()));
    trial.gates.extend(losses.gates());
    trial.gates.append(doubts);
    let has_failed_gate = trial.gates.iter().any(|gate| gate.passed == Some(false));
    let of_gates = if has_failed_gate { Verdict::Unknown } else { Verdict::Valid };
    trial.verdict = checked.max(of_run).max(of_gates);
    // In state `Running`, the pages would show the run as not checked. A failed gate already
    // reports that the end of its history is missing.
    if trial.state == RunState::Running {
        trial.state = RunState::Finished;
    }
}

/// Verdict under the system's claim, by the same rule as in the run: a violation under faults
/// outside the claim is *unknown*, unless bugs were planted.
fn claimed(found: Verdict, trial: &Trial, record: &Record) -> Verdict {
    let is_claimed = match trial.gates.iter().find(|gate| gate.name == CLAIM_GATE) {
        Some(gate) => gate.passed != Some(false),
        None => trial.claim.rung(&FaultProfile::recorded(&record.faults)).is_some(),
    };
    let is_planted = !trial.plan.bugs.is_empty();
    if is_claimed || is_planted { found } else { found.min(Verdict::Unknown) }
}

/// Findings of the run that are more severe than those of the same checker in this check, or whose
/// checker is not part of this check, such as the invariants of a simulation.
fn kept_run_findings(found: &[Finding], of_run: Vec<Finding>) -> Vec<Finding> {
    let is_missing = |old: &Finding| {
        old.verdict != Verdict::Valid
            && !found.iter().any(|new| new.checker == old.checker && new.verdict >= old.verdict)
    };
    of_run.into_iter().filter(is_missing).collect()
}

/// Failed gate if no operation ended `ok`, because such a history cannot show a violation.
fn no_success_gate(record: &Record, is_file: bool) -> Option<Check> {
    let events = record.history.events();
    if events.iter().any(|event| event.kind == EventKind::Ok) {
        return None;
    }
    let figure = match events.iter().filter(|event| event.kind == EventKind::Invoke).count() {
        // The reader refuses files without entries, so this file has entries, but none of a client.
        0 if is_file => "no usable entry belongs to a client".to_owned(),
        0 => "there are no operations".to_owned(),
        count => format!("none of {count}"),
    };
    Some(gate("operations that ended ok", &figure, "check a history with successful operations"))
}
