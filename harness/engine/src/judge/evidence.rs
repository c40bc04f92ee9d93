//! Judges a finished run by all its evidence.

use tribunal_checkers::Budget;
use tribunal_history::anomalies::FAILED_ASSERTION;
use tribunal_history::properties::{LOG, RIGHTS};
use tribunal_history::{
    Cost, FaultProfile, Finding, GateKind, Nanos, Record, RunState, Trial, Verdict,
};

use super::disturbances::Disturbances;
use super::gates::{idle_bank_gate, judged_claim_gate, stall_gate};
use super::losses::doubt_after_loss;
use super::obligations::Obligations;
use super::sorted::Sorted;
use super::stall::Stall;
use super::standing::{Circumstances, Doubt};
use super::verdict::give_verdict;
use crate::OnlineViolation;

/// Anomaly of nodes that do not serve again after the last heal.
pub const PROGRESS: &str = tribunal_history::anomalies::PROGRESS;

/// Observations of a run besides its record and its gates.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Evidence {
    /// Findings from observing the nodes: invariants, progress and rights.
    pub observed: Vec<Finding>,
    /// Violation that a monitor reported during the run.
    pub alarm: Option<OnlineViolation>,
    /// Whether the checkers must not run: the run had no load, or was cut short.
    pub is_cut_short: bool,
    /// Stalls of the machine, as one. The obligations then include a pause.
    #[doc(hidden)]
    pub stall: Option<Stall>,
    /// Times of stalls and gaps. Without them, a gap counts from the beginning of the run.
    #[doc(hidden)]
    pub disturbances: Option<Disturbances>,
}

impl Evidence {
    /// Circumstances of the run that this is the evidence of.
    #[doc(hidden)]
    pub fn circumstances(&self, trial: &Trial) -> Circumstances {
        let mut disturbances = self.disturbances.clone().unwrap_or_else(|| {
            let has_gap = trial.health_row(GateKind::CallsFollowed).is_some();
            Disturbances { data_gap: has_gap.then_some(Nanos::ZERO), ..Disturbances::default() }
        });
        if disturbances.stalls.is_empty() {
            disturbances.stalls.extend(self.stall);
        }
        Circumstances::new(trial, disturbances)
    }
}

/// Runs the checkers, and stores findings, expected violations, the claim's gate and the verdict in
/// `trial`, which has its state and its other gates already.
pub fn judge_run(
    trial: &mut Trial,
    record: &Record,
    obligations: &Obligations,
    evidence: Evidence,
    budget: &Budget<'_>,
) {
    let circumstances = evidence.circumstances(trial);
    let (of_rights, mut observed): (Vec<_>, Vec<_>) =
        evidence.observed.into_iter().partition(|finding| finding.checker == RIGHTS);
    // Otherwise the claim does not promise to keep messages.
    observed.retain(|it| it.checker != LOG || obligations.names().any(|name| name == LOG));
    if !evidence.is_cut_short {
        let mut sorted = obligations.check_run(record, &circumstances, budget);
        sorted.add(observed.into_iter().map(|it| obligations.observed(it, record, &circumstances)));
        amend_gates(trial, record, obligations, &sorted, &circumstances.disturbances);
        (trial.findings, trial.expected) = (sorted.findings, sorted.expected);
        let expected = trial.expected.iter().map(|expected| &expected.finding);
        let defect = checker_defect(trial.findings.iter().chain(expected), evidence.alarm.as_ref());
        trial.findings.extend(defect);
    } else {
        // A failed assertion needs no history, and may be the reason why the load never began.
        let mut sorted = Sorted::default();
        let failed = observed.into_iter().filter(|it| it.anomaly == FAILED_ASSERTION);
        sorted.add(failed.map(|it| obligations.observed(it, record, &circumstances)));
        if sorted.has_proof {
            trial.findings.extend(sorted.findings);
        }
    }
    for broken in trial.findings.extract_if(.., |finding| finding.anomaly == Finding::BROKEN) {
        let earlier = trial.harness_error.take().map(|it| it + "; ").unwrap_or_default();
        trial.harness_error = Some(earlier + &broken.summary);
        trial.state = RunState::HarnessError;
    }
    doubt_after_loss(&mut trial.findings, &trial.exits);
    trial.findings.extend(of_rights);
    give_verdict(trial, Verdict::Valid);
}

