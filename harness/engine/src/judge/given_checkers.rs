//! Judges a record with checkers that the caller chose. [`Obligations`](super::Obligations) chooses
//! them from the claim.

use tribunal_checkers::{Budget, Checker, judge_of};
use tribunal_history::{
    Check, Claim, ExpectedViolation, FaultProfile, Finding, Object, Promise, Record, RunResult,
    Verdict, View,
};

use super::allowance::allowed_by;
use super::gates::judged_claim_gate;
use super::search::Search;
use super::sorted::Sorted;
use super::standing::{Circumstances, Excuses, Standing};

/// Verdict of a run and its reasons.
#[derive(Clone, Debug)]
pub struct RunJudgement {
    /// Findings of the checkers, in order of the checkers.
    pub findings: Vec<Finding>,
    /// Violations that the claim allows.
    pub expected: Vec<ExpectedViolation>,
    /// Gates, including the claim gate.
    pub gates: Vec<Check>,
    /// Combined verdict.
    pub verdict: Verdict,
}

/// Claim of the system and the faults of the run.
#[derive(Clone, Copy, Debug)]
pub struct JudgeContext<'a> {
    /// Promises of the system under each set of faults.
    pub claim: &'a Claim,
    /// Faults that had an effect.
    pub effective: &'a FaultProfile,
    /// True if bugs were planted. The claim then excuses only what the system has by design.
    pub planted: bool,
}

impl JudgeContext<'_> {
    /// Worst verdict of the run: *unknown* under faults outside the claim, unless bugs were
    /// planted.
    pub fn worst_verdict(&self) -> Verdict {
        let is_promised = self.planted || self.claim.rung(self.effective).is_some();
        if is_promised { Verdict::Invalid } else { Verdict::Unknown }
    }
}

/// Judges a record. `checkers` must check the promises that [`Claim::promises`] returns for the
/// effective faults.
///
/// A violation gives the verdict *invalid*, a failed gate gives *unknown*. After a fault outside
/// the claim, a violation also gives only *unknown*, unless bugs were planted.
pub fn judge(
    record: &Record,
    checkers: &[Box<dyn Checker>],
    budget: &Budget<'_>,
    context: JudgeContext<'_>,
    mut gates: Vec<Check>,
) -> RunJudgement {
    let JudgeContext { claim, effective, planted } = context;
    let excuses =
        Excuses { record, claim, is_planted: planted, circumstances: &Circumstances::default() };
    let mut sorted = Sorted::default();
    for checker in checkers.iter().map(Box::as_ref) {
        let found = checker.check(record, budget);
        let promise = found.iter().find_map(|it| promise_of(it, claim));
        sorted.add(Search { excuses, promise, checker, inventions: None, budget }.judge(found));
    }
    gates.push(judged_claim_gate(claim, effective, record, sorted.has_proof && !planted));
    let Sorted { findings, expected, .. } = sorted;
    let result =
        RunResult { is_planted: planted, ..RunResult::of_findings(&findings, &expected, &gates) };
    let verdict = result.derived_verdict(View::ALONE);
    RunJudgement { verdict, findings, expected, gates }
}

/// Separates the violations that the claim allows from the other findings. With planted bugs, only
/// those that the system has by design are expected. Only the time of each finding decides;
/// [`judge`] also looks for earlier violations.
pub fn set_expected_apart(
    found: Vec<Finding>,
    record: &Record,
    claim: &Claim,
    planted: bool,
) -> (Vec<Finding>, Vec<ExpectedViolation>) {
    let mut sorted = Sorted::default();
    sorted.add(found.into_iter().map(|finding| {
        let reason =
            || allowed_by(claim, record, (promise_of(&finding, claim), &finding), planted, None);
        let reason = (finding.verdict == Verdict::Invalid).then(reason).flatten();
        (finding, reason.map(Standing::Allowed))
    }));
    (sorted.findings, sorted.expected)
}

/// First promise of the claim whose checker can have found this violation: by the checker's name,
/// or else by the anomaly, because a checker may report under several names.
fn promise_of(finding: &Finding, claim: &Claim) -> Option<Promise> {
    if finding.verdict != Verdict::Invalid {
        return None;
    }
    let first = |is_finder: &dyn Fn(&dyn Checker) -> bool| {
        claim.rungs.iter().map(|level| level.promise).find(|promise| {
            let mut checkers = Object::ALL.iter().filter_map(|object| judge_of(*object, *promise));
            checkers.any(|checker| is_finder(&*checker))
        })
    };
    first(&|checker| checker.name() == finding.checker)
        .or_else(|| first(&|checker| checker.anomalies().contains(&finding.anomaly.as_str())))
}
