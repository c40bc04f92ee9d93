//! Judges a finished run by all its evidence.

use tribunal_checkers::Budget;
use tribunal_history::collect::{CollectVec, PushAll};
use tribunal_history::{Cost, Finding, Record, RunState, Trial, Verdict};
use tribunal_systems::RIGHTS;

use super::gates::GateKind;
use super::losses::doubt_after_loss;
use super::obligations::Obligations;
use super::stall::Stall;
use super::verdict::give_verdict;
use crate::OnlineViolation;

/// Anomaly of nodes that do not serve again after the last heal.
pub const PROGRESS: &str = "progress";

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
    /// Stall of the machine, if it can change the verdict. The obligations then include a pause.
    #[doc(hidden)]
    pub stall: Option<Stall>,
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
    let (of_rights, observed): (Vec<_>, Vec<_>) =
        evidence.observed.into_iter().partition(|finding| finding.checker == RIGHTS);
    if !evidence.is_cut_short {
        let (checked, observed) =
            (obligations.check(record, budget), obligations.sort(observed, record));
        // If the claim allows that nodes never recover, their silence must not fail a gate.
        if observed.expected.iter().any(|expected| expected.finding.anomaly == PROGRESS) {
            let gates = trial.gates.iter_mut();
            gates
                .filter(|it| GateKind::of(it) == GateKind::Service)
                .for_each(|it| it.passed = None);
        }
        trial.findings = checked.findings.into_iter().chain(observed.findings).collect_vec();
        trial.gates.push(obligations.gate(record, evidence.stall, &mut trial.findings, budget));
        trial.expected = checked.expected.into_iter().chain(observed.expected).collect_vec();
        let expected = trial.expected.iter().map(|expected| &expected.finding);
        let defect = checker_defect(trial.findings.iter().chain(expected), evidence.alarm.as_ref());
        trial.findings.push_all(defect);
    }
    for broken in trial.findings.extract_if(.., |finding| finding.anomaly == Finding::BROKEN) {
        let earlier = trial.harness_error.take().map(|it| it + "; ").unwrap_or_default();
        trial.harness_error = Some(earlier + &broken.summary);
        trial.state = RunState::HarnessError;
    }
    doubt_after_loss(&mut trial.findings, &trial.exits);
    // Such a call can cause a violation, but it hides none from the clients.
    if trial.findings.iter().any(|finding| finding.verdict == Verdict::Invalid) {
        let rows = trial.health.extract_if(.., |row| GateKind::of(row) == GateKind::Followed);
        trial.gates.push_all(rows);
    }
    trial.findings.extend(of_rights);
    give_verdict(trial, Verdict::Valid);
}

/// Defect of a checker: its monitor reported a violation during the run, but the checker finds none
/// afterwards. Only the same checker can confirm the violation, unless it has not run: under fewer
/// faults than planned, the checker of a stronger promise may take its place.
fn checker_defect<'a>(
    findings: impl IntoIterator<Item = &'a Finding>,
    online_violation: Option<&OnlineViolation>,
) -> Option<Finding> {
    let OnlineViolation { checker, event, words, time } = online_violation?;
    let findings = findings.into_iter().collect_vec();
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
    use tribunal_history::Nanos;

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
