//! Compares the violations of a run with the known findings. The run keeps its verdict; if all its
//! violations are known, commands count the status that it has apart from them.

mod add;
mod comparison;
mod crash_message;
mod crashes;
mod spelling;
mod survivors;
mod violation;

pub use add::{Addition, add_known};
pub(crate) use comparison::Comparer;
pub(crate) use crash_message::CrashMessage;

use tribunal_engine::{RunFolder, give_verdict, leave_gates_to_batch};
use tribunal_history::anomalies::{PROGRESS, UNASKED_EXIT};
use tribunal_history::known::{Sighting, Signature, is_known};
use tribunal_history::properties::NO_CRASH;
use tribunal_history::{Check, ExpectedViolation, GateKind, Phase, Status, Trial, Verdict};

use super::FinishedRun;
use crate::context::Context;
use crate::plan::PreparedTest;

/// Gate that fails if known violations may hide others.
fn search_gate() -> GateKind {
    GateKind::Other("search behind known findings".into())
}

/// The failed [`search_gate`] of a run.
pub(crate) fn unsearched(trial: &Trial) -> Option<&Check> {
    trial.gates.iter().find(|gate| gate.kind() == search_gate())
}

pub(crate) fn has_entries(prepared: &PreparedTest) -> bool {
    prepared.context.known.of_system(&prepared.plan.system).next().is_some()
}

/// Lets a live run go on after a violation that may be known. A simulation must not depend on the
/// file, or it could not be repeated.
pub(super) fn go_past_known(prepared: &mut PreparedTest) {
    if !has_entries(prepared) || prepared.cluster.abilities().repeats_exactly {
        return;
    }
    prepared.stop_on_violation = false;
    // Where crashes are allowed, only the missing recovery shows a node that stays down.
    prepared.fitting.spares_crashed = prepared
        .context
        .known
        .of_system(&prepared.plan.system)
        .any(|it| it.anomaly == UNASKED_EXIT)
        && !prepared.claim().rungs.iter().any(|level| level.permits(NO_CRASH, UNASKED_EXIT));
}

/// The run as if its claim allowed its violations; `None` unless it has some, and all are known.
pub(crate) fn apart_from_known(trial: &Trial) -> Option<Trial> {
    trial.forbidden_violations().next()?;
    if !trial.forbidden_violations().all(is_known)
        || Sighting::of_trial(trial).any(|it| it.note.is_none())
    {
        return None;
    }
    let mut apart = trial.clone();
    let known = apart.findings.extract_if(.., |it| it.verdict == Verdict::Invalid);
    apart
        .expected
        .extend(known.map(|finding| ExpectedViolation { finding, reason: String::new() }));
    let is_stuck = trial.forbidden_violations().any(|it| it.anomaly == PROGRESS);
    for gate in &mut apart.gates {
        match gate.kind() {
            // Faults outside the claim were ignored only because of the violation before them.
            GateKind::Claim => gate.passed = gate.passed.or(Some(false)),
            kind if is_stuck && (kind.is_of_recovery() || kind == GateKind::Healed) => {
                gate.passed = None
            }
            _ => {}
        }
    }
    let has_load = trial.phases.iter().any(|span| span.phase == Phase::Load);
    give_verdict(&mut apart, if has_load { Verdict::Valid } else { Verdict::Unknown });
    Some(apart)
}

impl FinishedRun {
    /// Status apart from the violations; `None` unless the run has some, and all are known.
    pub(crate) fn known_status(&self, is_in_batch: bool) -> Option<Status> {
        let mut apart = apart_from_known(&self.trial)?;
        if is_in_batch {
            leave_gates_to_batch(&mut apart);
        }
        Some(self.status_with(&apart))
    }

    /// As [`FinishedRun::status`], apart from known findings.
    pub(crate) fn status_apart(&self) -> Status {
        self.known_status(false).unwrap_or_else(|| self.status())
    }

    /// As [`FinishedRun::status_in_batch`], apart from known findings.
    pub(crate) fn status_apart_in_batch(&self) -> Status {
        self.known_status(true).unwrap_or_else(|| self.status_in_batch())
    }

    /// Signatures of the violations that the run shows.
    pub(crate) fn signatures(&self, context: &Context) -> Vec<Signature> {
        let folder = RunFolder::find(&context.store, &self.trial.run_id).ok();
        let shown = violation::shown(&self.trial, &self.record, folder.as_ref());
        shown.into_iter().map(|it| it.signature).collect()
    }
}
