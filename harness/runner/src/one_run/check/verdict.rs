//! Verdict of a check: combines its findings, those of the run, and the failed gates.

use std::collections::BTreeSet;

use tribunal_engine::{Successes, claim_gate_if_failed, doubt_after_loss, give_verdict};
use tribunal_history::known::Sighting;
use tribunal_history::{Check, Finding, RunState, Status, Trial, Verdict};

use super::doubts::gate;
use super::subject::Subject;

/// Stores the findings and the verdict in the subject. For a run, keeps the run's findings that are
/// more severe than those of this check, so the verdict is never better than that of the run.
pub(super) fn conclude(subject: &mut Subject, found: Vec<Finding>, model: &str) {
    let mut successes = subject.successes;
    successes.add(&subject.record.history, &|_| true);
    let Subject { trial, record, losses, doubts, folder, lines, notes, status, .. } = subject;
    let mut found: Vec<Finding> = found.into_iter().map(|it| losses.qualify(it, model)).collect();
    doubt_after_loss(&mut found, &trial.exits);
    let compared = take_compared(trial);
    let kept = kept_run_findings(&found, std::mem::take(&mut trial.findings));
    found.retain(|new| {
        new.verdict != Verdict::Invalid
            || compared
                .iter()
                .all(|old| (&old.checker, &old.anomaly) != (&new.checker, &new.anomaly))
    });
    let kept = [compared, kept].concat();
    if !kept.is_empty() {
        let checkers: BTreeSet<&str> = kept.iter().map(|finding| &*finding.checker).collect();
        let checkers: Vec<&str> = checkers.into_iter().collect();
        notes.push(format!("the run itself found: {}", checkers.join(", ")));
    }
    trial.findings = [found, kept].concat();
    match no_success_gate(&successes, lines.is_some()) {
        Some(gate) => trial.gates.push(gate),
        // A run has gates of its own for this.
        None if folder.is_none() => trial.gates.extend(successes.gates()),
        None => {}
    }
    trial.gates.extend(losses.gates());
    trial.gates.append(doubts);
    let of_run = match folder {
        None => Verdict::Valid,
        Some(_) if *status == Some(Status::Invalid) => Verdict::Invalid,
        Some(_) => trial.verdict,
    };
    if folder.is_some() {
        trial.gates.extend(claim_gate_if_failed(trial, record));
    }
    give_verdict(trial, of_run);
    // In state `Running`, the pages would show the run as not checked. A failed gate already
    // reports that the end of its history is missing.
    if trial.state == RunState::Running {
        trial.state = RunState::Finished;
    }
}

/// Violations of a run that was compared with known findings. A check finds only the first of each
/// checker again, which may be the known one.
fn take_compared(trial: &mut Trial) -> Vec<Finding> {
    let is_compared = Sighting::of_trial(trial).next().is_some();
    trial.findings.extract_if(.., |it| is_compared && it.verdict == Verdict::Invalid).collect()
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
fn no_success_gate(successes: &Successes, is_file: bool) -> Option<Check> {
    let figure = match successes.count_without_ok()? {
        // The reader refuses files without entries, so this file has entries, but none of a client.
        0 if is_file => "no usable entry belongs to a client".to_owned(),
        0 => "there are no operations".to_owned(),
        count => format!("none of {count}"),
    };
    Some(gate("operations that ended ok", &figure, "check a history with successful operations"))
}
