//! Checker that allows some anomalies of another, as a claim does, for a history without a run.

use tribunal_checkers::{Budget, Checker, own_finding};
use tribunal_history::{Claim, ClaimLevel, FaultFamily, Finding, Promise, Record, Verdict};

use super::search::Search;
use super::sorted::Sorted;
use super::standing::{Circumstances, Excuses};

/// Checker that searches behind the allowed violations of another. It reports them as *valid*, so
/// that they fail no comparison of verdicts, until [`Allowing::take_allowed`] sets them apart.
pub struct Allowing {
    checker: Box<dyn Checker>,
    claim: Claim,
}

/// Promise under which the claim lists the anomalies. Any would do, as it has only one level.
const PROMISE: Promise = Promise::Linearizable;

impl Allowing {
    /// Allows these anomalies, as [`ClaimLevel::allows`] names them.
    pub fn new(checker: Box<dyn Checker>, allows: Vec<String>) -> Allowing {
        let level = ClaimLevel { allows, ..ClaimLevel::new(FaultFamily::ALL.to_vec(), PROMISE) };
        Allowing { checker, claim: Claim { rungs: vec![level] } }
    }

    /// Removes the allowed violations from the findings of such a checker, and returns them.
    pub fn take_allowed(findings: &mut Vec<Finding>) -> Vec<Finding> {
        let is_allowed = |it: &mut Finding| it.verdict == Verdict::Valid && !it.anomaly.is_empty();
        let allowed = findings.extract_if(.., is_allowed);
        allowed.map(|it| Finding { verdict: Verdict::Invalid, ..it }).collect()
    }
}

impl Checker for Allowing {
    fn name(&self) -> &'static str {
        self.checker.name()
    }

    fn check(&self, record: &Record, budget: &Budget) -> Vec<Finding> {
        let history = &record.history;
        let first_final =
            history.calls().into_iter().find(|it| history.is_marked_final(it.invoked));
        let final_reads = first_final.map(|call| call.invoked_at);
        let circumstances = &Circumstances { final_reads, ..Circumstances::default() };
        let search = Search {
            excuses: Excuses { record, claim: &self.claim, is_planted: false, circumstances },
            promise: Some(PROMISE),
            checker: &*self.checker,
            inventions: None,
            budget,
        };
        let (judged, is_complete) = search.judge_fully(self.checker.check(record, budget));
        let mut sorted = Sorted::default();
        sorted.add(judged);
        let allowed = sorted.expected.into_iter().map(|it| match is_complete {
            true => Finding { verdict: Verdict::Valid, ..it.finding },
            false => {
                let Finding { anomaly, .. } = &it.finding;
                let summary = format!("the allowed {anomaly} may hide other anomalies");
                own_finding(self.name(), Verdict::Unknown, "", summary)
            }
        });
        sorted.findings.into_iter().chain(allowed).collect()
    }
}
