//! Interface of all checkers.

use tribunal_history::{Cost, Finding, Record, Verdict};

use crate::{Budget, Monitor};

/// Checker that judges a recorded history.
///
/// Implementations use no clock, no randomness and no files, and give equal findings for equal
/// records.
pub trait Checker: Send + Sync {
    /// Name of the checker in its findings, such as `linearizable`.
    fn name(&self) -> &'static str;

    /// Findings about `record`.
    ///
    /// This method never panics, even on a malformed record. If the budget is exhausted, the
    /// finding is *unknown* and names the limit.
    fn check(&self, record: &Record, budget: &Budget) -> Vec<Finding>;

    /// Worst verdict of [`Checker::check`]; *unknown* without findings. A checker may be faster
    /// here, because it need not explain a violation.
    fn verdict(&self, record: &Record, budget: &Budget) -> Verdict {
        worst(&self.check(record, budget))
    }

    /// Findings that show one of the `wanted` anomalies, if the record has any.
    /// `None` if the checker cannot choose.
    #[doc(hidden)]
    fn check_for(
        &self,
        _wanted: &[&str],
        _record: &Record,
        _budget: &Budget,
    ) -> Option<Vec<Finding>> {
        None
    }

    /// Every anomaly that this checker can report, as [`Finding::anomaly`] names it. A claim's
    /// `allows` is compared with these names.
    fn anomalies(&self) -> Vec<&'static str> {
        Vec::new()
    }

    /// Monitor that detects the same violations while the history grows; `None` if the checker
    /// judges only finished histories.
    fn monitor(&self) -> Option<Box<dyn Monitor>> {
        None
    }
}

/// Worst verdict of these findings; *unknown* if there are none.
pub(crate) fn worst(findings: &[Finding]) -> Verdict {
    findings.iter().map(|finding| finding.verdict).max().unwrap_or(Verdict::Unknown)
}

/// Finding without anomaly, details and witness.
pub(crate) fn plain_finding(
    checker: &str,
    verdict: Verdict,
    summary: String,
    cost: Cost,
) -> Finding {
    Finding {
        checker: checker.to_owned(),
        verdict,
        anomaly: String::new(),
        subject: String::new(),
        summary,
        details: Vec::new(),
        at: None,
        misfit: None,
        witness: None,
        cost,
    }
}
