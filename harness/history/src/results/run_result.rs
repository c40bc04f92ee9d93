//! Typed result of a run, and the only rule that gives its verdict and its status.

use crate::anomalies::PROGRESS;
use crate::properties::RIGHTS;
use crate::{Finding, GateKind, RunState, Status, Verdict};

/// Everything on which the verdict and the status of a run depend.
#[derive(Clone, Debug)]
pub struct RunResult<'a> {
    /// Violations, whether or not the claim allows them.
    pub violations: Vec<Violation<'a>>,
    /// Findings that are *valid* or *unknown*.
    pub other_findings: Vec<&'a Finding>,
    /// Checks that the run tested enough.
    pub gates: Vec<Gate>,
    /// Verdict of the run alone. It can be worse than the fields above show, for example in a run
    /// that is checked again.
    pub recorded: Verdict,
    /// Progress of the run.
    pub state: RunState,
    /// Whether the run came as far as its load.
    pub has_load: bool,
    /// Whether its nodes have planted bugs.
    pub is_planted: bool,
    /// Whether the comparison with the known findings has seen something new. That may be missing
    /// among the violations, because one finding stands for all crashes.
    pub has_new_sighting: bool,
    /// Whether it missed a threshold.
    pub misses_threshold: bool,
    /// Failures that are not the system's.
    pub trouble: Trouble,
}

/// Finding that is *invalid*.
#[derive(Clone, Copy, Debug)]
pub struct Violation<'a> {
    /// The finding.
    pub finding: &'a Finding,
    /// Who accepts it.
    pub acceptance: Acceptance,
}

/// Reason why a violation may fail no command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Acceptance {
    /// The claim allows it under the faults of the run.
    Allowed,
    /// The claim forbids it, but an entry of the known findings covers it.
    Known,
    /// Nothing accepts it.
    New,
}

/// Check that a run tested enough.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gate {
    /// Requirement.
    pub kind: GateKind,
    /// Result in the run alone.
    pub result: GateResult,
    /// Whether one run can pass the gate for its whole batch.
    pub is_shared: bool,
}

/// Result of a [`Gate`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GateResult {
    /// The run met the requirement.
    Passed,
    /// The run did not meet it, and so is not *valid*.
    Failed,
    /// The requirement does not apply to the run.
    Waived,
}

/// Failures of the harness or of the machine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Trouble {
    /// Status of an error that prevented the set-up, or of a panic. It replaces the run's own.
    pub instead: Option<Status>,
    /// Status of a failure of `--verify`.
    pub unverified: Option<Status>,
    /// Whether the harness reported an error during the run.
    pub has_error: bool,
    /// Whether files of the run could not be written.
    pub is_unsaved: bool,
}

/// Way in which a command counts a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct View {
    /// Whether a batch judges the shared gates of all its runs together.
    pub in_batch: bool,
    /// Whether known violations count as allowed, provided that the run has no new one.
    pub apart_from_known: bool,
}

impl View {
    /// The run as its files show it.
    pub const ALONE: View = View { in_batch: false, apart_from_known: false };
    /// The run among others.
    pub const IN_BATCH: View = View { in_batch: true, apart_from_known: false };
    /// The run alone, apart from known findings.
    pub const APART: View = View { in_batch: false, apart_from_known: true };
    /// The run among others, apart from known findings.
    pub const APART_IN_BATCH: View = View { in_batch: true, apart_from_known: true };
}