/// Adds the gates that depend on the findings. A stall or a gap can cause a violation but hides
/// none, so it fails no run in which all properties hold.
fn amend_gates(
    trial: &mut Trial,
    record: &Record,
    obligations: &Obligations,
    sorted: &Sorted,
    disturbances: &Disturbances,
) {
    // If the claim allows that nodes never recover, their silence must not fail a gate.
    if sorted.expected.iter().any(|expected| expected.finding.anomaly == PROGRESS) {
        for gate in &mut trial.gates {
            if gate.kind().is_of_recovery() || matches!(gate.kind(), GateKind::OperationsUnder(_)) {
                gate.passed = None;
            }
        }
    }
    trial.gates.extend(idle_bank_gate(&record.history).filter(|_| !record.test().own.commands));
    let injected = match disturbances.stalls.is_empty() {
        true => &obligations.faults,
        false => &FaultProfile::recorded(&record.faults),
    };
    let has_proof = sorted.has_proof && !obligations.is_planted;
    trial.gates.push(judged_claim_gate(&obligations.claim, injected, record, has_proof));
    if sorted.has_doubt(Doubt::Stall) {
        trial.gates.push(stall_gate(disturbances));
    }
    if sorted.has_doubt(Doubt::HungClient) {
        let figure = "a client program hung, which may explain the missed deadline";
        trial.gates.push(GateKind::ClientsInTime.check(
            false,
            figure,
            "let the client obey `timeout_ms`",
        ));
    }
    if sorted.has_doubt(Doubt::Gap) {
        trial
            .gates
            .extend(trial.health.extract_if(.., |row| row.kind() == GateKind::CallsFollowed));
    }
}

/// Defect of a checker: its monitor reported a violation during the run, but the checker finds none
/// afterwards. Only the same checker can confirm the violation, unless it has not run: under fewer
/// faults than planned, the checker of a stronger promise may take its place.
fn checker_defect<'a>(
    findings: impl IntoIterator<Item = &'a Finding>,
    online_violation: Option<&OnlineViolation>,
) -> Option<Finding> {
    let OnlineViolation { checker, event, words, time } = online_violation?;
    let findings: Vec<_> = findings.into_iter().collect();
    let has_run = findings.iter().any(|one| one.checker == *checker);
    let confirms =
        |one: &Finding| (one.checker == *checker || !has_run) && one.verdict != Verdict::Valid;
    let confirmed = findings.into_iter().any(confirms);
    (!confirmed).then(|| Finding {
        checker: "monitor".to_owned(),
        verdict: Verdict::Unknown,
        anomaly: Finding::DEFECT.to_owned(),
        subject: String::new(),
        summary: format!(
            "during the run, checker {checker} reported a violation at event {event} ({words}), but \
             it does not find the violation afterwards; this is a bug in the checker"
        ),
        details: Vec::new(),
        at: Some(*time),
        misfit: None,
        witness: None,
        cost: Cost::default(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_same_checker_confirms_an_online_violation() {
        let finding = |checker: &str, verdict| Finding {
            checker: checker.to_owned(),
            verdict,
            anomaly: String::new(),
            subject: String::new(),
            summary: String::new(),
            details: Vec::new(),
            at: None,
            misfit: None,
            witness: None,
            cost: Cost::default(),
        };
        let words = "key 5: a stale read".to_owned();
        let online_violation =
            OnlineViolation { checker: "linearizable", time: Nanos(7), event: 3, words };
        let crash = finding("no-crash", Verdict::Invalid);
        for (own, confirmed) in
            [(Verdict::Valid, false), (Verdict::Unknown, true), (Verdict::Invalid, true)]
        {
            let findings = [crash.clone(), finding("linearizable", own)];
            let defect = checker_defect(&findings, Some(&online_violation));
            assert_eq!(defect.is_none(), confirmed, "{defect:?}");
            assert!(defect.is_none_or(|defect| defect.is_defect()));
        }
        for (stronger, confirmed) in [(Verdict::Valid, false), (Verdict::Invalid, true)] {
            let defect = checker_defect(&[finding("stronger", stronger)], Some(&online_violation));
            assert_eq!(defect.is_none(), confirmed);
        }
        assert_eq!(checker_defect(&[crash], None), None);
    }
}
