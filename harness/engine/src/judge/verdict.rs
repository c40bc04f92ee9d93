//! The one function that gives a verdict.

use tribunal_history::properties::RIGHTS;
use tribunal_history::{Check, Finding, GateKind, RunState, Trial, Verdict};

/// Gives a run or a checked history the verdict that follows from its findings, gates and state.
/// `at_least` is an earlier verdict that stands, such as that of a run that is checked again.
pub fn give_verdict(trial: &mut Trial, at_least: Verdict) {
    trial.verdict = Grounds::of(trial).verdict().max(at_least);
}

/// Gives a run the verdict that it has in its batch, which judges the shared gates of all runs
/// together. Changes nothing unless these gates alone keep the run from being *valid*.
pub fn leave_gates_to_batch(trial: &mut Trial) {
    let is_left = |gate: &Check| gate.shared && gate.passed == Some(false);
    let own: Vec<Check> = trial.gates.iter().filter(|gate| !is_left(gate)).cloned().collect();
    let in_batch = Grounds { gates: &own, ..Grounds::of(trial) }.verdict();
    if in_batch != Verdict::Valid || trial.state != RunState::Finished {
        return;
    }
    for gate in trial.gates.iter_mut().filter(|gate| is_left(gate)) {
        gate.passed = None;
        gate.figure.push_str("; judged for the whole batch");
    }
    give_verdict(trial, Verdict::Valid);
}

/// Everything on which a verdict depends.
pub(super) struct Grounds<'a> {
    pub findings: &'a [Finding],
    pub has_expected: bool,
    pub gates: &'a [Check],
    pub is_planted: bool,
    pub has_harness_error: bool,
}

impl Grounds<'_> {
    fn of(trial: &Trial) -> Grounds<'_> {
        Grounds {
            findings: &trial.findings,
            has_expected: !trial.expected.is_empty(),
            gates: &trial.gates,
            is_planted: !trial.plan.bugs.is_empty(),
            has_harness_error: trial.state == RunState::HarnessError,
        }
    }

    /// *Invalid* for a violation of the claim. *Valid* if a checker judged the history, and neither
    /// a finding, a gate nor the harness leaves a doubt. Otherwise *unknown*.
    pub(super) fn verdict(&self) -> Verdict {
        let mut failed = self.gates.iter().filter(|gate| gate.passed == Some(false));
        // These gates fail only if every violation may have another cause than the system.
        let is_doubted = failed.clone().any(|gate| {
            matches!(
                gate.kind(),
                GateKind::Claim | GateKind::NoStall | GateKind::Repeated | GateKind::CallsFollowed
            )
        });
        // A missing right is a violation whatever the faults, and so is what a planted bug does.
        let counts = |it: &Finding| !is_doubted || self.is_planted || it.checker == RIGHTS;
        let is_judged = self.has_expected || self.findings.iter().any(|it| it.checker != RIGHTS);
        if self.findings.iter().any(|it| it.verdict == Verdict::Invalid && counts(it)) {
            Verdict::Invalid
        } else if is_judged
            && self.findings.iter().all(|it| it.verdict == Verdict::Valid)
            && failed.next().is_none()
            && !self.has_harness_error
        {
            Verdict::Valid
        } else {
            Verdict::Unknown
        }
    }
}