impl RunResult<'_> {
    /// Status of the run, from which every exit code follows.
    pub fn status(&self, view: View) -> Status {
        let Trouble { instead, unverified, has_error, is_unsaved } = self.trouble;
        let mut findings = self.counted_violations(view).chain(self.other_findings.iter().copied());
        let of_run = [
            findings.any(Finding::is_defect).then_some(Status::Bug),
            has_error.then_some(Status::Harness),
            self.misses_threshold.then_some(Status::Threshold),
        ];
        let of_verdict = Status::of(self.verdict(view), self.state);
        let own = of_run.into_iter().flatten().fold(of_verdict, Status::merge);
        let afterwards = [unverified, is_unsaved.then_some(Status::Harness)];
        afterwards.into_iter().flatten().fold(instead.unwrap_or(own), Status::merge)
    }

    /// Verdict of the run in this view.
    pub fn verdict(&self, view: View) -> Verdict {
        if view.in_batch && self.passes_in_batch(view) {
            Verdict::Valid
        } else if !self.accepts_known(view) {
            self.recorded
        } else if self.has_load {
            self.derived_verdict(View::APART)
        } else {
            // A known crash during the set-up leaves nothing tested.
            self.derived_verdict(View::APART).max(Verdict::Unknown)
        }
    }

    /// Whether the run is *valid* if other runs pass the shared gates.
    pub fn passes_in_batch(&self, view: View) -> bool {
        self.state == RunState::Finished
            && self.derived_verdict(View { in_batch: true, ..view }) == Verdict::Valid
    }

    /// *Invalid* for a violation of the claim. *Valid* if a checker judged the history, and neither
    /// a finding, a gate nor the harness leaves a doubt. Otherwise *unknown*.
    pub fn derived_verdict(&self, view: View) -> Verdict {
        let has_failed = |gate: &&Gate| self.gate_result(gate, view) == GateResult::Failed;
        let failed: Vec<&Gate> = self.gates.iter().filter(has_failed).collect();
        let violations: Vec<&Finding> = self.counted_violations(view).collect();

        let is_doubted = failed.iter().any(|gate| gate.kind.doubts_violations());
        // A missing right is a violation whatever the faults, and so is what a planted bug does.
        if violations.iter().any(|it| !is_doubted || self.is_planted || it.checker == RIGHTS) {
            return Verdict::Invalid;
        }

        // The check of rights says nothing about the history.
        let is_judged = !self.violations.is_empty()
            || self.other_findings.iter().any(|it| it.checker != RIGHTS);
        let has_doubt = !violations.is_empty()
            || !failed.is_empty()
            || self.other_findings.iter().any(|it| it.verdict != Verdict::Valid)
            || self.state == RunState::HarnessError;
        if is_judged && !has_doubt { Verdict::Valid } else { Verdict::Unknown }
    }

    /// Result of one of the run's gates in this view.
    pub fn gate_result(&self, gate: &Gate, view: View) -> GateResult {
        if view.in_batch && gate.is_shared && gate.result != GateResult::Passed {
            return GateResult::Waived;
        }
        if !self.accepts_known(view) {
            return gate.result;
        }
        let needs_recovery = gate.kind.is_of_recovery() || gate.kind == GateKind::Healed;
        if gate.kind == GateKind::Claim && gate.result == GateResult::Waived {
            // Faults outside the claim were ignored only because of the violation before them.
            GateResult::Failed
        } else if needs_recovery && self.forbidden().any(|it| it.finding.anomaly == PROGRESS) {
            // The known finding says that the system does not recover.
            GateResult::Waived
        } else {
            gate.result
        }
    }

    /// Whether the run has violations that the claim forbids, and all are known.
    pub fn has_only_known(&self) -> bool {
        self.forbidden().next().is_some()
            && self.forbidden().all(|it| it.acceptance == Acceptance::Known)
            && !self.has_new_sighting
    }

    /// Whether the run has a violation, confirmed or not, that neither the claim nor the known
    /// findings accept.
    pub fn has_new_violation(&self) -> bool {
        self.counted_violations(View::APART).next().is_some()
    }

    /// Whether the run has no verdict because its system did not recover from faults of its claim,
    /// or did not answer the final reads. Unlike a lack of evidence, that may be a bug.
    pub fn is_stuck(&self) -> bool {
        let view = View::APART_IN_BATCH;
        let has_failed = |gate: &&Gate| self.gate_result(gate, view) == GateResult::Failed;
        let failed: Vec<&Gate> = self.gates.iter().filter(has_failed).collect();
        self.status(view) == Status::Unknown
            && failed.iter().any(|gate| gate.kind.is_of_recovery())
            && failed.iter().all(|gate| gate.kind != GateKind::Claim)
    }

    fn accepts_known(&self, view: View) -> bool {
        view.apart_from_known && self.has_only_known()
    }

    fn forbidden(&self) -> impl Iterator<Item = &Violation<'_>> {
        self.violations.iter().filter(|it| it.acceptance != Acceptance::Allowed)
    }

    fn counted_violations(&self, view: View) -> impl Iterator<Item = &Finding> {
        let are_accepted = self.accepts_known(view);
        self.forbidden().filter(move |_| !are_accepted).map(|it| it.finding)
    }
}

#[cfg(test)]
mod tests;
